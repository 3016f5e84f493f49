//! A user scales the target or edits the autoscaler during an evaluation.

use autoscaler_testkit::fault_proxy::{Fault, Gate};
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use crate::operator::Operator;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

/// A substring that occurs in probe queries, but not in the metric's own query.
const PROBE: &str = "timestamp(";

/// Starts one evaluation that has read 2 replicas and is about to write 5. Returns the operator, and the gate that
/// holds the evaluation's probe.
async fn about_to_scale_up(env: &TestEnv) -> (Operator, Gate) {
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let gate = Gate::closed();
    env.proxy.inject_for(PROBE, Fault::Held(gate.clone()));
    // The held probe must not time out.
    let operator = env.operator_with("operator", &["--query-timeout", "600"]).await;
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 300");
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    eventually("the probe is sent", DEADLINE, || async {
        env.proxy.queries().iter().any(|query| query.contains(PROBE))
    })
    .await;
    (operator, gate)
}

#[tokio::test]
async fn r20_operator_keeps_a_manual_scale_made_between_its_read_and_its_write() {
    let env = TestEnv::new("between").await;
    let mark = env.mark();
    let (operator, gate) = about_to_scale_up(&env).await;
    env.scale_by_hand("Deployment", "web", 8).await;
    gate.open();

    let status = env
        .wait_status("web", "the manual change is observed", |status| {
            (status.current_replicas == Some(8)).then(|| status.clone())
        })
        .await;
    assert_mentions(&status.decisions.join("\n"), &["2 -> 8", "kubectl"]);
    assert_eq!(status.desired_replicas, Some(8));
    let message = env
        .wait_condition("web", "AbleToScale", "True", "ScaleDownStabilized")
        .await;
    assert_mentions(&message, &["scaleDown", "300", "8"]);
    assert_eq!(env.replicas("Deployment", "web").await, 8);
    assert!(
        operator
            .metric("metric_autoscaler_scale_writes_total", "superseded")
            .await
            > 0.0
    );
    // If the watch has not delivered the change yet, the operator sends its write and the API server rejects it.
    let writes = env.scale_writes_since(mark).await;
    assert!(writes.iter().all(|write| write.code == 422), "{writes:#?}");
}

#[tokio::test]
async fn decision_is_discarded_if_the_spec_is_edited_during_the_evaluation() {
    let env = TestEnv::new("edit").await;
    let mark = env.mark();
    let (_operator, gate) = about_to_scale_up(&env).await;
    env.edit("web", json!({"spec": {"maxReplicas": 3}})).await;
    let generation = env.autoscalers().get("web").await.unwrap().metadata.generation;
    // Watch events are ordered, so an operator that has seen a later object has also seen the edit.
    env.autoscale("later", "Deployment", "nowhere", "").await;
    env.wait_condition("later", "Ready", "False", "TargetNotFound").await;
    gate.open();
    env.wait_status("web", "the edit is observed", |status| {
        (status.observed_generation == generation).then_some(())
    })
    .await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);
    assert_eq!(env.scale_writes_since(mark).await.len(), 1);
}
