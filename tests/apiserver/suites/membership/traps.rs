//! The two pitfalls described in `profiles.md` on real etcd, and a manual scale-down for comparison.

use autoscaler_api::conditions::reason;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::recorder::Side;
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use crate::test_env::assert_contains;

/// Every etcd member holds all data, so adding a member does not help when the database is full. Removing etcd's leader
/// loses no writes, because etcd acknowledges a write only when a majority has it.
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn real_etcd_gains_no_member_during_an_alarm_and_loses_no_writes_when_its_leader_leaves() {
    let cluster = MemberCluster::etcd("etcd-traps", 3, "Delete", None).await;
    let client = cluster.writer();
    let ask = async |pod: &str, what: &str, body| eventually(what, TIMEOUT, || client.ask(pod, what, &body)).await;
    let id = async |pod: &str| ask(pod, "maintenance/status", json!({})).await["header"]["member_id"].clone();
    let first = id("broker-0").await;
    let alarm = |action: &str| json!({"action": action, "memberID": first, "alarm": "NOSPACE"});
    ask("broker-0", "maintenance/alarm", alarm("ACTIVATE")).await;
    let _operator = cluster.env.operator().await;
    cluster.autoscale_by("etcd", 500.0).await;
    assert_contains(
        &cluster.wait_stable("False", reason::MEMBERS_DISAGREE).await,
        "HTTP 503",
    );
    assert_eq!(cluster.env.replicas("StatefulSet", "broker").await, 3);
    ask("broker-0", "maintenance/alarm", alarm("DEACTIVATE")).await;

    let mut removal = cluster
        .kubelet
        .log()
        .hold(Side::Before, |call| call.path.ends_with("/member/remove"));
    let lead = async {
        removal.reached(TIMEOUT).await.unwrap();
        let target = json!({"targetID": id("broker-4").await});
        // Only the current etcd leader accepts the transfer, so try every member.
        for ordinal in 0..4 {
            let _ = client
                .ask(&format!("broker-{ordinal}"), "maintenance/transfer-leadership", &target)
                .await;
        }
        assert_eq!(
            ask("broker-4", "maintenance/status", json!({})).await["leader"],
            target["targetID"]
        );
        removal.release();
    };
    tokio::join!(Box::pin(cluster.assert_scale_cycle()), lead);
}

/// The removed members still count for the quorum.
#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn real_etcd_scaled_down_manually_loses_quorum_at_the_next_failure() {
    let cluster = MemberCluster::etcd("etcd-plain", 5, "Delete", None).await;
    cluster.env.scale_by_hand("StatefulSet", "broker", 3).await;
    cluster.wait_pods(3).await;
    let (client, write) = (cluster.writer(), json!({"key": "0000", "value": "0000"}));
    let put = || client.ask("broker-0", "kv/put", &write);
    eventually("a write succeeds", TIMEOUT, put).await;
    cluster
        .kubelet
        .signal(&cluster.env.namespace, "broker-2", Signal::STOP)
        .unwrap();
    eventually("a write fails", TIMEOUT, || async { put().await.is_err() }).await;
    // These attempts take longer than an election.
    for _ in 0..4 {
        assert!(put().await.is_err());
    }
}
