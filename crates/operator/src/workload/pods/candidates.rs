//! Describes a target's pods as candidates for a scale-down (R34).

use std::collections::HashMap;

use autoscaler_core::per_pod::PodPhase;
use autoscaler_core::removal::{Candidate, RemovalOrder, Stage};

use super::cached_pod::CachedPod;
use super::owner::Ownership;
use super::{Pods, PodsError, TargetPods};
use crate::workload::scale_target::TargetView;

/// The pods of a target that are not terminating.
#[derive(Debug, Default)]
pub(crate) struct ScaleDownPods {
    pub order: RemovalOrder,
    /// All pods. Their activity is unknown, and they count as unmarked.
    pub candidates: Vec<Candidate>,
    /// The pods that the target controls, by name. Only these may be patched.
    pub owned: HashMap<String, OwnedPod>,
}

/// A pod whose controller references lead to the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OwnedPod {
    pub uid: String,
    /// The deletion cost, as it is written in the annotation.
    pub cost: Option<String>,
}

impl Pods {
    /// Returns the pods that a scale-down of the target could remove.
    pub(crate) async fn candidates(
        &self,
        watch: &mut TargetPods,
        target: &TargetView,
    ) -> Result<ScaleDownPods, PodsError> {
        let mut pods = self.counted(watch, target.replicas.unwrap_or_default()).await?;
        pods.retain(|cached| !cached.own.pod.terminating);
        let is_owned = |cached: &&CachedPod| watch.ownership(cached) == Ownership::Owned;
        let owned = pods.iter().filter(is_owned).map(|cached| {
            let (uid, cost) = (cached.uid.clone(), cached.cost.clone());
            (cached.own.pod.name.clone(), OwnedPod { uid, cost })
        });
        let owned: HashMap<_, _> = owned.collect();
        let mut on_node = HashMap::new();
        for cached in &pods {
            *on_node.entry(&cached.node).or_insert(0) += 1;
        }
        let candidates = pods.iter().map(|cached| Candidate {
            neighbors: on_node[&cached.node],
            ..candidate(cached, target.first_ordinal)
        });
        let is_predictable = owned.len() == pods.len() && !target.has_old_replica_set;
        let order = if is_predictable { order(&pods) } else { None };
        Ok(ScaleDownPods {
            order: order.unwrap_or_default(),
            candidates: candidates.collect(),
            owned,
        })
    }
}

/// Returns the order of the pods' controller, if they all have the same one and its order is known.
fn order(pods: &[CachedPod]) -> Option<RemovalOrder> {
    let first = &pods.first()?.owner;
    if pods.iter().any(|pod| pod.owner != *first) {
        return None;
    }
    let owner = first.as_ref()?;
    if owner.is_of_kind("apps", "ReplicaSet") {
        return Some(RemovalOrder::DeletionCost);
    }
    owner.is_of_kind("apps", "StatefulSet").then_some(RemovalOrder::Ordinal)
}

fn candidate(cached: &CachedPod, first_ordinal: u32) -> Candidate {
    let pod = &cached.own.pod;
    let stage = match pod.phase {
        _ if cached.node.is_none() => Stage::Unscheduled,
        PodPhase::Pending => Stage::Pending,
        PodPhase::Unknown => Stage::PhaseUnknown,
        _ if pod.ready.is_some_and(|ready| ready.status == Some(true)) => Stage::Ready,
        _ => Stage::NotReady,
    };
    let ordinal = pod.name.rsplit('-').next().and_then(|last| last.parse::<u32>().ok());
    Candidate {
        name: pod.name.clone(),
        stage,
        cost: cached.cost.as_ref().and_then(|cost| cost.parse().ok()).unwrap_or(0),
        index: ordinal.unwrap_or(0).saturating_sub(first_ordinal),
        ready_since: pod.ready.map(|ready| ready.since),
        ..Candidate::default()
    }
}
