//! Checks whether the series of a sleeping target ended with its last pod (R25). Some exporters report a consumer group
//! only while it has members. An empty result is then no evidence that no work waits.

use std::sync::Arc;

use autoscaler_core::{Finding, Quantity, Reading};
use autoscaler_promql::checks::ENDS_WITHIN;
use jiff::{SignedDuration, Timestamp};

use super::probe::name_pattern;
use crate::context::Context;
use crate::evaluate::observe::Seen;
use crate::evaluate::query_deadline::QueryDeadline;

/// A query that has passed the check, and the start of the sleep for which it has.
pub(crate) type Passed = (Arc<str>, Timestamp);

/// Returns the indices of the metrics to check, for a target that has slept `since` this time.
pub(crate) fn find_due(seen: &Seen, since: Timestamp, passed: &mut Vec<Passed>) -> Vec<usize> {
    passed.retain(|(_, sleep)| *sleep == since);
    // Without the names of the pods, a second query may just read series about them.
    if name_pattern(seen).is_none() && seen.spec.queries().filter(|it| it.may_wake()).count() > 1 {
        return Vec::new();
    }
    let mut due = Vec::new();
    for (index, (metric, read)) in seen.spec.metrics.iter().zip(&seen.observation.readings).enumerate() {
        let Some(metric) = metric.as_query().filter(|it| it.may_wake() && it.checks.is_checked) else {
            continue;
        };
        // A default result does not show when the series end, so wait until they would have.
        let may_be_default = metric.query.plan().is_ok_and(|plan| plan.has_constant)
            && read.reading.value() == Some(Quantity::ZERO)
            && seen.now.duration_since(since) >= ENDS_WITHIN;
        let is_empty = matches!(read.reading, Reading::Missing { .. });
        if (is_empty || may_be_default) && !passed.contains(&(metric.query.shared_text(), since)) {
            due.push(index);
        }
    }
    due
}

/// Probes these metrics. Marks the readings of those that fail as missing, and adds the others to `passed`.
pub(crate) async fn check(
    context: &Context,
    mut seen: Box<Seen>,
    since: Timestamp,
    due: Vec<usize>,
    passed: &mut Vec<Passed>,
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
            Ok(None) => passed.push((metric.query.shared_text(), since)),
            // The next evaluation tries again.
            Err(_) => {}
        }
    }
    seen
}
