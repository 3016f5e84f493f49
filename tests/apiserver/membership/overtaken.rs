//! What happens after a member was made to leave for good, so that the operation ends otherwise than it was meant to: its replicas are
//! raised, all of the cluster is stopped, or its node is lost.

use autoscaler_api::conditions::reason;
use kube::api::DeleteParams;

use super::walk::crash_case::CrashCase;
use super::walk::point::{HARD, RESIZE};
use crate::test_env::{Operator, assert_contains};

/// Three members on claims that are kept, of which the last is in the middle of leaving for good.
async fn leaving(name: &str) -> (CrashCase, Operator) {
    let case = CrashCase::of(name, 3, 15, |options| options.when_scaled = "Retain").await;
    let operator = case.leave_for_good(2).await;
    (case, operator)
}

#[tokio::test]
async fn m14_who_has_left_and_is_to_stay_is_told_until_a_person_lets_it_join_anew() {
    let (case, operator) = leaving("stays-on").await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 4).await;
    env.set_load(400.0).await;
    case.let_leave(2).await;
    let message = case.cluster.wait_stable("False", reason::LEFT_AND_STAYS).await;
    assert_contains(&message, "VerneMQ@broker-2.");
    assert_contains(
        &message,
        "has left the cluster, and its pod stays: the replicas were raised",
    );
    let advice = "If it does not join by itself, delete its pod, with its claim if nothing on it is needed";
    assert_contains(&case.cluster.describe().await, advice);
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));

    let now = DeleteParams::default();
    case.cluster.claims().delete("data-broker-2", &now).await.unwrap();
    case.cluster.pods().delete("broker-2", &now).await.unwrap();
    case.cluster.wait_result("had left, and is a member again").await;
    case.ends_whole(4).await;
}

#[tokio::test]
async fn m11_a_cluster_that_is_stopped_while_a_member_leaves_for_good_is_waited_for() {
    let (case, operator) = leaving("stopped-late").await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 0).await;
    case.cluster.wait_pods(0).await;
    case.cluster
        .wait_describe("waiting until all members are back: the StatefulSet has spec.replicas 0")
        .await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("StatefulSet", "broker").await, 0);

    env.set_load(300.0).await;
    env.scale_by_hand("StatefulSet", "broker", 3).await;
    let end = case.end(3).await;
    assert_eq!((end.messages, end.residue), (case.published.clone(), Vec::new()));
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
}

#[tokio::test]
async fn m4_the_node_is_lost_while_a_member_leaves_for_good_and_nobody_is_removed_or_forgotten() {
    let (case, operator) = leaving("cut-short").await;
    case.cluster.kubelet.lose().await.unwrap();
    operator.wait_evaluations(5).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    let text = case.cluster.describe().await;
    assert_contains(&text, "which cannot be taken back any more");

    case.cluster.env.set_load(300.0).await;
    case.cluster.kubelet.heal().await.unwrap();
    case.ends_whole(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
}
