//! Discovers and watches one kind of scale target, and caches a `TargetView` of each object.

use std::sync::Arc;
use std::time::Duration;

use kube::core::{ApiResource, GroupVersionKind};
use kube::discovery::{ApiCapabilities, Scope};
use kube::{Client, discovery};
use kube_runtime::watcher;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::view::{Shape, TargetView};
use super::{KindError, TargetError};
use crate::api_server::cache::{Cache, Listing};
use crate::api_server::guard::{ApiGuard, CallError};
use crate::api_server::rbac::MissingPermission;
use crate::api_server::resources::dynamic;

/// How long an evaluation waits for the initial list of a kind before it reports an error.
const INITIAL_LIST_TIMEOUT: Duration = Duration::from_secs(10);

/// The minimum time from one discovery of a kind to the next. Discovery can still list a version that is no longer
/// served, and every evaluation would then repeat it.
const MIN_DISCOVERY_INTERVAL: Duration = Duration::from_secs(5);

/// A discovered kind of scale target, with the cache of its objects.
#[derive(Debug)]
pub(crate) struct Kind {
    pub(super) resource: ApiResource,
    /// The only namespace to watch, or `None` for all namespaces.
    namespace: Option<String>,
    pub(super) shape: Shape,
    pub(super) views: Cache<TargetView>,
}

impl Kind {
    /// Discovers the kind, and checks that it is namespaced and has a scale subresource.
    pub(crate) async fn discover(
        client: &Client,
        guard: &ApiGuard,
        wanted: &GroupVersionKind,
        namespace: Option<&str>,
    ) -> Result<Self, KindError> {
        let (api_version, kind) = (wanted.api_version(), wanted.kind.clone());
        match served(client, guard, wanted).await {
            Ok(Some((resource, capabilities))) => {
                if resource.kind != kind {
                    let served = resource.kind;
                    return Err(KindError::WrongCase { kind, served });
                }
                if capabilities.scope == Scope::Cluster {
                    return Err(KindError::NotNamespaced { api_version, kind });
                }
                if !has_scale(&capabilities) {
                    return Err(KindError::NoScale { api_version, kind });
                }
                if resource.api_version != api_version {
                    let served = &resource.api_version;
                    tracing::info!(%api_version, %kind, %served, "the target's API version is not served; using another");
                }
                let shape = Shape::from_kind(&resource.group, &resource.kind);
                Ok(Self {
                    resource,
                    namespace: namespace.map(str::to_owned),
                    shape,
                    views: Cache::new(move |object| TargetView::from_object(object, shape)),
                })
            }
            Ok(None) => Err(KindError::Unknown { api_version, kind }),
            Err(error) => {
                let category = error.category();
                tracing::warn!(%api_version, %kind, category, "failed to discover the target's kind");
                Err(KindError::Undiscovered { kind, category })
            }
        }
    }

    /// Starts a task that keeps the cache up to date, until `stop` is cancelled or the API version is no longer served.
    pub(crate) fn watch(self: Arc<Self>, client: &Client, stop: CancellationToken) -> AbortOnDropHandle<()> {
        let api = dynamic(client, &self.resource, self.namespace.as_deref());
        AbortOnDropHandle::new(tokio::spawn(async move {
            let earliest_end = tokio::time::sleep(MIN_DISCOVERY_INTERVAL);
            let follow = self
                .views
                .follow_while_served(&self.resource, api, watcher::Config::default());
            stop.run_until_cancelled(follow).await;
            earliest_end.await;
        }))
    }

    /// Describes the missing RBAC permission for `verb` on this kind or its subresource.
    pub(super) fn missing_permission(&self, verb: &'static str, subresource: &'static str) -> MissingPermission {
        MissingPermission::new(verb, &self.resource, subresource, self.namespace.as_deref())
    }

    /// Caches a target's state from a direct read or write, unless the watch has already delivered a newer state.
    pub(super) fn update_cache(&self, namespace: &str, name: &str, view: &TargetView) {
        self.views.update(namespace, name, view, |known| view.supersedes(known));
    }

    /// Waits for the initial list, and returns an error if it does not arrive in time or is denied.
    pub(super) async fn usable(&self) -> Result<(), TargetError> {
        match self.views.settled(INITIAL_LIST_TIMEOUT).await {
            // A stale cache is acceptable, because callers then read the target directly.
            Listing::Done | Listing::Stale(_) => Ok(()),
            Listing::Pending(failure) => Err(TargetError::NotSynced {
                kind: self.resource.kind.clone(),
                failure,
            }),
            Listing::Forbidden => Err(TargetError::Forbidden(self.missing_permission("list", ""))),
        }
    }
}

/// Finds the kind in the wanted version, or else in the most stable version of its group that can be scaled (R44).
async fn served(
    client: &Client,
    guard: &ApiGuard,
    wanted: &GroupVersionKind,
) -> Result<Option<(ApiResource, ApiCapabilities)>, CallError> {
    const WHAT: &str = "discover the target's kind";
    match guard.read(WHAT, discovery::pinned_kind(client, wanted)).await {
        Err(error) if error.is_unknown_kind() => {}
        found => return found.map(Some),
    }
    let group = match guard.read(WHAT, discovery::group(client, &wanted.group)).await {
        Err(error) if error.is_unknown_kind() => return Ok(None),
        found => found?,
    };
    let resources = group.versions().flat_map(|version| group.versioned_resources(version));
    let versions: Vec<_> = resources
        .filter(|(resource, _)| resource.kind.eq_ignore_ascii_case(&wanted.kind))
        .collect();
    // kube lists the most stable version first. One without a scale subresource lets the caller report that cause.
    let scalable = versions.iter().find(|(_, capabilities)| has_scale(capabilities));
    Ok(scalable.or(versions.first()).cloned())
}

fn has_scale(capabilities: &ApiCapabilities) -> bool {
    let mut subresources = capabilities.subresources.iter();
    subresources.any(|(subresource, _)| subresource.plural == "scale")
}

#[cfg(test)]
mod tests;
