//! Tests that a stored operation survives an unreadable spec, status field or record (M9).

use autoscaler_api::annotations::FINALIZER;
use autoscaler_api::conditions::reason;
use serde_json::{Value, json};

use super::cluster::{HAS_LEFT, TestCluster, in_phase, is_act};
use crate::membership::state::CurrentOperation;

#[tokio::test(start_paused = true)]
async fn m9_operation_stored_by_a_newer_version_is_left_unchanged() {
    let mut cluster = TestCluster::new(3);
    let record = "2 leave:pondering id=x";
    cluster.server.edit("web", |object| {
        let status = json!({"id": "x", "kind": "Leave", "member": "m", "phase": "Pondering", "record": record});
        object["status"] = json!({"operation": status});
    });
    cluster.take_over();
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.object()["status"]["operation"]["record"], record);
    assert_eq!(
        cluster.autoscaler.membership.report.as_deref().unwrap().stable.reason,
        reason::OPERATION_UNREADABLE
    );
    assert!(!cluster.server.done().iter().any(|line| is_act(line)));
}

/// A spec can become unreadable after a rollback of the operator, or an upgrade of the CRD.
#[tokio::test(start_paused = true)]
async fn m9_operation_and_finalizer_survive_an_unreadable_spec() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(HAS_LEFT)).await;
    cluster.server.edit("web", |object| {
        object["spec"]["mode"] = json!("Cautious");
        object["status"]["conditions"] = json!("of another shape");
    });
    let before = cluster.object();
    cluster.take_over();
    cluster.evaluate().await;
    let after = cluster.object();
    assert_eq!(after["status"]["conditions"][0]["reason"], reason::INVALID_SPEC);
    for field in ["id", "profile"] {
        assert_eq!(
            after["status"]["operation"][field],
            before["status"]["operation"][field]
        );
    }
    assert_eq!(after["metadata"]["finalizers"], before["metadata"]["finalizers"]);
    // The pod of the member that has left is still removed.
    for _ in 0..200 {
        cluster.turn(2).await;
    }
    assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]));
}

#[tokio::test(start_paused = true)]
async fn m9_status_written_before_the_first_check_keeps_the_stored_operation() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(2, |held| matches!(held, CurrentOperation::Operation(_)))
        .await;
    cluster.turn(2).await;
    cluster
        .server
        .edit("web", |object| object["status"]["membership"]["aborts"] = json!(2));
    let before = cluster.object()["status"].clone();
    assert!(before["operation"]["profile"].is_string(), "{before:#}");
    cluster.take_over();
    cluster.report_early().await;
    let after = cluster.object()["status"].clone();
    assert_ne!(after["conditions"], before["conditions"]);
    assert_eq!(after["operation"]["profile"], before["operation"]["profile"]);
    assert_eq!(after["membership"], before["membership"]);
}

/// If an evaluation panics after a membership check, its result is reported a second time.
#[tokio::test(start_paused = true)]
async fn membership_event_is_sent_once_even_if_the_evaluation_is_reported_twice() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(2, |held| matches!(held, CurrentOperation::Operation(_)))
        .await;
    cluster.report_early().await;
    let events = cluster.server.events();
    let begun = events.iter().filter(|event| event["reason"] == reason::OPERATION_BEGUN);
    assert_eq!(begun.count(), 1, "{events:#?}");
}

/// Returns the seconds for which the finalizer blocks the deletion of an autoscaler with an unreadable operation.
/// `profile` is the operation's stored profile.
async fn seconds_until_finalizer_removal(profile: Option<String>) -> u32 {
    let mut cluster = TestCluster::new(3);
    cluster.server.edit("web", |object| {
        let record = "2 leave:pondering id=x";
        let mut status = json!({"id": "x", "kind": "Leave", "member": "m", "phase": "Pondering", "record": record});
        if let Some(profile) = profile {
            status["profile"] = json!(profile);
        }
        object["status"] = json!({"operation": status});
        object["metadata"]["finalizers"] = json!([FINALIZER]);
        object["metadata"]["deletionTimestamp"] = json!("1970-01-01T00:00:00Z");
    });
    cluster.take_over();
    let mut held = 0;
    while cluster.object()["metadata"]["finalizers"] == json!([FINALIZER]) {
        cluster.turn(2).await;
        held += 1;
        assert!(held < 10_000, "the finalizer is never removed");
    }
    held
}

/// The operator waits, because a version that can read the operation may become the leader again.
#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-extended"]
async fn m13_unreadable_operation_blocks_deletion_for_an_hour() {
    let held = Box::pin(seconds_until_finalizer_removal(None)).await;
    assert!((3_500..3_700).contains(&held), "{held} s");
}

#[tokio::test(start_paused = true)]
async fn m13_unreadable_operation_blocks_deletion_until_the_deadline_in_its_profile() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(2, |held| matches!(held, CurrentOperation::Operation(_)))
        .await;
    cluster.turn(2).await;
    let profile = cluster.object()["status"]["operation"]["profile"].clone();
    let mut profile: Value = serde_json::from_str(profile.as_str().unwrap()).unwrap();
    profile["times"]["totalSeconds"] = json!(600);
    let held = Box::pin(seconds_until_finalizer_removal(Some(profile.to_string()))).await;
    assert!((500..700).contains(&held), "{held} s");
}
