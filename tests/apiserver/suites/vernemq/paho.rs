//! A real broker with real Paho clients leaves, while the kubelet runs its probes. Prints the figures of
//! `docs/benchmarks.md`.

use std::{fs, io};

use autoscaler_testkit::process::Process;
use autoscaler_testkit::recorder::{Call, Side};
use autoscaler_testkit::vernemq::paho;
use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::json;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use super::devices::Devices;
use super::{Brokers, Pods, TIMEOUT};

const CLIENTS: u32 = 200;

#[rstest]
#[case::example(Pods::WithExampleProbes, "")]
#[case::old_charts(Pods::WithOldLivenessProbe, "liveness-probe")]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m24_broker_leaves_without_a_restart_and_paho_keeps_its_sessions(#[case] pods: Pods, #[case] ignored: &str) {
    let brokers = Brokers::start_with(2, "noauth", pods).await;
    let devices = Devices::new("paho");
    devices.traffic().endpoints = vec![brokers.address(1)];
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, log) = (
        listener.local_addr().unwrap(),
        brokers.cluster.env.directory.join("paho.log"),
    );
    let _service = JoinSet::from_iter([forward(listener, devices.clone())]);
    let spec = tokio::task::spawn_blocking(move || paho::clients(address, CLIENTS, &log));
    let clients = Process::spawn(&spec.await.unwrap().unwrap()).unwrap();
    for ordinal in 0..2 {
        brokers.wait_subscriptions(ordinal, CLIENTS).await;
    }
    let _publisher = devices.start_publisher(brokers.address(0), CLIENTS, 20).await;
    tokio::select! {
        () = brokers.follow_pods(|ready| devices.traffic().endpoints = ready) => {}
        () = Box::pin(leave(&brokers, &devices, &clients, pods, ignored)) => {}
    }
    assert_eq!(brokers.cluster.warnings().await, [""; 0]);
}

async fn leave(brokers: &Brokers, devices: &Devices, clients: &Process, pods: Pods, ignored: &str) {
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let scraped = format!(
        r#"count(vernemq_mqtt_publish_received{{namespace="{}"}} offset 30s)"#,
        env.namespace
    );
    env.prometheus.wait_for(&scraped, |brokers| brokers >= 2.0).await;
    let is_commit = |call: &Call| call.path.contains("--kill_sessions");
    let mut commit = cluster.kubelet.log().hold(Side::Before, is_commit);
    let spec =
        json!({"intervalSeconds": 5, "metrics": [brokers.publish_rate(100)], "membership": {"profileName": "vernemq"}});
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    cluster.ignore_gates(ignored).await;
    let _operator = env.operator().await;
    commit.reached(TIMEOUT).await.unwrap();
    assert_eq!(cluster.leaver().await.1, 0);
    commit.release();
    cluster.wait_left(2).await;
    // A restart after the commit would have repeated the leave.
    assert_eq!(cluster.calls("--kill_sessions"), 1);

    let logged = |event: &str| -> Vec<u32> {
        let log = fs::read_to_string(clients.log_path()).unwrap();
        log.lines()
            .filter_map(|line| line.strip_prefix(event)?.trim().parse().ok())
            .collect()
    };
    let end = devices.traffic().sent;
    eventually_slowly("every client still has its subscription", TIMEOUT, || async {
        assert_eq!(logged("lost").len(), 0, "sessions were lost");
        let mut traffic = devices.traffic();
        traffic.received.extend(logged("received"));
        traffic.has_reached_all_since(end)
    })
    .await;
    let outages = logged("resumed");
    assert!(outages.len() >= CLIENTS as usize);
    let (lost, acknowledged) = devices.traffic().losses(0..end);
    println!(
        "Paho, {pods:?}: {} reconnects, {} after more than 15 s, the slowest after {} ms; {lost} of {acknowledged} messages lost",
        outages.len(),
        outages.iter().filter(|it| **it > 15_000).count(),
        outages.iter().max().unwrap()
    );
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m24_abort_makes_the_leaver_ready_again() {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await;
    let cluster = &brokers.cluster;
    let _client = Devices::new("device")
        .start(brokers.address(1), ["device".to_owned()].into_iter())
        .await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    eventually_slowly("the broker is unready", TIMEOUT, || async { !cluster.leaver().await.0 }).await;
    cluster.env.set_load(200.0).await;
    cluster.wait_result("was aborted and fully undone").await;
    brokers.wait_members(2).await;
    assert_eq!(cluster.leaver().await, (true, 0));
}

/// Forwards each connection to one Ready pod, as a Service does. It tries no other pod after a refusal.
async fn forward(listener: TcpListener, devices: Devices) {
    let mut connections: JoinSet<io::Result<_>> = JoinSet::new();
    while let Ok((mut client, _)) = listener.accept().await {
        let endpoint = devices.endpoint();
        connections.spawn(async move {
            copy_bidirectional(&mut client, &mut TcpStream::connect((endpoint?, 1883)).await?).await
        });
    }
}
