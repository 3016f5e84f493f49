//! Another tool repeatedly reverts the replica count that the operator sets (R22).

use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::history::restart::later;
use crate::test_env::{TestEnv, assert_mentions};

/// A user repeatedly scales the target below `minReplicas`. The operator's last change was reverted in less than a
/// minute, so it waits one minute before it restores `minReplicas` again.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_min_replicas_is_restored_despite_repeated_reverts() {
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
    let message = env.wait_summary("web", "Ready", "False", "Contended").await;
    assert_mentions(&message, &["minReplicas", "2", "restored"]);
    // Let that minute pass in `DryRun`. A dry run must not write, even when the correction is due.
    env.edit("web", json!({"spec": {"mode": "DryRun"}})).await;
    let operator = env
        .restart_with_status(operator, "web", |status| {
            status.history = status.history.as_deref().map(|history| later(history, -60_000));
        })
        .await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 1);
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    env.wait_status("web", "the three edits are evaluated", |status| {
        (status.observed_generation == Some(4)).then_some(())
    })
    .await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    let status = env.wait_status("web", "the correction is reported", |status| {
        (status.current_replicas == Some(2)).then(|| status.clone())
    });
    let decisions = status.await.decisions;
    assert_mentions(decisions.last().unwrap(), &["1 -> 2", "minReplicas"]);
}

#[tokio::test]
async fn operator_stops_scaling_after_another_tool_reverts_two_changes() {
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
    let message = env.wait_summary("web", "Ready", "False", "Contended").await;
    assert_mentions(&message, &["flux", "spec.replicas", "2"]);
    operator.wait_evaluations(4).await;
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.scale_writes_since(mark).await.len(), 2);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_writer_that_resets_the_count_every_minute_is_corrected_and_named_in_a_warning() {
    let env = TestEnv::new("slow-resets").await;
    env.set_load(800.0).await;
    env.workload("Deployment", "web", 4).await;
    let mut operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 8).await;
    for warnings in [0, 1] {
        operator = env
            .restart_with_status(operator, "web", |status| {
                status.history = status.history.as_deref().map(|history| later(history, -60_000));
            })
            .await;
        operator.wait_evaluations(2).await;
        env.scale_by_hand("Deployment", "web", 4).await;
        env.wait_wanted("Deployment", "web", 8).await;
        operator.wait_evaluations(3).await;
        assert_eq!(env.events("web", "ReplicasReset").await.len(), warnings);
    }
    let event = env.events("web", "ReplicasReset").await.remove(0);
    assert_eq!(event.type_.unwrap(), "Warning");
    assert_mentions(&event.message.unwrap(), &["kubectl", "8 to 4"]);
}
