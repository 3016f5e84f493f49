//! Real brokers scale from 1 to 3 to 1 on their own publish rate, with connected clients and an API key. Prints the
//! counts of `docs/guide/vernemq.md`.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use autoscaler_testkit::recorder::{Call, Side};
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::wait::eventually_slowly;
use kube::ResourceExt;
use kube::api::ListParams;
use serde_json::json;

use super::devices::{DEVICES, Devices};
use super::{Brokers, KEY, PORT, TIMEOUT};

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m23_connected_clients_move_to_new_brokers_and_keep_their_sessions_on_the_way_back() {
    let brokers = Brokers::start_with(1, "apikey", true).await;
    brokers.add_key().await;
    let devices = Devices::default();
    devices.traffic().per_second = 60;
    let _clients = devices.start(brokers.address(0)).await;
    tokio::select! {
        () = follow_pods(&brokers, &devices) => {}
        () = Box::pin(scale_up_and_down(&brokers, &devices)) => {}
    }
}

#[expect(clippy::print_stdout, reason = "the counts are for the guide")]
async fn scale_up_and_down(brokers: &Brokers, devices: &Devices) {
    let cluster = &brokers.cluster;
    let env = &cluster.env;
    let operator = cluster.operator_with_credential("vernemq-api-key", KEY).await;
    let query = format!(
        r#"sum(rate(vernemq_mqtt_publish_received{{namespace="{}"}}[30s]))"#,
        env.namespace
    );
    // A busy machine slows the publisher, which must not start the scale-down early.
    let down = json!({"stabilizationWindowSeconds": 30, "selectPolicy": "Disabled"});
    let spec = json!({
        "maxReplicas": 3, "intervalSeconds": 5, "behavior": {"scaleDown": down},
        "metrics": [{"name": "publish-rate", "prometheus": {"query": query}, "target": {"averageValue": 15}}],
        "membership": {"profileName": "vernemq"}, "rebalance": {},
    });
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    cluster.wait_result(&cluster.joined_text(3)).await;
    let joined = Instant::now();
    let outcome = cluster.wait("AbleToRebalance", "True", "ClientsBalanced").await;
    println!("{} s after the last join, {outcome}", joined.elapsed().as_secs());
    for ordinal in 0..3 {
        let connections = connections(brokers.address(ordinal)).await;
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
    let reconnects = devices.traffic().reconnects;
    commit.release();
    eventually_slowly("the broker disconnects its clients", TIMEOUT, || async {
        devices.traffic().reconnects > reconnects
    })
    .await;
    operator.process.kill();
    let _operator = cluster.operator_with_credential("vernemq-api-key", KEY).await;
    cluster.wait_left(2).await;
    brokers.wait_members(1).await;
    env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;

    let end = devices.traffic().sent;
    eventually_slowly("every client still has its subscription", TIMEOUT, || async {
        let traffic = devices.traffic();
        let reached: BTreeSet<_> = traffic.received.range(end..).map(|number| number % DEVICES).collect();
        reached.len() == DEVICES as usize
    })
    .await;
    let queued = brokers.fetch_messages(1).await;
    println!("{:#?}", env.status("broker").await.decisions);
    let traffic = devices.traffic();
    for (phase, numbers) in [
        ("joins and rebalance", 0..before_leaves),
        ("leaves", before_leaves..end),
    ] {
        let acknowledged = traffic.acknowledged.range(numbers);
        let lost = acknowledged.clone().filter(|it| !traffic.received.contains(it)).count();
        println!("{phase}: {lost} of {} acknowledged messages lost", acknowledged.count());
    }
    println!(
        "{queued} of 3000 queued messages; {} duplicates; {} reconnects, {} without their session",
        traffic.duplicates, traffic.reconnects, traffic.lost_sessions
    );
    assert_eq!((queued, traffic.lost_sessions), (3000, 0));
}

async fn connections(broker: Ipv4Addr) -> u64 {
    let listeners = Broker::at(broker.into())
        .with_key(KEY)
        .get("/api/v1/listener/show")
        .await
        .unwrap();
    let mut rows = listeners.json["table"].as_array().unwrap().iter();
    rows.find(|row| row["type"] == "mqtt").unwrap()["all_conns"]
        .as_u64()
        .unwrap()
}

/// Keeps the scrape targets and the clients' endpoints in line with the pods. Never returns.
async fn follow_pods(brokers: &Brokers, devices: &Devices) {
    let cluster = &brokers.cluster;
    let mut scraped = BTreeSet::new();
    loop {
        let mut all = BTreeSet::new();
        let mut ready = Vec::new();
        for pod in cluster.pods().list(&ListParams::default()).await.unwrap() {
            let Some(address) = cluster.kubelet.address(&cluster.env.namespace, &pod.name_any()) else {
                continue;
            };
            if !scraped.contains(&address) {
                brokers.scrape(&pod.name_any(), address);
            }
            all.insert(address);
            let conditions = pod.status.unwrap_or_default().conditions.unwrap_or_default();
            if conditions.iter().any(|it| it.type_ == "Ready" && it.status == "True") {
                ready.push(address);
            }
        }
        for gone in scraped.difference(&all) {
            cluster
                .env
                .prometheus
                .remove_target("vernemq", (*gone, PORT).into())
                .unwrap();
        }
        scraped = all;
        devices.traffic().endpoints = ready;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
