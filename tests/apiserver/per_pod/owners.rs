//! Whose pods are whose.

use kube::api::{DeleteParams, Patch, PatchParams, PropagationPolicy};
use rstest::rstest;
use serde_json::json;

use super::{autoscale, pods, set};
use crate::brokers;
use crate::test_env::{TestEnv, assert_contains};

#[tokio::test]
async fn r10_pods_that_a_new_target_adopts_are_its_own() {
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

/// A custom resource of two members, the pods that its controller would make by way of a `StatefulSet`, loaded with 200
/// each, and an operator that may read and scale brokers.
async fn broker(env: &TestEnv, selector: &str, is_owner: bool) {
    brokers::install(env.plane).await;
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
async fn r10_a_custom_resource_follows_the_pods_of_a_set_that_it_owns() {
    let env = TestEnv::new("pods").await;
    broker(&env, "app in (web, other),!absent", true).await;
    let _operator = env.operator().await;
    autoscale(&env, "Broker", "mq", "").await;
    env.wait_wanted("Broker", "mq", 4).await;
    let ready = env.wait_condition("mq", "Ready", "True", "ValidMetricFound").await;
    assert_contains(&ready, "200 per pod");
}

#[rstest]
#[case::pods_of_a_set_that_it_does_not_own(
    "app=web",
    "2 pods match the selector, but none belongs to the target: web-0 is owned by StatefulSet web"
)]
#[case::no_pods_at_all("app=nobody", "no series, the target has no pods")]
#[case::a_selector_that_is_none(
    "app in (web",
    r#""app in (web", the selector in the scale of the target, cannot be read: its parentheses do not match"#
)]
#[case::no_selector("", "the scale of the target has no selector to find its pods by")]
#[tokio::test]
async fn r10_a_custom_resource_whose_pods_are_not_known_says_why(#[case] selector: &str, #[case] why: &str) {
    let env = TestEnv::new("pods").await;
    broker(&env, selector, false).await;
    let _operator = env.operator().await;
    autoscale(&env, "Broker", "mq", "").await;
    let reason = if selector == "app=nobody" {
        "MetricMissing"
    } else {
        "PodsUnknown"
    };
    for condition in ["Ready", "ScalingActive"] {
        let message = env.wait_condition("mq", condition, "False", reason).await;
        assert_contains(&message, why);
    }
    assert_eq!(env.replicas("Broker", "mq").await, 2);
}
