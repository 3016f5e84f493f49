//! Status messages that give advice, in the situations where the wrong advice would do harm.

use autoscaler_api::conditions::reason;
use autoscaler_testkit::recorder::Side;
use autoscaler_testkit::wait::eventually;

use super::member_cluster::{MemberCluster, PATIENCE};
use super::walk::crash_case::CrashCase;
use crate::test_env::assert_contains;

#[tokio::test]
async fn m4_a_missing_permission_to_list_nodes_is_not_reported_as_a_lost_node() {
    let cluster = MemberCluster::of("no-nodes", 3, |options| options.has_claims = false).await;
    cluster.env.rights_are_missing();
    cluster.env.scale_by_hand("StatefulSet", "broker", 2).await;
    cluster.wait_pods(2).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(200.0).await;
    cluster.wait_healthy("False", reason::FORBIDDEN).await;
    cluster
        .wait_describe("the operator lacks the RBAC permission to list nodes")
        .await;
    // The events too.
    let text = cluster.describe().await;
    for wrong in [reason::NODE_NOT_LOST, "taint", "scale back"] {
        assert!(!text.contains(wrong), "{wrong}: {text}");
    }
    assert_contains(&text, "its data was deleted with its pod");
}

#[tokio::test]
async fn m1_the_status_that_stores_the_commit_does_not_offer_to_abort() {
    let case = CrashCase::new("commit-text", 3, 15).await;
    let _operator = case.operator("operator").await;
    let log = case.cluster.kubelet.log();
    let _commit = log.hold(Side::Before, |call| call.path.contains("--kill_sessions"));
    case.autoscale().await;
    case.shrink(2).await;
    let stored = eventually("the commit is stored", PATIENCE, || async {
        let mut sent = case.calls().into_iter().map(|call| call.sent);
        sent.find(|status| status.contains("which cannot be taken back any more"))
    })
    .await;
    assert!(!stored.contains("takes it back"), "{stored}");
}
