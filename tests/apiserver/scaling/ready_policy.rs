//! `spec.readyPolicy`. `integrations/helm.rs` tests its effect on a release.

use serde_json::json;

use crate::plugin::as_admin;
use crate::test_env::{TestEnv, assert_mentions};

#[tokio::test]
async fn unusable_metric_leaves_ready_true_but_is_still_reported() {
    let env = TestEnv::new("ready-policy").await;
    let metrics = json!([{"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let fields = json!({"metrics": metrics, "readyPolicy": "IgnoreMetrics"});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetNotFound").await;

    env.workload("Deployment", "web", 1).await;
    env.wait_condition("web", "Ready", "True", "NoUsableMetric").await;
    let cause = env
        .wait_condition("web", "ScalingActive", "False", "MetricMissing")
        .await;
    assert_mentions(&cause, &["metric load", "no series"]);
    assert_mentions(&as_admin(&env, "list --problems").await.1, &["web", "MetricMissing"]);

    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(
        env.events("web", "MetricMissing").await[0].type_.as_deref(),
        Some("Warning")
    );
}
