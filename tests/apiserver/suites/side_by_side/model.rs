//! A compact model of the HPA, with a switch for each rule in which the operator differs.
//!
//! With all switches off, the model must match the real controller in every evaluation. With a switch on, it shows what
//! the HPA would do under that rule, which separates an intended difference from a bug. The model follows
//! `pkg/controller/podautoscaler/{horizontal,replica_calculator}.go` of Kubernetes 1.36. It uses nothing from the core
//! except the parsed policy.

mod limits;
mod per_pod;
mod proposal;

use autoscaler_core::Policy;
use jiff::{SignedDuration, Timestamp};

use crate::suites::side_by_side::case::Case;
use crate::suites::side_by_side::difference::{Difference, Differences};
use crate::suites::side_by_side::pods::Pods;
use crate::suites::side_by_side::record::Evaluation;

use limits::Event;
use proposal::Proposed;

/// The time below which a failure is brief.
const BRIEF: SignedDuration = SignedDuration::from_mins(2);

/// The modeled controller of one case.
#[derive(Debug, Clone)]
pub(crate) struct Model<'a> {
    case: &'a Case,
    policy: &'a Policy,
    differences: Differences,
    /// The recommendations in the scale-up window. `downs` has those of the scale-down window; the HPA keeps one list.
    ups: Vec<(i64, Timestamp)>,
    downs: Vec<(i64, Timestamp)>,
    events: Vec<Event>,
    /// The replica count after the last evaluation.
    known: Option<i64>,
    /// The time of the last scale-down or external replica change.
    removed: Option<Timestamp>,
    /// For each metric, the time since which it has blocked a scale-down.
    blocking: Vec<Option<Timestamp>>,
}

impl<'a> Model<'a> {
    pub(crate) const fn new(case: &'a Case, policy: &'a Policy, differences: Differences) -> Self {
        Self {
            case,
            policy,
            differences,
            ups: Vec::new(),
            downs: Vec::new(),
            events: Vec::new(),
            known: None,
            removed: None,
            blocking: Vec::new(),
        }
    }

    const fn has(&self, difference: Difference) -> bool {
        self.differences.has(difference)
    }

    /// Returns the replicas that the metrics recommend, or `None` if they cannot be read.
    pub(crate) fn proposal(&self, evaluation: &Evaluation, pods: &Pods) -> Option<i64> {
        match self.propose(evaluation, pods).0 {
            Proposed::Count { count, .. } => Some(count.max(0)),
            Proposed::Nothing(_) => None,
        }
    }

    /// Returns the model's decision, and then records the change that the real HPA made.
    pub(crate) fn decide(&mut self, evaluation: &Evaluation, pods: &Pods) -> i64 {
        let decided = self.evaluation(evaluation, pods);
        let (from, to) = (i64::from(evaluation.spec), i64::from(evaluation.result));
        if let Some(at) = evaluation.changed {
            if to < from {
                self.removed = Some(at);
            }
            self.store(Event {
                by: to - from,
                at,
                foreign: false,
                forgotten: false,
            });
        }
        self.known = Some(to);
        decided
    }

    fn evaluation(&mut self, evaluation: &Evaluation, pods: &Pods) -> i64 {
        let spec = i64::from(evaluation.spec);
        self.begin(spec, evaluation);
        let (min, max) = (i64::from(self.case.min), i64::from(self.case.max));
        let base = spec.clamp(min, max);
        if spec == 0 {
            return 0;
        }
        if spec != base && !self.has(Difference::CorrectedAndDecided) {
            return base;
        }
        let (proposed, fresh) = self.propose(evaluation, pods);
        if self.has(Difference::GapsAreRemembered) {
            self.fill_in(&fresh, evaluation.at);
        }
        let lasts = self.lasts(&fresh, evaluation.at);
        match proposed {
            Proposed::Nothing(readable) => {
                if self.has(Difference::GapsAreRemembered) && readable.is_some() {
                    self.ups.push((spec, evaluation.at));
                }
                if self.has(Difference::GapsAreRemembered) && lasts {
                    self.downs.push((spec, evaluation.at));
                } else if self.has(Difference::GapsAreRemembered) && fresh.contains(&None) {
                    self.extend_recommendation(readable, evaluation.at);
                }
                base
            }
            Proposed::Count { count, blocked } => {
                let is_forgiven = blocked && !lasts && count <= spec && self.has(Difference::GapsAreRemembered);
                let remembered = self.downs.len();
                let size = self.normalize(count.max(0), spec, base, evaluation.at);
                if is_forgiven {
                    self.downs.truncate(remembered);
                    self.extend_recommendation(Some(count), evaluation.at);
                }
                if self.has(Difference::WindowOfMeasuredPods)
                    && !blocked
                    && count <= spec
                    && let Some(measured) = self.by_measured_pods(evaluation, pods)
                {
                    self.downs[remembered].0 = measured.min(count);
                }
                if count < spec && self.lags(evaluation) {
                    size.max(base)
                } else {
                    size
                }
            }
        }
    }

    /// Raises the recommendations of a brief failure in the scale-up window to the metric's first count afterwards.
    fn fill_in(&mut self, fresh: &[Option<i64>], now: Timestamp) {
        for (since, count) in self.blocking.iter().zip(fresh) {
            if let (Some(since), Some(count)) = (*since, *count)
                && now.duration_since(since) < BRIEF
            {
                let is_single = now.duration_since(since) < self.policy.interval.duration() * 2;
                let count = if is_single {
                    fresh.iter().flatten().fold(count, |most, it| most.max(*it))
                } else {
                    count
                };
                for (recommended, _) in self.ups.iter_mut().filter(|(_, at)| *at >= since) {
                    *recommended = count.max(*recommended);
                }
            }
        }
    }

    /// Returns whether a metric has blocked scale-down for two minutes.
    fn lasts(&mut self, fresh: &[Option<i64>], now: Timestamp) -> bool {
        self.blocking.resize(fresh.len(), None);
        for (since, count) in self.blocking.iter_mut().zip(fresh) {
            *since = count.is_none().then(|| since.unwrap_or(now));
        }
        self.blocking
            .iter()
            .flatten()
            .any(|since| now.duration_since(*since) >= BRIEF)
    }

    /// Extends the previous recommendation across a brief metric failure. With `Runs`, extends the highest one of its
    /// run. The count of the `readable` metrics can raise it.
    fn extend_recommendation(&mut self, readable: Option<i64>, now: Timestamp) {
        let Some((last, at)) = self.downs.last().copied() else {
            return;
        };
        let run = self.policy.scale_down.window.duration() / 10;
        let is_in_run = |other: Timestamp| self.has(Difference::Runs) && at.duration_since(other) <= run;
        let in_run = self.downs.iter().filter(|(_, other)| is_in_run(*other));
        let highest = in_run.map(|(count, _)| *count).max();
        self.downs.push((highest.max(readable).unwrap_or(last), now));
    }

    /// Records the initial replica count and external replica changes.
    fn begin(&mut self, spec: i64, evaluation: &Evaluation) {
        let at = evaluation.at;
        if self.known.is_some_and(|known| known != spec) {
            self.removed = Some(at);
        }
        match self.known {
            None if self.has(Difference::OneSidedStart) => self.downs.push((spec, at)),
            None => {
                self.downs.push((spec, evaluation.began));
                self.ups.push((spec, evaluation.began));
            }
            Some(known) if known != spec && spec != 0 && self.has(Difference::ForeignChanges) => {
                self.downs.push((spec, at));
                self.events.push(Event {
                    by: spec - known,
                    at,
                    foreign: true,
                    forgotten: false,
                });
            }
            Some(_) => {}
        }
    }

    fn normalize(&mut self, wanted: i64, spec: i64, base: i64, at: Timestamp) -> i64 {
        let (min, max) = (i64::from(self.case.min), i64::from(self.case.max));
        if self.case.behavior.is_none() && !self.has(Difference::OnePath) {
            let stabilized = self.highest(at, true).map_or(wanted, |high| high.max(wanted));
            self.downs.push((wanted, at));
            return stabilized.clamp(min, max.min((2 * spec).max(4)));
        }
        let up = self.lowest(at).map_or(wanted, |low| low.min(wanted));
        let down = self.highest(at, false).map_or(wanted, |high| high.max(wanted));
        let stabilized = base.max(up).min(down);
        self.downs.push((wanted, at));
        self.ups.push((wanted, at));
        let limited = match stabilized.cmp(&base) {
            std::cmp::Ordering::Greater => stabilized.min(self.scale_up_limit(base, at).max(base)),
            std::cmp::Ordering::Less => stabilized.max(self.scale_down_limit(base, at).min(base)),
            std::cmp::Ordering::Equal => base,
        };
        limited.clamp(min, max)
    }

    fn lowest(&self, now: Timestamp) -> Option<i64> {
        let window = self.window(self.policy.scale_up.window.duration());
        let live = self.ups.iter().filter(|(_, at)| now.duration_since(*at) < window);
        live.map(|(count, _)| *count).min()
    }

    /// Returns the highest recommendation in the scale-down window. Without `behavior`, the HPA includes the window's
    /// end.
    fn highest(&self, now: Timestamp, inclusive: bool) -> Option<i64> {
        let window = self.window(self.policy.scale_down.window.duration());
        let is_live = |age: SignedDuration| age < window || (inclusive && age == window);
        let live = self.downs.iter().filter(|(_, at)| is_live(now.duration_since(*at)));
        live.map(|(count, _)| *count).max()
    }

    /// Returns the effective window. `Runs` adds a tenth, which is the upper bound; the core may add less.
    fn window(&self, window: SignedDuration) -> SignedDuration {
        if self.has(Difference::Runs) {
            window * 11 / 10
        } else {
            window
        }
    }
}

#[cfg(test)]
mod tests;
