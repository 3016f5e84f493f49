//! Tests of a leave's commit, proof, abort and retry (M1 to M7, M15, M18, M19).

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

#[test]
fn leave_stores_each_step_before_performing_it() {
    let mut world = world(3, 2);
    let soft = check_until_action(&begun(&world), &world, 0);
    assert_eq!(soft.then, Then::Act(Effect::Drain(0)));
    assert_eq!((soft.operation.reached, soft.operation.sent), (1, Some(at(0))));
    world.done[0] = Fact::Yes;
    let hard = check_until_action(&soft.operation, &world, 1);
    assert_eq!(hard.then, Then::Act(Effect::Drain(1)));
    assert_eq!(hard.operation.work, draining(1, true));
    let gone = left(3, 2);
    let patch = check_until_action(&hard.operation, &gone, 2);
    let (from, to) = (replicas(3), replicas(2));
    assert_eq!(patch.then, Then::Act(Effect::Lower { from, to }));
    assert_eq!(patch.operation.work, Work::Leave(Leave::Patched));
    let mut smaller = super::fixtures::world(2, 2);
    smaller.subject.uid = None;
    let settling = check_until_action(&patch.operation, &smaller, 5);
    assert_eq!(settling.then, Then::Wait(Wait::Settled));
    assert_eq!(
        check_until_action(&settling.operation, &smaller, 35).then,
        Then::End(Ended::Done)
    );
}

#[test]
fn m1_committed_leave_ignores_aborts_pauses_and_deadlines() {
    let mut world = world(3, 3);
    world.done[0] = Fact::Yes;
    world.subject.is_leaving = Fact::Yes;
    world.wish.abort = Some("op-1".to_owned());
    world.wish.stop = Some(Stop::NotActive);
    let operation = on_its_way(&super::fixtures::world(3, 2), draining(1, true)).with_attempt(at(0));
    let waits = check_until_action(&operation, &world, 1_000);
    assert_eq!(waits.then, Then::Wait(Wait::Stalled("hard".to_owned())));
    assert_eq!(waits.operation.work, draining(1, true));
}

#[test]
fn m1_drain_restarts_after_two_checks_show_that_the_commit_had_no_effect() {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    let operation = on_its_way(&super::fixtures::world(3, 2), draining(1, true)).with_attempt(at(0));
    // The request may still be in flight.
    let early = run_check(&operation, &world, 59);
    assert_eq!(
        (early.then, early.operation.looks.undone),
        (Then::Wait(Wait::InDoubt), None)
    );
    let first = run_check(&operation, &world, 60);
    assert_eq!(first.operation.looks.undone, Some(at(60)));
    assert_eq!(run_check(&first.operation, &world, 74).then, Then::Wait(Wait::InDoubt));
    let second = run_check(&first.operation, &world, 75);
    assert_eq!(second.operation.work, draining(0, false));
    // A check in between that finds the member leaving resets the timer.
    let mut leaving = world.clone();
    leaving.subject.is_leaving = Fact::Yes;
    assert_eq!(run_check(&first.operation, &leaving, 70).operation.looks.undone, None);
}

#[test]
fn m1_outcome_of_the_commit_stays_unknown_if_the_member_lists_no_peers() {
    let mut world = world(3, 3);
    world.done[0] = Fact::Yes;
    world.views[2].lists = Some(vec![name(2)]);
    let operation = on_its_way(&super::fixtures::world(3, 2), draining(1, true)).with_attempt(at(0));
    assert_eq!(run_check(&operation, &world, 100).operation.looks.undone, None);
}

#[rstest]
#[case::one_survivor_does_not_respond(|world: &mut World| world.drained = Fact::Unknown, Wait::Proof)]
#[case::one_survivor_lists_it(|world: &mut World| world.drained = Fact::No, Wait::Proof)]
#[case::the_leaver_has_clients(|world: &mut World| { world.subject.is_stopped = Fact::No; world.subject.is_idle = Fact::No }, Wait::LeaverServesAlone)]
#[case::the_leaver_is_about_to_stop(|world: &mut World| { world.subject.is_stopped = Fact::No; world.subject.is_idle = Fact::Yes; world.subject.is_ready = true }, Wait::LeaverUnknown)]
#[case::the_leaver_does_not_respond(|world: &mut World| world.subject.is_stopped = Fact::Unknown, Wait::LeaverUnknown)]
#[case::the_survivors_list_no_peers(|world: &mut World| for view in &mut world.views { view.lists = Some(vec![name(view.ordinal)]) }, Wait::NobodyAffirms)]
fn m2_pod_is_removed_only_if_all_peers_confirm_the_leave_and_it_has_no_clients(
    #[case] lacks: fn(&mut World),
    #[case] waits: Wait,
) {
    let mut world = left(3, 2);
    lacks(&mut world);
    let operation = on_its_way(
        &super::fixtures::world(3, 2),
        Work::Leave(Leave::Drained { committed: true }),
    );
    assert_eq!(
        check_until_action(&operation, &world, 10).then,
        Then::Wait(waits.clone())
    );
    let patched = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Patched));
    assert_eq!(check_until_action(&patched, &world, 10).then, Then::Wait(waits));
}

#[test]
fn m2_departed_member_that_stays_ready_is_reported_as_serving_clients_alone() {
    let mut world = left(3, 2);
    world.subject.is_stopped = Fact::No;
    (world.subject.is_idle, world.subject.is_ready) = (Fact::Yes, true);
    let drained = Work::Leave(Leave::Drained { committed: true });
    let operation = on_its_way(&super::fixtures::world(3, 2), drained);
    assert_eq!(run_check(&operation, &world, 14).then, Then::Wait(Wait::LeaverUnknown));
    assert_eq!(
        run_check(&operation, &world, 15).then,
        Then::Wait(Wait::LeaverServesAlone)
    );
}

#[test]
fn m9_commit_that_would_break_min_replicas_or_the_quorum_is_a_safety_violation() {
    let mut world = world(2, 1);
    let before = on_its_way(&world, draining(1, false));
    let commit = Step {
        operation: Operation {
            work: draining(1, true),
            ..before.clone()
        },
        then: Then::Act(Effect::Drain(1)),
    };
    let wrongs = |world: &World, profile: &Profile| {
        let looked = Event::Looked(Box::new(world.clone()));
        safety::violations_of(&before, &commit, &looked, profile)
    };
    let mut profile = profile();
    assert_eq!(wrongs(&world, &profile), []);
    profile.quorum = Quorum::Majority { down_to_one: false };
    world.wish.floor = replicas(2);
    let wrong = [safety::Wrong::BelowMinimum, safety::Wrong::NoQuorum];
    assert_eq!(wrongs(&world, &profile), wrong);
}

#[test]
fn m2_recreated_pods_cannot_confirm_a_leave() {
    let mut world = left(3, 2);
    for pod in &mut world.pods {
        pod.uid.push_str("-recreated");
    }
    world.subject.uid = Some("uid-2".to_owned());
    let operation = on_its_way(
        &super::fixtures::world(3, 2),
        Work::Leave(Leave::Drained { committed: true }),
    );
    assert_eq!(
        check_until_action(&operation, &world, 10).then,
        Then::Wait(Wait::NobodyAffirms)
    );
}

#[test]
fn m3_failed_replica_patch_is_retried_while_the_proof_is_valid() {
    let world = left(3, 2);
    let operation = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Patched)).with_attempt(at(0));
    let again = check_until_action(&operation, &world, 1);
    let (from, to) = (replicas(3), replicas(2));
    assert_eq!(again.then, Then::Act(Effect::Lower { from, to }));
    assert_eq!(again.operation.attempt.map(|attempt| attempt.number), Some(2));
}

#[test]
fn m4_member_is_forgotten_only_after_its_pod_is_gone() {
    let mut world = left(3, 2);
    world.target.replicas = replicas(2);
    let patched = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Patched)).with_attempt(at(0));
    world.pods[2].is_terminating = true;
    assert_eq!(check_until_action(&patched, &world, 1).then, Then::Wait(Wait::PodGone));
    // The member rejoined briefly, so the remaining members list it again.
    for view in &mut world.views {
        view.lists = Some((0..3).map(name).collect());
    }
    world.subject.uid = Some("another".to_owned());
    assert_eq!(check_until_action(&patched, &world, 2).then, Then::Wait(Wait::PodGone));
    world.subject.uid = None;
    world.pods.pop();
    assert_eq!(check_until_action(&patched, &world, 3).then, Then::Act(Effect::Forget));
}

#[test]
fn m5_leave_is_aborted_after_fresh_metrics_recommend_more_replicas_twice() {
    let mut world = world(3, 3);
    world.done[0] = Fact::Yes;
    let operation = on_its_way(&super::fixtures::world(3, 2), draining(1, false));
    let mut stale = world.clone();
    stale.wish.asked = None;
    assert_eq!(run_check(&operation, &stale, 1).operation.looks.turned, 0);
    let mut gate = world.clone();
    gate.gates = vec![gate_of("netsplit", GateTime::Always, Fact::Unknown)];
    let once = run_check(&operation, &gate, 1);
    assert_eq!(
        (once.then, once.operation.looks.turned),
        (Then::Wait(Wait::Gate("netsplit".to_owned())), 1)
    );
    // A decision without a recommendation does not start the count again.
    assert_eq!(run_check(&once.operation, &stale, 2).operation.looks.turned, 1);
    let twice = run_check(&once.operation, &gate, 2);
    let aborting = Work::Leave(Leave::Aborting {
        left: 2,
        cause: AbortCause::Load,
    });
    assert_eq!(twice.operation.work, aborting);
}

#[test]
fn m7_abort_retries_the_undo_until_no_effect_remains() {
    let mut world = world(3, 3);
    world.residue = vec![Fact::Yes, Fact::No];
    let aborting = Work::Leave(Leave::Aborting {
        left: 2,
        cause: AbortCause::Load,
    });
    let operation = on_its_way(&super::fixtures::world(3, 2), aborting);
    let undo = check_until_action(&operation, &world, 1);
    assert_eq!(undo.then, Then::Act(Effect::Undo(0)));
    assert_eq!(
        check_until_action(&undo.operation, &world, 2).then,
        Then::Wait(Wait::Undone("soft".to_owned()))
    );
    assert_eq!(
        check_until_action(&undo.operation, &world, 40).then,
        Then::Act(Effect::Undo(0))
    );
    world.residue[0] = Fact::Unknown;
    assert_eq!(
        check_until_action(&undo.operation, &world, 2).then,
        Then::Wait(Wait::Undone("soft".to_owned()))
    );
    world.residue[0] = Fact::No;
    let ended = Then::End(Ended::Aborted(AbortCause::Load));
    assert_eq!(check_until_action(&undo.operation, &world, 41).then, ended);
}

#[test]
fn m7_in_memory_effect_needs_no_undo_after_the_pod_is_replaced() {
    let mut world = world(3, 3);
    world.residue = vec![Fact::Unknown, Fact::No];
    world.subject.uid = Some("another".to_owned());
    let aborting = Work::Leave(Leave::Aborting {
        left: 2,
        cause: AbortCause::PodReplaced,
    });
    let operation = on_its_way(&super::fixtures::world(3, 2), aborting);
    let ended = Then::End(Ended::Aborted(AbortCause::PodReplaced));
    assert_eq!(check_until_action(&operation, &world, 1).then, ended);
}

#[test]
fn m7_abort_waits_for_a_drain_request_in_flight() {
    let world = world(3, 3);
    let mut operation = on_its_way(&super::fixtures::world(3, 2), draining(0, false)).with_attempt(at(0));
    operation.looks.turned = 2;
    let aborting = run_check(&operation, &world, 10);
    assert_eq!(
        check_until_action(&aborting.operation, &world, 10).then,
        Then::Wait(Wait::UnderWay)
    );
    let ended = Then::End(Ended::Aborted(AbortCause::Load));
    assert_eq!(check_until_action(&aborting.operation, &world, 60).then, ended);
}

/// A drain request that got its response cannot arrive after the undo. So the undo need not wait, and the member can
/// serve clients again at once.
#[test]
fn m7_drain_step_that_got_a_successful_response_is_undone_without_waiting() {
    let mut sent = on_its_way(&world(3, 2), draining(0, false)).with_attempt(at(0));
    (sent.reached, sent.looks.turned) = (1, 2);
    let mut closed = world(3, 3);
    closed.residue[0] = Fact::Yes;
    let next = |reply| {
        let replied = stepped(&sent, &Event::Replied(reply), &profile(), at(1)).operation;
        check_until_action(&replied, &closed, 2).then
    };
    assert_eq!(next(Reply::Expected), Then::Act(Effect::Undo(0)));
    assert_eq!(next(Reply::Unclear), Then::Wait(Wait::UnderWay));
    // If the step was sent twice, the other request may still be in flight.
    sent.attempt = sent.attempt.map(|attempt| Attempt { number: 2, ..attempt });
    let replied = stepped(&sent, &Event::Replied(Reply::Expected), &profile(), at(1)).operation;
    assert_eq!(
        check_until_action(&replied, &closed, 2).then,
        Then::Wait(Wait::UnderWay)
    );
}

#[test]
fn m15_new_leader_records_its_term_before_it_acts() {
    let mut world = left(3, 2);
    world.epoch = 2;
    let operation = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Patched));
    let stamped = run_check(&operation, &world, 10);
    assert_eq!((stamped.then, stamped.operation.epoch), (Then::Look, 2));
    assert!(matches!(
        run_check(&stamped.operation, &world, 25).then,
        Then::Act(Effect::Lower { .. })
    ));
    world.epoch = 0;
    assert_eq!(
        run_check(&stamped.operation, &world, 26).then,
        Then::Wait(Wait::Deposed)
    );
}

#[test]
fn m18_pod_that_is_not_deleted_in_time_is_reported() {
    let mut world = left(3, 2);
    world.target.replicas = replicas(2);
    let operation = on_its_way(&super::fixtures::world(3, 2), Work::Leave(Leave::Patched)).with_attempt(at(0));
    assert_eq!(
        check_until_action(&operation, &world, 119).then,
        Then::Wait(Wait::PodGone)
    );
    assert_eq!(
        check_until_action(&operation, &world, 120).then,
        Then::Wait(Wait::LeaverLingers)
    );
    // The node failed while the pod was terminating.
    world.pods[2].is_terminating = true;
    assert_eq!(
        check_until_action(&operation, &world, 119).then,
        Then::Wait(Wait::PodGone)
    );
    assert_eq!(
        check_until_action(&operation, &world, 120).then,
        Then::Wait(Wait::DeletionStalled)
    );
}

fn gate_of(name: &str, time: GateTime, is_open: Fact) -> Gate {
    Gate {
        name: name.to_owned(),
        time,
        is_open,
    }
}

#[test]
fn m19_closed_gate_aborts_a_leave_only_before_the_commit() {
    let mut world = world(3, 2);
    world.done[0] = Fact::Yes;
    world.subject.is_leaving = Fact::Yes;
    world.gates = vec![gate_of("netsplit", GateTime::Always, Fact::No)];
    let before = on_its_way(&super::fixtures::world(3, 2), draining(1, false));
    let aborting = Work::Leave(Leave::Aborting {
        left: 2,
        cause: AbortCause::Gate,
    });
    assert_eq!(run_check(&before, &world, 1).operation.work, aborting);
    let after = on_its_way(&super::fixtures::world(3, 2), draining(1, true)).with_attempt(at(0));
    assert_eq!(
        run_check(&after, &world, 1).then,
        Then::Wait(Wait::Step("hard".to_owned()))
    );
}

#[test]
fn m19_drain_with_unreadable_progress_is_aborted_only_at_the_overall_deadline() {
    let world = world(3, 2);
    let mut profile = profile();
    profile.has_progress = true;
    let operation = on_its_way(&world, draining(0, false)).with_attempt(at(880));
    let look = |seconds| {
        stepped(
            &operation,
            &Event::Looked(Box::new(world.clone())),
            &profile,
            at(seconds),
        )
    };
    assert_eq!(look(890).then, Then::Wait(Wait::Step("soft".to_owned())));
    let aborting = Work::Leave(Leave::Aborting {
        left: 2,
        cause: AbortCause::Deadline,
    });
    assert_eq!(look(900).operation.work, aborting);
}
