//! One watch of the pods in a namespace, which caches those that match a fixed set of selectors. Adding a selector
//! requires a new watch, because only a new list can deliver the pods that were skipped.

use std::sync::Arc;

use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use kube::{Client, ResourceExt};
use kube_runtime::watcher;
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::PodsError;
use super::cached_pod::CachedPod;
use super::selectors::{PodSelector, Selectors};
use crate::api_server::cache::{Cache, Listing};
use crate::api_server::rbac::MissingPermission;
use crate::api_server::resources::dynamic;

/// The field selector that excludes terminated pods. Their metrics are never used (R10), and Jobs can leave many of
/// them behind.
const NOT_ENDED: &str = "status.phase!=Succeeded,status.phase!=Failed";

/// The timeout of a watch. It is longer than for other kinds, because there can be thousands of namespaces (R43).
const WATCH_SECONDS: u32 = 290;

/// A running watch of the pods in one namespace. Dropping it stops the watch.
#[derive(Debug)]
pub(super) struct PodWatch {
    namespace: String,
    pub(super) selectors: Arc<Selectors>,
    started_at: Instant,
    /// The pods, with the hash of their values for the selectors' labels.
    pods: Arc<Cache<(u64, CachedPod)>>,
    _end: DropGuard,
}

impl PodWatch {
    /// Starts a watch, which runs until it is dropped or `end` is cancelled.
    pub(super) fn begin(client: &Client, namespace: &str, selectors: Selectors, end: CancellationToken) -> Self {
        let selectors = Arc::new(selectors);
        let filter = selectors.clone();
        let pods = Arc::new(Cache::new(move |pod| project(pod, &filter)).with_index(|(hash, _)| *hash));
        let api = dynamic(client, &resource(), Some(namespace));
        let config = watcher::Config::default().labels(&selectors.combined);
        let config = config.fields(NOT_ENDED).timeout(WATCH_SECONDS);
        let (watched, ended) = (pods.clone(), end.clone());
        tokio::spawn(async move {
            ended
                .run_until_cancelled(watched.follow(&resource(), api, config))
                .await;
        });
        Self {
            namespace: namespace.to_owned(),
            selectors,
            started_at: Instant::now(),
            pods,
            _end: end.drop_guard(),
        }
    }

    /// Returns the time at which the watch started.
    pub(super) fn started_at(&self) -> Instant {
        self.started_at
    }

    /// Returns whether the initial list has arrived.
    pub(super) fn has_listed(&self) -> bool {
        match self.pods.listing() {
            Listing::Done | Listing::Stale(_) => true,
            Listing::Pending(_) | Listing::Forbidden => false,
        }
    }

    /// Waits for the initial list until `deadline`.
    pub(super) async fn listed(&self, deadline: Instant) -> Result<(), PodsError> {
        match self.settled(deadline).await {
            Listing::Done | Listing::Stale(_) => Ok(()),
            Listing::Pending(failure) => Err(PodsError::NotListed(failure)),
            Listing::Forbidden => Err(forbidden()),
        }
    }

    /// Returns the cached pods that match the selector. Waits for the initial list until `deadline`.
    pub(super) async fn find(&self, selector: &PodSelector, deadline: Instant) -> Result<Vec<CachedPod>, PodsError> {
        match self.settled(deadline).await {
            Listing::Done => {
                let fits = |(_, cached): &(u64, CachedPod)| selector.matches(&cached.labels);
                let found = self.pods.select(&self.namespace, selector.values_hash(), fits);
                Ok(found.into_iter().map(|(_, cached)| cached).collect())
            }
            Listing::Pending(failure) => Err(PodsError::NotListed(failure)),
            Listing::Stale(failure) => Err(PodsError::Stale(failure)),
            Listing::Forbidden => Err(forbidden()),
        }
    }

    async fn settled(&self, deadline: Instant) -> Listing {
        let limit = deadline.duration_since(Instant::now());
        self.pods.settled(limit).await
    }

    /// Returns the number of cached pods.
    #[cfg(test)]
    pub(super) fn size(&self) -> usize {
        self.pods.names_if_at_most(&self.namespace, usize::MAX).len()
    }
}

/// Returns the cached form of a pod, or `None` if no selector matches it.
fn project(pod: &DynamicObject, selectors: &Selectors) -> Option<(u64, CachedPod)> {
    Some((selectors.values_hash(pod.labels())?, CachedPod::from_object(pod)?))
}

fn forbidden() -> PodsError {
    PodsError::Forbidden(MissingPermission::to_read(&resource()))
}

fn resource() -> ApiResource {
    ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", "Pod"))
}
