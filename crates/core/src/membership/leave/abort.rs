//! An operation is taken back: the undo of each step that may have done something, last step first, until nothing of it
//! is left. It goes on by itself for as long as it takes (M7).

use super::super::operation::{AbortCause, Leave, Work};
use super::super::world::Fact;
use super::super::{Ended, Step, Wait, end, look, wait};
use super::Leaving;

impl Leaving<'_> {
    /// The beginning: of every step that was ever intended something may be left.
    pub(super) fn abort(self, cause: AbortCause) -> Step {
        let left = self.operation.reached;
        look(
            self.operation
                .at(Work::Leave(Leave::Aborting { left, cause }), self.now),
        )
    }

    pub(super) fn await_undone(self, left: usize, cause: AbortCause) -> Step {
        let Self { operation, now, .. } = self;
        let Some(index) = left.checked_sub(1) else {
            return self.aborted(cause);
        };
        if self.is_under_way() && operation.attempt.is_none() {
            return wait(operation, Wait::UnderWay);
        }
        if self.is_left_of(index).is_no() {
            return look(operation.at(Work::Leave(Leave::Aborting { left: index, cause }), now));
        }
        operation.undoing(index, self.profile, now)
    }

    /// Whether what the undo of this step takes back is still there.
    fn is_left_of(self, index: usize) -> Fact {
        let Self { operation, world, .. } = self;
        let is_other_pod = world.subject.uid != operation.member.uid;
        match operation.plan.steps.get(index).and_then(|planned| planned.undo) {
            None => Fact::No,
            Some(undo) if undo.ends_with_pod && is_other_pod => Fact::No,
            Some(_) => world.residue.get(index).copied().unwrap_or(Fact::Unknown),
        }
    }

    /// The last step of which something is known to be left.
    pub(super) fn last_left(self) -> Option<usize> {
        (0..self.operation.reached)
            .rev()
            .find(|index| self.is_left_of(*index).is_yes())
    }

    /// Nothing is left to undo. Of what was found without a record nobody knows whether its commit was under way (M13): if the member
    /// does not belong to the cluster as the others do, it was, and there is only forward (M1).
    fn aborted(self, cause: AbortCause) -> Step {
        let Self { operation, now, .. } = self;
        match operation.plan.commit_sent_once() {
            Some(step) if cause == AbortCause::Leftover && self.may_have_left() => {
                look(operation.sent_by_somebody(step, now))
            }
            _ => end(operation, Ended::Aborted(cause)),
        }
    }

    /// Where somebody has added pods above it, these may be what it does not know: there it has to be known to go.
    fn may_have_left(self) -> bool {
        let Self { operation, world, .. } = self;
        if world.target.replicas > operation.from {
            return world.is_leaving(operation.member.ordinal) || self.is_struck_off();
        }
        !self.is_back()
    }

    /// Whether somebody who is not alone lists it no more.
    fn is_struck_off(self) -> bool {
        let member = &self.operation.member;
        let mut survivors = self.world.survivors_in_company(member.ordinal);
        survivors.any(|view| view.lists(&member.name).is_no())
    }
}
