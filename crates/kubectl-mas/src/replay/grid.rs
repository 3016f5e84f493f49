//! The time grid of a replay: evenly spaced steps.

use anyhow::{Result, ensure};
use autoscaler_core::forecast::LONGEST_HISTORY;
use autoscaler_core::{Policy, Seconds};
use jiff::{SignedDuration, Timestamp};

/// The maximum number of steps: slightly more than a year at 15 s.
const MAX_STEPS: i64 = 2_200_000;

/// The times at which a replay evaluates its queries. If `phase` is zero, they are multiples of the step length, which
/// the query caches in front of Prometheus require.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Grid {
    /// The first step, in seconds since the Unix epoch.
    pub(super) start: i64,
    /// The step length in seconds. It divides every evaluation interval, and is at most a minute.
    pub(super) step: u32,
    pub(super) steps: usize,
    /// An offset that is added to every time. It is shorter than a step.
    pub(super) phase: SignedDuration,
}

impl Grid {
    /// Creates a grid from `since` to `until`, with extra steps before `since` that fill the policies' longest window.
    /// Also returns the index of the step at `since`.
    pub(super) fn around(since: Timestamp, until: Timestamp, policies: &[&Policy]) -> Result<(Self, usize)> {
        let intervals = || policies.iter().map(|policy| policy.interval.get());
        let divides = |step: &u32| intervals().chain([60]).all(|interval| interval % step == 0);
        let step = (1..=60).rev().find(divides).unwrap_or(1);
        let warm_up = policies.iter().map(|policy| warm_up(policy)).max().unwrap_or_default();
        let [since, until] = [since, until].map(|time| time.as_second().div_euclid(step.into()));
        ensure!(since < until, "--since must be at least {step} s before --until");
        ensure!(since >= 0, "--since is before 1970");
        ensure!(
            until - since <= MAX_STEPS,
            "at most {} days can be replayed in steps of {step} s",
            MAX_STEPS * i64::from(step) / 86_400
        );
        let before = i64::from(warm_up.get().div_ceil(step));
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

    /// Shifts the grid so that a step falls on the time of a real decision. A rate varies between two scrapes, so a
    /// replay that decides at other times would compute different replica counts.
    pub(super) fn in_phase_with(self, decision: Option<Timestamp>) -> Self {
        let phase = decision.map_or(0, |at| at.as_millisecond().rem_euclid(i64::from(self.step) * 1000));
        Self {
            phase: SignedDuration::from_millis(phase),
            ..self
        }
    }

    /// Returns the whole minutes before this grid that a forecast at its first step can read.
    pub(super) fn week_before(self) -> Self {
        let minutes = LONGEST_HISTORY.as_mins() + 1;
        Self {
            start: (self.start.div_euclid(60) + 1 - minutes) * 60,
            step: 60,
            steps: usize::try_from(minutes).unwrap_or_default(),
            phase: SignedDuration::ZERO,
        }
    }

    /// Returns the whole minutes of this grid from the step `first` on.
    pub(super) fn minutes_from(self, first: usize) -> Self {
        let start = self.second(first).div_euclid(60) + 1;
        let end = self.second(self.steps).div_euclid(60);
        Self {
            start: start * 60,
            step: 60,
            steps: usize::try_from(end - start).unwrap_or_default(),
            phase: SignedDuration::ZERO,
        }
    }

    pub(super) fn second(self, step: usize) -> i64 {
        self.start + i64::try_from(step).unwrap_or_default() * i64::from(self.step)
    }

    pub(super) fn time(self, step: usize) -> Timestamp {
        Timestamp::from_second(self.second(step)).unwrap_or_default() + self.phase
    }

    /// Returns the step nearest to a time. It rounds, because some servers do not return samples at exactly the
    /// requested times.
    pub(super) fn step_at(self, time: Timestamp) -> Option<usize> {
        let length = i64::from(self.step) * 1000;
        let step = (time.as_millisecond() - self.time(0).as_millisecond() + length / 2).div_euclid(length);
        usize::try_from(step).ok().filter(|step| *step < self.steps)
    }

    /// Returns the number of steps in a duration, rounded up.
    pub(super) fn steps_in(self, duration: SignedDuration) -> usize {
        let steps = duration.as_secs().unsigned_abs().div_ceil(self.step.into());
        usize::try_from(steps).unwrap_or(usize::MAX)
    }

    /// Returns the number of steps in a duration, rounded down.
    pub(super) fn whole_steps_in(self, duration: SignedDuration) -> usize {
        usize::try_from(duration.as_secs() / i64::from(self.step)).unwrap_or_default()
    }

    pub(super) fn minutes(self, steps: f64) -> f64 {
        steps * f64::from(self.step) / 60.0
    }
}

/// Returns how long a past event can affect a decision: the longest window, period or cooldown.
fn warm_up(policy: &Policy) -> Seconds {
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
