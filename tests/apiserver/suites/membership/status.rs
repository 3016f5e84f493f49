//! Status messages that give advice, in the situations where the wrong advice would do harm.

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership::idle;
use autoscaler_core::membership::Idle;
use autoscaler_testkit::recorder::Side;
use autoscaler_testkit::wait::eventually;

use crate::membership::crash_case::CrashCase;
use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use crate::membership::point::{COMMIT, effect};
use crate::test_env::assert_contains;

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m4_missing_permission_to_list_nodes_is_not_reported_as_node_loss() {
    let cluster = MemberCluster::with_options("no-nodes", 3, |options| options.has_claims = false).await;
    cluster.env.rights_are_missing();
    cluster.env.scale_by_hand("StatefulSet", "broker", 2).await;
    cluster.wait_pods(2).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale(200.0).await;
    cluster.wait_healthy("False", reason::FORBIDDEN).await;
    eventually("the operation reports the missing permission", TIMEOUT, || async {
        let operation = cluster.env.status("broker").await.operation;
        let doing = operation.and_then(|operation| operation.doing).unwrap_or_default();
        doing.contains("list nodes").then_some(()).ok_or(doing)
    })
    .await;
    // The output of `kubectl describe` includes the events.
    let text = cluster.describe().await;
    for wrong in [
        reason::NODE_NOT_LOST,
        "out-of-service",
        &idle(&Idle::Undrained(cluster.member_name(2))),
    ] {
        assert!(!text.contains(wrong), "{wrong}: {text}");
    }
    assert_contains(&text, "deleted with");
}

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn m1_status_stops_offering_the_abort_annotation_once_the_leave_is_committed() {
    let case = CrashCase::new("commit-text", 3, 15).await;
    let _operator = case.operator("operator").await;
    let log = case.cluster.kubelet.log();
    let _commit = log.hold(Side::Before, |call| call.path.contains("--kill_sessions"));
    case.autoscale().await;
    case.recommend(2).await;
    let stored = eventually("the commit is stored", TIMEOUT, || async {
        let mut calls = case.calls().into_iter();
        calls
            .find(|call| effect(call).as_deref() == Some(COMMIT))
            .map(|call| call.sent)
    })
    .await;
    assert_contains(&stored, "MembershipStable");
    assert!(!stored.contains("metricautoscaler.dev/abort"), "{stored}");
}
