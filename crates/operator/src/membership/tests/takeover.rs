//! What a new leader may do before everything that the last one sent has arrived: lower the replicas of who has left, and
//! nothing else.

use std::time::Duration;

use jiff::SignedDuration;
use rstest::rstest;
use serde_json::json;

use super::cluster::{HAS_LEFT, TestCluster, WOULD_COMMIT, is_act, is_sent, work_of, works_at};
use crate::api_server::scripted::Cut;

/// Less than what was sent may be under way, by the built-in profile.
const WHILE_IT_WAITS: usize = 80;

/// What a run does that nobody disturbs.
async fn undisturbed() -> Vec<String> {
    let mut cluster = TestCluster::new(3);
    cluster.until_rest(2).await;
    cluster.server.done()
}

/// VerneMQ stops when it has left, and is started again under the same UID: a leader that comes too late finds it serving clients
/// alone, and only a person can go on from there.
#[tokio::test(start_paused = true)]
async fn m2_a_member_that_has_left_is_removed_before_it_serves_alone_whoever_was_killed() {
    let done = Box::pin(undisturbed()).await;
    let at = |wanted: &str| done.iter().position(|line| line.starts_with(wanted)).unwrap();
    let (commit, patch) = (at("act Drain(1)"), at("scale 3 > 2"));
    assert!(commit < patch, "{done:#?}");
    let cuts = (commit..patch).flat_map(|index| [Cut::After(index), Cut::Before(index + 1)]);
    for cut in cuts {
        let mut cluster = TestCluster::new(3);
        cluster.until_taken_over(2, cut).await;
        for _ in 0..10 {
            cluster.turn(2).await;
        }
        assert_eq!(cluster.replicas(), 2, "{cut:?}: {:#?}", cluster.server.done());
        cluster.start_again(2);
        cluster.until_rest(2).await;
        assert_eq!(cluster.members(), [0, 1], "{cut:?}: {:#?}", cluster.server.done());
    }
}

#[tokio::test(start_paused = true)]
async fn m15_nothing_but_that_patch_is_done_before_what_the_last_leader_sent_has_arrived() {
    let done = Box::pin(undisturbed()).await;
    let acts: Vec<usize> = (0..done.len()).filter(|index| is_act(&done[*index])).collect();
    assert_eq!(acts.len(), 3, "{done:#?}");
    for cut in acts.into_iter().flat_map(|act| [Cut::Before(act), Cut::After(act)]) {
        let mut cluster = TestCluster::new(3);
        cluster.until_taken_over(2, cut).await;
        let before = cluster.server.done();
        let stored = before.iter().rfind(|line| line.starts_with("status ")).unwrap();
        for _ in 0..WHILE_IT_WAITS {
            cluster.turn(2).await;
        }
        let done = cluster.server.done();
        for line in &done[before.len()..] {
            let is_as_it_was = line.starts_with("status ") && work_of(line) == work_of(stored);
            let is_removal = line == "scale 3 > 2" || work_of(line) == "leave:patched";
            assert!(is_as_it_was || is_removal, "{cut:?}: {line}: {done:#?}");
        }
        cluster.until_rest(2).await;
        assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]), "{cut:?}");
    }
}

/// A member that the last leader had not made to leave for good can still be kept: nothing is decided about it yet.
#[tokio::test(start_paused = true)]
async fn m15_an_operation_is_not_taken_back_before_what_the_last_leader_sent_has_arrived() {
    let done = Box::pin(undisturbed()).await;
    let soft = done.iter().position(|line| line == "act Drain(0)").unwrap();
    let mut cluster = TestCluster::new(3);
    cluster.until_taken_over(2, Cut::After(soft)).await;
    let before = cluster.server.done().len();
    for _ in 0..WHILE_IT_WAITS {
        cluster.turn(3).await;
    }
    let done = cluster.server.done();
    assert!(!done[before..].iter().any(|line| is_act(line)), "{done:#?}");
    cluster.until_rest(3).await;
    assert_eq!((cluster.replicas(), cluster.members()), (3, vec![0, 1, 2]));
    assert!(
        cluster.server.done().contains(&"act Undo(0)".to_owned()),
        "{:#?}",
        cluster.server.done()
    );
}

/// A leave that the last leader sent may still arrive, and a second one must not begin beside it.
#[tokio::test(start_paused = true)]
async fn m13_where_the_status_was_lost_too_nobody_is_made_to_leave_before_that() {
    let mut cluster = TestCluster::new(3);
    cluster.server.edit("web", |object| {
        object["metadata"]["creationTimestamp"] = json!("1969-12-31T00:00:00Z");
    });
    cluster.take_over();
    for _ in 0..WHILE_IT_WAITS {
        cluster.turn(2).await;
        assert!(
            cluster.stable().starts_with("the status was lost"),
            "{}",
            cluster.stable()
        );
    }
    assert!(!cluster.server.done().iter().any(|line| is_act(line)));
    cluster.until_rest(2).await;
    assert_eq!(cluster.members(), [0, 1]);
}

/// Somebody moved the operator to another namespace, or applied the Lease anew.
#[tokio::test(start_paused = true)]
async fn m15_a_lease_that_counts_from_one_again_does_not_stop_an_operation() {
    let mut cluster = TestCluster::new(3);
    for _ in 0..3 {
        cluster.take_over();
    }
    cluster.until(2, is_sent).await;
    cluster.take_over_with_a_new_lease();
    cluster.until_rest(2).await;
    assert_eq!(cluster.members(), [0, 1]);
}

/// What it had stored would be waited for until that time comes.
#[tokio::test(start_paused = true)]
async fn r17_an_operation_of_a_leader_whose_clock_was_ahead_goes_on() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, is_sent).await;
    let mut ahead = cluster.autoscaler.membership.operation().unwrap().clone();
    ahead
        .timestamps_mut()
        .for_each(|at| *at += SignedDuration::from_hours(1));
    cluster.server.edit("web", |object| {
        object["status"]["operation"]["record"] = json!(ahead.encode());
    });
    cluster.take_over();
    for _ in 0..600 {
        cluster.turn(2).await;
    }
    assert_eq!((cluster.replicas(), cluster.members()), (2, vec![0, 1]));
}

/// It is started again within seconds, and an evaluation may wait for longer than that: also the first one of a leader that takes over
/// because Prometheus and the last one went down with the same node.
#[rstest]
#[case::the_same_leader(false)]
#[case::a_new_leader(true)]
#[tokio::test(start_paused = true)]
async fn m19_who_has_left_is_removed_while_the_load_is_asked_for(#[case] is_new: bool) {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(HAS_LEFT)).await;
    if is_new {
        cluster.take_over();
    }
    let asked = tokio::time::timeout(Duration::from_secs(3), cluster.ask(std::future::pending::<()>()));
    assert!(asked.await.is_err(), "nobody has answered");
    assert_eq!(cluster.replicas(), 2, "{:#?}", cluster.server.done());
}

/// Meanwhile somebody may have paused it, or named another profile, and only an evaluation knows.
#[tokio::test(start_paused = true)]
async fn m9_a_new_leader_goes_on_with_nothing_that_can_be_taken_back_before_it_knows_the_load() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, works_at(WOULD_COMMIT)).await;
    let before = cluster.server.done();
    cluster.take_over();
    let asked = tokio::time::timeout(Duration::from_mins(3), cluster.ask(std::future::pending::<()>()));
    assert!(asked.await.is_err(), "nobody has answered");
    assert_eq!(cluster.server.done(), before);
}

#[tokio::test(start_paused = true)]
async fn m15_the_end_of_a_term_does_not_break_off_a_look_that_has_begun() {
    let (mut cluster, stop) = (TestCluster::new(3), tokio_util::sync::CancellationToken::new());
    cluster.until(2, works_at(HAS_LEFT)).await;
    cluster.answer_after(Duration::from_millis(200));
    let ends = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        stop.cancel();
    };
    assert_eq!(cluster.replicas(), 3);
    let (answer, ()) = tokio::join!(cluster.ask_until(&stop, std::future::pending::<()>()), ends);
    assert_eq!((answer, cluster.replicas()), (None, 2));
}
