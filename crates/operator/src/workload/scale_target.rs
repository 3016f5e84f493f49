//! Access to scale targets, which can be of any kind with a scale subresource. Each served resource has one watch.
//! A target is read directly from the API server when the watch may be behind.
//!
//! In the steady state a target costs no requests, and only a few of its fields are cached.

mod error;
mod kind;
mod rollout;
mod scale;
mod view;
mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, PoisonError, Weak};
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_core::Backoff;
use kube::Client;
use kube::core::GroupVersionKind;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::denial::Retries;
use crate::api_server::budget::Budget;
use crate::api_server::guard::ApiGuard;
use crate::api_server::resources::dynamic;
use crate::clock::{BootTime, Clock};
pub(crate) use error::{KindError, TargetError};
pub(crate) use kind::Kind;
pub(crate) use rollout::rolls;
use scale::TargetApi;
pub(crate) use scale::{ScaleOutcome, compare_and_swap, only_at_version, patch_scale, replicas_of};
pub(crate) use view::{Shape, TargetView, last_progress, with_default_deadline};
pub(crate) use writers::OWNERSHIP_REMEDY;

/// The initial retry delay after a discovery request has failed. It doubles up to [`UNUSABLE_KIND_RETRY`].
const DISCOVERY_RETRY: Duration = Duration::from_secs(5);

/// The initial retry delay for a kind that is unknown or cannot be scaled. It doubles with each attempt.
const UNUSABLE_KIND_RETRY: Duration = Duration::from_secs(30);

/// The maximum retry delay for a kind that is unknown or cannot be scaled.
const MAX_RETRY: Duration = Duration::from_mins(10);

/// The maximum number of concurrent discovery requests. They bypass the shared request queue, so that a hanging
/// aggregated API cannot delay writes. It can only delay the discovery of other kinds.
const DISCOVERIES: usize = 2;

/// The time between two lookups of why pods are missing. A lookup can cause a status write, so together they are about
/// one request a second (R36).
const LOOKUP_PERIOD: Duration = Duration::from_secs(2);

/// The maximum number of names that a missing target's name is compared with. In a namespace with more objects the
/// operator suggests no name, because thousands of missing targets would then use all of its CPU.
const MAX_COMPARED_NAMES: usize = 200;

/// The watches of all kinds that autoscalers use as scale targets.
pub(crate) struct Targets {
    pub(super) client: Client,
    pub(super) guard: ApiGuard,
    discovery: ApiGuard,
    clock: Clock,
    /// The budget for finding out why pods are missing.
    pub(super) lookups: Budget,
    /// The budget for retrying denied requests.
    pub retries: Retries,
    namespace: Option<String>,
    stop: CancellationToken,
    /// The discoveries, by the API version and kind that autoscalers name.
    kinds: std::sync::Mutex<BTreeMap<(String, String), Weak<KindState>>>,
    /// The watches. Any number of API versions that are not served can lead to the same one (R44).
    watches: std::sync::Mutex<Vec<Weak<Watch>>>,
}

/// A served kind and its watch task, which finishes when the API version is no longer served.
#[derive(Debug)]
struct Watch {
    kind: Arc<Kind>,
    task: AbortOnDropHandle<()>,
}

/// The discovery state of one kind. It is `None` until the first discovery has finished.
type KindState = Mutex<Option<Entry>>;

/// A handle to a kind of target. The kind's watch ends when its last handle is dropped (R44).
#[derive(Debug)]
pub(crate) struct KindHandle(Arc<KindState>);

#[derive(Debug)]
enum Entry {
    Watched(Arc<Watch>),
    Unusable {
        error: KindError,
        backoff: Duration,
        until: BootTime,
        was_served: bool,
    },
}

impl Entry {
    /// Returns the entry for a failed discovery, with twice the previous entry's back-off.
    fn unusable(before: Option<&Self>, error: KindError, now: BootTime) -> Self {
        let was_served = matches!(
            before,
            Some(Self::Watched(..) | Self::Unusable { was_served: true, .. })
        );
        // Retry sooner after a failed request or the removal of a CRD, because those are usually temporary, whereas an
        // unknown kind may never be installed.
        let limits = if was_served || matches!(error, KindError::Undiscovered { .. }) {
            Backoff::new(DISCOVERY_RETRY, UNUSABLE_KIND_RETRY)
        } else {
            Backoff::new(UNUSABLE_KIND_RETRY, MAX_RETRY)
        };
        let backoff = limits.after(match before {
            Some(Self::Unusable { backoff, .. }) => Some(*backoff),
            Some(Self::Watched(..)) | None => None,
        });
        let until = now.plus(backoff);
        Self::Unusable {
            error,
            backoff,
            until,
            was_served,
        }
    }
}

impl fmt::Debug for Targets {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Targets")
            .field("namespace", &self.namespace)
            .finish_non_exhaustive()
    }
}

impl Targets {
    /// Creates an instance without watches. Each kind is discovered when an autoscaler first refers to it.
    pub(crate) fn new(
        client: Client,
        guard: ApiGuard,
        clock: Clock,
        namespace: Option<String>,
        stop: CancellationToken,
    ) -> Self {
        Self {
            client,
            discovery: guard.with_own_slots(DISCOVERIES),
            guard,
            clock,
            lookups: Budget::one_every(LOOKUP_PERIOD),
            retries: Retries::default(),
            namespace,
            stop,
            kinds: std::sync::Mutex::default(),
            watches: std::sync::Mutex::default(),
        }
    }

    /// Returns the referenced kind, after discovering it and waiting for its initial list.
    async fn kind(&self, reference: &ScaleTargetRef) -> Result<Arc<Kind>, TargetError> {
        let handle = self.subscribe(reference);
        let kind = self.discovered(&handle.0, reference).await?;
        kind.usable().await.map(|()| kind)
    }

    /// Returns the referenced kind, and discovers it if necessary. Each kind has its own lock, so a thousand
    /// autoscalers of one kind cause only one request. A hanging API blocks only the autoscalers whose targets it
    /// serves.
    async fn discovered(&self, state: &KindState, reference: &ScaleTargetRef) -> Result<Arc<Kind>, KindError> {
        let mut entry = state.lock().await;
        match &*entry {
            Some(Entry::Watched(watch)) if !watch.task.is_finished() => return Ok(watch.kind.clone()),
            Some(Entry::Unusable { error, until, .. }) if self.clock.boot() < *until => return Err(error.clone()),
            Some(Entry::Watched(..) | Entry::Unusable { .. }) | None => {}
        }
        let (group, version) = reference.group_version();
        let wanted = GroupVersionKind::gvk(group, version, &reference.kind);
        let discovery = Kind::discover(&self.client, &self.discovery, &wanted, self.namespace.as_deref());
        match Box::pin(discovery).await {
            Ok(kind) => {
                let watch = self.watch(kind);
                *entry = Some(Entry::Watched(watch.clone()));
                Ok(watch.kind.clone())
            }
            Err(error) => {
                *entry = Some(Entry::unusable(entry.as_ref(), error.clone(), self.clock.boot()));
                Err(error)
            }
        }
    }

    /// Returns the running watch of a discovered kind, and starts one if there is none.
    fn watch(&self, kind: Kind) -> Arc<Watch> {
        let mut watches = self.watches.lock().unwrap_or_else(PoisonError::into_inner);
        watches.retain(|watch| watch.strong_count() > 0);
        for watch in watches.iter().filter_map(Weak::upgrade) {
            if watch.kind.resource == kind.resource && !watch.task.is_finished() {
                return watch;
            }
        }
        let kind = Arc::new(kind);
        let task = kind.clone().watch(&self.client, self.stop.clone());
        let watch = Arc::new(Watch { kind, task });
        watches.push(Arc::downgrade(&watch));
        watch
    }

    /// Returns a handle that keeps the referenced kind discovered and watched between evaluations.
    pub(crate) fn subscribe(&self, reference: &ScaleTargetRef) -> KindHandle {
        let key = (reference.api_version.clone(), reference.kind.clone());
        let mut kinds = self.kinds.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(state) = kinds.get(&key).and_then(Weak::upgrade) {
            return KindHandle(state);
        }
        kinds.retain(|_, state| state.strong_count() > 0);
        let state = Arc::default();
        kinds.insert(key, Arc::downgrade(&state));
        KindHandle(state)
    }

    /// Returns the target from the watch cache. Reads it from the API server instead if the cache is stale.
    pub(crate) async fn watched(
        &self,
        guard: &ApiGuard,
        reference: &ScaleTargetRef,
        namespace: &str,
    ) -> Result<TargetView, TargetError> {
        let kind = self.kind(reference).await?;
        if kind.views.failure().is_some_and(|failure| failure.is_stale()) {
            return Box::pin(self.live(guard, reference, namespace)).await;
        }
        let Some(view) = kind.views.get(namespace, &reference.name) else {
            return Err(not_found(
                reference,
                kind.views.names_if_at_most(namespace, MAX_COMPARED_NAMES),
            ));
        };
        if view.replicas.is_some() {
            return Ok(view);
        }
        // For a custom resource, only the scale subresource has the replica count. It is read once per
        // `resourceVersion`.
        Box::pin(self.live(guard, reference, namespace)).await
    }

    /// Reads a consistent view of the target from the API server, bypassing the cache (R20).
    pub(crate) async fn live(
        &self,
        guard: &ApiGuard,
        reference: &ScaleTargetRef,
        namespace: &str,
    ) -> Result<TargetView, TargetError> {
        self.through(guard, reference, namespace).await?.read().await
    }

    /// Returns a handle for reading and scaling one target, whose calls use `guard`.
    pub(crate) async fn through<'a>(
        &self,
        guard: &'a ApiGuard,
        reference: &'a ScaleTargetRef,
        namespace: &'a str,
    ) -> Result<TargetApi<'a>, TargetError> {
        let kind = self.kind(reference).await?;
        Ok(TargetApi {
            api: dynamic(&self.client, &kind.resource, Some(namespace)),
            guard,
            kind,
            namespace,
            name: &reference.name,
        })
    }
}

fn not_found(reference: &ScaleTargetRef, others: Vec<String>) -> TargetError {
    TargetError::NotFound {
        kind: reference.kind.clone(),
        name: reference.name.clone(),
        similar: most_similar(&reference.name, others),
    }
}

/// Returns the name in `others` that is most similar to `name`, if it is close enough to be a typo.
fn most_similar(name: &str, others: Vec<String>) -> Option<String> {
    const MIN_SIMILARITY: f64 = 0.8;
    let alike = others
        .into_iter()
        .map(|other| (strsim::normalized_damerau_levenshtein(name, &other), other));
    let best = alike.max_by(|(one, _), (other, _)| one.total_cmp(other));
    best.filter(|(alike, _)| *alike >= MIN_SIMILARITY)
        .map(|(_, other)| other)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates repeated discovery failures. Returns the retry delays in seconds.
    fn delays(error: &KindError) -> Vec<u64> {
        let mut now = BootTime::default();
        let mut entry = Entry::unusable(None, error.clone(), now);
        let mut delays = Vec::new();
        for _ in 0..7 {
            let Entry::Unusable { until, .. } = entry else {
                panic!("expected an unusable kind")
            };
            delays.push(until.since(now).as_secs());
            now = until;
            entry = Entry::unusable(Some(&entry), error.clone(), now);
        }
        delays
    }

    #[test]
    fn discovery_of_an_unknown_kind_is_retried_with_growing_backoff() {
        let (api_version, kind) = ("example.com/v1".to_owned(), "Gadget".to_owned());
        let delays = delays(&KindError::Unknown { api_version, kind });
        assert_eq!(delays, [30, 60, 120, 240, 480, 600, 600]);
    }

    #[test]
    fn another_target_name_is_suggested_only_if_it_is_similar() {
        let others = || ["reports", "web", "report-mailer"].map(str::to_owned).to_vec();
        assert_eq!(most_similar("report", others()).as_deref(), Some("reports"));
        assert_eq!(most_similar("api", others()), None);
        assert_eq!(most_similar("api", Vec::new()), None);
    }

    #[test]
    fn failed_discovery_request_is_retried_within_30_seconds() {
        let (kind, category) = ("Deployment".to_owned(), "timeout");
        let delays = delays(&KindError::Undiscovered { kind, category });
        assert_eq!(delays, [5, 10, 20, 30, 30, 30, 30]);
    }
}
