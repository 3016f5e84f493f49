//! Validates `spec.queue`, and converts it to the queue's settings and its metric.

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::queue::{NAME, QueuePolicy};
use autoscaler_core::{MetricPolicy, Quantity, Seconds, TargetKind, WhenNan};

use super::{check_count, in_range, not_negative, seconds, target_from_quantity};
use crate::limits::{MAX_DAY_SECONDS, MAX_JOBS_PER_REPLICA, MAX_QUERY};
use crate::spec::{QUEUE_FORMS, Queue};
use crate::{IntOrQuantity, SpecError};

const DEFAULT_DRAIN_SECONDS: i32 = 60;

/// Returns the queue's settings. `may_sleep` is true if `minReplicas` is 0.
pub(crate) fn settings(queue: &Queue, may_sleep: bool) -> Result<QueuePolicy, SpecError> {
    let has_form = if queue.running.is_some() {
        queue.arrivals.is_none() && queue.job_seconds_from.is_none()
    } else {
        queue.arrivals.is_some() && queue.job_seconds.is_some() && queue.completed.is_none()
    };
    if !has_form {
        return Err(SpecError::new("spec.queue", QUEUE_FORMS));
    }
    for (part, query) in queue.queries() {
        let path = format!("spec.{}", part.name());
        check_count(&path, query.chars().count(), MAX_QUERY, "characters")?;
    }
    let drain = queue.drain_seconds.unwrap_or(DEFAULT_DRAIN_SECONDS);
    let mut policy = QueuePolicy::new(seconds("spec.queue.drainSeconds", drain, 1, MAX_DAY_SECONDS)?);
    if let Some(given) = queue.job_seconds {
        if !(given > 0.0 && given <= MAX_DAY_SECONDS.into()) {
            let message = format!("must be above 0 and at most {MAX_DAY_SECONDS}, not {given}");
            return Err(SpecError::new("spec.queue.jobSeconds", message));
        }
        policy.job_seconds = Quantity::from_f64(given);
    }
    if may_sleep && let Some(given) = &queue.activation_value {
        policy.activation = not_negative("spec.queue.activationValue", given)?;
    }
    Ok(policy)
}

/// Returns the metric whose reading is the queue's slots. `look_back` returns the lookback of the named part's query.
pub(super) fn metric(
    queue: &Queue,
    may_sleep: bool,
    look_back: impl Fn(&str) -> Seconds,
) -> Result<MetricPolicy, SpecError> {
    settings(queue, may_sleep)?;
    let path = "spec.queue.jobsPerReplica";
    let slots = in_range(path, queue.jobs_per_replica.unwrap_or(1), 1, MAX_JOBS_PER_REPLICA)?;
    let mut target = target_from_quantity(path, NAME, TargetKind::AverageValue, &IntOrQuantity::Int(slots.into()))?;
    if may_sleep {
        // The slots are 0 unless the queue has work.
        target = target.with_activation(Quantity::ZERO);
    }
    let look_backs = queue.queries().map(|(part, _)| look_back(part.name()));
    Ok(MetricPolicy {
        name: NAME.to_owned(),
        target: Some(target),
        when_missing: queue.when_missing.unwrap_or_default().into(),
        when_nan: WhenNan::Hold,
        look_back: look_backs.max().unwrap_or_default(),
        warm_up: WarmUp::Sample,
    })
}
