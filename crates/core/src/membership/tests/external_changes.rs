//! Tests of user edits and other writers during an operation (M9 to M14).

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

#[rstest]
#[case::not_active(|world: &mut World| world.wish.stop = Some(Stop::NotActive), AbortCause::Stop(Stop::NotActive))]
#[case::membership_removed(|world: &mut World| world.wish.stop = Some(Stop::MembershipRemoved), AbortCause::Stop(Stop::MembershipRemoved))]
#[case::contended(|world: &mut World| world.wish.stop = Some(Stop::Contended), AbortCause::Stop(Stop::Contended))]
#[case::deleted(|world: &mut World| world.wish.stop = Some(Stop::Deleted), AbortCause::Stop(Stop::Deleted))]
#[case::the_minimum_was_raised(|world: &mut World| world.wish.floor = replicas(3), AbortCause::Bounds)]
#[case::scaled_externally(|world: &mut World| world.target.replicas = replicas(5), AbortCause::ReplicasChanged)]
#[case::a_rollout_began(|world: &mut World| world.target.is_settled = false, AbortCause::TargetChanged)]
#[case::the_target_was_recreated(|world: &mut World| world.target.uid = "another".to_owned(), AbortCause::TargetChanged)]
#[case::the_ordinals_moved(|world: &mut World| world.target.first_ordinal = 10, AbortCause::TargetChanged)]
#[case::the_pod_was_replaced(|world: &mut World| world.subject.uid = Some("another".to_owned()), AbortCause::PodReplaced)]
#[case::the_pod_is_evicted(|world: &mut World| world.pods[2].is_terminating = true, AbortCause::PodReplaced)]
fn m9_external_change_aborts_a_leave_before_the_commit(#[case] change: fn(&mut World), #[case] cause: AbortCause) {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    let operation = on_its_way(&world, draining(1, false));
    change(&mut world);
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(run_check(&operation, &world, 1).operation.work, aborting);
}

#[test]
fn m9_profile_edit_aborts_a_leave_only_before_the_commit() {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    world.subject.is_leaving = Fact::Yes;
    let mut edited = profile();
    edited.digest = "second".to_owned();
    let look = |operation: &Operation| stepped(operation, &Event::Looked(Box::new(world.clone())), &edited, at(1));
    let before = on_its_way(&world, draining(1, false));
    let cause = AbortCause::Stop(Stop::ProfileChanged);
    assert_eq!(
        look(&before).operation.work,
        Work::Leave(Leave::Aborting { left: 2, cause })
    );
    let after = on_its_way(&world, draining(1, true)).with_attempt(at(0));
    assert_eq!(look(&after).operation.work, draining(1, true));
}

/// VerneMQ delays a leave until all members are up, so any member may seem to be leaving while one is missing.
#[test]
fn m10_missing_member_is_restored_even_if_the_highest_member_seems_to_be_leaving() {
    let mut world = world(2, 3);
    world.subject.is_leaving = Fact::Yes;
    let begin = |world: &World| begin(world, &profile(), name, "op-1", at(0));
    assert_eq!(begin(&world), Err(Idle::Leaving));
    // The missing member has the next ordinal, or a higher one if the next was already forgotten.
    for missing in [2, 3] {
        for view in &mut world.views {
            view.lists = Some([0, 1, missing].map(name).into());
        }
        let next = begin(&world).unwrap();
        assert_eq!((next.member.ordinal, next.work), (2, Work::Join(Join::Gating)));
    }
}

#[test]
fn m10_member_whose_pvc_exists_is_forgotten_only_if_the_user_names_it() {
    let mut world = world(2, 2);
    for view in &mut world.views {
        view.lists = Some((0..3).map(name).collect());
    }
    world.subject.uid = None;
    world.subject.is_node_lost = true;
    world.subject.has_stale_claim = Fact::Yes;
    let begin = |world: &World| begin(world, &profile(), name, "op-1", at(0));
    assert_eq!(begin(&world), Err(Idle::Undrained("broker-2".to_owned())));
    world.wish.forget = vec!["broker-2".to_owned()];
    let operation = begin(&world).unwrap();
    assert_eq!(operation.work, Work::Forget);
    let sent = run_check(&operation, &world, 1);
    assert_eq!(sent.then, Then::Act(Effect::Forget));
    // If more replicas are desired, restoring the member takes priority.
    let mut wanted = world.clone();
    set_desired(&mut wanted, 3);
    assert_eq!(
        run_check(&operation, &wanted, 1).then,
        Then::End(Ended::Aborted(AbortCause::Load))
    );
    // A pod on an unreachable node may still be running (M4).
    world.subject.is_node_lost = false;
    assert_eq!(run_check(&operation, &world, 1).then, Then::Wait(Wait::NodeLost));
    // After scaling back up, the pod is a member as before.
    world.subject.uid = Some("uid-2".to_owned());
    let ended = Then::End(Ended::Aborted(AbortCause::ReplicasChanged));
    assert_eq!(run_check(&operation, &world, 1).then, ended);
    // The forget request may still be in flight, so the operation waits before it ends.
    assert_eq!(run_check(&sent.operation, &world, 60).then, Then::Wait(Wait::UnderWay));
    assert_eq!(run_check(&sent.operation, &world, 61).then, ended);
}

#[test]
fn m10_removed_member_is_not_forgotten_while_the_load_needs_more_replicas() {
    let mut world = world(3, 4);
    for view in &mut world.views {
        view.lists = Some((0..4).map(name).collect());
    }
    let mut profile = profile();
    profile.sizes = Sizes::Odd;
    world.wish.ceiling = replicas(4);
    let begun = |world: &World| begin(world, &profile, name, "op-1", at(0)).map(|begun| begun.work);
    assert_eq!(begun(&world), Err(Idle::Undrained("broker-3".to_owned())));
    set_desired(&mut world, 3);
    assert_eq!(begun(&world), Ok(Work::Forget));
}

#[test]
fn m10_only_a_listed_member_counts_as_removed_without_a_drain() {
    let mut world = world(2, 2);
    assert_eq!(undrained(&world, name), None);
    world.views[0].lists = Some([0, 1, 4].map(name).to_vec());
    assert_eq!(undrained(&world, name), Some((4, name(4))));
}

#[test]
fn m11_no_operation_begins_at_zero_replicas() {
    let mut stopped = world(1, 3);
    stopped.target.replicas = replicas(0);
    stopped.pods.clear();
    stopped.views.clear();
    assert_eq!(begin(&stopped, &profile(), name, "op-1", at(0)), Err(Idle::Stopped));
}

#[test]
fn m11_leave_waits_while_any_member_has_no_pod() {
    let mut world = world(3, 2);
    world.pods.pop();
    let operation = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Gating));
    world.subject.uid = Some("uid-2".to_owned());
    assert_eq!(
        check_until_action(&operation, &world, 1).then,
        Then::Wait(Wait::Agreement)
    );
}

#[test]
fn m13_operation_ends_at_once_if_the_target_is_being_deleted() {
    let mut world = world(3, 2);
    let operation = on_its_way(&world, draining(1, true));
    world.target.is_going = true;
    let ended = Then::End(Ended::Aborted(AbortCause::TargetGoing));
    assert_eq!(run_check(&operation, &world, 1).then, ended);
}

#[test]
fn m14_committed_leave_continues_on_a_recreated_target_with_the_same_replica_count() {
    let mut world = left(3, 2);
    world.target.uid = "another".to_owned();
    let operation = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Patched)).with_attempt(at(0));
    assert!(matches!(
        run_check(&operation, &world, 1).then,
        Then::Act(Effect::Lower { .. })
    ));
    world.target.replicas = replicas(5);
    assert_eq!(run_check(&operation, &world, 1).then, Then::Wait(Wait::TargetReplaced));
}

#[test]
fn m14a_abort_annotation_applies_only_to_the_operation_with_its_id() {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    let operation = on_its_way(&world, draining(1, false));
    world.wish.abort = Some("op-0".to_owned());
    assert_eq!(run_check(&operation, &world, 1).then, Then::Act(Effect::Drain(1)));
    world.wish.abort = Some("op-1".to_owned());
    let cause = AbortCause::Person;
    assert_eq!(
        run_check(&operation, &world, 1).operation.work,
        Work::Leave(Leave::Aborting { left: 2, cause })
    );
}

#[test]
fn m13_drain_step_is_undone_if_no_operation_is_stored_for_it() {
    let mut world = world(3, 3);
    let adopt = |world: &World| adopt(world, &profile(), 2, name, "op-1", at(0));
    assert_eq!(adopt(&world), None);
    world.residue[0] = Fact::Yes;
    let operation = adopt(&world).unwrap();
    let cause = AbortCause::Leftover;
    assert_eq!(operation.work, Work::Leave(Leave::Aborting { left: 2, cause }));
    // The lost operation may have sent a request just before it was lost, so the undo waits.
    assert_eq!(
        check_until_action(&operation, &world, 1).then,
        Then::Wait(Wait::UnderWay)
    );
    assert_eq!(
        check_until_action(&operation, &world, 60).then,
        Then::Act(Effect::Undo(0))
    );
}

#[test]
fn m13_leave_whose_stored_state_is_lost_continues_without_resending_the_commit() {
    let mut world = world(3, 3);
    world.subject.is_leaving = Fact::Yes;
    let operation = adopt(&world, &profile(), 2, name, "op-1", at(0)).unwrap();
    assert_eq!(operation.work, draining(1, true));
    assert_eq!(
        check_until_action(&operation, &world, 60).then,
        Then::Wait(Wait::Step("hard".to_owned()))
    );
}

#[test]
fn m13_recovered_leave_keeps_its_original_replica_counts_if_pods_were_added_since() {
    // The replicas were raised from two to three while the second member left, and the status was lost.
    let mut world = world(3, 3);
    world.subject.uid = Some("uid-1".to_owned());
    world.subject.is_leaving = Fact::Yes;
    world.residue[0] = Fact::Yes;
    let operation = adopt(&world, &profile(), 1, name, "op-1", at(0)).unwrap();
    // The leave cannot be aborted, and it must not remove another pod instead.
    assert_eq!(operation.work, draining(1, true));
    assert_eq!((operation.from, operation.to), (replicas(2), replicas(1)));
    world.target.first_ordinal = 1;
    let operation = adopt(&world, &profile(), 1, name, "op-1", at(0)).unwrap();
    assert_eq!((operation.from, operation.to), (replicas(1), replicas(0)));
}

#[test]
fn m5_checks_without_a_new_decision_do_not_count_toward_an_abort() {
    let mut world = world(3, 3);
    world.done[0] = Fact::Yes;
    let mut operation = on_its_way(&super::fixtures::world(3, 2), draining(1, false));
    operation.attempt = Some(Attempt {
        number: 1,
        at: at(0),
        reply: None,
    });
    let turned = |step: &Step| step.operation.looks.turned;
    let first = run_check(&operation, &world, 1);
    world.wish.is_new = false;
    let between = run_check(&first.operation, &world, 2);
    assert_eq!((turned(&first), turned(&between)), (1, 1));
    world.wish.is_new = true;
    let second = run_check(&between.operation, &world, 3);
    assert_eq!(turned(&second), 2);
    let cause = AbortCause::Load;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(second.operation.work, aborting);
}

/// The last member to learn that a peer is back reports that it cannot leave yet. VerneMQ's profile mistakes that
/// report for a leave in progress.
#[test]
fn m13_apparent_leave_is_not_resumed_while_any_member_reports_an_unhealthy_cluster() {
    let mut world = world(3, 3);
    world.subject.is_leaving = Fact::Yes;
    assert!(adopt(&world, &profile(), 2, name, "op-1", at(0)).is_some());
    for (ordinal, doubt) in [(0, Fact::No), (0, Fact::Unknown), (2, Fact::No)] {
        let mut doubtful = world.clone();
        doubtful.views[ordinal].is_healthy = doubt;
        assert_eq!(adopt(&doubtful, &profile(), 2, name, "op-1", at(0)), None);
    }
}

#[test]
fn m10_forgetting_a_member_is_aborted_if_its_name_is_removed_from_the_annotation() {
    let mut world = world(3, 3);
    for view in &mut world.views {
        view.lists = Some((0..4).map(name).collect());
    }
    (world.subject.uid, world.subject.is_node_lost) = (None, true);
    world.subject.has_stale_claim = Fact::Yes;
    world.wish.forget = vec![name(3)];
    let operation = begun(&world);
    assert_eq!(run_check(&operation, &world, 1).then, Then::Act(Effect::Forget));
    world.wish.forget.clear();
    let ended = Then::End(Ended::Aborted(AbortCause::Person));
    assert_eq!(run_check(&operation, &world, 1).then, ended);
}

#[rstest]
#[case::paused(|world: &mut World| world.wish.stop = Some(Stop::NotActive), AbortCause::Stop(Stop::NotActive))]
#[case::contended(|world: &mut World| world.wish.stop = Some(Stop::Contended), AbortCause::Stop(Stop::Contended))]
#[case::aborted_by_the_user(|world: &mut World| world.wish.abort = Some("op-1".to_owned()), AbortCause::Person)]
#[case::the_annotation_is_gone(|world: &mut World| world.wish.forget.clear(), AbortCause::Person)]
fn m10_forgetting_a_member_can_be_cancelled_even_while_its_node_is_unreachable(
    #[case] change: fn(&mut World),
    #[case] cause: AbortCause,
) {
    let mut world = world(3, 3);
    for view in &mut world.views {
        view.lists = Some((0..4).map(name).collect());
    }
    (world.subject.uid, world.subject.is_node_lost) = (None, false);
    world.subject.has_stale_claim = Fact::Yes;
    world.wish.forget = vec![name(3)];
    let operation = begun(&world);
    assert_eq!(run_check(&operation, &world, 1).then, Then::Wait(Wait::NodeLost));
    world.subject.is_node_lost = true;
    let sent = run_check(&operation, &world, 1).operation;
    assert_eq!(run_check(&sent, &world, 60).then, Then::Wait(Wait::Forgotten));
    assert_eq!(run_check(&sent, &world, 61).then, Then::Act(Effect::Forget));
    change(&mut world);
    let ended = Then::End(Ended::Aborted(cause));
    // The operation waits for the request in flight, and sends no further one.
    assert_eq!(run_check(&sent, &world, 60).then, Then::Wait(Wait::UnderWay));
    assert_eq!(run_check(&sent, &world, 61).then, ended);
    world.subject.is_node_lost = false;
    assert_eq!(run_check(&operation, &world, 1).then, ended);
}

#[test]
fn m10_aborted_operation_to_forget_a_member_does_not_begin_again() {
    let mut lowered = world(2, 2);
    lowered.views[0].lists = Some((0..3).map(name).collect());
    lowered.wish.is_called_off = true;
    let begun = |world: &World| begin(world, &profile(), name, "op-2", at(0)).map(|begun| begun.work);
    assert_eq!(begun(&lowered), Err(Idle::Undrained("broker-2".to_owned())));
    lowered.wish.is_called_off = false;
    assert_eq!(begun(&lowered), Ok(Work::Forget));
}

/// An abort by the user triggers the back-off even if the leave had sent no request.
#[test]
fn m6_leave_aborted_by_the_user_triggers_the_back_off() {
    let gating = begun(&world(3, 2));
    let after = |ended| Aborts::default().after(&gating, ended, at(0)).count;
    assert_eq!(after(Ended::Aborted(AbortCause::Person)), 1);
    assert_eq!(after(Ended::Aborted(AbortCause::Gate)), 0);
    let join = begun(&world(3, 4));
    let person = Ended::Aborted(AbortCause::Person);
    assert_eq!(Aborts::default().after(&join, person, at(0)).count, 0);
}
