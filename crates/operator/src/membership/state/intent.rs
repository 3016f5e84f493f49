//! Turns the last scaling decision into the goal for membership operations.
//!
//! Cooldowns and rate limits apply only when a goal is set. They are ignored during an operation, and between two
//! operations toward the same goal. They have already allowed the whole change, so they must not delay each member
//! again (M20).

use autoscaler_api::SpecError;
use autoscaler_api::conditions::reason;
use autoscaler_core::membership::{Idle, Sizes, Stop, Wish, Work};
use autoscaler_core::{Decision, Direction, Limit, LimitCause, Replicas, Seconds, Target};
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;

use super::MembershipState;
use crate::api_server::snapshot::Snapshot;

/// The result of the last evaluation, as input for membership checks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Intent {
    version: Version,
    /// The decided replica counts. `None` if the evaluation made no decision.
    counts: Option<DesiredReplicas>,
    /// The replicas that the metrics recommend, before windows and rate limits. `None` if no metric is usable.
    recommended: Option<Replicas>,
    /// Whether all metrics are Fresh. Otherwise the load needs at least the recommended replicas, and maybe more.
    is_complete: bool,
    /// The reason, if any, why no operation may start. It also aborts an operation that has not committed.
    stop: Option<Stop>,
    /// `minReplicas` and `maxReplicas` with the active schedules applied (R32), if the spec can be read.
    pub(crate) bounds: Option<(Replicas, Replicas)>,
    /// The scale-down cooldown.
    pub(crate) cooldown: Seconds,
    /// Whether a metric is CPU or memory, which moving clients raises (M5).
    pub(crate) uses_resources: bool,
}

/// The parts of an autoscaler whose change makes an evaluation obsolete. An annotation does not change the generation.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Version {
    generation: i64,
    terminating: bool,
    paused_until: Option<Timestamp>,
}

/// The desired replica counts of one decision. `at` is the replica count when the decision was made. It is needed
/// because a decision to stay at 3 must not remove a fourth member that has joined since (M20).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct DesiredReplicas {
    at: Replicas,
    /// The desired replicas after all limits.
    desired: Replicas,
    /// The desired replicas before the rate limit.
    at_any_rate: Replicas,
    /// The desired replicas without cooldowns, rate limits and tolerance.
    free: Replicas,
}

impl Intent {
    /// Creates the result of an evaluation that made no decision. No operation begins, and one in progress continues.
    pub(crate) fn undecided(snapshot: &Snapshot, spec: &Result<CompiledSpec, SpecError>, now: Timestamp) -> Self {
        let spec = spec.as_ref().ok();
        Self {
            version: version(snapshot),
            counts: None,
            recommended: None,
            is_complete: false,
            stop: stop(snapshot),
            bounds: spec.map(|spec| spec.scheduled(now).effective_bounds(spec.policy.bounds)),
            cooldown: spec.map_or(Seconds::ZERO, |spec| spec.policy.cooldown.down),
            uses_resources: spec.is_some_and(|spec| {
                let mut targets = spec.policy.metrics.iter().filter_map(|metric| metric.target);
                targets.any(Target::is_of_resource)
            }),
        }
    }

    /// Adds a decision. `free` is the same decision without cooldowns, rate limits and tolerance, if one was made.
    pub(crate) fn decided(self, decision: &Decision, free: Option<&Decision>) -> Self {
        let free = free.unwrap_or(decision);
        let is_rate = |limit: &&Limit| matches!(limit.cause, LimitCause::Rate { .. });
        let shortened = decision.limits().find(is_rate);
        Self {
            counts: Some(DesiredReplicas {
                at: decision.current,
                desired: decision.desired,
                at_any_rate: shortened.map_or(decision.desired, |limit| limit.wanted),
                free: free.desired,
            }),
            recommended: recommended(free).map(|count| self.bounds.map_or(count, |(min, max)| count.clamp(min, max))),
            is_complete: free.metrics().all(|step| step.blocks_since().is_none()),
            ..self
        }
    }

    /// Records that the evaluation made no decision. `reason` is the reason that the status condition gives.
    pub(crate) fn blocked(self, reason: &str) -> Self {
        match reason {
            reason::PAUSED => self.stopped_by(Stop::NotActive),
            reason::TARGET_CONFLICT | reason::TARGET_MANAGED | reason::CONTENDED => self.stopped_by(Stop::Contended),
            // Other causes may be gone by the next evaluation, so an operation in progress continues.
            _ => self,
        }
    }

    pub(crate) fn stopped_by(self, stop: Stop) -> Self {
        Self {
            stop: self.stop.or(Some(stop)),
            ..self
        }
    }

    /// Creates an intent for tests: with `at` replicas, Fresh metrics recommend `desired`.
    #[cfg(test)]
    pub(crate) fn for_test(
        snapshot: &Snapshot,
        (at, desired): (Replicas, Replicas),
        bounds: (Replicas, Replicas),
        cooldown: Seconds,
    ) -> Self {
        Self {
            version: version(snapshot),
            counts: Some(DesiredReplicas {
                at,
                desired,
                at_any_rate: desired,
                free: desired,
            }),
            recommended: Some(desired),
            is_complete: true,
            stop: None,
            bounds: Some(bounds),
            cooldown,
            uses_resources: false,
        }
    }

    /// Returns whether the autoscaler has not been edited, paused or deleted since the evaluation. Otherwise the
    /// evaluation's result may be obsolete.
    pub(crate) fn is_current(&self, snapshot: &Snapshot) -> bool {
        self.version == version(snapshot)
    }

    /// Returns whether a new operation may begin.
    pub(crate) fn may_begin(&self) -> bool {
        self.counts.is_some() && self.stop.is_none()
    }

    /// Returns whether there is a reason to stop, such as a pause, a deletion or a conflicting autoscaler.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.is_some()
    }

    /// Returns whether the metrics or a minimum call for more than this replica count, apart from any window.
    pub(crate) fn needs_more_than(&self, replicas: Replicas) -> bool {
        self.recommended > Some(replicas) || self.bounds.is_some_and(|(min, _)| min > replicas)
    }

    /// Returns the reason why no operation begins.
    pub(crate) fn idle(&self) -> Idle {
        self.stop.map_or(Idle::AtGoal, Idle::Stop)
    }

    /// Returns the desired replicas while no operation is in progress. `goal` is the unreached goal of earlier
    /// operations.
    pub(crate) fn desired(&self, replicas: Replicas, goal: Option<Replicas>) -> Replicas {
        let Some(DesiredReplicas { at, desired, free, .. }) = self.counts else {
            return replicas;
        };
        let desired = if at == replicas { desired } else { replicas };
        let Some((goal, direction)) = goal.and_then(|goal| Some((goal, Direction::between(replicas, goal)?))) else {
            return desired;
        };
        if let Some(recommended) = self.recommended
            && self.is_complete
            && Direction::between(replicas, recommended) != Some(direction)
        {
            return desired; // The metrics no longer recommend this direction.
        }
        match Direction::between(replicas, free) {
            // Go no further than the goal, because cooldowns and rate limits have allowed only that much.
            Some(towards) if towards == direction => direction.nearer(goal, free),
            // A stabilization window or another limit holds the count, or the direction has reversed.
            Some(_) | None => desired,
        }
    }

    /// Builds the state machine's [`Wish`] for one membership check.
    pub(crate) fn wish(
        &self,
        snapshot: &Snapshot,
        membership: &MembershipState,
        replicas: Replicas,
        sizes: &Sizes,
    ) -> Wish {
        let operation = membership.current.get();
        let (floor, ceiling) = self.bounds.unzip();
        let floor = floor
            .or(operation.map(|operation| operation.floor))
            .unwrap_or(Replicas::new(1));
        let ceiling = ceiling.unwrap_or(operation.map_or(replicas, |operation| operation.to.max(replicas)));
        let in_progress = operation.filter(|operation| operation.work != Work::Forget);
        let desired = match (in_progress, self.counts) {
            (Some(_), Some(counts)) => counts.free,
            // Use `goal`, not `to`. They differ if the operator found a member already leaving and took over its leave,
            // which does not mean that a scale-down is desired.
            (Some(operation), None) => operation.goal,
            // Use the same rule as when an operation begins.
            (None, _) => self.desired(replicas, membership.past.goal),
        };
        let limited = self.counts.filter(|counts| counts.desired == desired);
        // An incomplete result can show that the load has returned, but not that it has fallen (M5).
        let members = self
            .recommended
            .map(|count| sizes.fit(count, floor, ceiling).unwrap_or(count));
        let needs_member = in_progress
            .is_some_and(|operation| matches!(operation.work, Work::Leave(_)) && members > Some(operation.to));
        let requests = &snapshot.requests;
        Wish {
            desired,
            at_any_rate: limited.map_or(desired, |counts| counts.at_any_rate),
            asked: if self.is_complete || needs_member {
                self.recommended
            } else {
                None
            },
            is_new: membership.evaluation.is_new,
            floor,
            ceiling,
            stop: self.stop,
            abort: requests.abort.clone(),
            is_called_off: requests.abort.is_some() && requests.abort == membership.past.last_id,
            forget: membership.past.to_forget(&requests.forget),
            unrepaired: membership.past.unrepaired.clone(),
        }
    }

    /// Marks that the profile has changed since the operation began (M9).
    pub(crate) fn and_profile_changed(self) -> Self {
        self.stopped_by(Stop::ProfileChanged)
    }
}

fn version(snapshot: &Snapshot) -> Version {
    Version {
        generation: snapshot.generation,
        terminating: snapshot.is_terminating(),
        paused_until: snapshot.requests.paused_until.clone().and_then(Result::ok),
    }
}

/// Returns the reason to stop operations if the autoscaler is being deleted, or `spec.membership` was removed.
fn stop(snapshot: &Snapshot) -> Option<Stop> {
    if snapshot.is_terminating() {
        return Some(Stop::Deleted);
    }
    let spec = snapshot.spec()?;
    spec.membership.is_none().then_some(Stop::MembershipRemoved)
}

/// Returns the replicas that the usable metrics recommend, or else the fallback's minimum. A recommendation in a
/// direction that the spec disables does not count.
fn recommended(free: &Decision) -> Option<Replicas> {
    let is_disabled = |limit: &Limit| matches!(limit.cause, LimitCause::Disabled { .. });
    let Some((_, recommended)) = free.merged() else {
        return free.floor();
    };
    Some(if free.limits().any(is_disabled) {
        free.desired
    } else {
        recommended
    })
}
