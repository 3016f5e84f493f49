//! What a status remembers of an operation outlives whatever cannot be read: a spec, a field, a record (M9).

use autoscaler_api::annotations::FINALIZER;
use autoscaler_api::conditions::reason;
use serde_json::{Value, json};

use super::cluster::{HAS_LEFT, TestCluster, is_act, works_at};
use crate::autoscaler::membership::CurrentOperation;

#[tokio::test(start_paused = true)]
async fn m9_an_operation_that_a_later_version_has_stored_is_kept_as_it_is() {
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
        cluster.autoscaler.membership.report().unwrap().stable.1,
        reason::OPERATION_UNREADABLE
    );
    assert!(!cluster.server.done().iter().any(|line| is_act(line)));
}

/// As after the operator was rolled back, or the definition was replaced by a newer one.
#[tokio::test(start_paused = true)]
async fn m9_a_spec_that_cannot_be_read_takes_nothing_of_an_operation_away() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(HAS_LEFT)).await;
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
    // Whoever has left is removed all the same.
    for _ in 0..200 {
        cluster.turn(2).await;
    }
    assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]));
}

#[tokio::test(start_paused = true)]
async fn m9_a_report_that_comes_before_any_look_keeps_the_profile_and_what_is_remembered() {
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

/// An evaluation that panics after a look has one more report.
#[tokio::test(start_paused = true)]
async fn what_has_happened_to_a_member_is_told_once() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(2, |held| matches!(held, CurrentOperation::Operation(_)))
        .await;
    cluster.report_early().await;
    let events = cluster.server.events();
    let begun = events.iter().filter(|event| event["reason"] == reason::OPERATION_BEGUN);
    assert_eq!(begun.count(), 1, "{events:#?}");
}

/// How long a deleted autoscaler is held whose operation cannot be read, which may have this profile.
async fn held_after_its_deletion(profile: Option<String>) -> u32 {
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
        assert!(held < 10_000, "it is held for ever");
    }
    held
}

/// Whoever can read it may be about to lead again.
#[tokio::test(start_paused = true)]
async fn m13_an_operation_that_cannot_be_read_holds_a_deleted_autoscaler_for_an_hour() {
    let held = Box::pin(held_after_its_deletion(None)).await;
    assert!((3_500..3_700).contains(&held), "{held} s");
}

#[tokio::test(start_paused = true)]
async fn m13_or_for_as_long_as_the_profile_that_it_began_with_allows() {
    let mut cluster = TestCluster::new(3);
    cluster
        .until(2, |held| matches!(held, CurrentOperation::Operation(_)))
        .await;
    cluster.turn(2).await;
    let profile = cluster.object()["status"]["operation"]["profile"].clone();
    let mut profile: Value = serde_json::from_str(profile.as_str().unwrap()).unwrap();
    profile["times"]["totalSeconds"] = json!(600);
    let held = Box::pin(held_after_its_deletion(Some(profile.to_string()))).await;
    assert!((500..700).contains(&held), "{held} s");
}
