//! Reports the state of `spec.busyPods` in the status (R34).

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::feature::{self, FeatureCondition, FeatureReason};
use autoscaler_core::explain::whole_seconds;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::act::Acted;
use crate::autoscaler::Autoscaler;
use crate::busy_pods::state::BusyPodsState;

/// Sets the field that the next leader needs, and the condition.
pub(crate) fn set_busy_pods(
    status: &mut MetricAutoscalerStatus,
    autoscaler: &Autoscaler,
    acted: &Acted,
    now: Timestamp,
) {
    let busy_pods = autoscaler.busy_pods.as_deref();
    let waiting_since = busy_pods.and_then(|it| it.waiting_since);
    status.scale_down_waiting_since = waiting_since.map(|at| Time(whole_seconds(at)));
    if matches!(acted, Acted::Blocked(blocked) if blocked.is_transient) {
        return;
    }
    let verdict = busy_pods.and_then(able_to_select);
    let generation = Some(autoscaler.snapshot.generation);
    FeatureCondition::AbleToSelectPods.set(&mut status.conditions, verdict, generation, now);
}

/// Returns no condition until the query has been sent, which needs a pod.
fn able_to_select(busy_pods: &BusyPodsState) -> Option<(FeatureReason, String)> {
    let query_problem = &busy_pods.last_query.as_ref()?.problem;
    Some(match (query_problem, busy_pods.patch_error(), &busy_pods.overwritten) {
        (Some(problem), ..) => (feature::BUSY_PODS_UNKNOWN, problem.clone()),
        (_, Some(error), _) => (feature::CANNOT_MARK_PODS, error.to_owned()),
        (.., Some(pod)) => (
            feature::DELETION_COST_OVERWRITTEN,
            format!("another writer has replaced the deletion cost that the operator set on pod {pod}"),
        ),
        (None, None, None) => (feature::IDLE_PODS_FIRST, "the query of busyPods works".to_owned()),
    })
}
