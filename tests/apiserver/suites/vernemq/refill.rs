//! A rebalance fills a new real broker with clients whose IDs VerneMQ has assigned, and fills it again after a restart.

use std::time::Instant;

use autoscaler_testkit::wait::eventually_slowly;
use kube::api::DeleteParams;
use serde_json::json;

use super::devices::Devices;
use super::{Brokers, Pods, TIMEOUT};

const CLIENTS: u64 = 3000;

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m23_clients_with_empty_ids_fill_a_new_broker_and_a_restarted_one() {
    let brokers = Brokers::start_with(1, "noauth", Pods::WithClaims).await;
    let devices = Devices::new("anonymous");
    let ids = (0..CLIENTS).map(|_| String::new());
    let _clients = devices.start(brokers.address(0), ids).await;
    tokio::select! {
        // The test sets the endpoints itself, which saves the 90 seconds for which the chart keeps a pod unready.
        () = brokers.follow_pods(drop) => {}
        () = Box::pin(join_and_restart(&brokers, &devices)) => {}
    }
}

async fn join_and_restart(brokers: &Brokers, devices: &Devices) {
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let _operator = env.operator().await;
    let spec = json!({
        "minReplicas": 2, "maxReplicas": 2, "intervalSeconds": 5, "metrics": [brokers.publish_rate(100)],
        "membership": {"profileName": "vernemq"}, "rebalance": {},
    });
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    let counts = wait_rebalanced(brokers, devices, "join").await;
    assert!(counts.iter().all(|count| *count <= CLIENTS / 2 * 12 / 10));

    devices.traffic().endpoints = vec![brokers.address(0)];
    cluster
        .pods()
        .delete("broker-1", &DeleteParams::default())
        .await
        .unwrap();
    eventually_slowly("all clients are on broker-0", TIMEOUT, || async {
        brokers.connections(0).await == CLIENTS && devices.traffic().offline.is_empty()
    })
    .await;
    let counts = wait_rebalanced(brokers, devices, "restart").await;
    assert!(counts.iter().all(|count| *count >= CLIENTS / 2 / 2));
}

/// Lets the clients reach both brokers, waits for one rebalance, and returns the brokers' connections.
async fn wait_rebalanced(brokers: &Brokers, devices: &Devices, cause: &str) -> [u64; 2] {
    let cluster = &brokers.cluster;
    brokers.wait_members(2).await;
    let began = Instant::now();
    devices.traffic().endpoints = vec![brokers.address(0), brokers.address(1)];
    devices.traffic().outages.clear();
    devices.traffic().most_offline = 0;
    let message = cluster.wait("AbleToRebalance", "True", "Rebalancing").await;
    println!("{:.0?} after the {cause}: {message}", began.elapsed());
    let outcome = eventually_slowly("the rebalance ends", TIMEOUT, || async {
        let mut conditions = cluster.env.status("broker").await.conditions.into_iter();
        conditions.find(|it| it.type_ == "AbleToRebalance" && it.reason != "Rebalancing")
    })
    .await;
    println!("{:.0?} after the {cause}: {}", began.elapsed(), outcome.message);
    eventually_slowly("all clients are connected", TIMEOUT, || async {
        devices.traffic().offline.is_empty()
    })
    .await;
    let counts = [brokers.connections(0).await, brokers.connections(1).await];
    let traffic = devices.traffic();
    println!(
        "connections: {counts:?}; {} disconnects; at most {} clients offline together",
        traffic.outages.len(),
        traffic.most_offline
    );
    assert_eq!(outcome.reason, "ClientsBalanced");
    counts
}
