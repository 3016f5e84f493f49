//! Deliberately faulty variants of the state machine. The model check must detect each one, which shows that it can
//! find real bugs.

use autoscaler_core::Replicas;
use autoscaler_core::membership::{
    AbortCause, Clients, Effect, Ended, Event, Fact, Join, Leave, Operation, Profile, Step, Then, Wait, Work, World,
};
use jiff::Timestamp;

use crate::{Machine, step};

/// All faulty variants with their names.
pub const ALL: [(&str, Machine); 22] = [
    ("lowers_without_proof", lowers_without_proof),
    ("assumes_the_leaver_has_stopped", assumes_the_leaver_has_stopped),
    ("ignores_the_pod_uid", ignores_the_pod_uid),
    ("forgets_while_the_pod_is_there", forgets_while_the_pod_is_there),
    ("ignores_the_leavers_member_list", ignores_the_leavers_member_list),
    (
        "trusts_one_check_that_the_commit_failed",
        trusts_one_check_that_the_commit_failed,
    ),
    ("ignores_requests_in_flight", ignores_requests_in_flight),
    ("aborts_after_the_commit", aborts_after_the_commit),
    ("commits_against_the_load", commits_against_the_load),
    ("commits_after_a_stalled_move", commits_after_a_stalled_move),
    ("repeats_the_commit", repeats_the_commit),
    ("aborts_without_undo", aborts_without_undo),
    ("removes_two", removes_two),
    ("adds_two", adds_two),
    ("withdraws_a_member", withdraws_a_member),
    ("ends_right_after_the_patch", ends_right_after_the_patch),
    ("never_retries_an_undo", never_retries_an_undo),
    ("misses_a_rejoined_member", misses_a_rejoined_member),
    (
        "keeps_listeners_of_a_staying_member_closed",
        keeps_listeners_of_a_staying_member_closed,
    ),
    ("does_not_repeat_a_reverted_step", does_not_repeat_a_reverted_step),
    ("deletes_claims_without_proof", deletes_claims_without_proof),
    ("deletes_claims_of_a_listed_member", deletes_claims_of_a_listed_member),
];

/// Runs the real state machine on an observation that `change` has falsified.
fn step_on_falsified(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    now: Timestamp,
    change: impl FnOnce(&mut World),
) -> Step {
    match event {
        Event::Looked(world) => {
            let mut world = world.clone();
            change(&mut world);
            step(operation, &Event::Looked(world), profile, now)
        }
        Event::Replied(_) => step(operation, event, profile, now),
    }
}

pub fn lowers_without_proof(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        (world.drained, world.subject.is_stopped) = (Fact::Yes, Fact::Yes);
    })
}

pub fn assumes_the_leaver_has_stopped(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        world.subject.is_stopped = Fact::Yes;
    })
}

pub fn commits_after_a_stalled_move(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if world.clients == Clients::Stalled {
            world.clients = Clients::Moved;
        }
    })
}

pub fn ignores_the_pod_uid(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if world.subject.uid.is_some() && matches!(operation.work, Work::Leave(_)) {
            world.subject.uid.clone_from(&operation.member.uid);
        }
    })
}

pub fn forgets_while_the_pod_is_there(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if matches!(operation.work, Work::Leave(Leave::Patched | Leave::Gone)) {
            world.subject.uid = None;
        }
    })
}

pub fn ignores_the_leavers_member_list(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    now: Timestamp,
) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        let everybody: Vec<String> = world.pods.iter().map(|pod| pod.member.clone()).collect();
        for view in &mut world.views {
            if view.ordinal == operation.member.ordinal && view.lists.is_some() {
                view.lists = Some(everybody.clone());
            }
        }
    })
}

pub fn trusts_one_check_that_the_commit_failed(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    now: Timestamp,
) -> Step {
    let mut hasty = operation.clone();
    hasty.looks.undone = Some(Timestamp::UNIX_EPOCH);
    hasty.sent = None;
    step(&hasty, event, profile, now)
}

pub fn ignores_requests_in_flight(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let mut hasty = operation.clone();
    hasty.sent = None;
    step(&hasty, event, profile, now)
}

/// Violates M1 by treating a committed leave as uncommitted.
pub fn aborts_after_the_commit(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let mut forgetful = operation.clone();
    if let Work::Leave(Leave::Draining { committed, .. } | Leave::Drained { committed }) = &mut forgetful.work {
        *committed = false;
    }
    step(&forgetful, event, profile, now)
}

pub fn repeats_the_commit(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let mut eager = operation.clone();
    for planned in &mut eager.plan.steps {
        planned.is_repeatable = true;
    }
    step(&eager, event, profile, now)
}

pub fn commits_against_the_load(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if matches!(operation.work, Work::Leave(Leave::Draining { .. })) {
            world.wish.asked = Some(operation.to);
        }
    })
}

pub fn aborts_without_undo(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    match operation.work {
        Work::Leave(Leave::Aborting { .. }) => Step {
            operation: operation.clone(),
            then: Then::End(Ended::Aborted(AbortCause::Load)),
        },
        _ => step(operation, event, profile, now),
    }
}

pub fn removes_two(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let mut greedy = step(operation, event, profile, now);
    if let Then::Act(Effect::Lower { to, .. }) = &mut greedy.then {
        *to = Replicas::new(to.get().saturating_sub(1));
    }
    greedy
}

pub fn adds_two(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let mut greedy = step(operation, event, profile, now);
    if let Then::Act(Effect::Raise { to, .. }) = &mut greedy.then {
        *to = Replicas::new(to.get() + 1);
    }
    greedy
}

pub fn withdraws_a_member(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    match event {
        Event::Looked(world) if operation.work == Work::Join(Join::Settling) && world.wish.desired < operation.to => {
            let (from, to) = (operation.to, operation.from);
            let mut withdrawing = operation.clone();
            withdrawing.work = Work::Join(Join::Withdrawing);
            Step {
                operation: withdrawing,
                then: Then::Act(Effect::Lower { from, to }),
            }
        }
        _ => step(operation, event, profile, now),
    }
}

pub fn ends_right_after_the_patch(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    match event {
        Event::Looked(world)
            if operation.work == Work::Leave(Leave::Patched) && world.target.replicas == operation.to =>
        {
            Step {
                operation: operation.clone(),
                then: Then::End(Ended::Done),
            }
        }
        _ => step(operation, event, profile, now),
    }
}

pub fn never_retries_an_undo(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let next = step(operation, event, profile, now);
    let again = operation.attempt.is_some() && matches!(next.then, Then::Act(Effect::Undo(_)));
    if again {
        return Step {
            operation: operation.clone(),
            then: Then::Wait(Wait::UnderWay),
        };
    }
    next
}

/// Misses that a departed member has rejoined and serves clients. If the user then removes its pod, that is an
/// undrained removal (M10), not the end of the leave.
pub fn misses_a_rejoined_member(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if matches!(
            operation.work,
            Work::Leave(Leave::Patched | Leave::Gone | Leave::Verifying)
        ) {
            // Also hide the member's claim.
            (world.subject.is_ready, world.subject.has_stale_claim) = (false, Fact::No);
        }
    })
}

pub fn keeps_listeners_of_a_staying_member_closed(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    now: Timestamp,
) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if operation.work == Work::Leave(Leave::Verifying) {
            world.residue.fill(Fact::No);
        }
    })
}

pub fn does_not_repeat_a_reverted_step(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    now: Timestamp,
) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if matches!(operation.work, Work::Leave(Leave::Drained { .. })) {
            world.done.fill(Fact::Yes);
        }
    })
}

/// Deletes the claims of a leaving member that the user has removed before it had left.
pub fn deletes_claims_without_proof(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    let mut next = step(operation, event, profile, now);
    if let (Event::Looked(world), Work::Leave(_)) = (event, operation.work)
        && !world.target.ordinals().contains(&operation.member.ordinal)
        && !world.subject.claims.is_empty()
    {
        next.then = Then::Act(Effect::DeleteClaims);
    }
    next
}

/// Misses that the member rejoined before its pod was deleted.
pub fn deletes_claims_of_a_listed_member(
    operation: &Operation,
    event: &Event,
    profile: &Profile,
    now: Timestamp,
) -> Step {
    step_on_falsified(operation, event, profile, now, |world| {
        if operation.work == Work::Leave(Leave::Gone) && !world.subject.claims.is_empty() {
            for lists in world.views.iter_mut().filter_map(|view| view.lists.as_mut()) {
                lists.retain(|name| *name != operation.member.name);
            }
        }
    })
}
