//! Operations on members: the double of VerneMQ as the pods of a StatefulSet under the real controllers, and operators under
//! the rights of `config/rbac`.

mod api_key;
mod budget;
mod committed;
mod disturbed;
mod elasticsearch;
mod etcd;
mod forgotten;
mod installed;
mod member_cluster;
mod midway;
mod numbers;
mod overtaken;
mod panels;
mod people;
mod previous;
pub(crate) mod profiles;
mod rabbitmq;
mod rights;
mod status;
mod traps;
mod upgraded;
mod vernemq;
mod walk;

use autoscaler_api::conditions::reason;

use crate::test_env::assert_contains;
use member_cluster::MemberCluster;
use numbers::Record;

#[tokio::test]
async fn five_members_become_three_and_five_again_one_at_a_time() {
    let cluster = MemberCluster::new("cycle", 5).await;
    let record = Record::of(&cluster).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_members(3).await;
    cluster.wait_rest().await;
    let text = cluster.describe().await;
    assert_contains(&text, "shrank from 4 to 3: VerneMQ@broker-3.");
    // Whoever starts on the claim of a member that has left is refused; the StatefulSet deletes them.
    cluster.env.set_load(500.0).await;
    cluster.wait_members(5).await;
    cluster.wait_rest().await;
    assert_eq!(cluster.finalizers().await, Vec::<String>::new());
    assert_eq!(record.broken(&cluster), Vec::<String>::new());
    numbers::tell("cycle", record.measured(&cluster));
    // Of each member, however many there were before it.
    for told in [
        reason::OPERATION_BEGUN,
        reason::SUCCESSFUL_RESCALE,
        reason::OPERATION_DONE,
    ] {
        let events = cluster.env.events("broker", told).await;
        let notes: Vec<_> = events
            .iter()
            .map(|event| event.message.clone().unwrap_or_default())
            .collect();
        assert_eq!(notes.len(), 4, "{told}: {notes:#?}");
    }
    let advanced = cluster.env.events("broker", reason::OPERATION_ADVANCED).await;
    assert!(!advanced.is_empty());
    assert!(advanced.iter().all(|event| {
        event
            .related
            .as_ref()
            .is_some_and(|of| of.kind.as_deref() == Some("StatefulSet"))
    }));
}

#[tokio::test]
async fn load_that_comes_back_before_the_commit_takes_it_back_and_nothing_is_left_of_it() {
    let cluster = MemberCluster::new("load", 3).await;
    cluster.shut_the_gate().await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(200.0).await;
    cluster.wait_stable("False", reason::GATE_CLOSED).await;
    let text = cluster.describe().await;
    assert_contains(&text, "waiting for the gate netsplit to open");
    assert_contains(&text, "the annotation metricautoscaler.dev/abort: ");
    cluster.env.set_load(300.0).await;
    cluster.wait_stable("True", reason::STABLE).await;
    cluster.wait_members(3).await;
    cluster.wait_rest().await;
}

#[tokio::test]
async fn m10_a_person_who_scales_down_is_told_of_who_is_missing() {
    let cluster = MemberCluster::with_kept_claims("person", 3).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    cluster
        .env
        .edit("broker", serde_json::json!({"spec": {"mode": "Paused"}}))
        .await;
    cluster.env.wait_condition("broker", "Ready", "True", "Paused").await;
    cluster.env.scale_by_hand("StatefulSet", "broker", 2).await;
    cluster.wait_pods(2).await;
    cluster
        .env
        .edit(
            "broker",
            serde_json::json!({"spec": {"mode": "Active", "maxReplicas": 2}}),
        )
        .await;
    let message = cluster.wait_healthy("False", reason::UNDRAINED_REMOVAL).await;
    assert_contains(&message, "VerneMQ@broker-2.");
    // Scaled back, it heals.
    cluster
        .env
        .edit("broker", serde_json::json!({"spec": {"maxReplicas": 10}}))
        .await;
    cluster.wait_members(3).await;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
}

#[tokio::test]
async fn a_right_that_is_missing_is_told_with_the_binding_that_gives_it() {
    let cluster = MemberCluster::without_rights("right", 3).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(200.0).await;
    let message = cluster.wait_healthy("False", reason::FORBIDDEN).await;
    assert_contains(&message, "this binding gives it the right, by kubectl apply -f -: {");
    cluster
        .wait_describe("; its members come first: see MembershipHealthy (Forbidden)")
        .await;
    cluster.give_rights().await;
    cluster.wait_members(2).await;
    cluster.wait_rest().await;
}
