//! A target scales as fast as its policies allow, although evaluations never come at exact intervals (R19).

use serde_json::json;

use crate::test_env::TestEnv;

/// The policy's period equals the interval, as with the defaults. The autoscalers have different queries, so their
/// second evaluations come at different times after the first.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r19_policy_with_the_period_of_the_interval_doubles_the_replicas_at_every_evaluation() {
    let env = TestEnv::new("pace").await;
    let names = ["a", "b", "c", "d", "e", "f"];
    for name in names {
        env.exporter.set(&format!("queue_{name}"), 1000.0);
    }
    env.set_load(0.0).await;
    let _operator = env.operator().await;
    let selector = |name: &str| format!(r#"queue_{name}{{namespace="{}"}}"#, env.namespace);
    for name in names {
        // A Deployment that is paused from the start creates no pods.
        let manifest = env.workload_manifest("Deployment", name, 5);
        env.create(&manifest.replace("spec:\n  replicas", "spec:\n  paused: true\n  replicas"))
            .await;
        let metric = json!({"prometheus": {"query": selector(name)}, "target": {"averageValue": 1}});
        let policies = json!([{"type": "Percent", "value": 100, "periodSeconds": 4}]);
        let fields = json!({
            "maxReplicas": 160, "intervalSeconds": 4, "metrics": [metric], "behavior": {"scaleUp": {"policies": policies}},
        });
        env.create(&env.beta("Deployment", name, fields)).await;
    }
    for name in names {
        env.wait_wanted("Deployment", name, 160).await;
        // Every evaluation below the maximum sends this probe, whether or not the policy allows a change.
        let is_probe = |query: &&String| query.contains(&selector(name)) && query.contains("\"oldest\"");
        let evaluations = env.proxy.queries().iter().filter(is_probe).count();
        assert_eq!(evaluations, 5, "{name}: {:?}", env.status(name).await.decisions);
    }
}
