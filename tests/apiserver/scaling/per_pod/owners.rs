//! Which pods count as the target's pods (R10).

use kube::api::{DeleteParams, Patch, PatchParams, PropagationPolicy};
use rstest::rstest;
use serde_json::json;

use super::{autoscale, pods, set};
use crate::brokers;
use crate::test_env::{TestEnv, assert_mentions};

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r10_per_pod_metric_includes_pods_that_a_recreated_target_adopted() {
    let env = TestEnv::new("pods").await;
    env.workload("Deployment", "web", 2).await;
    for pod in pods(&env, "web", 2).await {
        set(&env, &pod, 100.0).await;
    }
    let _operator = env.operator().await;
    autoscale(&env, "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    let orphan = DeleteParams {
        propagation_policy: Some(PropagationPolicy::Orphan),
        ..DeleteParams::default()
    };
    env.api("Deployment").delete("web", &orphan).await.unwrap();
    env.wait_condition("web", "Ready", "False", "TargetNotFound").await;
    env.workload("Deployment", "web", 2).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    for pod in pods(&env, "web", 2).await {
        set(&env, &pod, 200.0).await;
    }
    env.wait_replicas("Deployment", "web", 4).await;
}

/// Creates a `Broker` of two members that the operator may read and scale, and a `StatefulSet` whose two pods have a
/// load of 200 each. The broker owns the `StatefulSet` if `is_owner` is true.
async fn broker(env: &TestEnv, selector: &str, is_owner: bool) {
    brokers::install(&env.plane).await;
    let rules = [
        "{apiGroups: [example.com], resources: [brokers], verbs: [get, list, watch]}",
        "{apiGroups: [example.com], resources: [brokers/scale], verbs: [get, patch]}",
    ];
    brokers::grant(env, &rules).await;
    brokers::create(env, "mq", 2).await;
    brokers::select(env, "mq", selector).await;
    env.workload("StatefulSet", "web", 2).await;
    if is_owner {
        let uid = env.api("Broker").get("mq").await.unwrap().metadata.uid;
        let owner =
            json!({"apiVersion": "example.com/v1", "kind": "Broker", "name": "mq", "uid": uid, "controller": true});
        let patch = Patch::Merge(json!({"metadata": {"ownerReferences": [owner]}}));
        let (api, parameters) = (env.api("StatefulSet"), PatchParams::default());
        api.patch("web", &parameters, &patch).await.unwrap();
    }
    for pod in ["web-0", "web-1"] {
        set(env, pod, 200.0).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r10_custom_resource_scales_on_the_pods_of_its_stateful_set() {
    let env = TestEnv::new("pods").await;
    broker(&env, "app in (web, other),!absent", true).await;
    let _operator = env.operator().await;
    autoscale(&env, "Broker", "mq", "").await;
    env.wait_wanted("Broker", "mq", 4).await;
    env.wait_condition("mq", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(env.status("mq").await.current_metrics[0].value.as_deref(), Some("200"));
}

#[rstest]
#[case::pods_of_another_owner("app=web", &["2", "web-0", "StatefulSet web"])]
#[case::no_pods("app=nobody", &["no pods"])]
#[case::malformed_selector("app in (web", &[r#""app in (web""#, "parentheses"])]
#[case::no_selector("", &["no selector"])]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r10_status_explains_why_no_pods_of_a_custom_resource_were_found(
    #[case] selector: &str,
    #[case] terms: &[&str],
) {
    let env = TestEnv::new("pods").await;
    broker(&env, selector, false).await;
    let _operator = env.operator().await;
    autoscale(&env, "Broker", "mq", "").await;
    let reason = if selector == "app=nobody" {
        "MetricMissing"
    } else {
        "PodsUnknown"
    };
    assert_mentions(&env.wait_summary("mq", "ScalingActive", "False", reason).await, terms);
    env.wait_condition("mq", "Ready", "True", "NoUsableMetric").await;
    assert_eq!(env.replicas("Broker", "mq").await, 2);
}
