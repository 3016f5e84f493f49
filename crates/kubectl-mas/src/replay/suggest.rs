//! The search for settings that cost less, with no more short minutes. It is given the first two thirds of the past only.

mod knobs;

use std::collections::HashMap;

pub(super) use self::knobs::Knobs;
use self::knobs::Position;
use super::score::Score;
use super::terminal::progress;

use crate::setting::Setting;

/// One search for each, until three have found something. The last is for short minutes that no setting shortens.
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

/// With more, one would pass the judgement by chance.
const MOST_FOUND: usize = 3;

/// How often each knob is turned, at most.
const ROUNDS: usize = 2;

/// Up to three that differ, and how many were tried. `replay` has no score for settings that cannot be followed.
pub(super) fn search(
    knobs: Knobs,
    today: Score,
    replay: impl Fn(&[Setting]) -> Option<Score>,
) -> (Vec<Vec<Setting>>, usize) {
    let mut search = Descent {
        knobs,
        today,
        replay,
        tried: HashMap::new(),
    };
    let bar = progress("trying settings", GOALS.len() * ROUNDS * search.knobs.count());
    let mut found = Vec::new();
    for goal in GOALS {
        if found.len() == MOST_FOUND {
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
    /// Of today's short minutes. Less than all: what is just as short as today here would be shorter in every other week.
    short: f64,
    keeps: Keeps,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Keeps {
    Nothing,
    /// Another target may only suit the levels at which the load has rested in these weeks.
    Targets,
    /// No more than today.
    Flaps,
}

struct Descent<F> {
    knobs: Knobs,
    today: Score,
    replay: F,
    tried: HashMap<Vec<Setting>, Option<Score>>,
}

impl<F: Fn(&[Setting]) -> Option<Score>> Descent<F> {
    /// One knob after the other, each with the target that is best for it.
    fn descend(&mut self, goal: Goal, tick: impl Fn()) -> Option<Position> {
        let start = self.knobs.start();
        let mut best = self.with_best_target(start.clone(), goal);
        for knob in (0..self.knobs.count()).cycle().take(ROUNDS * self.knobs.count()) {
            let from = best.as_ref().map_or(&start, |(position, _)| position).clone();
            for position in self.knobs.turned(&from, knob) {
                let found = self.with_best_target(position, goal);
                // A knob is worth turning for a twentieth of a percent.
                if found
                    .as_ref()
                    .is_some_and(|(_, cost)| best.as_ref().is_none_or(|(_, best)| *cost < best * 0.9995))
                {
                    best = found;
                }
            }
            tick();
        }
        best.filter(|(_, cost)| *cost < self.today.pod_hours)
            .map(|(position, _)| position)
    }

    /// The highest target that is not too short, and what it costs. A higher one is taken to be shorter and cheaper.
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
                // Where the minimum decides, another target would be a change for nothing.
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

    /// None if it misses the goal, or lacks more pod-minutes than today.
    fn cost(&mut self, position: &Position, goal: Goal) -> Option<f64> {
        let tried = self.tried.entry(self.knobs.settings(position));
        let score = (*tried.or_insert_with_key(|settings| (self.replay)(settings)))?;
        let fits = score.short_minutes <= self.today.short_minutes * goal.short
            && (goal.keeps != Keeps::Flaps || score.flaps <= self.today.flaps)
            && score.short_pod_minutes <= self.today.short_pod_minutes;
        fits.then_some(score.pod_hours)
    }
}
