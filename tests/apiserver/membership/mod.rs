//! Membership operations on a StatefulSet under the real Kubernetes controllers. The pods run the VerneMQ simulator
//! unless a module says otherwise, and the operator has only the RBAC permissions of `config/rbac`.
//!
//! CI runs these tests, but not those of `suites/membership`.

pub(crate) mod api_key;
mod claims;
pub(crate) mod crash_case;
pub(crate) mod cycles;
pub(crate) mod end;
mod etcd;
mod expected;
mod gates;
pub(crate) mod member_cluster;
mod move_clients;
pub(crate) mod numbers;
mod panels;
pub(crate) mod point;
pub(crate) mod probes;
pub(crate) mod profiles;
mod rbac;
mod rebalance;
mod upgraded;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::Wait;

use crate::test_env::assert_contains;
use member_cluster::MemberCluster;
use numbers::Record;

#[tokio::test]
async fn r32_members_leave_for_a_scheduled_maximum_below_min_replicas_and_join_again_afterwards() {
    let cluster = MemberCluster::new("scheduled", 3).await;
    let record = Record::start(&cluster).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_steady().await;
    let always = serde_json::json!({"name": "small", "maxReplicas": 2, "from": "00:00", "until": "24:00"});
    let spec = serde_json::json!({"minReplicas": 3, "timeZone": "UTC", "schedules": [always]});
    cluster.env.edit("broker", serde_json::json!({"spec": spec})).await;
    cluster.wait_members(2).await;
    cluster.wait_steady().await;
    assert_contains(&cluster.describe().await, &cluster.left_text(3));
    cluster
        .env
        .edit("broker", serde_json::json!({"spec": {"schedules": null}}))
        .await;
    cluster.wait_members(3).await;
    assert_eq!(record.violations(&cluster), Vec::<String>::new());
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn five_members_scale_to_three_and_back_one_at_a_time() {
    let cluster = MemberCluster::new("cycle", 5).await;
    let record = Record::start(&cluster).await;
    let operator = cluster.env.operator().await;
    cluster.autoscale(300.0).await;
    cluster.wait_members(3).await;
    cluster.wait_steady().await;
    let text = cluster.describe().await;
    assert_contains(&text, &cluster.left_text(4));
    // A broker that starts on the claim of a departed member cannot join. The operator deletes those claims.
    cluster.env.set_load(500.0).await;
    cluster.wait_members(5).await;
    cluster.wait_steady().await;
    assert_eq!(cluster.finalizers().await, Vec::<String>::new());
    assert_eq!(record.violations(&cluster), Vec::<String>::new());
    numbers::record_part("cycle", record.measured(&cluster));
    operator.wait_evaluations(1).await;
    // Each of the four operations has its own events.
    for event_reason in [
        reason::OPERATION_BEGUN,
        reason::SUCCESSFUL_RESCALE,
        reason::OPERATION_DONE,
    ] {
        let events = cluster.env.events("broker", event_reason).await;
        let notes: Vec<_> = events
            .iter()
            .map(|event| event.message.clone().unwrap_or_default())
            .collect();
        assert_eq!(notes.len(), 4, "{event_reason}: {notes:#?}");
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
#[ignore = "slow: make test-extended"]
async fn leave_is_aborted_if_the_load_returns_before_the_commit() {
    let cluster = MemberCluster::new("load", 3).await;
    cluster.close_gate().await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(200.0).await;
    let message = cluster.wait_stable("False", reason::GATE_CLOSED).await;
    assert_contains(&message, &cluster.wait_text(3, 2, &Wait::Gate("netsplit".to_owned())));
    assert_contains(&message, "the value of its query is ");
    assert_contains(&message, "the gate requires value == 0.0");
    assert_contains(&message, "metricautoscaler.dev/abort");
    cluster.env.set_load(300.0).await;
    cluster.wait_stable("True", reason::STABLE).await;
    cluster.wait_members(3).await;
    cluster.wait_steady().await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m10_status_names_the_member_that_a_manual_scale_down_removed_without_a_drain() {
    let cluster = MemberCluster::new("person", 3).await;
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
    // Scaling back up restores the member.
    cluster
        .env
        .edit("broker", serde_json::json!({"spec": {"maxReplicas": 10}}))
        .await;
    cluster.wait_members(3).await;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m14b_missing_permission_is_reported_before_a_leave_with_the_binding_that_grants_it() {
    let cluster = MemberCluster::without_permissions("right", 3).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(300.0).await;
    let message = cluster.wait_healthy("False", reason::FORBIDDEN).await;
    assert_contains(&message, "kubectl apply -f -");
    assert_contains(&message, r#""kind":"RoleBinding""#);
    let reads = "kubectl create role reads --verb=get,list --resource=pods,poddisruptionbudgets
        kubectl create role claims --verb=get,delete --resource=persistentvolumeclaims
        kubectl create rolebinding claims --role=claims --serviceaccount=$NS:metric-autoscaler
        kubectl create rolebinding reads --role=reads --serviceaccount=$NS:metric-autoscaler";
    cluster.env.shell(reads).await;
    // An edit makes the operator write the new message at once (R24).
    cluster
        .env
        .edit("broker", serde_json::json!({"spec": {"maxReplicas": 9}}))
        .await;
    cluster.wait_describe("cannot patch metricautoscalers").await;

    cluster.env.set_load(200.0).await;
    cluster
        .wait_summary(&[&cluster.member_name(2), "cannot patch metricautoscalers"])
        .await;
    cluster.grant_permissions().await;
    cluster.wait_members(2).await;
    cluster.wait_steady().await;
    cluster.wait_summary(&["holding at 2"]).await;
    let rescales = cluster.env.events("broker", reason::SUCCESSFUL_RESCALE).await;
    assert_contains(rescales[0].message.as_ref().unwrap(), "66.667 per replica");
}
