//! Discovers and watches one kind of scale target, and caches a `TargetView` of each object.

use std::sync::Arc;
use std::time::Duration;

use kube::core::{ApiResource, GroupVersionKind};
use kube::discovery::Scope;
use kube::{Client, discovery};
use kube_runtime::watcher;
use tokio_util::sync::CancellationToken;

use super::view::{Shape, TargetView};
use super::{KindError, TargetError};
use crate::api_server::cache::{Cache, Listing};
use crate::api_server::guard::ApiGuard;
use crate::api_server::rbac::MissingPermission;
use crate::api_server::resources::dynamic;

/// How long an evaluation waits for the initial list of a kind before it reports an error.
const INITIAL_LIST_TIMEOUT: Duration = Duration::from_secs(10);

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
    /// Discovers the kind with one request, and checks that it is namespaced and has a scale subresource.
    pub(crate) async fn discover(
        client: &Client,
        guard: &ApiGuard,
        wanted: &GroupVersionKind,
        namespace: Option<&str>,
    ) -> Result<Self, KindError> {
        let (api_version, kind) = (wanted.api_version(), wanted.kind.clone());
        match guard
            .read("discover the target's kind", discovery::pinned_kind(client, wanted))
            .await
        {
            Ok((resource, capabilities)) => {
                if capabilities.scope == Scope::Cluster {
                    return Err(KindError::NotNamespaced { api_version, kind });
                }
                if !capabilities
                    .subresources
                    .iter()
                    .any(|(subresource, _)| subresource.plural == "scale")
                {
                    return Err(KindError::NoScale { api_version, kind });
                }
                let shape = Shape::from_kind(&resource.group, &resource.kind);
                Ok(Self {
                    resource,
                    namespace: namespace.map(str::to_owned),
                    shape,
                    views: Cache::new(move |object| TargetView::from_object(object, shape)),
                })
            }
            Err(error) if error.is_unknown_kind() => Err(KindError::Unknown { api_version, kind }),
            Err(error) => {
                let category = error.category();
                tracing::warn!(%api_version, %kind, category, "failed to discover the target's kind");
                Err(KindError::Undiscovered { kind, category })
            }
        }
    }

    /// Starts a task that keeps the cache up to date until `stop` is cancelled.
    pub(crate) fn watch(self: Arc<Self>, client: &Client, stop: CancellationToken) {
        let api = dynamic(client, &self.resource, self.namespace.as_deref());
        tokio::spawn(async move {
            stop.run_until_cancelled(self.views.follow(&self.resource, api, watcher::Config::default()))
                .await;
        });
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

#[cfg(test)]
mod tests;
