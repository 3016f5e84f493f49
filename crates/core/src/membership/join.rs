//! A member more: gates, patch, and a pod that is not only Ready but in the cluster.

use super::operation::{Attempt, Join, Looks, Member, Operation, Work};
use super::plan::{asked, others};
use super::profile::Profile;
use super::world::{Fact, Listed, View, World};
use super::{AbortCause, Effect, Ended, Reply, Round, Step, Wait, act, end, has_passed, look, wait};

/// One look at a member that comes.
type Joining<'a> = Round<'a, Join>;

pub(super) fn step(joining: Joining<'_>) -> Step {
    let Round {
        operation,
        at,
        world,
        profile,
        ..
    } = joining;
    let noted = noted(operation, world, profile);
    let joining = Round {
        operation: &noted,
        ..joining
    };
    if at != Join::Gating && world.target.uid != operation.target {
        return end(operation, Ended::Aborted(AbortCause::TargetChanged));
    }
    match at {
        Join::Gating => joining.gating(),
        Join::Patched => joining.patched(),
        Join::Settling => joining.settling(),
        Join::Withdrawing => joining.withdrawing(),
    }
}

/// A growth is withdrawn, as a shrink is, after two Fresh decisions that want it no more (M5, M8).
fn noted(operation: &Operation, world: &World, profile: &Profile) -> Operation {
    let is_turned = asked(world, profile).is_some_and(|asked| asked < operation.to);
    let pods = || world.pods.iter().filter(|pod| pod.ordinal != operation.member.ordinal);
    // A rollout replaces the pods of those who were there before, one by one.
    let are_known = knows(operation, world) && world.is_known_among(pods).is_yes();
    Operation {
        survivors: if are_known {
            others(world, operation.member.ordinal)
        } else {
            operation.survivors.clone()
        },
        looks: Looks {
            turned: operation.looks.turned_by(&world.wish, is_turned),
            ..operation.looks
        },
        ..operation.clone()
    }
}

/// Whether somebody is there who was before the one that comes.
fn knows(operation: &Operation, world: &World) -> bool {
    world.pods.iter().any(|pod| operation.knows(pod))
}

impl Joining<'_> {
    fn gating(self) -> Step {
        let Self { operation, now, .. } = self;
        if let Some(cause) = self.hinders() {
            return end(operation, Ended::Aborted(cause));
        }
        match self.holds() {
            Some(_) if has_passed(Some(operation.started), self.profile.times.total, now) => {
                end(operation, Ended::Aborted(AbortCause::Deadline))
            }
            Some(hold) => wait(operation, hold),
            None => self.let_in().unwrap_or_else(|| {
                act(
                    operation.at(Work::Join(Join::Patched), now).intending(now),
                    self.raise(),
                )
            }),
        }
    }

    /// A member of that name has left, or was removed, and something keeps the next one out (M21).
    fn let_in(self) -> Option<Step> {
        let left = self.outliving.left_behind(self.operation, self.world, Fact::Yes)?;
        Some(self.operation.undoing(left, self.profile, self.now))
    }

    fn raise(self) -> Effect {
        let Operation { from, to, .. } = *self.operation;
        Effect::Raise { from, to }
    }

    fn hinders(self) -> Option<AbortCause> {
        let Self {
            operation,
            world,
            profile,
            ..
        } = self;
        let called_off = operation.why_called_off(world, profile);
        let is_too_large = || (operation.to > world.wish.ceiling).then_some(AbortCause::Bounds);
        let is_turned = || operation.looks.is_turned().then_some(AbortCause::Load);
        called_off.or_else(is_too_large).or_else(is_turned)
    }

    fn holds(self) -> Option<Wait> {
        let world = self.world;
        if !world.target.is_settled {
            return Some(Wait::Target);
        }
        if !world.is_in_order() && !self.is_missed() || self.is_majority_lost() {
            return Some(Wait::Agreement);
        }
        if !self.is_return() && !self.is_missed() && !world.subject.has_stale_claim.is_no() {
            return Some(Wait::StaleClaim);
        }
        // The gates of the profile are for whoever leaves: a cluster that is short of a member must get one.
        None
    }

    /// The member that comes was never drained: it is listed still, what it holds is in its claim, and to bring it back
    /// heals the cluster (M10).
    fn is_return(self) -> bool {
        let Self { operation, world, .. } = self;
        world
            .views_there()
            .any(|view| view.lists(&operation.member.name).is_yes())
    }

    /// The same, by what it holds itself: the others may have no quorum without it, and tell nothing before it is back. Without its
    /// data it would not come back but join, and an empty member beside one without a quorum starts a second cluster.
    fn is_missed(self) -> bool {
        let Member { ordinal, name, .. } = &self.operation.member;
        let knows_itself = |own: &View| own.lists(name).is_yes();
        let is_held =
            self.world.subject.has_stale_claim.is_yes() && self.world.view(*ordinal).is_some_and(knows_itself);
        is_held && !self.world.survivors(*ordinal).any(|view| view.lists(name).is_no())
    }

    /// Too many have gone with what they held: those that are left cannot agree on letting anybody in.
    fn is_majority_lost(self) -> bool {
        let Self { world, profile, .. } = self;
        let listed = world.views.iter().filter_map(|view| view.lists.as_ref()).map(Vec::len);
        let is_lost = |listed| profile.quorum.is_lost(world.pods.len(), listed);
        world.subject.has_stale_claim.is_no() && listed.max().is_some_and(is_lost)
    }

    /// It is back, and there is no majority even so: nobody can be Ready before the next one is back as well (M10).
    fn is_too_few(self) -> bool {
        let Self { world, profile, .. } = self;
        let (here, missing) = (world.pods.len(), world.views.len() - world.views_there().count());
        world.subject.uid.is_some() && profile.quorum.is_lost(here, here + missing)
    }

    fn patched(self) -> Step {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        let replicas = world.target.replicas;
        let is_done = |attempt: Attempt| attempt.reply == Some(Reply::Expected);
        if replicas == operation.from && operation.attempt.is_none_or(is_done) {
            // It was not ours, or it has happened, and somebody has taken it back.
            return end(operation, Ended::Aborted(AbortCause::ReplicasChanged));
        }
        if replicas == operation.from {
            // The patch has not happened (yet). It is sent again unless nobody wants it any more, or something stands in its way now.
            let may_arrive = !has_passed(Some(operation.since), profile.times.in_flight, now);
            return match (self.hinders(), self.holds()) {
                (Some(_), _) if may_arrive => wait(operation, Wait::Patch),
                (Some(cause), _) => end(operation, Ended::Aborted(cause)),
                (None, Some(hold)) if may_arrive => wait(operation, hold),
                (None, Some(_)) => look(operation.at(Work::Join(Join::Gating), now)),
                (None, None) => act(operation.intending(now), self.raise()),
            };
        }
        if replicas != operation.to {
            return end(operation, Ended::Aborted(AbortCause::ReplicasChanged));
        }
        if world.is_in_order() {
            return look(operation.at(Work::Join(Join::Settling), now));
        }
        if self.is_unwanted() && self.never_joined().is_yes() {
            return look(operation.at(Work::Join(Join::Withdrawing), now));
        }
        if let Some(step) = self.let_in() {
            return step;
        }
        if self.is_too_few() {
            return end(operation, Ended::Overtaken);
        }
        let stalled = has_passed(Some(operation.since), profile.times.stall, now);
        wait(operation, if stalled { Wait::JoinStalled } else { Wait::Joined })
    }

    fn settling(self) -> Step {
        let Self { operation, world, .. } = self;
        if world.target.replicas != operation.to {
            return end(operation, Ended::Aborted(AbortCause::ReplicasChanged));
        }
        let back = (Work::Join(Join::Patched), Wait::Joined);
        self.settle(back)
    }

    fn withdrawing(self) -> Step {
        let Self {
            operation, world, now, ..
        } = self;
        let Operation { from, to, .. } = *operation;
        if world.target.replicas == to {
            return match self.never_joined() {
                Fact::Yes if self.is_unwanted() => act(operation.intending(now), Effect::Lower { from: to, to: from }),
                Fact::Unknown if self.is_unwanted() => wait(operation, Wait::LeaverUnknown),
                _ => look(operation.at(Work::Join(Join::Patched), now)),
            };
        }
        if world.target.replicas != from {
            return end(operation, Ended::Aborted(AbortCause::ReplicasChanged));
        }
        if world.subject.uid.is_some() {
            return wait(operation, self.until_gone());
        }
        end(operation, Ended::Withdrawn)
    }

    fn is_unwanted(self) -> bool {
        let wish = &self.world.wish;
        wish.stop.is_some() || self.operation.is_to_abort(wish) || self.operation.looks.is_turned()
    }

    fn never_joined(self) -> Fact {
        // We have added it: if it never ran it holds nothing, as long as somebody is left who would know it.
        let is_new = knows(self.operation, self.world);
        never_joined(self.world, self.profile, &self.operation.member, is_new)
    }
}

/// Whether a new pod holds nothing of anybody: no survivor lists it, nor it any of them, it serves nobody, and nothing waits there for
/// a client that is away (M8). One that is stopped cannot tell: where it is not known to be new it may be the only one that is left of a
/// cluster whose other pods were made anew (M2).
pub(super) fn never_joined(world: &World, profile: &Profile, member: &Member, is_new: bool) -> Fact {
    let subject = &world.subject;
    let is_unlisted = match world.listed_by_survivors(member.ordinal, &member.name) {
        Listed::ByNone => Fact::Yes,
        Listed::ByAll | Listed::BySome => Fact::No,
        Listed::Unknown => Fact::Unknown,
    };
    if subject.uid.is_none() {
        return is_unlisted;
    }
    let is_empty = match world.progress {
        // Where the profile cannot tell, a pod that we have not added may be the first of a new cluster, which its neighbours have not
        // joined yet.
        _ if !profile.has_progress => {
            let are_a_cluster = world.survivors_in_company(member.ordinal).next().is_some();
            (is_new || are_a_cluster).into()
        }
        Some(left) => (left == 0).into(),
        None => Fact::Unknown,
    };
    let own = world.view(member.ordinal).and_then(|own| own.lists.as_ref());
    let lists_nobody = own.map_or(Fact::Unknown, |lists| {
        lists.iter().all(|listed| *listed == member.name).into()
    });
    let is_stopped = if is_new { subject.is_stopped } else { Fact::No };
    Fact::all([
        is_unlisted,
        Fact::all([lists_nobody, subject.is_idle, is_empty]).max(is_stopped),
    ])
}
