//! The lock for unready replicas (R2). While fewer than half of the running pods were Ready within a query's lookback,
//! the target does not scale down. After any other loss, it does only if the fewest that were Ready would be too many as
//! well: those pods had spare capacity, so they turned no request away.
//!
//! New pods and an unfinished rollout (R18) also limit a scale-down. Only an outage enters the stabilization window.
//! A plain wait after each rollout would miss node drains and Argo Rollouts.
//!
//! The share of unready pods defines an outage, and not the duration alone, because a healthy pod can take minutes to
//! start.

use std::cmp::Reverse;

use super::Pipeline;
use super::estimate::Estimate;
use super::read::Merged;
use crate::decision::{Asked, MetricStep, Rescale};
use crate::finding::{Effect, Unready};
use crate::ratio::Ratio;
use crate::{Cause, Finding, Quantity, Replicas, TargetKind};

/// The effect of the strictest finding about unready or new pods.
pub(super) struct UnreadyLock {
    /// The fewest replicas that the pods allow.
    pub(super) floor: Replicas,
    /// The position of the metric that has the finding.
    pub(super) metric: usize,
    pub(super) finding: Finding,
    /// Whether the finding also explains why pods of its metric lack data.
    pub(super) explains_missing_pods: bool,
}

impl Pipeline<'_> {
    /// Returns the lock, if unready or new pods limit a scale-down or are a fault.
    pub(super) fn unready_lock(&self, merged: &Merged, estimate: &Estimate) -> Option<UnreadyLock> {
        let proposal = merged.proposal.unwrap_or(self.current);
        let rollout = self.unfinished_rollout();
        let steps = self.trail.metrics.iter().enumerate();
        let found = steps.flat_map(|(metric, step)| step.findings.iter().map(move |it| (metric, &it.cause)));
        let candidates = rollout.iter().map(|(metric, cause)| (*metric, cause)).chain(found);
        let floors = candidates.filter_map(|(metric, cause)| {
            let floor = self.floor_of(cause, &self.trail.metrics[metric], proposal, estimate)?;
            Some((floor, metric, cause))
        });
        // Of equal floors, the first wins, so that an unfinished rollout is named.
        let (floor, metric, cause) = floors.min_by_key(|(floor, _, it)| Reverse((*floor, it.is_readiness_fault())))?;
        let is_fault = cause.is_readiness_fault();
        let mut lock = UnreadyLock {
            floor: Replicas::ZERO,
            metric,
            finding: Finding::new(cause.clone()),
            explains_missing_pods: false,
        };
        // While a metric is unusable, it is unknown whether the lock would apply. Stuck pods may be the cause.
        if !merged.may_scale_down {
            return is_fault.then_some(lock);
        }
        let (min, _) = self.observation.scheduled.effective_bounds(self.policy.bounds);
        // An outage is reported even if unready pods already count as fully loaded, as they do with `perPod` (R10).
        let is_outage = *cause == Cause::MostlyUnready { is_outage: true };
        if floor <= min || proposal > self.current || floor <= proposal.max(estimate.floor) && !is_outage {
            return None;
        }
        lock.floor = floor;
        lock.finding.limit = Some(Rescale {
            from: proposal,
            to: floor,
        });
        // Pods that crash or whose node is down also lack data. One finding is enough, unless that would hide a fault.
        lock.explains_missing_pods = estimate.is_brief || is_fault;
        Some(lock)
    }

    /// Records an outage until its lock has ended.
    pub(super) fn record_outage(&mut self, merged: &Merged) {
        let has = |is_outage| self.causes().any(|it| *it == Cause::MostlyUnready { is_outage });
        if has(true) {
            self.history.had_outage = true;
        } else if merged.may_scale_down && !has(false) {
            self.history.had_outage = false;
        }
    }

    /// Reports the unready replicas of a rollout that no longer blocks scaling down, for the metric that wins.
    fn unfinished_rollout(&self) -> Option<(usize, Cause)> {
        let Asked::Merged { winner, .. } = self.trail.asked else {
            return None;
        };
        let unready = self.current.saturating_sub(self.observation.ready?);
        if !self.observation.has_old_replica_set || self.is_rolling_out() || unready == Replicas::ZERO {
            return None;
        }
        let is_stuck = !self.observation.rollout.is_some_and(|it| it.is_in_progress(self.now));
        Some((winner, Cause::UnfinishedRollout { unready, is_stuck }))
    }

    /// Returns the fewest replicas that a cause allows, or `None` if it does not concern unready or new pods.
    fn floor_of(&self, cause: &Cause, step: &MetricStep, proposal: Replicas, estimate: &Estimate) -> Option<Replicas> {
        let Effect::Limits(pods) = cause.effect() else {
            return None;
        };
        let floor = match (pods, self.load_in_replicas(step)) {
            (Unready::Most, _) => self.current.get(),
            (Unready::Kept(count), _) => self.floor_with_unready(proposal, count),
            (Unready::Few(count), Some(load)) => {
                let fewest = self.current.saturating_sub(count);
                // The load that Ready pods do not report is not spare capacity.
                let unready = self.current.saturating_sub(self.observation.ready.unwrap_or_default());
                if estimate.floor.saturating_sub(unready) < fewest && self.are_too_many(fewest, load, proposal) {
                    self.floor_with_unready(proposal, self.kept_unready_replicas(step))
                } else {
                    self.current.get()
                }
            }
            (Unready::New { percent }, Some(load)) => {
                let measured = 100_u32.saturating_sub(percent).max(1);
                load.times_ceil(Replicas::new(100)).get().div_ceil(measured)
            }
            (Unready::Few(_) | Unready::New { .. }, None) => 0,
        };
        Some(Replicas::new(floor).min(self.current))
    }

    /// Returns the replicas that a metric's load needs, before rounding. With `perPod`, it is the load of all pods.
    fn load_in_replicas(&self, step: &MetricStep) -> Option<Ratio> {
        let target = step.target?;
        let mut load = step.reading.value().unwrap_or_default().or_zero_if_negative();
        if target.kind() == TargetKind::Value {
            load = Quantity::from_nanos(load.nanos().saturating_mul(self.started_replicas().as_i128()));
        }
        Some(Ratio::new(load, target.amount()))
    }

    /// Returns whether a target with only `replicas` would scale down as well, for this load or for the cap.
    fn are_too_many(&self, replicas: Replicas, load: Ratio, proposal: Replicas) -> bool {
        if self.trail.cap.is_some() && proposal < replicas {
            return true;
        }
        let (down, up) = (self.policy.scale_down.tolerance, self.policy.scale_up.tolerance);
        load.ceil() < replicas && !load.per(replicas).is_within(down, up)
    }

    /// Returns the count at which the Ready pods still meet the stabilized proposal, if `unready` pods stay too.
    fn floor_with_unready(&self, proposal: Replicas, unready: Replicas) -> u32 {
        if unready == Replicas::ZERO {
            return 0;
        }
        let held = self
            .history
            .shrink
            .highest(self.now, self.policy.scale_down.window, self.base);
        let stabilized = held.map_or(proposal, |(highest, _)| highest.max(proposal));
        stabilized.get().max(1).saturating_add(unready.get())
    }

    /// Returns the replicas that are unready now, if a scale-down may keep them and remove Ready ones instead. With
    /// `perPod`, the proposal already includes those that run.
    fn kept_unready_replicas(&self, step: &MetricStep) -> Replicas {
        let Some(startup) = self.observation.startup.filter(|it| !it.removes_unready_first) else {
            return Replicas::ZERO;
        };
        let unready = startup
            .started
            .saturating_sub(self.observation.ready.unwrap_or_default());
        match step.pods {
            Some(pods) => Replicas::saturating(pods.unready as i128).min(unready),
            None => unready,
        }
    }
}
