//! A StatefulSet of simulated brokers whose autoscaler has no `membership` (M25).

use autoscaler_api::conditions::reason;
use serde_json::json;

use super::crash_case::install_profile;
use super::member_cluster::MemberCluster;
use crate::test_env::assert_contains;

const REMEDY: &str = "add membership: {profileName: vernemq}";

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m25_brokers_without_membership_scale_only_up_until_the_gate_is_ignored() {
    let cluster = MemberCluster::new("unmanaged", 2).await;
    let env = &cluster.env;
    let operator = env.operator().await;
    env.set_load(200.0).await;
    env.autoscale("broker", "StatefulSet", "broker", "").await;
    let ready = cluster.wait("Ready", "True", reason::VALID_METRIC_FOUND).await;
    assert_contains(&ready, REMEDY);
    env.set_load(100.0).await;
    cluster.wait_held(2, "membership", REMEDY).await;
    env.set_load(300.0).await;
    cluster.wait_members(3).await;

    // Neither bound removes a broker.
    let off = json!([{"name": "off", "from": "2020-01-01T00:00", "until": "2999-01-01T00:00", "maxReplicas": 0}]);
    for spec in [json!({"maxReplicas": 2}), json!({"timeZone": "UTC", "schedules": off})] {
        env.edit("broker", json!({"spec": spec})).await;
        operator.wait_evaluations(3).await;
        cluster.wait_held(3, "membership", REMEDY).await;
    }
    env.edit("broker", json!({"spec": {"schedules": null}})).await;
    cluster.ignore_gates("membershp").await;
    cluster
        .wait_summary(&["names membershp, which is not one of membership"])
        .await;
    cluster.ignore_gates("membership").await;
    cluster.wait_pods(2).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m25_copy_of_a_profile_recognizes_its_own_image() {
    let cluster = MemberCluster::new("own-image", 2).await;
    let env = &cluster.env;
    install_profile(&cluster, 15).await;
    cluster
        .edit_profile(json!({"recognize": {"images": [env.namespace]}}))
        .await;
    // With OnDelete, no pod restarts.
    let template = json!({"spec": {"containers": [{"name": "vernemq", "image": format!("shop/{}:1", env.namespace)}]}});
    let patch = json!({"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}, "template": template}});
    let command = "patch statefulset broker --patch-file=/dev/stdin";
    env.typed(command, &patch.to_string()).await.unwrap();
    let _operator = env.operator().await;
    env.set_load(200.0).await;
    env.autoscale("broker", "StatefulSet", "broker", "").await;
    let remedy = format!("add membership: {{profileName: {}}}", env.namespace);
    cluster.wait_describe(&remedy).await;
    env.set_load(100.0).await;
    cluster.wait_held(2, "membership", &remedy).await;

    env.edit(
        "broker",
        json!({"spec": {"membership": {"profileName": env.namespace}}}),
    )
    .await;
    cluster.wait_left(2).await;
}
