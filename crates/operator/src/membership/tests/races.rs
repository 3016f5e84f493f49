//! What changes between a look and what follows from it, and what a watch has not told yet (M2, M3, M8, M13, M14a).

use autoscaler_core::membership::{Join, Operation, Work};
use rstest::rstest;
use serde_json::json;

use super::cluster::{HAS_LEFT, TestCluster, WOULD_COMMIT, is_sent, works_at};
use crate::autoscaler::membership::CurrentOperation;

/// A patch that tests the count alone would remove it undrained.
#[tokio::test(start_paused = true)]
async fn m8_a_pod_that_joins_after_the_look_is_not_withdrawn() {
    let mut cluster = TestCluster::new(3);
    cluster.lose(3);
    cluster.until(4, works_at(Work::Join(Join::Patched))).await;
    cluster.turn(4).await;
    cluster.until(3, works_at(Work::Join(Join::Withdrawing))).await;
    cluster.find_after_the_next_look(3);
    cluster.until_rest(3).await;
    let done = cluster.server.done();
    let at = |wanted: &str| done.iter().position(|line| line == wanted);
    assert!(
        at("act Drain(1)") < at("scale 4 > 3") && at("act Drain(1)").is_some(),
        "{done:#?}"
    );
}

#[tokio::test(start_paused = true)]
async fn m8_a_pod_that_never_joins_is_withdrawn() {
    let mut cluster = TestCluster::new(3);
    cluster.lose(3);
    cluster.until(4, works_at(Work::Join(Join::Patched))).await;
    cluster.turn(4).await;
    cluster.until_rest(3).await;
    let done = cluster.server.done();
    assert!(
        done.contains(&"scale 4 > 3".to_owned()) && !done.iter().any(|line| line.starts_with("act ")),
        "{done:#?}"
    );
}

/// Between two members of one goal the finalizer is off for a moment, and a watch that is slow still shows it.
#[tokio::test(start_paused = true)]
async fn m13_the_second_of_two_members_is_not_begun_on_the_finalizer_of_the_first() {
    let mut cluster = TestCluster::new(4);
    cluster.until(2, is_sent).await;
    cluster.turn(2).await;
    assert!(cluster.autoscaler.snapshot.has_finalizer);
    cluster.silence_the_watch();
    let first = cluster
        .autoscaler
        .membership
        .operation()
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
    assert!(cluster.autoscaler.snapshot.has_finalizer, "the watch has told");
    assert!(last("finalizers [\"") > last("finalizers []"), "{done:#?}");
    assert!(last("act Drain(0)") > last("finalizers [\""), "{done:#?}");
}

/// What the API server has accepted counts from then on, and not from when a watch tells of it.
#[tokio::test(start_paused = true)]
async fn m14a_an_abort_that_no_watch_has_told_yet_is_not_overridden() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(WOULD_COMMIT)).await;
    let id = cluster.autoscaler.membership.operation().unwrap().id.clone();
    cluster.silence_the_watch();
    cluster.annotate("abort", &id);
    for _ in 0..20 {
        cluster.turn(2).await;
    }
    let is_begun = |cluster: &TestCluster| cluster.server.done().contains(&"act Drain(1)".to_owned());
    assert!(!is_begun(&cluster), "{:#?}", cluster.server.done());
    cluster.hear_the_watch();
    cluster
        .until(2, |current| matches!(current, CurrentOperation::Nothing))
        .await;
    assert_eq!((is_begun(&cluster), cluster.members()), (false, vec![0, 1, 2]));
}

/// Whoever has left is started again within a minute, and serves alone.
#[tokio::test(start_paused = true)]
async fn m2_an_api_server_that_is_too_busy_once_keeps_nobody_who_has_left() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(HAS_LEFT)).await;
    cluster.server.refuse_writes("/status", 429);
    cluster.turn(2).await;
    assert_eq!(cluster.replicas(), 3);
    cluster.server.cut(None);
    for _ in 0..3 {
        cluster.turn(2).await;
    }
    assert_eq!(cluster.replicas(), 2, "{:#?}", cluster.server.done());
}

/// The watch has told of it, and the next evaluation is still to come: what the last one wished for is wanted no more.
#[tokio::test(start_paused = true)]
async fn m9_a_pause_counts_before_the_next_evaluation() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(WOULD_COMMIT)).await;
    cluster.server.edit("web", |object| {
        object["spec"]["mode"] = json!("Paused");
        object["metadata"]["generation"] = json!(2);
    });
    for _ in 0..5 {
        cluster.look_between().await;
    }
    assert!(
        !cluster.server.done().contains(&"act Drain(1)".to_owned()),
        "{:#?}",
        cluster.server.done()
    );
}

/// A cooldown, or a metric that could not be read, held the size that was, while a member was on its way to the next one. That is
/// no wish to come back.
#[rstest]
#[case::growth(4, Work::Join(Join::Patched))]
#[case::shrink(2, WOULD_COMMIT)]
#[tokio::test(start_paused = true)]
async fn m20_what_was_held_at_another_size_begins_nothing(#[case] wanted: u32, #[case] work: Work) {
    let mut cluster = TestCluster::new(3);
    cluster.until(wanted, works_at(work)).await;
    cluster.decide_at(3, 3);
    for _ in 0..600 {
        cluster.look_between().await;
    }
    assert_eq!(cluster.replicas(), wanted, "{:#?}", cluster.server.done());
}
