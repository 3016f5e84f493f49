//! Reports the state of `spec.busyPods` and `spec.maxReplicasFrom` in the status (R34, R35).

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::feature::{self, FeatureCondition, FeatureReason};
use autoscaler_core::cap::Cap;
use autoscaler_core::{Reading, explain};
use jiff::Timestamp;

use super::time;
use crate::act::Acted;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::pod_selection::PodSelection;

/// Sets the fields that the next leader needs, and the two conditions.
pub(super) fn update(status: &mut MetricAutoscalerStatus, autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) {
    let (cap, selection) = (autoscaler.memory.cap, autoscaler.selection.as_deref());
    status.replica_cap = cap.map(|cap| cap.replicas.as_i32());
    status.replica_cap_until = cap.and_then(|cap| cap.expires).map(time);
    status.scale_down_waiting_since = selection.and_then(|it| it.waiting_since).map(time);
    if matches!(acted, Acted::Blocked { blocked, .. } if blocked.is_transient) {
        return;
    }
    let reading = acted.decided().and_then(|decided| decided.seen.cap_reading.as_ref());
    let verdicts = [
        (FeatureCondition::AbleToSelectPods, selection.and_then(able_to_select)),
        (
            FeatureCondition::ReplicaCapAvailable,
            reading.map(|reading| cap_available(cap, reading)),
        ),
    ];
    for (condition, verdict) in verdicts {
        condition.set(
            &mut status.conditions,
            verdict,
            Some(autoscaler.snapshot.generation),
            now,
        );
    }
}

/// Returns no condition until the query has been sent, which needs a pod.
fn able_to_select(selection: &PodSelection) -> Option<(FeatureReason, String)> {
    let query_problem = &selection.last_query.as_ref()?.problem;
    Some(match (query_problem, selection.patch_error(), &selection.overwritten) {
        (Some(problem), ..) => (feature::BUSY_PODS_UNKNOWN, problem.clone()),
        (_, Some(error), _) => (feature::CANNOT_MARK_PODS, error.to_owned()),
        (.., Some(pod)) => (
            feature::DELETION_COST_OVERWRITTEN,
            format!("another writer has replaced the deletion cost that the operator set on pod {pod}"),
        ),
        (None, None, None) => (feature::IDLE_PODS_FIRST, "the query of busyPods works".to_owned()),
    })
}

fn cap_available(cap: Option<Cap>, reading: &Reading) -> (FeatureReason, String) {
    let effect = match (reading, cap) {
        (Reading::Fresh { .. }, _) => return (feature::CAP_COMPUTED, "the query of maxReplicasFrom works".to_owned()),
        (Reading::Missing { .. }, _) => return (feature::NO_CAP, "maxReplicasFrom sets no cap".to_owned()),
        (_, Some(cap)) => match cap.expires {
            Some(until) => format!("the last cap of {} stays until {}", cap.replicas, explain::time(until)),
            None => format!("the cap of {} causes no scale-down", cap.replicas),
        },
        (_, None) => "no cap applies".to_owned(),
    };
    let message = format!(
        "{effect}, because the query of maxReplicasFrom is unusable: {}",
        explain::reading(reading)
    );
    (feature::CAP_QUERY_FAILED, message)
}
