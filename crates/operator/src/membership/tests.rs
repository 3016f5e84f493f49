//! Tests the driver against a simulated API server and simulated members: the order of writes, and a crash at every
//! point.

mod backlog;
mod brokers;
mod clients;
mod cluster;
mod format_1;
mod gates;
mod guards;
mod left_behind;
mod move_clients;
mod races;
mod rebalance;
mod rebalance_triggers;
mod remembered;
mod sizes;
mod status;
mod stays_ready;
mod steady;
mod takeover;
mod words;

use std::time::Duration;

use autoscaler_api::conditions::{Verdict, reason};
use autoscaler_core::membership::{Leave, Operation, Work};
use serde_json::{Value, json};

use crate::api_server::scripted::Cut;
use crate::membership::state::CurrentOperation;
use cluster::{TestCluster, WOULD_COMMIT, in_phase, is_act, work_of};

#[tokio::test(start_paused = true)]
async fn m15_each_step_is_stored_in_the_status_before_it_is_performed() {
    let mut cluster = TestCluster::new(3);
    cluster.until_steady(2).await;
    assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]));
    let done = cluster.server.done();
    let acts: Vec<&String> = done.iter().filter(|line| is_act(line)).collect();
    assert_eq!(acts, ["act Drain(0)", "act Drain(1)", "scale 3 > 2"]);
    for (index, line) in done.iter().enumerate().filter(|(_, line)| is_act(line)) {
        let stored = work_of(&done[index - 1]);
        let intended = match line.as_str() {
            "act Drain(0)" => "leave:draining:0",
            "act Drain(1)" => "leave:draining:1:committed",
            _ => "leave:patched",
        };
        assert_eq!(stored, intended, "before {line}: {done:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn m13_finalizer_is_set_from_before_the_drain_until_after_the_last_status_write() {
    let mut cluster = TestCluster::new(3);
    cluster.until_steady(2).await;
    let done = cluster.server.done();
    let at = |wanted: &str| done.iter().position(|line| line.starts_with(wanted)).unwrap();
    assert!(at("finalizers [\"") < at("act Drain(0)"), "{done:#?}");
    let last_status = done.iter().rposition(|line| line.starts_with("status 1 ")).unwrap();
    assert!(at("finalizers []") > last_status, "{done:#?}");
}

#[tokio::test(start_paused = true)]
async fn m15_step_is_not_performed_if_the_status_write_fails() {
    let mut cluster = TestCluster::new(3);
    cluster.server.reject_writes("/status", 500);
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    assert!(
        !cluster.server.done().iter().any(|line| is_act(line)),
        "{:#?}",
        cluster.server.done()
    );
    assert_eq!((cluster.replicas(), cluster.members()), (3, vec![0, 1, 2]));
}

#[tokio::test(start_paused = true)]
async fn m5_load_that_returns_while_status_writes_fail_still_aborts_the_leave() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.server.reject_writes("/status", 500);
    for _ in 0..12 {
        cluster.turn(3).await;
    }
    cluster.server.cut(None);
    cluster.until_steady(3).await;
    let done = cluster.server.done();
    assert!(done.contains(&"act Undo(0)".to_owned()), "{done:#?}");
    assert!(!done.contains(&"act Drain(1)".to_owned()), "{done:#?}");
}

#[tokio::test(start_paused = true)]
async fn m15_leader_that_lost_its_lease_does_nothing() {
    let mut cluster = TestCluster::new(3);
    cluster.turn(2).await;
    cluster.depose();
    let before = cluster.server.done();
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.server.done(), before);
}

/// The VerneMQ profile has `inFlightSeconds: 90`, and the simulated request has a timeout of 10 s.
#[tokio::test(start_paused = true)]
async fn m15_request_is_not_sent_if_it_could_outlast_the_in_flight_limit() {
    for (seconds, is_sent) in [(79, true), (82, false)] {
        let mut cluster = TestCluster::new(3);
        cluster.until(2, in_phase(WOULD_COMMIT)).await;
        cluster.delay_acts(Duration::from_secs(seconds));
        for _ in 0..85 {
            cluster.turn(2).await;
        }
        let done = cluster.server.done();
        assert_eq!(
            done.contains(&"act Drain(1)".to_owned()),
            is_sent,
            "after {seconds} s: {done:#?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn m15_operation_continued_by_a_newer_leader_is_left_alone() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(
            2,
            |current| matches!(current, CurrentOperation::Operation(operation) if operation.work == Work::Leave(Leave::Gating)),
        )
        .await;
    let mut other = cluster.autoscaler.membership.current.get().unwrap().clone();
    (other.epoch, other.id) = (9, "theirs".to_owned());
    cluster.server.edit("web", |object| {
        object["status"]["operation"]["record"] = json!(other.encode());
    });
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.autoscaler.membership.current.get().unwrap().id, "theirs");
    assert!(
        !cluster.server.done().iter().any(|line| is_act(line)),
        "{:#?}",
        cluster.server.done()
    );
}

/// Runs a leave once without a crash, to list its writes. Then kills the operator just before and just after each
/// write.
#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-extended"]
async fn leave_completes_wherever_the_operator_is_killed() {
    let mut whole = TestCluster::new(3);
    whole.until_steady(2).await;
    let points = points(&whole.server.done());
    assert!(points.len() > 8, "{:#?}", whole.server.done());
    for at in points {
        for cut in [Cut::Before(at), Cut::After(at)] {
            let mut cluster = TestCluster::new(3);
            cluster.until_taken_over(2, cut).await;
            cluster.until_steady(2).await;
            let done = cluster.server.done();
            assert_eq!(
                (cluster.replicas(), cluster.members()),
                (2, vec![0, 1]),
                "{cut:?}: {done:#?}"
            );
            let commits = done.iter().filter(|line| *line == "act Drain(1)").count();
            assert_eq!(commits, 1, "a commit is sent once: {cut:?}: {done:#?}");
            assert_eq!(cluster.object()["metadata"]["finalizers"], json!([]), "{cut:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn scale_up_adds_one_member_at_a_time_without_cooldown() {
    let mut cluster = TestCluster::new(3);
    cluster.until_steady(6).await;
    let done = cluster.server.done();
    let scales: Vec<&String> = done.iter().filter(|line| line.starts_with("scale")).collect();
    assert_eq!(scales, ["scale 3 > 4", "scale 4 > 5", "scale 5 > 6"]);
}

#[tokio::test(start_paused = true)]
async fn r24_steady_state_causes_no_writes() {
    let mut cluster = TestCluster::new(3);
    cluster.until_steady(3).await;
    let before = cluster.server.done().len();
    for _ in 0..1_000 {
        cluster.turn(3).await;
    }
    assert_eq!(cluster.server.done().len(), before, "{:#?}", cluster.server.done());
}

#[tokio::test(start_paused = true)]
async fn m14b_members_are_checked_at_once_and_then_every_five_minutes() {
    let mut cluster = TestCluster::new(3);
    cluster.turn(3).await;
    assert!(cluster.checks() > 0, "the first check must not wait for a scale-down");
    cluster.until_steady(3).await;
    for _ in 0..3 {
        let before = cluster.checks();
        let mut turns = 0;
        while cluster.checks() == before {
            cluster.turn(3).await;
            turns += 1;
            assert!(turns <= 305, "no check ran");
        }
        // The first interval began before the count started, so it is a little shorter.
        assert!(turns > 280, "checked after {turns} s");
    }
}

#[tokio::test(start_paused = true)]
async fn m14a_abort_annotation_affects_only_the_operation_that_it_names() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(
            2,
            |current| matches!(current, CurrentOperation::Operation(operation) if operation.reached == 1),
        )
        .await;
    let id = cluster.autoscaler.membership.current.get().unwrap().id.clone();
    cluster.annotate("abort", "another");
    cluster.turn(2).await;
    let report = cluster
        .autoscaler
        .membership
        .report
        .as_deref()
        .unwrap()
        .stable
        .message
        .clone();
    assert!(
        report.contains("metricautoscaler.dev/abort: another") && report.contains("ignored"),
        "{report}"
    );
    // Only the reversible first step has run, so the operation can still be aborted.
    assert!(
        cluster
            .autoscaler
            .membership
            .current
            .get()
            .is_some_and(Operation::can_abort)
    );
    cluster.annotate("abort", &id);
    cluster
        .until(2, |current| matches!(current, CurrentOperation::Nothing))
        .await;
    assert_eq!(cluster.members(), [0, 1, 2]);
    let Verdict { reason, message } = &cluster.autoscaler.membership.report.as_deref().unwrap().stable;
    assert_eq!(*reason, reason::STABLE, "{message}");
    // The next scale-down waits five minutes (M6), unless the user sets `retry`.
    for _ in 0..60 {
        cluster.turn(2).await;
    }
    assert_eq!(
        cluster.autoscaler.membership.report.as_deref().unwrap().stable.reason,
        reason::BACKING_OFF
    );
    cluster.annotate("retry", &id);
    cluster.until_steady(2).await;
    assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]));
}

#[tokio::test(start_paused = true)]
async fn m10_removal_without_a_drain_is_reported_but_starts_no_forget_operation() {
    let mut cluster = TestCluster::new(3);
    cluster.turn(3).await;
    cluster.scale_by_hand(2);
    let claim = "/api/v1/namespaces/default/persistentvolumeclaims/data-web-2";
    cluster.server.serve(claim, json!({"metadata": {"name": "data-web-2"}}));
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    let Verdict { reason, message } = &cluster.autoscaler.membership.report.as_deref().unwrap().healthy;
    assert_eq!(*reason, reason::UNDRAINED_REMOVAL);
    assert!(
        message.contains("metricautoscaler.dev/forget: VerneMQ@web-2"),
        "{message}"
    );
    assert_eq!(cluster.members(), [0, 1, 2]);
    assert!(!cluster.server.done().iter().any(|line| is_act(line)));
}

/// If a quota blocked an earlier scale-up, it left a PVC that never had a volume.
#[tokio::test(start_paused = true)]
async fn m16_old_pvc_blocks_a_join_only_if_it_may_hold_data() {
    let mut cluster = TestCluster::new(2);
    let claim = "/api/v1/namespaces/default/persistentvolumeclaims/data-web-2";
    let found = |phase: &str, spec: Value| json!({"metadata": {"name": "data-web-2"}, "spec": spec, "status": {"phase": phase}});
    let snapshot = json!({"dataSource": {"kind": "VolumeSnapshot", "name": "monday"}});
    for holds_data in [found("Bound", json!({})), found("Pending", snapshot)] {
        cluster.server.serve(claim, holds_data);
        for _ in 0..20 {
            cluster.turn(3).await;
        }
        let Verdict { reason, .. } = &cluster.autoscaler.membership.report.as_deref().unwrap().stable;
        assert_eq!((*reason, cluster.replicas()), (reason::STALE_CLAIM, 2));
    }
    cluster.server.serve(claim, found("Pending", json!({})));
    cluster.until_steady(3).await;
}

/// Returns the indexes of the logged writes at which to kill the operator. Skips status writes that repeat the previous
/// phase.
fn points(done: &[String]) -> Vec<usize> {
    let mut stored = String::new();
    let is_new = |(index, line): (usize, &String)| {
        let is_status = line.starts_with("status ");
        let is_new = !is_status || work_of(line) != stored;
        if is_status {
            stored = work_of(line);
        }
        is_new.then_some(index)
    };
    done.iter().enumerate().filter_map(is_new).collect()
}

/// A webhook, a policy or a missing RBAC permission may block the scale write. The user must be alerted, because the
/// member that has left may meanwhile serve clients outside the cluster.
#[tokio::test(start_paused = true)]
async fn rejected_scale_write_is_reported_and_retried_at_the_normal_interval() {
    let mut cluster = TestCluster::new(3);
    cluster.server.reject_writes("/scale", 403);
    let is_patched = |current: &CurrentOperation| matches!(current, CurrentOperation::Operation(operation) if operation.work == Work::Leave(Leave::Patched));
    cluster.until(2, is_patched).await;
    for _ in 0..5 {
        cluster.turn(2).await;
    }
    let report = cluster.stable();
    assert!(report.ends_with("HTTP 403: x"), "{report}");
    assert!(!cluster.is_next_check_early());
    // `refused` feeds the condition `AbleToScale` and the alert.
    let refused = cluster
        .autoscaler
        .membership
        .report
        .as_deref()
        .unwrap()
        .refused
        .as_deref();
    assert!(refused.is_some_and(|why| why.ends_with("HTTP 403: x")), "{refused:?}");
}
