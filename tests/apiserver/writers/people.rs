//! People who scale by hand, or edit an autoscaler, while it is being evaluated.

use autoscaler_testkit::fault_proxy::{Fault, Gate};
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use crate::operator::Operator;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// What tells a probe from a reading.
const PROBE: &str = "timestamp(";

/// A Deployment of 2 replicas whose load asks for 5, whose autoscaler is evaluated once, and the gate at which the proof of
/// that waits: 2 has been read, and 5 is about to be written.
async fn about_to_grow(env: &TestEnv) -> (Operator, Gate) {
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let gate = Gate::closed();
    env.proxy.inject_for(PROBE, Fault::Held(gate.clone()));
    // Nothing here may end for want of time.
    let operator = env.operator_with("operator", &["--query-timeout", "600"]).await;
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 300");
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    eventually("it asks for a proof before it grows", DEADLINE, || async {
        env.proxy.queries().iter().any(|query| query.contains(PROBE))
    })
    .await;
    (operator, gate)
}

#[tokio::test]
async fn r20_a_count_set_by_hand_between_reading_and_writing_stays() {
    let env = TestEnv::new("between").await;
    let mark = env.mark();
    let (operator, gate) = about_to_grow(&env).await;
    env.scale_by_hand("Deployment", "web", 8).await;
    gate.open();

    let status = env
        .wait_status("web", "the count set by hand is known", |status| {
            (status.current_replicas == Some(8)).then(|| status.clone())
        })
        .await;
    assert_contains(&status.decisions.join("\n"), "2 -> 8 by somebody else (kubectl)");
    assert_eq!(status.desired_replicas, Some(8));
    let message = env
        .wait_condition("web", "AbleToScale", "True", "ScaleDownStabilized")
        .await;
    assert_contains(&message, "the scaleDown stabilization window of 300 s holds 8");
    assert_eq!(env.replicas("Deployment", "web").await, 8);
    assert!(
        operator
            .metric("metric_autoscaler_scale_writes_total", "superseded")
            .await
            > 0.0
    );
    // Where the watch has not told of it yet, the API server refuses the write.
    let writes = env.scale_writes_since(mark).await;
    assert!(writes.iter().all(|write| write.code == 422), "{writes:#?}");
}

#[tokio::test]
async fn a_decision_on_a_spec_that_is_edited_meanwhile_is_dropped() {
    let env = TestEnv::new("edit").await;
    let mark = env.mark();
    let (_operator, gate) = about_to_grow(&env).await;
    env.edit("web", json!({"spec": {"maxReplicas": 3}})).await;
    let generation = env.autoscalers().get("web").await.unwrap().metadata.generation;
    // Whoever answers to a later object has heard of the edit.
    env.autoscale("later", "Deployment", "nowhere", "").await;
    env.wait_condition("later", "Ready", "False", "TargetNotFound").await;
    gate.open();
    env.wait_status("web", "the edit is answered to", |status| {
        (status.observed_generation == generation).then_some(())
    })
    .await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);
    assert_eq!(env.scale_writes_since(mark).await.len(), 1);
}
