//! Tests the final checks before a member request or scale write, and the removal of the finalizer (M2, M4, M6, M13,
//! M15).

use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_core::Seconds;
use autoscaler_core::membership::{Leave, Work};
use rstest::rstest;
use serde_json::{Value, json};

use super::cluster::{HAS_LEFT, TestCluster, WOULD_COMMIT, in_phase};
use crate::membership::state::CurrentOperation;

#[tokio::test(start_paused = true)]
async fn m2_proof_older_than_two_seconds_does_not_lower_the_replicas() {
    for (milliseconds, replicas) in [(1_900, 2), (2_100, 3)] {
        let mut cluster = TestCluster::new(3);
        cluster.until(2, in_phase(HAS_LEFT)).await;
        cluster.delay_checks(Duration::from_millis(milliseconds));
        for _ in 0..5 {
            cluster.turn(2).await;
        }
        assert_eq!(cluster.replicas(), replicas, "after {milliseconds} ms");
        cluster.delay_checks(Duration::ZERO);
        cluster.until_steady(2).await;
    }
}

/// The pod's old IP may already belong to another pod, so the request could reach the wrong process.
#[rstest]
#[case::another_pod(|pod: &mut Value| pod["metadata"]["uid"] = json!("another"))]
#[case::another_address(|pod: &mut Value| pod["status"]["podIP"] = json!("10.0.0.99"))]
#[tokio::test(start_paused = true)]
async fn m15_drain_request_is_not_sent_if_the_pod_changed_since_the_check(#[case] change: fn(&mut Value)) {
    let mut cluster = TestCluster::new(3);
    let (step, committed) = (0, false);
    cluster
        .until(2, in_phase(Work::Leave(Leave::Draining { step, committed })))
        .await;
    cluster.change_after_next_check(2, change);
    cluster.turn(2).await;
    let is_sent = |cluster: &TestCluster| cluster.server.done().contains(&"act Drain(0)".to_owned());
    let is_intended = cluster
        .autoscaler
        .membership
        .current
        .get()
        .is_some_and(|operation| operation.sent.is_some());
    assert_eq!(
        (is_intended, is_sent(&cluster)),
        (true, false),
        "{:#?}",
        cluster.server.done()
    );
    // The step is repeatable, so it is sent later.
    cluster.until_steady(2).await;
    assert!(is_sent(&cluster));
}

#[tokio::test(start_paused = true)]
async fn m6_abort_starts_the_scale_down_cooldown() {
    let mut cluster = TestCluster::new(3);
    cluster.cooldown = Seconds::new(900);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    let id = cluster.autoscaler.membership.current.get().unwrap().id.clone();
    cluster.annotate("abort", &id);
    cluster.until(2, |held| matches!(held, CurrentOperation::Nothing)).await;
    let mut waited = 0;
    while !cluster.autoscaler.membership.current.is_busy() {
        cluster.turn(2).await;
        waited += 1;
        assert!(waited < 1_000, "the cooldown never ends");
    }
    assert!(waited > 880, "{waited} s");
}

/// An undrained pod may still run and serve clients on an unreachable node.
#[tokio::test(start_paused = true)]
async fn m4_member_is_not_forgotten_while_a_node_is_unreachable() {
    let mut cluster = TestCluster::new(3);
    cluster.turn(3).await;
    cluster.scale_by_hand(2);
    let node = |ready: &str| {
        let status = json!({"conditions": [{"type": "Ready", "status": ready}]});
        json!({"metadata": {}, "items": [{"metadata": {"name": "one"}, "status": status}]})
    };
    cluster.server.serve("/api/v1/nodes", node("Unknown"));
    for _ in 0..60 {
        cluster.turn(2).await;
    }
    assert_eq!(
        cluster.autoscaler.membership.report.as_deref().unwrap().stable.reason,
        reason::NODE_NOT_LOST
    );
    assert_eq!(cluster.members(), [0, 1, 2]);
    cluster.server.serve("/api/v1/nodes", node("True"));
    cluster.until_steady(2).await;
    assert_eq!(cluster.members(), [0, 1]);
}

fn delete(object: &mut Value) {
    object["metadata"]["deletionTimestamp"] = json!("1970-01-01T00:00:00Z");
}

/// The profile's `totalSeconds` is one hour, and the operation is stuck because scale writes are rejected.
#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-extended"]
async fn m13_finalizer_is_removed_at_the_deadline_with_a_warning_event_on_the_target() {
    let mut cluster = TestCluster::new(3);
    cluster.server.reject_writes("/scale", 403);
    let namespace = json!({"metadata": {"name": "default"}});
    cluster.server.serve("/api/v1/namespaces/default", namespace);
    cluster.until(2, in_phase(Work::Leave(Leave::Patched))).await;
    cluster.server.edit("web", delete);
    let mut held = 0;
    while cluster.object()["metadata"]["finalizers"] != json!([]) {
        cluster.turn(2).await;
        held += 1;
        assert!(held < 3_700, "the finalizer is never removed");
    }
    assert!(held > 3_400, "{held} s");
    let events = cluster.server.events();
    let is_abandoned = |event: &&Value| event["reason"] == reason::OPERATION_ABANDONED;
    let report = events
        .iter()
        .find(is_abandoned)
        .expect("an event reports the abandoned operation");
    assert_eq!(
        (&report["involvedObject"]["kind"], &report["involvedObject"]["name"]),
        (&json!("StatefulSet"), &json!("web"))
    );
    assert!(
        report["message"].as_str().unwrap().contains("MetricAutoscaler web"),
        "{report:#}"
    );
}

#[tokio::test(start_paused = true)]
async fn m13_finalizer_is_removed_at_once_in_a_terminating_namespace() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(HAS_LEFT)).await;
    let namespace = json!({"metadata": {"name": "default", "deletionTimestamp": "1970-01-01T00:00:00Z"}});
    cluster.server.serve("/api/v1/namespaces/default", namespace);
    cluster.server.edit("web", delete);
    for _ in 0..3 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.object()["metadata"]["finalizers"], json!([]));
    assert_eq!(cluster.replicas(), 3);
}
