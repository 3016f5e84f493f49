//! Which operation comes next, if any.

use jiff::Timestamp;

use super::operation::{AbortCause, Join, Leave, Looks, Member, Operation, Plan, Work};
use super::profile::Profile;
use super::world::World;
use crate::Replicas;

/// Why no operation begins.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Idle {
    /// The cluster has the size that is asked for.
    AtGoal,
    /// It is held at a size that is none to rest at (M20).
    Held,
    /// All of it was stopped by a person: `spec.replicas` is 0, or not every member is back since (M11).
    Stopped,
    /// What stands in the way of every operation now.
    Stop(super::Stop),
    /// The target, or its namespace, is being deleted.
    TargetGoing,
    /// No allowed size lies within the bounds.
    NoAllowedSize,
    /// A member of this name left without a drain, and nobody has allowed to forget it (M10).
    Undrained(String),
    /// The pod that would leave is not there.
    NoPod,
    /// The status was lost, and a leave that was sent before may still arrive: a second one must not begin beside it (M13).
    RecordLost,
    /// The highest member is leaving, which no status tells, and the others are not well enough to go on with it: nobody comes in
    /// above it (M13).
    Leaving,
}

/// The operation that leads to the size wished for, one member at a time (M20). `name` is what the cluster will call a
/// member, by its ordinal.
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
        // While somebody is missing a profile may say so of every other one (VerneMQ waits with a leave until all are up), and to bring
        // back who is missing heals the cluster (M10).
        if world.subject.is_leaving.is_yes() && missing.is_none() {
            return Err(Idle::Leaving);
        }
        let ordinal = target.ordinals().end;
        return Ok(next(Replicas::new(count + 1), ordinal, Work::Join(Join::Gating)));
    }
    if let Some((ordinal, name)) = missing {
        let is_allowed = world.may_forget(&name);
        // Where the load wants it back and the sizes do not let it, it is held: to forget it would be taken back at once.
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
    // Only where nobody is down: it would come to nothing again.
    let is_well = world.is_whole() && world.is_agreed().is_yes() && !wish.is_called_off;
    let mut unrepaired = wish.unrepaired.iter().filter(|_| is_well);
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

/// The size to go to from the one of now, if the profile allows one (M20).
pub(super) fn goal(world: &World, profile: &Profile) -> Option<Replicas> {
    let (wish, from) = (&world.wish, world.target.replicas);
    let fit = |size| profile.sizes.fit(size, wish.floor, wish.ceiling);
    let nearest = fit(wish.desired)?;
    // Something holds the cluster here, and nobody asks for more. Who is missing is brought back all the same (M10).
    let is_held = wish.desired == from && wish.asked != Some(from);
    if is_held && nearest > from && !world.lists_others() {
        return Some(from);
    }
    // A limit of rate that allows a part of the way to the next smaller size allows that size, or it would never be reached.
    if wish.desired < from && nearest >= from {
        let farther = (wish.at_any_rate.get()..wish.desired.get()).rev().map(Replicas::new);
        return farther.filter_map(fit).find(|size| *size < from).or(Some(nearest));
    }
    Some(nearest)
}

/// The size that the metrics ask for while an operation is under way. A window that holds the size of now is no load that comes
/// back (M5).
pub(super) fn asked(world: &World, profile: &Profile) -> Option<Replicas> {
    let wish = &world.wish;
    let asked = wish.asked?;
    Some(profile.sizes.fit(asked, wish.floor, wish.ceiling).unwrap_or(asked))
}

/// What every operation begins with.
#[derive(Clone, Copy)]
struct Beginning<'a> {
    world: &'a World,
    profile: &'a Profile,
    id: &'a str,
    now: Timestamp,
}

impl Beginning<'_> {
    /// One about the member at this ordinal, which the cluster calls so.
    fn operation(self, (from, to): (Replicas, Replicas), (ordinal, name): (u32, String), work: Work) -> Operation {
        let Self {
            world,
            profile,
            id,
            now,
        } = self;
        // One that comes, or is forgotten, has no pod.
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

/// The pods of the other members, by UID.
pub(super) fn others(world: &World, ordinal: u32) -> Vec<String> {
    let others = world.pods.iter().filter(|pod| pod.ordinal != ordinal);
    others.map(|pod| pod.uid.clone()).collect()
}

/// What is done about something that is left of an operation of which no status tells (M13): it is taken back, or, where
/// the member is in the middle of leaving and that cannot be taken back, gone on with. The look is about the pod at this
/// ordinal. It was the highest when the operation began: whatever is above it somebody has added since.
pub fn adopt(
    world: &World,
    profile: &Profile,
    ordinal: u32,
    name: impl Fn(u32) -> String,
    id: &str,
    now: Timestamp,
) -> Option<Operation> {
    let target = &world.target;
    // What is left of one that is on its way out anyway goes with it.
    let stays = !target.is_going && target.ordinals().contains(&ordinal);
    if !stays || world.pod(ordinal).is_none() {
        return None;
    }
    let below = ordinal - target.first_ordinal;
    let (from, to) = (Replicas::new(below + 1), Replicas::new(below));
    let reached = profile.drain.len();
    let cause = AbortCause::Leftover;
    let taken_back = Work::Leave(Leave::Aborting { left: reached, cause });
    let beginning = Beginning {
        world,
        profile,
        id,
        now,
    };
    let adopted = Operation {
        // It stays, if it can be kept.
        goal: from,
        reached,
        sent: Some(now),
        ..beginning.operation((from, to), (ordinal, name(ordinal)), taken_back)
    };
    match adopted.plan.commit_sent_once() {
        Some(step) if world.is_leaving(ordinal) => Some(adopted.sent_by_somebody(step, now)),
        _ => world.residue.iter().any(|residue| residue.is_yes()).then_some(adopted),
    }
}

/// The lowest member that somebody lists and that has no place in the target any more: nobody drained it (M10).
pub fn undrained(world: &World, name: impl Fn(u32) -> String) -> Option<(u32, String)> {
    // As many as a person may have taken away at once; they are looked for one after the other.
    const REACH: u32 = 1_000;
    if !world.lists_others() {
        return None;
    }
    let end = world.target.ordinals().end;
    let is_listed = |name: &String| world.views.iter().any(|view| view.lists(name).is_yes());
    let mut beyond = (end..end.saturating_add(REACH)).map(|ordinal| (ordinal, name(ordinal)));
    // One whose pod is still going is not gone.
    beyond.find(|(ordinal, name)| world.pod(*ordinal).is_none() && is_listed(name))
}
