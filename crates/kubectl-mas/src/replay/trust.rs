//! Whether a replay can be trusted: the recorded sizes against a replay of the settings that made them. Pure.

use autoscaler_core::Seconds;
use jiff::Timestamp;
use serde::Serialize;

use super::past::{Past, Size, changes, real};

/// The operator has its own phase, and its timers jitter.
pub(super) const EVALUATIONS_OFF: usize = 2;

/// A replay is trusted if it is off by at most so many percent of the recorded replicas, on average.
const MOST_DEVIATION: f64 = 5.0;
/// And if sizes were recorded for at least so many percent of the time.
const LEAST_COVERAGE: f64 = 50.0;

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Trust {
    pub(super) trusted: bool,
    pub(super) source: &'static str,
    /// A recorded change may have been made so much earlier.
    pub(super) scrape_interval_seconds: i64,
    pub(super) recorded_changes: usize,
    /// Those that the replay makes too, to the same size.
    pub(super) matched_changes: usize,
    /// The first that it does not make.
    pub(super) first_missed: Option<Timestamp>,
    pub(super) recorded_percent: f64,
    /// Of the recorded time.
    pub(super) same_size_percent: f64,
    pub(super) deviation_percent: f64,
}

impl Trust {
    /// None without a record of the time that counts.
    pub(super) fn of(replayed: &[Option<Size>], past: &Past, interval: Seconds) -> Option<Self> {
        let (record, grid) = (past.record.as_ref()?, past.grid);
        let (slack, lag) = (
            EVALUATIONS_OFF * grid.steps_in(interval.duration()),
            grid.steps_in(record.scrape_interval),
        );
        let near = |step: usize| step.saturating_sub(slack + lag)..replayed.len().min(step + slack + 1);
        let off = |step: usize| {
            let recorded = record.sizes[step]?.replicas;
            let off = replayed[near(step)]
                .iter()
                .flatten()
                .map(|size| size.replicas.abs_diff(recorded))
                .min()?;
            Some((f64::from(recorded), f64::from(off)))
        };
        let offs: Vec<_> = past.counted.clone().filter_map(off).collect();
        let (replicas, off) = offs
            .iter()
            .copied()
            .reduce(|sum, next| (sum.0 + next.0, sum.1 + next.1))?;
        let recorded: Vec<_> = changes(&record.sizes, past.counted.clone()).collect();
        let is_missed = |(step, _, to): &&(usize, u32, u32)| changes(replayed, near(*step)).all(|(.., own)| own != *to);
        let missed: Vec<_> = recorded.iter().filter(is_missed).collect();
        let deviation_percent = 100.0 * off / replicas.max(1.0);
        let recorded_percent = 100.0 * real(offs.len()) / real(past.counted.len());
        // A size that hardly moves is near any other: the two must be about as restless, too.
        let own = changes(replayed, past.counted.clone()).count();
        let moves_alike = !recorded.is_empty() && own <= 2 * recorded.len() && recorded.len() <= 2 * own;
        Some(Self {
            trusted: deviation_percent <= MOST_DEVIATION && recorded_percent >= LEAST_COVERAGE && moves_alike,
            source: record.source,
            scrape_interval_seconds: record.scrape_interval.as_secs(),
            recorded_changes: recorded.len(),
            matched_changes: recorded.len() - missed.len(),
            first_missed: missed.first().map(|(step, ..)| grid.time(*step)),
            recorded_percent,
            same_size_percent: 100.0 * real(offs.iter().filter(|(_, off)| *off == 0.0).count()) / real(offs.len()),
            deviation_percent,
        })
    }
}
