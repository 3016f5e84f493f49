//! Each built-in kind of target scales up and down with its metric.

use futures::{StreamExt, TryStreamExt};
use kube::api::{WatchEvent, WatchParams};
use rstest::rstest;

use crate::test_env::TestEnv;

#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[case("ReplicaSet")]
#[tokio::test]
async fn target_scales_up_and_down_with_its_metric(#[case] kind: &str) {
    let env = TestEnv::new("follow").await;
    env.set_load(200.0).await;
    env.workload(kind, "web", 2).await;
    let _operator = env.operator().await;
    env.autoscale("web", kind, "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.set_load(500.0).await;
    env.wait_replicas(kind, "web", 5).await;
    env.set_load(100.0).await;
    env.wait_replicas(kind, "web", 1).await;
}

#[tokio::test]
async fn r21_generation_that_scales_is_reported_after_the_status_that_stores_the_change() {
    let env = TestEnv::new("generation").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    let _operator = env.operator().await;
    // No further evaluation is due during the test.
    let spec = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n");
    assert!(spec.contains("3600"), "{spec}");
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    let version = env.autoscalers().get("web").await.unwrap().metadata.resource_version;
    env.edit("web", serde_json::json!({"spec": {"minReplicas": 4}})).await;

    let (api, parameters) = (env.autoscalers(), WatchParams::default());
    let mut events = api.watch(&parameters, &version.unwrap()).await.unwrap().boxed();
    let mut seen = Vec::new();
    while seen.last().is_none_or(|(generation, _)| *generation != Some(2)) {
        if let WatchEvent::Modified(autoscaler) = events.try_next().await.unwrap().unwrap() {
            let status = autoscaler.status.unwrap();
            seen.push((status.observed_generation, status.last_replicas));
        }
    }
    assert!(seen.ends_with(&[(Some(1), Some(4)), (Some(2), Some(4))]), "{seen:?}");
}
