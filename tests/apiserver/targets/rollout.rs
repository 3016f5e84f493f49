//! A rollout (R18): while it is under way a target may grow, not shrink.

use autoscaler_testkit::wait::eventually;
use kube::api::{Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, TestEnv, assert_contains};

#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[tokio::test]
async fn during_a_rollout_a_target_grows_and_does_not_shrink(#[case] kind: &str) {
    let env = TestEnv::new("rollout").await;
    env.set_load(400.0).await;
    env.workload(kind, "web", 4).await;
    let _operator = env.operator().await;
    env.autoscale("web", kind, "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    // No node has that label, so the new pods stay Pending and the rollout hangs.
    set_node_selector(&env, kind, json!({"nowhere": "to-be-found"})).await;
    env.set_load(100.0).await;
    let message = env
        .wait_condition("web", "ScalingLimited", "True", "RolloutInProgress")
        .await;
    assert_contains(&message, "so nothing scales down");
    env.wait_evaluations(3).await;
    assert_eq!(env.replicas(kind, "web").await, 4);

    env.set_load(600.0).await;
    env.wait_wanted(kind, "web", 6).await;

    // The rollout ends, and with it the hold.
    env.set_load(100.0).await;
    set_node_selector(&env, kind, Value::Null).await;
    env.wait_wanted(kind, "web", 1).await;
}

/// The pods below a `partition` are to stay as they are.
#[tokio::test]
async fn r18_a_canary_that_has_come_as_far_as_it_is_meant_to_holds_nothing() {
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

async fn set_node_selector(env: &TestEnv, kind: &str, selector: Value) {
    let template = Patch::Merge(json!({"spec": {"template": {"spec": {"nodeSelector": selector}}}}));
    let parameters = PatchParams::default();
    env.api(kind).patch("web", &parameters, &template).await.unwrap();
}
