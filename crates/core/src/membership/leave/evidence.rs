//! What one look shows of a member that leaves, and of those that stay. Nothing here chooses a phase or an act.

use jiff::Timestamp;

use super::super::join::never_joined;
use super::super::operation::{AbortCause, Attempt, Leave, Looks, Operation, Progress, Reply, Work};
use super::super::plan::{asked, others};
use super::super::world::{Fact, PodState};
use super::super::{Wait, has_passed, held_by_gate};
use super::Leaving;

/// May it go on?
impl Leaving<'_> {
    /// What must be waited for before the first act.
    pub(super) fn holds_at_start(self) -> Option<Wait> {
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

    /// What must be waited for on the way, before every act that can still be left out.
    pub(super) fn holds_on_the_way(self) -> Option<Wait> {
        if !self.profile.quorum.allows_leaving(self.operation.from) {
            return Some(Wait::Quorum);
        }
        let leaver = self.operation.member.ordinal;
        let well = Fact::all(self.world.survivors(leaver).map(|view| view.is_healthy));
        let ready = self.world.target.ordinals().filter(|ordinal| *ordinal != leaver);
        let mut ready = ready.map(|ordinal| self.world.pod(ordinal).is_some_and(|pod| pod.is_ready));
        let is_one_cluster = self.world.is_known_among(|| self.survivors());
        if !well.is_yes() || !is_one_cluster.is_yes() || !ready.all(|ready| ready) {
            return Some(Wait::Agreement);
        }
        held_by_gate(self.world, false)
    }

    /// What takes back an operation that can be taken back.
    pub(super) fn hinders(self) -> Option<AbortCause> {
        let Self {
            operation,
            world,
            profile,
            ..
        } = self;
        let (target, wish) = (&world.target, &world.wish);
        let is_gate_closed = || world.shut_gate(false).is_some_and(|gate| gate.is_open.is_no());
        let began = operation.work != Work::Leave(Leave::Gating);
        if let Some(cause) = operation.why_called_off(world, profile) {
            Some(cause)
        } else if !self.is_highest() {
            Some(AbortCause::TargetChanged)
        } else if world.subject.uid != operation.member.uid || began && self.is_evicted() {
            Some(AbortCause::PodReplaced)
        } else if operation.to < wish.floor {
            Some(AbortCause::Bounds)
        } else if operation.looks.is_turned() {
            Some(AbortCause::Load)
        } else if began && !target.is_settled {
            Some(AbortCause::TargetChanged)
        } else if began && is_gate_closed() {
            Some(AbortCause::Gate)
        } else {
            None
        }
    }

    /// Why a member that is back is not drained anew.
    pub(super) fn would_not_begin(self) -> Option<AbortCause> {
        let Self {
            operation,
            world,
            profile,
            ..
        } = self;
        let is_refused = operation
            .attempt
            .is_some_and(|attempt| attempt.reply == Some(Reply::Refused));
        if asked(world, profile).unwrap_or(world.wish.desired) > operation.to {
            Some(AbortCause::Load)
        } else if is_refused {
            Some(AbortCause::Refused)
        } else if self.is_overdue() {
            Some(AbortCause::Deadline)
        } else {
            None
        }
    }
}

/// Has it left, or is it a member?
impl Leaving<'_> {
    /// Both sides, in this one look: every survivor affirms it, and the member serves nobody (M2). The survivors count only
    /// as one cluster, and as the one that the member was of: a pod that was made anew and has not found the others knows
    /// of no member, and that is no affirmation.
    pub(super) fn proof(self) -> Result<(), Wait> {
        // Whose pod is being made anew affirms nothing.
        if !self.world.drained.is_yes() || !self.is_everybody_there() {
            return Err(Wait::Proof);
        }
        if !self.are_of_the_cluster() {
            return Err(Wait::NobodyAffirms);
        }
        match self.world.subject.is_quiet() {
            Fact::Yes => Ok(()),
            Fact::No if !self.is_about_to_stop() => Err(Wait::LeaverServesAlone),
            Fact::No | Fact::Unknown => Err(Wait::LeaverUnknown),
        }
    }

    /// Whether it has left a moment ago and has no client: its process takes some seconds to end, and its pod is Ready until then.
    fn is_about_to_stop(&self) -> bool {
        let has_just_left = !has_passed(Some(self.operation.since), self.profile.times.gossip, self.now);
        self.world.subject.is_idle.is_yes() && has_just_left
    }

    /// A commit that may be sent again and is known not to be done, although it once was: whoever took over what the member held
    /// was made anew, or it was hearsay.
    pub(super) fn commit_to_repeat(self) -> Option<usize> {
        let steps = self.operation.plan.steps.iter().zip(&self.world.done);
        let mut steps = steps.map(|(planned, done)| planned.commits && planned.is_repeatable && done.is_no());
        steps.position(|is_undone| is_undone)
    }

    /// Whether it never was a member: somebody else added its pod, which has not come in, and nobody can leave before it has.
    pub(super) fn is_newcomer(self) -> bool {
        never_joined(self.world, self.profile, &self.operation.member, false).is_yes()
    }

    /// It belongs to the cluster and is not leaving: what was intended has not happened, or the member has come back. What the others
    /// list may be old news; what it lists itself is not.
    pub(super) fn is_back(self) -> bool {
        self.belongs() && self.world.subject.is_leaving.is_no()
    }

    /// Everybody of the cluster lists the member, and the member itself lists all of them. One of them was there before, if any of those
    /// is left: else it is another cluster.
    fn belongs(self) -> bool {
        let (member, world) = (&self.operation.member, self.world);
        let lists = |ordinal: u32, name: &str| world.view(ordinal).is_some_and(|view| view.lists(name).is_yes());
        let is_anybody_left = self.survivors().any(|pod| self.operation.knows(pod));
        lists(member.ordinal, &member.name)
            && (self.neighbours()).any(|pod| !is_anybody_left || self.operation.knows(pod))
            && (self.neighbours()).all(|pod| lists(member.ordinal, &pod.member) && lists(pod.ordinal, &member.name))
    }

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
}

/// Which pods are the cluster?
impl Leaving<'_> {
    fn survivors(&self) -> impl Iterator<Item = &PodState> {
        let leaver = self.operation.member.ordinal;
        self.world.pods.iter().filter(move |pod| pod.ordinal != leaver)
    }

    /// The other pods but those that nobody else lists: such a one is of no cluster, for example because it was started again after it
    /// had left, and is not asked for its opinion.
    fn neighbours(&self) -> impl Iterator<Item = &PodState> {
        let is_listed = |pod: &&PodState| {
            let mut others = self.world.survivors(pod.ordinal).map(|view| view.lists(&pod.member));
            others.any(|lists| !lists.is_no())
        };
        self.survivors().filter(is_listed)
    }

    /// Whether every member below this one, which are those that stay, has a pod.
    fn is_everybody_there(&self) -> bool {
        let leaver = self.operation.member.ordinal;
        let mut others = self.world.target.ordinals().take_while(|ordinal| *ordinal < leaver);
        others.all(|ordinal| self.world.pod(ordinal).is_some())
    }

    /// Whether the survivors know each other, and one of them is known from the looks before.
    pub(super) fn are_of_the_cluster(&self) -> bool {
        let is_known = self.survivors().any(|pod| self.operation.knows(pod));
        is_known && self.world.is_known_among(|| self.survivors()).is_yes()
    }

    /// The pods that are known to be of the cluster, as of this look: whoever is of one mind with those that were, or with
    /// the member itself.
    fn of_the_cluster(&self) -> Vec<String> {
        if self.are_of_the_cluster() {
            others(self.world, self.operation.member.ordinal)
        } else if self.belongs() {
            self.neighbours().map(|pod| pod.uid.clone()).collect()
        } else {
            self.operation.survivors.clone()
        }
    }
}

/// What has become of its pod?
impl Leaving<'_> {
    /// Whether it is the pod of this member that goes when the replicas are lowered: `spec.ordinals.start` may be edited.
    pub(super) fn is_highest(self) -> bool {
        let Self { operation, world, .. } = self;
        world.target.first_ordinal.saturating_add(operation.to.get()) == operation.member.ordinal
    }

    /// Whether its pod is on its way out without us: another one will stand in its place, which must find the cluster as it was.
    fn is_evicted(self) -> bool {
        let pod = self.world.pod(self.operation.member.ordinal);
        pod.is_some_and(|pod| pod.is_terminating)
    }

    /// Whether another pod stands in the place of the member: what was proven of the one says nothing of the other.
    pub(super) fn is_replaced(self) -> bool {
        let uid = &self.world.subject.uid;
        uid.is_some() && *uid != self.operation.member.uid
    }

    /// Whether the pod is gone and has no place any more, whatever the count: `spec.ordinals.start` may be edited.
    pub(super) fn is_outside(self) -> bool {
        let ordinals = self.world.target.ordinals();
        self.world.subject.uid.is_none() && !ordinals.contains(&self.operation.member.ordinal)
    }

    /// Whether its pod was to go with the replicas that were lowered, whoever did that.
    fn was_to_go(self) -> bool {
        match self.operation.work {
            Work::Leave(Leave::Patched) => self.world.target.replicas != self.operation.from,
            Work::Leave(Leave::Gone | Leave::Verifying) => true,
            _ => false,
        }
    }
}

/// Does it move, and since when?
impl Leaving<'_> {
    /// The operation with what this look adds to what the looks before it found.
    pub(super) fn noted(self) -> Operation {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let is_turned = operation.can_abort() && asked(world, profile) > Some(operation.to);
        let since = |holds: bool, since: Option<Timestamp>| if holds { since.or(Some(now)) } else { None };
        // What was sent and is under way may begin to work between two looks that both find nothing of it.
        let may_be_back = self.was_to_go() || world.subject.is_leaving.is_no();
        let is_back = may_be_back && self.belongs() && !self.is_under_way();
        Operation {
            survivors: self.of_the_cluster(),
            progress: self.moved(),
            looks: Looks {
                turned: operation.looks.turned_by(&world.wish, is_turned),
                undone: since(is_back, operation.looks.undone),
                drained: since(self.proof().is_ok(), operation.looks.drained),
            },
            ..operation.clone()
        }
    }

    /// The number that shows it going on, as of this look.
    fn moved(self) -> Option<Progress> {
        match (self.world.progress, self.operation.progress) {
            (Some(value), Some(known)) if known.value == value => Some(known),
            (Some(value), _) => Some(Progress { value, since: self.now }),
            // Not known is not the same as not moving (M19).
            (None, known) => known,
        }
    }

    pub(super) fn is_stalled(self) -> bool {
        let is_known = !self.profile.has_progress || self.world.progress.is_some();
        is_known && has_passed(Some(self.operation.last_moved()), self.profile.times.stall, self.now)
    }

    /// Whether the last act may still arrive.
    pub(super) fn is_under_way(self) -> bool {
        self.operation.is_under_way(self.profile.times.in_flight, self.now)
    }

    pub(super) fn is_overdue(self) -> bool {
        has_passed(Some(self.operation.started), self.profile.times.total, self.now)
    }
}

/// Whether the API server has said that it is.
pub(super) fn is_done(attempt: Attempt) -> bool {
    attempt.reply == Some(Reply::Expected)
}
