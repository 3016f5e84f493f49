//! The instants of a replay. Pure.

use anyhow::{Result, ensure};
use autoscaler_core::{Policy, Seconds};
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
