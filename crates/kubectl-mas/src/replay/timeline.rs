//! The recorded data that a replay runs on, with one value for each step of the grid.

use std::collections::BTreeMap;
use std::ops::Range;

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading, Seconds};
use autoscaler_promql::mistakes::QueryMistake;
use jiff::{SignedDuration, Timestamp};
use serde::Serialize;

use super::grid::Grid;

/// The result of a query at one step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sample {
    Number(Quantity),
    /// A value from a response that had a warning.
    Partial(Quantity),
    NotANumber,
    /// The value +Inf. It means that there is work, and is never treated as 0 (R4).
    Infinite,
    Several,
    /// The result has no series.
    Missing,
    /// It is unknown whether there was a value, or the value cannot be converted to a total over all replicas.
    Unknown,
}

/// A metric's values over time, as totals over all replicas.
#[derive(Debug, Clone)]
pub(super) struct Load {
    pub(super) totals: Vec<Sample>,
    /// The values at each minute of the week before the grid, if a forecast needs them.
    pub(super) earlier: Vec<(Timestamp, f64)>,
    pub(super) sharing: Sharing,
    /// The time range that each value covers.
    pub(super) spans: SignedDuration,
    /// Whether the data checks apply. False with `dataChecks: Disabled`.
    pub(super) is_checked: bool,
}

/// The load of each metric, by metric name, and the results of the query of [`CAP`].
pub(super) type Loads = BTreeMap<String, Load>;

/// Replacement totals, by metric name.
pub(super) type Totals = BTreeMap<String, Vec<Sample>>;

/// Returns the loads with these totals in place of their own.
pub(super) fn with_totals(loads: &Loads, totals: &Totals) -> Loads {
    let mut loads = loads.clone();
    for (name, load) in &mut loads {
        if let Some(totals) = totals.get(name) {
            load.totals.clone_from(totals);
        }
    }
    loads
}

/// The error for a query of the autoscaler that had no series in the whole period.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct NoSeries {
    pub(super) metric: String,
    pub(super) message: String,
}

/// The key of `spec.maxReplicasFrom` in [`Loads`]. No metric has this name, because metric names are in lower case.
pub(super) const CAP: &str = "maxReplicasFrom";

/// The way a metric's reading depends on the number of replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sharing {
    /// The reading is the total, whatever the number of replicas.
    Total,
    /// The reading is one number: the total divided by the Ready replicas.
    Mean,
    /// Each Ready pod reports an equal share of the total.
    PerPod,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReplicaCount {
    pub(super) replicas: u32,
    pub(super) ready: u32,
}

/// The replica count at each step, or `None` where it is unknown.
pub(super) type ReplicaCounts = Vec<Option<ReplicaCount>>;

/// The replica counts that the workload really had.
#[derive(Debug, Clone)]
pub(super) struct Record {
    pub(super) replica_counts: ReplicaCounts,
    /// The name of the Prometheus metric that the counts come from.
    pub(super) source: &'static str,
    /// The scrape interval of that metric.
    pub(super) scrape_interval: SignedDuration,
}

/// The query of a metric's total load.
#[derive(Debug, Clone)]
pub(super) struct TotalQuery {
    pub(super) query: String,
    /// The query's result for a [`Load`] of 1. For a utilization, that is the request of one pod.
    pub(super) unit: f64,
}

/// The resource requests of one pod, if they are known.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(super) struct Requests {
    pub(super) cores: Option<f64>,
    pub(super) gib: Option<f64>,
}

pub(super) const GIB: f64 = 1024.0 * 1024.0 * 1024.0;

impl Requests {
    /// Returns the request of `cpu` in cores, or of `memory` in bytes.
    pub(super) fn of(self, resource: &str) -> Option<f64> {
        if resource == "cpu" {
            self.cores
        } else {
            Some(self.gib? * GIB)
        }
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Timeline {
    pub(super) grid: Grid,
    /// The first step with data. The steps from here to the start of `counted` are not scored. They only fill the
    /// stabilization windows and cooldowns.
    pub(super) first: usize,
    pub(super) counted: Range<usize>,
    pub(super) record: Option<Record>,
    /// Whether Prometheus had any scrape target at each step. Empty unless a missing series can count as zero load
    /// (R4).
    pub(super) scraping: Vec<bool>,
    pub(super) ready_after: SignedDuration,
    /// The time for which a removed pod still costs.
    pub(super) stopped_after: SignedDuration,
    /// The load that one pod can serve, in percent of the current target value.
    pub(super) capacity: u32,
    pub(super) requests: Requests,
    /// The queries that could replace the metrics, by metric name.
    pub(super) total_queries: BTreeMap<String, TotalQuery>,
    /// Whether kube-state-metrics has recorded the present autoscaler's HPA in the scored period.
    pub(super) is_hpa_recorded: bool,
    /// The last change of the HPA's bounds in the scored period, as a sentence without its full stop.
    pub(super) bounds_change: Option<String>,
    /// The step of that change, or of the autoscaler's creation, or 0.
    pub(super) unchanged_since: usize,
    /// For each utilization whose request has changed, its totals relative to the request of their time.
    pub(super) by_past_requests: Totals,
    /// For each CPU metric, its totals without the start-up of pods, if any pod started.
    pub(super) without_start_up: Totals,
    /// A sentence about each range that delays scale-ups needlessly.
    pub(super) long_ranges: Vec<String>,
    /// A mistake in a query, with the name of its metric.
    pub(super) mistake: Option<(String, QueryMistake)>,
    /// Messages about data that is missing or incomplete.
    pub(super) missing: Vec<String>,
}

/// Converts a count to a float.
pub(super) fn to_f64(count: usize) -> f64 {
    u32::try_from(count).map_or(f64::MAX, f64::from)
}

impl Sample {
    pub(super) fn number(self) -> Option<Quantity> {
        match self {
            Self::Number(number) | Self::Partial(number) => Some(number),
            Self::NotANumber | Self::Infinite | Self::Several | Self::Missing | Self::Unknown => None,
        }
    }

    /// Transforms the sample's number. Returns `Unknown` if `change` returns `None`.
    pub(super) fn map(self, change: impl FnOnce(Quantity) -> Option<Quantity>) -> Self {
        match self {
            Self::Number(number) => change(number).map_or(Self::Unknown, Self::Number),
            Self::Partial(number) => change(number).map_or(Self::Unknown, Self::Partial),
            Self::NotANumber | Self::Infinite | Self::Several | Self::Missing | Self::Unknown => self,
        }
    }
}

impl Timeline {
    /// Returns the length of the scored period.
    pub(super) fn minutes(&self) -> f64 {
        self.grid.minutes(to_f64(self.counted.len()))
    }

    /// Returns the scored steps in which the autoscaler existed with today's bounds. Only there can a replay match the record.
    pub(super) fn comparable(&self) -> Range<usize> {
        self.counted.start.max(self.unchanged_since)..self.counted.end
    }

    pub(super) fn recorded(&self, step: usize) -> Option<ReplicaCount> {
        self.record.as_ref()?.replica_counts[step]
    }

    /// Returns whether a missing series can count as zero. That requires that Prometheus was scraping both at this step
    /// and one lookback earlier (R4).
    pub(super) fn is_absence_reliable(&self, step: usize, look_back: Seconds) -> bool {
        let before = step.saturating_sub(self.grid.steps_in(look_back.duration()));
        [before, step]
            .iter()
            .all(|step| self.scraping.get(*step) == Some(&true))
    }
}

/// Returns each step at which the replica count changes, with the old and the new count.
pub(super) fn changes(
    replica_counts: &[Option<ReplicaCount>],
    steps: Range<usize>,
) -> impl Iterator<Item = (usize, u32, u32)> {
    let change = |step: usize| {
        Some((
            step,
            replica_counts[step.checked_sub(1)?]?.replicas,
            replica_counts[step]?.replicas,
        ))
    };
    steps.filter_map(change).filter(|(_, from, to)| from != to)
}

/// Converts a sample to a reading. A replay cannot probe past data. So after a gap, a query with a range is assumed to
/// return too low a value until its range is full of samples again (R2).
pub(super) fn reading(sample: Sample, has_range: bool, is_absence_reliable: impl Fn() -> bool) -> Reading {
    let evidence = if has_range {
        Evidence::Unprobeable
    } else {
        Evidence::Probed
    };
    match sample {
        Sample::Number(value) => Reading::Fresh { value, evidence },
        Sample::Partial(value) => Reading::Partial {
            value,
            warning: Some(evidence),
        },
        Sample::NotANumber => Reading::NotANumber {
            source_proven: is_absence_reliable(),
        },
        Sample::Infinite => Reading::NotANumber { source_proven: false },
        Sample::Missing => Reading::Missing {
            source_proven: is_absence_reliable(),
        },
        Sample::Unknown => Reading::Failed(Failure::of(FailureClass::Unavailable)),
        Sample::Several => Reading::TooMany { series: 2, pod: None },
    }
}
