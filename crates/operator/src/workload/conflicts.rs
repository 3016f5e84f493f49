//! Who else writes the size of a target (R22).
//!
//! An HPA or a KEDA `ScaledObject` wins over ours. Among ours the older one wins, then the smaller UID. Who merely
//! reports (`DryRun`, `Paused`) conflicts with nobody.

mod claim;

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::autoscaler::split_api_version;
use autoscaler_api::{GROUP, KIND, ScaleTargetRef, VERSION};
use autoscaler_core::Bounds;
use jiff::Timestamp;
use kube::core::{ApiResource, GroupVersionKind};
use kube::runtime::watcher;
use kube::{Client, discovery};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::api_server::cache::{Cache, Listing, WatchFailure};
use crate::api_server::guard::ApiGuard;
use crate::api_server::rbac::MissingRight;
use crate::api_server::resources::dynamic;
use crate::api_server::snapshot::Snapshot;
use claim::Claim;

/// KEDA may be installed after us: how often we look.
const LOOK_FOR_KEDA: Duration = Duration::from_mins(5);

/// How soon we look again when the API server has not told whether KEDA is there.
const ASK_AGAIN: Duration = Duration::from_secs(5);

/// How long a first evaluation waits to learn of conflicts.
const FIRST_LIST: Duration = Duration::from_secs(10);

/// A target, whatever version it is named in.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct TargetKey {
    /// A hash of `name`. It comes first, so that `==` rejects most keys at once: each evaluation scans its namespace.
    hash: u64,
    group: String,
    kind: String,
    name: String,
}

impl TargetKey {
    /// The target that a reference names.
    pub(crate) fn of(reference: &ScaleTargetRef) -> Self {
        Self::new(&reference.api_version, &reference.kind, &reference.name)
    }

    fn new(api_version: &str, kind: &str, name: &str) -> Self {
        let (group, _) = split_api_version(api_version);
        Self {
            hash: BuildHasherDefault::<DefaultHasher>::new().hash_one(name),
            group: group.to_owned(),
            kind: kind.to_owned(),
            name: name.to_owned(),
        }
    }
}

/// One of our autoscalers that wants to act on a target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Contender {
    /// What it points at.
    pub target: TargetKey,
    /// When it was created.
    pub created: Timestamp,
    /// Its UID.
    pub uid: String,
}

impl Contender {
    /// An autoscaler, as one that wants to act on its target.
    pub(crate) fn of(snapshot: &Snapshot, reference: &ScaleTargetRef) -> Self {
        Self {
            target: TargetKey::of(reference),
            created: snapshot.created,
            uid: snapshot.uid.clone(),
        }
    }

    fn beats(&self, other: &Self) -> bool {
        (self.created, &self.uid) < (other.created, &other.uid)
    }
}

/// Another writer that has precedence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Writer {
    /// An HPA.
    HorizontalPodAutoscaler(String),
    /// A KEDA `ScaledObject`.
    ScaledObject(String),
    /// An older one of ours.
    MetricAutoscaler(String),
}

impl Writer {
    /// Kind and name, for a message.
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::HorizontalPodAutoscaler(name) => format!("HorizontalPodAutoscaler {name}"),
            Self::ScaledObject(name) => format!("KEDA ScaledObject {name}"),
            Self::MetricAutoscaler(name) => format!("MetricAutoscaler {name}, which is older"),
        }
    }
}

/// What is known of conflicts.
#[derive(Debug)]
pub(crate) enum Conflict {
    /// Nobody else has precedence.
    None,
    /// The same, but this HPA corrects a count outside these bounds.
    KeptWithin(String, Bounds),
    /// Somebody has.
    Writer(Writer),
    /// It is not known yet: the first list of this kind has not come, and why, if that is known.
    Pending(String, Option<WatchFailure>),
    /// It is not known any more: the watch of this kind keeps failing.
    Stale(String, WatchFailure),
    /// It may not be known: the operator has no right to list and watch them.
    Forbidden(MissingRight),
}

/// All writers that are known.
#[derive(Debug)]
pub(crate) struct Conflicts {
    horizontal_pod_autoscalers: Cache<Claim>,
    scaled_objects: Cache<Claim>,
    ours: Cache<Contender>,
    began: Instant,
}

impl Conflicts {
    /// Watches HPAs, and `ScaledObject`s as soon as the API server serves them, until `stop`.
    pub(crate) fn watch(
        client: &Client,
        guard: &ApiGuard,
        namespace: Option<&str>,
        stop: &CancellationToken,
    ) -> Arc<Self> {
        let conflicts = Arc::new(Self {
            horizontal_pod_autoscalers: Cache::new(Claim::of_hpa),
            scaled_objects: Cache::new(Claim::of_scaled_object),
            ours: Cache::new(|_| None),
            began: Instant::now(),
        });
        let hpas = ApiResource::from_gvk(&hpa());
        let api = dynamic(client, &hpas, namespace);
        let (watched, stopped) = (conflicts.clone(), stop.clone());
        tokio::spawn(async move {
            let follow = watched
                .horizontal_pod_autoscalers
                .follow(&hpas, api, watcher::Config::default());
            stopped.run_until_cancelled(follow).await;
        });
        let (watched, stopped) = (conflicts.clone(), stop.clone());
        let (client, guard, namespace) = (client.clone(), guard.clone(), namespace.map(str::to_owned));
        tokio::spawn(async move {
            stopped
                .run_until_cancelled(watched.watch_keda(&client, &guard, namespace.as_deref()))
                .await;
        });
        conflicts
    }

    async fn watch_keda(&self, client: &Client, guard: &ApiGuard, namespace: Option<&str>) {
        let wanted = scaled_object();
        loop {
            let discovered = guard.read("look for KEDA", discovery::pinned_kind(client, &wanted));
            let look_again = match discovered.await {
                Ok((resource, _)) => {
                    let api = dynamic(client, &resource, namespace);
                    let (watched, config) = (&self.scaled_objects, watcher::Config::default());
                    watched.follow_while_served(&resource, api, config).await;
                    ASK_AGAIN
                }
                // Not there, or not there any more.
                Err(error) if error.is_unknown_kind() => {
                    self.scaled_objects.clear();
                    LOOK_FOR_KEDA
                }
                // Nothing is decided before it is known.
                Err(error) => {
                    self.scaled_objects.note(error.to_string());
                    ASK_AGAIN
                }
            };
            tokio::time::sleep(look_again).await;
        }
    }

    /// One of ours wants to act.
    pub(crate) fn enter(&self, namespace: &str, name: &str, contender: Contender) {
        self.ours.put(namespace, name, contender);
    }

    /// It no longer does.
    pub(crate) fn leave(&self, namespace: &str, name: &str) {
        self.ours.remove(namespace, name);
    }

    /// All of ours that there were at the beginning have entered.
    pub(crate) fn complete(&self) {
        self.ours.complete();
    }

    /// Waits for that, but only in the first seconds of the term: the list may never end.
    pub(crate) async fn completed(&self) {
        self.ours.settled(FIRST_LIST.saturating_sub(self.began.elapsed())).await;
    }

    /// Who has precedence over `me` on the target. Nobody is said to have it before all conflicts are known: right after a
    /// start an autoscaler may be evaluated before the list has come to the one that is older.
    pub(crate) async fn of(&self, namespace: &str, me: &Contender) -> Conflict {
        let settled = [
            (self.ours.settled(FIRST_LIST).await, ours()),
            (self.horizontal_pod_autoscalers.settled(FIRST_LIST).await, hpa()),
            (self.scaled_objects.settled(FIRST_LIST).await, scaled_object()),
        ];
        for (listing, kind) in settled {
            match listing {
                Listing::Pending(trouble) => return Conflict::Pending(kind.kind, trouble),
                Listing::Stale(trouble) => return Conflict::Stale(kind.kind, trouble),
                Listing::Forbidden => {
                    return Conflict::Forbidden(MissingRight::to_read(&ApiResource::from_gvk(&kind)));
                }
                Listing::Done => {}
            }
        }
        // KEDA owns an HPA of its own making: naming the ScaledObject helps more.
        let keda = || {
            let points_here = |claim: &Claim| claim.target == me.target;
            self.scaled_objects
                .find(namespace, points_here)
                .map(Writer::ScaledObject)
        };
        let hpas = &self.horizontal_pod_autoscalers;
        let scales = |claim: &Claim| claim.target == me.target && claim.keeps_within.is_none();
        let hpa = || hpas.find(namespace, scales).map(Writer::HorizontalPodAutoscaler);
        let older = |other: &Contender| other.target == me.target && other.beats(me);
        let ours = || self.ours.find(namespace, older).map(Writer::MetricAutoscaler);
        if let Some(rival) = keda().or_else(hpa).or_else(ours) {
            return Conflict::Writer(rival);
        }
        let keeps = hpas.find(namespace, |claim| claim.target == me.target);
        let kept = keeps.and_then(|name| Some((hpas.get(namespace, &name)?.keeps_within?, name)));
        kept.map_or(Conflict::None, |(bounds, name)| Conflict::KeptWithin(name, bounds))
    }

    /// Whether an HPA or KEDA may have taken the last replica of the target.
    pub(crate) fn may_write_zero(&self, namespace: &str, me: &Contender) -> bool {
        let sleeps = |claim: &Claim| claim.target == me.target && claim.sleeps;
        let kinds = [&self.horizontal_pod_autoscalers, &self.scaled_objects];
        kinds.iter().any(|claims| claims.find(namespace, sleeps).is_some())
    }
}

fn ours() -> GroupVersionKind {
    GroupVersionKind::gvk(GROUP, VERSION, KIND)
}

fn hpa() -> GroupVersionKind {
    GroupVersionKind::gvk("autoscaling", "v2", "HorizontalPodAutoscaler")
}

fn scaled_object() -> GroupVersionKind {
    GroupVersionKind::gvk("keda.sh", "v1alpha1", "ScaledObject")
}

#[cfg(test)]
mod tests;
