//! Tests of a leave from its last drain step until the cluster has forgotten the member (M1 to M4).

use rstest::rstest;

use super::fixtures::*;
use crate::Seconds;
use crate::membership::*;

fn leaving(work: Leave) -> Operation {
    on_its_way(&world(3, 2), Work::Leave(work))
}

fn drained(committed: bool) -> Operation {
    leaving(Leave::Drained { committed })
}

fn is_overdue_abort(step: &Step) -> bool {
    let cause = AbortCause::Deadline;
    step.operation.work == Work::Leave(Leave::Aborting { left: 2, cause })
}

#[test]
fn replicas_are_lowered_only_after_the_proof_held_for_the_confirm_time() {
    let mut profile = profile();
    profile.times.confirm = Seconds::new(5);
    let look = |operation: &Operation, world: &World, seconds| {
        stepped(
            operation,
            &Event::Looked(Box::new(world.clone())),
            &profile,
            at(seconds),
        )
    };
    let gone = left(3, 2);
    let first = look(&drained(true), &gone, 10);
    assert_eq!(first.then, Then::Wait(Wait::Proof));
    assert_eq!(first.operation.looks.drained, Some(at(10)));
    assert_eq!(look(&first.operation, &gone, 14).then, Then::Wait(Wait::Proof));
    let (from, to) = (replicas(3), replicas(2));
    let lower = Then::Act(Effect::Lower { from, to });
    assert_eq!(look(&first.operation, &gone, 15).then, lower);
    let mut doubtful = gone;
    doubtful.drained = Fact::Unknown;
    assert_eq!(look(&first.operation, &doubtful, 14).operation.looks.drained, None);
}

#[test]
fn m5_one_decision_postpones_the_removal_after_a_long_drain_without_a_commit() {
    let mut needed = left(3, 3);
    let waiting = run_check(&drained(false), &needed, 500);
    assert_eq!(waiting.then, Then::Wait(Wait::Proof));
    let confirmed = run_check(&waiting.operation, &left(3, 2), 510);
    assert!(matches!(confirmed.then, Then::Act(Effect::Lower { .. })));
    needed.wish.is_new = false;
    let cause = AbortCause::Load;
    let unconfirmed = run_check(&waiting.operation, &needed, 620).operation.work;
    assert_eq!(unconfirmed, Work::Leave(Leave::Aborting { left: 2, cause }));
}

#[test]
fn leave_that_stalls_without_a_proof_is_aborted_only_before_the_commit() {
    let world = world(3, 2);
    assert_eq!(run_check(&drained(false), &world, 119).then, Then::Wait(Wait::Proof));
    assert!(is_overdue_abort(&run_check(&drained(false), &world, 120)));
    // The phase has only just begun, but the whole operation has reached its deadline.
    let late = drained(false).at(Work::Leave(Leave::Drained { committed: false }), at(899));
    assert_eq!(run_check(&late, &world, 899).then, Then::Wait(Wait::Proof));
    assert!(is_overdue_abort(&run_check(&late, &world, 900)));
    // A committed leave waits without a deadline.
    let mut leaves = world;
    leaves.subject.is_leaving = Fact::Yes;
    let committed = run_check(&drained(true), &leaves, 1_000);
    assert_eq!(committed.then, Then::Wait(Wait::Proof));
    assert_eq!(committed.operation.work, drained(true).work);
}

#[test]
fn m1_drain_restarts_if_two_checks_find_that_the_drained_member_has_rejoined() {
    let world = world(3, 2);
    for operation in [drained(true), leaving(Leave::Patched)] {
        let first = run_check(&operation, &world, 10);
        assert_eq!(first.then, Then::Wait(Wait::InDoubt));
        assert_eq!(
            run_check(&first.operation, &world, 25).operation.work,
            draining(0, false)
        );
    }
}

#[test]
fn pod_of_a_departed_member_stays_if_the_replicas_were_raised() {
    let mut gone = left(3, 2);
    gone.target.replicas = replicas(4);
    let verifying = Work::Leave(Leave::Verifying);
    assert_eq!(run_check(&drained(true), &gone, 1).operation.work, verifying);
    // The pod exists but no member lists it, so the operation waits for it to rejoin.
    let waits = run_check(&leaving(Leave::Verifying), &gone, 1);
    assert_eq!(
        (waits.then, waits.operation.work),
        (Then::Wait(Wait::LeftAndStays), verifying)
    );
    // Once the replicas are lowered again, this pod is the next to be removed.
    let lowered = run_check(&leaving(Leave::Verifying), &left(3, 2), 1);
    assert_eq!(lowered.operation.work, Work::Leave(Leave::Patched));
}

#[rstest]
#[case::scaled_down_externally(|world: &mut World| world.target.replicas = replicas(2))]
#[case::the_pod_was_replaced(|world: &mut World| world.subject.uid = Some("another".to_owned()))]
#[case::the_ordinal_is_out_of_range(|world: &mut World| (world.subject.uid, world.target.first_ordinal) = (None, 3))]
fn m14_committed_leave_skips_the_rest_of_the_drain_if_the_pod_is_removed_externally(#[case] change: fn(&mut World)) {
    let mut world = world(3, 2);
    world.subject.is_leaving = Fact::Yes;
    for operation in [draining(1, true), drained(true).work] {
        let operation = leaving_at(operation);
        assert_ne!(
            run_check(&operation, &world, 1).operation.work,
            Work::Leave(Leave::Patched)
        );
        let mut changed = world.clone();
        change(&mut changed);
        assert_eq!(
            run_check(&operation, &changed, 1).operation.work,
            Work::Leave(Leave::Patched)
        );
    }
    // A missing pod does not count as a replaced pod.
    world.subject.uid = None;
    assert_ne!(
        run_check(&drained(true), &world, 1).operation.work,
        Work::Leave(Leave::Patched)
    );
}

fn leaving_at(work: Work) -> Operation {
    on_its_way(&world(3, 2), work).with_attempt(at(0))
}

#[test]
fn m3_proof_for_the_old_pod_does_not_allow_removing_its_replacement() {
    let mut gone = left(3, 2);
    assert!(matches!(
        run_check(&leaving(Leave::Patched), &gone, 1).then,
        Then::Act(Effect::Lower { .. })
    ));
    gone.subject.uid = Some("another".to_owned());
    let step = run_check(&leaving(Leave::Patched), &gone, 1);
    assert_eq!(
        (step.then, step.operation.work),
        (Then::Look, Work::Leave(Leave::Verifying))
    );
}

#[test]
fn m2_proof_needs_a_pod_for_every_member_except_the_leaving_one() {
    let mut gone = left(3, 2);
    // The leaving member has no pod, so it cannot report whether it is stopped.
    (gone.subject.uid, gone.subject.is_stopped) = (None, Fact::Unknown);
    gone.pods.retain(|pod| pod.ordinal != 2);
    assert!(matches!(
        run_check(&drained(true), &gone, 1).then,
        Then::Act(Effect::Lower { .. })
    ));
    gone.pods.retain(|pod| pod.ordinal != 1);
    assert_eq!(run_check(&drained(true), &gone, 1).then, Then::Wait(Wait::Proof));
}

#[test]
fn m2_pods_count_as_cluster_members_if_they_and_the_leaving_member_list_each_other() {
    let mut operation = leaving(Leave::Draining {
        step: 0,
        committed: false,
    });
    operation.survivors = vec!["of-old".to_owned()];
    // No pod is known from an earlier check, but the pods and the leaving member list each other.
    assert_eq!(
        run_check(&operation, &world(3, 2), 1).operation.survivors,
        ["uid-0", "uid-1"]
    );
    assert_eq!(run_check(&operation, &left(3, 2), 1).operation.survivors, ["of-old"]);
}

#[test]
fn m1_commit_with_an_unknown_outcome_is_resent_only_if_it_is_repeatable() {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    world.subject.is_leaving = Fact::Yes;
    // The operation has already committed, but has not sent this step yet.
    let fresh = on_its_way(&super::fixtures::world(3, 2), draining(1, true));
    let sent = run_check(&fresh, &world, 1);
    assert_eq!(sent.then, Then::Act(Effect::Drain(1)));
    assert_eq!(
        run_check(&sent.operation, &world, 40).then,
        Then::Wait(Wait::Step("hard".to_owned()))
    );
    let mut repeatable = fresh.with_attempt(at(1));
    repeatable.plan.steps[1].is_repeatable = true;
    assert_eq!(
        run_check(&repeatable, &world, 30).then,
        Then::Wait(Wait::Step("hard".to_owned()))
    );
    assert_eq!(run_check(&repeatable, &world, 31).then, Then::Act(Effect::Drain(1)));
    // Both a lack of progress and the overall deadline are reported as a stall.
    let stalled = Then::Wait(Wait::Stalled("hard".to_owned()));
    assert_eq!(run_check(&sent.operation, &world, 120).then, stalled);
    let late = sent.operation.at(draining(1, true), at(890)).with_attempt(at(890));
    assert_eq!(
        run_check(&late, &world, 899).then,
        Then::Wait(Wait::Step("hard".to_owned()))
    );
    assert_eq!(run_check(&late, &world, 900).then, stalled);
}

/// Returns a cluster that still lists its third member, whose pod is gone.
fn without_a_pod() -> World {
    let mut small = world(2, 2);
    small.subject.uid = None;
    for view in &mut small.views {
        view.lists = Some((0..3).map(name).collect());
    }
    small
}

#[test]
fn m4_listed_member_without_a_pod_is_forgotten_if_the_profile_supports_it() {
    let small = without_a_pod();
    let gone = leaving(Leave::Gone);
    let forget = run_check(&gone, &small, 1);
    assert_eq!(forget.then, Then::Act(Effect::Forget));
    // The first request may still be running.
    assert_eq!(
        run_check(&forget.operation, &small, 60).then,
        Then::Wait(Wait::Forgotten)
    );
    assert_eq!(run_check(&forget.operation, &small, 61).then, Then::Act(Effect::Forget));
    let mut profile = profile();
    profile.can_forget = false;
    let waits = stepped(&gone, &Event::Looked(Box::new(small)), &profile, at(1));
    assert_eq!(waits.then, Then::Wait(Wait::Forgotten));
}

/// The member restarted, rejoined and served clients before its pod was deleted.
#[test]
fn m10_member_that_rejoined_after_the_proof_is_not_forgotten_while_its_pvc_exists() {
    let mut small = without_a_pod();
    let gone = leaving(Leave::Gone);
    // The PVC may yet be deleted, so the operation waits.
    small.subject.has_stale_claim = Fact::Yes;
    assert_eq!(run_check(&gone, &small, 119).then, Then::Wait(Wait::Forgotten));
    assert_eq!(run_check(&gone, &small, 120).then, Then::End(Ended::Overtaken));
    // It is not yet known whether the member is drained.
    small.drained = Fact::Unknown;
    assert_eq!(run_check(&gone, &small, 120).then, Then::Wait(Wait::Forgotten));
    // Some systems list a drained member until it is forgotten.
    small.drained = Fact::Yes;
    assert_eq!(run_check(&gone, &small, 120).then, Then::Act(Effect::Forget));
}

#[test]
fn m4_member_is_forgotten_again_if_it_reappears_while_the_cluster_settles() {
    let mut small = world(2, 2);
    small.subject.uid = None;
    let verifying = leaving(Leave::Verifying);
    assert_eq!(run_check(&verifying, &small, 1).then, Then::Wait(Wait::Settled));
    small.views[0].lists = Some((0..3).map(name).collect());
    assert_eq!(
        run_check(&verifying, &small, 1).operation.work,
        Work::Leave(Leave::Gone)
    );
}

/// The user or a GitOps tool lowers the replicas while the member's queues are still being moved.
#[test]
fn m4_member_removed_externally_during_its_drain_is_not_forgotten() {
    let mut lowered = world(2, 2);
    lowered.subject.uid = None;
    for view in &mut lowered.views {
        view.lists = Some((0..3).map(name).collect());
    }
    let draining = leaving_at(draining(1, true));
    let ended = Then::End(Ended::Aborted(AbortCause::ReplicasChanged));
    assert_eq!(check_until_action(&draining, &lowered, 1).then, ended);
    // The member now counts as removed without a drain (M10). It is forgotten only if the user allows that or its PVC
    // is gone.
    let undrained = begin(&lowered, &profile(), name, "op-2", at(2));
    lowered.subject.has_stale_claim = Fact::Yes;
    let held = begin(&lowered, &profile(), name, "op-2", at(2));
    assert_eq!(held, Err(Idle::Undrained("broker-2".to_owned())));
    assert_eq!(undrained.unwrap().work, Work::Forget);
    // The operation waits while a member does not respond. Once no member lists the removed one, it counts as having
    // left.
    lowered.views[0].lists = None;
    assert_eq!(
        check_until_action(&draining, &lowered, 1).then,
        Then::Wait(Wait::Forgotten)
    );
    for view in &mut lowered.views {
        view.lists = Some((0..2).map(name).collect());
    }
    assert_eq!(
        check_until_action(&draining, &lowered, 1).then,
        Then::Wait(Wait::Settled)
    );
}

#[test]
fn rejected_commit_aborts_the_leave_instead_of_retrying_forever() {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    let sent = leaving_at(draining(1, true));
    let refused = stepped(&sent, &Event::Replied(Reply::Refused), &profile(), at(1)).operation;
    let first = run_check(&refused, &world, 60);
    assert_eq!(first.then, Then::Wait(Wait::InDoubt));
    let cause = AbortCause::Refused;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(run_check(&first.operation, &world, 75).operation.work, aborting);
    // A member that keeps rejoining also aborts the leave, at the overall deadline.
    let late = run_check(&sent, &world, 885);
    let cause = AbortCause::Deadline;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(run_check(&late.operation, &world, 900).operation.work, aborting);
}
