//! One kind of target: discovered once, watched once, kept as views.

use std::sync::Arc;
use std::time::Duration;

use kube::core::{ApiResource, GroupVersionKind};
use kube::discovery::Scope;
use kube::runtime::watcher;
use kube::{Client, discovery};
use tokio_util::sync::CancellationToken;

use super::TargetError;
use super::view::{Shape, TargetView};
use crate::api_server::cache::{Cache, Listing};
use crate::api_server::guard::ApiGuard;
use crate::api_server::rbac::MissingRight;
use crate::api_server::resources::dynamic;

/// How long an evaluation waits for the first list of a kind before it goes on without.
const FIRST_LIST: Duration = Duration::from_secs(10);

/// Why a kind cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum KindError {
    /// The API server serves no such kind.
    #[error("the API server serves no kind {kind} in {api_version}{}", successor(api_version))]
    Unknown {
        /// As given.
        api_version: String,
        /// As given.
        kind: String,
    },
    /// It has no scale subresource.
    #[error("{kind} in {api_version} has no scale subresource")]
    NoScale {
        /// As given.
        api_version: String,
        /// As given.
        kind: String,
    },
    /// Objects of it are in no namespace.
    #[error("{kind} in {api_version} is not namespaced, so no MetricAutoscaler can point at one")]
    NotNamespaced {
        /// As given.
        api_version: String,
        /// As given.
        kind: String,
    },
    /// The API server did not say what it is.
    #[error("failed to learn what kind {kind} is: {category}")]
    Undiscovered {
        /// As given.
        kind: String,
        /// What went wrong.
        category: &'static str,
    },
}

/// What to write for a group that Kubernetes has removed.
fn successor(api_version: &str) -> &'static str {
    if api_version.starts_with("extensions/") {
        ": create the autoscaler anew with apps/v1 in scaleTargetRef"
    } else {
        ""
    }
}

/// A kind under watch.
#[derive(Debug)]
pub(crate) struct Kind {
    pub(super) resource: ApiResource,
    /// The one namespace that the operator looks after.
    namespace: Option<String>,
    pub(super) shape: Shape,
    pub(super) views: Cache<TargetView>,
}

impl Kind {
    /// Asks the API server for the kind: one request.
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
                let shape = Shape::of(&resource.group, &resource.kind);
                Ok(Self {
                    resource,
                    namespace: namespace.map(str::to_owned),
                    shape,
                    views: Cache::new(move |object| TargetView::of(object, shape)),
                })
            }
            Err(error) if error.is_unknown_kind() => Err(KindError::Unknown { api_version, kind }),
            Err(error) => {
                let category = error.category();
                tracing::warn!(%api_version, %kind, category, "failed to discover a kind of target");
                Err(KindError::Undiscovered { kind, category })
            }
        }
    }

    /// Watches the kind until `stop`, keeping views.
    pub(crate) fn watch(self: Arc<Self>, client: &Client, stop: CancellationToken) {
        let api = dynamic(client, &self.resource, self.namespace.as_deref());
        tokio::spawn(async move {
            stop.run_until_cancelled(self.views.follow(&self.resource, api, watcher::Config::default()))
                .await;
        });
    }

    /// The right to do this with it, or with this of it, which the operator lacks.
    pub(super) fn missing_right(&self, verb: &'static str, subresource: &'static str) -> MissingRight {
        MissingRight::new(verb, &self.resource, subresource, self.namespace.as_deref())
    }

    /// Keeps an answer, unless the watch has said something newer.
    pub(super) fn keep(&self, namespace: &str, name: &str, view: &TargetView) {
        self.views.update(namespace, name, view, |known| view.supersedes(known));
    }

    /// Waits for the first list of views.
    pub(super) async fn usable(&self) -> Result<(), TargetError> {
        match self.views.settled(FIRST_LIST).await {
            // What is stale is asked for.
            Listing::Done | Listing::Stale(_) => Ok(()),
            Listing::Pending(trouble) => Err(TargetError::NotSynced {
                kind: self.resource.kind.clone(),
                trouble,
            }),
            Listing::Forbidden => Err(TargetError::Forbidden(self.missing_right("list", ""))),
        }
    }
}

#[cfg(test)]
mod tests;
