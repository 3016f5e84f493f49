//! Tests the gate `backlog`, which decides a leave by its estimated loss (M25).

use rstest::rstest;
use serde_json::Value;

use super::cluster::{TestCluster, WOULD_COMMIT, in_phase};

/// The seconds for which the operator measures before a leave.
const MEASURING: u32 = 180;

impl TestCluster {
    /// Returns three members, the last of which has 64 clients and this many offline sessions.
    fn with_offline_sessions(sessions: u32) -> Self {
        let cluster = Self::with_all_gates(64);
        cluster.brokers.set_offline_sessions(sessions);
        cluster
    }

    /// Simulates up to `seconds` in which 2 members are desired, and the offline sessions get messages at an even pace.
    /// Returns the second in which the member has left, if it has.
    async fn queue_for(&mut self, seconds: u32, per_hundred_seconds: u32) -> Option<u32> {
        for second in 0..seconds {
            let total = |second| second * per_hundred_seconds / 100;
            self.brokers.queue_messages(total(second + 1) - total(second));
            self.turn(2).await;
            if self.members() == [0, 1] {
                return Some(second);
            }
        }
        None
    }

    fn events(&self) -> String {
        format!("{:?}", self.server.events())
    }
}

#[rstest]
#[case::one_abandoned_session(1, 100, "about 0.01 messages (1 a second to 1 offline session")]
#[case::quiet_hour(200, 4, "a second to 200 offline sessions, during a commit of 2 s")]
#[tokio::test(start_paused = true)]
async fn m25_small_loss_lets_the_member_leave(#[case] sessions: u32, #[case] rate: u32, #[case] estimate: &str) {
    let mut cluster = TestCluster::with_offline_sessions(sessions);
    let left = cluster.queue_for(600, rate).await.unwrap();
    assert!((MEASURING..MEASURING + 70).contains(&left), "{left}");
    let events = cluster.events();
    assert!(events.contains(estimate) && !events.contains("Warning"), "{events}");
}

#[rstest]
#[case::just_above_the_limit(200, 6, "about 0.1")]
#[case::steady_fleet(200, 22, "about 0.4")]
#[case::busy_fleet(200, 700, "about 14 messages")]
#[case::large_fleet(2_000, 2, "a second to 2000 offline sessions")]
#[tokio::test(start_paused = true)]
async fn m25_large_loss_holds_the_leave_before_any_client_moves(
    #[case] sessions: u32,
    #[case] rate: u32,
    #[case] estimate: &str,
) {
    let mut cluster = TestCluster::with_offline_sessions(sessions);
    cluster.queue_for(MEASURING + 20, rate).await;
    let writes = cluster.server.statuses().len();
    cluster.queue_for(MEASURING, rate).await;
    cluster.assert_held("backlog", estimate);
    assert_eq!(cluster.server.statuses().len(), writes);

    // A new leader measures before it begins a leave.
    cluster.kill();
    cluster.queue_for(MEASURING + 20, rate).await;
    assert!(!cluster.autoscaler.membership.current.is_busy());
    assert_eq!(cluster.disconnects(), 0);
    let window = MEASURING.max(sessions * 3 / 10);
    assert!(cluster.queue_for(window + 70, 0).await.is_some());
}

/// One message in 200 seconds would lose 0.15 in a commit of 30 seconds.
#[tokio::test(start_paused = true)]
async fn m25_pause_between_rare_messages_does_not_let_a_large_fleet_leave() {
    let mut cluster = TestCluster::with_offline_sessions(3_000);
    for _ in 0..6 {
        cluster.brokers.queue_messages(1);
        cluster.run_for(2, 200).await;
    }
    assert_eq!((cluster.members(), cluster.disconnects()), (vec![0, 1, 2], 0));
    assert_eq!(cluster.condition("MembershipStable").0, "ShrinkHeld");
}

#[tokio::test(start_paused = true)]
async fn m25_ignored_gate_lets_the_member_leave_and_reports_the_loss() {
    let mut cluster = TestCluster::with_offline_sessions(200);
    cluster.annotate("ignore-gates", "backlog");
    assert!(cluster.queue_for(60, 700).await.is_some());
    let events = cluster.events();
    assert!(events.contains("the estimated loss is about 14 messages"), "{events}");
}

#[rstest]
#[case::no_offline_session(0, 1)]
#[case::idle_offline_sessions(200, MEASURING + 1)]
#[tokio::test(start_paused = true)]
async fn m25_measurement_delays_a_leave_without_a_warning(#[case] sessions: u32, #[case] seconds: u32) {
    let mut cluster = TestCluster::with_offline_sessions(sessions);
    cluster.run_for(2, 1).await;
    // The checks schedule themselves.
    for _ in 0..seconds + 5 {
        cluster.live().await;
    }
    assert!(cluster.autoscaler.membership.current.is_busy());
    cluster.until_steady(2).await;
    cluster.until_steady(1).await;
    assert!(!cluster.events().contains("Warning"), "{}", cluster.events());
}

/// The profile's `waitSeconds` is 30, and its `stallSeconds` 300.
#[rstest]
#[case::within_the_limit(5, 100, Some(30))]
#[case::above_the_limit(5, 500, Some(330))]
#[case::far_above_the_limit(64, 500, None)]
#[tokio::test(start_paused = true)]
async fn m25_moved_clients_that_stay_offline_abort_the_leave_only_far_above_the_limit(
    #[case] sessions: u32,
    #[case] rate: u32,
    #[case] commit: Option<u32>,
) {
    let mut cluster = TestCluster::with_offline_sessions(0);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.brokers.set_offline_sessions(sessions);
    let left = cluster.queue_for(400, rate).await;
    if let Some(commit) = commit {
        assert!((commit..commit + 10).contains(&left.unwrap()), "{left:?}");
        assert!(!cluster.events().contains("Warning"), "{}", cluster.events());
    } else {
        let (reason, message) = cluster.condition("MembershipStable");
        assert_eq!((left, &*reason, cluster.excluded()), (None, "BackingOff", vec![]));
        assert!(message.contains("to 64 offline sessions"), "{message}");
    }
}

#[rstest]
#[case::same_leader(false)]
#[case::new_leader(true)]
#[tokio::test(start_paused = true)]
async fn m25_burst_before_the_commit_is_waited_out(#[case] is_killed: bool) {
    let mut cluster = TestCluster::with_offline_sessions(200);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.run_for(2, 29).await;
    if is_killed {
        cluster.kill();
    }
    assert_eq!(cluster.queue_for(200, 2_000).await, None);
    assert!(cluster.stable().contains("would lose about"), "{}", cluster.stable());
    assert!((29..35).contains(&cluster.finish_leave().await));
}

#[tokio::test(start_paused = true)]
async fn m5_returning_load_aborts_a_leave_that_waits_out_a_burst() {
    let mut cluster = TestCluster::with_offline_sessions(200);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.queue_for(60, 2_000).await;
    cluster.run_for(3, 10).await;
    assert_eq!((cluster.members(), cluster.excluded()), (vec![0, 1, 2], vec![]));
}

#[tokio::test(start_paused = true)]
async fn m25_backlog_that_stays_unreadable_blocks_a_scale_down() {
    let mut cluster = TestCluster::with_offline_sessions(0);
    cluster.brokers.hide_backlog(true);
    cluster.run_for(2, 5).await;
    assert_eq!(cluster.condition("MembershipStable").0, "Stable");
    cluster.run_for(2, 15).await;
    cluster.assert_held("backlog", "cannot be read");
    cluster.brokers.hide_backlog(false);
    cluster.until_steady(2).await;
}

#[tokio::test(start_paused = true)]
async fn m25_backlog_that_becomes_unreadable_before_the_commit_aborts_the_leave() {
    let mut cluster = TestCluster::with_offline_sessions(0);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.brokers.hide_backlog(true);
    assert_eq!(cluster.queue_for(400, 0).await, None);
    assert_eq!(cluster.condition("MembershipStable").0, "BackingOff");
}

#[tokio::test(start_paused = true)]
async fn m25_missing_sample_does_not_interrupt_a_hold() {
    let mut cluster = TestCluster::with_offline_sessions(200);
    for is_hidden in [false, true, false] {
        cluster.brokers.hide_backlog(is_hidden);
        cluster.queue_for(if is_hidden { 3 } else { 200 }, 700).await;
        cluster.assert_held("backlog", "would lose about");
    }
}

/// Version 0.10.0 stored profiles without these fields, and a custom profile may lack them.
#[rstest]
#[case::silence(0, true)]
#[case::some_messages(22, false)]
#[case::many_messages(700, false)]
#[tokio::test(start_paused = true)]
async fn m25_profile_without_sessions_assumes_a_commit_of_three_seconds(#[case] rate: u32, #[case] leaves: bool) {
    let mut cluster = TestCluster::with_offline_sessions(0);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    cluster.server.edit("web", |object| {
        let stored = &mut object["status"]["operation"]["profile"];
        let mut profile: Value = serde_json::from_str(stored.as_str().unwrap()).unwrap();
        let backlog = profile["moveClients"]["backlog"].as_object_mut().unwrap();
        backlog.remove("sessions").unwrap();
        backlog.remove("millisecondsPerSession").unwrap();
        *stored = profile.to_string().into();
    });
    cluster.take_over();
    assert_eq!(cluster.queue_for(500, rate).await.is_some(), leaves);
    let events = cluster.events();
    assert_eq!(events.contains("OperationAborted"), !leaves, "{events}");
    assert_eq!(events.contains("assumed to take 3 s"), rate > 0, "{events}");
}
