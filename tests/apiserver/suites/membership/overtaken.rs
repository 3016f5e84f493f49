//! Events after the commit that change how a leave ends: the replicas are raised, the whole cluster is stopped, or the
//! node is lost.

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::{Ended, Leave, Wait, Work};
use kube::api::DeleteParams;

use crate::membership::crash_case::CrashCase;
use crate::membership::point::{HARD, RESIZE};
use crate::test_env::{Operator, assert_contains};

/// Starts three members, and a committed leave of the last one that a stuck client blocks.
async fn leaving(name: &str) -> (CrashCase, Operator) {
    let case = CrashCase::new(name, 3, 15).await;
    let operator = case.start_committed_leave(2).await;
    (case, operator)
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m14_status_reports_a_member_that_has_left_but_whose_pod_still_runs() {
    let (case, operator) = leaving("stays-on").await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 4).await;
    env.set_load(400.0).await;
    case.unblock_leave(2).await;
    let message = case.cluster.wait_stable("False", reason::LEFT_AND_STAYS).await;
    assert_contains(&message, "VerneMQ@broker-2.");
    assert_contains(&message, &case.cluster.wait_text(3, 2, &Wait::LeftAndStays));
    operator.wait_evaluations(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));

    let now = DeleteParams::default();
    case.cluster.claims().delete("data-broker-2", &now).await.unwrap();
    case.cluster.pods().delete("broker-2", &now).await.unwrap();
    let rejoined = case
        .cluster
        .result_text(Work::Leave(Leave::Verifying), 3, 2, Ended::Overtaken);
    case.cluster.wait_result(&rejoined).await;
    case.assert_ends_intact(4).await;
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m11_committed_leave_waits_while_the_cluster_is_scaled_to_zero() {
    let (case, operator) = leaving("stopped-late").await;
    let env = &case.cluster.env;
    env.scale_by_hand("StatefulSet", "broker", 0).await;
    case.cluster.wait_pods(0).await;
    case.cluster
        .wait_describe(&case.cluster.wait_text(3, 2, &Wait::Stopped))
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
#[ignore = "slow: make test-membership"]
async fn m4_node_loss_after_the_commit_removes_and_forgets_no_member() {
    let (case, operator) = leaving("cut-short").await;
    case.cluster.kubelet.lose().await.unwrap();
    operator.wait_evaluations(5).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
    case.cluster.assert_committed().await;

    case.cluster.env.set_load(300.0).await;
    case.cluster.kubelet.heal().await.unwrap();
    case.assert_ends_intact(3).await;
    assert_eq!((case.times(HARD), case.times(RESIZE)), (1, 0));
}
