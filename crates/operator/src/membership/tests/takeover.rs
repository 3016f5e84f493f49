//! Tests a new leader's wait for the previous leader's request. During that wait, the new leader does nothing except
//! remove the pod of a member that has left.

use std::time::Duration;

use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::Idle;
use jiff::SignedDuration;
use rstest::rstest;
use serde_json::json;

use super::cluster::{HAS_LEFT, TestCluster, WOULD_COMMIT, in_phase, is_act, is_sent, work_of};
use crate::api_server::scripted::Cut;

/// A number of seconds just below the built-in profile's `inFlightSeconds`.
const WHILE_IT_WAITS: usize = 80;

/// Returns the log of writes of an undisturbed scale-down from 3 to 2.
async fn undisturbed() -> Vec<String> {
    let mut cluster = TestCluster::new(3);
    cluster.until_steady(2).await;
    cluster.server.done()
}

/// VerneMQ exits after leaving, and is restarted in the same pod. If the new leader removes the pod too late, the
/// member serves clients outside the cluster, and the user must intervene.
#[tokio::test(start_paused = true)]
async fn m2_new_leader_removes_a_drained_pod_before_the_member_restarts() {
    let done = Box::pin(undisturbed()).await;
    let at = |wanted: &str| done.iter().position(|line| line.starts_with(wanted)).unwrap();
    let (commit, patch) = (at("act Drain(1)"), at("scale 3 > 2"));
    assert!(commit < patch, "{done:#?}");
    let cuts = (commit..patch).flat_map(|index| [Cut::After(index), Cut::Before(index + 1)]);
    for cut in cuts {
        let mut cluster = TestCluster::new(3);
        cluster.until_taken_over(2, cut).await;
        for _ in 0..10 {
            cluster.turn(2).await;
        }
        assert_eq!(cluster.replicas(), 2, "{cut:?}: {:#?}", cluster.server.done());
        cluster.start_again(2);
        cluster.until_steady(2).await;
        assert_eq!(cluster.members(), [0, 1], "{cut:?}: {:#?}", cluster.server.done());
    }
}

#[tokio::test(start_paused = true)]
async fn m15_new_leader_only_lowers_the_replicas_while_an_old_request_may_arrive() {
    let done = Box::pin(undisturbed()).await;
    let acts: Vec<usize> = (0..done.len()).filter(|index| is_act(&done[*index])).collect();
    assert_eq!(acts.len(), 3, "{done:#?}");
    for cut in acts.into_iter().flat_map(|act| [Cut::Before(act), Cut::After(act)]) {
        let mut cluster = TestCluster::new(3);
        cluster.until_taken_over(2, cut).await;
        let before = cluster.server.done();
        let stored = before.iter().rfind(|line| line.starts_with("status ")).unwrap();
        for _ in 0..WHILE_IT_WAITS {
            cluster.turn(2).await;
        }
        let done = cluster.server.done();
        for line in &done[before.len()..] {
            let is_as_it_was = line.starts_with("status ") && work_of(line) == work_of(stored);
            let is_removal = line == "scale 3 > 2" || work_of(line) == "leave:patched";
            assert!(is_as_it_was || is_removal, "{cut:?}: {line}: {done:#?}");
        }
        cluster.until_steady(2).await;
        assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]), "{cut:?}");
    }
}

/// The load returns before the commit, which would normally abort the leave. But the new leader must wait before it
/// sends the undo.
#[tokio::test(start_paused = true)]
async fn m15_new_leader_sends_no_undo_while_an_old_request_may_arrive() {
    let done = Box::pin(undisturbed()).await;
    let soft = done.iter().position(|line| line == "act Drain(0)").unwrap();
    let mut cluster = TestCluster::new(3);
    cluster.until_taken_over(2, Cut::After(soft)).await;
    let before = cluster.server.done().len();
    for _ in 0..WHILE_IT_WAITS {
        cluster.turn(3).await;
    }
    let done = cluster.server.done();
    assert!(!done[before..].iter().any(|line| is_act(line)), "{done:#?}");
    cluster.until_steady(3).await;
    assert_eq!((cluster.replicas(), cluster.members()), (3, vec![0, 1, 2]));
    assert!(
        cluster.server.done().contains(&"act Undo(0)".to_owned()),
        "{:#?}",
        cluster.server.done()
    );
}

/// The previous leader's leave request may still arrive, and two members must not leave at the same time.
#[tokio::test(start_paused = true)]
async fn m13_no_leave_begins_right_after_the_status_was_lost() {
    let mut cluster = TestCluster::new(3);
    cluster.server.edit("web", |object| {
        object["metadata"]["creationTimestamp"] = json!("1969-12-31T00:00:00Z");
    });
    cluster.take_over();
    for _ in 0..WHILE_IT_WAITS {
        cluster.turn(2).await;
        assert!(
            cluster.stable().starts_with(&explain::idle(&Idle::RecordLost)),
            "{}",
            cluster.stable()
        );
    }
    assert!(!cluster.server.done().iter().any(|line| is_act(line)));
    cluster.until_steady(2).await;
    assert_eq!(cluster.members(), [0, 1]);
}

/// The Lease is recreated if the operator moves to another namespace, or if a user deletes and reapplies it.
#[tokio::test(start_paused = true)]
async fn m15_recreated_lease_does_not_stop_an_operation() {
    let mut cluster = TestCluster::new(3);
    for _ in 0..3 {
        cluster.take_over();
    }
    cluster.until(2, is_sent).await;
    cluster.take_over_with_a_new_lease();
    cluster.until_steady(2).await;
    assert_eq!(cluster.members(), [0, 1]);
}

/// The stored timestamps are an hour ahead. Unless they are corrected, the new leader would wait for that hour.
#[tokio::test(start_paused = true)]
async fn r17_operation_with_future_timestamps_continues() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, is_sent).await;
    let mut ahead = cluster.autoscaler.membership.current.get().unwrap().clone();
    ahead
        .timestamps_mut()
        .for_each(|at| *at += SignedDuration::from_hours(1));
    cluster.server.edit("web", |object| {
        object["status"]["operation"]["record"] = json!(ahead.encode());
    });
    cluster.take_over();
    for _ in 0..600 {
        cluster.turn(2).await;
    }
    assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]));
}

/// A member that has left is restarted within seconds, so removing its pod must not wait for Prometheus. That also
/// holds during a new leader's first evaluation, because Prometheus and the previous leader may have failed with the
/// same node.
#[rstest]
#[case::the_same_leader(false)]
#[case::a_new_leader(true)]
#[tokio::test(start_paused = true)]
async fn m19_drained_pod_is_removed_while_a_query_hangs(#[case] is_new: bool) {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(HAS_LEFT)).await;
    if is_new {
        cluster.take_over();
    }
    let query = tokio::time::timeout(
        Duration::from_secs(3),
        cluster.wait_for_query(std::future::pending::<()>()),
    );
    assert!(query.await.is_err(), "the query must still be pending");
    assert_eq!(cluster.replicas(), 2, "{:#?}", cluster.server.done());
}

/// The user may have paused the autoscaler or changed its profile, which only an evaluation detects.
#[tokio::test(start_paused = true)]
async fn m9_new_leader_does_not_advance_an_abortable_operation_before_evaluating() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    let before = cluster.server.done();
    cluster.take_over();
    let query = tokio::time::timeout(
        Duration::from_mins(3),
        cluster.wait_for_query(std::future::pending::<()>()),
    );
    assert!(query.await.is_err(), "the query must still be pending");
    assert_eq!(cluster.server.done(), before);
}

#[tokio::test(start_paused = true)]
async fn m15_end_of_the_leader_term_does_not_interrupt_a_running_membership_check() {
    let (mut cluster, stop) = (TestCluster::new(3), tokio_util::sync::CancellationToken::new());
    cluster.until(2, in_phase(HAS_LEFT)).await;
    cluster.delay_checks(Duration::from_millis(200));
    let ends = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        stop.cancel();
    };
    assert_eq!(cluster.replicas(), 3);
    let (answer, ()) = tokio::join!(cluster.wait_for_query_until(&stop, std::future::pending::<()>()), ends);
    assert_eq!((answer, cluster.replicas()), (None, 2));
}
