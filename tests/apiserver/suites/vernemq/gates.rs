//! The gates that keep real brokers from a scale-down that would lose messages (M25).

use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::json;

use super::devices::Devices;
use super::{Brokers, Pods, SESSIONS, TIMEOUT};

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_brokers_without_membership_keep_their_queued_messages() {
    let brokers = Brokers::start(3, "noauth").await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    brokers.queue_messages().await;
    let _operator = env.operator().await;
    env.set_load(200.0).await;
    env.autoscale("broker", "StatefulSet", "broker", "").await;
    cluster.wait_held(3, "membership", "profileName: vernemq").await;

    env.edit("broker", json!({"spec": {"membership": {"profileName": "vernemq"}}}))
        .await;
    cluster.wait_left(3).await;
    assert_eq!(brokers.fetch_messages(2).await, 30 * SESSIONS as usize);

    cluster.ignore_gates("membership").await;
    env.edit("broker", json!({"spec": {"membership": null, "maxReplicas": 1}}))
        .await;
    cluster.wait_pods(1).await;
}

#[rstest]
#[case::liveness(Pods::WithOldLivenessProbe, "liveness-probe", "/health/ping")]
#[case::readiness(Pods::WithChartReadinessProbe, "readiness-probe", "TCP port mqtt")]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_unsafe_setting_keeps_the_broker_and_its_clients(
    #[case] pods: Pods,
    #[case] gate: &str,
    #[case] remedy: &str,
) {
    let brokers = Brokers::start_with(2, "noauth", pods).await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let devices = Devices::new("device");
    devices.traffic().endpoints = vec![brokers.address(0)];
    let _clients = devices
        .start(brokers.address(1), (0..50).map(|it| format!("device-{it}")))
        .await;
    brokers.wait_subscriptions(0, 50).await;
    let _publisher = devices.start_publisher(brokers.address(0), 50, 10).await;
    let operator = env.operator().await;
    cluster.autoscale(100.0).await;
    cluster.wait_held(2, gate, remedy).await;
    operator.wait_evaluations(5).await;
    let held = devices.traffic().sent;
    eventually_slowly("all messages have arrived", TIMEOUT, || async {
        devices.traffic().losses(0..held).0 == 0
    })
    .await;
    assert_eq!(devices.traffic().outages.len(), 0);

    cluster.ignore_gates(gate).await;
    cluster.wait_left(2).await;
    assert_eq!(devices.traffic().lost_sessions, 0);
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m24_client_that_cannot_be_moved_aborts_the_leave() {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await;
    let cluster = &brokers.cluster;
    let devices = Devices::new("device");
    let _client = devices
        .start(brokers.address(1), ["gerät".to_owned()].into_iter())
        .await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    eventually_slowly("the leave is aborted", TIMEOUT, || async {
        assert_eq!(cluster.calls("--kill_sessions"), 0);
        cluster
            .describe()
            .await
            .contains("fully undone: the step move has stalled (1 client remains")
    })
    .await;
    brokers.wait_members(2).await;
    assert!(devices.traffic().offline.is_empty());
}
