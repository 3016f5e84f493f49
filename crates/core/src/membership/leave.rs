//! Removes the member with the highest ordinal. A leave waits for each of these in turn:
//!
//! 1. The gates open.
//! 2. The drain finishes.
//! 3. The members give the proof.
//! 4. The pod is deleted.
//! 5. The cluster forgets the member.
//! 6. The member's claims are deleted ([`claims`]).
//! 7. The cluster settles.
//!
//! Before the commit, any failure aborts the leave and undoes its steps in reverse order ([`abort`]). After the commit,
//! the leave can only continue or wait (M1). [`evidence`] interprets the results of each membership check.

mod abort;
mod claims;
mod evidence;

use super::operation::{AbortCause, Join, Leave, Member, Operation, Work};
use super::profile::DrainStep;
use super::world::{Clients, Fact, Listed, Stop};
use super::{Check, Effect, Ended, Reply, Step, Wait, act, check_again, end, has_passed, wait};
use crate::{Replicas, Seconds};
use evidence::is_done;

/// One membership check of a leave.
type Leaving<'a> = Check<'a, Leave>;

pub(super) fn step(leaving: Leaving<'_>) -> Step {
    let updated = leaving.updated();
    let leaving = Check {
        operation: &updated,
        ..leaving
    };
    if leaving.serves_again() {
        return end(&updated, Ended::Overtaken);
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

/// One handler for each phase, in the order of the phases.
impl Leaving<'_> {
    /// Waits until the target has no rollout, all members are Ready and agree, and every gate is open.
    fn await_gates(self) -> Step {
        let Self { operation, now, .. } = self;
        if let Some(cause) = self.abort_cause() {
            return end(operation, Ended::Aborted(cause));
        }
        // The member is already leaving, because of the user or an interrupted operation.
        if let Some(step) = operation.plan.commit_sent_once()
            && self.world.is_leaving(operation.member.ordinal)
        {
            return check_again(operation.committed_externally(step, now));
        }
        match self.blocked_at_start() {
            Some(_) if self.is_newcomer() => check_again(self.withdrawing()),
            Some(_) if self.is_overdue() => end(operation, Ended::Aborted(AbortCause::Deadline)),
            Some(hold) => wait(operation, hold),
            None => check_again(operation.at(first(operation), now)),
        }
    }

    /// Sends each drain step, and waits until a check shows that it is done before sending the next.
    fn await_drain(self, step: usize, committed: bool) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let Some(planned) = operation.plan.steps.get(step) else {
            return check_again(operation.at(Work::Leave(Leave::Drained { committed }), now));
        };
        let done = world.done.get(step).copied().unwrap_or(Fact::Unknown);
        // Recreated pods never knew this member, so its absence from their lists does not prove that it has left (M2).
        let is_unconfirmed = planned.commits && !committed && !self.survivors_are_original_cluster();
        if done.is_yes() && is_unconfirmed {
            return self.stopped().unwrap_or_else(|| {
                if self.is_overdue() {
                    self.abort(AbortCause::Deadline)
                } else {
                    wait(operation, Wait::NobodyAffirms)
                }
            });
        }
        if done.is_yes() {
            // A committing step is irreversible, even if the operator did not send it.
            let committed = committed || planned.commits;
            return check_again(operation.at(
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
        let is_move = operation.is_moving_clients(self.profile);
        if (planned.commits || is_move) && self.is_member_needed() {
            return self.await_next_decision(Wait::Step(planned.name.clone()));
        }
        match operation.attempt {
            None if is_move && world.clients == Clients::Moving => self.await_move(),
            None if is_move && world.clients == Clients::Stalled => self.abort(AbortCause::Gate),
            None => self.send(step, planned),
            Some(attempt) if attempt.reply == Some(Reply::Refused) => self.abort(AbortCause::Refused),
            Some(_) if self.is_stalled() || self.is_overdue() => self.abort(AbortCause::Deadline),
            Some(_) if planned.is_repeatable && operation.is_due(self.profile.times.retry, now) => {
                self.send(step, planned)
            }
            Some(_) => wait(operation, Wait::Step(planned.name.clone())),
        }
    }

    /// Lets the caller move some clients. That counts as progress, so the phase begins anew (M24).
    ///
    /// Each change of the operation is a status write. So this happens only now and then, and the profile's `progress`,
    /// which changes with every client, is left out.
    fn await_move(self) -> Step {
        let mut operation = self.operation.clone();
        operation.progress = None;
        let write_interval = Seconds::new(self.profile.times.stall.get() / 10);
        if has_passed(Some(operation.since), write_interval, self.now) {
            operation.since = self.now;
        }
        wait(&operation, Wait::Move)
    }

    /// Handles an unfinished drain step at or after the commit. The step's outcome is unknown until a check shows that
    /// it is done, or that it certainly had no effect (M1).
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

    /// Lowers the replica count once the member is proven to have left. The proof must hold for the profile's confirm
    /// time (M2, M3).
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
            // Another writer raised the replicas, so the pod stays although its member has left.
            Ok(()) if self.world.target.replicas > operation.from => {
                check_again(operation.at(Work::Leave(Leave::Verifying), now))
            }
            // Without a step that commits, the removal of the pod is the irreversible step.
            Ok(()) if !committed && self.is_member_needed() => self.await_next_decision(Wait::Proof),
            Ok(()) if has_passed(operation.looks.drained, profile.times.confirm, now) => self.lower(),
            Ok(()) => wait(operation, Wait::Proof),
            Err(_) if committed && self.is_back() => self.came_back(),
            Err(_) if let Some(step) = self.commit_to_repeat() => self.repeat(step),
            Err(_) if !committed && (self.is_stalled() || self.is_overdue()) => self.abort(AbortCause::Deadline),
            Err(hold) => wait(operation, hold),
        }
    }

    /// Repeats the patch that lowers the replica count, as long as the proof is valid. Then waits for the pod to be
    /// deleted.
    fn await_pod_gone(self) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let target = &world.target;
        let member = &operation.member;
        let is_other_pod = world.subject.uid != member.uid;
        // A recreated target with the same pod and replica count is scaled down like the original.
        let is_lowered = operation.attempt.is_some() && target.replicas == operation.to;
        let is_other_target = target.uid != operation.target && !is_lowered;
        if is_other_target && is_other_pod {
            // The proof does not apply to the new target's pods.
            return end(operation, Ended::Overtaken);
        }
        if is_other_target && target.replicas != operation.from {
            return self.target_replaced();
        }
        // The pod was deleted as planned, and another writer has since raised the replicas again.
        let is_raised_again = world.subject.uid.is_none() && operation.attempt.is_some_and(is_done);
        if target.replicas == operation.from && !self.is_replaced() && !self.is_outside() && !is_raised_again {
            return match self.proof() {
                Ok(()) => self.lower(),
                Err(_) if self.is_back() => self.came_back(),
                // The earlier patch may still take effect.
                Err(hold) if operation.attempt.is_some() && self.is_in_flight() => wait(operation, hold),
                Err(_) if let Some(step) = self.commit_to_repeat() => self.repeat(step),
                // The drain was undone externally. The profile has no irreversible step, so the drain can safely start
                // again.
                Err(_) if !operation.plan.steps.iter().any(|planned| planned.commits) => {
                    check_again(operation.at(first(operation), now))
                }
                Err(hold) => wait(operation, hold),
            };
        }
        if target.ordinals().contains(&member.ordinal) {
            // Another writer raised the replicas again. The pod stays or is recreated, so its member must rejoin.
            return check_again(operation.at(Work::Leave(Leave::Verifying), now));
        }
        if is_other_pod {
            return self.removed();
        }
        wait(operation, self.until_gone())
    }

    /// Waits until no remaining member lists the member whose pod is gone (M4), and then deletes its claims.
    fn await_forgotten(self) -> Step {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let member = &operation.member;
        let verifying = || check_again(operation.at(Work::Leave(Leave::Verifying), now));
        if world.target.ordinals().contains(&member.ordinal) {
            return verifying(); // a new pod will use that name, so it must not be forgotten
        }
        if world.subject.uid.is_some() {
            // Another pod with that name still exists.
            return wait(operation, self.until_gone());
        }
        // Some systems keep listing a drained member until it is forgotten, which is safe to do. But if a listed member
        // no longer counts as drained, it rejoined before its pod was deleted. Its PVC may then hold new data, so only
        // the user may allow forgetting it (M10).
        let holds_nothing = world.drained.is_yes() || world.subject.has_stale_claim.is_no();
        let may_forget = holds_nothing && operation.may_be_forgotten(profile, now);
        let is_kept = !holds_nothing && world.drained.is_no();
        match world.listed_by_survivors(member.ordinal, &member.name) {
            Listed::ByNone if let Some(step) = self.delete_claims() => step,
            Listed::ByNone => match self.outliving.left_behind(operation, world, Fact::Unknown) {
                Some(index) => operation.undoing(index, profile, now),
                None => verifying(),
            },
            Listed::ByAll | Listed::BySome if may_forget => act(operation.with_attempt(now), Effect::Forget),
            // The PVC may be deleted a little later than the pod, so wait for the profile's stall time before giving
            // up.
            Listed::ByAll | Listed::BySome
                if is_kept && has_passed(Some(operation.since), profile.times.stall, now) =>
            {
                end(operation, Ended::Overtaken)
            }
            Listed::ByAll | Listed::BySome | Listed::Unknown => wait(operation, Wait::Forgotten),
        }
    }

    /// Waits until all members have agreed for the settle time that the member is gone (M4).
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
            // Either the member rejoined briefly before its pod was deleted, or a drain request arrived late. So forget
            // the member and undo its drain steps again.
            return check_again(operation.at(Work::Leave(Leave::Gone), now));
        }
        let may_go = world.target.replicas == operation.from && operation.to > Replicas::ZERO;
        let is_there = world.subject.uid == operation.member.uid;
        if is_again && may_go && is_there && self.proof().is_ok() {
            // The replicas were raised and lowered again, so this member's pod is again the next to be removed.
            return check_again(operation.at(Work::Leave(Leave::Patched), now));
        }
        if is_again {
            return self.await_rejoin();
        }
        self.settle((operation.work, Wait::Agreement))
    }

    /// Waits for a member to rejoin after it has left. Its pod stays, because the replica count was raised, or because
    /// the pod was recreated before the count was lowered.
    ///
    /// This first undoes the drain steps that keep the member out. The member then rejoins by itself, or with the
    /// user's help. There is no deadline: giving up would let no other operation begin, and would remove the
    /// instructions for the user from the status.
    fn await_rejoin(self) -> Step {
        let Self { operation, world, .. } = self;
        // The replicas were raised just as the claim was deleted, so the member must get no data before it has a new one.
        if world.subject.is_claim_terminating {
            return wait(operation, Wait::LeftAndStays);
        }
        let left = self
            .last_residue()
            .or_else(|| self.outliving.left_behind(operation, world, Fact::Yes));
        match left {
            Some(index) => operation.undoing(index, self.profile, self.now),
            None => wait(operation, Wait::LeftAndStays),
        }
    }
}

/// The transitions out of a phase: an action, another phase, or the end of the operation.
impl Leaving<'_> {
    /// Turns the leave into a join of the same ordinal, so that the pod can still join or be withdrawn (M8).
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

    /// Returns the step that stores and then sends a drain request. Once a commit is stored, it counts as possibly sent
    /// (M1).
    fn send(self, step: usize, planned: &DrainStep) -> Step {
        let committed = planned.commits || !self.operation.can_abort();
        let mut sent = self.operation.with_attempt(self.now);
        sent.work = Work::Leave(Leave::Draining { step, committed });
        sent.reached = sent.reached.max(step + 1);
        act(sent, Effect::Drain(step))
    }

    /// Returns an abort or a wait if the leave cannot continue before its commit.
    ///
    /// If the member is already partly drained, the leave waits only for the stall time and is then aborted. The
    /// cluster needs the member back while another member is failing.
    fn stopped(self) -> Option<Step> {
        if let Some(cause) = self.abort_cause() {
            return Some(self.abort(cause));
        }
        let hold = self.blocked_during_drain()?;
        let is_shut_out = self.operation.reached > 0;
        let has_waited = has_passed(Some(self.operation.since), self.profile.times.stall, self.now);
        Some(if self.is_overdue() || is_shut_out && has_waited {
            self.abort(AbortCause::Deadline)
        } else {
            wait(self.operation, hold)
        })
    }

    /// Postpones the irreversible step until the next decision aborts or confirms the leave (M5). If none does within the
    /// stall time, the last decision counts, because the member is out of service meanwhile.
    fn await_next_decision(self, hold: Wait) -> Step {
        // A drain that has no commit can itself take longer than the stall time.
        let since = self.operation.looks.drained.unwrap_or(self.operation.since);
        if has_passed(Some(since), self.profile.times.stall, self.now) || self.is_overdue() {
            return self.abort(AbortCause::Load);
        }
        wait(self.operation, hold)
    }

    /// Handles a member that is still in the cluster after the commit.
    ///
    /// Two checks must find it there, at least the profile's gossip time apart. No request may be in flight at the
    /// first check. The leave then restarts from its first step, unless a reason to abort it has arisen.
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
        if let Some(cause) = self.reason_not_to_restart() {
            return self.abort(cause);
        }
        // A leave that has sent no request yet must pass its gates first.
        let has_sent = operation.reached > 0;
        let again = if has_sent {
            first(operation)
        } else {
            Work::Leave(Leave::Gating)
        };
        check_again(operation.at(again, now))
    }

    fn repeat(self, step: usize) -> Step {
        let again = Work::Leave(Leave::Draining { step, committed: true });
        check_again(self.operation.at(again, self.now))
    }

    /// Skips to the `Patched` phase if the pod is removed externally after the commit. That happens if another writer
    /// lowers the replica count, or if the pod is replaced.
    fn overtaken(self) -> Option<Step> {
        let is_changed = self.world.target.replicas < self.operation.from || self.is_replaced() || self.is_outside();
        is_changed.then(|| check_again(self.operation.at(Work::Leave(Leave::Patched), self.now)))
    }

    fn lower(self) -> Step {
        if !self.is_highest() {
            return self.target_replaced();
        }
        let Operation { from, to, .. } = *self.operation;
        if to == Replicas::ZERO {
            // Only the user may stop the whole cluster (M11), so the last pod stays although its member has left.
            return check_again(self.operation.at(Work::Leave(Leave::Verifying), self.now));
        }
        let sent = match self.operation.work {
            Work::Leave(Leave::Patched) => self.operation.with_attempt(self.now),
            _ => self
                .operation
                .at(Work::Leave(Leave::Patched), self.now)
                .with_attempt(self.now),
        };
        let claims = self.proven_claims();
        act(Operation { claims, ..sent }, Effect::Lower { from, to })
    }

    /// Waits for the user to intervene, because lowering the replica count would no longer remove the drained pod.
    /// Deleting the autoscaler ends the wait.
    fn target_replaced(self) -> Step {
        if self.world.wish.stop == Some(Stop::Deleted) {
            return end(self.operation, Ended::Overtaken);
        }
        wait(self.operation, Wait::TargetReplaced)
    }

    /// Chooses the next phase once the leaving member's pod is gone.
    ///
    /// If this operation never lowered the replicas and the member is still listed, another writer removed it without a
    /// drain. Its PVC still holds data, so only the user may have it forgotten (M4, M10).
    fn removed(self) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let member = &operation.member;
        let has_patched = operation.attempt.is_some();
        match world.listed_by_survivors(member.ordinal, &member.name) {
            Listed::ByAll | Listed::BySome if !has_patched => {
                end(operation, Ended::Aborted(AbortCause::ReplicasChanged))
            }
            Listed::Unknown if !has_patched => wait(operation, Wait::Forgotten),
            Listed::ByNone | Listed::ByAll | Listed::BySome | Listed::Unknown => {
                check_again(operation.at(Work::Leave(Leave::Gone), now))
            }
        }
    }
}

/// Returns the first phase after the gates.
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
