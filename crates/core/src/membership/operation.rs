//! The stored state of an operation, in which one member leaves, joins or is forgotten.

use jiff::Timestamp;
use strum::{IntoStaticStr, VariantNames};

use crate::{Replicas, Seconds};

use super::has_passed;
use super::profile::{DrainStep, Profile};
use super::world::{PodState, Stop, Wish, World};

/// The state of a target's current operation. The operator stores it before each action, with the `resourceVersion` as
/// a precondition.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Operation {
    /// The operation's ID, which users put into the `abort` and `retry` annotations (M14a).
    pub id: String,
    /// The last leader term that handled the operation (M15).
    pub epoch: u64,
    /// The UID of the StatefulSet.
    pub target: String,
    /// The final member count, toward which this operation is one step (M20).
    pub goal: Replicas,
    /// The value of `spec.replicas` before the operation.
    pub from: Replicas,
    /// The value of `spec.replicas` after the operation.
    pub to: Replicas,
    /// The value of `minReplicas` at the start. The operation never goes below it, even after an edit (M9).
    pub floor: Replicas,
    /// The member that leaves, joins or is forgotten.
    pub member: Member,
    /// The UIDs of the other pods that are known to belong to the member's cluster.
    pub survivors: Vec<String>,
    /// The claims to delete once the member's pod is gone. Only the phases `Patched` and `Gone` of a leave have any.
    pub claims: Vec<Claim>,
    /// The number of drain steps that may have been sent, and so may need an undo. In a forget operation, 1 means that
    /// an earlier operation already sent the forget request. In a join, 1 means that a check has found the member in
    /// the cluster.
    pub reached: usize,
    /// A copy of the needed parts of the profile, taken at the start (M9).
    pub plan: Plan,
    /// The kind of operation and its current phase.
    pub work: Work,
    /// The start time of the operation.
    pub started: Timestamp,
    /// The start time of the current phase.
    pub since: Timestamp,
    /// The time when the last action of any phase was stored. Its request may be in flight for a while after that.
    pub sent: Option<Timestamp>,
    /// The last attempt at an action in the current phase.
    pub attempt: Option<Attempt>,
    /// The last progress value of the current phase.
    pub progress: Option<Progress>,
    /// The counters and timers that span consecutive membership checks.
    pub looks: Looks,
}

/// A member's identity in Kubernetes and in its cluster.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Member {
    /// The pod's ordinal in the StatefulSet.
    pub ordinal: u32,
    /// The pod's UID, or `None` if the operation began without a pod.
    pub uid: Option<String>,
    /// The member's name in the cluster.
    pub name: String,
}

/// A PersistentVolumeClaim of a member that is proven to have left (M26).
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Claim {
    /// The claim's UID.
    pub uid: String,
    /// The target's generation up to which no other pod can have used the claim.
    pub generation: i64,
}

/// The parts of the profile that an operation copies at its start.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Plan {
    /// The digest of the profile.
    pub digest: String,
    /// The steps of the drain.
    pub steps: Vec<DrainStep>,
}

/// The kind of an operation, and its current phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
pub enum Work {
    /// The member with the highest ordinal leaves.
    Leave(Leave),
    /// A new member joins.
    Join(Join),
    /// The cluster forgets a member that was removed without a drain (M10).
    Forget,
}

/// The phase of a leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
pub enum Leave {
    /// The operator is checking the gates, and has sent no request yet.
    Gating,
    /// A drain step is in progress.
    Draining {
        /// The index of the step.
        step: usize,
        /// Whether an irreversible request may have been sent (M1).
        committed: bool,
    },
    /// All drain steps are done, and the operator waits for the proof (M2).
    Drained {
        /// Whether one of the drain steps was irreversible.
        committed: bool,
    },
    /// The replicas are being lowered.
    Patched,
    /// The pod is gone. The operator waits until no member lists it, and then deletes its claims.
    Gone,
    /// The operator waits until all members have agreed for the settle time.
    Verifying,
    /// The leave is being aborted, and its steps are undone in reverse order.
    Aborting {
        /// The number of steps that may still need an undo.
        left: usize,
        /// The reason for the abort.
        cause: AbortCause,
    },
}

/// The phase of a join.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
pub enum Join {
    /// The operator is checking the preconditions, and has changed nothing yet.
    Gating,
    /// The replicas are being raised.
    Patched,
    /// The new member has joined, and the cluster must stay in agreement for the settle time.
    Settling,
    /// The pod never joined, so the replicas are being lowered again (M8).
    Withdrawing,
}

/// The reason why an operation is aborted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum AbortCause {
    /// The metrics now recommend the opposite direction (M5).
    Load,
    /// A gate closed.
    Gate,
    /// A step stalled, or the whole operation exceeded its deadline.
    Deadline,
    /// The member rejected a drain step.
    Refused,
    /// The pod is being deleted or was replaced.
    PodReplaced,
    /// The new replica count would violate the current `minReplicas` or `maxReplicas`.
    Bounds,
    /// Another writer changed the replicas.
    ReplicasChanged,
    /// The target was recreated, or a rollout began.
    TargetChanged,
    /// The user requested the abort (M14a).
    Person,
    /// The target, or its namespace, is being deleted.
    TargetGoing,
    /// The operator found drain steps in effect, but the stored state of their operation is lost (M13).
    Leftover,
    /// The autoscaler is no longer allowed to run operations.
    #[strum(transparent)]
    Stop(Stop),
}

/// One attempt at an action. It is stored before the request is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Attempt {
    /// The attempt's number, starting at 1.
    pub number: u32,
    /// The time when the attempt was stored.
    pub at: Timestamp,
    /// The response, if one was received.
    pub reply: Option<Reply>,
}

/// The response to an action. Only a rejection is conclusive. After any other response, a membership check must confirm
/// the effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Reply {
    /// The response matches the profile's `okWhen`.
    Expected,
    /// The request was rejected, and certainly had no effect.
    Refused,
    /// The response was unexpected, or none arrived.
    Unclear,
}

/// The last value of the profile's progress metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Progress {
    /// The value of the metric.
    pub value: i64,
    /// The time when the value last changed.
    pub since: Timestamp,
}

/// An operation is aborted after this many consecutive decisions against it, each based on Fresh readings (M5).
const DECISIONS_TO_ABORT: u8 = 2;

/// The counters and timers that span consecutive membership checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Looks {
    /// The number of consecutive decisions against the operation, capped at 2 (M5).
    pub turned: u8,
    /// The time since which every check has found that the commit had no effect.
    pub undone: Option<Timestamp>,
    /// The time since which every check has found the member drained.
    pub drained: Option<Timestamp>,
}

/// The outcome of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum Ended {
    /// The operation completed as planned.
    Done,
    /// The operation was aborted, and its steps were undone.
    Aborted(AbortCause),
    /// The join was withdrawn (M8).
    Withdrawn,
    /// The operation was superseded by one of these events:
    ///
    /// - The member rejoined, or the target was recreated, after the leave (M14).
    /// - A restored member cannot become Ready until the next member is restored too (M10).
    Overtaken,
}

impl Work {
    /// Returns the stable name of the phase, as used in the status and in metric labels.
    pub fn phase(self) -> &'static str {
        match self {
            Self::Leave(phase) => phase.into(),
            Self::Join(phase) => phase.into(),
            Self::Forget => "Forgetting",
        }
    }

    /// Returns the stable name of the kind of operation, as used in the status and in metric labels.
    pub fn kind(self) -> &'static str {
        self.into()
    }
}

impl AbortCause {
    /// All abort causes.
    pub const ALL: [Self; 16] = [
        Self::Load,
        Self::Gate,
        Self::Deadline,
        Self::Refused,
        Self::PodReplaced,
        Self::Bounds,
        Self::ReplicasChanged,
        Self::TargetChanged,
        Self::Person,
        Self::TargetGoing,
        Self::Leftover,
        Self::Stop(Stop::NotActive),
        Self::Stop(Stop::MembershipRemoved),
        Self::Stop(Stop::ProfileChanged),
        Self::Stop(Stop::Contended),
        Self::Stop(Stop::Deleted),
    ];

    /// Returns the stable name of the cause, as used in the stored operation, metric labels and logs.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl Operation {
    /// Returns whether an earlier check found this pod in the cluster.
    pub(super) fn knows(&self, pod: &PodState) -> bool {
        self.survivors.contains(&pod.uid)
    }

    /// Returns those of `uids` that belong to the claims to delete.
    pub fn claims_among<'a>(&self, uids: &'a [String]) -> impl Iterator<Item = &'a String> {
        uids.iter()
            .filter(|uid| self.claims.iter().any(|claim| claim.uid == **uid))
    }

    /// Returns whether the operation can still be aborted (M1).
    pub fn can_abort(&self) -> bool {
        match self.work {
            Work::Leave(Leave::Draining { committed, .. } | Leave::Drained { committed }) => !committed,
            Work::Leave(Leave::Gating) | Work::Join(Join::Gating) => true,
            Work::Leave(Leave::Patched | Leave::Gone | Leave::Verifying | Leave::Aborting { .. })
            | Work::Join(Join::Patched | Join::Settling | Join::Withdrawing)
            | Work::Forget => false,
        }
    }

    /// Returns whether the leave has reached the step `move`, and has not sent the step that follows it (M24).
    pub fn is_moving_clients(&self, profile: &Profile) -> bool {
        let Work::Leave(Leave::Draining { step, committed: false }) = self.work else {
            return false;
        };
        let is_next = |planned: &DrainStep| Some(&planned.name) == profile.move_before.as_ref();
        self.attempt.is_none() && self.plan.steps.get(step).is_some_and(is_next)
    }

    /// Returns whether the user can still cancel the next action. If so, the caller must check for edits of the
    /// autoscaler before it stores the action (M9, M14a).
    pub fn can_be_called_off(&self) -> bool {
        self.can_abort() || matches!(self.work, Work::Join(Join::Patched) | Work::Forget)
    }

    /// Returns whether an action is due: this phase has no attempt yet, or the last one is at least `pause` old.
    pub(super) fn is_due(&self, pause: Seconds, now: Timestamp) -> bool {
        self.attempt
            .is_none_or(|attempt| has_passed(Some(attempt.at), pause, now))
    }

    /// Returns whether the last request may still be in flight.
    pub(super) fn is_in_flight(&self, in_flight: Seconds, now: Timestamp) -> bool {
        self.sent.is_some() && !has_passed(self.sent, in_flight, now)
    }

    /// Returns whether the `abort` annotation names this operation (M14a).
    pub(super) fn is_to_abort(&self, wish: &Wish) -> bool {
        wish.abort.as_ref() == Some(&self.id)
    }

    /// Returns the reason to cancel a leave or a join because the autoscaler, the profile or the target changed, if
    /// any.
    pub(super) fn cancel_reason(&self, world: &World, profile: &Profile) -> Option<AbortCause> {
        let (target, wish) = (&world.target, &world.wish);
        if self.is_to_abort(wish) {
            Some(AbortCause::Person)
        } else if let Some(stop) = wish.stop {
            Some(AbortCause::Stop(stop))
        } else if profile.digest != self.plan.digest {
            Some(AbortCause::Stop(Stop::ProfileChanged))
        } else if target.uid != self.target {
            Some(AbortCause::TargetChanged)
        } else if target.replicas != self.from {
            Some(AbortCause::ReplicasChanged)
        } else {
            None
        }
    }

    /// Returns the time of the last progress in the current phase, or the start of the phase.
    pub(super) fn last_moved(&self) -> Timestamp {
        let progress = self.progress.map_or(self.since, |progress| progress.since);
        progress.max(self.since)
    }
}

/// State transitions. Each returns an updated copy, except `timestamps_mut`.
impl Operation {
    /// Returns a copy that takes over what the check in `later` observed. It does not take over the phase change or the
    /// pending action of `later`.
    #[must_use]
    pub fn having_seen(&self, later: &Self) -> Self {
        // A phase change has reset the timers in `later`, so keep the timers of the current phase.
        let looks = if later.work == self.work {
            later.looks
        } else {
            Looks {
                turned: later.looks.turned,
                ..self.looks
            }
        };
        Self {
            epoch: later.epoch,
            survivors: later.survivors.clone(),
            // Only in a join is this an observation. In other operations it counts the pending action.
            reached: if matches!(self.work, Work::Join(_)) {
                later.reached
            } else {
                self.reached
            },
            progress: later.progress.or(self.progress),
            looks,
            ..self.clone()
        }
    }

    /// Returns a copy with a new attempt recorded at `now`.
    pub(super) fn with_attempt(&self, now: Timestamp) -> Self {
        let number = self.attempt.map_or(0, |attempt| attempt.number);
        let attempt = Attempt {
            number: number.saturating_add(1),
            at: now,
            reply: None,
        };
        Self {
            attempt: Some(attempt),
            sent: Some(now),
            looks: Looks {
                undone: None,
                ..self.looks
            },
            ..self.clone()
        }
    }

    /// Returns a copy whose pending action is dated `now`, the time at which it is stored.
    #[must_use]
    pub fn sent_at(&self, now: Timestamp) -> Self {
        Self {
            attempt: self.attempt.map(|attempt| Attempt { at: now, ..attempt }),
            sent: self.sent.map(|_| now),
            ..self.clone()
        }
    }

    /// Returns a copy in the phase `work`, with the attempts, progress and timers of the previous phase reset.
    pub(super) fn at(&self, work: Work, now: Timestamp) -> Self {
        let is_proven = matches!(work, Work::Leave(Leave::Patched | Leave::Gone));
        Self {
            work,
            claims: if is_proven { self.claims.clone() } else { Vec::new() },
            since: now,
            attempt: None,
            progress: None,
            looks: Looks {
                turned: self.looks.turned,
                ..Looks::default()
            },
            ..self.clone()
        }
    }

    /// Returns a copy that treats the commit as already sent, because the member is leaving without this operation's
    /// request. The operation then waits to learn the outcome, instead of sending the commit.
    pub(super) fn committed_externally(&self, step: usize, now: Timestamp) -> Self {
        let committed = Work::Leave(Leave::Draining { step, committed: true });
        self.at(committed, now).with_attempt(now)
    }

    /// Returns all timestamps for modification, to correct a clock or to normalize times in the model checker.
    pub fn timestamps_mut(&mut self) -> impl Iterator<Item = &mut Timestamp> {
        let Self {
            started,
            since,
            sent,
            attempt,
            progress,
            looks: Looks {
                turned: _,
                undone,
                drained,
            },
            // Every field is listed, so that the compiler flags a new one that may hold a timestamp.
            id: _,
            epoch: _,
            target: _,
            goal: _,
            from: _,
            to: _,
            floor: _,
            member: _,
            survivors: _,
            claims: _,
            reached: _,
            plan: _,
            work: _,
        } = self;
        let attempt = attempt.as_mut().map(|attempt| &mut attempt.at);
        let progress = progress.as_mut().map(|progress| &mut progress.since);
        let optional = [sent.as_mut(), attempt, progress, undone.as_mut(), drained.as_mut()];
        [started, since].into_iter().chain(optional.into_iter().flatten())
    }
}

impl Looks {
    /// Returns the number of consecutive decisions against the operation. A check without a new decision changes nothing,
    /// and neither does a decision without a recommendation.
    pub(super) fn count_reversals(self, wish: &Wish, is_reversed: bool) -> u8 {
        match (wish.is_new && wish.asked.is_some(), is_reversed) {
            (true, true) => self.turned.saturating_add(1).min(DECISIONS_TO_ABORT),
            (true, false) => 0,
            (false, _) => self.turned,
        }
    }

    /// Returns whether enough consecutive decisions were against the operation to abort it (M5).
    pub(super) fn is_reversed(self) -> bool {
        self.turned >= DECISIONS_TO_ABORT
    }
}

impl Plan {
    /// Copies the parts of a profile that an operation needs.
    pub fn of(profile: &Profile) -> Self {
        Self {
            digest: profile.digest.clone(),
            steps: profile.drain.clone(),
        }
    }

    /// Returns the index of the commit, unless that step is repeatable.
    ///
    /// A repeatable commit is excluded, because a member that the user put into maintenance then looks the same as a
    /// leaving one.
    pub(super) fn commit_sent_once(&self) -> Option<usize> {
        self.steps.iter().position(|step| step.commits && !step.is_repeatable)
    }
}
