//! The default of `spec.readyPolicy`. `suites/integrations/helm.rs` tests its effect on a release.

use autoscaler_api::KIND;
use serde_json::json;

use crate::plugin::as_admin;
use crate::test_env::{TestEnv, assert_mentions};

#[tokio::test]
async fn unusable_metric_is_a_problem_for_the_plugin_but_leaves_the_autoscaler_ready() {
    let env = TestEnv::new("ready-policy").await;
    let metrics = json!([{"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    env.create(&env.beta("Deployment", "web", json!({"metrics": metrics})))
        .await;
    // The CRD stores no default, so an object without the field follows the operator's.
    let stored = env.api(KIND).get("web").await.unwrap();
    assert_eq!(stored.data["spec"]["readyPolicy"].as_str(), None);
    let _operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetNotFound").await;

    env.workload("Deployment", "web", 1).await;
    env.wait_condition("web", "Ready", "True", "NoUsableMetric").await;
    env.wait_condition("web", "ScalingActive", "False", "MetricMissing")
        .await;
    assert_mentions(
        &as_admin(&env, "list --problems").await.1,
        &["web", "MetricMissing", "no series"],
    );
    assert_mentions(&as_admin(&env, "why web").await.1, &["metric load", "no series"]);
}
