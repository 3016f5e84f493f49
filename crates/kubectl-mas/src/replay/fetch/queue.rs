//! Combines the recorded results of a queue's queries into the load of its metric: the slots that its jobs needed.

use autoscaler_core::queue::{QueuePart, QueuePolicy};
use autoscaler_core::{Measured, MetricPolicy, Reading, Replicas};
use jiff::SignedDuration;

use crate::replay::timeline::{Load, Record, Sample, Sharing, reading};

/// Returns the slots at each step. `parts` has the name and the results of each query, beginning with `waiting`.
pub(crate) fn slots(
    queue: QueuePolicy,
    metric: &MetricPolicy,
    parts: &[(&str, Load)],
    record: Option<&Record>,
) -> Load {
    let waiting = &parts[0].1;
    let at = |step: usize| {
        let read = |(name, load): &(&str, Load)| Measured {
            part: QueuePart::from_name(name),
            ..reading(load.totals[step], false, || true).into()
        };
        let readings: Vec<_> = parts.iter().map(read).collect();
        // Without a record, workers that report no running jobs are assumed not to have existed.
        let recorded = record.and_then(|record| record.replica_counts[step]);
        let has_running = readings.iter().skip(1).any(|read| read.reading.value().is_some());
        let replicas = Replicas::new(recorded.map_or(has_running.into(), |count| count.replicas));
        match queue.combine(metric, &readings, replicas).map(|(it, _)| it.reading) {
            Some(Reading::Fresh { value, .. }) if waiting.totals[step] != Sample::Missing || value.nanos() > 0 => {
                Sample::Number(value)
            }
            Some(Reading::Partial { value, .. }) => Sample::Partial(value),
            // The replay decides whether an empty result was reliable.
            _ => waiting.totals[step],
        }
    };
    Load {
        totals: (0..waiting.totals.len()).map(at).collect(),
        earlier: Vec::new(),
        sharing: Sharing::Total,
        spans: SignedDuration::ZERO,
        is_checked: waiting.is_checked,
    }
}
