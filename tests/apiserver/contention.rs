//! A tool that puts its number back again and again.

use std::time::Duration;

use autoscaler_testkit::wait::eventually;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::test_env::{TestEnv, assert_contains};

/// A minute after its last correction was taken back, since that did not stand for a minute.
#[tokio::test]
async fn r22_the_minimum_is_restored_although_a_tool_takes_our_changes_back() {
    let env = TestEnv::new("minimum").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.edit("web", json!({"spec": {"minReplicas": 2}})).await;
    for _ in 0..2 {
        env.wait_wanted("Deployment", "web", 3).await;
        env.scale_by_hand("Deployment", "web", 1).await;
    }
    let message = env.wait_condition("web", "Ready", "False", "Contended").await;
    assert_contains(&message, "1 is below minReplicas (2), which is restored at ");
    // Longer than that, one evaluation a second: a dry run writes nothing, whatever is due.
    env.edit("web", json!({"spec": {"mode": "DryRun"}})).await;
    for _ in 0..2 {
        operator.wait_evaluations(35).await;
    }
    assert_eq!(env.replicas("Deployment", "web").await, 1);
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    eventually("there are two replicas again", Duration::from_mins(4), || async {
        let replicas = env.replicas("Deployment", "web").await;
        (replicas == 2).then_some(()).ok_or(format!("{replicas}"))
    })
    .await;
    let status = env.wait_status("web", "the correction is told", |status| {
        (status.current_replicas == Some(2)).then(|| status.clone())
    });
    let decisions = status.await.decisions;
    assert_contains(decisions.last().unwrap(), " 1 -> 2: 1 is below minReplicas (2)");
}

#[tokio::test]
async fn a_tool_that_takes_our_change_back_twice_is_named_and_there_is_no_war() {
    let env = TestEnv::new("war").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let mark = env.mark();
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let parameters = PatchParams {
        field_manager: Some("flux".to_owned()),
        ..PatchParams::default()
    };
    let back = Patch::Merge(json!({"spec": {"replicas": 2}}));
    for _ in 0..2 {
        env.wait_wanted("Deployment", "web", 5).await;
        env.api("Deployment").patch("web", &parameters, &back).await.unwrap();
    }
    let message = env.wait_condition("web", "Ready", "False", "Contended").await;
    assert_contains(
        &message,
        "flux undid the operator's changes of spec.replicas 2 times within ten minutes: the metrics change nothing until ",
    );
    operator.wait_evaluations(4).await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.scale_writes_since(mark).await.len(), 2);
}
