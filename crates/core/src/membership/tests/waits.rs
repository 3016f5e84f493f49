//! Tests of the waits, deadlines and retries of a leave.

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

const LATE: i64 = 900;

fn leaving(work: Leave) -> Operation {
    on_its_way(&world(3, 2), Work::Leave(work))
}

fn step_of(number: usize, committed: bool) -> Leave {
    Leave::Draining {
        step: number,
        committed,
    }
}

fn with_progress() -> Profile {
    let mut profile = profile();
    profile.has_progress = true;
    profile
}

fn run_check_with(profile: &Profile, operation: &Operation, world: &World, seconds: i64) -> Step {
    stepped(operation, &Event::Looked(Box::new(world.clone())), profile, at(seconds))
}

/// The cluster needs the partly drained member while another member is failing.
#[test]
fn m7_partly_drained_member_is_restored_if_the_next_step_waits_too_long() {
    let operation = leaving(step_of(1, false));
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    world.pods[0].is_ready = false;
    assert_eq!(run_check(&operation, &world, 119).then, Then::Wait(Wait::Agreement));
    let cause = AbortCause::Deadline;
    let aborting = Work::Leave(Leave::Aborting { left: 2, cause });
    assert_eq!(run_check(&operation, &world, 120).operation.work, aborting);
}

#[rstest]
#[case::a_rollout(|world: &mut World| world.target.is_settled = false, Wait::Target)]
#[case::a_pod_is_not_ready(|world: &mut World| world.pods[0].is_ready = false, Wait::Agreement)]
#[case::health_of_a_member_is_unknown(|world: &mut World| world.views[0].is_healthy = Fact::Unknown, Wait::Agreement)]
fn blocked_leave_waits_and_is_aborted_at_the_deadline(#[case] change: fn(&mut World), #[case] waits: Wait) {
    let operation = leaving(Leave::Gating);
    let mut world = world(3, 2);
    change(&mut world);
    assert_eq!(run_check(&operation, &world, LATE - 1).then, Then::Wait(waits));
    let ended = Then::End(Ended::Aborted(AbortCause::Deadline));
    assert_eq!(run_check(&operation, &world, LATE).then, ended);
}

#[test]
fn leave_waits_if_it_would_break_the_quorum() {
    let mut profile = profile();
    profile.quorum = Quorum::Majority { down_to_one: false };
    let world = world(2, 1);
    let operation = begin(&world, &profile, name, "op-1", at(0)).unwrap();
    assert_eq!(
        run_check_with(&profile, &operation, &world, 1).then,
        Then::Wait(Wait::Quorum)
    );
}

#[rstest]
#[case::another_pod_is_not_ready(|world: &mut World| world.pods[0].is_ready = false)]
#[case::another_member_is_unhealthy(|world: &mut World| world.views[0].is_healthy = Fact::No)]
fn drain_continues_only_while_all_other_members_are_healthy(#[case] change: fn(&mut World)) {
    let operation = leaving(step_of(1, false));
    let mut world = world(3, 2);
    // The leaving member may be unhealthy, because the drain takes it out of service.
    world.pods[2].is_ready = false;
    world.views[2].is_healthy = Fact::No;
    assert_eq!(run_check(&operation, &world, 1).then, Then::Act(Effect::Drain(1)));
    change(&mut world);
    assert_eq!(run_check(&operation, &world, 1).then, Then::Wait(Wait::Agreement));
    let aborting = run_check(&operation, &world, LATE).operation.work;
    let cause = AbortCause::Deadline;
    assert_eq!(aborting, Work::Leave(Leave::Aborting { left: 2, cause }));
}

#[test]
fn m1_leave_counts_as_committed_even_if_the_commit_was_sent_externally() {
    let mut world = world(3, 2);
    world.done = vec![Fact::Yes, Fact::Yes];
    assert_eq!(
        run_check(&leaving(step_of(0, false)), &world, 1).operation.work,
        draining(1, false)
    );
    assert_eq!(
        run_check(&leaving(step_of(1, false)), &world, 1).operation.work,
        draining(2, true)
    );
    // The leave stays committed, even during later steps that could be undone.
    assert_eq!(
        run_check(&leaving(step_of(0, true)), &world, 1).operation.work,
        draining(1, true)
    );
}

#[test]
fn only_a_rejected_drain_step_aborts_the_leave_at_once() {
    let sent = leaving(step_of(0, false)).with_attempt(at(0));
    let replied = |reply| stepped(&sent, &Event::Replied(reply), &profile(), at(1));
    let unclear = replied(Reply::Unclear);
    assert_eq!(unclear.then, Then::Look);
    assert_eq!(
        unclear.operation.attempt.and_then(|attempt| attempt.reply),
        Some(Reply::Unclear)
    );
    let world = world(3, 2);
    let waits = Then::Wait(Wait::Step("soft".to_owned()));
    assert_eq!(run_check(&unclear.operation, &world, 2).then, waits);
    let refused = run_check(&replied(Reply::Refused).operation, &world, 2).operation.work;
    let cause = AbortCause::Refused;
    assert_eq!(refused, Work::Leave(Leave::Aborting { left: 2, cause }));
}

#[test]
fn only_a_repeatable_step_is_resent_after_the_retry_delay() {
    let world = world(3, 2);
    let soft = leaving(step_of(0, false)).with_attempt(at(0));
    assert_eq!(
        run_check(&soft, &world, 29).then,
        Then::Wait(Wait::Step("soft".to_owned()))
    );
    let again = run_check(&soft, &world, 30);
    assert_eq!(again.then, Then::Act(Effect::Drain(0)));
    assert_eq!(again.operation.attempt.map(|attempt| attempt.number), Some(2));
    let mut leaves = world.clone();
    leaves.subject.is_leaving = Fact::Yes;
    let hard = leaving(step_of(1, true)).with_attempt(at(0));
    assert_eq!(
        run_check(&hard, &leaves, 30).then,
        Then::Wait(Wait::Step("hard".to_owned()))
    );
}

#[test]
fn leave_is_aborted_if_a_drain_step_makes_no_progress_for_the_stall_time() {
    let mut world = world(3, 2);
    let soft = leaving(step_of(0, false))
        .at(draining(0, false), at(500))
        .with_attempt(at(500));
    let stalled = |profile: &Profile, operation: &Operation, world: &World, seconds| {
        matches!(
            run_check_with(profile, operation, world, seconds).operation.work,
            Work::Leave(Leave::Aborting {
                cause: AbortCause::Deadline,
                ..
            })
        )
    };
    // Without a progress metric, the stall time runs from the start of the phase.
    assert!(!stalled(&profile(), &soft, &world, 619));
    assert!(stalled(&profile(), &soft, &world, 620));
    // With a progress metric, it runs from the last change of the value.
    world.progress = Some(40);
    let moved = run_check_with(&with_progress(), &soft, &world, 600).operation;
    assert_eq!(
        moved.progress,
        Some(operation::Progress {
            value: 40,
            since: at(600)
        })
    );
    let same = run_check_with(&with_progress(), &moved, &world, 610).operation;
    assert_eq!(same.progress, moved.progress);
    assert!(!stalled(&with_progress(), &same, &world, 719));
    assert!(stalled(&with_progress(), &same, &world, 720));
    world.progress = Some(39);
    assert!(!stalled(&with_progress(), &same, &world, 720));
    // An unreadable progress value does not count as a stall (M19).
    world.progress = None;
    let unknown = run_check_with(&with_progress(), &same, &world, 720);
    assert_eq!(unknown.operation.progress, same.progress);
    assert_eq!(unknown.operation.work, draining(0, false));
}

#[test]
fn m9_leave_may_reach_min_replicas_but_not_go_below() {
    let mut world = world(3, 2);
    world.wish.floor = replicas(2);
    assert_eq!(
        run_check(&leaving(step_of(0, false)), &world, 1).then,
        Then::Act(Effect::Drain(0))
    );
    world.wish.floor = replicas(3);
    let cause = AbortCause::Bounds;
    let aborting = run_check(&leaving(step_of(0, false)), &world, 1).operation.work;
    assert_eq!(aborting, Work::Leave(Leave::Aborting { left: 2, cause }));
}

#[test]
fn m5_decisions_against_a_leave_do_not_count_after_the_commit() {
    let world = world(3, 3);
    assert_eq!(
        run_check(&leaving(step_of(1, false)), &world, 1).operation.looks.turned,
        1
    );
    for committed in [step_of(1, true), Leave::Drained { committed: true }, Leave::Patched] {
        let operation = leaving(committed).with_attempt(at(0));
        assert_eq!(
            run_check(&operation, &world, 1).operation.looks.turned,
            0,
            "{committed:?}"
        );
    }
}

#[test]
fn phase_change_resets_timers_but_keeps_the_count_of_decisions_against_the_operation() {
    let mut operation = leaving(step_of(0, false)).with_attempt(at(1));
    operation.progress = Some(operation::Progress { value: 1, since: at(1) });
    operation.looks = operation::Looks {
        turned: 1,
        undone: Some(at(1)),
        drained: Some(at(1)),
    };
    let intended = operation.with_attempt(at(2));
    assert_eq!((intended.looks.turned, intended.looks.undone), (1, None));
    assert_eq!(intended.looks.drained, Some(at(1)));
    let further = operation.at(draining(1, false), at(3));
    assert_eq!((further.since, further.attempt, further.progress), (at(3), None, None));
    assert_eq!(
        (further.looks.turned, further.looks.undone, further.looks.drained),
        (1, None, None)
    );
    assert_eq!(further.sent, Some(at(1)));
}

#[test]
fn m2_list_of_known_member_pods_is_refreshed_whenever_the_remaining_members_agree() {
    let mut world = world(3, 2);
    world.pods[0].uid = "recreated".to_owned();
    let whole = run_check(&leaving(step_of(0, false)), &world, 1).operation;
    assert_eq!(whole.survivors, ["recreated", "uid-1"]);
    // A pod that lists no peers is not added.
    world.pods[1].uid = "recreated-as-well".to_owned();
    world.views[1].lists = Some(vec![name(1)]);
    assert_eq!(run_check(&whole, &world, 2).operation.survivors, ["recreated", "uid-1"]);
}

#[test]
fn no_operation_begins_at_the_desired_count() {
    let nothing = begin(&world(3, 3), &profile(), name, "op-1", at(0));
    assert_eq!(nothing, Err(Idle::AtGoal));
}
