//! What happens on real brokers around a leave: the load returns, or a gate is closed.

use std::time::Instant;

use autoscaler_api::conditions::reason;
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::DeleteParams;
use serde_json::json;
use tokio::task::JoinSet;

use super::devices::Devices;
use super::{Brokers, Pods, TIMEOUT};
use crate::suites::membership::resting::assert_rests;
use crate::test_env::Operator;

const CLIENTS: u32 = 1500;

/// Starts two brokers, with all clients on the second.
async fn start() -> (Brokers, Devices, JoinSet<()>) {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await;
    let devices = Devices::new("device");
    devices.traffic().endpoints = vec![brokers.address(0)];
    let ids = (0..CLIENTS).map(|number| format!("device-{number}"));
    let clients = devices.start(brokers.address(1), ids).await;
    brokers.wait_subscriptions(0, CLIENTS).await;
    (brokers, devices, clients)
}

/// Begins a leave, and raises the load to 140 % of one broker once most clients have moved. The interval is so long that
/// only an edit causes a decision.
async fn leave_until_the_load_returns(brokers: &Brokers) -> Operator {
    let env = &brokers.cluster.env;
    env.set_load(50.0).await;
    let metric = json!({"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    let spec = json!({
        "intervalSeconds": 600, "metrics": [metric], "membership": {"profileName": "vernemq"}, "rebalance": {},
    });
    let operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    eventually_slowly("most clients have moved", TIMEOUT, || async {
        brokers.connections(0).await > u64::from(CLIENTS) * 4 / 5
    })
    .await;
    env.set_load(140.0).await;
    operator
}

async fn decide(brokers: &Brokers, max_replicas: u32) {
    let env = &brokers.cluster.env;
    env.edit("broker", json!({"spec": {"maxReplicas": max_replicas}})).await;
    let generation = env.autoscalers().get("broker").await.unwrap().metadata.generation;
    env.wait_status("broker", "a decision", |it| {
        (it.observed_generation == generation).then_some(())
    })
    .await;
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m5_commit_waits_while_the_last_decision_needs_the_broker() {
    let (brokers, devices, _clients) = start().await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let _operator = leave_until_the_load_returns(&brokers).await;
    decide(&brokers, 9).await;
    let summary = eventually_slowly("the leave waits or commits", TIMEOUT, || async {
        let summary = env.status("broker").await.summary.unwrap();
        (summary.contains("does not commit") || cluster.calls("--kill_sessions") > 0).then_some(summary)
    })
    .await;
    println!("{summary}");
    assert_eq!(cluster.calls("--kill_sessions"), 0);

    env.set_load(50.0).await;
    decide(&brokers, 8).await;
    cluster.wait_left(2).await;
    assert_eq!(devices.traffic().lost_sessions, 0);
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m23_clients_move_back_as_soon_as_the_broker_of_an_aborted_leave_is_ready() {
    let (brokers, devices, _clients) = start().await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let _operator = leave_until_the_load_returns(&brokers).await;
    decide(&brokers, 9).await;
    decide(&brokers, 8).await;
    cluster.wait_result("fully undone").await;
    devices.traffic().endpoints = vec![brokers.address(0), brokers.address(1)];
    cluster.wait_pods(2).await;

    let ready = Instant::now();
    let first = eventually_slowly("a rebalance is due", TIMEOUT, || async {
        let mut conditions = env.status("broker").await.conditions.into_iter();
        conditions.find(|it| it.type_ == "AbleToRebalance" && it.reason != "WaitingForScaleUp")
    })
    .await;
    println!("{} {:.0?} after the broker was Ready", first.reason, ready.elapsed());
    assert_eq!(first.reason, "Rebalancing");
    println!("{}", cluster.wait("AbleToRebalance", "True", "ClientsBalanced").await);
    assert_eq!(devices.traffic().lost_sessions, 0);
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn r24_gate_that_a_restart_has_closed_causes_no_status_writes() {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithClaims).await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let operator = env.operator().await;
    cluster.autoscale(200.0).await;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    let netsplits = format!(r#"sum(vernemq_netsplit_detected{{namespace="{}"}})"#, env.namespace);
    let before = env.prometheus.wait_for(&netsplits, |_| true).await;
    cluster
        .pods()
        .delete("broker-1", &DeleteParams::default())
        .await
        .unwrap();
    env.prometheus.wait_for(&netsplits, |count| count > before).await;
    env.set_load(50.0).await;
    println!("{}", cluster.wait_stable("False", reason::GATE_CLOSED).await);
    assert_rests(env, &operator).await;
}
