//! Chooses the next operation, if any.

use jiff::Timestamp;

use super::operation::{AbortCause, Join, Leave, Looks, Member, Operation, Plan, Work};
use super::profile::Profile;
use super::world::World;
use crate::Replicas;

/// The reason why no operation begins.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Idle {
    /// The cluster has the desired member count.
    AtGoal,
    /// A limit holds the cluster at a member count that the profile's `sizes` does not allow (M20).
    Held,
    /// The user stopped the cluster: `spec.replicas` is 0 (M11).
    Stopped,
    /// The autoscaler is not allowed to run operations now.
    Stop(super::Stop),
    /// The target, or its namespace, is being deleted.
    TargetGoing,
    /// No allowed member count lies within the bounds.
    NoAllowedSize,
    /// The named member was removed without a drain, and the user has not allowed forgetting it (M10).
    Undrained(String),
    /// The pod that would leave does not exist.
    NoPod,
    /// The status was lost and an earlier leave request may still be in flight, so no second leave may begin (M13).
    RecordLost,
    /// The highest member is leaving, but no operation is stored for it and the cluster is too unhealthy to continue
    /// that leave. No member with a higher ordinal may join meanwhile (M13).
    Leaving,
}

/// Returns the next operation toward the desired member count, or the reason why none begins (M20).
///
/// `name` maps a pod's ordinal to its member name in the cluster.
pub fn begin(
    world: &World,
    profile: &Profile,
    name: impl Fn(u32) -> String,
    id: &str,
    now: Timestamp,
) -> Result<Operation, Idle> {
    let (target, wish) = (&world.target, &world.wish);
    if target.is_going {
        return Err(Idle::TargetGoing);
    }
    if let Some(stop) = wish.stop {
        return Err(Idle::Stop(stop));
    }
    if target.replicas == Replicas::ZERO {
        return Err(Idle::Stopped);
    }
    let goal = goal(world, profile).ok_or(Idle::NoAllowedSize)?;
    let (from, count) = (target.replicas, target.replicas.get());
    let beginning = Beginning {
        world,
        profile,
        id,
        now,
    };
    let next = |to: Replicas, ordinal: u32, work: Work| Operation {
        goal,
        ..beginning.operation((from, to), (ordinal, name(ordinal)), work)
    };
    let missing = undrained(world, &name);
    if goal > from {
        // While a member is missing, a profile may report every other member as leaving (VerneMQ delays a leave until
        // all members are up). So restore the missing member anyway, which repairs the cluster (M10).
        if world.subject.is_leaving.is_yes() && missing.is_none() {
            return Err(Idle::Leaving);
        }
        let ordinal = target.ordinals().end;
        return Ok(next(Replicas::new(count + 1), ordinal, Work::Join(Join::Gating)));
    }
    if let Some((ordinal, name)) = missing {
        let is_allowed = world.may_forget(&name);
        // If the load needs the member back but the profile's `sizes` field forbids that count, do not forget the
        // member: that operation would be aborted at once.
        if is_allowed && !wish.is_called_off && wish.desired <= from {
            return Ok(next(from, ordinal, Work::Forget));
        }
        return Err(Idle::Undrained(name));
    }
    if goal < from {
        if world.is_record_lost {
            return Err(Idle::RecordLost);
        }
        let ordinal = target.ordinals().end - 1;
        world.pod(ordinal).ok_or(Idle::NoPod)?;
        return Ok(next(Replicas::new(count - 1), ordinal, Work::Leave(Leave::Gating)));
    }
    // Repeat a forget request only while all members are healthy. Otherwise the transfer of the forgotten member's data
    // would fail again.
    let is_healthy = world.is_whole() && world.is_agreed().is_yes() && !wish.is_called_off;
    let mut unrepaired = wish.unrepaired.iter().filter(|_| is_healthy);
    if let Some(ordinal) = unrepaired.find(|ordinal| !target.ordinals().contains(ordinal)) {
        let again = next(from, *ordinal, Work::Forget);
        return Ok(Operation { reached: 1, ..again });
    }
    Err(if profile.sizes.allows(from) {
        Idle::AtGoal
    } else {
        Idle::Held
    })
}

/// Returns the member count to scale to, or `None` if the profile allows no count within the bounds (M20).
pub(super) fn goal(world: &World, profile: &Profile) -> Option<Replicas> {
    let (wish, from) = (&world.wish, world.target.replicas);
    let fit = |size| profile.sizes.fit(size, wish.floor, wish.ceiling);
    let nearest = fit(wish.desired)?;
    // If only a limit keeps the cluster at its current count, do not round that count up to an allowed one. The
    // exception is a missing member that must be restored (M10).
    let is_held = wish.desired == from && wish.asked != Some(from);
    if is_held && nearest > from && !world.lists_removed_members() {
        return Some(from);
    }
    // A rate policy may allow only part of the way down to the next allowed member count. Go the whole way then,
    // because that count would otherwise never be reached.
    if wish.desired < from && nearest >= from {
        let farther = (wish.at_any_rate.get()..wish.desired.get()).rev().map(Replicas::new);
        return farther.filter_map(fit).find(|size| *size < from).or(Some(nearest));
    }
    Some(nearest)
}

/// Returns the metrics' recommendation, rounded to an allowed member count.
///
/// It ignores the stabilization window, because a window that holds the count does not mean that load has returned
/// (M5).
pub(super) fn recommended(world: &World, profile: &Profile) -> Option<Replicas> {
    let wish = &world.wish;
    let asked = wish.asked?;
    Some(profile.sizes.fit(asked, wish.floor, wish.ceiling).unwrap_or(asked))
}

/// The inputs that every new operation needs.
#[derive(Clone, Copy)]
struct Beginning<'a> {
    world: &'a World,
    profile: &'a Profile,
    id: &'a str,
    now: Timestamp,
}

impl Beginning<'_> {
    /// Creates an operation for the member with this ordinal and name.
    fn operation(self, (from, to): (Replicas, Replicas), (ordinal, name): (u32, String), work: Work) -> Operation {
        let Self {
            world,
            profile,
            id,
            now,
        } = self;
        // A member that joins or is forgotten has no pod.
        let pod = world.pod(ordinal).filter(|_| matches!(work, Work::Leave(_)));
        Operation {
            id: id.to_owned(),
            epoch: world.epoch,
            target: world.target.uid.clone(),
            goal: to,
            from,
            to,
            floor: world.wish.floor,
            member: Member {
                ordinal,
                uid: pod.map(|pod| pod.uid.clone()),
                name,
            },
            survivors: others(world, ordinal),
            claims: Vec::new(),
            reached: 0,
            plan: Plan::of(profile),
            work,
            started: now,
            since: now,
            sent: None,
            attempt: None,
            progress: None,
            looks: Looks::default(),
        }
    }
}

/// Returns the UIDs of all pods except the one at `ordinal`.
pub(super) fn others(world: &World, ordinal: u32) -> Vec<String> {
    let others = world.pods.iter().filter(|pod| pod.ordinal != ordinal);
    others.map(|pod| pod.uid.clone()).collect()
}

/// Creates an operation that cleans up after a leave whose stored state is lost (M13).
///
/// The new operation undoes the drain, or finishes the leave if it is past the commit. `world` must describe the pod at
/// `ordinal`. That pod was the highest when the leave began, so any pods above it were added later.
pub fn adopt(
    world: &World,
    profile: &Profile,
    ordinal: u32,
    name: impl Fn(u32) -> String,
    id: &str,
    now: Timestamp,
) -> Option<Operation> {
    let target = &world.target;
    // If the pod is being removed anyway, the effects of its drain go with it.
    let stays = !target.is_going && target.ordinals().contains(&ordinal);
    if !stays || world.pod(ordinal).is_none() {
        return None;
    }
    let below = ordinal - target.first_ordinal;
    let (from, to) = (Replicas::new(below + 1), Replicas::new(below));
    let reached = profile.drain.len();
    let cause = AbortCause::Leftover;
    let aborting = Work::Leave(Leave::Aborting { left: reached, cause });
    let beginning = Beginning {
        world,
        profile,
        id,
        now,
    };
    let adopted = Operation {
        // The goal is to keep the member, if that is still possible.
        goal: from,
        reached,
        sent: Some(now),
        ..beginning.operation((from, to), (ordinal, name(ordinal)), aborting)
    };
    match adopted.plan.commit_sent_once() {
        Some(step) if world.is_leaving(ordinal) => Some(adopted.committed_externally(step, now)),
        _ => world.residue.iter().any(|residue| residue.is_yes()).then_some(adopted),
    }
}

/// Returns the member with the lowest ordinal that was removed without a drain (M10). The other members still list it,
/// but the target no longer has its ordinal.
pub fn undrained(world: &World, name: impl Fn(u32) -> String) -> Option<(u32, String)> {
    // The number of ordinals to search beyond the target's highest one. Members with even higher ordinals are not
    // detected.
    const MAX_ORDINALS: u32 = 1_000;
    if !world.lists_removed_members() {
        return None;
    }
    let end = world.target.ordinals().end;
    let is_listed = |name: &String| world.views.iter().any(|view| view.lists(name).is_yes());
    let mut beyond = (end..end.saturating_add(MAX_ORDINALS)).map(|ordinal| (ordinal, name(ordinal)));
    // A member whose pod is still terminating is not gone yet.
    beyond.find(|(ordinal, name)| world.pod(*ordinal).is_none() && is_listed(name))
}
