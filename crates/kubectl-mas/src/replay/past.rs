//! What is known of the past, step by step. Pure.

use std::collections::BTreeMap;
use std::ops::Range;

use autoscaler_core::{Quantity, Seconds};
use jiff::SignedDuration;

use super::grid::Grid;

/// What a query answered at one instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sample {
    Number(Quantity),
    /// From an answer with a warning.
    Partial(Quantity),
    NotANumber,
    /// +Inf, which is work and never 0 (R4).
    Infinite,
    Several,
    /// The answer has no series.
    Missing,
    /// Nobody knows whether there was one, or what it stands for.
    Unknown,
}

/// What a metric has measured, of all replicas together.
#[derive(Debug, Clone)]
pub(super) struct Load {
    pub(super) totals: Vec<Sample>,
    pub(super) sharing: Sharing,
    /// Over how long each number is measured.
    pub(super) spans: SignedDuration,
    /// False with `dataChecks: Disabled`.
    pub(super) is_checked: bool,
}

/// By the names of metrics.
pub(super) type Loads = BTreeMap<String, Load>;

/// What a metric would have read with another number of replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sharing {
    /// The same.
    Total,
    /// One number: the share of each ready replica.
    Mean,
    /// That share, from each of them.
    PerPod,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Size {
    pub(super) replicas: u32,
    pub(super) ready: u32,
}

/// One for each step, where it is known.
pub(super) type Sizes = Vec<Option<Size>>;

/// The sizes that the workload really had.
#[derive(Debug, Clone)]
pub(super) struct Record {
    pub(super) sizes: Sizes,
    /// The name of the metric that has them.
    pub(super) source: &'static str,
    /// How often that was scraped.
    pub(super) scrape_interval: SignedDuration,
}

#[derive(Debug, Clone)]
pub(super) struct Past {
    pub(super) grid: Grid,
    /// The first step with data. From here to the counted ones, windows and cooldowns fill.
    pub(super) first: usize,
    pub(super) counted: Range<usize>,
    pub(super) record: Option<Record>,
    /// Whether Prometheus had any target at each step. Empty unless an absence may mean no load (R4).
    pub(super) scraping: Vec<bool>,
    pub(super) ready_after: SignedDuration,
    /// What was looked for and is not there, or not whole.
    pub(super) missing: Vec<String>,
}

/// A count as a number to reckon with.
pub(super) fn real(count: usize) -> f64 {
    u32::try_from(count).map_or(f64::MAX, f64::from)
}

impl Sample {
    pub(super) fn number(self) -> Option<Quantity> {
        match self {
            Self::Number(number) | Self::Partial(number) => Some(number),
            Self::NotANumber | Self::Infinite | Self::Several | Self::Missing | Self::Unknown => None,
        }
    }

    /// Unknown where the number has no counterpart.
    pub(super) fn map(self, change: impl FnOnce(Quantity) -> Option<Quantity>) -> Self {
        match self {
            Self::Number(number) => change(number).map_or(Self::Unknown, Self::Number),
            Self::Partial(number) => change(number).map_or(Self::Unknown, Self::Partial),
            Self::NotANumber | Self::Infinite | Self::Several | Self::Missing | Self::Unknown => self,
        }
    }
}

impl Past {
    pub(super) fn recorded(&self, step: usize) -> Option<Size> {
        self.record.as_ref()?.sizes[step]
    }

    /// Whether an absence can be believed: Prometheus scraped then, and one look-back before (R4).
    pub(super) fn would_know(&self, step: usize, look_back: Seconds) -> bool {
        let before = step.saturating_sub(self.grid.steps_in(look_back.duration()));
        [before, step]
            .iter()
            .all(|step| self.scraping.get(*step) == Some(&true))
    }
}

/// The steps at which the replicas are others than at the step before, with both counts.
pub(super) fn changes(sizes: &[Option<Size>], steps: Range<usize>) -> impl Iterator<Item = (usize, u32, u32)> {
    let change = |step: usize| Some((step, sizes[step.checked_sub(1)?]?.replicas, sizes[step]?.replicas));
    steps.filter_map(change).filter(|(_, from, to)| from != to)
}
