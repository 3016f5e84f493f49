//! Tests the step `move` of a leave, without `spec.rebalance` (M24).

use std::time::Duration;

use autoscaler_core::membership::Stop;
use rstest::rstest;
use tokio::time::Instant;

use super::clients::Clients;
use super::cluster::decisions::unread;
use super::cluster::{TestCluster, WOULD_COMMIT, in_phase};

impl TestCluster {
    /// Returns three members, the last of which has this many clients and has reached the step `move`.
    pub(super) async fn moving(clients: u32) -> Self {
        let mut cluster = Self::new(3);
        cluster.clients().add(2, clients);
        cluster.until(2, in_phase(WOULD_COMMIT)).await;
        cluster
    }

    /// Runs to the end of the leave, which must not be aborted. Returns the seconds until its commit.
    pub(super) async fn finish_leave(&mut self) -> u64 {
        let began = Instant::now();
        self.until(2, |current| !in_phase(WOULD_COMMIT)(current)).await;
        let seconds = began.elapsed().as_secs();
        self.until_steady(2).await;
        assert!(!self.server.done().contains(&"act Undo(0)".to_owned()));
        seconds
    }
}

#[rstest]
#[case::no_clients(0, |_: &mut Clients| (), 2)]
#[case::all_can_move(320, |_: &mut Clients| (), 42)]
#[case::none_reconnects(320, |it: &mut Clients| it.lost = 10, 42)]
#[tokio::test(start_paused = true)]
async fn m24_clients_move_at_the_limited_rate_before_the_commit(
    #[case] clients: u32,
    #[case] change: fn(&mut Clients),
    #[case] seconds: u64,
) {
    let mut cluster = TestCluster::moving(clients).await;
    change(&mut cluster.clients());
    assert_eq!(cluster.finish_leave().await, seconds);
    assert_eq!(cluster.clients().count(2), 0);
    let times = cluster.clients().disconnects.clone();
    assert_eq!(times.len(), clients as usize);
    assert!(times.windows(33).all(|it| it[32] - it[0] >= Duration::from_secs(1)));
    let events = format!("{:?}", cluster.server.events());
    assert!(!events.contains("Warning") && !events.contains("goes on"), "{events}");
}

#[rstest]
#[case::some_cannot_move(|it: &mut Clients| it.unmovable = 5, 5)]
#[case::listing_fails(|it: &mut Clients| it.listed = Some(Err("timeout".to_owned())), 320)]
#[tokio::test(start_paused = true)]
async fn m24_stalled_step_aborts_the_leave_unless_its_gate_is_ignored(
    #[case] change: fn(&mut Clients),
    #[case] remaining: u32,
) {
    let mut cluster = TestCluster::moving(320).await;
    change(&mut cluster.clients());
    cluster.run_for(2, 60).await;
    assert_eq!((cluster.members(), cluster.excluded()), (vec![0, 1, 2], vec![]));
    let (reason, message) = cluster.condition("MembershipStable");
    assert_eq!(reason, "BackingOff");
    for part in [
        &format!("stalled ({remaining} clients remain"),
        "add clients to the annotation",
    ] {
        assert!(message.contains(part), "{message}");
    }

    cluster.annotate("ignore-gates", "backlog, clients");
    cluster.until_steady(2).await;
    let events = format!("{:?}", cluster.server.events());
    assert!(
        events.contains(&format!("goes on: {remaining} clients remain")),
        "{events}"
    );
}

/// With slow checks, these clients take longer than `totalSeconds`.
#[tokio::test(start_paused = true)]
async fn m24_step_goes_on_for_as_long_as_the_connections_fall() {
    let mut cluster = TestCluster::moving(7_000).await;
    cluster.delay_checks(Duration::from_secs(19));
    cluster.run_for(2, 200).await;
    assert!(cluster.clients().count(2) > 0 && cluster.stable().contains("step move"));
    cluster.delay_checks(Duration::ZERO);
    cluster.finish_leave().await;
    assert_eq!(cluster.clients().count(2), 0);
    let events = format!("{:?}", cluster.server.events());
    assert!(!events.contains("Warning"), "{events}");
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

#[rstest]
#[case::only_the_cost_of_moving(50, false)]
#[case::load_has_returned(70, true)]
#[tokio::test(start_paused = true)]
async fn m5_cpu_aborts_a_leave_only_after_the_step_has_paused_for_a_minute(#[case] seconds: u32, #[case] aborts: bool) {
    let mut cluster = TestCluster::moving(1_000).await;
    cluster.uses_resources = true;
    cluster.run_for(2, 3).await;
    let before = cluster.disconnects();
    cluster.run_for(3, seconds).await;
    assert_eq!(cluster.disconnects(), before);
    assert_eq!(cluster.server.done().contains(&"act Undo(0)".to_owned()), aborts);
    if !aborts {
        assert!(cluster.stable().contains("the last decision needs the member"));
        cluster.finish_leave().await;
    }
}
