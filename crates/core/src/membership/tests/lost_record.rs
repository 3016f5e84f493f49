//! Tests of operations whose stored state is lost, and of changed ordinals. The model checker found these cases.

use super::fixtures::*;
use crate::Replicas;
use crate::membership::operation::Looks;
use crate::membership::*;

fn adopted(world: &World, ordinal: u32) -> Option<Operation> {
    adopt(world, &profile(), ordinal, name, "op-1", at(0))
}

#[test]
fn m13_leftover_drain_steps_are_not_undone_if_the_pod_is_being_removed() {
    // The replica count was lowered from three to two, and no operation is stored. The third pod is being removed.
    let mut world = world(3, 2);
    world.target.replicas = replicas(2);
    (world.residue[0], world.subject.is_leaving) = (Fact::Yes, Fact::Yes);
    assert_eq!(adopted(&world, 2), None);
}

/// An example of manual maintenance is the maintenance mode of `RabbitMQ`.
#[test]
fn m13_member_in_manual_maintenance_is_restored_if_the_commit_is_repeatable() {
    let mut found = world(3, 3);
    (found.subject.is_leaving, found.residue[0]) = (Fact::Yes, Fact::Yes);
    assert_eq!(adopted(&found, 2).unwrap().work, draining(1, true));
    let mut profile = profile();
    profile.drain[1].is_repeatable = true;
    let operation = adopt(&found, &profile, 2, name, "op-1", at(0));
    let cause = AbortCause::Leftover;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(operation.unwrap().work, aborting);
}

/// The user starts a leave by hand between the first two checks of the operation.
#[test]
fn m1_commit_is_not_sent_to_a_member_that_is_already_leaving() {
    let mut found = world(3, 2);
    let operation = begun(&found);
    found.subject.is_leaving = Fact::Yes;
    let next = check_until_action(&operation, &found, 1);
    assert_eq!(next.operation.work, draining(1, true));
    assert_eq!(next.then, Then::Wait(Wait::Step("hard".to_owned())));
    // The member restarted and rejoined. The operation has sent no request, so it goes back to checking the gates.
    found.subject.is_leaving = Fact::No;
    let again = run_check(&next.operation, &found, 62);
    assert_eq!(again.then, Then::Wait(Wait::InDoubt));
    let gating = Work::Leave(Leave::Gating);
    assert_eq!(run_check(&again.operation, &found, 77).operation.work, gating);
}

/// The other pod was recreated with an empty disk. The member waits for that peer, which looks like leaving.
#[test]
fn m2_member_counts_as_leaving_only_if_all_peers_list_it() {
    let mut found = world(2, 1);
    let operation = begun(&found);
    found.subject.is_leaving = Fact::Yes;
    found.views[0].lists = Some(vec![name(0)]);
    assert_eq!(
        check_until_action(&operation, &found, 1).then,
        Then::Wait(Wait::Agreement)
    );
}

#[test]
fn m13_only_remaining_member_never_counts_as_leaving() {
    // Its last peer was removed without a drain, so it reports the same unhealthy state as a member waiting to leave.
    let mut world = world(1, 1);
    world.subject.is_leaving = Fact::Yes;
    assert_eq!(adopted(&world, 0), None);
}

#[test]
fn m13_cleanup_after_a_lost_operation_finishes_the_leave_if_its_commit_took_effect() {
    let mut found = world(3, 3);
    found.residue[0] = Fact::Yes;
    let mut operation = adopted(&found, 2).unwrap();
    // The commit was in flight when the stored operation was lost, and now takes effect.
    let mut gone = left(3, 3);
    gone.subject.uid = Some("uid-2".to_owned());
    let next = check_until_action(&operation, &gone, 61);
    let lower = |from, to| {
        Then::Act(Effect::Lower {
            from: replicas(from),
            to: replicas(to),
        })
    };
    assert_eq!(next.then, lower(3, 2));
    // No commit was in flight, so the member is still in the cluster.
    found.residue[0] = Fact::No;
    let cause = AbortCause::Leftover;
    assert_eq!(
        check_until_action(&operation, &found, 61).then,
        Then::End(Ended::Aborted(cause))
    );
    // The replicas were raised meanwhile, so the pod stays although its member has left.
    found.residue[0] = Fact::Yes;
    operation = adopted(&found, 1).unwrap();
    gone.subject.uid = Some("uid-1".to_owned());
    for view in &mut gone.views {
        view.lists = (view.ordinal != 1).then(|| vec![name(0), name(2)]);
    }
    assert_eq!(
        check_until_action(&operation, &gone, 61).then,
        Then::Wait(Wait::LeftAndStays)
    );
}

/// A leftover drain step was found and undone, while another writer added a pod above the member.
#[test]
fn m13_member_does_not_count_as_departed_just_because_it_does_not_list_a_new_pod() {
    let mut found = world(3, 3);
    found.residue[0] = Fact::Yes;
    let operation = adopted(&found, 1).unwrap();
    let aborted = Then::End(Ended::Aborted(AbortCause::Leftover));
    found.residue[0] = Fact::No;
    found.subject.uid = Some("uid-1".to_owned());
    let alone = Some(vec![name(2)]);
    for (newcomer, lists) in [(None, Some(2)), (alone, Some(2)), (None, None)] {
        found.views[2].lists = newcomer;
        found.views[1].lists = lists.map(|count| (0..count).map(name).collect());
        assert_eq!(check_until_action(&operation, &found, 61).then, aborted);
    }
    // A member that still lists other peers has dropped the leaving member, which is evidence of a leave.
    found.views[0].lists = Some(vec![name(0), name(2)]);
    let in_doubt = check_until_action(&operation, &found, 61);
    assert_eq!(in_doubt.operation.work, draining(1, true));
    // If the member has the highest ordinal, no positive evidence of a leave is needed, because a peer that does not
    // respond may have dropped it.
    found.views[0].lists = None;
    found.target.replicas = replicas(2);
    assert_eq!(
        check_until_action(&operation, &found, 61).operation.work,
        draining(1, true)
    );
    found.target.replicas = replicas(3);
    // The member is still listed, but reports that it is leaving.
    found.views = world(3, 3).views;
    found.subject.is_leaving = Fact::Yes;
    assert_eq!(
        check_until_action(&operation, &found, 61).operation.work,
        draining(1, true)
    );
}

/// An example is a `RabbitMQ` node in maintenance mode while another node is down.
#[test]
fn m13_member_in_manual_maintenance_is_not_drained_while_others_are_down() {
    let mut profile = profile();
    profile.drain[1].is_repeatable = true;
    let mut found = world(3, 3);
    found.residue[0] = Fact::Yes;
    let operation = adopt(&found, &profile, 2, name, "op-1", at(0)).unwrap();
    found.residue[0] = Fact::No;
    found.views[0].lists = None;
    let ended = check_until_action(&operation, &found, 61);
    assert_eq!(ended.then, Then::End(Ended::Aborted(AbortCause::Leftover)));
}

/// The user made the first of two members leave, and then lowers the replicas to one.
#[test]
fn m11_the_last_pod_is_never_removed() {
    let mut found = world(2, 2);
    found.subject = SubjectState {
        uid: Some("uid-0".to_owned()),
        is_leaving: Fact::Yes,
        ..found.subject
    };
    let operation = adopted(&found, 0).unwrap();
    assert_eq!((operation.from, operation.to), (replicas(1), Replicas::ZERO));
    let mut alone = left(2, 1);
    alone.subject.uid = Some("uid-0".to_owned());
    alone.views[1].lists = Some(vec![name(1)]);
    alone.views[0].lists = None;
    for count in [2, 1] {
        alone.target.replicas = replicas(count);
        let stays = check_until_action(&operation, &alone, 61);
        assert_eq!(stays.then, Then::Wait(Wait::LeftAndStays), "{count}");
    }
}

#[test]
fn m3_replicas_are_not_lowered_if_the_ordinals_changed_after_the_commit() {
    let operation = on_its_way(&world(3, 2), Work::Leave(Leave::Drained { committed: true }));
    let mut world = left(3, 2);
    assert!(matches!(
        run_check(&operation, &world, 1).then,
        Then::Act(Effect::Lower { .. })
    ));
    world.target.first_ordinal = 1;
    assert_eq!(run_check(&operation, &world, 1).then, Then::Wait(Wait::TargetReplaced));
}

#[test]
fn m1_leave_restarts_after_the_member_rejoins_only_if_fewer_replicas_are_still_desired() {
    let mut world = world(3, 3);
    world.done[0] = Fact::Yes;
    let mut operation = on_its_way(&super::fixtures::world(3, 2), draining(1, true));
    operation.looks.undone = Some(at(0));
    let cause = AbortCause::Load;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(run_check(&operation, &world, 15).operation.work, aborting);
    set_desired(&mut world, 2);
    assert_eq!(run_check(&operation, &world, 15).operation.work, draining(0, false));
}

/// The highest pod restarted after it had left, and now runs alone. No member lists it, so its own list is ignored.
#[test]
fn m1_isolated_pod_is_ignored_when_checking_whether_a_member_has_rejoined() {
    let mut found = world(4, 2);
    found.subject.uid = Some("uid-2".to_owned());
    for view in &mut found.views {
        let is_alone = view.ordinal == 3;
        view.lists = Some((0..4).filter(|at| (*at == 3) == is_alone).map(name).collect());
    }
    let mut operation = on_its_way(&world(3, 2), draining(1, true)).with_attempt(at(0));
    operation.looks.undone = Some(at(70));
    assert_eq!(run_check(&operation, &found, 85).operation.work, draining(0, false));
    // The member's own list lacks one of its peers, so it does not count as back.
    found.views[2].lists = Some(vec![name(0), name(2)]);
    let hangs = Then::Wait(Wait::Step("hard".to_owned()));
    assert_eq!(run_check(&operation, &found, 85).then, hangs);
}

#[test]
fn m15_merging_a_later_check_keeps_its_observations_but_not_its_pending_action() {
    let mut found = world(3, 3);
    let before = Operation {
        survivors: vec!["uid-0".to_owned()],
        ..begun(&world(3, 2)).at(
            Work::Leave(Leave::Draining {
                step: 0,
                committed: false,
            }),
            at(0),
        )
    };
    (found.epoch, found.progress) = (2, Some(5));
    let stamped = stepped(&before, &Event::Looked(Box::new(found.clone())), &profile(), at(1)).operation;
    let next = stepped(&stamped, &Event::Looked(Box::new(found)), &profile(), at(2));
    assert_eq!(next.then, Then::Act(Effect::Drain(0)));
    let kept = before.having_seen(&next.operation);
    assert_eq!(
        (kept.attempt, kept.sent, kept.reached, kept.since),
        (None, None, 0, at(0))
    );
    assert_eq!((kept.epoch, kept.progress.map(|progress| progress.value)), (2, Some(5)));
    assert_eq!((kept.survivors.len(), kept.looks.turned), (2, 1));
    // The current phase keeps its timers, although the action would have changed the phase.
    let proven = Operation {
        looks: Looks {
            drained: Some(at(1)),
            ..before.looks
        },
        progress: next.operation.progress,
        ..before
    };
    let lowered = proven.at(Work::Leave(Leave::Patched), at(3)).with_attempt(at(3));
    let kept = proven.having_seen(&lowered);
    assert_eq!((kept.looks.drained, kept.progress), (Some(at(1)), proven.progress));
}

/// A request of the lost operation may still be in flight.
#[test]
fn m13_no_leave_begins_right_after_the_status_was_lost() {
    let mut found = world(3, 2);
    found.is_record_lost = true;
    let next = |world: &World| begin(world, &profile(), name, "op-1", at(0));
    assert_eq!(next(&found), Err(Idle::RecordLost));
    // A join is harmless, so it may begin.
    set_desired(&mut found, 4);
    assert_eq!(next(&found).unwrap().work, Work::Join(Join::Gating));
    // While a member is leaving, no member with a higher ordinal may join.
    found.subject.is_leaving = Fact::Yes;
    assert_eq!(next(&found), Err(Idle::Leaving));
    set_desired(&mut found, 3);
    assert_eq!(next(&found), Err(Idle::AtGoal));
}
