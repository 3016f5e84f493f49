//! The highest member leaves, as a list of waits: for the gates, the drain, the proof, the pod to go, the member to be
//! forgotten, and the cluster to settle.
//!
//! Before the commit any trouble takes it back, last step first ([`abort`]); afterwards there is only forward, or waiting (M1).
//! What a look shows is answered in [`evidence`].

mod abort;
mod evidence;

use super::operation::{AbortCause, Join, Leave, Member, Operation, Work};
use super::profile::DrainStep;
use super::world::{Fact, Listed, Stop};
use super::{Effect, Ended, Reply, Round, Step, Wait, act, end, has_passed, look, wait};
use crate::Replicas;
use evidence::is_done;

/// One look at a member that leaves.
type Leaving<'a> = Round<'a, Leave>;

pub(super) fn step(leaving: Leaving<'_>) -> Step {
    let noted = leaving.noted();
    let leaving = Round {
        operation: &noted,
        ..leaving
    };
    if leaving.serves_again() {
        return end(&noted, Ended::Overtaken);
    }
    match leaving.at {
        Leave::Gating => leaving.await_gates(),
        Leave::Draining { step, committed } => leaving.await_drain(step, committed),
        Leave::Drained { committed } => leaving.await_proof(committed),
        Leave::Patched => leaving.await_pod_gone(),
        Leave::Gone => leaving.await_forgotten(),
        Leave::Verifying => leaving.await_settled(),
        Leave::Aborting { left, cause } => leaving.await_undone(left, cause),
    }
}

/// The waits, in the order in which a member passes them.
impl Leaving<'_> {
    /// Nothing has been done yet: the target must be settled, the cluster whole and agreed, and every gate open.
    fn await_gates(self) -> Step {
        let Self { operation, now, .. } = self;
        if let Some(cause) = self.hinders() {
            return end(operation, Ended::Aborted(cause));
        }
        // It seems that a person, or an operation that was cut off, has made it leave.
        if let Some(step) = operation.plan.commit_sent_once()
            && self.world.is_leaving(operation.member.ordinal)
        {
            return look(operation.sent_by_somebody(step, now));
        }
        match self.holds_at_start() {
            Some(_) if self.is_newcomer() => look(self.withdrawing()),
            Some(_) if self.is_overdue() => end(operation, Ended::Aborted(AbortCause::Deadline)),
            Some(hold) => wait(operation, hold),
            None => look(operation.at(first(operation), now)),
        }
    }

    /// Each step of the drain is sent and must be seen to be done before the next one.
    fn await_drain(self, step: usize, committed: bool) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let Some(planned) = operation.plan.steps.get(step) else {
            return look(operation.at(Work::Leave(Leave::Drained { committed }), now));
        };
        let done = world.done.get(step).copied().unwrap_or(Fact::Unknown);
        // That it has left is no news from survivors that were made anew and know of nobody (M2).
        let is_hearsay = planned.commits && !committed && !self.are_of_the_cluster();
        if done.is_yes() && is_hearsay {
            return self.stopped().unwrap_or_else(|| {
                if self.is_overdue() {
                    self.abort(AbortCause::Deadline)
                } else {
                    wait(operation, Wait::NobodyAffirms)
                }
            });
        }
        if done.is_yes() {
            // Whoever did it: what commits cannot be taken back.
            let committed = committed || planned.commits;
            return look(operation.at(
                Work::Leave(Leave::Draining {
                    step: step + 1,
                    committed,
                }),
                now,
            ));
        }
        if committed {
            return self.overtaken().unwrap_or_else(|| self.await_commit(step, planned));
        }
        if let Some(step) = self.stopped() {
            return step;
        }
        match operation.attempt {
            None => self.send(step, planned),
            Some(attempt) if attempt.reply == Some(Reply::Refused) => self.abort(AbortCause::Refused),
            Some(_) if self.is_stalled() || self.is_overdue() => self.abort(AbortCause::Deadline),
            Some(_) if planned.is_repeatable && operation.is_due(self.profile.times.retry, now) => {
                self.send(step, planned)
            }
            Some(_) => wait(operation, Wait::Step(planned.name.clone())),
        }
    }

    /// A step that commits is intended, or comes after one, and it is not done. It is in doubt until the world tells:
    /// done, or certainly not (M1).
    fn await_commit(self, step: usize, planned: &DrainStep) -> Step {
        let Self {
            operation,
            profile,
            now,
            ..
        } = self;
        if self.is_back() {
            return self.came_back();
        }
        let is_first = operation.attempt.is_none();
        if is_first || (planned.is_repeatable && operation.is_due(profile.times.retry, now)) {
            return self.send(step, planned);
        }
        let name = planned.name.clone();
        if self.is_stalled() || self.is_overdue() {
            return wait(operation, Wait::Stalled(name));
        }
        wait(operation, Wait::Step(name))
    }

    /// Every step is done. The replicas are lowered once the proof that the member has left has held for a while (M2, M3).
    fn await_proof(self, committed: bool) -> Step {
        let Self {
            operation,
            profile,
            now,
            ..
        } = self;
        if !committed && let Some(step) = self.stopped() {
            return step;
        }
        if committed && let Some(step) = self.overtaken() {
            return step;
        }
        match self.proof() {
            // Somebody raised them: it has left, and its pod stays. Nothing but a new pod brings it back.
            Ok(()) if self.world.target.replicas > operation.from => {
                look(operation.at(Work::Leave(Leave::Verifying), now))
            }
            Ok(()) if has_passed(operation.looks.drained, profile.times.confirm, now) => self.lower(),
            Ok(()) => wait(operation, Wait::Proof),
            Err(_) if committed && self.is_back() => self.came_back(),
            Err(_) if let Some(step) = self.commit_to_repeat() => self.repeat(step),
            Err(_) if !committed && (self.is_stalled() || self.is_overdue()) => self.abort(AbortCause::Deadline),
            Err(hold) => wait(operation, hold),
        }
    }

    /// The replicas are being lowered: the patch is repeated while the proof holds, and then the pod must go.
    fn await_pod_gone(self) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let (target, member) = (&world.target, &operation.member);
        let is_other_pod = world.subject.uid != member.uid;
        // One that was made anew with the same pod and count is lowered as the first would have been.
        let is_lowered = operation.attempt.is_some() && target.replicas == operation.to;
        let is_other_target = target.uid != operation.target && !is_lowered;
        if is_other_target && is_other_pod {
            // Nothing that was proven is about its pods.
            return end(operation, Ended::Overtaken);
        }
        if is_other_target && target.replicas != operation.from {
            return self.target_replaced();
        }
        // Its pod went as it was to, and somebody wants another one since.
        let is_wanted_anew = world.subject.uid.is_none() && operation.attempt.is_some_and(is_done);
        if target.replicas == operation.from && !self.is_replaced() && !self.is_outside() && !is_wanted_anew {
            return match self.proof() {
                Ok(()) => self.lower(),
                Err(_) if self.is_back() => self.came_back(),
                // A patch that arrives late is still ours.
                Err(hold) if operation.attempt.is_some() && self.is_under_way() => wait(operation, hold),
                Err(_) if let Some(step) = self.commit_to_repeat() => self.repeat(step),
                // Nothing that was done is final, and somebody has undone it.
                Err(_) if !operation.plan.steps.iter().any(|planned| planned.commits) => {
                    look(operation.at(first(operation), now))
                }
                Err(hold) => wait(operation, hold),
            };
        }
        if target.ordinals().contains(&member.ordinal) {
            // Somebody raised the replicas again: its pod stays, or is made anew, and everybody must agree about it.
            return look(operation.at(Work::Leave(Leave::Verifying), now));
        }
        if is_other_pod {
            return self.removed();
        }
        wait(operation, self.until_gone())
    }

    /// The pod is gone, and so must the member be, from the list of every survivor (M4).
    fn await_forgotten(self) -> Step {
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
            return wait(operation, self.until_gone());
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

    /// Everybody must agree that it is gone, and for a while (M4).
    fn await_settled(self) -> Step {
        let Self {
            operation, world, now, ..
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
            return self.await_rejoin();
        }
        self.settle((operation.work, Wait::Agreement))
    }

    /// It has left, and the target is to have a pod of that name: somebody raised the replicas, or the pod was made anew before
    /// they were lowered. It is let in again as far as the operation has shut it out. Either it comes back by itself, or a person
    /// has to see to it; in neither case has anything shrunk. There is no deadline: no other operation could begin here, and the
    /// message that says what to do would be lost.
    fn await_rejoin(self) -> Step {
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

/// The ways out of a wait: an act, another phase, or the end.
impl Leaving<'_> {
    /// It is looked after as one that we added, which may still join, or be withdrawn (M8), whichever pod it is by then.
    fn withdrawing(self) -> Operation {
        let member = Member {
            uid: None,
            ..self.operation.member.clone()
        };
        Operation {
            from: self.operation.to,
            to: self.operation.from,
            member,
            ..self.operation.at(Work::Join(Join::Patched), self.now)
        }
    }

    /// The act of a step, once what it intends is stored. That of a commit is in doubt from then on (M1).
    fn send(self, step: usize, planned: &DrainStep) -> Step {
        let committed = planned.commits || !self.operation.can_abort();
        let mut sent = self.operation.intending(self.now);
        sent.work = Work::Leave(Leave::Draining { step, committed });
        sent.reached = sent.reached.max(step + 1);
        act(sent, Effect::Drain(step))
    }

    /// What an operation that can be taken back does instead of going on: it is, or it waits. Not for long if something was done to the
    /// member already: it is missed where another one is in trouble.
    fn stopped(self) -> Option<Step> {
        if let Some(cause) = self.hinders() {
            return Some(self.abort(cause));
        }
        let hold = self.holds_on_the_way()?;
        let is_shut_out = self.operation.reached > 0;
        let has_waited = has_passed(Some(self.operation.since), self.profile.times.stall, self.now);
        Some(if self.is_overdue() || is_shut_out && has_waited {
            self.abort(AbortCause::Deadline)
        } else {
            wait(self.operation, hold)
        })
    }

    /// That is believed only when it was seen twice, so far apart that news would have come round, with nothing under way
    /// any more the first time. Then it goes on from its first step, or is taken back if nobody would begin it now.
    fn came_back(self) -> Step {
        let Self {
            operation,
            profile,
            now,
            ..
        } = self;
        if !has_passed(operation.looks.undone, profile.times.gossip, now) {
            return wait(operation, Wait::InDoubt);
        }
        if let Some(cause) = self.would_not_begin() {
            return self.abort(cause);
        }
        // One that has sent nothing yet has its gates before it.
        let has_sent = operation.reached > 0;
        let again = if has_sent {
            first(operation)
        } else {
            Work::Leave(Leave::Gating)
        };
        look(operation.at(again, now))
    }

    fn repeat(self, step: usize) -> Step {
        let again = Work::Leave(Leave::Draining { step, committed: true });
        look(self.operation.at(again, self.now))
    }

    /// Somebody lowered the replicas of an operation that cannot be taken back, or its pod is another one now: what is
    /// left of it is dealt with.
    fn overtaken(self) -> Option<Step> {
        let is_changed = self.world.target.replicas < self.operation.from || self.is_replaced() || self.is_outside();
        is_changed.then(|| look(self.operation.at(Work::Leave(Leave::Patched), self.now)))
    }

    fn lower(self) -> Step {
        if !self.is_highest() {
            return self.target_replaced();
        }
        let Operation { from, to, .. } = *self.operation;
        if to == Replicas::ZERO {
            // Nobody but a person stops the whole cluster (M11): it has left, and its pod stays.
            return look(self.operation.at(Work::Leave(Leave::Verifying), self.now));
        }
        let sent = match self.operation.work {
            Work::Leave(Leave::Patched) => self.operation.intending(self.now),
            _ => self
                .operation
                .at(Work::Leave(Leave::Patched), self.now)
                .intending(self.now),
        };
        act(sent, Effect::Lower { from, to })
    }

    /// The pod of a member that has left cannot be removed as it was meant to be: a person has to look, and may give it up.
    fn target_replaced(self) -> Step {
        if self.world.wish.stop == Some(Stop::Deleted) {
            return end(self.operation, Ended::Overtaken);
        }
        wait(self.operation, Wait::TargetReplaced)
    }

    /// The pod is gone. Whoever is listed still although this operation never lowered the replicas was removed by somebody
    /// else, undrained: what it holds is in its claim, and nobody but a person has it forgotten (M4, M10).
    fn removed(self) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let member = &operation.member;
        let is_ours = operation.attempt.is_some();
        match world.listed_by_survivors(member.ordinal, &member.name) {
            Listed::ByAll | Listed::BySome if !is_ours => end(operation, Ended::Aborted(AbortCause::ReplicasChanged)),
            Listed::Unknown if !is_ours => wait(operation, Wait::Forgotten),
            Listed::ByNone | Listed::ByAll | Listed::BySome | Listed::Unknown => {
                look(operation.at(Work::Leave(Leave::Gone), now))
            }
        }
    }
}

/// Where an operation goes from its gates.
fn first(operation: &Operation) -> Work {
    Work::Leave(if operation.plan.steps.is_empty() {
        Leave::Drained { committed: false }
    } else {
        Leave::Draining {
            step: 0,
            committed: false,
        }
    })
}
