//! The pod is gone, and so must the member be, for everybody and for a while (M4).

use super::super::operation::{Leave, Work};
use super::super::world::{Fact, Listed};
use super::super::{Effect, Ended, Step, Wait, act, end, has_passed, look, settle, until_gone, wait};
use super::Leaving;
use crate::Replicas;

impl Leaving<'_> {
    /// Its pod was to go, and is one of a member again that serves clients: it holds what nobody else has, as before the
    /// operation. If the pod goes all the same, nobody has drained it (M10). Where it stays one look is not enough: what the others list
    /// may be older than the act that struck it off.
    pub(super) fn serves_again(self) -> bool {
        let Self { operation, world, .. } = self;
        let stays = world.target.ordinals().contains(&operation.member.ordinal);
        let is_sure = !stays || has_passed(operation.looks.undone, self.profile.times.gossip, self.now);
        let is_let_in = self.outliving.left_behind(operation, world, Fact::Unknown).is_none();
        self.was_to_go() && world.subject.is_ready && self.belongs() && is_sure && is_let_in
    }

    /// Whether its pod was to go with the replicas that were lowered, whoever did that.
    pub(super) fn was_to_go(self) -> bool {
        match self.operation.work {
            Work::Leave(Leave::Patched) => self.world.target.replicas != self.operation.from,
            Work::Leave(Leave::Gone | Leave::Verifying) => true,
            _ => false,
        }
    }

    pub(super) fn gone(self) -> Step {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let member = &operation.member;
        let verifying = || look(operation.at(Work::Leave(Leave::Verifying), now));
        if world.target.ordinals().contains(&member.ordinal) {
            return verifying(); // a pod of that name is to come: it is no leftover
        }
        if world.subject.uid.is_some() {
            // Another pod of that name, not gone yet.
            return wait(operation, until_gone(operation, world, profile, now));
        }
        // Some stay members until they are forgotten. Whoever is listed although that was no part of the proof had come back before its
        // pod went, and what it took in since then may be on its claim: then nobody but a person has it forgotten (M10).
        let holds_nothing = world.drained.is_yes() || world.subject.has_stale_claim.is_no();
        let may_forget = holds_nothing && operation.may_be_forgotten(profile, now);
        let is_kept = !holds_nothing && world.drained.is_no();
        match world.listed_by_survivors(member.ordinal, &member.name) {
            Listed::ByNone => match self.outliving.left_behind(operation, world, Fact::Unknown) {
                Some(index) => operation.undoing(index, profile, now),
                None => verifying(),
            },
            Listed::ByAll | Listed::BySome if may_forget => act(operation.intending(now), Effect::Forget),
            // Its claim may be deleted a little later than the pod.
            Listed::ByAll | Listed::BySome
                if is_kept && has_passed(Some(operation.since), profile.times.stall, now) =>
            {
                end(operation, Ended::Overtaken)
            }
            Listed::ByAll | Listed::BySome | Listed::Unknown => wait(operation, Wait::Forgotten),
        }
    }

    pub(super) fn verifying(self) -> Step {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let member = &operation.member;
        let is_again = world.target.ordinals().contains(&member.ordinal);
        let is_listed = world
            .survivors(member.ordinal)
            .any(|view| view.lists(&member.name).is_yes());
        let is_left_behind = self.outliving.left_behind(operation, world, Fact::Unknown).is_some();
        if (is_listed || is_left_behind) && !is_again {
            // It had come back for a moment before its pod went, or an act came late: what is left behind is repaired.
            return look(operation.at(Work::Leave(Leave::Gone), now));
        }
        let may_go = world.target.replicas == operation.from && operation.to > Replicas::ZERO;
        let is_there = world.subject.uid == operation.member.uid;
        if is_again && may_go && is_there && self.proof().is_ok() {
            // Raised and lowered again: it is the pod of this member that goes next.
            return look(operation.at(Work::Leave(Leave::Patched), now));
        }
        if is_again {
            return self.stays();
        }
        settle(operation, world, profile, now, (operation.work, Wait::Agreement))
    }

    /// It has left, and the target is to have a pod of that name: somebody raised the replicas, or the pod was made anew before
    /// they were lowered. It is let in again as far as the operation has shut it out. Either it comes back by itself, or a person
    /// has to see to it; in neither case has anything shrunk. There is no deadline: no other operation could begin here, and the
    /// message that says what to do would be lost.
    fn stays(self) -> Step {
        let Self { operation, world, .. } = self;
        let left = self
            .last_left()
            .or_else(|| self.outliving.left_behind(operation, world, Fact::Yes));
        match left {
            Some(index) => operation.undoing(index, self.profile, self.now),
            None => wait(operation, Wait::LeftAndStays),
        }
    }
}
