//! Targets and autoscalers that are missing, being deleted, or recreated under the same name.

use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::json;

use crate::operator::Operator;
use crate::test_env::{TestEnv, assert_mentions};

#[tokio::test]
async fn missing_target_is_scaled_once_it_is_created() {
    let env = TestEnv::new("missing").await;
    env.set_load(300.0).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    for condition in ["Ready", "ScalingActive", "AbleToScale"] {
        let message = env.wait_summary("web", condition, "False", "TargetNotFound").await;
        assert_mentions(&message, &["Deployment web"]);
    }
    env.create_workload("Deployment", "web", 1).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
}

/// The spec YAML for a scale-up cooldown of one hour.
const HOUR: &str = "  cooldown: {scaleUpSeconds: 3600}\n";

/// Starts a target that has scaled up once, and that a one-hour cooldown keeps from scaling up again.
async fn cooling_down_after_a_scale_up(name: &str) -> (TestEnv, Operator) {
    let env = TestEnv::new(name).await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 1).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", HOUR).await;
    env.wait_wanted("Deployment", "web", 2).await;
    env.set_load(500.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "CoolingDown").await;
    (env, operator)
}

#[tokio::test]
async fn terminating_target_is_not_scaled() {
    let env = TestEnv::new("terminating").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 3).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    // A finalizer keeps the Deployment in the terminating state.
    let held = Patch::Merge(json!({"metadata": {"finalizers": ["example.com/held"]}}));
    let (deployments, parameters) = (env.api("Deployment"), PatchParams::default());
    deployments.patch("web", &parameters, &held).await.unwrap();
    deployments.delete("web", &DeleteParams::default()).await.unwrap();
    let message = env.wait_summary("web", "Ready", "False", "TargetTerminating").await;
    assert_mentions(&message, &["Deployment web"]);
    let mark = env.mark();
    env.set_load(500.0).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[tokio::test]
async fn recreated_autoscaler_starts_with_a_new_history() {
    let (env, _operator) = cooling_down_after_a_scale_up("renewed").await;

    let autoscalers = env.autoscalers();
    autoscalers.delete("web", &DeleteParams::default()).await.unwrap();
    env.autoscale("web", "Deployment", "web", HOUR).await;
    env.wait_wanted("Deployment", "web", 5).await;
    let decisions = env
        .wait_status("web", "the scale-up is reported", |status| {
            (status.current_replicas == Some(5)).then(|| status.decisions.clone())
        })
        .await;
    assert_eq!(decisions.len(), 1, "{decisions:?}");
}
