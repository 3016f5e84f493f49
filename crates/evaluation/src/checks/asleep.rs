//! Starts one replica of a sleeping target while no metric that could wake it has series (R25). Some exporters report a
//! consumer group only while it has members, so an empty result is no evidence that no work waits.

use autoscaler_core::queue::QueuePart;
use autoscaler_core::{Cause, Measured, Reading, Replicas, WhenMissing};
use futures::future::join_all;
use jiff::SignedDuration;

use crate::host::{Host, Source};
use crate::memory::Memory;
use crate::results::Results;

/// The time without series after which the target wakes. It outlasts the restart of an exporter or of Prometheus.
const WAKES_AFTER: SignedDuration = SignedDuration::from_mins(5);

/// Adds the cause that wakes the target, and records since when its metrics have had no series.
pub(crate) async fn check(results: &mut Results<'_>, host: &mut impl Host) -> Option<()> {
    let (history, memory) = host.state();
    let since = memory.without_series_since.take();
    let is_asleep = history.sleep.is_asleep() && results.target.observation.replicas == Replicas::ZERO;
    let Some((_, has_default)) = find_missing(results, memory).filter(|_| is_asleep) else {
        return Some(());
    };
    // Another metric shows that there is no work, so the missing series may not matter.
    if has_default {
        if since.is_none() {
            Box::pin(find_own_series(results, host)).await?;
        }
        if Box::pin(has_constant_with_series(results, host)).await? {
            return Some(());
        }
    }
    let (_, memory) = host.state();
    if let Some((index, _)) = find_missing(results, memory) {
        let since = *memory.without_series_since.insert(since.unwrap_or(results.target.now));
        let wakes_at = since + WAKES_AFTER;
        results.explain_empty(index, Cause::NothingShowsWork { wakes_at });
    }
    Some(())
}

/// Records the queries whose series have ended with the target's pods. A new leader has not seen their wake check.
async fn find_own_series(results: &mut Results<'_>, host: &mut impl Host) -> Option<()> {
    let (source, names) = (&host.source(), &results.target.name_pattern.clone());
    let mut probes = Vec::new();
    for (_, metric, reading) in results.queries() {
        if metric.may_wake() && matches!(reading, Reading::Missing { .. }) {
            probes.push(async move {
                (
                    metric.query.shared_text(),
                    source.would_wake(metric, names.as_ref()).await,
                )
            });
        }
    }
    for (query, outcome) in host.wait(&mut results.target, Box::pin(join_all(probes))).await? {
        let unable = &mut host.state().1.unable_to_wake;
        if matches!(outcome, Err(Cause::CannotWake { is_own: true, .. })) && !unable.contains(&query) {
            unable.push(query);
        }
    }
    Some(())
}

/// Returns whether a query that could return a constant has series. Only a probe shows that.
async fn has_constant_with_series(results: &mut Results<'_>, host: &mut impl Host) -> Option<bool> {
    let source = &host.source();
    let mut probes = Vec::new();
    for (index, metric, reading) in results.queries() {
        if metric.may_wake() && metric.has_constant() && reading.is_unprobed() {
            let context = results.target.probe_context(metric, host.state().0);
            let measured = results.target.observation.metrics[index].clone();
            probes.push(async move { source.probe(metric, measured, &context).await });
        }
    }
    let answers = host.wait(&mut results.target, Box::pin(join_all(probes))).await?;
    let has_series =
        |it: &Measured| matches!(it.reading, Reading::Fresh { .. }) && !it.causes.contains(&Cause::DefaultResult);
    Some(answers.iter().any(has_series))
}

/// Finds a metric whose empty result may hide work, unless another one has series or its source does not respond. Also
/// returns whether another metric has a default value.
fn find_missing(results: &Results<'_>, memory: &Memory) -> Option<(usize, bool)> {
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
    Some((missing?, has_default))
}
