//! Explains an empty query result without a probe.

use autoscaler_core::{Cause, Finding, Reading, Replicas, WhenMissing};

use crate::memory::Memory;
use crate::results::Results;

/// Returns a finding for each empty query result that a mistake in the query does not explain. Records which queries
/// have returned a value.
pub(crate) fn guess_reasons(results: &Results<'_>, memory: &mut Memory) -> Vec<Finding> {
    let had_value = &mut memory.had_value;
    had_value.retain(|text| results.spec.queries().any(|metric| metric.query.text() == &**text));
    let observed = &results.target.observation;
    let is_starting = observed.replicas > Replicas::ZERO && observed.ready == Some(Replicas::ZERO);
    let mut guesses = Vec::new();
    for (_, metric, reading) in results.queries().filter(|(_, metric, _)| metric.may_wake()) {
        let text = metric.query.shared_text();
        let holds = metric.checks.when_missing.unwrap_or_default() == WhenMissing::Hold;
        match reading {
            Reading::Missing { .. } if holds && had_value.contains(&text) => {
                guesses.push(Finding::new(&metric.name, Cause::SeriesEnded));
            }
            Reading::Missing { .. } if holds && is_starting => {
                guesses.push(Finding::new(&metric.name, Cause::NoReadyPod));
            }
            Reading::Fresh { .. } if !had_value.contains(&text) => had_value.push(text),
            _ => {}
        }
    }
    guesses
}
