//! Computes the replica count that one metric recommends (R6 to R9).

use std::cmp::Ordering;

use super::{Metric, Pipeline};
use crate::decision::{Basis, MetricStep, Proposal};
use crate::finding::Effect;
use crate::ratio::{Ratio, desired_replicas};
use crate::{Cause, Direction, Evidence, MetricPolicy, Quantity, Reading, Replicas, Target, TargetKind};

impl Pipeline<'_> {
    /// Returns the proposal for a reading with a value.
    ///
    /// If a probe has corrected the value (R2, R2a), there are two candidate values. The smaller counts for scaling up,
    /// and the larger for scaling down.
    pub(super) fn propose_for(
        &self,
        metric: Metric<'_>,
        target: Target,
        load: Quantity,
        reading: &Reading,
    ) -> Proposal {
        let all = self.propose(metric, target, load);
        let Reading::Fresh {
            evidence: Evidence::Lingering { living },
            ..
        } = reading
        else {
            return all;
        };
        let living = self.propose(metric, target, *living);
        let direction = |proposal: &Proposal| Direction::between(self.current, proposal.replicas);
        match (direction(&all), direction(&living)) {
            (_, None) => living,
            (None, Some(_)) => all,
            (Some(one), Some(other)) if one == other => {
                if one.nearer(all.replicas, living.replicas) == all.replicas {
                    all
                } else {
                    living
                }
            }
            // One value is above the target value and the other is below it, so keep the current count.
            (Some(_), Some(_)) => Proposal {
                replicas: self.current,
                basis: Basis::WithinTolerance,
                ..living
            },
        }
    }

    /// Returns whether a cause is a correction (R2, R2a) that leaves the metric's proposal unchanged.
    pub(super) fn is_ineffective_correction(&self, cause: &Cause, metric: Metric<'_>, step: &MetricStep) -> bool {
        let (Some(target), Some(proposal), Some(load)) =
            (step.target, step.proposal, metric.policy.load(&step.reading))
        else {
            return false;
        };
        let Effect::Corrects { before, after } = cause.effect() else {
            // A double count only raises the result, so its failed check matters only for a scale-up.
            return matches!(cause, Cause::CorrectionFailed(_)) && proposal.replicas <= self.current;
        };
        let replicas = |load| self.propose(metric, target, load).replicas;
        // The numbers in a queue's findings are those of one query, and not slots.
        if let Some(queue) = metric.queue {
            return replicas(queue.uncorrected_slots) == proposal.replicas;
        }
        // Either the proposal does not use the corrected value, or only another correction has changed it.
        replicas(before) == proposal.replicas || replicas(before) == replicas(after.unwrap_or(load))
    }

    /// Returns the proposal for `load`.
    ///
    /// - `averageValue` (R7) gives `ceil(total / target)`. It ignores the number of Ready pods, so that failing pods do
    ///   not cause a scale-down.
    /// - `value` (R8) multiplies the ratio by the Ready replicas to scale up. Otherwise every evaluation would multiply
    ///   the count again while pods start. To scale down, it multiplies by the replicas that have started.
    pub(super) fn propose(&self, metric: Metric<'_>, target: Target, load: Quantity) -> Proposal {
        let load = load.or_zero_if_negative();
        let total = Ratio::new(load, target.amount());
        let (ratio, compared) = match target.kind() {
            TargetKind::Value => (total, load),
            // Utilization is normally computed per pod. A single value is treated like an `averageValue` total.
            TargetKind::AverageValue | TargetKind::Utilization => {
                (total.per(self.current), load.shared_by(self.current))
            }
        };
        let down = self.policy.scale_down.tolerance;
        let mut up = self.policy.scale_up.tolerance;
        if metric
            .queue
            .is_some_and(|queue| queue.is_blocked() && !queue.policy.has_own_tolerance)
        {
            up = Quantity::ZERO;
        }
        let (replicas, basis) = if ratio.is_within(down, up) {
            (self.current, Basis::WithinTolerance)
        } else {
            match (ratio.cmp_one(), target.kind()) {
                (Ordering::Equal, _) => (self.current, Basis::WithinTolerance),
                (Ordering::Less, TargetKind::Value) => (ratio.times_ceil(self.started_replicas()), Basis::BelowTarget),
                (Ordering::Greater, TargetKind::Value) => self.scale_up_by_ratio(metric.policy, ratio),
                (Ordering::Less, TargetKind::AverageValue | TargetKind::Utilization) => {
                    (desired_replicas(load, target.amount()), Basis::BelowTarget)
                }
                (Ordering::Greater, TargetKind::AverageValue | TargetKind::Utilization) => {
                    (desired_replicas(load, target.amount()), Basis::AboveTarget)
                }
            }
        };
        let proposal = Proposal {
            replicas: self.in_direction(replicas, ratio),
            ratio,
            compared,
            basis,
        };
        self.for_survivors(proposal, up)
    }

    /// Lowers a proposal to the members that remain after a leave, unless those would scale up (M5). `tolerance` is that
    /// of a scale-up.
    pub(super) fn for_survivors(&self, proposal: Proposal, tolerance: Quantity) -> Proposal {
        let Some(remaining) = self.observation.leaver.as_ref().map(|it| it.remaining) else {
            return proposal;
        };
        let ratio = proposal.ratio.times(self.current).per(remaining);
        if remaining >= self.current.min(proposal.replicas) || !ratio.is_within(Quantity::from_units(1), tolerance) {
            return proposal;
        }
        Proposal {
            replicas: remaining,
            basis: Basis::BelowTarget,
            ..proposal
        }
    }

    /// Returns the replicas that are Ready or have been. If none is known to have been Ready, all count. All also count
    /// until the progress deadline of a scale-up, because a starting pod may report 0 and lower a mean.
    pub(super) fn started_replicas(&self) -> Replicas {
        let Some(startup) = self.observation.startup else {
            return self.current;
        };
        let may_be_starting = self
            .history
            .changes
            .have_replicas_come(startup.progress_deadline, self.now);
        if startup.started == Replicas::ZERO || may_be_starting {
            return self.current;
        }
        startup.started.min(self.current)
    }

    /// Returns the scale-up proposal for a target value of type `value`. It is the ratio times the Ready replicas, plus
    /// the replicas that have stayed unready.
    fn scale_up_by_ratio(&self, metric: &MetricPolicy, ratio: Ratio) -> (Replicas, Basis) {
        match self.observation.ready {
            // Pods beyond `spec.replicas` are the temporary surge pods of a rollout, so they do not count as capacity
            // (R18).
            Some(ready) => {
                let ready = ready.min(self.current);
                let lost = self.history.readiness.lost(self.settling_time(metric), self.now);
                let proposal = if ready == Replicas::ZERO {
                    ratio.times_ceil(lost)
                } else {
                    Replicas::saturating(ratio.times_ceil(ready).as_i128() + lost.as_i128())
                };
                let basis = if proposal > self.current {
                    Basis::AboveTarget
                } else {
                    Basis::AwaitsReplicas
                };
                (proposal, basis)
            }
            None if self.last_scale_up_settles_at(metric).is_some() => (self.current, Basis::AwaitsReplicas),
            None => (ratio.times_ceil(self.current), Basis::AboveTarget),
        }
    }

    /// Clamps the proposal to the direction of the load (R9). Load above the target value never scales down, and load
    /// below it never scales up.
    fn in_direction(&self, proposal: Replicas, ratio: Ratio) -> Replicas {
        match ratio.cmp_one() {
            Ordering::Greater => proposal.max(self.current),
            Ordering::Less => proposal.min(self.current),
            Ordering::Equal => self.current,
        }
    }
}
