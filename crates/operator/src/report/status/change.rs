//! Decides whether a status is worth a write. In a steady state nothing is written (R24).
//!
//! A change to a decision, a reading's quality, a condition or the history is written at once. Two kinds of change wait
//! until the stored status is a minute old: a value that has moved by more than 10%, and a new message for a problem
//! whose reason is unchanged. They wait longer while the API server is busy.

use std::time::Duration;

use autoscaler_api::conditions::{ConditionStatus, ConditionType, reason};
use autoscaler_api::{MetricStatus, OperationStatus, Status};
use autoscaler_core::Quantity;
use autoscaler_core::membership::Operation;
use autoscaler_core::reading::ReadingClass;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};

use crate::autoscaler::queue_entry::HELD_UP;

/// Returns the time up to which a stored status is old enough that a changed value or message is worth a write. That
/// age grows with the longest wait in the API request queue, so that these writes leave room for the others.
pub(crate) fn refresh_before(now: Timestamp, longest_wait: Duration) -> Timestamp {
    let minutes = 1.0 + longest_wait.as_secs_f64().min(9.0);
    now - Duration::from_secs_f64(60.0 * minutes)
}

/// Returns whether `next` differs enough from `stored` to be written. `old` is the current [`refresh_before`].
pub(crate) fn is_worth_writing(stored: &Status, next: &Status, old: Timestamp) -> bool {
    let is_old = stored.observed_at.as_ref().is_none_or(|at| at.0 <= old);
    significant_fields(stored) != significant_fields(next)
        || (is_old
            && (any_value_moved(&stored.current_metrics, &next.current_metrics)
                || stored.replica_cap != next.replica_cap
                || has_operation_moved(stored, next)
                || is_held_up(stored) != is_held_up(next)
                || any_problem_reworded(stored, next)))
}

fn is_held_up(status: &Status) -> bool {
    status.summary.as_ref().is_some_and(|it| it.contains(HELD_UP))
}

/// Returns the status without the fields whose change alone is not worth a write. Every other field triggers one.
fn significant_fields(status: &Status) -> Status {
    let mut status = status.clone();
    for condition in &mut status.conditions {
        // `any_problem_reworded` compares the messages.
        condition.message.clear();
        condition.last_transition_time = Time(Timestamp::UNIX_EPOCH);
    }
    for metric in &mut status.current_metrics {
        // These trigger a write only if the stored status is old.
        (metric.value, metric.proposal, metric.reason) = (None, None, None);
        (metric.prediction, metric.prediction_error) = (None, None);
        // Keep `since` for a Fresh metric, where it is the time at which some pods began to lack data. The next leader
        // needs that time (R2).
        if metric.reading != ReadingClass::Fresh.as_str() {
            metric.since = None;
        }
    }
    Status {
        operation: status.operation.as_ref().map(significant_operation_fields),
        // A cap's value triggers a write only if the stored status is old.
        replica_cap: status.replica_cap.and(Some(0)),
        // These change at every evaluation.
        observed_at: None,
        summary: None,
        targets: None,
        // Each write sets this field, and a condition or a decision changes with the other two.
        operator_lease: None,
        rebalance: None,
        replicas_reset: None,
        ..status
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
fn has_operation_moved(stored: &Status, next: &Status) -> bool {
    let (Some(stored), Some(next)) = (&stored.operation, &next.operation) else {
        return false;
    };
    let doing = |operation: &OperationStatus| operation.doing.clone().unwrap_or_default();
    stored.record != next.record || is_reworded(&doing(stored), &doing(next))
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
fn any_problem_reworded(stored: &Status, next: &Status) -> bool {
    let conditions = stored.conditions.iter().zip(&next.conditions);
    let mut problems = conditions.filter(|(_, next)| is_problem(next));
    let mut metrics = stored.current_metrics.iter().zip(&next.current_metrics);
    let summary = |status: &Status| status.summary.clone().unwrap_or_default();
    let reason = |metric: &MetricStatus| metric.reason.clone().unwrap_or_default();
    problems.any(|(stored, next)| is_reworded(&stored.message, &next.message))
        || summary_has_problem_details(next) && is_reworded(&summary(stored), &summary(next))
        || metrics.any(|(stored, next)| is_reworded(&reason(stored), &reason(next)))
}

/// Returns whether the summary has details of a problem that the unhealthy conditions omit: why replicas are not Ready,
/// why scaling is paused, or what the operator does without a usable metric.
fn summary_has_problem_details(status: &Status) -> bool {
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
    let of = condition.type_.parse();
    of.map_or(ConditionStatus::True, ConditionType::good).as_str() != condition.status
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
