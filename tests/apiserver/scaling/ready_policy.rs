//! `spec.readyPolicy`. `suites/integrations/helm.rs` tests its effect on a release.

use autoscaler_api::KIND;
use rstest::rstest;
use serde_json::json;

use crate::plugin::as_admin;
use crate::test_env::{TestEnv, assert_mentions};

#[rstest]
#[case::default(None, ["True", "NoUsableMetric"])]
#[case::ignore_metrics(Some("IgnoreMetrics"), ["True", "NoUsableMetric"])]
#[case::require_metrics(Some("RequireMetrics"), ["False", "MetricMissing"])]
#[tokio::test]
async fn unusable_metric_is_always_reported_but_affects_ready_only_on_request(
    #[case] policy: Option<&str>,
    #[case] ready: [&str; 2],
) {
    let env = TestEnv::new("ready-policy").await;
    let metrics = json!([{"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}}]);
    let fields = json!({"metrics": metrics, "readyPolicy": policy});
    env.create(&env.beta("Deployment", "web", fields)).await;
    // The CRD stores no default, so an object without the field follows the operator's.
    let stored = env.api(KIND).get("web").await.unwrap();
    assert_eq!(stored.data["spec"]["readyPolicy"].as_str(), policy);
    let operator = env.operator().await;
    env.wait_condition("web", "Ready", "False", "TargetNotFound").await;

    env.workload("Deployment", "web", 1).await;
    env.wait_condition("web", "Ready", ready[0], ready[1]).await;
    env.wait_condition("web", "ScalingActive", "False", "MetricMissing")
        .await;
    assert_mentions(
        &as_admin(&env, "list --problems").await.1,
        &["web", "MetricMissing", "no series"],
    );
    assert_mentions(&as_admin(&env, "why web").await.1, &["metric load", "no series"]);

    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    operator.wait_evaluations(2).await;
    let [warning] = &env.events("web", "MetricMissing").await[..] else {
        panic!("expected one event");
    };
    assert_eq!(warning.type_.as_deref(), Some("Warning"));
    assert_mentions(warning.message.as_ref().unwrap(), &["metric load", "no series"]);
    assert_eq!(env.events("web", "NoUsableMetric").await, []);
}
