//! Checks whether a replay is reliable, by comparing the recorded replicas with a replay of the settings that produced
//! them.

use autoscaler_core::Seconds;
use jiff::Timestamp;
use serde::Serialize;

use crate::replay::timeline::{ReplicaCounts, Timeline, changes, to_f64};

/// The number of evaluations by which a replayed change may be earlier or later than the recorded one. This allows for
/// the offset and the jitter of the operator's timers.
pub(crate) const EVALUATIONS_OFF: usize = 2;

/// The percentage by which an autoscaler's own samples of the load may differ from those in Prometheus. Near the edge of
/// the tolerance, that decides when the replica count changes, and whether it does.
pub(crate) const NOISE: i128 = 5;
/// A replay is trusted only if the deviation that such noise does not explain is at most this percentage on average.
const MAX_UNEXPLAINED: f64 = 3.0;
/// A replay is trusted only if replica counts were recorded for at least this percentage of the time.
const MIN_COVERAGE: f64 = 50.0;

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Trust {
    pub(crate) trusted: bool,
    pub(crate) source: &'static str,
    /// The scrape interval of the recorded replicas. A change may have happened this long before it was recorded.
    pub(crate) scrape_interval_seconds: i64,
    pub(crate) recorded_changes: usize,
    /// The number of recorded changes that the replay also makes, to the same replica count.
    pub(crate) matched_changes: usize,
    /// The time of the first recorded change that the replay does not make.
    pub(crate) first_missed: Option<Timestamp>,
    pub(crate) recorded_percent: f64,
    /// The percentage of the recorded time in which the replay has the same replica count.
    pub(crate) same_size_percent: f64,
    pub(crate) deviation_percent: f64,
    /// The percentage by which the replay costs more than the record, apart from changes that are only early or late.
    pub(crate) cost_difference_percent: f64,
    /// The mean distance of the record from the range of the replays with a slightly lower and higher load.
    pub(crate) unexplained_percent: f64,
}

impl Trust {
    /// Compares replays with the recorded replicas: of the load as it was, and of one that is lower and higher by
    /// [`NOISE`]. Returns `None` if no replicas are recorded in the scored period.
    pub(crate) fn new(replays: [&ReplicaCounts; 3], timeline: &Timeline, interval: Seconds) -> Option<Self> {
        let replayed = replays[0];
        let (record, grid) = (timeline.record.as_ref()?, timeline.grid);
        let (slack, lag) = (
            EVALUATIONS_OFF * grid.steps_in(interval.duration()),
            grid.steps_in(record.scrape_interval),
        );
        let near = |step: usize| step.saturating_sub(slack + lag)..replayed.len().min(step + slack + 1);
        let off = |step: usize| {
            let recorded = record.replica_counts[step]?.replicas;
            let nearest = replayed[near(step)]
                .iter()
                .flatten()
                .map(|size| size.replicas)
                .min_by_key(|replicas| replicas.abs_diff(recorded))?;
            Some((f64::from(recorded), f64::from(nearest) - f64::from(recorded)))
        };
        let offs: Vec<_> = timeline.comparable().filter_map(off).collect();
        let replicas = offs
            .iter()
            .map(|(replicas, _)| *replicas)
            .reduce(|sum, next| sum + next)?;
        let percent =
            |of: fn(f64) -> f64| 100.0 * offs.iter().map(|(_, off)| of(*off)).sum::<f64>() / replicas.max(1.0);
        let (deviation_percent, cost_difference_percent) = (percent(f64::abs), percent(|off| off));
        let recorded: Vec<_> = changes(&record.replica_counts, timeline.comparable()).collect();
        let is_missed = |(step, _, to): &&(usize, u32, u32)| changes(replayed, near(*step)).all(|(.., own)| own != *to);
        let missed: Vec<_> = recorded.iter().filter(is_missed).collect();
        let recorded_percent = 100.0 * to_f64(offs.len()) / to_f64(timeline.comparable().len());
        let unexplained = |step: usize| {
            let recorded = record.replica_counts[step]?.replicas;
            let counts = replays.iter().flat_map(|replay| &replay[near(step)]).flatten();
            let counts = counts.map(|count| count.replicas);
            Some(f64::from(
                recorded.abs_diff(recorded.clamp(counts.clone().min()?, counts.max()?)),
            ))
        };
        let unexplained: f64 = timeline.comparable().filter_map(unexplained).sum();
        let unexplained_percent = 100.0 * unexplained / replicas.max(1.0);
        // Almost any replay is close to a nearly constant replica count, so also require about as many changes.
        let moves_alike = replays.iter().any(|replay| {
            let own = changes(replay, timeline.comparable()).count();
            own.max(recorded.len()) <= 2 * own.min(recorded.len()) + 2
        });
        Some(Self {
            trusted: unexplained_percent <= MAX_UNEXPLAINED && recorded_percent >= MIN_COVERAGE && moves_alike,
            unexplained_percent,
            source: record.source,
            scrape_interval_seconds: record.scrape_interval.as_secs(),
            recorded_changes: recorded.len(),
            matched_changes: recorded.len() - missed.len(),
            first_missed: missed.first().map(|(step, ..)| grid.time(*step)),
            recorded_percent,
            same_size_percent: 100.0 * to_f64(offs.iter().filter(|(_, off)| *off == 0.0).count()) / to_f64(offs.len()),
            deviation_percent,
            cost_difference_percent,
        })
    }
}
