//! Aborts a leave by undoing, in reverse order, each drain step that may have had an effect. The undo is retried
//! without a deadline (M7).

use super::super::operation::{AbortCause, Leave, Work};
use super::super::world::Fact;
use super::super::{Ended, Step, Wait, check_again, end, wait};
use super::Leaving;

impl Leaving<'_> {
    /// Starts the abort. Every step that may have been sent is checked for a remaining effect.
    pub(super) fn abort(self, cause: AbortCause) -> Step {
        let left = self.operation.reached;
        check_again(
            self.operation
                .at(Work::Leave(Leave::Aborting { left, cause }), self.now),
        )
    }

    pub(super) fn await_undone(self, left: usize, cause: AbortCause) -> Step {
        let Self { operation, now, .. } = self;
        let Some(index) = left.checked_sub(1) else {
            return self.aborted(cause);
        };
        if self.is_in_flight() && operation.attempt.is_none() {
            return wait(operation, Wait::UnderWay);
        }
        if self.has_residue(index).is_no() {
            return check_again(operation.at(Work::Leave(Leave::Aborting { left: index, cause }), now));
        }
        operation.undoing(index, self.profile, now)
    }

    /// Returns whether the effect of the step at `index` is still in place.
    fn has_residue(self, index: usize) -> Fact {
        let Self { operation, world, .. } = self;
        let is_other_pod = world.subject.uid != operation.member.uid;
        match operation.plan.steps.get(index).and_then(|planned| planned.undo) {
            None => Fact::No,
            Some(undo) if undo.ends_with_pod && is_other_pod => Fact::No,
            Some(_) => world.residue.get(index).copied().unwrap_or(Fact::Unknown),
        }
    }

    /// Returns the index of the last step whose effect is known to be still in place.
    pub(super) fn last_residue(self) -> Option<usize> {
        (0..self.operation.reached)
            .rev()
            .find(|index| self.has_residue(*index).is_yes())
    }

    /// Ends the abort when nothing is left to undo.
    ///
    /// An operation that [`adopt`](crate::membership::adopt) created replaces a lost one, whose commit may have been in
    /// flight (M13). If the member is no longer a full part of the cluster, that commit took effect. The leave must
    /// then continue (M1).
    fn aborted(self, cause: AbortCause) -> Step {
        let Self { operation, now, .. } = self;
        match operation.plan.commit_sent_once() {
            Some(step) if cause == AbortCause::Leftover && self.may_have_left() => {
                check_again(operation.committed_externally(step, now))
            }
            _ => end(operation, Ended::Aborted(cause)),
        }
    }

    /// Returns whether the member may have left.
    ///
    /// If pods with higher ordinals were added, the member's list may differ only because it does not know them yet. So
    /// positive evidence of a leave is required.
    fn may_have_left(self) -> bool {
        let Self { operation, world, .. } = self;
        if world.target.replicas > operation.from {
            return world.is_leaving(operation.member.ordinal) || self.is_delisted();
        }
        !self.is_back()
    }

    /// Returns whether some remaining member has dropped the leaving member from its list. Members that list no peers
    /// are ignored.
    fn is_delisted(self) -> bool {
        let member = &self.operation.member;
        let mut survivors = self.world.survivors_with_peers(member.ordinal);
        survivors.any(|view| view.lists(&member.name).is_no())
    }
}
