//! Tests the step `move` of a leave, without `spec.rebalance` (M24).

use std::time::Duration;

use autoscaler_core::membership::Stop;
use rstest::rstest;
use serde_json::json;
use tokio::time::Instant;

use super::clients::Clients;
use super::cluster::decisions::unread;
use super::cluster::{TestCluster, WOULD_COMMIT, in_phase};

impl TestCluster {
    /// Returns three members, the last of which has this many clients and has reached the step `move`.
    async fn moving(clients: u32) -> Self {
        let mut cluster = Self::new(3);
        cluster.clients().add(2, clients);
        cluster.until(2, in_phase(WOULD_COMMIT)).await;
        cluster
    }

    /// Runs to the end of the leave, which must not be aborted. Returns the seconds until its commit.
    async fn finish_leave(&mut self) -> u64 {
        let began = Instant::now();
        self.until(2, |current| !in_phase(WOULD_COMMIT)(current)).await;
        let seconds = began.elapsed().as_secs();
        self.until_steady(2).await;
        assert!(!self.server.done().contains(&"act Undo(0)".to_owned()));
        seconds
    }
}

#[rstest]
#[case::no_clients(0, |_: &mut Clients| (), 0, 1)]
#[case::all_can_move(320, |_: &mut Clients| (), 0, 42)]
#[case::none_reconnects(320, |it: &mut Clients| it.lost = 10, 0, 42)]
#[case::some_cannot_move(320, |it: &mut Clients| it.unmovable = 5, 5, 42)]
#[case::listing_fails(320, |it: &mut Clients| it.listed = Some(Err("timeout".to_owned())), 320, 32)]
#[tokio::test(start_paused = true)]
async fn m24_clients_move_at_the_limited_rate_and_the_commit_follows_in_any_case(
    #[case] clients: u32,
    #[case] change: fn(&mut Clients),
    #[case] remaining: u32,
    #[case] seconds: u64,
) {
    let mut cluster = TestCluster::moving(clients).await;
    change(&mut cluster.clients());
    assert_eq!(cluster.finish_leave().await, seconds);
    assert_eq!(cluster.clients().count(2), remaining);
    let times = cluster.clients().disconnects.clone();
    assert_eq!(times.len(), (clients - remaining) as usize);
    assert!(times.windows(33).all(|it| it[32] - it[0] >= Duration::from_secs(1)));
    let events = format!("{:?}", cluster.server.events());
    assert_eq!(events.contains("Warning"), remaining > 100, "{events}");
    assert_eq!(
        events.contains(&format!("goes on: {remaining} clients remain")),
        remaining > 0,
        "{events}"
    );
}

#[rstest]
#[case::old_charts(3, 150, 150, 2)]
#[case::no_clients(3, 0, 0, 1)]
#[case::time_for_few(10, 320, 0, 1)]
#[case::no_time_for_many(10, 1_500, 1_500, 2)]
#[case::advised_threshold(360, 320, 0, 0)]
#[tokio::test(start_paused = true)]
async fn m24_step_is_left_out_only_if_the_liveness_probe_would_fail_first(
    #[case] threshold: u64,
    #[case] clients: u32,
    #[case] remaining: u32,
    #[case] warnings: usize,
) {
    let mut cluster = TestCluster::new(3);
    let probe = json!({"httpGet": {"path": "/health", "port": 8888}, "failureThreshold": threshold});
    cluster.containers = json!([{"name": "vernemq", "livenessProbe": probe}]);
    cluster.clients().add(2, clients);
    // The probe does not fail while the leave waits at its gates.
    cluster.prevent_join(1);
    cluster.run_for(2, 100).await;
    cluster.join_after_next_check(1);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    assert!(cluster.finish_leave().await < 10 * (threshold - 2));
    assert_eq!(cluster.clients().count(2), remaining);
    let events = format!("{:?}", cluster.server.events());
    assert_eq!(events.matches("UnsafeLivenessProbe").count(), warnings, "{events}");
}

#[tokio::test(start_paused = true)]
async fn m24_step_that_keeps_making_progress_ends_after_half_of_the_total_time() {
    let mut cluster = TestCluster::moving(4_000).await;
    cluster.delay_checks(Duration::from_secs(19));
    cluster.run_for(2, 89).await;
    cluster.delay_checks(Duration::ZERO);
    let seconds = 89 * 20 + cluster.finish_leave().await;
    assert!((1_790..=1_800).contains(&seconds), "{seconds}");
    assert!(cluster.clients().count(2) > 0);
}

#[tokio::test(start_paused = true)]
async fn m24_unready_member_holds_a_long_step_without_aborting_or_ending_it() {
    let mut cluster = TestCluster::moving(1_000).await;
    cluster.delay_checks(Duration::from_secs(19));
    cluster.run_for(2, 20).await;
    cluster.delay_checks(Duration::ZERO);
    cluster.prevent_join(1);
    let before = cluster.disconnects();
    cluster.run_for(2, 60).await;
    assert_eq!(cluster.disconnects(), before);
    cluster.join_after_next_check(1);
    cluster.finish_leave().await;
    assert_eq!(cluster.clients().count(2), 0);
}

#[tokio::test(start_paused = true)]
async fn m24_new_leader_goes_on_at_once_and_without_a_metric() {
    let mut cluster = TestCluster::moving(320).await;
    cluster.run_for(2, 3).await;
    assert!(
        cluster.stable().contains("step move; 320 clients remain"),
        "{}",
        cluster.stable()
    );
    cluster.kill();
    // One evaluation is enough, because the rounds schedule themselves.
    for second in 0..10 {
        cluster.pass((second == 0).then(unread), &mut Vec::new()).await;
    }
    assert_eq!(cluster.disconnects(), 320);
    // The third leader finds no client, but the last ones may not have reconnected yet.
    cluster.kill();
    assert!(cluster.finish_leave().await >= 30);
}

#[tokio::test(start_paused = true)]
async fn m24_status_shows_the_remaining_clients_every_ten_seconds() {
    let mut cluster = TestCluster::moving(1_000).await;
    let before = cluster.server.statuses().len();
    cluster.run_for(2, 25).await;
    assert_eq!(cluster.server.statuses().len() - before, 3);
    assert!(cluster.stable().contains("372 clients remain"), "{}", cluster.stable());
}

#[tokio::test(start_paused = true)]
async fn m24_long_wait_at_the_gates_does_not_use_up_the_time_of_the_step() {
    let mut cluster = TestCluster::new(3);
    cluster.clients().add(2, 320);
    cluster.prevent_join(1);
    cluster.run_for(2, 3).await;
    tokio::time::advance(Duration::from_mins(59)).await;
    cluster.join_after_next_check(1);
    cluster.until_steady(2).await;
    assert_eq!(cluster.disconnects(), 320);
}

#[tokio::test(start_paused = true)]
async fn m24_returning_load_aborts_the_leave_and_reopens_the_member_within_seconds() {
    let mut cluster = TestCluster::moving(1_000).await;
    cluster.run_for(2, 3).await;
    cluster.run_for(3, 10).await;
    assert_eq!((cluster.members(), cluster.excluded()), (vec![0, 1, 2], vec![]));
    assert!(cluster.clients().count(2) > 700);
}

#[tokio::test(start_paused = true)]
async fn m24_pause_stops_the_disconnects_before_the_evaluation_that_aborts_the_leave() {
    let mut cluster = TestCluster::moving(1_000).await;
    cluster.run_for(2, 3).await;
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
    for _ in 0..3 {
        cluster.run_membership_check().await;
    }
    assert_eq!((cluster.disconnects(), cluster.excluded()), (96, vec![]));
}
