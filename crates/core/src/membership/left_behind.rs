//! Handles drain steps whose effect remains after the member's pod is deleted (M21). Also retries the undo of any drain
//! step.
//!
//! For example, a step may put the member's name on a list of members that get no data. That would exclude the next pod
//! with the same name forever.

use jiff::Timestamp;

use super::operation::{AbortCause, Leave, Operation, Work};
use super::profile::{DrainStep, Profile};
use super::world::{Fact, World};
use super::{Effect, Step, Wait, act, wait};

/// The names of the drain steps whose effect outlives the pod. An example is Elasticsearch's list of excluded node
/// names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outliving(pub Vec<String>);

impl Outliving {
    /// Returns the indices of those `steps` whose effect outlives the pod.
    pub fn places(&self, steps: &[DrainStep]) -> impl DoubleEndedIterator<Item = usize> {
        (0..steps.len()).filter(move |index| self.0.contains(&steps[*index].name))
    }

    /// Adjusts a new operation that only cleans up after an earlier member. If it undoes an effect that outlived that
    /// member's pod, it need not wait for requests in flight.
    pub fn begun(&self, mut operation: Operation, world: &World) -> Operation {
        let is_adopted = matches!(
            operation.work,
            Work::Leave(Leave::Aborting {
                cause: AbortCause::Leftover,
                ..
            })
        );
        if is_adopted && !world.is_record_lost && self.left_behind(&operation, world, Fact::Yes).is_some() {
            // The effect is older than the current pod, so no drain request is in flight and the undo need not wait.
            operation.sent = None;
        }
        operation
    }

    /// Returns the index of the last drain step whose effect outlives the pod and is still in place. If `certainty` is
    /// `Unknown`, an effect that could not be checked counts too.
    pub(super) fn left_behind(&self, operation: &Operation, world: &World, certainty: Fact) -> Option<usize> {
        let is_left = |index: &usize| world.residue.get(*index).is_some_and(|residue| *residue >= certainty);
        self.places(&operation.plan.steps).rfind(is_left)
    }

    /// Returns whether `effect` undoes a drain step whose effect outlives the pod. Such an undo applies to the member's
    /// name, so it is valid even if the pod is gone or was replaced.
    pub fn is_undone_by(&self, operation: &Operation, effect: Effect) -> bool {
        self.places(&operation.plan.steps)
            .any(|index| effect == Effect::Undo(index))
    }
}

impl Operation {
    /// Returns the action that undoes a drain step, or a wait if the retry delay has not passed.
    pub(super) fn undoing(&self, index: usize, profile: &Profile, now: Timestamp) -> Step {
        if self.is_due(profile.times.retry, now) {
            return act(self.with_attempt(now), Effect::Undo(index));
        }
        let planned = self.plan.steps.get(index);
        let name = planned.map_or_default(|planned| planned.name.clone());
        wait(self, Wait::Undone(name))
    }
}
