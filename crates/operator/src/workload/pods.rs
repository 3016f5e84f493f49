//! The pods of targets, for metrics of every pod (R10): watched once per namespace, while some target there has such a
//! metric and no longer. Kept are only those that the selector of such a target finds.
//!
//! The pods of two workloads may have the same labels, so the operator follows the owners of each selected pod
//! ([`Ownership`]). If it cannot read an owner, it trusts the selector of a custom resource, as the HPA does. The pods
//! that this module returns are therefore for reading metrics only: never patch them, and never send them credentials.

mod kept;
mod namespace;
mod owner;
mod requests;
mod selector;
mod watch;

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_core::Replicas;
use kube::Client;
use tokio_util::sync::CancellationToken;

use self::kept::Kept;
pub(crate) use self::kept::OwnPod;
use self::namespace::{Follower, Namespace};
use self::owner::{Owner, Ownership};
pub(crate) use self::requests::Container;
use self::selector::SelectorError;
use super::scale_target::Shape;
use crate::api_server::cache::WatchFailure;
use crate::api_server::guard::{ApiGuard, CallError, shown};
use crate::api_server::rbac::MissingRight;
use crate::api_server::resources::dynamic;
use crate::clock::{BootTime, Clock};

/// The minimum time for which the ownership of a pod's owner is cached. A workload may adopt or release that owner.
const BELIEVED: Duration = Duration::from_mins(1);
/// The longest chain of owners between a pod and its target.
const LONGEST_CHAIN: usize = 4;

/// Why the pods of a target are not known.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PodsError {
    /// The target tells no selector (`status.selector` of its scale).
    #[error("the scale of the target has no selector to find its pods by")]
    NoSelector,
    /// What the target tells as its selector is none; the API server checks only those of kinds of its own.
    #[error("{selector:?}, the selector in the scale of the target, cannot be read: {error}")]
    BadSelector {
        /// As the target tells it, or how that begins.
        selector: String,
        /// What is wrong with it.
        error: SelectorError,
    },
    /// The first list has not arrived, and why, if that is known.
    #[error("waiting for the first list of pods{}", .0.as_ref().map_or(String::new(), |trouble| format!("; {trouble}")))]
    NotListed(Option<WatchFailure>),
    /// The watch keeps failing.
    #[error("it is not known any more which pods there are: the watch of them is broken; {0}")]
    Stale(WatchFailure),
    /// The operator has no right to them.
    #[error("{0}")]
    Forbidden(MissingRight),
    /// Whose a pod is could not be found out; the next evaluation tries again.
    #[error(transparent)]
    Call(#[from] CallError),
    /// The selector matches only pods that belong to another workload, or to none.
    #[error("{} the selector, but none belongs to the target: {example}", matching(*.found))]
    NoneOwned {
        /// How many are found.
        found: usize,
        /// Whose one of them is instead.
        example: String,
    },
}

fn matching(pods: usize) -> String {
    match pods {
        1 => "1 pod matches".to_owned(),
        pods => format!("{pods} pods match"),
    }
}

/// All pod watches of one term.
pub(crate) struct Pods {
    client: Client,
    guard: ApiGuard,
    clock: Clock,
    end: CancellationToken,
    namespaces: Mutex<HashMap<String, Weak<Namespace>>>,
}

impl fmt::Debug for Pods {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Pods").finish_non_exhaustive()
    }
}

impl Pods {
    /// No watches yet; none outlives `end`.
    pub(crate) fn new(client: Client, guard: ApiGuard, clock: Clock, end: CancellationToken) -> Self {
        Self {
            client,
            guard,
            clock,
            end,
            namespaces: Mutex::default(),
        }
    }

    /// Starts to follow the pods of a target. All targets of a namespace share one watch.
    pub(crate) fn of_target(
        &self,
        namespace: &str,
        reference: &ScaleTargetRef,
        uid: &str,
        selector: &str,
    ) -> Result<TargetPods, PodsError> {
        let parsed = selector::parse(selector).map_err(|error| PodsError::BadSelector {
            selector: shown(selector),
            error,
        })?;
        Ok(TargetPods {
            follower: self.namespace(namespace).follow(selector, parsed),
            target: uid.to_owned(),
            group: reference.group_version().0.to_owned(),
            kind: reference.kind.clone(),
            owners: HashMap::new(),
        })
    }

    /// Returns the pods whose metrics count for a target that should have `replicas` pods (R10). Some of them may match
    /// only by selector, so the caller must not write to them.
    pub(crate) async fn for_metrics(
        &self,
        target: &mut TargetPods,
        replicas: Replicas,
    ) -> Result<Vec<OwnPod>, PodsError> {
        let found = target.follower.find().await?;
        self.resolve_owners(target, &found, replicas).await?;
        let weakest = if replicas != Replicas::ZERO && is_enough(target.count(&found, Ownership::Owned), replicas) {
            Ownership::Owned
        } else if found.iter().any(|kept| target.ownership(kept) <= Ownership::Unknown) {
            Ownership::Unknown
        } else {
            Ownership::Unlikely
        };
        let (counted, others): (Vec<_>, Vec<_>) = found.into_iter().partition(|kept| target.ownership(kept) <= weakest);
        match others.iter().min_by_key(|kept| &kept.own.pod.name) {
            Some(first) if counted.is_empty() => Err(PodsError::NoneOwned {
                found: others.len(),
                example: first.whose(),
            }),
            Some(_) | None => Ok(counted.into_iter().map(|kept| kept.own).collect()),
        }
    }

    /// Looks up the ownership of each new owner of the pods, and of cached owners that may have changed.
    async fn resolve_owners(
        &self,
        target: &mut TargetPods,
        found: &[Kept],
        replicas: Replicas,
    ) -> Result<(), PodsError> {
        let owners = found.iter().filter_map(|kept| kept.owner.as_ref());
        let owners: HashMap<&str, &Owner> = owners.map(|owner| (owner.uid.as_str(), owner)).collect();
        target.owners.retain(|known, _| owners.contains_key(known.as_str()));
        let (known, new): (Vec<_>, Vec<_>) = owners
            .into_values()
            .partition(|owner| target.owners.contains_key(&owner.uid));
        let doubt = Doubt {
            of_own: !new.is_empty(),
            of_strange: !is_enough(target.count(found, Ownership::Unknown), replicas),
        };
        let now = self.clock.boot();
        // New owners come last: if a request fails, they are still new in the next evaluation, and the doubt remains.
        for owner in known.into_iter().chain(new) {
            if !target.knows(owner, doubt, now) {
                let ownership = self.follow_owners(target, owner).await?;
                target.owners.insert(owner.uid.clone(), (ownership, now));
            }
        }
        Ok(())
    }

    /// A namespace: that of the targets which are there already, or a new one.
    fn namespace(&self, name: &str) -> Arc<Namespace> {
        let mut namespaces = self.namespaces.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(namespace) = namespaces.get(name).and_then(Weak::upgrade) {
            return namespace;
        }
        namespaces.retain(|_, namespace| namespace.strong_count() > 0);
        let namespace = Arc::new(Namespace::new(name, self.client.clone(), self.end.clone()));
        namespaces.insert(name.to_owned(), Arc::downgrade(&namespace));
        namespace
    }

    /// Follows the chain of owners upwards from the owner of a pod.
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
            // Another object of the target's kind is another workload.
            if owner.is_of_kind(&target.group, &target.kind) {
                break;
            }
            let Some(resource) = owner.resource() else {
                return Ok(target.unproven(owner.unread_ownership()));
            };
            let api = dynamic(&self.client, &resource, Some(target.follower.namespace()));
            let found = self
                .guard
                .read("read the owner of a pod", api.get_metadata_opt(&owner.name))
                .await?;
            // Another object with the same name may have replaced the owner.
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

/// Reasons to ask again whose the controllers of pods are.
#[derive(Debug, Clone, Copy)]
struct Doubt {
    /// There is a new one, which may be in the place of one that the target has released.
    of_own: bool,
    /// The target has fewer pods than it should: it may have adopted some.
    of_strange: bool,
}

/// The pods of one target. The watch behind them ends with the last that follows it.
#[derive(Debug)]
pub(crate) struct TargetPods {
    /// What its selector finds.
    follower: Follower,
    /// The UID of the target.
    target: String,
    /// The API group of the target.
    group: String,
    /// The kind of the target.
    kind: String,
    /// The ownership of each direct owner of a pod, by UID, and the time of its lookup.
    owners: HashMap<String, (Ownership, BootTime)>,
}

impl TargetPods {
    /// Whether they are those of the target with this UID and this selector. Another target of the same name may have
    /// adopted what the old one left behind.
    pub(crate) fn are_of(&self, uid: &str, selector: &str) -> bool {
        self.target == uid && self.follower.selector() == selector
    }

    fn ownership(&self, kept: &Kept) -> Ownership {
        let known = kept.owner.as_ref().and_then(|owner| self.owners.get(&owner.uid));
        known.map_or(Ownership::Foreign, |(ownership, _)| *ownership)
    }

    /// Counts the pods that are not terminating and whose ownership is at least as certain as `weakest`.
    fn count(&self, found: &[Kept], weakest: Ownership) -> usize {
        let staying = found.iter().filter(|kept| !kept.own.pod.terminating);
        staying.filter(|kept| self.ownership(kept) <= weakest).count()
    }

    /// Returns `ownership` for a custom resource. A built-in workload controls its pods directly or through a `ReplicaSet`,
    /// so any other chain of owners proves that the pod is foreign.
    fn unproven(&self, ownership: Ownership) -> Ownership {
        match Shape::of(&self.group, &self.kind) {
            Shape::Custom => ownership,
            Shape::Deployment | Shape::StatefulSet | Shape::ReplicaSet => Ownership::Foreign,
        }
    }

    /// Returns whether the cached ownership of `owner` is recent, or nothing suggests that it has changed.
    fn knows(&self, owner: &Owner, doubt: Doubt, now: BootTime) -> bool {
        let Some((ownership, asked)) = self.owners.get(&owner.uid) else {
            return false;
        };
        let is_in_doubt = match ownership {
            Ownership::Owned | Ownership::Unknown => doubt.of_own,
            Ownership::Unlikely | Ownership::Foreign => doubt.of_strange,
        };
        !is_in_doubt || now < asked.plus(BELIEVED)
    }
}

#[cfg(test)]
mod tests;
