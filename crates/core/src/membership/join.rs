//! Adds one member: waits for a healthy cluster, raises the replicas, and waits until the new pod has joined.

use super::operation::{Attempt, Join, Looks, Member, Operation, Work};
use super::plan::{others, recommended};
use super::profile::Profile;
use super::world::{Fact, Listed, View, World};
use super::{AbortCause, Check, Effect, Ended, Reply, Step, Wait, act, check_again, end, has_passed, wait};

/// One membership check of a join.
type Joining<'a> = Check<'a, Join>;

pub(super) fn step(joining: Joining<'_>) -> Step {
    let Check {
        operation,
        at,
        world,
        profile,
        ..
    } = joining;
    let updated = updated(operation, world, profile);
    let joining = Check {
        operation: &updated,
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

/// Returns the operation updated with this check's observations. Like a leave, a join is withdrawn after two decisions
/// that recommend against it. Both must rest on Fresh readings, and other decisions between them do not count (M5, M8).
fn updated(operation: &Operation, world: &World, profile: &Profile) -> Operation {
    let is_reversed = recommended(world, profile).is_some_and(|count| count < operation.to);
    let pods = || world.pods.iter().filter(|pod| pod.ordinal != operation.member.ordinal);
    // A rollout replaces the existing members' pods one by one, so refresh their UIDs.
    let are_known = knows(operation, world) && world.is_known_among(pods).is_yes();
    Operation {
        survivors: if are_known {
            others(world, operation.member.ordinal)
        } else {
            operation.survivors.clone()
        },
        looks: Looks {
            turned: operation.looks.count_reversals(&world.wish, is_reversed),
            ..operation.looks
        },
        ..with_sighting(operation, world)
    }
}

/// Returns the operation, with `reached` set to 1 if it is a join and this check finds its member in the cluster. The
/// member may hold data from then on, even if its pod stops and the others no longer list it (M8).
pub(super) fn with_sighting(operation: &Operation, world: &World) -> Operation {
    let Member { ordinal, name, .. } = &operation.member;
    let shows_member = |view: &View| {
        let mut listed = view.lists.iter().flatten();
        if view.ordinal == *ordinal {
            listed.any(|other| other != name)
        } else {
            listed.any(|other| other == name)
        }
    };
    let is_seen = matches!(operation.work, Work::Join(_)) && world.views.iter().any(shows_member);
    Operation {
        reached: operation.reached.max(is_seen.into()),
        ..operation.clone()
    }
}

/// Returns whether any pod that was a member before the join still exists.
fn knows(operation: &Operation, world: &World) -> bool {
    world.pods.iter().any(|pod| operation.knows(pod))
}

impl Joining<'_> {
    fn gating(self) -> Step {
        let Self { operation, now, .. } = self;
        if let Some(cause) = self.abort_cause() {
            return end(operation, Ended::Aborted(cause));
        }
        match self.blocked_by() {
            Some(_) if has_passed(Some(operation.started), self.profile.times.total, now) => {
                end(operation, Ended::Aborted(AbortCause::Deadline))
            }
            Some(hold) => wait(operation, hold),
            None => self.undo_exclusion().unwrap_or_else(|| {
                act(
                    operation.at(Work::Join(Join::Patched), now).with_attempt(now),
                    self.raise(),
                )
            }),
        }
    }

    /// Undoes a drain step that is still in effect from an earlier member with the same name. That step would keep the
    /// new member out of the cluster (M21).
    fn undo_exclusion(self) -> Option<Step> {
        let left = self.outliving.left_behind(self.operation, self.world, Fact::Yes)?;
        Some(self.operation.undoing(left, self.profile, self.now))
    }

    fn raise(self) -> Effect {
        let Operation { from, to, .. } = *self.operation;
        Effect::Raise { from, to }
    }

    fn abort_cause(self) -> Option<AbortCause> {
        let Self {
            operation,
            world,
            profile,
            ..
        } = self;
        let cancel_reason = operation.cancel_reason(world, profile);
        let is_too_large = || (operation.to > world.wish.ceiling).then_some(AbortCause::Bounds);
        let is_reversed = || operation.looks.is_reversed().then_some(AbortCause::Load);
        cancel_reason.or_else(is_too_large).or_else(is_reversed)
    }

    fn blocked_by(self) -> Option<Wait> {
        let world = self.world;
        if !world.target.is_settled {
            return Some(Wait::Target);
        }
        if !world.is_in_order() && !self.can_restore_from_claim() || self.is_majority_lost() {
            return Some(Wait::Agreement);
        }
        if !self.is_still_listed() && !self.can_restore_from_claim() && !world.subject.has_stale_claim.is_no() {
            let may_be_undrained = world.subject.has_stale_claim.is_yes() && !self.profile.can_forget;
            return Some(if may_be_undrained {
                Wait::UndrainedClaim
            } else {
                Wait::StaleClaim
            });
        }
        // The profile's gates apply only to a leave, because a cluster that needs another member must get one.
        None
    }

    /// Returns whether the cluster still lists the joining member, because it was removed earlier without a drain. The
    /// member's data is still on its PVC, so bringing the member back repairs the cluster (M10).
    fn is_still_listed(self) -> bool {
        let Self { operation, world, .. } = self;
        world
            .views_with_pods()
            .any(|view| view.lists(&operation.member.name).is_yes())
    }

    /// Returns whether the member can be restored from its PVC although the other members do not list it.
    ///
    /// They may be unable to respond, because they have no quorum without it. The PVC must exist, because an empty
    /// member next to a cluster without a quorum would start a second cluster.
    fn can_restore_from_claim(self) -> bool {
        let Member { ordinal, name, .. } = &self.operation.member;
        let knows_itself = |own: &View| own.lists(name).is_yes();
        let is_held =
            self.world.subject.has_stale_claim.is_yes() && self.world.view(*ordinal).is_some_and(knows_itself);
        is_held && !self.world.survivors(*ordinal).any(|view| view.lists(name).is_no())
    }

    /// Returns whether so many members have been lost, along with their data, that the rest lack the quorum to admit a
    /// new member.
    fn is_majority_lost(self) -> bool {
        let Self { world, profile, .. } = self;
        let listed = world.views.iter().filter_map(|view| view.lists.as_ref()).map(Vec::len);
        let is_lost = |listed| profile.quorum.is_lost(world.pods.len(), listed);
        world.subject.has_stale_claim.is_no() && listed.max().is_some_and(is_lost)
    }

    /// Returns whether the cluster still lacks a majority although this member is back. If so, no pod can become Ready
    /// until the next member returns too (M10).
    fn still_lacks_majority(self) -> bool {
        let Self { world, profile, .. } = self;
        let (here, missing) = (world.pods.len(), world.views.len() - world.views_with_pods().count());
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
            // Either the operator never raised the replicas, or another writer has reverted the change.
            return end(operation, Ended::Aborted(AbortCause::ReplicasChanged));
        }
        if replicas == operation.from {
            // The patch has not taken effect yet. Send it again, unless the join is no longer wanted or is blocked.
            let may_arrive = !has_passed(Some(operation.since), profile.times.in_flight, now);
            return match (self.abort_cause(), self.blocked_by()) {
                (Some(_), _) if may_arrive => wait(operation, Wait::Patch),
                (Some(cause), _) => end(operation, Ended::Aborted(cause)),
                (None, Some(hold)) if may_arrive => wait(operation, hold),
                (None, Some(_)) => check_again(operation.at(Work::Join(Join::Gating), now)),
                (None, None) => act(operation.with_attempt(now), self.raise()),
            };
        }
        if replicas != operation.to {
            return end(operation, Ended::Aborted(AbortCause::ReplicasChanged));
        }
        if world.is_in_order() {
            return check_again(operation.at(Work::Join(Join::Settling), now));
        }
        if self.may_withdraw() && self.never_joined().is_yes() {
            return check_again(operation.at(Work::Join(Join::Withdrawing), now));
        }
        if let Some(step) = self.undo_exclusion() {
            return step;
        }
        if self.still_lacks_majority() {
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
                Fact::Yes if self.may_withdraw() => {
                    act(operation.with_attempt(now), Effect::Lower { from: to, to: from })
                }
                Fact::Unknown if self.may_withdraw() => wait(operation, Wait::LeaverUnknown),
                _ => check_again(operation.at(Work::Join(Join::Patched), now)),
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

    fn may_withdraw(self) -> bool {
        let wish = &self.world.wish;
        let is_unwanted = wish.stop.is_some() || self.operation.is_to_abort(wish) || self.operation.looks.is_reversed();
        is_unwanted && !self.is_starting()
    }

    fn never_joined(self) -> Fact {
        let was_seen = self.operation.reached > 0;
        if was_seen && self.world.subject.uid.is_none() {
            // The member's volume may hold data, although its pod is missing.
            return Fact::No;
        }
        // A pod has no data if the operator added it and it never joined. Only a member from before the join can confirm
        // that the pod is new.
        let is_new = !was_seen && knows(self.operation, self.world);
        never_joined(self.world, self.profile, &self.operation.member, is_new)
    }
}

/// Returns whether a new pod never joined and holds no data (M8). That requires all of the following:
///
/// - The pod and the other members do not list each other.
/// - The pod has no clients.
/// - The pod stores nothing for offline clients.
///
/// A stopped pod cannot report any of this, so it qualifies only if `is_new`. Otherwise it may be the last original
/// member of a cluster whose other pods were recreated (M2).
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
        // Without a progress metric, nothing shows whether the pod holds data. If the operator did not add it, it may
        // be the first member of a new cluster that the other pods have not joined yet.
        _ if !profile.has_progress => {
            let are_a_cluster = world.survivors_with_peers(member.ordinal).next().is_some();
            (is_new || are_a_cluster).into()
        }
        Some(left) => (left == 0).into(),
        None => Fact::Unknown,
    };
    let own = world.view(member.ordinal).and_then(|own| own.lists.as_ref());
    let lists_no_peers = own.map_or(Fact::Unknown, |lists| {
        lists.iter().all(|listed| *listed == member.name).into()
    });
    let is_stopped = if is_new { subject.is_stopped } else { Fact::No };
    Fact::all([
        is_unlisted,
        Fact::all([lists_no_peers, subject.is_idle, is_empty]).max(is_stopped),
    ])
}
