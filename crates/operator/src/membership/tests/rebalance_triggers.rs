//! Tests the rebalances that follow a restart, an edit, an aborted leave or a new leader (M23).

use autoscaler_core::membership::{Join, Work};
use rstest::rstest;
use serde_json::json;

use super::cluster::decisions::unread;
use super::cluster::{TestCluster, in_phase};

impl TestCluster {
    /// Returns three members with 100 clients each, whose first rebalance has found nothing to do.
    async fn balanced() -> Self {
        let mut cluster = Self::with_clients(&[100; 3]);
        cluster.until_reason(3, "ClientsBalanced").await;
        assert_eq!(cluster.disconnects(), 0);
        cluster
    }

    /// Asserts that no client moves for almost three minutes, and that one rebalance then fills every member.
    async fn assert_one_rebalance(&mut self) {
        let before = self.disconnects();
        self.wait(3, 160).await;
        assert_eq!(self.disconnects(), before);
        self.until_reason(3, "Rebalancing").await;
        self.until_reason(3, "ClientsBalanced").await;
        let counts = [0, 1, 2].map(|member| self.clients().count(member));
        assert!(counts.iter().all(|count| (50..=120).contains(count)), "{counts:?}");
        self.kill();
        self.turn(3).await;
        assert_eq!(self.condition("AbleToRebalance").0, "ClientsBalanced");
    }
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn m23_one_rebalance_follows_the_last_restart_of_a_rolling_update(#[values(false, true)] has_new_leader: bool) {
    let mut cluster = TestCluster::balanced().await;
    for ordinal in [0, 2, 1] {
        cluster.wait(3, 120).await;
        cluster.restart(ordinal);
    }
    assert_eq!(cluster.disconnects(), 0);
    if has_new_leader {
        cluster.kill();
    }
    cluster.assert_one_rebalance().await;
}

#[tokio::test(start_paused = true)]
async fn m23_member_that_keeps_crashing_causes_one_rebalance_an_hour_under_any_leader() {
    let mut cluster = TestCluster::balanced().await;
    let mut has_moved = Vec::new();
    for _ in 0..5 {
        let before = cluster.disconnects();
        cluster.restart(1);
        cluster.kill();
        cluster.wait(3, 900).await;
        has_moved.push(cluster.disconnects() > before);
    }
    assert_eq!(has_moved, [true, false, false, false, true]);
}

#[tokio::test(start_paused = true)]
async fn m23_scale_up_moves_clients_within_the_hour_after_a_restart() {
    let mut cluster = TestCluster::balanced().await;
    cluster.restart(1);
    cluster.assert_one_rebalance().await;
    cluster.until_reason(4, "Rebalancing").await;
}

#[tokio::test(start_paused = true)]
async fn m23_one_rebalance_follows_when_the_field_is_added() {
    let mut cluster = TestCluster::balanced().await;
    cluster.edit_spec("rebalance", json!(null));
    cluster.clients().evict(2);
    cluster.turn(3).await;
    assert_eq!(cluster.object()["status"]["rebalance"], json!(null));
    cluster.edit_spec("rebalance", json!({}));
    cluster.assert_one_rebalance().await;
}

#[tokio::test(start_paused = true)]
async fn m23_one_rebalance_follows_an_aborted_leave() {
    let mut cluster = TestCluster::balanced().await;
    cluster.run_for(2, 15).await;
    assert_eq!(cluster.clients().count(2), 0);
    cluster.until_steady(3).await;
    cluster.kill();
    cluster.assert_one_rebalance().await;
}

#[tokio::test(start_paused = true)]
async fn m23_new_leader_finishes_an_interrupted_rebalance() {
    let mut cluster = TestCluster::rebalancing().await;
    cluster.kill();
    cluster.assert_one_rebalance().await;
}

#[tokio::test(start_paused = true)]
async fn m23_rebalance_that_has_stopped_is_not_repeated() {
    let mut cluster = TestCluster::with_clients(&[300, 0, 0]);
    cluster.clients().sticky = 10;
    cluster.until_reason(3, "RebalanceStopped").await;
    cluster.kill();
    cluster.wait(3, 600).await;
    assert_eq!(cluster.disconnects(), 100);
}

#[tokio::test(start_paused = true)]
async fn m23_restart_that_moves_no_client_does_not_delay_the_next_rebalance() {
    let mut cluster = TestCluster::balanced().await;
    cluster.restart(0);
    cluster.until_reason(3, "Rebalancing").await;
    cluster.until_reason(3, "ClientsBalanced").await;
    cluster.restart(1);
    cluster.assert_one_rebalance().await;
}

#[tokio::test(start_paused = true)]
async fn m23_restart_moves_clients_while_a_scale_up_still_waits_for_a_usable_metric() {
    let mut cluster = TestCluster::with_clients(&[100, 100]);
    cluster.until(3, in_phase(Work::Join(Join::Settling))).await;
    for second in 0..500 {
        if second == 250 {
            assert_eq!(cluster.disconnects(), 0);
            cluster.restart(1);
        }
        cluster.pass(Some(unread()), &mut Vec::new()).await;
    }
    assert_eq!(cluster.condition("AbleToRebalance").0, "ClientsBalanced");
}
