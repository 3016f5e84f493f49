//! Checks whether the series of a sleeping target ended with its last pod (R25). Some exporters report a consumer group
//! only while it has members. An empty result is then no evidence that no work waits.

use autoscaler_core::{Finding, Quantity, Reading};
use autoscaler_promql::checks::ENDS_WITHIN;
use jiff::{SignedDuration, Timestamp};

use crate::host::{Host, Source};
use crate::memory::Memory;
use crate::results::{MetricResult, Results};
use crate::spec::QueryMetric;

/// Probes the queries that are due, and marks the readings of those that fail as missing.
pub(crate) async fn check(results: &mut Results<'_>, host: &mut impl Host) -> Option<()> {
    let (history, memory) = host.state();
    let Some(since) = history.sleep.since else {
        return Some(());
    };
    let due = find_due(results, since, memory);
    if due.is_empty() {
        return Some(());
    }
    let asleep_for = results.target.now.duration_since(since).max(SignedDuration::ZERO);
    let (source, names) = (host.source(), results.target.name_pattern.clone());
    for (index, metric) in due {
        let probe = Box::pin(source.ended_with_last_pod(metric, asleep_for, names.as_ref()));
        match host.wait(&mut results.target, probe).await? {
            Ok(Some(cause)) => {
                results.metrics[index] = MetricResult::Other(Reading::Missing { source_proven: false }, None);
                results.findings.of_checks.push(Finding::new(&metric.name, cause));
            }
            Ok(None) if asleep_for >= ENDS_WITHIN => {
                let (_, memory) = host.state();
                memory.passed_sleep_check.push((metric.query.shared_text(), since));
            }
            // The next evaluation tries again.
            Ok(None) | Err(_) => {}
        }
    }
    Some(())
}

/// Returns the queries to check with their indices, and forgets the results of sleeps before the one `since`.
fn find_due<'a>(results: &Results<'a>, since: Timestamp, memory: &mut Memory) -> Vec<(usize, &'a QueryMetric)> {
    let passed = &mut memory.passed_sleep_check;
    passed.retain(|(_, sleep)| *sleep == since);
    // Without the pod names, the operator cannot recognize a second query on series about the target's pods, which are
    // expected to end.
    let is_ambiguous =
        results.target.name_pattern.is_none() && results.spec.queries().filter(|it| it.may_wake()).count() > 1;
    if is_ambiguous || has_real_value(results) {
        return Vec::new();
    }
    let mut due = Vec::new();
    for (index, metric, reading) in results.queries() {
        // A default result does not show when the series end, so wait until they would have.
        let may_be_default = metric.has_constant()
            && reading.value() == Some(Quantity::ZERO)
            && results.target.now.duration_since(since) >= ENDS_WITHIN;
        if metric.may_wake()
            && metric.checks.is_checked
            && (may_be_default || matches!(reading, Reading::Missing { .. }))
            && !passed.contains(&(metric.query.shared_text(), since))
        {
            due.push((index, metric));
        }
    }
    due
}

/// Returns whether a metric that can wake the target has a value that is not a default.
fn has_real_value(results: &Results<'_>) -> bool {
    let mut metrics = results.spec.metrics.iter().zip(&results.metrics);
    metrics.any(|(metric, result)| {
        let is_real = match metric.as_query() {
            Some(query) => query.may_wake() && !query.has_constant(),
            None => !metric.is_per_pod(),
        };
        is_real && result.reading().value().is_some()
    })
}
