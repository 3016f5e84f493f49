//! Searches for cheaper settings that do not increase the time with too few replicas ("short minutes"). The search sees
//! only the first two thirds of the data.

mod knobs;

use std::collections::HashMap;

pub(super) use self::knobs::Knobs;
use self::knobs::Position;
use super::progress::progress;
use super::score::Score;

use crate::setting::Setting;

/// The goals of the search, tried in order until three have a result. The last goal accepts as many overloaded minutes
/// as the current settings have, in case no setting can reduce them.
const GOALS: [Goal; 6] = [
    Goal {
        short: 0.98,
        keeps: Keeps::Nothing,
    },
    Goal {
        short: 0.97,
        keeps: Keeps::Targets,
    },
    Goal {
        short: 0.95,
        keeps: Keeps::Flaps,
    },
    Goal {
        short: 0.9,
        keeps: Keeps::Targets,
    },
    Goal {
        short: 0.85,
        keeps: Keeps::Nothing,
    },
    Goal {
        short: 1.0,
        keeps: Keeps::Nothing,
    },
];

/// The maximum number of candidate settings. With more, one of them would pass the check on the last third of the data
/// by chance.
const MAX_CANDIDATES: usize = 3;

/// The number of times that the search goes through all the spec fields that it may change.
const ROUNDS: usize = 2;

/// Returns up to three distinct candidates, and the number of settings tried. `replay` returns `None` for invalid
/// settings.
pub(super) fn search(
    knobs: Knobs,
    current: Score,
    replay: impl Fn(&[Setting]) -> Option<Score>,
) -> (Vec<Vec<Setting>>, usize) {
    let mut search = Descent {
        knobs,
        current,
        replay,
        tried: HashMap::new(),
    };
    let bar = progress("trying settings", GOALS.len() * ROUNDS * search.knobs.count());
    let mut found = Vec::new();
    for goal in GOALS {
        if found.len() == MAX_CANDIDATES {
            break;
        }
        let best = search
            .descend(goal, || bar.inc(1))
            .map(|best| search.knobs.settings(&best));
        found.extend(best.filter(|settings| !found.contains(settings)));
    }
    (found, search.tried.len())
}

#[derive(Debug, Clone, Copy)]
struct Goal {
    /// The allowed time with too few replicas, as a fraction of that time with the current settings. Most goals are
    /// below 1, because settings that are only equally good on this data would be worse in about half of all other
    /// weeks.
    short: f64,
    keeps: Keeps,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Keeps {
    Nothing,
    /// Keep the metrics' target values, because different values might suit only the load levels of this period.
    Targets,
    /// Allow no more flaps (quick reversals of the scaling direction) than the current settings have.
    Flaps,
}

struct Descent<F> {
    knobs: Knobs,
    current: Score,
    replay: F,
    tried: HashMap<Vec<Setting>, Option<Score>>,
}

impl<F: Fn(&[Setting]) -> Option<Score>> Descent<F> {
    /// Optimizes one spec field at a time (coordinate descent). For each value that it tries, it also finds the best
    /// target values.
    fn descend(&mut self, goal: Goal, tick: impl Fn()) -> Option<Position> {
        let start = self.knobs.start();
        let mut best = self.with_best_target(start.clone(), goal);
        for knob in (0..self.knobs.count()).cycle().take(ROUNDS * self.knobs.count()) {
            let from = best.as_ref().map_or(&start, |(position, _)| position).clone();
            for position in self.knobs.turned(&from, knob) {
                let found = self.with_best_target(position, goal);
                // Accept a change only if it saves at least 0.05%.
                if found
                    .as_ref()
                    .is_some_and(|(_, cost)| best.as_ref().is_none_or(|(_, best)| *cost < best * 0.9995))
                {
                    best = found;
                }
            }
            tick();
        }
        best.filter(|(_, cost)| *cost < self.current.pod_hours)
            .map(|(position, _)| position)
    }

    /// Returns `position` with the highest target values that meet the goal, and its cost. Assumes that higher target
    /// values cost less, but cause more time with too few replicas.
    fn with_best_target(&mut self, mut position: Position, goal: Goal) -> Option<(Position, f64)> {
        if goal.keeps == Keeps::Targets {
            return self.cost(&position, goal).map(|cost| (position, cost));
        }
        let (mut fits, mut fails) = (*Knobs::PERCENT.start() - 1, *Knobs::PERCENT.end() + 1);
        let (mut stride, mut best) = (1, None::<(Position, f64)>);
        while fails - fits > 1 {
            let cost = self.cost(&position, goal);
            let percent = position.percent;
            if let Some(cost) = cost {
                // Accept a higher target value only if it costs less. It changes nothing while `minReplicas` determines
                // the replica count.
                if best.as_ref().is_none_or(|(_, best)| cost < *best) {
                    best = Some((position.clone(), cost));
                }
                fits = percent;
            } else {
                fails = percent;
            }
            let middle = i32::midpoint(fits, fails);
            position.percent = if cost.is_some() {
                middle.min(percent + stride)
            } else {
                middle.max(percent - stride)
            };
            stride *= 2;
        }
        best
    }

    /// Returns the pod-hours that these settings cost. Returns `None` if they miss the goal, or if their total shortage
    /// of replicas, in pod-minutes, exceeds that of the current settings.
    fn cost(&mut self, position: &Position, goal: Goal) -> Option<f64> {
        let tried = self.tried.entry(self.knobs.settings(position));
        let score = (*tried.or_insert_with_key(|settings| (self.replay)(settings)))?;
        let fits = score.short_minutes <= self.current.short_minutes * goal.short
            && (goal.keeps != Keeps::Flaps || score.flaps <= self.current.flaps)
            && score.short_pod_minutes <= self.current.short_pod_minutes;
        fits.then_some(score.pod_hours)
    }
}
