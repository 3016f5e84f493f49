//! Tells the cluster to forget a member that was removed without a drain (M10). This happens if the user allows it, or
//! if the member's volumes are gone.
//!
//! The remaining members may also take over the member's data. This *takeover* takes longer than dropping the member's
//! name: VerneMQ, for example, moves the member's sessions during the request. So the operation completes only on a
//! successful response, and the request is repeated if the outcome is unknown.
//!
//! The takeover can fail while other removed members are still listed. So the request is repeated once those have been
//! forgotten too.

use jiff::Timestamp;

use super::operation::{Operation, Reply, Work};
use super::plan::goal;
use super::profile::Profile;
use super::world::{Listed, World};
use super::{AbortCause, Effect, Ended, Step, Wait, act, end, has_passed, wait};

pub(super) fn step(operation: &Operation, world: &World, profile: &Profile, now: Timestamp) -> Step {
    let member = &operation.member;
    if world.target.uid != operation.target {
        return end(operation, Ended::Aborted(AbortCause::TargetChanged));
    }
    // A request that is in flight cannot be recalled, so wait for it before another operation may begin.
    let give_up = |cause| {
        if operation.is_in_flight(profile.times.in_flight, now) {
            wait(operation, Wait::UnderWay)
        } else {
            end(operation, Ended::Aborted(cause))
        }
    };
    if world.subject.uid.is_some() || world.target.ordinals().contains(&member.ordinal) {
        // The target was scaled back up, so the member returns with its data.
        return give_up(AbortCause::ReplicasChanged);
    }
    // No forget request was sent yet, and more replicas are desired. So it is better to bring the member back than to
    // forget it (M10).
    if operation.attempt.is_none() && world.wish.desired > world.target.replicas {
        return give_up(AbortCause::Load);
    }
    let listed = world.listed_by_survivors(member.ordinal, &member.name);
    let is_delisted = listed == Listed::ByNone;
    if is_delisted && (operation.is_taken_over() || must_postpone_takeover(world, profile)) {
        return end(operation, Ended::Done);
    }
    if let Some(cause) = cancel_reason(operation, world, is_delisted) {
        return give_up(cause);
    }
    if listed == Listed::Unknown {
        return wait(operation, Wait::Forgotten);
    }
    if !world.subject.is_node_lost {
        // The member was not drained, so its pod may still serve clients on an unreachable node (M4).
        return wait(operation, Wait::NodeLost);
    }
    if operation.may_be_forgotten(profile, now) {
        if is_delisted && has_passed(Some(operation.started), profile.times.total, now) {
            return end(operation, Ended::Aborted(AbortCause::Deadline));
        }
        return act(operation.with_attempt(now), Effect::Forget);
    }
    wait(operation, Wait::Forgotten)
}

/// Returns whether the remaining members should take over a forgotten member's data only later. That is the case while
/// they still list other removed members, or while the replica count is about to change.
fn must_postpone_takeover(world: &World, profile: &Profile) -> bool {
    world.lists_removed_members() || goal(world, profile) != Some(world.target.replicas)
}

/// Returns why no further forget request may be sent, if there is a reason (M9, M10).
fn cancel_reason(operation: &Operation, world: &World, is_delisted: bool) -> Option<AbortCause> {
    let stop = world.wish.stop.map(AbortCause::Stop);
    // If no member lists the removed member any more, another forget request cannot lose more data. So it needs no
    // permission.
    let is_allowed = is_delisted || world.may_forget(&operation.member.name);
    let is_unwanted = operation.is_to_abort(&world.wish) || !is_allowed;
    stop.or_else(|| is_unwanted.then_some(AbortCause::Person))
}

impl Operation {
    /// Returns whether the remaining members have confirmed that they took over the forgotten member's data.
    ///
    /// If this operation never sent a request, the member was forgotten externally, which counts as confirmed.
    pub fn is_taken_over(&self) -> bool {
        match self.attempt {
            None => !self.is_repeated(),
            Some(attempt) => attempt.reply == Some(Reply::Expected),
        }
    }

    /// Returns whether a forget request was sent for this member before, so the cluster may no longer list it.
    pub fn is_repeated(&self) -> bool {
        let was_sent = self.reached > 0 || self.attempt.is_some_and(|attempt| attempt.number > 1);
        self.work == Work::Forget && was_sent
    }

    /// Returns whether a forget request may be sent now.
    ///
    /// An earlier request must have finished, because a new one would interrupt the transfer of the member's data. If
    /// the profile has no forget request, the cluster or the user must drop the member.
    pub(super) fn may_be_forgotten(&self, profile: &Profile, now: Timestamp) -> bool {
        let has_response = self.attempt.is_none_or(|attempt| attempt.reply.is_some());
        let is_over = has_response || !self.is_in_flight(profile.times.in_flight, now);
        profile.can_forget && self.is_due(profile.times.retry, now) && is_over
    }
}
