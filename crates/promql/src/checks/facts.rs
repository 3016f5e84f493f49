//! The facts that the probes return about one selector. All times are shifted by the selector's `offset`.

use std::collections::BTreeSet;
use std::fmt;

use jiff::SignedDuration;

/// The series that an instant selector finds, and the scrape targets that are down.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Current {
    /// The number of series.
    pub series: u64,
    /// The age of the newest sample, if there is a series.
    pub newest: Option<SignedDuration>,
    /// The largest age among the last samples of all series.
    pub oldest: Option<SignedDuration>,
    /// The number of scrape targets, pods or containers that supply the series.
    pub suppliers: u64,
    /// The number of scrape targets, pods or containers that supplied the series one lookback ago.
    pub suppliers_before: u64,
    /// The target's pods that have a series.
    pub pods: Vec<PodSeries>,
    /// The scrape targets that had series within [`HISTORY`](super::HISTORY), and are down.
    pub down: BTreeSet<ScrapeTarget>,
    /// Those of `down` that are scraped, but have no series now and report that their backend is down.
    pub without_backend: BTreeSet<ScrapeTarget>,
    /// Whether series had a `job` label that no `up` series has, which can happen with `honor_labels`. Their scrapes
    /// then cannot be checked.
    pub lacks_up: bool,
}

impl Current {
    /// Returns whether the selector has series, had some one lookback ago, or had some from a scrape target that is
    /// down.
    pub fn has_any(&self) -> bool {
        self.series > 0 || self.suppliers_before > 0 || !self.down.is_empty()
    }
}

/// The labels that identify a scrape target. A label that is absent is empty.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScrapeTarget {
    /// The label `job`.
    pub job: String,
    /// The label `instance`.
    pub instance: String,
}

impl ScrapeTarget {
    /// Returns the job and the port of the `instance` label, if it has one. Together they identify the same endpoint on
    /// every pod.
    pub(super) fn endpoint(&self) -> (&str, Option<&str>) {
        (&self.job, self.instance.rsplit_once(':').map(|(_, port)| port))
    }
}

impl fmt::Display for ScrapeTarget {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{{job={:?}, instance={:?}}}", self.job, self.instance)
    }
}

/// The series of one pod from one scrape target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodSeries {
    /// The name of the pod.
    pub pod: String,
    /// The scrape target.
    pub target: ScrapeTarget,
    /// The age of the newest sample. Zero for past series.
    pub age: SignedDuration,
}

/// The sample counts of a selector over time. A count that does not apply to the selector is 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Range {
    /// The number of series with a sample in the range, or in the lookback of a subquery.
    pub series: u64,
    /// The most samples that one series has in the range.
    pub max_samples: u64,
    /// The fewest samples that one series has in the range.
    pub min_samples: u64,
    /// The number of series with at most two thirds of `max_samples`.
    pub sparse_series: u64,
    /// The most samples that one series had in an earlier range.
    pub max_samples_before: u64,
    /// The most samples that one series had in the emptier of the two earlier ranges.
    pub max_samples_in_gap: u64,
    /// The most samples that one series has in the last five minutes.
    pub max_samples_5m: u64,
    /// The number of series one lookback ago.
    pub series_before: u64,
    /// The number of current series of a rate that did not exist one lookback ago.
    pub begun_series: u64,
}

impl Range {
    /// Returns whether some series lacks more than one sample of a full range.
    pub(super) fn is_uneven(&self) -> bool {
        self.min_samples.saturating_add(1) < self.max_samples.max(self.max_samples_before)
    }

    /// Returns whether an earlier range had a gap. The counts then do not show how many samples fill a range.
    pub(super) fn follows_gap(&self) -> bool {
        self.max_samples_in_gap.saturating_add(1) < self.max_samples.max(self.max_samples_before)
    }
}

/// The current series of the scrape targets that have no rate at all. A rare series beside a regular one does not count,
/// because its gaps say nothing about the scrape interval.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct WithoutRate {
    /// The number of them with a sample in the newer half of the range. The others may have ended.
    pub recent: u64,
    /// Their shortest scrape interval, unless all of them have just begun.
    pub interval: Option<SignedDuration>,
}

/// The scrape state of the target's pods, according to their `up` series.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scrapes {
    /// The pods whose `up` is 1.
    pub up: Vec<PodSeries>,
    /// The pods that were scrape targets within [`HISTORY`](super::HISTORY), up or down.
    pub known: Vec<PodSeries>,
    /// The selector's jobs that have any scrape target.
    pub jobs: BTreeSet<String>,
}
