//! Decides whether a status is worth a write. In a steady state nothing is written (R24).
//!
//! A change to a decision, a reading's quality, a condition or the history is written at once. Two kinds of change wait
//! until the stored status is a minute old: a value that has moved by more than 10%, and a new message for a problem
//! whose reason is unchanged. They wait longer while the API server is busy.

use std::time::Duration;

use autoscaler_api::conditions::{ConditionType, Status, reason};
use autoscaler_api::{MetricAutoscalerStatus, MetricStatus, OperationStatus};
use autoscaler_core::Quantity;
use autoscaler_core::membership::Operation;
use autoscaler_core::reading::ReadingClass;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

/// Returns the time up to which a stored status is old enough that a changed value or message is worth a write. That
/// age grows with the longest wait in the API request queue, so that these writes leave room for the others.
pub(crate) fn refresh_before(now: Timestamp, longest_wait: Duration) -> Timestamp {
    let minutes = 1.0 + longest_wait.as_secs_f64().min(9.0);
    now - Duration::from_secs_f64(60.0 * minutes)
}

/// Returns whether `next` differs enough from `stored` to be written. `old` is the current [`refresh_before`].
pub(crate) fn is_worth_writing(stored: &MetricAutoscalerStatus, next: &MetricAutoscalerStatus, old: Timestamp) -> bool {
    let is_old = stored.observed_at.as_ref().is_none_or(|at| at.0 <= old);
    significant_fields(stored) != significant_fields(next)
        || (is_old
            && (any_value_moved(&stored.current_metrics, &next.current_metrics)
                || stored.replica_cap != next.replica_cap
                || has_operation_moved(stored, next)
                || any_problem_reworded(stored, next)))
}

/// Returns the status without the fields that change at every evaluation. The destructuring names every field, so that
/// the author of a new field must decide whether that field triggers a write.
fn significant_fields(status: &MetricAutoscalerStatus) -> MetricAutoscalerStatus {
    let MetricAutoscalerStatus {
        active_schedules,
        asleep_since,
        conditions,
        current_metrics,
        current_replicas,
        decisions,
        desired_replicas,
        history,
        idle_since,
        last_replicas,
        last_scale_time,
        membership,
        next_change_time,
        next_schedule,
        not_ready_since,
        observed_at: _,
        observed_generation,
        operation,
        readiness,
        replica_cap,
        replica_cap_until,
        scale_down_waiting_since,
        sources,
        summary: _,
        target_uid,
        targets: _,
    } = status;
    MetricAutoscalerStatus {
        active_schedules: active_schedules.clone(),
        asleep_since: asleep_since.clone(),
        conditions: conditions.iter().map(significant_condition_fields).collect(),
        current_metrics: current_metrics.iter().map(significant_metric_fields).collect(),
        current_replicas: *current_replicas,
        decisions: decisions.clone(),
        desired_replicas: *desired_replicas,
        history: history.clone(),
        idle_since: idle_since.clone(),
        last_replicas: *last_replicas,
        last_scale_time: last_scale_time.clone(),
        membership: membership.clone(),
        next_change_time: next_change_time.clone(),
        next_schedule: next_schedule.clone(),
        not_ready_since: not_ready_since.clone(),
        observed_at: None,
        observed_generation: *observed_generation,
        operation: operation.as_ref().map(significant_operation_fields),
        readiness: readiness.clone(),
        // A cap's value triggers a write only if the stored status is old.
        replica_cap: replica_cap.and(Some(0)),
        replica_cap_until: replica_cap_until.clone(),
        scale_down_waiting_since: scale_down_waiting_since.clone(),
        sources: sources.clone(),
        summary: None,
        target_uid: target_uid.clone(),
        targets: None,
    }
}

/// Returns the operation without its progress, and without the numbers in its message.
fn significant_operation_fields(operation: &OperationStatus) -> OperationStatus {
    let mut significant = operation.clone();
    if let Some(doing) = &mut significant.doing {
        let words: Vec<&str> = doing.split_whitespace().filter(|word| amount(word).is_none()).collect();
        *doing = words.join(" ");
    }
    if let Ok(mut record) = Operation::decode(&operation.record) {
        record.progress = None;
        significant.record = record.encode();
    }
    significant
}

/// Returns whether an operation's progress or a number in its message has changed.
fn has_operation_moved(stored: &MetricAutoscalerStatus, next: &MetricAutoscalerStatus) -> bool {
    let (Some(stored), Some(next)) = (&stored.operation, &next.operation) else {
        return false;
    };
    let doing = |operation: &OperationStatus| operation.doing.clone().unwrap_or_default();
    stored.record != next.record || is_reworded(&doing(stored), &doing(next))
}

/// Returns the condition without its time and message. `any_problem_reworded` compares the messages.
fn significant_condition_fields(condition: &Condition) -> Condition {
    let Condition {
        last_transition_time: _,
        message: _,
        observed_generation,
        reason,
        status,
        type_,
    } = condition;
    Condition {
        last_transition_time: Time(Timestamp::UNIX_EPOCH),
        message: String::new(),
        observed_generation: *observed_generation,
        reason: reason.clone(),
        status: status.clone(),
        type_: type_.clone(),
    }
}

/// Returns the metric without its values, proposal and reason, which trigger a write only if the stored status is old.
fn significant_metric_fields(metric: &MetricStatus) -> MetricStatus {
    let MetricStatus {
        name,
        prediction: _,
        prediction_error: _,
        proposal: _,
        reading,
        reason: _,
        since,
        target,
        target_type,
        value: _,
    } = metric;
    MetricStatus {
        name: name.clone(),
        prediction: None,
        prediction_error: None,
        proposal: None,
        reading: reading.clone(),
        reason: None,
        // Keep `since` for a Fresh metric, where it is the time at which some pods began to lack data. The next leader
        // needs that time (R2).
        since: since.clone().filter(|_| reading == ReadingClass::Fresh.as_str()),
        target: target.clone(),
        target_type: target_type.clone(),
        value: None,
    }
}

fn any_value_moved(stored: &[MetricStatus], next: &[MetricStatus]) -> bool {
    let values = |metric: &MetricStatus| [&metric.value, &metric.prediction].map(|value| value.as_ref()?.parse().ok());
    let mut pairs = stored.iter().flat_map(values).zip(next.iter().flat_map(values));
    pairs.any(|pair| match pair {
        (Some(before), Some(after)) => differs_by_a_tenth(before, after),
        (before, after) => before != after,
    })
}

fn differs_by_a_tenth(before: Quantity, after: Quantity) -> bool {
    let off = after.nanos().saturating_sub(before.nanos()).saturating_abs();
    off.saturating_mul(10) > before.nanos().saturating_abs()
}

/// Returns whether the message of a problem has changed, for example to name a different conflicting autoscaler or a
/// different missing RBAC permission. Messages of healthy conditions are ignored, because only their numbers change.
fn any_problem_reworded(stored: &MetricAutoscalerStatus, next: &MetricAutoscalerStatus) -> bool {
    let conditions = stored.conditions.iter().zip(&next.conditions);
    let mut problems = conditions.filter(|(_, next)| is_problem(next));
    let mut metrics = stored.current_metrics.iter().zip(&next.current_metrics);
    let summary = |status: &MetricAutoscalerStatus| status.summary.clone().unwrap_or_default();
    let reason = |metric: &MetricStatus| metric.reason.clone().unwrap_or_default();
    problems.any(|(stored, next)| is_reworded(&stored.message, &next.message))
        || summary_has_problem_details(next) && is_reworded(&summary(stored), &summary(next))
        || metrics.any(|(stored, next)| is_reworded(&reason(stored), &reason(next)))
}

/// Returns whether the summary has details of a problem that the unhealthy conditions omit: why replicas are not Ready,
/// why scaling is paused, or what the operator does without a usable metric.
fn summary_has_problem_details(status: &MetricAutoscalerStatus) -> bool {
    const BRIEF_CONDITIONS: [&str; 4] = [
        reason::PAUSED,
        reason::SCALING_DISABLED,
        reason::NO_USABLE_METRIC,
        reason::FALLBACK_ACTIVE,
    ];
    let has_decision = status.desired_replicas.is_some();
    let is_brief = |condition: &Condition| {
        let is_not_ready = condition.type_ == ConditionType::Ready.as_str() && is_problem(condition);
        BRIEF_CONDITIONS.contains(&condition.reason.as_str()) || has_decision && is_not_ready
    };
    status.not_ready_since.is_some() || status.conditions.iter().any(is_brief)
}

fn is_problem(condition: &Condition) -> bool {
    let of = ConditionType::ALL.into_iter().find(|of| of.as_str() == condition.type_);
    of.map_or(Status::True, ConditionType::good).as_str() != condition.status
}

/// Returns whether two messages differ, comparing them word by word. Numbers differ only if they are more than 10%
/// apart, so a message with a growing age is written less and less often.
fn is_reworded(stored: &str, next: &str) -> bool {
    let (mut before, mut after) = (stored.split_whitespace(), next.split_whitespace());
    loop {
        match (before.next(), after.next()) {
            (None, None) => return false,
            (Some(before), Some(after)) if before == after => {}
            (Some(before), Some(after)) => match (amount(before), amount(after)) {
                (Some(before), Some(after)) if !differs_by_a_tenth(before, after) => {}
                _ => return true,
            },
            (Some(_), None) | (None, Some(_)) => return true,
        }
    }
}

fn amount(word: &str) -> Option<Quantity> {
    let ends = |character: char| matches!(character, '(' | ')' | ',' | ';' | ':' | '.');
    word.trim_matches(ends).parse().ok()
}
