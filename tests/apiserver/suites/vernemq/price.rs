//! An ordinary day of real brokers, on which no gate holds a scale-down (M25).

use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::devices::Devices;
use super::{Brokers, Pods, SESSIONS, TIMEOUT};
use crate::membership::cycles::example;

const DEVICES: u32 = 100;

#[rstest]
#[case::example(Pods::WithExampleProbes)]
#[case::hook_without_membership(Pods::WithHook)]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_brokers_go_from_one_to_four_and_back_without_a_warning(#[case] pods: Pods) {
    let brokers = Brokers::start_with(1, "noauth", pods).await;
    let devices = Devices::new("device");
    let ids = (0..DEVICES).map(|number| format!("device-{number}"));
    let _clients = devices.start(brokers.address(0), ids).await;
    let _publisher = devices.start_publisher(brokers.address(0), DEVICES, 15).await;
    let mut autoscaler = example(&brokers.cluster);
    let spec = &mut autoscaler["spec"];
    spec["maxReplicas"] = json!(4);
    spec["membership"]["profileName"] = json!("vernemq");
    if pods == Pods::WithHook {
        (spec["membership"], spec["rebalance"]) = (Value::Null, Value::Null);
    }
    tokio::select! {
        () = brokers.follow_pods(|ready| devices.traffic().endpoints = ready) => {}
        () = Box::pin(day(&brokers, &devices, &autoscaler, pods)) => {}
    }
}

async fn day(brokers: &Brokers, devices: &Devices, autoscaler: &Value, pods: Pods) {
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    // Until the samples fill the metric's range, the operator would raise a Warning.
    let scraped = format!(
        r#"count(vernemq_mqtt_publish_received{{namespace="{}"}} offset 30s)"#,
        env.namespace
    );
    env.prometheus.wait_for(&scraped, |count| count > 0.0).await;
    let _operator = env.operator().await;
    env.create(&autoscaler.to_string()).await;
    brokers.wait_members(4).await;
    if pods != Pods::WithHook {
        cluster.wait("AbleToRebalance", "True", "ClientsBalanced").await;
    }
    brokers.queue_messages().await;
    for ordinal in 0..4 {
        brokers.wait_subscriptions(ordinal, DEVICES + 3 * SESSIONS).await;
    }
    devices.traffic().per_second = 2;
    let rate = autoscaler["spec"]["metrics"][0]["prometheus"]["query"]
        .as_str()
        .unwrap();
    env.prometheus.wait_for(rate, |rate| rate < 3.0).await;
    let began = Instant::now();
    env.edit("broker", json!({"spec": {"cooldown": {"scaleDownSeconds": 0}}}))
        .await;
    for count in (1..4).rev() {
        eventually_slowly(&format!("at most {count} replicas"), TIMEOUT, || async {
            env.replicas("StatefulSet", "broker").await <= count
        })
        .await;
    }
    brokers.wait_members(1).await;
    let seconds = began.elapsed().as_secs();
    env.edit("broker", json!({"spec": {"mode": "Paused"}})).await;

    devices.traffic().per_second = 20;
    let end = devices.traffic().sent;
    eventually_slowly("every client still has its subscription", TIMEOUT, || async {
        devices.traffic().has_reached_all_since(end)
    })
    .await;
    let queued = brokers.fetch_messages(1).await;
    let (lost, acknowledged) = devices.traffic().losses(0..end);
    println!(
        "{pods:?}: from 4 to 1 in {seconds} s; {queued} of 3000 queued messages; {lost} of {acknowledged} others lost"
    );
    assert_eq!(cluster.warnings().await, [""; 0], "{}", cluster.describe().await);
    assert!(pods == Pods::WithHook || queued == 30 * SESSIONS as usize);
}
