//! Explains an empty query result without a probe.

use std::sync::Arc;

use autoscaler_core::{Cause, Finding, Reading, Replicas, WhenMissing};

use crate::evaluate::observe::Seen;

/// Adds a finding for each empty query result that a mistake in the query does not explain. `had_value` lists the
/// queries that have returned a value.
pub(crate) fn explain_empty_results(seen: &mut Seen, had_value: &mut Vec<Arc<str>>) {
    had_value.retain(|text| seen.spec.queries().any(|metric| metric.query.text() == &**text));
    let observed = &seen.observation;
    let is_starting = observed.replicas > Replicas::ZERO && observed.ready == Some(Replicas::ZERO);
    for (metric, read) in seen.spec.metrics.iter().zip(&observed.readings) {
        let Some(metric) = metric.as_query().filter(|metric| metric.may_wake()) else {
            continue;
        };
        let text = metric.query.shared_text();
        let holds = metric.checks.when_missing.unwrap_or_default() == WhenMissing::Hold;
        let cause = match read.reading {
            Reading::Missing { .. } if holds && had_value.contains(&text) => Cause::SeriesEnded,
            Reading::Missing { .. } if holds && is_starting => Cause::NoReadyPod,
            Reading::Fresh { .. } if !had_value.contains(&text) => {
                had_value.push(text);
                continue;
            }
            _ => continue,
        };
        seen.details.findings.push(Finding::new(&read.name, cause));
    }
}
