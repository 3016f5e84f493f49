//! Detects conflicting autoscalers: other controllers that write the replicas of the same target (R22).
//!
//! An HPA or a KEDA `ScaledObject` takes precedence over a MetricAutoscaler. Among MetricAutoscalers the oldest wins,
//! and then the smallest UID. An autoscaler in `DryRun` or `Paused` mode causes no conflict.

mod claim;

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::split_api_version;
use autoscaler_api::{GROUP, KIND, ScaleTargetRef, VERSION};
use autoscaler_core::Bounds;
use jiff::Timestamp;
use kube::core::{ApiResource, GroupVersionKind};
use kube::{Client, discovery};
use kube_runtime::watcher;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::api_server::cache::{Cache, Listing, WatchFailure};
use crate::api_server::guard::ApiGuard;
use crate::api_server::rbac::MissingPermission;
use crate::api_server::resources::{dynamic, resolves_to};
use crate::api_server::snapshot::Snapshot;
use claim::Claim;

/// The interval between discovery requests for KEDA, which may be installed after the operator.
const KEDA_DISCOVERY_INTERVAL: Duration = Duration::from_mins(5);

/// The retry delay after the discovery of KEDA has failed, or the watch of its objects has ended.
const KEDA_RETRY_DELAY: Duration = Duration::from_secs(5);

/// How long an evaluation waits for the initial list of each kind of autoscaler.
const INITIAL_LIST_TIMEOUT: Duration = Duration::from_secs(10);

/// The identity of a scale target within a namespace. It ignores the API version.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct TargetKey {
    /// A hash of `name`. The caches index their autoscalers by it.
    hash: u64,
    group: String,
    kind: String,
    name: String,
}

impl TargetKey {
    /// Returns the key of the referenced target.
    pub(crate) fn from_reference(reference: &ScaleTargetRef) -> Self {
        Self::new(&reference.api_version, &reference.kind, &reference.name)
    }

    /// Returns whether an HPA or KEDA with this key scales `target`. They accept `kind: deployment`. A MetricAutoscaler
    /// does not, so it must not block another one with such a key.
    fn matches(&self, target: &Self) -> bool {
        self.name == target.name && self.group == target.group && resolves_to(&self.kind, &target.kind)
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

/// An active MetricAutoscaler, with its target and the data that decides which autoscaler wins a conflict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Contender {
    pub target: TargetKey,
    /// The autoscaler's creation time. The oldest autoscaler wins a conflict.
    pub created: Timestamp,
    /// The autoscaler's UID, which breaks ties.
    pub uid: String,
}

impl Contender {
    /// Creates the entry for an autoscaler that scales the referenced target.
    pub(crate) fn new(snapshot: &Snapshot, reference: &ScaleTargetRef) -> Self {
        Self {
            target: TargetKey::from_reference(reference),
            created: snapshot.created,
            uid: snapshot.uid.clone(),
        }
    }

    fn beats(&self, other: &Self) -> bool {
        (self.created, &self.uid) < (other.created, &other.uid)
    }
}

/// A conflicting autoscaler that takes precedence, with its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Writer {
    /// An HPA.
    HorizontalPodAutoscaler(String),
    /// A KEDA `ScaledObject`.
    ScaledObject(String),
    /// An older MetricAutoscaler.
    MetricAutoscaler(String),
}

impl Writer {
    /// Returns the kind and name, for use in a message.
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::HorizontalPodAutoscaler(name) => format!("HorizontalPodAutoscaler {name}"),
            Self::ScaledObject(name) => format!("KEDA ScaledObject {name}"),
            Self::MetricAutoscaler(name) => format!("MetricAutoscaler {name}, which is older"),
        }
    }
}

/// The result of checking a target for conflicting autoscalers.
#[derive(Debug)]
pub(crate) enum Conflict {
    /// No other autoscaler takes precedence.
    None,
    /// No other autoscaler takes precedence. However, these have scaling disabled, and still keep the replica count
    /// within their bounds.
    KeptWithin(Vec<(Writer, Bounds)>),
    /// The named `ScaledObject` is paused in both directions, but its HPA still scales.
    HpaNotDisabled(String),
    /// Another autoscaler takes precedence.
    Writer(Writer),
    /// The result is unknown, because the initial list of the named kind has not arrived. Contains the watch failure,
    /// if any.
    Pending(String, Option<WatchFailure>),
    /// The result is unknown, because the watch of the named kind keeps failing and its cache might be stale.
    Stale(String, WatchFailure),
    /// The result is unknown, because the operator lacks the RBAC permission to list and watch one kind of autoscaler.
    Forbidden(MissingPermission),
}

/// The caches of all HPAs, `ScaledObject`s and active MetricAutoscalers.
#[derive(Debug)]
pub(crate) struct Conflicts {
    horizontal_pod_autoscalers: Cache<Claim>,
    scaled_objects: Cache<Claim>,
    metric_autoscalers: Cache<Contender>,
    began: Instant,
}

impl Conflicts {
    fn new() -> Self {
        Self {
            horizontal_pod_autoscalers: Cache::new(Claim::from_hpa).with_index(|claim| claim.target.hash),
            scaled_objects: Cache::new(Claim::from_scaled_object).with_index(|claim| claim.target.hash),
            metric_autoscalers: Cache::<Contender>::new(|_| None).with_index(|other| other.target.hash),
            began: Instant::now(),
        }
    }

    /// Starts watching HPAs, and `ScaledObject`s whenever the API server serves them, until `stop` is cancelled.
    pub(crate) fn watch(
        client: &Client,
        guard: &ApiGuard,
        namespace: Option<&str>,
        stop: &CancellationToken,
    ) -> Arc<Self> {
        let conflicts = Arc::new(Self::new());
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
            let discovered = guard.read("discover KEDA", discovery::pinned_kind(client, &wanted));
            let delay = match discovered.await {
                Ok((resource, _)) => {
                    let api = dynamic(client, &resource, namespace);
                    let (watched, config) = (&self.scaled_objects, watcher::Config::default());
                    watched.follow_while_served(&resource, api, config).await;
                    KEDA_RETRY_DELAY
                }
                // KEDA is not installed, or has been removed.
                Err(error) if error.is_unknown_kind() => {
                    self.scaled_objects.clear();
                    KEDA_DISCOVERY_INTERVAL
                }
                // Record the failure, because no autoscaler may act until it is known whether KEDA is installed.
                Err(error) => {
                    tracing::warn!(%error, "failed to find out whether KEDA is installed");
                    self.scaled_objects.record_unavailable(error.to_string());
                    KEDA_RETRY_DELAY
                }
            };
            tokio::time::sleep(delay).await;
        }
    }

    /// Registers an active MetricAutoscaler.
    pub(crate) fn enter(&self, namespace: &str, name: &str, contender: Contender) {
        self.metric_autoscalers.put(namespace, name, contender);
    }

    /// Removes a MetricAutoscaler that was deleted or is no longer active.
    pub(crate) fn leave(&self, namespace: &str, name: &str) {
        self.metric_autoscalers.remove(namespace, name);
    }

    /// Records that all MetricAutoscalers from the initial list have been registered.
    pub(crate) fn complete(&self) {
        self.metric_autoscalers.complete();
    }

    /// Waits for the initial list of MetricAutoscalers. Waits only during the first seconds of the leadership term,
    /// because the list might never complete.
    pub(crate) async fn completed(&self) {
        self.metric_autoscalers
            .settled(INITIAL_LIST_TIMEOUT.saturating_sub(self.began.elapsed()))
            .await;
    }

    /// Returns the autoscaler that takes precedence over `me` on its target, if any. The result is unknown until all
    /// kinds of autoscalers are listed. Otherwise, `me` could scale the target right after startup, before an older
    /// autoscaler has been seen.
    pub(crate) async fn check(&self, namespace: &str, me: &Contender) -> Conflict {
        let settled = [
            (
                self.metric_autoscalers.settled(INITIAL_LIST_TIMEOUT).await,
                metric_autoscaler(),
            ),
            (
                self.horizontal_pod_autoscalers.settled(INITIAL_LIST_TIMEOUT).await,
                hpa(),
            ),
            (self.scaled_objects.settled(INITIAL_LIST_TIMEOUT).await, scaled_object()),
        ];
        for (listing, kind) in settled {
            match listing {
                Listing::Pending(failure) => return Conflict::Pending(kind.kind, failure),
                Listing::Stale(failure) => return Conflict::Stale(kind.kind, failure),
                Listing::Forbidden => {
                    return Conflict::Forbidden(MissingPermission::to_read(&ApiResource::from_gvk(&kind)));
                }
                Listing::Done => {}
            }
        }
        let scaling = |claims: &Cache<Claim>| {
            claims.find(namespace, me.target.hash, |it| {
                it.target.matches(&me.target) && it.keeps_within.is_none()
            })
        };
        let disabled = |claims: &Cache<Claim>| {
            let name = claims.find(namespace, me.target.hash, |it| {
                it.target.matches(&me.target) && it.keeps_within.is_some()
            })?;
            Some((claims.get(namespace, &name)?.keeps_within?, name))
        };
        let (hpas, scaled_objects) = (&self.horizontal_pod_autoscalers, &self.scaled_objects);
        // Check `ScaledObject`s first. KEDA also creates an HPA, but the `ScaledObject` is what the user must change.
        if let Some(name) = scaling(scaled_objects) {
            return Conflict::Writer(Writer::ScaledObject(name));
        }
        let (of_keda, of_hpa) = (disabled(scaled_objects), disabled(hpas));
        if let (Some((_, name)), None) = (&of_keda, &of_hpa) {
            return Conflict::HpaNotDisabled(name.clone());
        }
        if let Some(name) = scaling(hpas) {
            return Conflict::Writer(Writer::HorizontalPodAutoscaler(name));
        }
        let is_older = |other: &Contender| other.target == me.target && other.beats(me);
        if let Some(name) = self.metric_autoscalers.find(namespace, me.target.hash, is_older) {
            return Conflict::Writer(Writer::MetricAutoscaler(name));
        }
        let Some((bounds, name)) = of_hpa else {
            return Conflict::None;
        };
        let mut kept = Vec::new();
        if let Some((bounds, name)) = of_keda {
            kept.push((Writer::ScaledObject(name), bounds));
        }
        kept.push((Writer::HorizontalPodAutoscaler(name), bounds));
        Conflict::KeptWithin(kept)
    }

    /// Returns whether an HPA or KEDA may have scaled the target to zero.
    pub(crate) fn may_write_zero(&self, namespace: &str, me: &Contender) -> bool {
        let scales_to_zero = |claim: &Claim| claim.target.matches(&me.target) && claim.scales_to_zero;
        let kinds = [&self.horizontal_pod_autoscalers, &self.scaled_objects];
        kinds
            .iter()
            .any(|claims| claims.find(namespace, me.target.hash, scales_to_zero).is_some())
    }
}

fn metric_autoscaler() -> GroupVersionKind {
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
