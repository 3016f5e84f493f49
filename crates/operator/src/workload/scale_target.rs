//! The workloads: any kind with a scale subresource, watched once per kind, read live where the watch may be behind.
//!
//! At rest a target costs no request: its kind is watched, and of each object only a few numbers are kept.

mod kind;
mod rollout;
mod scale;
mod view;
mod writers;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_core::Replicas;
use kube::Client;
use kube::core::GroupVersionKind;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

use crate::api_server::cache::WatchFailure;
use crate::api_server::guard::{ApiGuard, CallError};
use crate::api_server::rbac::MissingRight;
use crate::api_server::resources::dynamic;
use crate::clock::{BootTime, Clock};
pub(crate) use kind::{Kind, KindError};
pub(crate) use rollout::rolls;
use scale::TargetApi;
pub(crate) use scale::{ScaleOutcome, compare_and_swap, only_at_version, patch_scale, replicas_of};
pub(crate) use view::{Shape, TargetView, deadline_of, last_progress};

/// The same where nobody said what the kind is, doubled up to [`ASK_AGAIN`].
const ASK_SOON: Duration = Duration::from_secs(5);

/// How long a kind that cannot be used is not asked for again: doubled with every refusal.
const ASK_AGAIN: Duration = Duration::from_secs(30);

/// At most so long; a refused kind that nobody has asked for since then is forgotten.
const ASK_SELDOM: Duration = Duration::from_mins(10);

/// Kinds that are discovered at once: an API that hangs takes places away from other kinds, but not from writes.
const DISCOVERIES: usize = 2;

/// Why a target cannot be scaled.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TargetError {
    /// A zero that no status tells of would be taken for a pause (R25).
    #[error("the last replica stays until the status can be written")]
    SleepNotStored,
    /// There is no such object.
    #[error("{kind} {name} does not exist{}", .similar.as_ref().map_or_else(
        || ": correct spec.scaleTargetRef, or create it".to_owned(),
        |similar| format!("; did you mean {similar}? Then correct spec.scaleTargetRef.name")
    ))]
    NotFound {
        /// Its kind.
        kind: String,
        /// Its name.
        name: String,
        /// One whose name is almost the same.
        similar: Option<String>,
    },
    /// Its kind cannot be used.
    #[error(transparent)]
    Kind(#[from] KindError),
    /// The operator has no right to it.
    #[error("{0}")]
    Forbidden(MissingRight),
    /// A call did not succeed; the next evaluation tries again.
    #[error(transparent)]
    Call(#[from] CallError),
    /// A write was sent, and may have been carried out all the same.
    #[error(transparent)]
    Unanswered(CallError),
    /// A write was answered well, and the count is what it was.
    #[error("{wanted} replicas were written, and admission control made {stored} of them, as many as there were")]
    Undone {
        /// What was written.
        wanted: Replicas,
        /// What was stored.
        stored: Replicas,
    },
    /// The object changed between every two questions about it.
    #[error("{kind} kept changing while its scale was read")]
    Unsettled {
        /// As given.
        kind: String,
    },
    /// The watch of the kind has not delivered its first list yet.
    #[error("waiting for the first list of {kind}{}", .trouble.as_ref().map_or(String::new(), |it| format!("; {it}")))]
    NotSynced {
        /// As given.
        kind: String,
        /// Why it has not, if that is known.
        trouble: Option<WatchFailure>,
    },
}

/// All kinds that some autoscaler points at.
pub(crate) struct Targets {
    pub(super) client: Client,
    pub(super) guard: ApiGuard,
    discovery: ApiGuard,
    pub(super) clock: Clock,
    namespace: Option<String>,
    stop: CancellationToken,
    kinds: Mutex<BTreeMap<(String, String), Slot>>,
}

/// What is known of one kind, once somebody has asked.
type Slot = Arc<Mutex<Option<Entry>>>;

#[derive(Debug)]
enum Entry {
    Watched(Arc<Kind>),
    Refused {
        error: KindError,
        pause: Duration,
        until: BootTime,
    },
}

impl Entry {
    /// Refused once more, or for the first time.
    fn refused(before: Option<&Self>, error: KindError, now: BootTime) -> Self {
        // An API server that does not answer for a while will; a kind that it does not know may never come.
        let (first, longest) = match error {
            KindError::Undiscovered { .. } => (ASK_SOON, ASK_AGAIN),
            _ => (ASK_AGAIN, ASK_SELDOM),
        };
        let pause = match before {
            Some(Self::Refused { pause, .. }) => pause.saturating_mul(2).clamp(first, longest),
            Some(Self::Watched(_)) | None => first,
        };
        let until = now.plus(pause);
        Self::Refused { error, pause, until }
    }

    /// Refused, and nobody has asked for a long time.
    fn is_forgotten(&self, now: BootTime) -> bool {
        matches!(self, Self::Refused { until, .. } if now.since(*until) >= ASK_SELDOM)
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
    /// No kinds yet; each is discovered when an autoscaler first points at it.
    pub(crate) fn new(
        client: Client,
        guard: ApiGuard,
        clock: Clock,
        namespace: Option<String>,
        stop: CancellationToken,
    ) -> Self {
        Self {
            client,
            discovery: guard.with_own_places(DISCOVERIES),
            guard,
            clock,
            namespace,
            stop,
            kinds: Mutex::default(),
        }
    }

    /// The kind that a reference points at, discovered and watched.
    async fn kind(&self, reference: &ScaleTargetRef) -> Result<Arc<Kind>, TargetError> {
        let kind = self.discovered(reference).await?;
        kind.usable().await.map(|()| kind)
    }

    /// Discovery happens under the lock of its kind: a thousand autoscalers of one kind ask once, and an API that hangs
    /// keeps only those of its own kinds waiting.
    async fn discovered(&self, reference: &ScaleTargetRef) -> Result<Arc<Kind>, KindError> {
        let slot = self.slot(reference).await;
        let mut entry = slot.lock().await;
        match &*entry {
            Some(Entry::Watched(kind)) => return Ok(kind.clone()),
            Some(Entry::Refused { error, until, .. }) if self.clock.boot() < *until => return Err(error.clone()),
            Some(Entry::Refused { .. }) | None => {}
        }
        let (group, version) = reference.group_version();
        // The HPA goes by group and kind alone, so manifests still have versions that ended with Kubernetes 1.16.
        let version = if group == "apps" && version.starts_with("v1beta") {
            "v1"
        } else {
            version
        };
        let wanted = GroupVersionKind::gvk(group, version, &reference.kind);
        let discovery = Kind::discover(&self.client, &self.discovery, &wanted, self.namespace.as_deref());
        match Box::pin(discovery).await {
            Ok(kind) => {
                let kind = Arc::new(kind);
                kind.clone().watch(&self.client, self.stop.clone());
                *entry = Some(Entry::Watched(kind.clone()));
                Ok(kind)
            }
            Err(error) => {
                *entry = Some(Entry::refused(entry.as_ref(), error.clone(), self.clock.boot()));
                Err(error)
            }
        }
    }

    async fn slot(&self, reference: &ScaleTargetRef) -> Slot {
        let key = (reference.api_version.clone(), reference.kind.clone());
        let mut kinds = self.kinds.lock().await;
        if let Some(slot) = kinds.get(&key) {
            return slot.clone();
        }
        let now = self.clock.boot();
        let is_forgotten = |entry: &Option<Entry>| entry.as_ref().is_some_and(|entry| entry.is_forgotten(now));
        kinds.retain(|_, slot| !slot.try_lock().is_ok_and(|entry| is_forgotten(&entry)));
        kinds.entry(key).or_default().clone()
    }

    /// The object as the watch last saw it; asked for, while the watch keeps failing and would not know.
    pub(crate) async fn watched(
        &self,
        guard: &ApiGuard,
        reference: &ScaleTargetRef,
        namespace: &str,
    ) -> Result<TargetView, TargetError> {
        let kind = self.kind(reference).await?;
        if kind.views.trouble().is_some_and(|trouble| trouble.is_lasting()) {
            return Box::pin(self.live(guard, reference, namespace)).await;
        }
        let Some(view) = kind.views.get(namespace, &reference.name) else {
            return Err(not_found(reference, kind.views.names(namespace)));
        };
        if view.replicas.is_some() {
            return Ok(view);
        }
        // A custom resource: only its scale tells the count. Asked once per version of the object.
        Box::pin(self.live(guard, reference, namespace)).await
    }

    /// The object as it is now, in one consistent answer (R20).
    pub(crate) async fn live(
        &self,
        guard: &ApiGuard,
        reference: &ScaleTargetRef,
        namespace: &str,
    ) -> Result<TargetView, TargetError> {
        self.through(guard, reference, namespace).await?.read().await
    }

    /// One target, whose calls pass this guard.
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

/// The name that was probably meant.
fn most_similar(name: &str, others: Vec<String>) -> Option<String> {
    const ALIKE: f64 = 0.8;
    let alike = others
        .into_iter()
        .map(|other| (strsim::normalized_damerau_levenshtein(name, &other), other));
    let best = alike.max_by(|(one, _), (other, _)| one.total_cmp(other));
    best.filter(|(alike, _)| *alike >= ALIKE).map(|(_, other)| other)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After how many seconds it is asked for again each time, and when nobody has.
    fn pauses(refusal: &KindError) -> (Vec<u64>, Entry, BootTime) {
        let mut now = BootTime::default();
        let mut entry = Entry::refused(None, refusal.clone(), now);
        let mut pauses = Vec::new();
        for _ in 0..7 {
            let Entry::Refused { until, .. } = entry else {
                panic!("it was refused")
            };
            pauses.push(until.since(now).as_secs());
            now = until;
            entry = Entry::refused(Some(&entry), refusal.clone(), now);
        }
        (pauses, entry, now)
    }

    #[test]
    fn a_kind_that_is_refused_is_asked_for_ever_more_seldom_and_forgotten_when_nobody_asks() {
        let (api_version, kind) = ("example.com/v1".to_owned(), "Gadget".to_owned());
        let (pauses, entry, now) = pauses(&KindError::Unknown { api_version, kind });
        assert_eq!(pauses, [30, 60, 120, 240, 480, 600, 600]);
        assert!(!entry.is_forgotten(now.plus(Duration::from_mins(19))));
        assert!(entry.is_forgotten(now.plus(Duration::from_mins(20))));
    }

    #[test]
    fn the_name_that_was_probably_meant_is_told() {
        let others = || ["reports", "web", "report-mailer"].map(str::to_owned).to_vec();
        assert_eq!(most_similar("report", others()).as_deref(), Some("reports"));
        assert_eq!(most_similar("api", others()), None);
        assert_eq!(most_similar("api", Vec::new()), None);
    }

    #[test]
    fn a_kind_of_which_nobody_answers_is_asked_for_soon() {
        let (kind, category) = ("Deployment".to_owned(), "timeout");
        let (pauses, ..) = pauses(&KindError::Undiscovered { kind, category });
        assert_eq!(pauses, [5, 10, 20, 30, 30, 30, 30]);
    }
}
