//! Starts one replica of a sleeping target while no metric that could wake it has series (R25). Some exporters report a
//! consumer group only while it has members, so an empty result is no evidence that no work waits.

use autoscaler_core::queue::QueuePart;
use autoscaler_core::{Cause, Reading, Replicas, WhenMissing};
use jiff::SignedDuration;

use crate::host::Host;
use crate::memory::Memory;
use crate::results::Results;

/// The time without series after which the target wakes. It outlasts the restart of an exporter or of Prometheus.
const WAKES_AFTER: SignedDuration = SignedDuration::from_mins(5);

/// Adds the finding that wakes the target, and records since when its metrics have had no series.
pub(crate) fn check(results: &mut Results<'_>, host: &mut impl Host) {
    let (history, memory) = host.state();
    let since = memory.without_series_since.take().unwrap_or(results.target.now);
    let is_asleep = history.sleep.is_asleep() && results.target.observation.replicas == Replicas::ZERO;
    if is_asleep && let Some(index) = find_missing(results, memory) {
        memory.without_series_since = Some(since);
        let wakes_at = since + WAKES_AFTER;
        results.explain_empty(index, Cause::NothingShowsWork { wakes_at });
    }
}

/// Finds a metric whose empty result may hide work, unless another one has series or its source does not respond.
fn find_missing(results: &Results<'_>, memory: &Memory) -> Option<usize> {
    let spec = results.spec;
    let (mut missing, mut has_default) = (None, false);
    for (index, (metric, result)) in results.metrics().enumerate() {
        let is_arrivals = result.part == Some(QueuePart::Arrivals);
        let could_wake = match metric.as_query() {
            Some(query) => query.may_wake() && !memory.unable_to_wake.contains(&query.query.shared_text()),
            None => !metric.is_per_pod(),
        };
        if !could_wake && !is_arrivals {
            continue;
        }
        match result.reading {
            Reading::Missing { .. } if !is_arrivals && spec.when_missing(metric) == WhenMissing::Hold => {
                missing = missing.or(Some(index));
            }
            Reading::Missing { .. } => has_default = true,
            Reading::Fresh { .. } if result.has_constant => has_default = true,
            _ => return None,
        }
    }
    // Without the wake check, the missing series may be those of the target's own pods, which end at every sleep.
    if has_default && spec.is_trusted_to_wake {
        return None;
    }
    missing
}
