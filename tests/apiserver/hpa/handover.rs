//! The steps of `docs/guide/coming-from-hpa.md`, and for how long nobody scales meanwhile.

use std::time::Instant;

use rstest::rstest;
use serde_json::json;

use crate::test_env::TestEnv;
use crate::writers::{install_keda, rival};

#[rstest]
#[case("HorizontalPodAutoscaler")]
#[case("ScaledObject")]
#[tokio::test]
async fn the_first_evaluation_without_the_old_autoscaler_scales_up_and_down_takes_one_window(#[case] kind: &str) {
    let env = TestEnv::new("take-over").await;
    install_keda(env.plane).await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 3).await;
    env.create(&rival(&env, kind)).await;
    let operator = env.operator().await;
    let metric = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    env.create(&env.beta(
        "Deployment",
        "web",
        json!({"metrics": [metric], "mode": "DryRun", "behavior": {}}),
    ))
    .await;
    env.wait_status("web", "it would scale up", |status| {
        (status.desired_replicas == Some(5)).then_some(())
    })
    .await;
    env.edit("web", json!({"spec": {"mode": "Active"}})).await;
    env.wait_condition("web", "Ready", "False", "TargetConflict").await;
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);

    env.typed(&format!("delete {kind} theirs"), "").await.unwrap();
    let deleted = Instant::now();
    let began = env.wait_status("web", "it acts", |status| {
        let ready = status
            .conditions
            .iter()
            .find(|found| found.type_ == "Ready" && found.status == "True")?;
        Some((ready.last_transition_time.0, status.last_scale_time.clone()))
    });
    let (began, scaled) = began.await;
    println!(
        "nobody scaled for {:.1?} after the {kind} was deleted",
        deleted.elapsed()
    );
    assert_eq!(scaled.map(|at| at.0), Some(began), "in one evaluation");
    env.set_load(100.0).await;
    let next = env
        .wait_status("web", "it waits to scale down", |status| {
            status.next_change_time.clone()
        })
        .await;
    assert!(next.0.duration_since(began).as_secs() >= 300, "{next:?} after {began}");
}
