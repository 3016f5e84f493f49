//! Real brokers leave, or stay, while messages arrive for their offline sessions (M25). Prints the figures of
//! `docs/benchmarks.md`.

use autoscaler_api::conditions::reason;
use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::devices::Devices;
use super::fleet::Fleet;
use super::{Brokers, Pods, TIMEOUT};
use crate::membership::member_cluster::MemberCluster;
use crate::membership::profiles::shipped;

const REMEDY: &str = "wait until its offline sessions get fewer messages";
/// The number of connected clients, which get 50 messages a second in all.
const CONNECTED: u32 = 200;

async fn two_brokers() -> Brokers {
    Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await
}

/// Connects clients to the second broker, beside this many offline sessions, and publishes to them.
async fn connect(brokers: &Brokers, offline: u32) -> (Devices, [JoinSet<()>; 2]) {
    let devices = Devices::new("device");
    devices.traffic().endpoints = vec![brokers.address(0)];
    let ids = (0..CONNECTED).map(|number| format!("device-{number}"));
    let clients = devices.start(brokers.address(1), ids).await;
    brokers.wait_subscriptions(0, offline + CONNECTED).await;
    let publisher = devices.start_publisher(brokers.address(0), CONNECTED, 50).await;
    (devices, [clients, publisher])
}

fn estimate_in(message: &str) -> Option<f64> {
    let (_, rest) = message.split_once(" about ")?;
    rest.split_once(" messages")?.0.parse().ok()
}

/// Returns the estimated loss in the last event with this reason that has one, and otherwise zero.
async fn estimate(cluster: &MemberCluster, reason: &str) -> f64 {
    let events = cluster.env.events("broker", reason).await;
    let mut estimates = events.iter().filter_map(|event| estimate_in(event.message.as_ref()?));
    estimates.next_back().unwrap_or_default()
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_abandoned_session_does_not_hold_a_leave() {
    let brokers = two_brokers().await;
    let cluster = &brokers.cluster;
    let mut fleet = Fleet::new(&brokers, 1).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    fleet.publish_until(1.0, cluster.wait_left(2)).await;
    let (estimate, lost) = (estimate(cluster, reason::OPERATION_BEGUN).await, fleet.lost().await);
    println!(
        "one abandoned session: estimated {estimate}, lost {lost} of {}",
        fleet.sent
    );
    assert!((0.005..0.02).contains(&estimate) && lost <= 1);
    assert_eq!(cluster.warnings().await, [""; 0]);
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_clients_that_exit_when_they_are_moved_do_not_abort_the_leave() {
    let brokers = two_brokers().await;
    let cluster = &brokers.cluster;
    // Without endpoints, they never connect again.
    let devices = Devices::new("away");
    let _clients = devices.start(brokers.address(1), (0..5).map(Fleet::client)).await;
    let mut fleet = Fleet::from_sessions(&brokers, 5).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    fleet.publish_until(5.0, cluster.wait_left(2)).await;
    assert_eq!(devices.traffic().offline.len(), 5);
    fleet.received = devices.traffic().received.iter().map(u32::to_string).collect();
    let (estimate, lost) = (estimate(cluster, reason::OPERATION_ADVANCED).await, fleet.lost().await);
    println!("five clients exit: estimated {estimate}, lost {lost} of {}", fleet.sent);
    assert!((0.1..1.0).contains(&estimate) && lost <= 3);
    assert_eq!(cluster.warnings().await, [""; 0]);
}

/// The clients that wake keep the backlog from growing.
#[rstest]
#[case::steady(0.22, 60, false)]
#[case::waking(0.22, 60, true)]
#[case::busy(7.0, 420, false)]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_fleet_holds_the_leave_without_a_disconnect_until_a_quiet_hour(
    #[case] per_second: f64,
    #[case] messages: u32,
    #[case] wakes: bool,
) {
    let brokers = two_brokers().await;
    let cluster = &brokers.cluster;
    let mut fleet = Fleet::new(&brokers, 200).await;
    let (devices, _tasks) = connect(&brokers, 200).await;
    let _operator = cluster.env.operator().await;
    fleet.wakes = wakes;
    cluster.autoscale(100.0).await;
    let held = [REMEDY, "add backlog to the annotation"];
    fleet.publish_until(per_second, cluster.wait_summary(&held)).await;
    let held = cluster.env.status("broker").await.summary;
    let held = estimate_in(&held.unwrap()).unwrap();
    fleet.publish_some(per_second, messages).await;
    let last_wakes = fleet.stop_waking();
    fleet.received = fleet.publish_until(per_second, last_wakes).await;
    assert!((0.4..1.6).contains(&(held / (2.0 * per_second))), "{held}");
    assert_eq!(cluster.calls("/cluster/leave"), 0);
    assert_eq!(devices.traffic().outages.len(), 0);

    fleet.publish_until(1.0 / 60.0, cluster.wait_left(2)).await;
    let (estimate, lost) = (estimate(cluster, reason::OPERATION_BEGUN).await, fleet.lost().await);
    println!(
        "200 sessions, {per_second} a second, waking: {wakes}: held at {held}; left at {estimate}, lost {lost} of {}",
        fleet.sent
    );
    assert!(lost <= 1);
    assert_eq!(cluster.warnings().await, [reason::SHRINK_HELD]);
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_burst_that_begins_while_clients_move_is_waited_out() {
    let brokers = two_brokers().await;
    let cluster = &brokers.cluster;
    let mut fleet = Fleet::new(&brokers, 200).await;
    let (devices, _tasks) = connect(&brokers, 200).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    eventually_slowly("clients move", TIMEOUT, || async {
        !devices.traffic().outages.is_empty()
    })
    .await;
    // Up to here, only the connected clients have got messages.
    let before = estimate(cluster, reason::OPERATION_BEGUN).await;
    fleet.publish_some(20.0, 1_800).await;
    assert_eq!(cluster.calls("--kill_sessions"), 0);
    cluster.wait_left(2).await;
    let lost = fleet.lost().await;
    println!("a burst: estimated {before} before it, lost {lost} of {}", fleet.sent);
    assert_eq!(lost, 0);
    assert_eq!(cluster.warnings().await, [""; 0]);
}

/// The profile is a copy from version 0.10.0, which does not count the sessions.
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_unreadable_counter_holds_the_leave_until_the_profile_is_corrected() {
    let brokers = two_brokers().await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let mut fleet = Fleet::new(&brokers, 20).await;
    let mut profile: Value = serde_saphyr::from_str(&shipped()).unwrap();
    profile["metadata"]["name"] = json!(env.namespace);
    let backlog = &mut profile["spec"]["moveClients"]["backlog"];
    let (added, removed) = (backlog["added"].take(), backlog["removed"].take());
    *backlog = json!({"added": {"http": added["http"], "expr": "json[0].queued"}, "removed": removed});
    env.create(&profile.to_string()).await;
    let _operator = env.operator().await;
    cluster.autoscale_by(&env.namespace, 100.0).await;
    cluster.wait_held(2, "backlog", "cannot be read").await;

    let corrected = json!({"moveClients": {"backlog": {"added": added}}});
    cluster.edit_profile(corrected).await;
    fleet.publish_until(1.0 / 60.0, cluster.wait_left(2)).await;
    assert!(fleet.lost().await <= 1);
}

/// Ten leaves, each at a rate whose estimated loss is 0.09 messages.
#[rstest]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_leave_near_the_limit_loses_next_to_nothing(
    #[values(5, 20, 50, 200, 500)] sessions: u32,
    #[values(1, 2)] round: u32,
) {
    let brokers = two_brokers().await;
    let cluster = &brokers.cluster;
    let mut fleet = Fleet::new(&brokers, sessions).await;
    fleet.seed = sessions + round;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(100.0).await;
    fleet
        .publish_until(9.0 / f64::from(sessions), cluster.wait_left(2))
        .await;
    let (estimate, lost) = (estimate(cluster, reason::OPERATION_BEGUN).await, fleet.lost().await);
    println!(
        "near the limit, {sessions} sessions: estimated {estimate}, lost {lost} of {}",
        fleet.sent
    );
    assert!(estimate <= 0.1 && lost <= 2);
    assert!(cluster.env.events("broker", reason::OPERATION_ABORTED).await.is_empty());
}

/// Measures the profile's `millisecondsPerSession`, and the cost of ignoring the gate.
#[rstest]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m25_ignored_gate_costs_some_seconds_of_traffic(#[values(20, 200, 1_000, 3_000)] sessions: u32) {
    const PER_SECOND: f64 = 50.0;
    let brokers = two_brokers().await;
    let cluster = &brokers.cluster;
    let mut fleet = Fleet::new(&brokers, sessions).await;
    cluster.autoscale(100.0).await;
    cluster.ignore_gates("backlog").await;
    let _operator = cluster.env.operator().await;
    fleet.publish_until(PER_SECOND, cluster.wait_left(2)).await;
    let lost = fleet.lost().await;
    let seconds = f64::from(lost) / PER_SECOND;
    println!(
        "gate ignored, {sessions} sessions: lost {lost}, which is {seconds:.2} s of traffic, or {:.1} ms a session",
        1_000.0 * seconds / f64::from(sessions)
    );
    assert!(lost < fleet.sent / 2);
}
