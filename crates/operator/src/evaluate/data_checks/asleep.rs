//! Checks whether the series of a sleeping target ended with its last pod (R25). Some exporters report a consumer group
//! only while it has members. An empty result is then no evidence that no work waits.

use autoscaler_core::{Finding, Quantity, Reading};
use autoscaler_promql::checks::ENDS_WITHIN;
use jiff::{SignedDuration, Timestamp};

use super::probe::name_pattern;
use crate::autoscaler::data_checks::PassedQuery;
use crate::autoscaler::spec::QueryMetric;
use crate::context::Context;
use crate::evaluate::observe::Seen;
use crate::evaluate::query_deadline::QueryDeadline;

/// Returns the indices of the metrics to check, and forgets the results of earlier sleeps. The current sleep began at
/// `since`.
pub(crate) fn find_due(seen: &Seen, since: Timestamp, passed: &mut Vec<PassedQuery>) -> Vec<usize> {
    passed.retain(|(_, sleep)| *sleep == since);
    // Without the pod names, the operator cannot recognize a second query on series about the target's pods, which are
    // expected to end.
    let is_ambiguous = name_pattern(seen).is_none() && seen.spec.queries().filter(|it| it.may_wake()).count() > 1;
    if is_ambiguous || has_real_value(seen) {
        return Vec::new();
    }
    let mut due = Vec::new();
    for (index, (metric, read)) in seen.spec.metrics.iter().zip(&seen.observation.readings).enumerate() {
        let Some(metric) = metric.as_query().filter(|it| it.may_wake() && it.checks.is_checked) else {
            continue;
        };
        // A default result does not show when the series end, so wait until they would have.
        let may_be_default = has_constant(metric)
            && read.reading.value() == Some(Quantity::ZERO)
            && seen.now.duration_since(since) >= ENDS_WITHIN;
        let is_empty = matches!(read.reading, Reading::Missing { .. });
        if (is_empty || may_be_default) && !passed.contains(&(metric.query.shared_text(), since)) {
            due.push(index);
        }
    }
    due
}

/// Returns whether a metric that can wake the target has a value that is no default.
fn has_real_value(seen: &Seen) -> bool {
    let mut metrics = seen.spec.metrics.iter().zip(&seen.observation.readings);
    metrics.any(|(metric, read)| {
        let is_real = match metric.as_query() {
            Some(query) => query.may_wake() && !has_constant(query),
            None => !metric.is_per_pod(),
        };
        is_real && read.reading.value().is_some()
    })
}

fn has_constant(metric: &QueryMetric) -> bool {
    metric.query.plan().is_ok_and(|plan| plan.has_constant)
}

/// Probes these metrics. Marks the readings of those that fail as missing, and adds the others to `passed`.
pub(crate) async fn check(
    context: &Context,
    mut seen: Box<Seen>,
    since: Timestamp,
    due: Vec<usize>,
    passed: &mut Vec<PassedQuery>,
) -> Box<Seen> {
    let deadline = QueryDeadline::begin(context, seen.spec.interval).deadline;
    let asleep_for = seen.now.duration_since(since).max(SignedDuration::ZERO);
    let names = name_pattern(&seen);
    for index in due {
        let Some(metric) = seen.spec.metrics[index].as_query() else {
            continue;
        };
        let Ok(prometheus) = seen.sources.client(&metric.source) else {
            continue;
        };
        let probe = prometheus.ended_with_last_pod(&metric.query, asleep_for, names.as_ref(), deadline);
        match probe.await {
            Ok(Some(cause)) => {
                seen.observation.readings[index].reading = Reading::Missing { source_proven: false };
                seen.details.findings.retain(|it| !it.is_about(&metric.name));
                seen.details.findings.push(Finding::new(&metric.name, cause));
            }
            Ok(None) if asleep_for >= ENDS_WITHIN => passed.push((metric.query.shared_text(), since)),
            // The next evaluation tries again.
            Ok(None) | Err(_) => {}
        }
    }
    seen
}
