//! Tests changes that occur between a membership check and the resulting step, and changes that the watch has not
//! delivered yet (M2, M3, M8, M13, M14a).

use autoscaler_core::membership::{Join, Leave, Operation, Work};
use rstest::rstest;
use serde_json::json;

use super::cluster::{HAS_LEFT, TestCluster, WOULD_COMMIT, in_phase, is_sent};
use crate::membership::state::CurrentOperation;

/// If the scale write checked only the replica count, it would remove the new member without a drain.
#[tokio::test(start_paused = true)]
async fn m8_pod_that_joins_just_after_the_check_is_drained_before_its_removal() {
    let mut cluster = TestCluster::new(3);
    cluster.prevent_join(3);
    cluster.until(4, in_phase(Work::Join(Join::Patched))).await;
    cluster.turn(4).await;
    cluster.until(3, in_phase(Work::Join(Join::Withdrawing))).await;
    cluster.join_after_next_check(3);
    cluster.until_steady(3).await;
    let done = cluster.server.done();
    let at = |wanted: &str| done.iter().position(|line| line == wanted);
    assert!(
        at("act Drain(1)") < at("scale 4 > 3") && at("act Drain(1)").is_some(),
        "{done:#?}"
    );
}

#[rstest]
#[case::without_a_node(None, 0..30)]
#[case::with_a_node(Some("node"), 300..330)]
#[tokio::test(start_paused = true)]
async fn m8_pod_that_never_joins_is_removed_without_a_drain(
    #[case] node: Option<&'static str>,
    #[case] seconds: std::ops::Range<u64>,
) {
    let mut cluster = TestCluster::new(3);
    cluster.node = node;
    cluster.prevent_join(3);
    cluster.until(4, in_phase(Work::Join(Join::Patched))).await;
    let began = tokio::time::Instant::now();
    cluster.turn(4).await;
    cluster.until_steady(3).await;
    assert!(seconds.contains(&began.elapsed().as_secs()), "{:?}", began.elapsed());
    let done = cluster.server.done();
    assert!(
        done.contains(&"scale 4 > 3".to_owned()) && !done.iter().any(|line| line.starts_with("act ")),
        "{done:#?}"
    );
}

/// The finalizer is briefly removed between two leaves, but a lagging watch still shows it.
#[tokio::test(start_paused = true)]
async fn m13_second_leave_adds_the_finalizer_despite_a_stale_watch() {
    let mut cluster = TestCluster::new(4);
    cluster.until(2, is_sent).await;
    cluster.turn(2).await;
    assert!(cluster.autoscaler.snapshot.has_finalizer);
    cluster.pause_watch();
    let first = cluster
        .autoscaler
        .membership
        .current
        .get()
        .map(|operation| operation.id.clone());
    let is_second = |operation: &Operation| Some(&operation.id) != first.as_ref() && operation.sent.is_some();
    cluster
        .until(
            2,
            |current| matches!(current, CurrentOperation::Operation(operation) if is_second(operation)),
        )
        .await;
    let done = cluster.server.done();
    let last = |start: &str| done.iter().rposition(|line| line.starts_with(start)).unwrap();
    assert!(
        cluster.autoscaler.snapshot.has_finalizer,
        "the stale snapshot still shows the finalizer"
    );
    assert!(last("finalizers [\"") > last("finalizers []"), "{done:#?}");
    assert!(last("act Drain(0)") > last("finalizers [\""), "{done:#?}");
}

/// The `abort` annotation takes effect when the API server accepts it, not when the watch delivers it.
#[tokio::test(start_paused = true)]
async fn m14a_abort_annotation_prevents_the_commit_even_if_the_watch_lags() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    let id = cluster.autoscaler.membership.current.get().unwrap().id.clone();
    cluster.pause_watch();
    cluster.annotate("abort", &id);
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    let is_begun = |cluster: &TestCluster| cluster.server.done().contains(&"act Drain(1)".to_owned());
    assert!(!is_begun(&cluster), "{:#?}", cluster.server.done());
    cluster.resume_watch();
    cluster
        .until(2, |current| matches!(current, CurrentOperation::Nothing))
        .await;
    assert_eq!((is_begun(&cluster), cluster.members()), (false, vec![0, 1, 2]));
}

/// The pod must be removed quickly, because a member that has left is restarted within a minute and then serves clients
/// outside the cluster.
#[tokio::test(start_paused = true)]
async fn m2_one_throttled_status_write_delays_removing_a_drained_pod_only_briefly() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(HAS_LEFT)).await;
    cluster.server.reject_writes("/status", 429);
    cluster.turn(2).await;
    assert_eq!(cluster.replicas(), 3);
    cluster.server.cut(None);
    for _ in 0..3 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.replicas(), 2, "{:#?}", cluster.server.done());
}

/// The watch has delivered the edit that pauses the autoscaler, so the last decision is obsolete even before the next
/// evaluation.
#[rstest]
#[tokio::test(start_paused = true)]
async fn m9_pausing_prevents_the_commit_without_waiting_for_an_evaluation(#[values(false, true)] by_annotation: bool) {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    if by_annotation {
        cluster.annotate("paused-until", "2999-01-01T00:00:00Z");
    } else {
        cluster.edit_spec("mode", json!("Paused"));
    }
    for _ in 0..5 {
        cluster.run_membership_check().await;
    }
    assert!(
        !cluster.server.done().contains(&"act Drain(1)".to_owned()),
        "{:#?}",
        cluster.server.done()
    );
}

/// During an operation, a cooldown or an unreadable metric led to a decision to keep 3 replicas. That decision must not
/// scale the cluster back to 3 after the operation.
#[rstest]
#[case::scale_up(4, Work::Join(Join::Patched))]
#[case::scale_down(2, Work::Leave(Leave::Drained { committed: true }))]
#[tokio::test(start_paused = true)]
async fn m20_decision_to_keep_an_earlier_replica_count_begins_no_operation(#[case] wanted: u32, #[case] work: Work) {
    let mut cluster = TestCluster::new(3);
    cluster.until(wanted, in_phase(work)).await;
    cluster.decide_at(3, 3);
    for _ in 0..600 {
        cluster.run_membership_check().await;
    }
    assert_eq!(cluster.replicas(), wanted, "{:#?}", cluster.server.done());
}
