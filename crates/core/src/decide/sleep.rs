//! The last replica: it goes while there is no work, and the next one comes with the first (R25).
//!
//! Everything else decides between 1 and the maximum. Only metrics that have a value without pods have a say here.

use jiff::Timestamp;

use super::Pipeline;
use crate::decision::{Basis, MetricStep, Part, Proposal, Rescale};
use crate::history::{LastReplica, Sleep};
use crate::policy::Source;
use crate::ratio::Ratio;
use crate::{Decision, Direction, Limit, LimitCause, MetricPolicy, Quantity, RateUnit, Replicas, SelectPolicy, Target};

const ONE: Replicas = Replicas::new(1);

/// What a metric says of the work there is. Of several the last in this order counts.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Work {
    None,
    /// One poll that fails now and then must not keep a target awake for ever.
    BrieflyUnknown,
    /// None that this metric knows of, but the user says that its absence or its 0 proves nothing.
    MayBeAbsent(String),
    Unknown,
    Some,
}

impl Pipeline<'_> {
    /// Whether 0 replicas are nobody's pause: so it is remembered, or nothing is and 0 is the minimum.
    pub(super) fn finds_it_asleep(&self) -> bool {
        let is_new = self.history.last_replicas.is_none();
        self.history.sleep.is_asleep() || is_new && self.policy.bounds.sleeps_after().is_some()
    }

    /// No window, cooldown or tolerance holds the first replicas, and a reading needs no probe: to be awake for nothing costs little.
    pub(super) fn wake(mut self) -> Decision {
        self.history.sleep = Sleep::beginning(self.history.sleep.since.unwrap_or(self.now));
        let lowest = self.policy.bounds.lowest();
        if lowest > Replicas::ZERO {
            self.trail.corrected = Some(Rescale {
                from: self.current,
                to: lowest,
            });
            return self.finish(lowest);
        }
        let wanted = self.read_and_merge().proposal.unwrap_or(Replicas::ZERO);
        if wanted == Replicas::ZERO {
            return self.finish(wanted);
        }
        self.history
            .shrink
            .record(wanted, self.now, self.policy.scale_down.window);
        let bounded = self.bound(wanted);
        let first = self.first_step(bounded);
        self.finish(first)
    }

    /// The policies in pods hold from 0 as well; percent of nothing say nothing, and one replica always comes.
    fn first_step(&mut self, wanted: Replicas) -> Replicas {
        let rules = &self.policy.scale_up;
        let pods = rules.policies.iter().filter(|policy| policy.unit == RateUnit::Pods);
        let pods = pods.map(|policy| Replicas::new(policy.value));
        let most = match rules.select {
            SelectPolicy::Max => pods.max(),
            SelectPolicy::Min => pods.min(),
            SelectPolicy::Disabled => None,
        };
        self.limited(Limit {
            wanted,
            allowed: wanted.min(most.unwrap_or(ONE)),
            cause: LimitCause::Rate {
                direction: Direction::Up,
            },
            until: None,
        })
    }

    /// Notes since when there has been no work. Returns whether that is long enough.
    pub(super) fn note_idleness(&mut self) -> bool {
        let known = std::mem::take(&mut self.history.sleep).idle_since;
        let Some(after) = self.policy.bounds.sleeps_after() else {
            return false;
        };
        let steps = self.policy.metrics.iter().zip(&self.trail.metrics);
        let work = steps.filter_map(|(metric, step)| self.work(metric, step)).max();
        let sleep = &mut self.history.sleep;
        match work {
            Some(Work::None) => {
                let since = *sleep.idle_since.insert(known.unwrap_or(self.now));
                let until = since.saturating_add(after.duration()).unwrap_or(Timestamp::MAX);
                if self.now >= until {
                    return true;
                }
                sleep.last_replica = Some(LastReplica::StaysUntil(until));
            }
            Some(Work::BrieflyUnknown) => sleep.idle_since = known,
            Some(Work::MayBeAbsent(metric)) => sleep.last_replica = Some(LastReplica::MayBeAbsent(metric)),
            Some(Work::Unknown | Work::Some) | None => {}
        }
        false
    }

    /// Nothing of a metric of pods.
    fn work(&self, metric: &MetricPolicy, step: &MetricStep) -> Option<Work> {
        let Some(target) = metric.target else {
            return Some(Work::Unknown);
        };
        let (above, load) = (target.activation()?, step.reading.value().unwrap_or_default());
        let estimated_since = self.history.estimated_since.get(&metric.name).copied();
        Some(match step.blocks_since().or(estimated_since) {
            _ if load > above || self.is_infinite(metric) => Work::Some,
            Some(since) if since > self.long_ago() => Work::BrieflyUnknown,
            Some(_) => Work::Unknown,
            None if step.part == Part::Ignored || target.distrusts_zero() && load <= Quantity::ZERO => {
                Work::MayBeAbsent(metric.name.clone())
            }
            None => Work::None,
        })
    }

    /// Whether a metric would tell of work without pods. An adapter's does by its kind; of a query a probe has to show it.
    pub(super) fn would_wake(&self) -> Option<bool> {
        let mut targets = self.policy.metrics.iter().filter_map(|metric| metric.target);
        let by_kind = targets.any(|target| target.activation().is_some() && target.source() == Source::Adapter);
        by_kind.then_some(true).or(self.details.would_wake)
    }

    /// No replica is wanted, whatever metrics of pods ask for; unless nothing would bring one back. Several stay until the
    /// window has forgotten the work.
    pub(super) fn fall_asleep(&mut self, stable: Replicas) -> Replicas {
        if self.would_wake() != Some(true) {
            self.history.sleep.last_replica = Some(LastReplica::NothingWakes);
            return stable;
        }
        let is_in_the_window = |since| self.now.duration_since(since) < self.policy.scale_down.window.duration();
        if stable > ONE && self.history.sleep.idle_since.is_some_and(is_in_the_window) {
            return stable;
        }
        self.trail.limits.clear();
        self.history.sleep.last_replica = Some(LastReplica::Goes);
        Replicas::ZERO
    }
}

/// What a metric asks for while there are no pods: `ceil(load / target)`, whatever the kind of the target.
pub(super) fn propose_from_zero(target: Target, load: Quantity) -> Proposal {
    let ratio = Ratio::new(load.or_zero_if_negative(), target.amount());
    let (replicas, basis) = if target.activation().is_some_and(|above| load > above) {
        (ratio.times_ceil(ONE), Basis::AboveTarget)
    } else {
        (Replicas::ZERO, Basis::BelowTarget)
    };
    Proposal {
        replicas,
        ratio,
        compared: load,
        basis,
    }
}

/// There is work, and only a first replica can show how much.
pub(super) fn propose_one(target: Target) -> Proposal {
    Proposal {
        replicas: ONE,
        basis: Basis::AboveTarget,
        ..propose_from_zero(target, Quantity::ZERO)
    }
}
