//! What keeps an act from being done at the last moment, and what lets an autoscaler go in the end (M2, M4, M6, M13, M15).

use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_core::Seconds;
use autoscaler_core::membership::{Leave, Work};
use rstest::rstest;
use serde_json::{Value, json};

use super::cluster::{HAS_LEFT, TestCluster, WOULD_COMMIT, works_at};
use crate::autoscaler::membership::CurrentOperation;

#[tokio::test(start_paused = true)]
async fn m2_a_proof_that_is_older_than_two_seconds_removes_nobody() {
    for (milliseconds, replicas) in [(1_900, 2), (2_100, 3)] {
        let mut cluster = TestCluster::new(3);
        cluster.until(2, works_at(HAS_LEFT)).await;
        cluster.answer_after(Duration::from_millis(milliseconds));
        for _ in 0..5 {
            cluster.turn(2).await;
        }
        assert_eq!(cluster.replicas(), replicas, "after {milliseconds} ms");
        cluster.answer_after(Duration::ZERO);
        cluster.until_rest(2).await;
    }
}

/// Another pod may have the address by then, and somebody else's process listen there.
#[rstest]
#[case::another_pod(|pod: &mut Value| pod["metadata"]["uid"] = json!("another"))]
#[case::another_address(|pod: &mut Value| pod["status"]["podIP"] = json!("10.0.0.99"))]
#[tokio::test(start_paused = true)]
async fn m15_an_act_is_not_sent_to_a_pod_that_has_changed_since_the_look(#[case] change: fn(&mut Value)) {
    let mut cluster = TestCluster::new(3);
    let (step, committed) = (0, false);
    cluster
        .until(2, works_at(Work::Leave(Leave::Draining { step, committed })))
        .await;
    cluster.change_after_the_next_look(2, change);
    cluster.turn(2).await;
    let is_sent = |cluster: &TestCluster| cluster.server.done().contains(&"act Drain(0)".to_owned());
    let is_intended = cluster
        .autoscaler
        .membership
        .operation()
        .is_some_and(|operation| operation.sent.is_some());
    assert_eq!(
        (is_intended, is_sent(&cluster)),
        (true, false),
        "{:#?}",
        cluster.server.done()
    );
    // It may be repeated, and is.
    cluster.until_rest(2).await;
    assert!(is_sent(&cluster));
}

#[tokio::test(start_paused = true)]
async fn m6_an_abort_starts_the_cooldown_of_a_shrink() {
    let mut cluster = TestCluster::new(3);
    cluster.cooldown = Seconds::new(900);
    cluster.until(2, works_at(WOULD_COMMIT)).await;
    let id = cluster.autoscaler.membership.operation().unwrap().id.clone();
    cluster.annotate("abort", &id);
    cluster.until(2, |held| matches!(held, CurrentOperation::Nothing)).await;
    let mut rested = 0;
    while !cluster.autoscaler.membership.is_busy() {
        cluster.turn(2).await;
        rested += 1;
        assert!(rested < 1_000, "it rests for ever");
    }
    assert!(rested > 880, "{rested} s");
}

/// A pod that nobody drained may run on there, and serve.
#[tokio::test(start_paused = true)]
async fn m4_nobody_is_forgotten_while_a_node_does_not_answer() {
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
        cluster.autoscaler.membership.report().unwrap().stable.1,
        reason::NODE_NOT_LOST
    );
    assert_eq!(cluster.members(), [0, 1, 2]);
    cluster.server.serve("/api/v1/nodes", node("True"));
    cluster.until_rest(2).await;
    assert_eq!(cluster.members(), [0, 1]);
}

fn delete(object: &mut Value) {
    object["metadata"]["deletionTimestamp"] = json!("1970-01-01T00:00:00Z");
}

/// Its profile allows an hour, and nobody can write the size.
#[tokio::test(start_paused = true)]
async fn m13_an_autoscaler_is_let_go_at_the_deadline_and_the_target_told_what_is_left() {
    let mut cluster = TestCluster::new(3);
    cluster.server.refuse_writes("/scale", 403);
    let namespace = json!({"metadata": {"name": "default"}});
    cluster.server.serve("/api/v1/namespaces/default", namespace);
    cluster.until(2, works_at(Work::Leave(Leave::Patched))).await;
    cluster.server.edit("web", delete);
    let mut held = 0;
    while cluster.object()["metadata"]["finalizers"] != json!([]) {
        cluster.turn(2).await;
        held += 1;
        assert!(held < 3_700, "it is held for ever");
    }
    assert!(held > 3_400, "{held} s");
    let events = cluster.server.events();
    let is_abandoned = |event: &&Value| event["reason"] == reason::OPERATION_ABANDONED;
    let report = events.iter().find(is_abandoned).expect("an event tells of it");
    assert_eq!(
        (&report["involvedObject"]["kind"], &report["involvedObject"]["name"]),
        (&json!("StatefulSet"), &json!("web"))
    );
    assert!(
        report["message"]
            .as_str()
            .unwrap()
            .contains("the MetricAutoscaler web was deleted"),
        "{report:#}"
    );
}

#[tokio::test(start_paused = true)]
async fn m13_an_autoscaler_whose_namespace_is_going_is_let_go_at_once() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(HAS_LEFT)).await;
    let namespace = json!({"metadata": {"name": "default", "deletionTimestamp": "1970-01-01T00:00:00Z"}});
    cluster.server.serve("/api/v1/namespaces/default", namespace);
    cluster.server.edit("web", delete);
    for _ in 0..3 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.object()["metadata"]["finalizers"], json!([]));
    assert_eq!(cluster.replicas(), 3);
}
