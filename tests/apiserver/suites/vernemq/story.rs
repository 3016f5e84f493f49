//! Real brokers scale from 1 to 3 to 1 on their own publish rate, with connected clients and an API key. Prints the
//! counts of messages and reconnects.

use std::time::Instant;

use autoscaler_testkit::recorder::{Call, Side};
use autoscaler_testkit::wait::eventually_slowly;
use serde_json::json;

use super::devices::Devices;
use super::{Brokers, KEY, Pods, TIMEOUT};

const DEVICES: u32 = 300;

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m23_connected_clients_move_to_new_brokers_and_keep_their_sessions_on_the_way_back() {
    let brokers = Brokers::start_with(1, "apikey", Pods::LikeTheGuide).await;
    brokers.add_key().await;
    let devices = Devices::new("device");
    let ids = (0..DEVICES).map(|number| format!("device-{number}"));
    let _clients = devices.start(brokers.address(0), ids).await;
    let _publisher = devices.start_publisher(brokers.address(0), DEVICES, 60).await;
    tokio::select! {
        () = brokers.follow_pods(|ready| devices.traffic().endpoints = ready) => {}
        () = Box::pin(scale_up_and_down(&brokers, &devices)) => {}
    }
}

async fn scale_up_and_down(brokers: &Brokers, devices: &Devices) {
    let cluster = &brokers.cluster;
    let env = &cluster.env;
    let operator = cluster.operator_with_credential("vernemq-api-key", KEY).await;
    // A busy machine slows the publisher, which must not start the scale-down early.
    let down = json!({"stabilizationWindowSeconds": 30, "selectPolicy": "Disabled"});
    let spec = json!({
        "maxReplicas": 3, "intervalSeconds": 5, "behavior": {"scaleDown": down},
        "metrics": [brokers.publish_rate(15)],
        "membership": {"profileName": "vernemq"}, "rebalance": {},
    });
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    cluster.wait_result(&cluster.joined_text(3)).await;
    let joined = Instant::now();
    let outcome = cluster.wait("AbleToRebalance", "True", "ClientsBalanced").await;
    println!("{} s after the last join, {outcome}", joined.elapsed().as_secs());
    for ordinal in 0..3 {
        let connections = brokers.connections(ordinal).await;
        assert!(
            connections <= u64::from(DEVICES) * 12 / 30,
            "broker-{ordinal} has {connections}"
        );
    }

    brokers.queue_messages().await;
    let is_commit = |call: &Call| call.path.contains("--kill_sessions");
    let mut commit = cluster.kubelet.log().hold(Side::Before, is_commit);
    let before_leaves = devices.traffic().sent;
    devices.traffic().per_second = 10;
    let allow = json!({"spec": {"behavior": {"scaleDown": {"selectPolicy": "Max"}}}});
    env.edit("broker", allow).await;
    commit.reached(TIMEOUT).await.unwrap();
    let reconnects = devices.traffic().outages.len();
    commit.release();
    eventually_slowly("the broker disconnects its clients", TIMEOUT, || async {
        devices.traffic().outages.len() > reconnects
    })
    .await;
    env.crash(operator).await;
    let _operator = cluster.operator_with_credential("vernemq-api-key", KEY).await;
    cluster.wait_left(2).await;
    brokers.wait_members(1).await;
    env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;

    let end = devices.traffic().sent;
    eventually_slowly("every client still has its subscription", TIMEOUT, || async {
        devices.traffic().has_reached_all_since(end)
    })
    .await;
    let queued = brokers.fetch_messages(1).await;
    println!("{:#?}", env.status("broker").await.decisions);
    let traffic = devices.traffic();
    for (phase, numbers) in [
        ("joins and rebalance", 0..before_leaves),
        ("leaves", before_leaves..end),
    ] {
        let (lost, acknowledged) = traffic.losses(numbers);
        println!("{phase}: {lost} of {acknowledged} acknowledged messages lost");
    }
    println!(
        "{queued} of 3000 queued messages; {} duplicates; {} reconnects, {} without their session",
        traffic.duplicates,
        traffic.outages.len(),
        traffic.lost_sessions
    );
    assert_eq!((queued, traffic.lost_sessions), (3000, 0));
}
