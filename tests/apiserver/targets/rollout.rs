//! During a rollout, a target may scale up but not down (R18).

use autoscaler_testkit::wait::eventually;
use kube::api::{Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, TestEnv};

#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[tokio::test]
async fn rollout_blocks_only_scale_down(#[case] kind: &str) {
    let env = TestEnv::new("rollout").await;
    env.set_load(400.0).await;
    env.workload(kind, "web", 4).await;
    let _operator = env.operator().await;
    env.autoscale("web", kind, "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    // No node has that label, so the new pods stay Pending and the rollout hangs.
    set_node_selector(&env, kind, json!({"nowhere": "to-be-found"})).await;
    env.set_load(100.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "RolloutInProgress")
        .await;
    env.wait_evaluations(3).await;
    assert_eq!(env.replicas(kind, "web").await, 4);

    env.set_load(600.0).await;
    env.wait_wanted(kind, "web", 6).await;

    // Let the rollout finish, which unblocks the scale-down.
    env.set_load(100.0).await;
    set_node_selector(&env, kind, Value::Null).await;
    env.wait_wanted(kind, "web", 1).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r18_pods_that_a_quota_blocks_are_not_a_rollout() {
    let env = TestEnv::new("quota").await;
    env.set_load(800.0).await;
    let quota = format!(
        "apiVersion: v1\nkind: ResourceQuota\nmetadata: {{name: few, namespace: {}}}\nspec: {{hard: {{pods: 4}}}}\n",
        env.namespace
    );
    env.create(&quota).await;
    env.workload("Deployment", "web", 4).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 8).await;
    env.set_load(200.0).await;
    env.wait_replicas("Deployment", "web", 2).await;
}

/// Pods below the `partition` are meant to keep the old revision, so this rollout is complete.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r18_statefulset_rollout_that_reached_its_partition_does_not_block_scale_down() {
    let env = TestEnv::new("canary").await;
    env.set_load(500.0).await;
    env.workload("StatefulSet", "web", 5).await;
    let canary = json!({"spec": {
        "updateStrategy": {"rollingUpdate": {"partition": 4}},
        "template": {"metadata": {"annotations": {"version": "canary"}}},
    }});
    let api = env.api("StatefulSet");
    api.patch("web", &PatchParams::default(), &Patch::Merge(canary))
        .await
        .unwrap();
    eventually("one pod of five is updated", DEADLINE, || async {
        let status = &api.get("web").await.unwrap().data["status"];
        let is_reached = status["updatedReplicas"] == 1 && status["readyReplicas"] == 5;
        is_reached && status["currentRevision"] != status["updateRevision"]
    })
    .await;
    let _operator = env.operator().await;
    env.autoscale("web", "StatefulSet", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.set_load(300.0).await;
    env.wait_wanted("StatefulSet", "web", 3).await;
}

pub(crate) async fn set_node_selector(env: &TestEnv, kind: &str, selector: Value) {
    let template = Patch::Merge(json!({"spec": {"template": {"spec": {"nodeSelector": selector}}}}));
    let parameters = PatchParams::default();
    env.api(kind).patch("web", &parameters, &template).await.unwrap();
}
