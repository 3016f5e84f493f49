//! What a decision asks of the members. Pure.
//!
//! While an operation is under way, or between two on the way to one goal, what was decided at any pace counts: cooldowns and
//! limits of rate have allowed the goal, and do not stand between its members (M20).

use autoscaler_api::SpecError;
use autoscaler_api::conditions::reason;
use autoscaler_core::membership::{Idle, Stop, Wish, Work};
use autoscaler_core::{Decision, Direction, Limit, LimitCause, Replicas, Seconds};

use super::MembershipState;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::spec::CompiledSpec;

/// See the module.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Intent {
    /// The version of the spec that it was made of, and whether it was being deleted.
    of: (i64, bool),
    /// What was decided; none if nothing could be.
    wanted: Option<Wanted>,
    /// The count that the metrics ask for, whatever holds it back; none unless all of them are known.
    asked: Option<Replicas>,
    /// Why nothing may go on that can still be taken back.
    stop: Option<Stop>,
    /// `minReplicas` and `maxReplicas`, if the spec can be read.
    pub(crate) bounds: Option<(Replicas, Replicas)>,
    /// The rest after a shrink.
    pub(crate) cooldown: Seconds,
}

/// Counts, and the one that they were decided at: what was held there is no wish to come back to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Wanted {
    at: Replicas,
    /// After every limit.
    desired: Replicas,
    /// Before the limit of rate.
    at_any_rate: Replicas,
    /// At any pace.
    free: Replicas,
}

impl Intent {
    /// Before anything is decided: nothing new begins, and what goes on, goes on.
    pub(crate) fn undecided(snapshot: &Snapshot, spec: &Result<CompiledSpec, SpecError>) -> Self {
        let policy = spec.as_ref().ok().map(|spec| &spec.policy);
        Self {
            of: version(snapshot),
            wanted: None,
            asked: None,
            stop: stop(snapshot),
            bounds: policy.map(|policy| (policy.bounds.min(), policy.bounds.max())),
            cooldown: policy.map_or(Seconds::ZERO, |policy| policy.cooldown.down),
        }
    }

    /// `free` is the same decision at any pace, if there is one.
    pub(crate) fn decided(self, decision: &Decision, free: Option<&Decision>) -> Self {
        let free = free.unwrap_or(decision);
        let is_rate = |limit: &&Limit| matches!(limit.cause, LimitCause::Rate { .. });
        let shortened = decision.limits().find(is_rate);
        Self {
            wanted: Some(Wanted {
                at: decision.current,
                desired: decision.desired,
                at_any_rate: shortened.map_or(decision.desired, |limit| limit.wanted),
                free: free.desired,
            }),
            asked: asked(free).map(|asked| self.bounds.map_or(asked, |(min, max)| asked.clamp(min, max))),
            ..self
        }
    }

    /// Nothing could be decided, for this reason.
    pub(crate) fn blocked(self, reason: &str) -> Self {
        match reason {
            reason::PAUSED => self.stopped_by(Stop::NotActive),
            reason::TARGET_CONFLICT | reason::TARGET_MANAGED | reason::CONTENDED => self.stopped_by(Stop::Contended),
            // What is not known may be known at the next evaluation: nothing new begins, and what goes on, goes on.
            _ => self,
        }
    }

    pub(crate) fn stopped_by(self, stop: Stop) -> Self {
        Self {
            stop: self.stop.or(Some(stop)),
            ..self
        }
    }

    /// For tests: at this count that one is wanted, by Fresh metrics.
    #[cfg(test)]
    pub(crate) fn wanting(
        snapshot: &Snapshot,
        (at, desired): (Replicas, Replicas),
        bounds: (Replicas, Replicas),
        cooldown: Seconds,
    ) -> Self {
        Self {
            of: version(snapshot),
            wanted: Some(Wanted {
                at,
                desired,
                at_any_rate: desired,
                free: desired,
            }),
            asked: Some(desired),
            stop: None,
            bounds: Some(bounds),
            cooldown,
        }
    }

    /// Whether nobody has edited or deleted the autoscaler since: what was wished for may be wanted no more, and the next evaluation knows.
    pub(crate) fn is_of(&self, snapshot: &Snapshot) -> bool {
        self.of == version(snapshot)
    }

    /// Whether anything may begin.
    pub(crate) fn may_begin(&self) -> bool {
        self.wanted.is_some() && self.stop.is_none()
    }

    /// Whether the operator has to stay out of it.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.is_some()
    }

    /// Why nothing begins.
    pub(crate) fn idle(&self) -> Idle {
        self.stop.map_or(Idle::AtGoal, Idle::Stop)
    }

    /// The size to go to from this one, with nothing under way, and a goal that was not reached yet.
    pub(crate) fn desired(&self, replicas: Replicas, goal: Option<Replicas>) -> Replicas {
        let Some(Wanted { at, desired, free, .. }) = self.wanted else {
            return replicas;
        };
        let desired = if at == replicas { desired } else { replicas };
        let Some((goal, direction)) = goal.and_then(|goal| Some((goal, Direction::between(replicas, goal)?))) else {
            return desired;
        };
        if let Some(asked) = self.asked
            && Direction::between(replicas, asked) != Some(direction)
        {
            return desired; // nobody asks for it any more
        }
        match Direction::between(replicas, free) {
            // No farther than the goal: what lies beyond it has not been allowed yet.
            Some(towards) if towards == direction => direction.nearer(goal, free),
            // Held by a window or a lock, or the other way.
            Some(_) | None => desired,
        }
    }

    /// The wish as of this look.
    pub(crate) fn wish(&self, snapshot: &Snapshot, membership: &MembershipState, replicas: Replicas) -> Wish {
        let operation = membership.operation();
        let (floor, ceiling) = self.bounds.unzip();
        let under_way = operation.filter(|operation| operation.work != Work::Forget);
        let desired = match (under_way, self.wanted) {
            (Some(_), Some(wanted)) => wanted.free,
            // Not `to`: one that was only found to be leaving is not wanted to leave.
            (Some(operation), None) => operation.goal,
            // As it was judged when it began.
            (None, _) => self.desired(replicas, membership.past.goal),
        };
        let limited = self.wanted.filter(|wanted| wanted.desired == desired);
        let requests = &snapshot.requests;
        Wish {
            desired,
            at_any_rate: limited.map_or(desired, |wanted| wanted.at_any_rate),
            asked: self.asked,
            is_new: membership.is_new,
            floor: floor
                .or(operation.map(|operation| operation.floor))
                .unwrap_or(Replicas::new(1)),
            ceiling: ceiling.unwrap_or(operation.map_or(replicas, |operation| operation.to.max(replicas))),
            stop: self.stop,
            abort: requests.abort.clone(),
            is_called_off: requests.abort.is_some() && requests.abort == membership.past.last_id,
            forget: membership.past.to_forget(&requests.forget),
            unrepaired: membership.past.unrepaired.clone(),
        }
    }

    /// The profile under way is not the one of now (M9).
    pub(crate) fn and_profile_changed(self) -> Self {
        self.stopped_by(Stop::ProfileChanged)
    }
}

fn version(snapshot: &Snapshot) -> (i64, bool) {
    (snapshot.generation, snapshot.terminating)
}

/// What stands in the way whatever the metrics say.
fn stop(snapshot: &Snapshot) -> Option<Stop> {
    if snapshot.terminating {
        return Some(Stop::Deleted);
    }
    let spec = snapshot.spec()?;
    spec.membership.is_none().then_some(Stop::MembershipRemoved)
}

/// What the metrics ask for, if none of them keeps the cluster from shrinking. What the spec forbids for good nobody asks for.
fn asked(free: &Decision) -> Option<Replicas> {
    let is_disabled = |limit: &Limit| matches!(limit.cause, LimitCause::Disabled { .. });
    let (_, asked) = free.merged()?;
    if free.metrics().any(|step| step.blocks_since().is_some()) {
        return None;
    }
    Some(if free.limits().any(is_disabled) {
        free.desired
    } else {
        asked
    })
}
