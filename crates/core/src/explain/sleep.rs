//! Explains why a target is scaled to zero, or why it keeps its last replica (R25).

use super::metrics::metrics;
use super::{cause, reason, time};
use crate::decision::Asked;
use crate::history::LastReplica;
use crate::{Cause, Decision, MetricStep, Replicas};

/// Returns the summary of a target that stays at zero replicas, or `None` for any other target.
pub(super) fn summary(decision: &Decision) -> Option<String> {
    if decision.desired != Replicas::ZERO {
        return None;
    }
    let since = time(decision.history.sleep.since?);
    if let Some(schedule) = super::scheduled(decision) {
        return Some(format!("asleep since {since}: {schedule}"));
    }
    Some(match decision.trail.asked {
        Asked::Unread { .. } if decision.wakes_without_series() => {
            format!("asleep since {since}: {}", reason(decision)?)
        }
        Asked::Unread { .. } if decision.has_arrivals() => format!(
            "asleep since {since}, and only new arrivals wake the target: {}",
            reason(decision)?
        ),
        Asked::Unread { .. } => format!(
            "asleep since {since}, and work would go unnoticed: {}",
            reason(decision)?
        ),
        Asked::Merged { .. } | Asked::Nothing | Asked::Disabled => {
            format!("asleep since {since}: {}", metrics(decision))
        }
    })
}

/// Describes a wake-up that has no other cause than the end of a schedule.
pub(super) fn after_schedule(decision: &Decision) -> Option<String> {
    let has_other_cause = decision.merged().is_some_and(|(_, wanted)| wanted > Replicas::ZERO)
        || decision.floor().is_some()
        || decision.wakes_without_series()
        || decision.trail.schedule.is_some();
    (decision.is_asleep() && decision.change().is_some() && !has_other_cause)
        .then(|| "the schedule that switched the target off has ended".to_owned())
}

/// Describes a decision to scale to zero because there is no work. Returns `None` for any other decision.
pub(super) fn idle(decision: &Decision) -> Option<String> {
    let sleep = &decision.history.sleep;
    if sleep.last_replica != Some(LastReplica::Goes) {
        return None;
    }
    Some(format!("scaling to zero, no work since {}", time(sleep.idle_since?)))
}

/// Names the metric whose work keeps the last replica of a target that may scale to zero. A queue names its jobs itself.
pub(super) fn work(decision: &Decision) -> Option<String> {
    let step = decision.winner()?;
    let above = step.target?.activation()?;
    let is_last = decision.current.get() == 1 && decision.change().is_none();
    (is_last && step.queue.is_none() && step.reading.value()? > above).then(|| {
        format!(
            "it scales to zero only once metric {} has fallen to {above}",
            step.metric
        )
    })
}

/// Explains why the last replica stays although there is no work and `minReplicas` is 0.
pub fn last_replica(decision: &Decision) -> Option<String> {
    Some(match decision.history.sleep.last_replica.as_ref()? {
        LastReplica::Goes => return None,
        LastReplica::StaysUntil(until) => {
            format!(
                "no work: the last replica stays until {} (cooldown.scaleToZeroSeconds)",
                time(*until)
            )
        }
        LastReplica::NothingWakes => {
            let obstacle = |step: &MetricStep| {
                let found = step
                    .findings()
                    .find(|it| matches!(it.cause, Cause::CannotWake { .. }))?;
                Some((step.metric.clone(), cause(&found.cause)))
            };
            match decision.metrics().find_map(obstacle) {
                Some((metric, why)) => format!("the last replica stays: metric {metric} shows no work, but {why}"),
                None => "the last replica stays, because no metric could wake the target".to_owned(),
            }
        }
        LastReplica::MayBeAbsent(metric) => format!(
            "the last replica stays, because metric {metric} may have lost its data: remove its whenMissing field if \
             only a value of 0 means no work, or \
             set whenMissing: Zero if an empty result also means no work"
        ),
    })
}
