//! Reports the state of `spec.busyPods` in the status and in events (R34).

use autoscaler_api::Status;
use autoscaler_api::conditions::{ConditionType, Verdict, reason};
use autoscaler_core::{Seconds, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::act::Acted;
use crate::api_server::events::EventNote;
use crate::autoscaler::Autoscaler;
use crate::busy_pods::state::BusyPodsState;
use crate::evaluate::decided::Decided;

/// Sets the field that the next leader needs, and the condition.
pub(crate) fn set_busy_pods(status: &mut Status, autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) {
    let busy_pods = autoscaler.busy_pods.as_deref();
    let waiting_since = busy_pods.and_then(|it| it.waiting_since);
    status.scale_down_waiting_since = waiting_since.map(|at| Time(explain::whole_seconds(at)));
    if matches!(acted, Acted::Blocked(blocked) if blocked.is_transient()) {
        return;
    }
    let verdict = busy_pods.and_then(able_to_select);
    let generation = autoscaler.snapshot.generation;
    ConditionType::AbleToSelectPods.set(&mut status.conditions, verdict, generation, now);
}

/// Returns no condition until the query has been sent, which needs a pod.
fn able_to_select(busy_pods: &BusyPodsState) -> Option<Verdict> {
    let query_problem = &busy_pods.last_query.as_ref()?.problem;
    Some(match (query_problem, busy_pods.patch_error(), &busy_pods.overwritten) {
        (Some(problem), ..) => Verdict::new(reason::BUSY_PODS_UNKNOWN, problem.clone()),
        (_, Some(error), _) => Verdict::new(reason::CANNOT_MARK_PODS, error),
        (.., Some(pod)) => Verdict::new(
            reason::DELETION_COST_OVERWRITTEN,
            format!("another writer has replaced the deletion cost that the operator set on pod {pod}"),
        ),
        (None, None, None) => Verdict::new(reason::IDLE_PODS_FIRST, "the query of busyPods works"),
    })
}

/// Returns an event if a scale-down may remove busy pods. It is a warning unless `maxWaitSeconds` is 0.
pub(crate) fn busy_pods_removed(acted: &Acted) -> Option<EventNote> {
    let Decided { decision, seen, .. } = acted.decided()?;
    let message = explain::busy_pods_removed(decision.trail.removal.as_ref()?)?;
    let is_expected = seen.spec.busy_pods.as_ref()?.max_wait == Seconds::ZERO;
    Some(EventNote::condition(
        is_expected,
        reason::BUSY_PODS_REMOVED.to_owned(),
        message,
    ))
}
