//! Tests of joins (M8, M10, M16).

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

fn joining(world: &World, at: Join) -> Operation {
    let mut operation = begun(world).with_attempt(super::fixtures::at(0));
    operation.work = Work::Join(at);
    operation
}

/// The other pod was recreated with an empty disk, and cannot reach the only member that has the data.
#[test]
fn m2_stopped_member_that_may_hold_the_only_data_is_not_removed_as_a_new_pod() {
    let mut found = world(2, 1);
    found.views[0].lists = Some(vec![name(0)]);
    found.views[1].lists = None;
    (found.subject.is_stopped, found.subject.is_idle) = (Fact::Yes, Fact::Unknown);
    let gating = begun(&world(2, 1));
    for seconds in [1, 2, 3] {
        assert_eq!(run_check(&gating, &found, seconds).then, Then::Wait(Wait::Agreement));
    }
    // A stopped pod counts as empty if the operator added it and an original member still exists.
    let (from, to) = (replicas(1), replicas(2));
    let operation = Operation {
        from,
        to,
        ..gating.at(Work::Join(Join::Patched), at(0))
    };
    found.wish.stop = Some(Stop::NotActive);
    let withdrawing = Work::Join(Join::Withdrawing);
    assert_eq!(run_check(&operation, &found, 1).operation.work, withdrawing);
    found.pods[0].uid = "recreated".to_owned();
    assert_eq!(run_check(&operation, &found, 1).then, Then::Wait(Wait::Joined));
}

/// Returns a cluster of three, plus a fourth pod that no member lists yet.
fn with_a_newcomer(desired: u32) -> World {
    let mut world = world(4, desired);
    for view in &mut world.views {
        view.lists = Some(if view.ordinal == 3 {
            vec![name(3)]
        } else {
            (0..3).map(name).collect()
        });
    }
    world.subject.is_idle = Fact::Yes;
    world.pods[3].is_ready = false;
    world
}

#[test]
fn join_completes_once_the_pod_is_ready_and_listed_by_all() {
    let mut small = world(3, 4);
    small.subject.uid = None;
    let raise = check_until_action(&begun(&small), &small, 0);
    let (from, to) = (replicas(3), replicas(4));
    assert_eq!(raise.then, Then::Act(Effect::Raise { from, to }));
    let mut ready = with_a_newcomer(4);
    ready.pods[3].is_ready = true;
    // A Ready pod has not necessarily joined.
    assert_eq!(
        check_until_action(&raise.operation, &ready, 10).then,
        Then::Wait(Wait::Joined)
    );
    let whole = world(4, 4);
    let settling = check_until_action(&raise.operation, &whole, 20);
    assert_eq!(settling.then, Then::Wait(Wait::Settled));
    assert_eq!(
        check_until_action(&settling.operation, &whole, 50).then,
        Then::End(Ended::Done)
    );
}

/// A rollout replaces pods one by one, and the operation identifies earlier members by their pod UIDs (M2).
#[test]
fn m8_recreated_pod_counts_as_a_member_once_its_peers_list_it() {
    let operation = joining(&world(3, 4), Join::Patched);
    let mut found = with_a_newcomer(4);
    found.pods[0].uid = "recreated".to_owned();
    let survivors = |found: &World| run_check(&operation, found, 1).operation.survivors;
    assert_eq!(survivors(&found), ["recreated", "uid-1", "uid-2"]);
    // A pod with an empty disk lists no peers, so it does not count.
    found.views[0].lists = Some(vec![name(0)]);
    assert_eq!(survivors(&found), ["uid-0", "uid-1", "uid-2"]);
}

#[test]
fn m8_join_is_withdrawn_only_if_the_pod_is_idle_and_unlisted() {
    let operation = joining(&world(3, 4), Join::Patched);
    let mut stuck = with_a_newcomer(3);
    let (from, to) = (replicas(4), replicas(3));
    let once = check_until_action(&operation, &stuck, 10);
    assert_eq!(once.then, Then::Wait(Wait::Joined));
    assert_eq!(
        check_until_action(&once.operation, &stuck, 20).then,
        Then::Act(Effect::Lower { from, to })
    );
    stuck.subject.is_idle = Fact::No;
    assert_eq!(
        check_until_action(&once.operation, &stuck, 20).then,
        Then::Wait(Wait::Joined)
    );
    stuck.subject.is_idle = Fact::Yes;
    stuck.views[0].lists = Some((0..4).map(name).collect());
    assert_eq!(
        check_until_action(&once.operation, &stuck, 20).then,
        Then::Wait(Wait::Joined)
    );
}

/// The check runs at second 200, and `stallSeconds` is 120. A member that is in an init container counts as stopped.
#[rstest]
#[case::has_no_node(None, Join::Withdrawing)]
#[case::is_starting(Some(81), Join::Patched)]
#[case::has_stalled(Some(80), Join::Withdrawing)]
fn m8_pod_with_a_node_is_withdrawn_only_after_the_stall_time(
    #[case] start: Option<i64>,
    #[case] expected: Join,
    #[values(Join::Patched, Join::Withdrawing)] phase: Join,
    #[values(Fact::Yes, Fact::No)] is_stopped: Fact,
) {
    let mut found = with_a_newcomer(4);
    found.wish.stop = Some(Stop::NotActive);
    found.subject.is_stopped = is_stopped;
    let step = check_at_200(&joining(&world(3, 4), phase), found, start);
    assert_eq!(step.operation.work, Work::Join(expected));
}

#[rstest]
#[case::is_starting(81, Work::Leave(Leave::Gating))]
#[case::has_stalled(80, Work::Join(Join::Patched))]
fn m8_leave_waits_for_a_manually_added_pod_that_is_starting(#[case] start: i64, #[case] expected: Work) {
    let found = with_a_newcomer(3);
    assert_eq!(
        check_at_200(&begun(&found), found, Some(start)).operation.work,
        expected
    );
}

fn check_at_200(operation: &Operation, found: World, pod_start: Option<i64>) -> Step {
    let event = Event::Looked(Box::new(found));
    crate::membership::step(
        operation,
        &event,
        &profile(),
        &Outliving::default(),
        pod_start.map(at),
        at(200),
    )
}

/// Elasticsearch stops listing a member whose process has stopped, although its volume still holds shards.
#[rstest]
#[case::never_joined(false, 1, Work::Join(Join::Withdrawing))]
#[case::joined(true, 1, Work::Join(Join::Patched))]
#[case::joined_as_the_leader_changed(true, 2, Work::Join(Join::Patched))]
fn m8_stopped_or_missing_pod_is_removed_only_if_its_member_never_joined(
    #[case] has_joined: bool,
    #[case] epoch: u64,
    #[case] expected: Work,
    #[values(true, false)] has_pod: bool,
) {
    let earlier = if has_joined { world(4, 4) } else { with_a_newcomer(4) };
    let operation = joining(&world(3, 4), Join::Patched);
    let mut operation = run_check(&operation, &World { epoch, ..earlier }, 1).operation;
    let mut stopped = World {
        epoch,
        ..with_a_newcomer(3)
    };
    stopped.views[3].lists = None;
    (stopped.subject.is_stopped, stopped.subject.is_idle) = (Fact::Yes, Fact::Unknown);
    if !has_pod {
        (stopped.subject.uid, stopped.subject.is_stopped) = (None, Fact::No);
        stopped.pods.pop();
        stopped.views.pop();
    }
    for seconds in 2..6 {
        operation = run_check(&operation, &stopped, seconds).operation;
    }
    assert_eq!(operation.work, expected);
}

#[test]
fn m10_scale_up_first_restores_a_member_removed_without_a_drain() {
    // The user scaled from five to two, and four replicas are desired.
    let mut world = world(2, 4);
    for view in &mut world.views {
        view.lists = Some((0..5).map(name).collect());
        view.is_healthy = Fact::No;
    }
    world.subject.uid = None;
    world.subject.has_stale_claim = Fact::Yes;
    let step = check_until_action(&begun(&world), &world, 0);
    let (from, to) = (replicas(2), replicas(3));
    assert_eq!(step.then, Then::Act(Effect::Raise { from, to }));
}

/// The user scaled from three to one. The remaining member has no quorum, is not Ready, and does not respond.
#[test]
fn m10_member_whose_data_survived_is_restored_even_if_the_cluster_lacks_quorum() {
    let mut found = world(1, 3);
    found.pods[0].is_ready = false;
    (found.views[0].lists, found.views[0].is_healthy) = (None, Fact::Unknown);
    (found.subject.uid, found.subject.has_stale_claim) = (None, Fact::Yes);
    found.views.push(View {
        ordinal: 1,
        lists: Some((0..3).map(name).collect()),
        is_healthy: Fact::Unknown,
    });
    let (from, to) = (replicas(1), replicas(2));
    assert_eq!(
        check_until_action(&begun(&found), &found, 0).then,
        Then::Act(Effect::Raise { from, to })
    );
    let waits = |found: &World| {
        assert_eq!(
            check_until_action(&begun(found), found, 0).then,
            Then::Wait(Wait::Agreement)
        );
    };
    // The join waits if the member's data is gone, the cluster has forgotten it, or it was drained.
    let claim = |has_stale_claim| World {
        subject: SubjectState {
            has_stale_claim,
            ..found.subject.clone()
        },
        ..found.clone()
    };
    waits(&claim(Fact::No));
    waits(&claim(Fact::Unknown));
    let mut forgotten = found.clone();
    forgotten.views[0].lists = Some(vec![name(0)]);
    waits(&forgotten);
    found.views.pop();
    waits(&found);
}

#[test]
fn m16_join_waits_while_the_pvc_of_a_removed_member_exists() {
    let mut world = world(3, 4);
    world.subject.uid = None;
    world.subject.has_stale_claim = Fact::Yes;
    assert_eq!(
        check_until_action(&begun(&world), &world, 0).then,
        Then::Wait(Wait::StaleClaim)
    );
    world.subject.has_stale_claim = Fact::Unknown;
    assert_eq!(
        check_until_action(&begun(&world), &world, 0).then,
        Then::Wait(Wait::StaleClaim)
    );
}

#[test]
fn m20_each_operation_changes_the_member_count_by_one_toward_the_goal() {
    let operation = begun(&world(1, 10));
    assert_eq!(
        (operation.goal, operation.from, operation.to),
        (replicas(10), replicas(1), replicas(2))
    );
    let operation = begun(&world(5, 2));
    assert_eq!(
        (operation.goal, operation.from, operation.to),
        (replicas(2), replicas(5), replicas(4))
    );
}

#[rstest]
#[case::another_target(|world: &mut World| world.target.uid = "another".to_owned(), AbortCause::TargetChanged)]
#[case::autoscaler_paused(|world: &mut World| world.wish.stop = Some(Stop::NotActive), AbortCause::Stop(Stop::NotActive))]
fn unstarted_join_is_aborted_by_a_pause_or_a_recreated_target(
    #[case] change: fn(&mut World),
    #[case] cause: AbortCause,
) {
    let mut world = world(3, 4);
    change(&mut world);
    let ended = Then::End(Ended::Aborted(cause));
    assert_eq!(
        run_check(&joining(&super::fixtures::world(3, 4), Join::Gating), &world, 1).then,
        ended
    );
}

#[test]
fn blocked_join_is_aborted_at_the_deadline_or_when_load_drops() {
    let operation = joining(&world(3, 4), Join::Gating);
    let mut world = world(3, 4);
    world.target.is_settled = false;
    assert_eq!(run_check(&operation, &world, 899).then, Then::Wait(Wait::Target));
    let late = Then::End(Ended::Aborted(AbortCause::Deadline));
    assert_eq!(run_check(&operation, &world, 900).then, late);
    set_desired(&mut world, 3);
    let once = run_check(&operation, &world, 1);
    assert_eq!(once.then, Then::Wait(Wait::Target));
    let gone = Then::End(Ended::Aborted(AbortCause::Load));
    assert_eq!(run_check(&once.operation, &world, 2).then, gone);
}

#[test]
fn join_is_aborted_in_any_phase_if_the_target_is_recreated() {
    let mut world = world(4, 4);
    world.target.uid = "another".to_owned();
    for at in [Join::Patched, Join::Settling, Join::Withdrawing] {
        let step = run_check(&joining(&super::fixtures::world(3, 4), at), &world, 1);
        assert_eq!(
            step.then,
            Then::End(Ended::Aborted(AbortCause::TargetChanged)),
            "{at:?}"
        );
    }
}

#[test]
fn cancelled_join_waits_while_its_replica_patch_may_be_in_flight() {
    let operation = joining(&world(3, 4), Join::Patched);
    let mut world = world(3, 4);
    let (from, to) = (replicas(3), replicas(4));
    assert_eq!(
        run_check(&operation, &world, 1).then,
        Then::Act(Effect::Raise { from, to })
    );
    world.wish.stop = Some(Stop::Contended);
    assert_eq!(run_check(&operation, &world, 59).then, Then::Wait(Wait::Patch));
    let stopped = Then::End(Ended::Aborted(AbortCause::Stop(Stop::Contended)));
    assert_eq!(run_check(&operation, &world, 60).then, stopped);
}

#[rstest]
#[case::stopped(|world: &mut World| world.wish.stop = Some(Stop::NotActive))]
#[case::aborted_by_the_user(|world: &mut World| world.wish.abort = Some("op-1".to_owned()))]
fn m8_cancelled_join_removes_a_pod_that_never_joined(#[case] change: fn(&mut World)) {
    let operation = joining(&world(3, 4), Join::Patched);
    let mut stuck = with_a_newcomer(4);
    assert_eq!(run_check(&operation, &stuck, 10).then, Then::Wait(Wait::Joined));
    change(&mut stuck);
    let withdrawing = run_check(&operation, &stuck, 10);
    assert_eq!(withdrawing.operation.work, Work::Join(Join::Withdrawing));
    let (from, to) = (replicas(4), replicas(3));
    assert_eq!(
        run_check(&withdrawing.operation, &stuck, 11).then,
        Then::Act(Effect::Lower { from, to })
    );
    // The pod is kept while it is unknown whether it has clients.
    stuck.subject.is_idle = Fact::Unknown;
    stuck.subject.is_stopped = Fact::Unknown;
    assert_eq!(
        run_check(&withdrawing.operation, &stuck, 11).then,
        Then::Wait(Wait::LeaverUnknown)
    );
}

#[test]
fn m8_withdrawal_of_a_join_stops_if_the_member_is_desired_again() {
    let operation = joining(&world(3, 4), Join::Withdrawing);
    let mut stuck = with_a_newcomer(4);
    for is_idle in [Fact::Yes, Fact::Unknown] {
        stuck.subject.is_idle = is_idle;
        let step = run_check(&operation, &stuck, 10);
        assert_eq!(
            (step.then, step.operation.work),
            (Then::Look, Work::Join(Join::Patched))
        );
    }
}

#[test]
fn m8_withdrawal_of_a_join_completes_when_the_pod_is_gone() {
    let operation = joining(&world(3, 4), Join::Withdrawing);
    let mut small = world(3, 3);
    small.subject.uid = Some("uid-3".to_owned());
    assert_eq!(run_check(&operation, &small, 10).then, Then::Wait(Wait::PodGone));
    small.subject.uid = None;
    assert_eq!(run_check(&operation, &small, 10).then, Then::End(Ended::Withdrawn));
    small.target.replicas = replicas(6);
    let changed = Then::End(Ended::Aborted(AbortCause::ReplicasChanged));
    assert_eq!(run_check(&operation, &small, 10).then, changed);
}

#[test]
fn m8_closed_gate_does_not_block_a_join() {
    let mut world = world(2, 3);
    let (name, time, is_open) = ("netsplit".to_owned(), GateTime::Always, Fact::No);
    world.gates = vec![Gate { name, time, is_open }];
    assert!(matches!(
        check_until_action(&begun(&world), &world, 1).then,
        Then::Act(Effect::Raise { .. })
    ));
}

#[test]
fn m8_pod_that_stores_messages_for_offline_clients_is_not_removed_as_never_joined() {
    let mut profile = profile();
    profile.has_progress = true;
    let mut found = world(3, 2);
    found.subject.is_idle = Fact::Yes;
    for view in &mut found.views {
        view.lists = Some(vec![name(view.ordinal)]);
    }
    for (left, expected) in [(Some(0), Fact::Yes), (Some(1), Fact::No), (None, Fact::Unknown)] {
        found.progress = left;
        let member = Member {
            ordinal: 2,
            uid: Some("uid-2".to_owned()),
            name: name(2),
        };
        assert_eq!(
            crate::membership::join::never_joined(&found, &profile, &member, false),
            expected
        );
    }
}

/// Two recreated pods each list only themselves. Either may be the first member of a new cluster.
#[test]
fn m8_unlisted_pod_is_kept_if_it_may_hold_data_and_the_other_pods_form_no_cluster() {
    let mut found = world(2, 1);
    found.subject.is_idle = Fact::Yes;
    for view in &mut found.views {
        view.lists = Some(vec![name(view.ordinal)]);
    }
    let gating = begun(&world(2, 1));
    assert_eq!(check_until_action(&gating, &found, 1).then, Then::Wait(Wait::Agreement));
}

#[test]
fn m8_manually_added_pod_that_never_joins_is_removed_on_scale_down() {
    let mut found = world(3, 2);
    for view in &mut found.views {
        view.lists
            .as_mut()
            .unwrap()
            .retain(|listed| (*listed == name(2)) == (view.ordinal == 2));
    }
    found.subject.is_idle = Fact::Yes;
    let operation = run_check(&begun(&found), &found, 1).operation;
    assert_eq!(
        (operation.from, operation.to, operation.work),
        (replicas(2), replicas(3), Work::Join(Join::Patched))
    );
    let lowers = Then::Act(Effect::Lower {
        from: replicas(3),
        to: replicas(2),
    });
    // The pod is removed only after two consecutive decisions for fewer replicas.
    let first = check_until_action(&operation, &found, 1);
    assert_eq!(first.then, Then::Wait(Wait::Joined));
    assert_eq!(check_until_action(&first.operation, &found, 2).then, lowers);
}

/// The user lowers `maxReplicas` during the join, which overrides the earlier decisions.
#[test]
fn r12_unstarted_join_is_aborted_if_max_replicas_is_lowered() {
    let mut small = world(3, 4);
    small.subject.uid = None;
    small.subject.has_stale_claim = Fact::Yes;
    let waits = run_check(&begun(&small), &small, 1);
    assert_eq!(waits.then, Then::Wait(Wait::StaleClaim));
    (small.subject.has_stale_claim, small.wish.ceiling) = (Fact::No, replicas(3));
    let ended = Then::End(Ended::Aborted(AbortCause::Bounds));
    assert_eq!(run_check(&waits.operation, &small, 2).then, ended);
}

/// A member turns unready between the check and the patch. The API server rejects the patch, and the retry must wait.
#[test]
fn m3_rejected_scale_up_patch_is_not_repeated_while_a_member_is_down() {
    let mut small = world(3, 4);
    small.subject.uid = None;
    let raise = check_until_action(&begun(&small), &small, 0);
    let refused = stepped(&raise.operation, &Event::Replied(Reply::Refused), &profile(), at(0));
    small.pods[1].is_ready = false;
    let waits = run_check(&refused.operation, &small, 1);
    assert_eq!(waits.then, Then::Wait(Wait::Agreement));
    // Once the patch can no longer be in flight, the join returns to the `Gating` phase, which has a deadline.
    let again = run_check(&waits.operation, &small, 61);
    assert_eq!(again.operation.work, Work::Join(Join::Gating));
    small.pods[1].is_ready = true;
    assert!(matches!(
        run_check(&waits.operation, &small, 2).then,
        Then::Act(Effect::Raise { .. })
    ));
}
