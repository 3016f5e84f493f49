//! Scales to zero while there is no work, and wakes the target when work arrives (R25).
//!
//! All other steps keep the count between 1 and the maximum. This step uses only the metrics that can be read while the
//! target has no pods, such as a queue length.

use jiff::Timestamp;

use super::{Metric, Pipeline};
use crate::decision::{Basis, MetricStep, Part, Proposal, Rescale};
use crate::history::{LastReplica, Sleep};
use crate::policy::Source;
use crate::ratio::Ratio;
use crate::schedule::BoundKind;
use crate::{Cause, Decision, Direction, Limit, LimitCause, Quantity, RateUnit, Replicas, SelectPolicy, Target};

const ONE: Replicas = Replicas::new(1);

/// What one metric shows about pending work. With several metrics, the variant that is listed last wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Work {
    None,
    /// The metric failed briefly. That delays a scale to zero, but does not restart its timer.
    BrieflyUnknown,
    /// The named metric is missing or 0, but the user's settings say that this does not prove idleness.
    MayBeAbsent(String),
    Unknown,
    Some,
}

impl Pipeline<'_> {
    /// Returns whether 0 replicas means that the target is asleep, and not paused. It is asleep if the history says so,
    /// or if the autoscaler is new and its minimum or a scheduled maximum is 0.
    pub(super) fn is_scaled_to_zero(&self) -> bool {
        let is_new = self.history.last_replicas.is_none();
        let may_sleep = self.policy.bounds.sleeps_after().is_some() || self.observation.scheduled.is_off();
        self.history.sleep.is_asleep()
            || is_new && may_sleep
            || self.observation.scheduled.may_be_restored(&self.history)
    }

    /// Decides for a target that is scaled to zero.
    ///
    /// No window, cooldown, tolerance or probe delays the first replicas, because waking needlessly costs little.
    pub(super) fn wake(mut self) -> Decision {
        self.history.sleep = Sleep::beginning(self.history.sleep.since.unwrap_or(self.now));
        let scheduled = &self.observation.scheduled;
        let bounds = self.policy.bounds;
        if scheduled.is_off() {
            self.forget_metrics();
            self.note_schedule(BoundKind::Maximum);
            return self.finish(Replicas::ZERO, None);
        }
        let (min, _) = scheduled.effective_bounds(bounds);
        if scheduled.minimum_replicas(bounds) == min {
            self.note_schedule(BoundKind::Minimum);
            return self.finish(min, None);
        }
        if bounds.lowest() > Replicas::ZERO {
            if min < bounds.min() {
                self.note_schedule(BoundKind::Maximum);
            }
            self.trail.corrected = Some(Rescale {
                from: self.current,
                to: min,
            });
            return self.finish(min, None);
        }
        // Work may wait unseen if the metrics have no series, or if a schedule has removed the last replica without the
        // wake check. So start one replica, and let the usual rule decide whether it can go.
        let is_due = self.causes().filter_map(Cause::wake_time).any(|at| at <= self.now);
        let least = Replicas::new((is_due || self.observation.was_switched_off).into());
        let wanted = self.read_and_merge().proposal.unwrap_or(Replicas::ZERO).max(least);
        if wanted == Replicas::ZERO {
            return self.finish(wanted, None);
        }
        self.history
            .shrink
            .record(wanted, self.now, self.policy.scale_down.window);
        let bounded = self.bound(wanted);
        let first = self.first_step(bounded);
        self.finish(first, None)
    }

    /// Limits the scale-up from zero to what the rate policies of type `Pods` allow. Without such a policy, the limit
    /// is one replica. Policies of type `Percent` do not apply.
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

    /// Updates the idle timer, and returns whether the target has been idle long enough to scale to zero.
    ///
    /// The timer starts again after a crash, a manual change, or two minutes without usable data (R14).
    pub(super) fn update_idle_timer(&mut self) -> bool {
        let known = std::mem::take(&mut self.history.sleep).idle_since;
        let scheduled = &self.observation.scheduled;
        let minimum = scheduled.minimum().or(scheduled.malformed_minimum.as_ref());
        let (Some(after), None) = (self.policy.bounds.sleeps_after(), minimum) else {
            return false;
        };
        let steps = self.metrics().zip(&self.trail.metrics);
        let work = steps.filter_map(|(metric, step)| self.work(metric, step)).max();
        let startup_deadline = self.startup_deadline();
        let sleep = &mut self.history.sleep;
        match work {
            Some(Work::None) => {
                let since = if let Some(deadline) = startup_deadline {
                    deadline
                } else {
                    *sleep.idle_since.insert(known.unwrap_or(self.now))
                };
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

    /// Returns the progress deadline of a woken target, while none of its pods has been Ready. The idle time begins
    /// only then, because otherwise a pod that starts slowly would never serve the work that woke it.
    fn startup_deadline(&self) -> Option<Timestamp> {
        let startup = self.observation.startup.filter(|it| it.started == Replicas::ZERO)?;
        let mut changes = self.history.changes.as_slice().iter();
        let woken = changes.rfind(|change| change.from == Replicas::ZERO)?.at;
        let deadline = woken.checked_add(startup.progress_deadline).ok()?;
        (self.now < deadline).then_some(deadline)
    }

    /// Returns what the metric shows about pending work, or `None` if the metric cannot be read without pods.
    fn work(&self, metric: Metric<'_>, step: &MetricStep) -> Option<Work> {
        let Some(target) = step.target else {
            return Some(Work::Unknown);
        };
        let above = target.activation()?;
        let load = step.reading.value().unwrap_or_default();
        let estimated_since = self.history.estimated_since.get(&step.metric).copied();
        let expects_work = step.forecast.is_some_and(|forecast| forecast.is_work(target));
        Some(match step.blocks_since().or(estimated_since) {
            _ if load > above || expects_work || metric.measured.is_infinite => Work::Some,
            Some(since) if self.is_brief(since) => Work::BrieflyUnknown,
            Some(_) => Work::Unknown,
            None if step.part == Part::Ignored || target.distrusts_zero() && load <= Quantity::ZERO => {
                Work::MayBeAbsent(step.metric.clone())
            }
            None => Work::None,
        })
    }

    /// Returns whether any metric could wake the target, or `None` if a probe must check that. A metric from a metrics
    /// adapter is assumed to be able to, without a probe.
    pub(super) fn would_wake(&self) -> Option<bool> {
        let mut targets = self.policy.metrics.iter().filter_map(|metric| metric.target);
        let by_kind = targets.any(|target| target.activation().is_some() && target.source() == Source::Adapter);
        by_kind.then_some(true).or(self.observation.would_wake)
    }

    /// Returns 0 replicas for an idle target, regardless of per-pod metrics.
    ///
    /// Returns `stable` instead if no metric could wake the target, or if the stabilization window still holds several
    /// replicas.
    pub(super) fn scale_to_zero(&mut self, stable: Replicas) -> Replicas {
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

/// Returns a metric's proposal at zero replicas. It is `ceil(load / target value)` for every type of target value.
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

/// Returns a proposal of one replica. It is used when a query returns +Inf, which shows work of unknown size.
pub(super) fn propose_one(target: Target) -> Proposal {
    Proposal {
        replicas: ONE,
        basis: Basis::AboveTarget,
        ..propose_from_zero(target, Quantity::ZERO)
    }
}
