//! Tests when a rebalance follows a scale-up, how fast it moves clients, and why it stops (M23).

use std::sync::MutexGuard;
use std::time::Duration;

use autoscaler_core::membership::{Join, Stop, Work};
use rstest::rstest;
use serde_json::json;

use super::clients::Clients;
use super::cluster::decisions::{load, unread};
use super::cluster::{TestCluster, in_phase};
use crate::api_server::scripted::stateful_set;

impl TestCluster {
    /// Creates a cluster with `spec.rebalance`, whose members have these numbers of clients.
    pub(super) fn with_clients(counts: &[u32]) -> Self {
        let mut cluster = Self::new(counts.len().try_into().unwrap());
        cluster.edit_spec("rebalance", json!({}));
        cluster.take_over();
        for (member, count) in (0..).zip(counts) {
            cluster.clients().add(member, *count);
        }
        cluster
    }

    /// Returns a cluster that has scaled from 1 to 3, and has begun to move its 300 clients.
    pub(super) async fn rebalancing() -> Self {
        let mut cluster = Self::with_clients(&[300]);
        cluster.until_steady(3).await;
        assert_eq!(cluster.condition("AbleToRebalance").0, "Rebalancing");
        cluster
    }

    pub(super) fn clients(&self) -> MutexGuard<'_, Clients> {
        self.brokers.clients.lock().unwrap()
    }

    pub(super) fn disconnects(&self) -> usize {
        self.clients().disconnects.len()
    }

    /// Simulates a second during an operation or a rebalance, and otherwise the 15 seconds until the next evaluation.
    async fn next_turn(&mut self, desired: u32) {
        if self.autoscaler.membership.checks.due.is_none() {
            tokio::time::advance(Duration::from_secs(14)).await;
        }
        self.turn(desired).await;
    }

    pub(super) async fn wait(&mut self, desired: u32, seconds: u64) {
        let began = tokio::time::Instant::now();
        while began.elapsed().as_secs() < seconds {
            self.next_turn(desired).await;
        }
    }

    /// Runs until the condition has this reason, and returns its message.
    pub(super) async fn until_reason(&mut self, desired: u32, expected: &str) -> String {
        for _ in 0..900 {
            self.next_turn(desired).await;
            let (reason, message) = self.condition("AbleToRebalance");
            if reason == expected {
                return message;
            }
        }
        panic!("{:?}", self.condition("AbleToRebalance"));
    }
}

#[rstest]
#[case::one_to_three(&[300], 3, 1, 120)]
#[case::clients_that_reconnect_slowly(&[300], 3, 45, 120)]
#[case::two_to_three(&[600, 600], 3, 1, 480)]
#[case::few_clients(&[4], 2, 1, 3)]
#[case::clients_with_a_back_off_of_a_minute(&[300], 3, 65, 120)]
#[case::no_clients(&[0], 2, 1, 0)]
#[tokio::test(start_paused = true)]
async fn m23_clients_move_once_at_the_limited_rate_until_the_fullest_member_is_near_the_mean(
    #[case] counts: &[u32],
    #[case] members: u32,
    #[case] reconnect_seconds: u64,
    #[case] fullest: u32,
) {
    let mut cluster = TestCluster::with_clients(counts);
    cluster.clients().reconnect_after = Duration::from_secs(reconnect_seconds);
    cluster.until_reason(members, "Rebalancing").await;
    assert_eq!((cluster.replicas(), cluster.disconnects()), (members, 0));
    cluster.until_reason(members, "ClientsBalanced").await;
    assert_eq!(
        (0..members).map(|member| cluster.clients().count(member)).max(),
        Some(fullest)
    );
    let times = cluster.clients().disconnects.clone();
    assert!(times.windows(11).all(|it| it[10] - it[0] >= Duration::from_secs(1)));

    cluster.clients().add(0, 1000);
    cluster.take_over();
    cluster.wait(members, 400).await;
    assert_eq!(cluster.condition("AbleToRebalance").0, "ClientsBalanced");
    assert_eq!(cluster.disconnects(), times.len());
}

#[rstest]
#[case::session_affinity(|it: &mut Clients| it.sticky = 10, 100, "session affinity")]
#[case::no_reconnect(|it: &mut Clients| it.reconnect_after = Duration::from_hours(9), 100, "clients reconnect")]
#[case::uneven_load_balancer(|it: &mut Clients| it.sticky = 7, 450, "budget")]
#[case::only_unsafe_ids(|it: &mut Clients| it.listed = Some(Ok(Vec::new())), 0, "web-0 lists no client")]
#[case::failing_request(|it: &mut Clients| it.listed = Some(Err("HTTP 500".to_owned())), 0, "HTTP 500")]
#[tokio::test(start_paused = true)]
async fn m23_rebalance_that_cannot_succeed_stops_and_says_why(
    #[case] change: fn(&mut Clients),
    #[case] disconnects: usize,
    #[case] cause: &str,
) {
    let mut cluster = TestCluster::with_clients(&[300]);
    change(&mut cluster.clients());
    let message = cluster.until_reason(3, "RebalanceStopped").await;
    assert!(message.contains(cause), "{message}");
    assert_eq!(cluster.disconnects(), disconnects);
}

#[rstest]
#[case::healthy(0, "ClientsBalanced", 300)]
#[case::session_affinity(10, "RebalanceStopped", 120)]
#[tokio::test(start_paused = true)]
async fn m23_newly_arriving_clients_do_not_count_as_moved(
    #[case] sticky: usize,
    #[case] reason: &str,
    #[case] most: usize,
) {
    let mut cluster = TestCluster::with_clients(&[300]);
    cluster.clients().sticky = sticky;
    cluster.clients().reconnect_after = Duration::from_secs(2);
    cluster.until_reason(3, "Rebalancing").await;
    for _ in 0..130 {
        (0..3).for_each(|member| cluster.clients().add(member, 2));
        cluster.turn(3).await;
    }
    assert_eq!(cluster.condition("AbleToRebalance").0, reason);
    assert!(cluster.disconnects() <= most, "{}", cluster.disconnects());
}

#[rstest]
#[case::a_few(1, "ClientsBalanced")]
#[case::many(9, "RebalanceStopped")]
#[tokio::test(start_paused = true)]
async fn m23_rebalance_does_not_succeed_by_losing_clients(#[case] rounds: u32, #[case] reason: &str) {
    let mut cluster = TestCluster::rebalancing().await;
    cluster.clients().reconnect_after = Duration::from_hours(9);
    for _ in 0..rounds {
        cluster.turn(3).await;
    }
    cluster.clients().reconnect_after = Duration::ZERO;
    cluster.until_reason(3, reason).await;
}

#[rstest]
#[case::sixth(5, 42)]
#[case::ninth(8, 45)]
#[tokio::test(start_paused = true)]
async fn m23_one_member_that_joins_many_gets_half_of_the_mean(#[case] members: u32, #[case] half: u32) {
    let mut cluster = TestCluster::with_clients(&vec![100; members as usize]);
    cluster.clients().reconnect_after = Duration::from_secs(3);
    cluster.until_reason(members + 1, "ClientsBalanced").await;
    let count = cluster.clients().count(members);
    assert!((half..half + 3).contains(&count), "{count}");
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn m23_rebalance_stops_with_100_clients_offline_if_half_of_them_do_not_reconnect(#[values(10, 32)] rate: u32) {
    let mut cluster = TestCluster::with_clients(&[1000]);
    cluster.edit_spec("rebalance", json!({"clientsPerSecond": rate}));
    cluster.clients().lost = 5;
    let message = cluster.until_reason(3, "RebalanceStopped").await;
    assert_eq!((0..3).map(|member| cluster.clients().count(member)).sum::<u32>(), 900);
    assert!(message.contains("fallen by 100"), "{message}");
    assert!(
        message.contains(&format!("after {} disconnects", cluster.disconnects())),
        "{message}"
    );
}

#[tokio::test(start_paused = true)]
async fn m23_status_shows_new_counts_once_a_minute() {
    let mut cluster = TestCluster::with_clients(&[2000]);
    cluster.report_early().await;
    cluster.until_reason(3, "Rebalancing").await;
    let before = cluster.server.statuses().len();
    cluster.run_for(3, 130).await;
    assert_eq!(cluster.server.statuses().len() - before, 3);
    let (_, message) = cluster.condition("AbleToRebalance");
    assert!(message.contains("were 2000, 0, 0, and are 1200, 400, 400"), "{message}");
    assert!(
        cluster.object()["status"]["summary"]
            .as_str()
            .unwrap()
            .ends_with(&message)
    );
}

#[rstest]
#[case::all_reconnect(0, "ClientsBalanced")]
#[case::half_reconnect(5, "RebalanceStopped")]
#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-extended"]
async fn m23_clients_that_log_off_by_themselves_do_not_count_as_lost(#[case] lost: usize, #[case] reason: &str) {
    let mut cluster = TestCluster::with_clients(&[2000, 2000]);
    cluster.clients().lost = lost;
    cluster.until_reason(3, "Rebalancing").await;
    for _ in 0..600 {
        for member in [0, 0, 1, 1] {
            cluster.clients().log_off(member);
        }
        cluster.turn(3).await;
        if cluster.condition("AbleToRebalance").0 != "Rebalancing" {
            break;
        }
    }
    assert_eq!(cluster.condition("AbleToRebalance").0, reason);
}

fn roll_out(cluster: &mut TestCluster) {
    let mut target = cluster.server.found(&stateful_set("web")).unwrap();
    target["metadata"]["generation"] = json!(2);
    cluster.server.serve(&stateful_set("web"), target);
}

#[rstest]
#[case::unready_pod(|it: &mut TestCluster| it.prevent_join(1), 3, "RebalanceStopped", "not Ready")]
#[case::rollout(roll_out, 3, "RebalanceStopped", "rollout")]
#[case::scaled_to_zero(|it: &mut TestCluster| it.scale_by_hand(0), 3, "RebalanceStopped", "spec.replicas 0")]
#[case::scaled_by_hand(|it: &mut TestCluster| it.scale_by_hand(4), 4, "RebalanceStopped", "another writer")]
#[case::new_leader(TestCluster::kill, 3, "RebalancePending", "steady")]
#[case::leave(|_: &mut TestCluster| (), 2, "WaitingForScaleUp", "")]
#[case::field_removed(|it: &mut TestCluster| it.edit_spec("rebalance", json!(null)), 3, "", "")]
#[tokio::test(start_paused = true)]
async fn m23_no_client_is_disconnected_after_a_disturbance(
    #[case] disturb: fn(&mut TestCluster),
    #[case] desired: u32,
    #[case] reason: &str,
    #[case] cause: &str,
) {
    let mut cluster = TestCluster::rebalancing().await;
    let before = cluster.disconnects();
    disturb(&mut cluster);
    let message = cluster.until_reason(desired, reason).await;
    assert!(message.contains(cause), "{message}");
    assert_eq!(cluster.disconnects(), before);
}

#[tokio::test(start_paused = true)]
async fn m23_rebalance_goes_on_after_a_short_disturbance() {
    let mut cluster = TestCluster::rebalancing().await;
    cluster.prevent_join(1);
    cluster.until_steady(3).await;
    cluster.join_after_next_check(1);
    cluster.until_reason(3, "ClientsBalanced").await;
}

#[tokio::test(start_paused = true)]
async fn m23_pause_stops_the_disconnects_without_waiting_for_an_evaluation() {
    let mut cluster = TestCluster::rebalancing().await;
    let before = cluster.disconnects();
    cluster.annotate("paused-until", "2999-01-01T00:00:00Z");
    cluster.run_membership_check().await;
    let membership = &mut cluster.autoscaler.membership;
    membership.evaluation.intent = Some(
        membership
            .evaluation
            .intent
            .as_ref()
            .unwrap()
            .clone()
            .stopped_by(Stop::NotActive),
    );
    cluster.run_membership_check().await;
    assert_eq!(cluster.condition("AbleToRebalance").0, "RebalanceStopped");
    assert_eq!(cluster.disconnects(), before);
}

/// The stabilization window keeps the second member in the meantime.
#[rstest]
#[tokio::test(start_paused = true)]
async fn m23_clients_move_only_once_the_load_needs_the_new_member(
    #[values(load(1.0), unread())] meanwhile: autoscaler_core::Reading,
) {
    let mut cluster = TestCluster::with_clients(&[100]);
    while !in_phase(Work::Join(Join::Settling))(&cluster.autoscaler.membership.current) {
        cluster.pass(Some(load(2.0)), &mut Vec::new()).await;
    }
    for _ in 0..90 {
        cluster.pass(Some(meanwhile.clone()), &mut Vec::new()).await;
    }
    assert_eq!((cluster.replicas(), cluster.disconnects()), (2, 0));
    // One evaluation is enough, because the rounds schedule themselves.
    for second in 0..30 {
        cluster.pass((second == 0).then(|| load(2.0)), &mut Vec::new()).await;
    }
    assert_eq!(cluster.condition("AbleToRebalance").0, "ClientsBalanced");
}

#[tokio::test(start_paused = true)]
async fn m23_scale_up_to_the_minimum_moves_clients_without_a_metric() {
    let mut cluster = TestCluster::with_clients(&[100]);
    cluster.edit_spec("minReplicas", json!(2));
    cluster.take_over();
    for _ in 0..90 {
        cluster.pass(Some(unread()), &mut Vec::new()).await;
    }
    assert_eq!((cluster.replicas(), cluster.clients().count(0)), (2, 60));
}

#[tokio::test(start_paused = true)]
async fn m23_no_client_moves_without_the_field_or_without_requests_in_the_profile() {
    let mut cluster = TestCluster::new(1);
    cluster.clients().add(0, 300);
    cluster.until_steady(2).await;
    assert_eq!(cluster.condition("AbleToRebalance").0, "");
    cluster.edit_spec("membership", json!({"profileName": "listing"}));
    cluster.edit_spec("rebalance", json!({}));
    cluster.turn(2).await;
    assert_eq!(cluster.condition("AbleToRebalance").0, "RebalanceNotSupported");
    cluster.until_steady(3).await;
    assert_eq!(cluster.disconnects(), 0);
}
