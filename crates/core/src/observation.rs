//! The observed state of a target and its metrics at one instant.

use jiff::{SignedDuration, Timestamp};

use crate::cap::Cap;
use crate::per_pod::Pod;
use crate::removal::RemovalInput;
use crate::schedule::{Scheduled, Schedules};
use crate::{History, Measured, Replicas, Rollout, Seconds, Standing, Startup};

/// Everything that a decision reads, apart from the policy and the history.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Observation {
    /// The value of `spec.replicas` in the target's scale subresource. All ratios are based on it.
    pub replicas: Replicas,
    /// The number of Ready replicas, if the target's kind reports it.
    pub ready: Option<Replicas>,
    /// How far the replicas have started. Without it, all are assumed to have.
    pub startup: Option<Startup>,
    /// Whether most pods have been failing for two minutes, and a query may lack their load (R2).
    pub has_outage: bool,
    /// The target's pods, if any metric is evaluated per pod.
    pub pods: Option<Vec<Pod>>,
    /// The state of the pods, with `spec.busyPods`. Only a decision to scale down needs it (R34).
    pub busy_pods: Option<RemovalInput>,
    /// The member that is leaving its cluster, if there is one (M5).
    pub leaver: Option<Leaver>,
    /// The name of the profile that `spec.membership` should have, if removing a pod without it would lose data (M25).
    pub missing_membership: Option<String>,
    /// The rollout in progress, if any. It blocks scaling down (R18).
    pub rollout: Option<Rollout>,
    /// The time since which each observation has found a rollout (R18).
    pub rollouts_since: Option<Timestamp>,
    /// Whether the target is a Deployment with pods of an older template, even if its rollout is stuck or paused (R18).
    pub has_old_replica_set: bool,
    /// The result of each metric of the policy, in its order. A queue has one result for each of its queries.
    pub metrics: Vec<Measured>,
    /// Whether a query could detect work while the target has no pods (R25), or `None` before the probe.
    pub would_wake: Option<bool>,
    /// The cap that `maxReplicasFrom` sets, if any (R35).
    pub cap: Option<Cap>,
    /// The state of the autoscaler's schedules (R32).
    pub scheduled: Scheduled,
    /// Whether it was a schedule that scaled the target to zero, if the target is asleep (R32).
    pub was_switched_off: bool,
    /// The difference between the operator's and the API server's clocks, if it exceeds the limit (R17).
    pub clock_skew: Option<SignedDuration>,
    /// Whether the user has asked for a pause whose end is not a time (R38).
    pub has_invalid_pause: bool,
    /// Whether the decision will be applied or only reported.
    pub standing: Standing,
}

/// A member that is leaving its cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leaver {
    /// The name of its pod.
    pub pod: String,
    /// The replica count when the leave has ended. It includes this pod if the leave is being aborted.
    pub remaining: Replicas,
}

impl Observation {
    /// Updates the state of the schedules for a decision at `now`.
    pub fn follow_schedules(&mut self, schedules: &Schedules, history: &History, now: Timestamp) {
        // A replay keeps its observation between decisions, and the lookup takes longer than a decision.
        if self.scheduled.changes_at().is_none_or(|at| at <= now) {
            self.scheduled = schedules.at(now);
        }
        let was_off = |since| schedules.at(since).is_off();
        self.was_switched_off = self.scheduled.may_be_restored(history) || history.sleep.since.is_some_and(was_off);
    }
}

/// Returns the allowed difference between the operator's and the API server's clocks (R17).
///
/// It is one interval, but at least five seconds, because the `Date` header has whole seconds and arrives with a delay.
pub fn allowed_skew(interval: Seconds) -> SignedDuration {
    interval.duration().max(SignedDuration::from_secs(5))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r17_allowed_clock_skew_is_one_interval_and_at_least_five_seconds() {
        assert_eq!(allowed_skew(Seconds::new(15)), SignedDuration::from_secs(15));
        assert_eq!(allowed_skew(Seconds::new(1)), SignedDuration::from_secs(5));
    }
}
