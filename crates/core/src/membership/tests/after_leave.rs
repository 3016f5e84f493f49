//! Tests of changes that happen after the member has left (M1, M2, M14). Either its pod stays, or the target or another
//! pod is recreated.

use rstest::rstest;

use super::fixtures::*;
use crate::Replicas;
use crate::membership::*;

fn leaving(work: Leave) -> Operation {
    on_its_way(&world(3, 2), Work::Leave(work)).with_attempt(at(0))
}

const OVERTAKEN: Then = Then::End(Ended::Overtaken);

/// The member has left, but keeps a pod. Either the replica count was raised, or the pod was evicted and recreated
/// before the count was lowered.
#[rstest]
#[case::the_replicas_were_raised(4)]
#[case::the_pod_was_recreated(3)]
fn m14_leave_waits_for_a_departed_member_to_rejoin_if_its_pod_stays(#[case] replicas: u32) {
    let mut alone = left(3, 2);
    alone.target.replicas = super::fixtures::replicas(replicas);
    if replicas == 3 {
        alone.subject.uid = Some("another".to_owned());
    }
    let verifying = leaving(Leave::Verifying);
    assert_eq!(
        run_check(&verifying, &alone, 9_000).then,
        Then::Wait(Wait::LeftAndStays)
    );
    // Either the member rejoined, or the other members' lists are stale. Some profiles cannot report whether a member
    // is leaving, so that does not settle it.
    let mut whole = world(replicas, 2);
    whole.subject.is_leaving = Fact::Unknown;
    let first = run_check(&verifying, &whole, 61);
    assert_eq!(first.then, Then::Wait(Wait::LeftAndStays));
    assert_eq!(run_check(&first.operation, &whole, 75).then, first.then);
    assert_eq!(run_check(&first.operation, &whole, 76).then, OVERTAKEN);
}

/// The replicas were raised, and the new pod connected to the departed member instead of the cluster.
#[test]
fn m14_departed_member_that_forms_its_own_cluster_has_not_rejoined() {
    let mut split = world(3, 2);
    split.subject.uid = Some("uid-1".to_owned());
    for view in &mut split.views {
        view.lists = Some(if view.ordinal == 0 {
            vec![name(0)]
        } else {
            vec![name(1), name(2)]
        });
    }
    let mut operation = on_its_way(&world(2, 1), Work::Leave(Leave::Verifying));
    for seconds in [61, 900] {
        let next = run_check(&operation, &split, seconds);
        assert_eq!(next.then, Then::Wait(Wait::LeftAndStays));
        operation = next.operation;
    }
    assert_eq!(operation.survivors, ["uid-0"]);
}

/// The commit is repeatable and the member has received new data, but the replica patch may still be in flight.
#[test]
fn m3_commit_is_not_repeated_while_the_replica_patch_is_in_flight() {
    let mut refilled = world(3, 2);
    refilled.done[0] = Fact::Yes;
    refilled.subject.is_leaving = Fact::Yes;
    let mut operation = leaving(Leave::Patched);
    operation.plan.steps[1].is_repeatable = true;
    assert_eq!(run_check(&operation, &refilled, 59).then, Then::Wait(Wait::Proof));
    assert_eq!(run_check(&operation, &refilled, 60).operation.work, draining(1, true));
}

#[test]
fn m14_proof_of_a_leave_does_not_allow_removing_a_new_pod_of_a_recreated_target() {
    let patched = leaving(Leave::Patched);
    let mut other = left(3, 2);
    other.target.uid = "another".to_owned();
    // The recreated target adopted the same pod and has the same replica count.
    assert!(matches!(
        run_check(&patched, &other, 1).then,
        Then::Act(Effect::Lower { .. })
    ));
    for uid in [Some("another".to_owned()), None] {
        other.subject.uid = uid;
        assert_eq!(run_check(&patched, &other, 1).then, OVERTAKEN);
    }
}

#[test]
fn m14_leave_continues_if_the_recreated_target_is_already_scaled_down() {
    let patched = leaving(Leave::Patched);
    let mut lowered = left(3, 2);
    lowered.target.uid = "another".to_owned();
    lowered.target.replicas = replicas(2);
    assert_eq!(run_check(&patched, &lowered, 1).then, Then::Wait(Wait::PodGone));
    lowered.subject.uid = None;
    lowered.pods.retain(|pod| pod.ordinal != 2);
    assert_eq!(
        run_check(&patched, &lowered, 1).operation.work,
        Work::Leave(Leave::Gone)
    );
}

#[rstest]
#[case::target_recreated_with_another_count(|world: &mut World| {
    world.target.uid = "another".to_owned();
    world.target.replicas = replicas(4);
})]
#[case::first_ordinal_changed(|world: &mut World| world.target.first_ordinal = 1)]
fn m13_leave_that_cannot_remove_its_pod_waits_until_the_autoscaler_is_deleted(#[case] change: fn(&mut World)) {
    let patched = leaving(Leave::Patched);
    let mut other = left(3, 2);
    change(&mut other);
    assert_eq!(run_check(&patched, &other, 1).then, Then::Wait(Wait::TargetReplaced));
    other.wish.stop = Some(Stop::NotActive);
    assert_eq!(run_check(&patched, &other, 1).then, Then::Wait(Wait::TargetReplaced));
    other.wish.stop = Some(Stop::Deleted);
    assert_eq!(run_check(&patched, &other, 1).then, OVERTAKEN);
}

/// The cluster has three members, and the pod of one remaining member is being recreated.
#[test]
fn m2_proof_is_incomplete_while_a_remaining_member_has_no_pod() {
    let drained = leaving(Leave::Drained { committed: true });
    let mut world = left(3, 2);
    assert!(matches!(
        run_check(&drained, &world, 1).then,
        Then::Act(Effect::Lower { .. })
    ));
    world.pods.retain(|pod| pod.ordinal != 0);
    world.views.retain(|view| view.ordinal != 0);
    assert_eq!(run_check(&drained, &world, 1).then, Then::Wait(Wait::Proof));
}

/// The cluster has two members. The remaining one has no PVC, was evicted, and comes back empty.
#[test]
fn m1_recreated_empty_pod_cannot_confirm_a_commit_that_was_never_sent() {
    let mut operation = on_its_way(&world(2, 1), draining(1, false));
    operation.survivors = vec!["of-old".to_owned()];
    let mut empty = world(2, 1);
    empty.done = vec![Fact::Yes, Fact::Yes];
    empty.views[0].lists = Some(vec![name(0)]);
    let waits = run_check(&operation, &empty, 1);
    assert_eq!(waits.then, Then::Wait(Wait::NobodyAffirms));
    assert!(waits.operation.can_abort());
    let cause = AbortCause::Deadline;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(run_check(&operation, &empty, 900).operation.work, aborting);
    // The same response confirms the commit if it comes from a pod that an earlier check found in the cluster.
    operation.survivors = vec!["uid-0".to_owned()];
    let believed = run_check(&operation, &empty, 1).operation.work;
    assert_eq!(believed, draining(2, true));
}

#[test]
fn m19_no_drain_step_is_sent_while_the_remaining_members_do_not_list_each_other() {
    let operation = on_its_way(&world(3, 2), draining(0, false));
    let mut split = world(3, 2);
    assert_eq!(run_check(&operation, &split, 1).then, Then::Act(Effect::Drain(0)));
    split.views[0].lists = Some(vec![name(0), name(2)]);
    assert_eq!(run_check(&operation, &split, 1).then, Then::Wait(Wait::Agreement));
}

#[test]
fn m15_pending_action_is_dated_to_when_it_is_stored() {
    let sent = run_check(&on_its_way(&world(3, 2), draining(0, false)), &world(3, 2), 1).operation;
    let stored = sent.sent_at(at(9));
    assert_eq!((stored.sent, stored.attempt.unwrap().at), (Some(at(9)), at(9)));
    assert_eq!(stored.attempt.unwrap().number, sent.attempt.unwrap().number);
    // An operation without a pending action is unchanged.
    let unsent = on_its_way(&world(3, 2), draining(0, false));
    assert_eq!(unsent.sent_at(at(9)), unsent);
}

/// The member left with its listeners closed, and its process is still running.
#[test]
fn m14_drain_is_undone_if_the_pod_of_a_departed_member_stays() {
    let mut alone = left(3, 2);
    alone.target.replicas = replicas(4);
    alone.residue = vec![Fact::Yes, Fact::No];
    let verifying = on_its_way(&world(3, 2), Work::Leave(Leave::Verifying));
    let undo = run_check(&verifying, &alone, 1);
    assert_eq!(undo.then, Then::Act(Effect::Undo(0)));
    let undone = Then::Wait(Wait::Undone("soft".to_owned()));
    assert_eq!(run_check(&undo.operation, &alone, 30).then, undone);
    assert_eq!(run_check(&undo.operation, &alone, 31).then, Then::Act(Effect::Undo(0)));
    alone.residue[0] = Fact::Unknown;
    assert_eq!(
        run_check(&undo.operation, &alone, 31).then,
        Then::Wait(Wait::LeftAndStays)
    );
}

/// The member's process restarted before its pod was deleted, and an old version of the system readmitted it.
#[rstest]
#[case::before_its_pod_goes(Leave::Patched)]
#[case::as_another_pod(Leave::Gone)]
#[case::at_the_end(Leave::Verifying)]
fn m4_leave_ends_as_superseded_if_the_member_rejoins_and_serves_clients_again(#[case] work: Leave) {
    let mut back = world(3, 2);
    back.target.replicas = replicas(2);
    let operation = leaving(work);
    assert_eq!(run_check(&operation, &back, 1).then, OVERTAKEN);
    // The pod must be both Ready and listed by its peers.
    back.subject.is_ready = false;
    assert_ne!(run_check(&operation, &back, 1).then, OVERTAKEN);
    back.subject.is_ready = true;
    back.views[0].lists = Some((0..2).map(name).collect());
    assert_ne!(run_check(&operation, &back, 1).then, OVERTAKEN);
}

#[rstest]
#[case(draining(1, true))]
#[case(Work::Leave(Leave::Drained { committed: true }))]
#[case(Work::Leave(Leave::Patched))]
#[case(Work::Leave(Leave::Gone))]
#[case(Work::Forget)]
fn m11_committed_operation_waits_while_the_cluster_is_at_zero_replicas(#[case] work: Work) {
    let operation = on_its_way(&world(3, 2), work);
    let mut stopped = left(3, 2);
    (stopped.target.replicas, stopped.subject.uid) = (Replicas::ZERO, None);
    (stopped.pods, stopped.views) = (Vec::new(), Vec::new());
    assert_eq!(run_check(&operation, &stopped, 9_000).then, Then::Wait(Wait::Stopped));
    stopped.wish.stop = Some(Stop::NotActive);
    assert_eq!(run_check(&operation, &stopped, 9_000).then, Then::Wait(Wait::Stopped));
    stopped.wish.stop = Some(Stop::Deleted);
    assert_eq!(run_check(&operation, &stopped, 9_000).then, OVERTAKEN);
    // An operation that has not committed is aborted instead.
    let gating = on_its_way(&world(3, 2), Work::Leave(Leave::Gating));
    let changed = Then::End(Ended::Aborted(AbortCause::ReplicasChanged));
    stopped.wish.stop = None;
    assert_eq!(run_check(&gating, &stopped, 1).then, changed);
}

/// The member that took over the data was recreated and is empty.
#[test]
fn m1_repeatable_commit_is_sent_again_if_its_effect_is_lost() {
    let mut operation = on_its_way(&world(3, 2), Work::Leave(Leave::Drained { committed: true }));
    let mut undone = world(3, 2);
    undone.subject.is_leaving = Fact::Yes;
    assert_eq!(run_check(&operation, &undone, 1).then, Then::Wait(Wait::Proof));
    operation.plan.steps[1].is_repeatable = true;
    let again = run_check(&operation, &undone, 1);
    assert_eq!((again.then, again.operation.work), (Then::Look, draining(1, true)));
    undone.done[1] = Fact::Unknown;
    assert_eq!(run_check(&operation, &undone, 1).then, Then::Wait(Wait::Proof));
}
