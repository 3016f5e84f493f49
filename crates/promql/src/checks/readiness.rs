//! Records a target's Ready replicas at each evaluation, for the rules that need their past (R2, R8, R25). The operator
//! and the scenarios both call this code.

use autoscaler_core::history::Readiness;
use autoscaler_core::{Policy, Replicas, Rollout, TargetKind};
use jiff::{SignedDuration, Timestamp};

use super::{ProbeContext, ReadinessLoss};

/// The Ready replicas of a target at one evaluation.
#[derive(Debug, Clone, Copy)]
pub struct ReadinessObservation<'a> {
    /// The target's `status.readyReplicas`, if it has that field.
    pub ready: Option<Replicas>,
    /// The target's `spec.replicas`.
    pub replicas: Replicas,
    /// The revision of the pod template, if the target's kind has one.
    pub template: Option<&'a str>,
    /// The rollout, if any.
    pub rollout: Option<Rollout>,
    /// The time of the evaluation.
    pub now: Timestamp,
}

impl ReadinessObservation<'_> {
    /// Updates both states, or resets one that no metric needs. `queries` has the settings and the lookback of each
    /// query.
    ///
    /// Returns whether the status must store `readiness`. If it always did, every pod that becomes Ready would cause a
    /// status write.
    pub fn record(
        self,
        readiness: &mut Readiness,
        loss: &mut ReadinessLoss,
        policy: &Policy,
        queries: &[(&ProbeContext, SignedDuration)],
    ) -> bool {
        let Self { replicas, now, .. } = self;
        let mut targets = policy.metrics.iter().filter_map(|metric| metric.target);
        let has_value_target = targets.any(|target| target.kind() == TargetKind::Value);
        let has_checks = queries.iter().any(|(context, _)| context.is_checked);
        match (self.template, self.ready) {
            (Some(template), Some(ready)) if has_value_target || has_checks => {
                readiness.observe(template, ready, replicas, now);
            }
            _ => *readiness = Readiness::default(),
        }

        let locking = queries.iter().filter(|(it, _)| it.is_checked && it.can_estimate);
        let look_back = locking.map(|(_, look_back)| *look_back).max();
        if look_back.is_some() || has_value_target || policy.bounds.sleeps_after().is_some() {
            let is_in_rollout = self.rollout.is_some_and(|rollout| rollout.is_in_progress(now));
            loss.observe(self.ready, replicas, is_in_rollout, look_back, now);
        } else {
            *loss = ReadinessLoss::default();
        }

        let mut look_backs = queries.iter().map(|(_, look_back)| *look_back);
        has_value_target || look_backs.any(|within| readiness.turned_unready(within, now).is_some())
    }
}
