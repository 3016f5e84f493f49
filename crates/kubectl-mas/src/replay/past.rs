//! What is known of the past, step by step. Pure.

use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::{Result, ensure};
use autoscaler_core::{Policy, Quantity, Seconds};
use jiff::{SignedDuration, Timestamp};

/// A year of decisions every 15 s, and a little more.
const MOST_STEPS: i64 = 2_200_000;

/// The instants that are asked about. Without a phase they are multiples of the step, which caches before a Prometheus need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Grid {
    /// In seconds since 1970.
    pub(super) start: i64,
    /// In seconds. Every decision falls on one, and it is at most a minute.
    pub(super) step: u32,
    pub(super) steps: usize,
    /// How much later each of them is; less than a step.
    pub(super) phase: SignedDuration,
}

/// What a query answered at one instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sample {
    Number(Quantity),
    /// From an answer with a warning.
    Partial(Quantity),
    NotANumber,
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

impl Grid {
    /// For the time between the two, and before that for the longest memory of these policies. With the step at which that time begins.
    pub(super) fn around(since: Timestamp, until: Timestamp, policies: &[&Policy]) -> Result<(Self, usize)> {
        let intervals = || policies.iter().map(|policy| policy.interval.get());
        let divides = |step: &u32| intervals().chain([60]).all(|interval| interval % step == 0);
        let step = (1..=60).rev().find(divides).unwrap_or(1);
        let memory = policies.iter().map(|policy| memory(policy)).max().unwrap_or_default();
        let [since, until] = [since, until].map(|time| time.as_second().div_euclid(step.into()));
        ensure!(since < until, "--since must be at least {step} s before --until");
        ensure!(since >= 0, "--since is before 1970");
        ensure!(
            until - since <= MOST_STEPS,
            "at most {} days can be replayed in steps of {step} s",
            MOST_STEPS * i64::from(step) / 86_400
        );
        let before = i64::from(memory.get().div_ceil(step));
        let (start, steps) = (
            (since - before) * i64::from(step),
            usize::try_from(until - since + before)?,
        );
        Ok((
            Self {
                start,
                step,
                steps,
                phase: SignedDuration::ZERO,
            },
            usize::try_from(before)?,
        ))
    }

    /// In step with a decision that was really made. A rate reads otherwise between two scrapes, and so a replay would skip other sizes.
    pub(super) fn in_phase_with(self, decision: Option<Timestamp>) -> Self {
        let phase = decision.map_or(0, |at| at.as_millisecond().rem_euclid(i64::from(self.step) * 1000));
        Self {
            phase: SignedDuration::from_millis(phase),
            ..self
        }
    }

    pub(super) fn second(self, step: usize) -> i64 {
        self.start + i64::try_from(step).unwrap_or_default() * i64::from(self.step)
    }

    pub(super) fn time(self, step: usize) -> Timestamp {
        Timestamp::from_second(self.second(step)).unwrap_or_default() + self.phase
    }

    /// The nearest: not every server answers on the grid that it was asked for.
    pub(super) fn step_at(self, time: Timestamp) -> Option<usize> {
        let length = i64::from(self.step) * 1000;
        let step = (time.as_millisecond() - self.time(0).as_millisecond() + length / 2).div_euclid(length);
        usize::try_from(step).ok().filter(|step| *step < self.steps)
    }

    /// Rounded up.
    pub(super) fn steps_in(self, duration: SignedDuration) -> usize {
        let steps = duration.as_secs().unsigned_abs().div_ceil(self.step.into());
        usize::try_from(steps).unwrap_or(usize::MAX)
    }

    pub(super) fn minutes(self, steps: f64) -> f64 {
        steps * f64::from(self.step) / 60.0
    }
}

/// How long anything that happened matters to a decision.
fn memory(policy: &Policy) -> Seconds {
    let rules = [&policy.scale_up, &policy.scale_down];
    let periods = rules
        .iter()
        .flat_map(|rules| &rules.policies)
        .map(|policy| policy.period);
    let others = [
        policy.cooldown.up,
        policy.cooldown.down,
        policy.bounds.sleeps_after().unwrap_or_default(),
    ];
    periods
        .chain(rules.map(|rules| rules.window))
        .chain(others)
        .max()
        .unwrap_or_default()
}

/// A count as a number to reckon with.
pub(super) fn real(count: usize) -> f64 {
    u32::try_from(count).map_or(f64::MAX, f64::from)
}

impl Sample {
    pub(super) fn number(self) -> Option<Quantity> {
        match self {
            Self::Number(number) | Self::Partial(number) => Some(number),
            Self::NotANumber | Self::Several | Self::Missing | Self::Unknown => None,
        }
    }

    /// Unknown where the number has no counterpart.
    pub(super) fn map(self, change: impl FnOnce(Quantity) -> Option<Quantity>) -> Self {
        match self {
            Self::Number(number) => change(number).map_or(Self::Unknown, Self::Number),
            Self::Partial(number) => change(number).map_or(Self::Unknown, Self::Partial),
            Self::NotANumber | Self::Several | Self::Missing | Self::Unknown => self,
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
