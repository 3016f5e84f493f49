//! The state machine for members that leave or join a cluster. It takes one action at a time, and can safely be
//! interrupted at any point.
//!
//! [`step`] takes the result of one membership check, and returns the state to store and the action to take. The caller
//! stores the state first, so after a crash the next leader knows that the action may have happened. An action is
//! repeated only if the profile allows it. This module sends no requests and reads no clock.
//!
//! The **subject** is the member that leaves or joins, and the **survivors** are all other members.

pub mod back_off;
pub mod codec;
mod forget;
mod join;
mod leave;
mod left_behind;
pub mod operation;
pub mod plan;
pub mod profile;
pub mod safety;
pub mod world;

use jiff::Timestamp;

pub use back_off::Aborts;
pub use codec::DecodeOperationError;
pub use left_behind::Outliving;
pub use operation::{AbortCause, Attempt, Claim, Ended, Join, Leave, Member, Operation, Plan, Reply, Work};
pub use plan::{Idle, adopt, begin, undrained};
pub use profile::{DrainStep, Profile, Quorum, Sizes, Times, Undo};
pub use world::{Clients, Fact, Gate, GateTime, Listed, PodState, Stop, SubjectState, TargetState, View, Wish, World};

use crate::{Replicas, Seconds};

/// An input to the state machine.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Event {
    /// The result of a membership check.
    Looked(Box<World>),
    /// The response to the last action.
    Replied(Reply),
}

/// The output of the state machine: the state to store, and the next action.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Step {
    /// The new state. If it has changed, the caller must store it before taking any action.
    pub operation: Operation,
    /// The caller's next action, once the state is stored.
    pub then: Then,
}

/// The caller's next action, once the operation is stored.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Then {
    /// Perform this action.
    Act(Effect),
    /// Run the next membership check.
    Look,
    /// Wait for this condition.
    Wait(Wait),
    /// End the operation with this outcome.
    End(Ended),
}

/// An action on a member or on the target. Just before taking it, the caller rechecks the lease, its leader term and
/// the pod's UID (M15).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Send the drain step with this index.
    Drain(usize),
    /// Undo the drain step with this index.
    Undo(usize),
    /// Lower `spec.replicas`, if it still equals `from` and the proof is not older than [`PROOF_LIFETIME`] (M2, M3).
    Lower {
        /// The replica count before the write.
        from: Replicas,
        /// The replica count after the write.
        to: Replicas,
    },
    /// Raise `spec.replicas`, if the target has not changed since it was read (M3).
    Raise {
        /// The replica count before the write.
        from: Replicas,
        /// The replica count after the write.
        to: Replicas,
    },
    /// Tell the remaining members to forget the removed member.
    Forget,
    /// Delete the operation's claims by their UIDs, if the target has not changed since it was read (M26).
    DeleteClaims,
}

/// The maximum age of a proof that still justifies lowering the replica count (M2).
///
/// A member that restarts within this time can rejoin, and no API prevents that. The remaining members are then told to
/// forget it before the operation ends.
pub const PROOF_LIFETIME: jiff::SignedDuration = jiff::SignedDuration::from_secs(2);

/// The condition that an operation waits for. There is no limit on retries.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Wait {
    /// Waiting until every pod is Ready, every member is healthy, and all member lists agree.
    Agreement,
    /// Waiting for the named gate to open.
    Gate(String),
    /// Waiting for a rollout to finish, or for the target's controller to observe the newest spec.
    Target,
    /// Waiting because the cluster would lose its quorum without this member.
    Quorum,
    /// Waiting for the PVC of an earlier member with this ordinal to be deleted. A pod that reuses that PVC would not
    /// join (M16).
    StaleClaim,
    /// Waiting for the user to restore an earlier member with this ordinal. Its PVC may hold the only copy of some data,
    /// because this kind of cluster also drops a member that was not drained (M16).
    UndrainedClaim,
    /// Waiting for the named drain step to finish.
    Step(String),
    /// Waiting for the caller to move the member's clients, a few after each check (M24).
    Move,
    /// Waiting for the named drain step, which has stalled and can no longer be aborted.
    Stalled(String),
    /// Waiting to learn whether an irreversible step has taken effect (M1).
    InDoubt,
    /// Waiting for every remaining member to confirm that the member is drained.
    Proof,
    /// Waiting for a member of the original cluster to confirm the leave. The remaining pods cannot, because they were
    /// recreated and never knew the leaving member.
    NobodyAffirms,
    /// Waiting for the user to stop a member that has left but still serves clients on its own (M2).
    LeaverServesAlone,
    /// Waiting for the leaving member to report that it has no clients.
    LeaverUnknown,
    /// Waiting for the API server to accept the new replica count.
    Patch,
    /// Waiting for the pod to be deleted.
    PodGone,
    /// Waiting for the target's controller to delete the pod. It does not while a pod with a lower ordinal is
    /// unavailable (M18).
    LeaverLingers,
    /// Waiting for a pod that has been terminating for longer than the profile allows. Its node may be lost.
    DeletionStalled,
    /// Waiting for a member to rejoin, because it has left but the target keeps its pod.
    LeftAndStays,
    /// Waiting for every remaining member to forget the member.
    Forgotten,
    /// Waiting for the API server to accept the deletion of the member's PVCs (M26).
    ClaimsDeleted,
    /// Waiting for evidence that the member's pod is not still running on an unreachable node (M4).
    NodeLost,
    /// Waiting for the new pod to be Ready and listed by every member.
    Joined,
    /// Waiting for a new pod that has not joined within the time that the profile allows.
    JoinStalled,
    /// Waiting for the cluster to stay healthy for the profile's settle time.
    Settled,
    /// Waiting until the last request can no longer be in flight.
    UnderWay,
    /// Waiting for the named drain step to be undone.
    Undone(String),
    /// Waiting for the user to intervene, because the target was recreated after the commit (M14).
    TargetReplaced,
    /// Waiting for the members to return after the user scaled the cluster to 0. The operation then continues (M11).
    Stopped,
    /// Waiting because another operator replica is now the leader (M15).
    Deposed,
}

/// Advances an operation by one event, and returns the state to store and the next action.
///
/// `pod_start` is when the first container of the subject's pod started or, if none has, when the pod was scheduled. It
/// is `None` if the pod has no node. From then on, a new pod has the time to join before it is withdrawn (M8).
pub fn step(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    outliving: &Outliving,
    pod_start: Option<Timestamp>,
    now: Timestamp,
) -> Step {
    let step = match event {
        Event::Replied(reply) => on_reply(operation, *reply),
        Event::Looked(world) => on_check(Check {
            operation,
            at: (),
            world,
            profile,
            outliving,
            pod_start,
            now,
        }),
    };
    debug_assert_eq!(safety::violations_of(operation, &step, event, profile), [], "{step:?}");
    step
}

/// Records the response to an action. The phase stays the same, because only a membership check advances the operation.
///
/// If the operation has sent only one request and that has succeeded, nothing is in flight. So an abort need not wait
/// (M7).
fn on_reply(operation: &Operation, reply: Reply) -> Step {
    let attempt = operation.attempt.map(|attempt| Attempt {
        reply: Some(reply),
        ..attempt
    });
    let is_only_request = operation.reached == 1 && attempt.is_some_and(|attempt| attempt.number == 1);
    let has_arrived = is_only_request && reply == Reply::Expected && operation.can_abort();
    let operation = Operation {
        attempt,
        sent: operation.sent.filter(|_| !has_arrived),
        ..operation.clone()
    };
    Step {
        operation,
        then: Then::Look,
    }
}

/// The inputs of one membership check, for an operation in the phase `at`.
#[derive(Debug, Clone, Copy)]
struct Check<'a, Phase> {
    operation: &'a Operation,
    at: Phase,
    world: &'a World,
    profile: &'a Profile,
    outliving: &'a Outliving,
    pod_start: Option<Timestamp>,
    now: Timestamp,
}

fn on_check(check: Check<'_, ()>) -> Step {
    let Check {
        operation,
        world,
        profile,
        now,
        ..
    } = check;
    if world.epoch < operation.epoch {
        return wait(operation, Wait::Deposed);
    }
    if world.epoch > operation.epoch {
        // A new leader first records its term in the operation, and checks again before it acts (M15).
        let stamped = Operation {
            epoch: world.epoch,
            ..join::with_sighting(operation, world)
        };
        return check_again(stamped);
    }
    if world.target.is_going {
        return end(operation, Ended::Aborted(AbortCause::TargetGoing));
    }
    match operation.work {
        // The whole cluster is stopped, so no member can be queried or forgotten (M11).
        Work::Leave(_) | Work::Forget if world.target.replicas == Replicas::ZERO && !operation.can_abort() => {
            if world.wish.stop == Some(Stop::Deleted) {
                end(operation, Ended::Overtaken)
            } else {
                wait(operation, Wait::Stopped)
            }
        }
        Work::Leave(at) => leave::step(check.in_phase(at)),
        Work::Join(at) => join::step(check.in_phase(at)),
        Work::Forget => forget::step(operation, world, profile, now),
    }
}

fn act(operation: Operation, effect: Effect) -> Step {
    Step {
        operation,
        then: Then::Act(effect),
    }
}

fn check_again(operation: Operation) -> Step {
    Step {
        operation,
        then: Then::Look,
    }
}

fn wait(operation: &Operation, wait: Wait) -> Step {
    Step {
        operation: operation.clone(),
        then: Then::Wait(wait),
    }
}

fn end(operation: &Operation, ended: Ended) -> Step {
    Step {
        operation: operation.clone(),
        then: Then::End(ended),
    }
}

/// Returns a [`Wait`] that names the first gate that is not open, if any.
fn held_by_gate(world: &World, at_start: bool) -> Option<Wait> {
    world.shut_gate(at_start).map(|gate| Wait::Gate(gate.name.clone()))
}

impl<'a, Phase: Copy> Check<'a, Phase> {
    fn in_phase<Other>(self, at: Other) -> Check<'a, Other> {
        let Self {
            operation,
            world,
            profile,
            outliving,
            pod_start,
            now,
            ..
        } = self;
        Check {
            operation,
            at,
            world,
            profile,
            outliving,
            pod_start,
            now,
        }
    }

    /// Returns whether the subject's pod is still starting. Its member may then join at any moment, even after the pod
    /// has been deleted, and would stay in the member lists (M8).
    fn is_starting(self) -> bool {
        self.pod_start.is_some() && !has_passed(self.pod_start, self.profile.times.stall, self.now)
    }

    /// Returns a [`Wait`] that explains why the pod of the removed member still exists.
    fn until_gone(self) -> Wait {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let pod = world.pod(operation.member.ordinal);
        if !has_passed(Some(operation.since), profile.times.stall, now) {
            Wait::PodGone
        } else if pod.is_some_and(|pod| pod.is_terminating) {
            Wait::DeletionStalled
        } else {
            Wait::LeaverLingers
        }
    }

    /// Runs the last phase. The operation ends once the cluster has stayed healthy and in agreement for the settle
    /// time. If it does not stay so, the operation returns to the phase in `back`.
    fn settle(self, back: (Work, Wait)) -> Step {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        if !world.is_in_order() {
            let (work, wait) = back;
            return Step {
                operation: operation.at(work, now),
                then: Then::Wait(wait),
            };
        }
        if has_passed(Some(operation.since), profile.times.settle, now) {
            return end(operation, Ended::Done);
        }
        wait(operation, Wait::Settled)
    }
}

/// Returns whether `time` has passed since `since`. Returns false if `since` is `None`.
fn has_passed(since: Option<Timestamp>, time: Seconds, now: Timestamp) -> bool {
    since.is_some_and(|since| since.saturating_add(time.duration()).is_ok_and(|ends| now >= ends))
}

#[cfg(test)]
mod tests;
