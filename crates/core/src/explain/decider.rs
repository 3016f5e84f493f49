//! Names what has decided a change of the replica count, in a few words for `status.changeLog`.

use super::sleep;
use crate::schedule::BoundKind;
use crate::{Decision, MetricStep};

/// Names the metric, the schedule or the bound that causes a decision's change, such as "metric requests".
pub fn decider(decision: &Decision) -> String {
    let (trail, desired) = (&decision.trail, decision.desired);
    let is_up = desired > decision.current;
    let causing = if is_up { BoundKind::Minimum } else { BoundKind::Maximum };
    let schedule = trail.schedule.as_ref().filter(|bound| bound.kind == causing);
    // A minimum explains a scale-up only if the metrics alone would not go further.
    let is_exceeded = |count| decision.merged().is_some_and(|(_, wanted)| is_up && wanted > count);
    if let Some(bound) = schedule.filter(|bound| !is_exceeded(bound.replicas)) {
        if bound.is_implied {
            return "schedules".to_owned();
        }
        return format!("schedule {}", bound.schedule);
    }
    let words = if sleep::after_schedule(decision).is_some() {
        "end of a schedule"
    } else if trail.corrected.is_some_and(|bound| bound.to == desired) {
        if is_up { "minReplicas" } else { "maxReplicas" }
    } else if sleep::idle(decision).is_some() {
        "no work"
    } else if decision.wakes_without_series() {
        "no series"
    } else if trail.cap.is_some() && !is_up {
        "maxReplicasFrom"
    } else if let Some(winner) = decision.winner() {
        return metric(winner);
    } else if decision.floor().is_some() {
        "fallback"
    } else {
        "schedules"
    };
    words.to_owned()
}

fn metric(step: &MetricStep) -> String {
    if step.queue.is_some() {
        step.metric.clone()
    } else if step.forecast_replicas > step.proposal.map(|proposal| proposal.replicas) {
        format!("forecast of metric {}", step.metric)
    } else {
        format!("metric {}", step.metric)
    }
}

/// Names another writer of the replica count, with its field manager if that is known.
pub fn another_writer(name: Option<&str>) -> String {
    format!("another writer{}", name.map_or_default(|name| format!(" ({name})")))
}
