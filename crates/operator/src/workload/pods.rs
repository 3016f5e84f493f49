//! Finds the pods of targets that have per-pod metrics (R10) or `spec.busyPods`. Targets in a namespace share a pod
//! watch if their selectors use the same labels. It runs only while such a target exists, and caches only their pods.
//! Each watch costs 0.2 requests a minute, so with thousands of namespaces, one for the cluster would be cheaper.
//!
//! The pods of two workloads can have the same labels, so the operator follows the owner references of each selected
//! pod ([`Ownership`]). If the target is a custom resource and an owner cannot be read, the operator trusts the
//! selector, as the HPA does. A returned pod might therefore belong to another workload. Use these pods only for
//! reading metrics: never send them credentials, and patch only an [`OwnedPod`].

mod cached_pod;
mod candidates;
mod namespace;
mod owner;
mod requests;
mod selectors;
mod watch;

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_api::selector::{self, SelectorError};
use autoscaler_core::Replicas;
use kube::Client;
use tokio_util::sync::CancellationToken;

use self::cached_pod::CachedPod;
pub(crate) use self::cached_pod::DELETION_COST;
pub(crate) use self::cached_pod::TargetPod;
pub(crate) use self::candidates::OwnedPod;
use self::namespace::{Subscriber, WatchGroup};
use self::owner::{Owner, Ownership};
pub(crate) use self::requests::Container;
use self::selectors::PodSelector;
use super::scale_target::Shape;
use crate::api_server::cache::WatchFailure;
use crate::api_server::guard::{ApiGuard, CallError, truncated};
use crate::api_server::rbac::MissingPermission;
use crate::api_server::resources::dynamic;
use crate::clock::{BootTime, Clock};

/// The minimum time for which the operator caches whether a pod's owner belongs to the target. That can change,
/// because a workload can adopt or release a `ReplicaSet`.
const OWNERSHIP_TTL: Duration = Duration::from_mins(1);
/// The maximum number of selective watches in a namespace. Each could cache the same pods, so further targets share one
/// watch of all pods.
const MAX_WATCHES: usize = 8;
/// The maximum number of owner references that are followed from a pod to its target.
const LONGEST_CHAIN: usize = 4;

/// The reason why a target's pods could not be determined.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PodsError {
    /// The target's scale subresource has no `status.selector`.
    #[error("the target's scale subresource has no selector, so its pods cannot be found")]
    NoSelector,
    /// The target's selector is invalid. The API server validates the selectors of built-in kinds only.
    #[error("the selector {selector:?} in the target's scale subresource is invalid: {error}")]
    BadSelector {
        /// The selector, truncated if it is long.
        selector: String,
        /// The parse error.
        error: SelectorError,
    },
    /// The initial list of pods has not arrived. Contains the watch failure, if there is one.
    #[error("waiting for the first list of pods{}", .0.as_ref().map_or(String::new(), |failure| format!("; {failure}")))]
    NotListed(Option<WatchFailure>),
    /// The watch keeps failing.
    #[error("the cached list of pods is stale; {0}")]
    Stale(WatchFailure),
    /// The operator lacks the RBAC permission to list and watch pods.
    #[error("{0}")]
    Forbidden(MissingPermission),
    /// The request for a pod's owner failed. The next evaluation retries it.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The selector matches only pods that belong to another workload, or to none.
    #[error("{} the selector, but none belongs to the target: {example}", matching(*.found))]
    NoneOwned {
        /// The number of matching pods.
        found: usize,
        /// A description of one matching pod and its actual owner.
        example: String,
    },
}

fn matching(pods: usize) -> String {
    match pods {
        1 => "1 pod matches".to_owned(),
        pods => format!("{pods} pods match"),
    }
}

/// The watches of a namespace, by the names of the labels that they select.
type Watches = HashMap<Vec<String>, Weak<WatchGroup>>;

/// The pod watches of one leadership term, by namespace.
pub(crate) struct Pods {
    client: Client,
    guard: ApiGuard,
    clock: Clock,
    end: CancellationToken,
    namespaces: Mutex<HashMap<String, Watches>>,
}

impl fmt::Debug for Pods {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Pods").finish_non_exhaustive()
    }
}

impl Pods {
    /// Creates an instance without watches. Watches start on demand, and stop when `end` is cancelled.
    pub(crate) fn new(client: Client, guard: ApiGuard, clock: Clock, end: CancellationToken) -> Self {
        Self {
            client,
            guard,
            clock,
            end,
            namespaces: Mutex::default(),
        }
    }

    /// Starts tracking the pods of a target.
    pub(crate) fn track_target(
        &self,
        namespace: &str,
        reference: &ScaleTargetRef,
        uid: &str,
        selector: &str,
    ) -> Result<TargetPods, PodsError> {
        let parsed = selector::parse(selector).map_err(|error| PodsError::BadSelector {
            selector: truncated(selector),
            error,
        })?;
        Ok(TargetPods {
            subscriber: self.subscribe(namespace, PodSelector::new(selector, parsed)),
            target: uid.to_owned(),
            group: reference.group_version().0.to_owned(),
            kind: reference.kind.clone(),
            owners: HashMap::new(),
        })
    }

    /// Returns the pods whose metrics are used for a target that should have `replicas` pods (R10). Some of them might
    /// match the selector without belonging to the target, so the caller must not write to them.
    pub(crate) async fn for_metrics(
        &self,
        target: &mut TargetPods,
        replicas: Replicas,
    ) -> Result<Vec<TargetPod>, PodsError> {
        let counted = self.counted(target, replicas).await?;
        Ok(counted.into_iter().map(|cached| cached.own).collect())
    }

    async fn counted(&self, target: &mut TargetPods, replicas: Replicas) -> Result<Vec<CachedPod>, PodsError> {
        let found = target.subscriber.find().await?;
        self.resolve_owners(target, &found, replicas).await?;
        let weakest = if replicas != Replicas::ZERO && is_enough(target.count(&found, Ownership::Owned), replicas) {
            Ownership::Owned
        } else if found
            .iter()
            .any(|cached| target.ownership(cached) <= Ownership::Unknown)
        {
            Ownership::Unknown
        } else {
            Ownership::Unlikely
        };
        let (counted, others): (Vec<_>, Vec<_>) = found
            .into_iter()
            .partition(|cached| target.ownership(cached) <= weakest);
        match others.iter().min_by_key(|cached| &cached.own.pod.name) {
            Some(first) if counted.is_empty() => Err(PodsError::NoneOwned {
                found: others.len(),
                example: first.describe_owner(),
            }),
            Some(_) | None => Ok(counted),
        }
    }

    /// Looks up whether the owners of the pods belong to the target. Covers new owners, and cached owners whose result
    /// might have changed.
    async fn resolve_owners(
        &self,
        target: &mut TargetPods,
        found: &[CachedPod],
        replicas: Replicas,
    ) -> Result<(), PodsError> {
        let owners = found.iter().filter_map(|cached| cached.owner.as_ref());
        let owners: HashMap<&str, &Owner> = owners.map(|owner| (owner.uid.as_str(), owner)).collect();
        target.owners.retain(|known, _| owners.contains_key(known.as_str()));
        let (known, new): (Vec<_>, Vec<_>) = owners
            .into_values()
            .partition(|owner| target.owners.contains_key(&owner.uid));
        let recheck = Recheck {
            owned: !new.is_empty(),
            foreign: !is_enough(target.count(found, Ownership::Unknown), replicas),
        };
        let now = self.clock.boot();
        // Look up new owners last. If a request fails, the next evaluation then still sees a new owner, and so checks
        // the cached owners again.
        for owner in known.into_iter().chain(new) {
            if !target.has_valid_ownership(owner, recheck, now) {
                let ownership = self.follow_owners(target, owner).await?;
                target.owners.insert(owner.uid.clone(), (ownership, now));
            }
        }
        Ok(())
    }

    /// Subscribes to the watch for the labels of a selector, and creates it if no other target uses it.
    fn subscribe(&self, name: &str, mut selector: PodSelector) -> Subscriber {
        let mut namespaces = self.namespaces.lock().unwrap_or_else(PoisonError::into_inner);
        if !namespaces.contains_key(name) {
            namespaces.retain(|_, watches| watches.values().any(|watch| watch.strong_count() > 0));
        }
        let watches = namespaces.entry(name.to_owned()).or_default();
        watches.retain(|_, watch| watch.strong_count() > 0);
        if watches.len() >= MAX_WATCHES && !watches.contains_key(&selector.names()) {
            selector = selector.for_any_pod();
        }
        let known = watches.entry(selector.names()).or_default();
        let create = || Arc::new(WatchGroup::new(name, self.client.clone(), self.end.clone()));
        let group = known.upgrade().unwrap_or_else(create);
        *known = Arc::downgrade(&group);
        group.subscribe(selector)
    }

    /// Follows the owner references upwards from a pod's direct owner, and returns whether the pod belongs to the
    /// target.
    async fn follow_owners(&self, target: &TargetPods, first: &Owner) -> Result<Ownership, PodsError> {
        let mut owner = first.clone();
        let mut is_controlled = true;
        for _ in 0..LONGEST_CHAIN {
            is_controlled &= owner.is_controller;
            if owner.uid == target.target {
                return Ok(if is_controlled {
                    Ownership::Owned
                } else {
                    target.unproven(Ownership::Unknown)
                });
            }
            // The owner has the target's kind but is not the target, so the pod belongs to another workload.
            if owner.is_of_kind(&target.group, &target.kind) {
                break;
            }
            let Some(resource) = owner.resource() else {
                return Ok(target.unproven(owner.unread_ownership()));
            };
            let api = dynamic(&self.client, &resource, Some(target.subscriber.namespace()));
            let found = self
                .guard
                .read("read the owner of a pod", api.get_metadata_opt(&owner.name))
                .await?;
            // Compare the UID, because the owner might have been deleted and recreated with the same name.
            let found = found.filter(|found| found.metadata.uid.as_ref() == Some(&owner.uid));
            match found.and_then(|found| Owner::from_metadata(&found.metadata)) {
                Some(above) => owner = above,
                None => break,
            }
        }
        Ok(Ownership::Foreign)
    }
}

fn is_enough(pods: usize, replicas: Replicas) -> bool {
    u32::try_from(pods).unwrap_or(u32::MAX) >= replicas.get()
}

/// Which of the cached pod owners must be looked up again.
#[derive(Debug, Clone, Copy)]
struct Recheck {
    /// Whether to recheck the owners that belong to the target. True if a new owner has appeared, because it might
    /// replace one that the target has released.
    owned: bool,
    /// Whether to recheck the owners that do not belong to the target. True if the target has too few pods, because it
    /// might have adopted one of these owners.
    foreign: bool,
}

/// A handle to the pods of one target. The namespace's watch stops when its last handle is dropped.
#[derive(Debug)]
pub(crate) struct TargetPods {
    /// The subscription to the pods that match the target's selector.
    subscriber: Subscriber,
    /// The UID of the target.
    target: String,
    /// The API group of the target.
    group: String,
    /// The kind of the target.
    kind: String,
    /// For each direct owner of a pod, by UID: whether it belongs to the target, and when that was looked up.
    owners: HashMap<String, (Ownership, BootTime)>,
}

impl TargetPods {
    /// Returns whether this handle is for the given target UID and selector. The UID matters, because a recreated
    /// target may have adopted the old target's pods.
    pub(crate) fn is_for(&self, uid: &str, selector: &str) -> bool {
        self.target == uid && self.subscriber.selector() == selector
    }

    /// Returns a selector that covers the pods of this target and of those that share its watch.
    pub(crate) fn combined_selector(&self) -> Option<Arc<str>> {
        self.subscriber.combined_selector()
    }

    fn ownership(&self, cached: &CachedPod) -> Ownership {
        let known = cached.owner.as_ref().and_then(|owner| self.owners.get(&owner.uid));
        known.map_or(Ownership::Foreign, |(ownership, _)| *ownership)
    }

    /// Counts the pods that belong to the target with at least the certainty `weakest`. Terminating pods are not
    /// counted.
    fn count(&self, found: &[CachedPod], weakest: Ownership) -> usize {
        let staying = found.iter().filter(|cached| !cached.own.pod.terminating);
        staying.filter(|cached| self.ownership(cached) <= weakest).count()
    }

    /// Classifies a pod whose controller references do not lead to the target. Returns `ownership` if the target is a
    /// custom resource, and `Foreign` otherwise. A built-in workload always controls its pods directly or through a
    /// `ReplicaSet`, so such a pod cannot be its own.
    fn unproven(&self, ownership: Ownership) -> Ownership {
        match Shape::from_kind(&self.group, &self.kind) {
            Shape::Custom => ownership,
            Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet => Ownership::Foreign,
        }
    }

    /// Returns whether the cached lookup result for `owner` can still be used. It can if it is recent, or if nothing
    /// suggests that it has changed.
    fn has_valid_ownership(&self, owner: &Owner, recheck: Recheck, now: BootTime) -> bool {
        let Some((ownership, looked_up_at)) = self.owners.get(&owner.uid) else {
            return false;
        };
        let needs_recheck = match ownership {
            Ownership::Owned | Ownership::Unknown => recheck.owned,
            Ownership::Unlikely | Ownership::Foreign => recheck.foreign,
        };
        !needs_recheck || now < looked_up_at.plus(OWNERSHIP_TTL)
    }
}

#[cfg(test)]
mod tests;
