//! Searches for cheaper settings that stay within the limits for overload and flapping, and for settings with less
//! overload. Also defines what is worth suggesting. The search sees only the first two thirds of the data.

mod knobs;

use std::collections::HashMap;

use self::knobs::Position;
pub(in crate::replay) use self::knobs::{Knobs, WINDOW, minimums, scaled_targets};
use crate::replay::simulation::score::Score;
use crate::replay::timeline::to_f64;
use crate::setting::Setting;

/// The smallest saving that is worth a patch, in percent of the pod-hours.
pub(crate) const SMALLEST_SAVING: f64 = 10.0;
/// The factor by which each further change must improve a saving, or lower an added cost.
const GAIN_PER_CHANGE: f64 = 1.5;
/// The overload that a saving may add: this fraction of the time, and of the pod-minutes.
const EXTRA_OVERLOAD: f64 = 0.005;
/// A suggestion may have this many times today's flaps, or `FLAPS_A_DAY` if that is more.
const FLAP_FACTOR: f64 = 1.5;
const FLAPS_A_DAY: f64 = 3.0;
/// The flaps above that limit that the final check allows, because so few can be chance.
const CHANCE_FLAPS: u32 = 2;

/// The goals of the search. Each gives at most one candidate, because among many candidates one would pass the check on
/// the last third of the data by chance. The goals are stricter than that check, because settings that only just pass
/// on this data would fail in about half of all other weeks.
const GOALS: [Goal; 3] = [
    Goal {
        overload: 0.95,
        extra: 0.0,
        keeps_targets: false,
    },
    Goal {
        overload: 1.0,
        extra: 0.5 * EXTRA_OVERLOAD,
        keeps_targets: true,
    },
    Goal {
        overload: 0.85,
        extra: 0.5 * EXTRA_OVERLOAD,
        keeps_targets: false,
    },
];

/// The goal for an overloaded autoscaler. It may cost more.
const LESS_OVERLOAD: Goal = Goal {
    overload: 0.3,
    extra: 0.0,
    keeps_targets: false,
};

/// The number of times that the search goes through all the spec fields that it may change.
const ROUNDS: usize = 2;

/// Returns whether settings with this score are better than those with the score `current`.
pub(crate) fn is_worth_suggesting(score: &Score, current: &Score) -> bool {
    score.saving(current) >= SMALLEST_SAVING && is_no_worse(score, current)
}

/// Returns a saving, reduced for each change beyond the first. So one change wins if it gives most of the gain.
pub(crate) fn merit(saving: f64, settings: &[Setting]) -> f64 {
    let factor = GAIN_PER_CHANGE.powf(to_f64(settings.len().saturating_sub(1)));
    if saving > 0.0 { saving / factor } else { saving * factor }
}

/// Returns whether settings with this score stay within the limits for overload and flapping.
pub(crate) fn is_no_worse(score: &Score, current: &Score) -> bool {
    let goal = Goal {
        overload: 1.0,
        extra: EXTRA_OVERLOAD,
        keeps_targets: false,
    };
    goal.passes_final_check(score, current)
}

/// Returns whether settings with this score remove at least half of the overload.
pub(crate) fn is_less_overloaded(score: &Score, current: &Score) -> bool {
    let goal = Goal {
        overload: 0.5,
        ..LESS_OVERLOAD
    };
    score.short_minutes < current.short_minutes && goal.passes_final_check(score, current)
}

/// The candidates of one search.
pub(crate) struct Found {
    /// Up to three distinct settings that cost less.
    pub(crate) cheaper: Vec<Vec<Setting>>,
    pub(crate) less_overload: Option<Vec<Setting>>,
    /// The number of settings that were tried.
    pub(crate) tried: usize,
}

/// Runs the search. `replay` returns `None` for invalid settings.
pub(crate) fn search(
    knobs: Knobs,
    current: Score,
    is_overloaded: bool,
    replay: impl Fn(&[Setting]) -> Option<Score>,
) -> Found {
    let mut search = Descent {
        knobs,
        current,
        replay,
        tried: HashMap::new(),
    };
    let mut cheaper = Vec::new();
    for goal in GOALS {
        if let Some((settings, merit)) = search.descend(goal)
            && merit > 0.0
            && !cheaper.contains(&settings)
        {
            cheaper.push(settings);
        }
    }
    let less_overload = if is_overloaded {
        search.descend(LESS_OVERLOAD)
    } else {
        None
    };
    Found {
        cheaper,
        less_overload: less_overload.map(|(settings, _)| settings),
        tried: search.tried.len(),
    }
}

#[derive(Debug, Clone, Copy)]
struct Goal {
    /// The allowed overloaded time, as a fraction of that time with the current settings.
    overload: f64,
    /// The further overload that is allowed for a saving, as a fraction of the time and of the pod-minutes.
    extra: f64,
    /// Whether to keep the target values. Others might suit only the load of this period.
    keeps_targets: bool,
}

impl Goal {
    fn passes_final_check(self, score: &Score, current: &Score) -> bool {
        let flaps = score.flaps.saturating_sub(CHANCE_FLAPS);
        self.is_met(&Score { flaps, ..*score }, current, FLAP_FACTOR)
    }

    fn is_met(self, score: &Score, current: &Score, flap_factor: f64) -> bool {
        let extra = if score.saving(current) >= SMALLEST_SAVING {
            self.extra
        } else {
            0.0
        };
        let few_flaps = FLAPS_A_DAY * (current.minutes / 1_440.0).max(1.0);
        score.short_minutes <= current.short_minutes * self.overload + extra * current.minutes
            && score.short_pod_minutes <= current.short_pod_minutes + extra * 60.0 * current.pod_hours
            && f64::from(score.flaps) <= (flap_factor * f64::from(current.flaps)).max(few_flaps)
    }
}

struct Descent<F> {
    knobs: Knobs,
    current: Score,
    replay: F,
    tried: HashMap<Vec<Setting>, Option<Score>>,
}

impl<F: Fn(&[Setting]) -> Option<Score>> Descent<F> {
    /// Optimizes one spec field at a time (coordinate descent). For each value that it tries, it also finds the best
    /// target values. Returns the best settings that it finds, and their merit. It can miss a better combination.
    fn descend(&mut self, goal: Goal) -> Option<(Vec<Setting>, f64)> {
        let start = self.knobs.start();
        let mut best = self.with_best_target(start.clone(), goal);
        for knob in (0..self.knobs.count()).cycle().take(ROUNDS * self.knobs.count()) {
            let from = best.as_ref().map_or(&start, |(position, _)| position).clone();
            for position in self.knobs.turned(&from, knob) {
                let found = self.with_best_target(position, goal);
                // Accept a change only if it saves at least 0.3%, which keeps the patch short.
                if found
                    .as_ref()
                    .is_some_and(|(_, merit)| best.as_ref().is_none_or(|(_, best)| *merit > best + 0.3))
                {
                    best = found;
                }
            }
        }
        best.map(|(position, merit)| (self.knobs.settings(&position), merit))
    }

    /// Returns `position` with the highest target values that meet the goal, and its merit. Assumes that higher target
    /// values cost less, but cause more overload.
    fn with_best_target(&mut self, mut position: Position, goal: Goal) -> Option<(Position, f64)> {
        if goal.keeps_targets {
            return self.merit(&position, goal).map(|merit| (position, merit));
        }
        let (mut fits, mut fails) = (*self.knobs.percent.start() - 1, *self.knobs.percent.end() + 1);
        let mut stride = 1;
        let mut unchanged = position.clone();
        unchanged.percent = 100;
        let mut best = self.merit(&unchanged, goal).map(|merit| (unchanged, merit));
        while fails - fits > 1 {
            let merit = self.merit(&position, goal);
            let percent = position.percent;
            if let Some(merit) = merit {
                // Accept a higher target value only if it costs less. It changes nothing while `minReplicas` determines
                // the replica count.
                if best.as_ref().is_none_or(|(_, best)| merit > *best) {
                    best = Some((position.clone(), merit));
                }
                fits = percent;
            } else {
                fails = percent;
            }
            let middle = i32::midpoint(fits, fails);
            position.percent = if merit.is_some() {
                middle.min(percent + stride)
            } else {
                middle.max(percent - stride)
            };
            stride *= 2;
        }
        best
    }

    /// Returns the [`merit`] of these settings, or `None` if they miss the goal.
    fn merit(&mut self, position: &Position, goal: Goal) -> Option<f64> {
        let settings = self.knobs.settings(position);
        let tried = self.tried.entry(settings.clone());
        let score = (*tried.or_insert_with_key(|settings| (self.replay)(settings)))?;
        // Leave a margin for the flaps, as `GOALS` does for the overload.
        goal.is_met(&score, &self.current, 0.9 * FLAP_FACTOR)
            .then(|| merit(score.saving(&self.current), &settings))
    }
}
