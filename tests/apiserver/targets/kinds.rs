//! Any namespaced kind with a scale subresource can be a target. Other kinds are reported with the cause.

use autoscaler_testkit::wait::eventually;
use kube::api::{ListParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use crate::brokers;
use crate::test_env::{DEADLINE, TestEnv, assert_mentions, mentions};

#[tokio::test]
async fn custom_resource_is_scaled_once_the_user_applies_the_role_that_the_status_suggests() {
    let env = TestEnv::new("custom").await;
    env.rights_are_missing();
    brokers::install(env.plane).await;
    brokers::create(&env, "mq", 1).await;
    env.set_load(300.0).await;
    let operator = env.operator().await;
    env.autoscale("mq", "Broker", "mq", "").await;

    let message = env.wait_condition("mq", "Ready", "False", "Forbidden").await;
    env.wait_condition("mq", "AbleToScale", "False", "Forbidden").await;
    assert_mentions(&message, &[r#"list resource "brokers" in API group "example.com""#]);
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("Broker", "mq").await, 1);

    apply_suggested_role(&env, &message).await;
    env.wait_wanted("Broker", "mq", 3).await;
    env.wait_condition("mq", "Ready", "True", "ValidMetricFound").await;
    env.set_load(100.0).await;
    env.wait_wanted("Broker", "mq", 1).await;
}

/// Applies the JSON manifest at the end of a message about a missing permission.
async fn apply_suggested_role(env: &TestEnv, message: &str) {
    let role = &message[message.find('{').unwrap()..];
    env.plane.apply(role).await.unwrap();
}

/// Applies a CRD for `kind` in the group `example.net`, and waits until it is served.
async fn define(env: &TestEnv, kind: &str, scope: &str, subresources: Value) {
    let (plural, group) = (format!("{}s", kind.to_lowercase()), "example.net");
    let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}")},
        "spec": {
            "group": group, "scope": scope, "names": {"kind": kind, "plural": plural, "singular": kind.to_lowercase()},
            "versions": [{
                "name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": schema},
                "subresources": subresources,
            }],
        },
    });
    env.plane.apply(&definition.to_string()).await.unwrap();
    let resource = format!("{plural}.{group}");
    eventually(&format!("{resource} are served"), DEADLINE, || async {
        let listed = env.plane.kubectl(&["get", &resource]).await.unwrap();
        listed.success.then_some(()).ok_or(listed.stderr)
    })
    .await;
}

fn with_scale() -> Value {
    json!({"scale": {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}})
}

#[tokio::test]
async fn cluster_scoped_kind_is_reported_as_not_namespaced() {
    let env = TestEnv::new("no-namespace").await;
    define(&env, "Planet", "Cluster", with_scale()).await;
    let _operator = env.operator().await;
    env.autoscale("odd", "Planet", "odd", "").await;
    let message = env.wait_summary("odd", "Ready", "False", "TargetHasNoScale").await;
    assert_mentions(&message, &["Planet", "example.net/v1", "namespaced"]);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn removed_scale_subresource_is_not_reported_as_a_missing_target() {
    let env = TestEnv::new("scale-lost").await;
    env.rights_are_missing();
    define(&env, "Moon", "Namespaced", with_scale()).await;
    env.set_load(300.0).await;
    let moon =
        "apiVersion: example.net/v1\nkind: Moon\nmetadata: {name: luna, namespace: NAMESPACE}\nspec: {replicas: 1}\n";
    env.create(&moon.replace("NAMESPACE", &env.namespace)).await;
    let _operator = env.operator().await;
    env.autoscale("luna", "Moon", "luna", "").await;
    let message = env.wait_condition("luna", "Ready", "False", "Forbidden").await;
    apply_suggested_role(&env, &message).await;
    env.wait_wanted("Moon", "luna", 3).await;

    define(&env, "Moon", "Namespaced", json!({})).await;
    // The next scale-up needs the scale subresource, which is now gone.
    env.set_load(500.0).await;
    let summary = env
        .wait_summary("luna", "AbleToScale", "False", "TargetHasNoScale")
        .await;
    assert_mentions(&summary, &["Moon", "example.net/v1", "subresource"]);
}

#[rstest]
#[case::job("Job", "batch/v1", true)]
#[case::daemon_set("DaemonSet", "apps/v1", true)]
#[case::unknown_kind("Gizmo", "apps/v1", false)]
#[case::unknown_group("Dragon", "example.net/v1", false)]
#[tokio::test]
async fn status_names_a_target_kind_that_is_unknown_or_cannot_be_scaled(
    #[case] kind: &str,
    #[case] api_version: &str,
    #[case] is_served: bool,
) {
    let env = TestEnv::new("no-scale").await;
    let _operator = env.operator().await;
    env.autoscale("odd", kind, "odd", "").await;
    for condition in ["Ready", "ScalingActive", "AbleToScale"] {
        let summary = env.wait_summary("odd", condition, "False", "TargetHasNoScale").await;
        assert_mentions(&summary, &[kind, api_version]);
        assert_eq!(mentions(&summary, &["subresource"]), is_served, "{summary}");
    }
}

/// The AWX operator owns a Deployment but leaves its replicas to others if `web_manage_replicas` is false.
#[tokio::test]
async fn r22_deployment_owned_by_another_controller_is_scaled_once_a_user_has_scaled_it() {
    let env = TestEnv::new("left").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "owner", 1).await;
    env.workload("Deployment", "web", 2).await;
    let deployments = env.api("Deployment");
    let uid = deployments.get("owner").await.unwrap().metadata.uid;
    let owner = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "owner", "uid": uid, "controller": true});
    let reference = Patch::Merge(json!({"metadata": {"ownerReferences": [owner]}}));
    deployments
        .patch("web", &PatchParams::default(), &reference)
        .await
        .unwrap();
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_summary("web", "Ready", "False", "TargetManaged").await;
    assert_mentions(&message, &["Deployment owner", "spec.ownerCheck"]);
    env.scale_by_hand("Deployment", "web", 3).await;
    env.wait_wanted("Deployment", "web", 5).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn replica_set_owned_by_a_deployment_is_not_scaled() {
    let env = TestEnv::new("owned").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let owned = env.api("ReplicaSet").list(&ListParams::default()).await.unwrap();
    let name = owned.items[0].metadata.name.clone().unwrap();
    let operator = env.operator().await;
    env.autoscale("web", "ReplicaSet", &name, "").await;
    let message = env.wait_summary("web", "Ready", "False", "TargetManaged").await;
    assert_mentions(&message, &[&format!("ReplicaSet {name}"), "Deployment web"]);
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("ReplicaSet", &name).await, 2);

    // A dry run writes nothing, so it may evaluate a managed target.
    env.edit("web", json!({"spec": {"mode": "DryRun"}})).await;
    env.wait_condition("web", "Ready", "True", "DryRun").await;
    assert_eq!(env.status("web").await.desired_replicas, Some(5));
    assert_eq!(env.replicas("ReplicaSet", &name).await, 2);
}
