//! Predicates that interpret one membership check during a leave. They choose no phase and no action.

use jiff::Timestamp;

use super::super::join::never_joined;
use super::super::operation::{AbortCause, Attempt, Leave, Looks, Operation, Progress, Reply, Work};
use super::super::plan::{others, recommended};
use super::super::world::{Fact, PodState};
use super::super::{Wait, has_passed, held_by_gate};
use super::Leaving;
use crate::Seconds;

/// Conditions that block or abort a leave.
impl Leaving<'_> {
    /// Returns the condition that the leave must wait for before its first action, if any.
    pub(super) fn blocked_at_start(self) -> Option<Wait> {
        if !self.world.target.is_settled {
            return Some(Wait::Target);
        }
        if !self.profile.quorum.allows_leaving(self.operation.from) {
            return Some(Wait::Quorum);
        }
        if !self.world.is_whole() || !self.world.is_agreed().is_yes() {
            return Some(Wait::Agreement);
        }
        held_by_gate(self.world, true)
    }

    /// Returns the condition that the leave must wait for before each action up to the commit, if any.
    pub(super) fn blocked_during_drain(self) -> Option<Wait> {
        if !self.profile.quorum.allows_leaving(self.operation.from) {
            return Some(Wait::Quorum);
        }
        let leaver = self.operation.member.ordinal;
        let healthy = Fact::all(self.world.survivors(leaver).map(|view| view.is_healthy));
        let ready = self.world.target.ordinals().filter(|ordinal| *ordinal != leaver);
        let mut ready = ready.map(|ordinal| self.world.pod(ordinal).is_some_and(|pod| pod.is_ready));
        let is_one_cluster = self.world.is_known_among(|| self.survivors());
        if !healthy.is_yes() || !is_one_cluster.is_yes() || !ready.all(|ready| ready) {
            return Some(Wait::Agreement);
        }
        held_by_gate(self.world, false)
    }

    /// Returns the reason to abort a leave that has not committed, if any.
    pub(super) fn abort_cause(self) -> Option<AbortCause> {
        let Self {
            operation,
            world,
            profile,
            ..
        } = self;
        let (target, wish) = (&world.target, &world.wish);
        let is_gate_closed = || world.shut_gate(false).is_some_and(|gate| gate.is_open.is_no());
        let began = operation.work != Work::Leave(Leave::Gating);
        if let Some(cause) = operation.cancel_reason(world, profile) {
            Some(cause)
        } else if !self.is_highest() {
            Some(AbortCause::TargetChanged)
        } else if world.subject.uid != operation.member.uid || began && self.is_evicted() {
            Some(AbortCause::PodReplaced)
        } else if operation.to < wish.floor {
            Some(AbortCause::Bounds)
        } else if operation.looks.is_reversed() {
            Some(AbortCause::Load)
        } else if began && !target.is_settled {
            Some(AbortCause::TargetChanged)
        } else if began && is_gate_closed() {
            Some(AbortCause::Gate)
        } else {
            None
        }
    }

    /// Returns whether the latest decision with a recommendation needs the leaving member.
    pub(super) fn is_member_needed(self) -> bool {
        match recommended(self.world, self.profile) {
            Some(replicas) => replicas > self.operation.to,
            None => self.operation.looks.turned > 0,
        }
    }

    /// Returns the reason not to drain a member again after it turned out to be still in the cluster, if any.
    pub(super) fn reason_not_to_restart(self) -> Option<AbortCause> {
        let Self {
            operation,
            world,
            profile,
            ..
        } = self;
        let is_refused = operation
            .attempt
            .is_some_and(|attempt| attempt.reply == Some(Reply::Refused));
        if recommended(world, profile).unwrap_or(world.wish.desired) > operation.to {
            Some(AbortCause::Load)
        } else if is_refused {
            Some(AbortCause::Refused)
        } else if has_passed(Some(operation.started), profile.times.total, self.now) {
            // Each restart begins a new phase, so `is_overdue` might never end them.
            Some(AbortCause::Deadline)
        } else {
            None
        }
    }
}

/// Evidence of whether the member has left.
impl Leaving<'_> {
    /// Checks both sides of the proof: every remaining member confirms the leave, and the leaving member has no clients
    /// (M2).
    ///
    /// The remaining members must form one cluster, and it must be the cluster that the member left. A recreated pod
    /// that has not found its peers lists no members, so it cannot confirm the leave.
    pub(super) fn proof(self) -> Result<(), Wait> {
        // A member whose pod is being recreated cannot confirm the leave.
        if !self.world.drained.is_yes() || !self.all_survivors_have_pods() {
            return Err(Wait::Proof);
        }
        if !self.survivors_are_original_cluster() {
            return Err(Wait::NobodyAffirms);
        }
        match self.world.subject.is_quiet() {
            Fact::Yes => Ok(()),
            Fact::No if !self.is_about_to_stop() => Err(Wait::LeaverServesAlone),
            Fact::No | Fact::Unknown => Err(Wait::LeaverUnknown),
        }
    }

    /// Returns whether the member has just left and has no clients. Its pod stays Ready for a few seconds until it
    /// exits.
    fn is_about_to_stop(&self) -> bool {
        let has_just_left = !has_passed(Some(self.operation.since), self.profile.times.gossip, self.now);
        self.world.subject.is_idle.is_yes() && has_just_left
    }

    /// Returns the index of a repeatable commit whose effect has been lost, so that it must be sent again.
    ///
    /// This happens if the member that took over the data was recreated, or if the earlier confirmation was wrong.
    pub(super) fn commit_to_repeat(self) -> Option<usize> {
        let steps = self.operation.plan.steps.iter().zip(&self.world.done);
        let mut steps = steps.map(|(planned, done)| planned.commits && planned.is_repeatable && done.is_no());
        steps.position(|is_undone| is_undone)
    }

    /// Returns whether the pod has had its time to start, but never joined the cluster. Such a pod was added by another
    /// writer, and blocks every leave until it joins.
    pub(super) fn is_newcomer(self) -> bool {
        !self.is_starting() && never_joined(self.world, self.profile, &self.operation.member, false).is_yes()
    }

    /// Returns whether the member is in the cluster and not leaving. If so, the commit had no effect or the member has
    /// rejoined.
    ///
    /// The member's own list must show this too, because the other members' lists may be stale.
    pub(super) fn is_back(self) -> bool {
        self.belongs() && self.world.subject.is_leaving.is_no()
    }

    /// Returns whether the member and all its peers list each other.
    ///
    /// If a pod that an earlier check found in the cluster still exists, the peers must include such a pod. Otherwise
    /// the member belongs to a different cluster.
    fn belongs(self) -> bool {
        let (member, world) = (&self.operation.member, self.world);
        let lists = |ordinal: u32, name: &str| world.view(ordinal).is_some_and(|view| view.lists(name).is_yes());
        let has_known_pod = self.survivors().any(|pod| self.operation.knows(pod));
        lists(member.ordinal, &member.name)
            && (self.peers()).any(|pod| !has_known_pod || self.operation.knows(pod))
            && (self.peers()).all(|pod| lists(member.ordinal, &pod.member) && lists(pod.ordinal, &member.name))
    }

    /// Returns whether a member whose pod was due for removal has rejoined and serves clients again.
    ///
    /// The member then holds unique data, so deleting its pod counts as a removal without a drain (M10). If the pod
    /// stays, the rejoin must be confirmed by a second check, because the other members' lists may predate the leave.
    pub(super) fn serves_again(self) -> bool {
        let Self { operation, world, .. } = self;
        let stays = world.target.ordinals().contains(&operation.member.ordinal);
        let is_sure = !stays || has_passed(operation.looks.undone, self.profile.times.gossip, self.now);
        let is_let_in = self.outliving.left_behind(operation, world, Fact::Unknown).is_none();
        let is_serving = world.subject.is_ready && !world.subject.is_claim_terminating;
        self.was_scaled_away() && is_serving && self.belongs() && is_sure && is_let_in
    }
}

/// Evidence of which pods form the cluster.
impl Leaving<'_> {
    fn survivors(&self) -> impl Iterator<Item = &PodState> {
        let leaver = self.operation.member.ordinal;
        self.world.pods.iter().filter(move |pod| pod.ordinal != leaver)
    }

    /// Returns the remaining pods that are, or might be, on another member's list.
    ///
    /// An unlisted pod, such as one that restarted after it had left, is not in the cluster. So its own list is
    /// ignored.
    fn peers(&self) -> impl Iterator<Item = &PodState> {
        let is_listed = |pod: &&PodState| {
            let mut others = self.world.survivors(pod.ordinal).map(|view| view.lists(&pod.member));
            others.any(|lists| !lists.is_no())
        };
        self.survivors().filter(is_listed)
    }

    /// Returns whether every member with a lower ordinal has a pod.
    fn all_survivors_have_pods(&self) -> bool {
        let leaver = self.operation.member.ordinal;
        let mut others = self.world.target.ordinals().take_while(|ordinal| *ordinal < leaver);
        others.all(|ordinal| self.world.pod(ordinal).is_some())
    }

    /// Returns whether the remaining members are still the original cluster. They must list each other, and an earlier
    /// check must have found one of their pods in the cluster.
    pub(super) fn survivors_are_original_cluster(&self) -> bool {
        let is_known = self.survivors().any(|pod| self.operation.knows(pod));
        is_known && self.world.is_known_among(|| self.survivors()).is_yes()
    }

    /// Returns the UIDs of the pods that are known to be in the cluster. A pod qualifies if it and an already known
    /// pod, or it and the leaving member, list each other.
    fn cluster_pod_uids(&self) -> Vec<String> {
        if self.survivors_are_original_cluster() {
            others(self.world, self.operation.member.ordinal)
        } else if self.belongs() {
            self.peers().map(|pod| pod.uid.clone()).collect()
        } else {
            self.operation.survivors.clone()
        }
    }
}

/// Evidence of what happened to the member's pod.
impl Leaving<'_> {
    /// Returns whether lowering the replicas would remove this member's pod. Editing `spec.ordinals.start` can change
    /// that.
    pub(super) fn is_highest(self) -> bool {
        let Self { operation, world, .. } = self;
        world.target.first_ordinal.saturating_add(operation.to.get()) == operation.member.ordinal
    }

    /// Returns whether the pod is being deleted externally. The drain must then be undone, so that the replacement pod
    /// can serve clients.
    fn is_evicted(self) -> bool {
        let pod = self.world.pod(self.operation.member.ordinal);
        pod.is_some_and(|pod| pod.is_terminating)
    }

    /// Returns whether the member's pod was replaced. The proof for the old pod does not apply to the new one.
    pub(super) fn is_replaced(self) -> bool {
        let uid = &self.world.subject.uid;
        uid.is_some() && *uid != self.operation.member.uid
    }

    /// Returns whether the pod is gone and its ordinal is out of range, as after an edit of `spec.ordinals.start`.
    pub(super) fn is_outside(self) -> bool {
        let ordinals = self.world.target.ordinals();
        self.world.subject.uid.is_none() && !ordinals.contains(&self.operation.member.ordinal)
    }

    /// Returns whether the replicas were lowered to remove this pod, by the operator or by another writer.
    fn was_scaled_away(self) -> bool {
        match self.operation.work {
            Work::Leave(Leave::Patched) => self.world.target.replicas != self.operation.from,
            Work::Leave(Leave::Gone | Leave::Verifying) => true,
            _ => false,
        }
    }
}

/// Tracking of progress and deadlines.
impl Leaving<'_> {
    /// Returns the operation updated with this check's observations.
    pub(super) fn updated(self) -> Operation {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let is_reversed = operation.can_abort() && recommended(world, profile) > Some(operation.to);
        let since = |holds: bool, since: Option<Timestamp>| if holds { since.or(Some(now)) } else { None };
        // A pod that is going says nothing about its successor, which stale lists would show as a member at once.
        let is_going = !world.target.ordinals().contains(&operation.member.ordinal) || self.is_evicted();
        let may_be_back = self.was_scaled_away() && !is_going || world.subject.is_leaving.is_no();
        // A request that is still in flight may take effect later, so the member does not count as back yet.
        let is_back = may_be_back && self.belongs() && !self.is_in_flight();
        Operation {
            survivors: self.cluster_pod_uids(),
            claims: self.unused_claims(),
            progress: self.moved(),
            looks: Looks {
                turned: operation.looks.count_reversals(&world.wish, is_reversed),
                undone: since(is_back, operation.looks.undone),
                drained: since(self.proof().is_ok(), operation.looks.drained),
            },
            ..operation.clone()
        }
    }

    /// Returns the progress value and the time when it last changed.
    fn moved(self) -> Option<Progress> {
        match (self.world.progress, self.operation.progress) {
            (Some(value), Some(known)) if known.value == value => Some(known),
            (Some(value), _) => Some(Progress { value, since: self.now }),
            // An unreadable progress value does not count as a stall (M19).
            (None, known) => known,
        }
    }

    pub(super) fn is_stalled(self) -> bool {
        let is_known = !self.profile.has_progress || self.world.progress.is_some();
        is_known && has_passed(Some(self.operation.last_moved()), self.profile.times.stall, self.now)
    }

    /// Returns whether the last request may still be in flight.
    pub(super) fn is_in_flight(self) -> bool {
        self.operation.is_in_flight(self.profile.times.in_flight, self.now)
    }

    /// Returns whether the leave has exceeded its deadline. The step `move` has none, so in a profile with that step, each
    /// phase gets at least half of the time (M24).
    pub(super) fn is_overdue(self) -> bool {
        let (operation, total) = (self.operation, self.profile.times.total);
        let has_had_time = has_passed(Some(operation.since), Seconds::new(total.get() / 2), self.now);
        has_passed(Some(operation.started), total, self.now) && (self.profile.move_before.is_none() || has_had_time)
    }
}

/// Returns whether the API server confirmed the patch.
pub(super) fn is_done(attempt: Attempt) -> bool {
    attempt.reply == Some(Reply::Expected)
}
