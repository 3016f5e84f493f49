//! Tests what the status reports about an operation.

use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::{Leave, Work};
use autoscaler_core::{Quantity, Reading};
use serde_json::json;

use super::cluster::decisions::load;
use super::cluster::{TestCluster, WOULD_COMMIT, in_phase};
use crate::api_server::scripted::pods;

#[tokio::test(start_paused = true)]
async fn m19_stall_is_reported_until_the_step_makes_progress() {
    let mut cluster = TestCluster::new(3);
    cluster.until(2, in_phase(WOULD_COMMIT)).await;
    for (progress, seconds, expected) in [
        (Some(86), 305, reason::STEP_STALLED),
        (None, 2, reason::STEP_STALLED),
        (Some(85), 1, reason::MEMBER_LEAVING),
        (Some(85), 305, reason::STEP_STALLED),
    ] {
        cluster.brokers.stick_at(progress);
        for _ in 0..seconds {
            cluster.turn(2).await;
        }
        assert_eq!(cluster.condition("MembershipStable").0, expected, "{progress:?}");
    }
    cluster.server.refuse(&pods(), 500);
    cluster.wait_for_query(tokio::time::sleep(Duration::from_secs(3))).await;
    assert_eq!(cluster.condition("MembershipHealthy").0, reason::NOT_PROBED);
    assert_eq!(cluster.condition("MembershipStable").0, reason::STEP_STALLED);
}

#[tokio::test(start_paused = true)]
async fn decision_names_the_value_that_began_the_leave_although_the_load_has_returned() {
    let mut cluster = TestCluster::new(3);
    cluster.edit_spec("behavior", json!({"scaleDown": {"stabilizationWindowSeconds": 0}}));
    let mut members = 1.5;
    for _ in 0..30 {
        cluster.pass(Some(load(members)), &mut Vec::new()).await;
        let committed = Work::Leave(Leave::Draining {
            step: 1,
            committed: true,
        });
        if in_phase(committed)(&cluster.autoscaler.membership.current) {
            members = 3.0;
        }
    }
    let line = cluster.object()["status"]["decisions"][0].to_string();
    assert!(line.contains("3 -> 2: metric load: 50 per replica"), "{line}");
    let log = cluster.autoscaler.status.newest().change_log.unwrap().changes();
    assert_eq!((log[0].from, log[0].to, log[0].cause.as_str()), (3, 2, "metric load"));
}

#[tokio::test(start_paused = true)]
async fn new_leader_does_not_explain_a_leave_with_a_metric_that_blocks_scaling_down() {
    let mut cluster = TestCluster::new(3);
    let committed = Work::Leave(Leave::Draining {
        step: 1,
        committed: true,
    });
    cluster.until(2, in_phase(committed)).await;
    cluster.take_over();
    let without_the_leaver = Reading::Partial {
        value: Quantity::from_units(100),
        warning: None,
    };
    for _ in 0..30 {
        cluster.pass(Some(without_the_leaver.clone()), &mut Vec::new()).await;
    }
    let line = cluster.object()["status"]["decisions"][0].to_string();
    assert!(line.contains("3 -> 2") && !line.contains("metric load"), "{line}");
}

#[tokio::test(start_paused = true)]
async fn m8_ready_pod_that_no_member_lists_is_reported_after_the_gossip_time() {
    let mut cluster = TestCluster::new(3);
    cluster.prevent_join(3);
    cluster.run_for(4, 90).await;
    cluster.restart(3);
    cluster.run_for(4, 29).await;
    assert_eq!(cluster.condition("MembershipHealthy").0, "MembersAgree");
    cluster.run_for(4, 2).await;
    let (reason, message) = cluster.condition("MembershipHealthy");
    assert_eq!(reason, "MembersDisagree");
    assert!(
        message.starts_with("pod web-3 is Ready") && cluster.stable().contains(&message),
        "{message}"
    );
    cluster.join_after_next_check(3);
    cluster.run_for(4, 2).await;
    assert_eq!(cluster.condition("MembershipHealthy").0, "MembersAgree");
}

#[tokio::test(start_paused = true)]
async fn m8_ready_pod_that_another_writer_added_and_no_member_lists_is_reported() {
    let mut cluster = TestCluster::new(3);
    cluster.run_for(3, 5).await;
    cluster.prevent_join(3);
    cluster.scale_by_hand(4);
    cluster.restart(3);
    for _ in 0..35 {
        cluster.pass(Some(load(4.0)), &mut Vec::new()).await;
    }
    let (_, message) = cluster.condition("MembershipHealthy");
    assert!(message.starts_with("pod web-3 is Ready"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn m26_rejected_deletion_is_reported_although_each_check_repeats_it() {
    let mut cluster = TestCluster::new(3);
    let path = "/api/v1/namespaces/default/persistentvolumeclaims/data-web-2";
    let claim = json!({"metadata": {"name": "data-web-2", "uid": "c-2"}, "spec": {}, "status": {"phase": "Bound"}});
    cluster.server.serve(path, claim);
    cluster.server.reject_writes(path, 403);
    cluster.run_for(2, 120).await;
    for _ in 0..3 {
        // The profile's `retrySeconds`.
        tokio::time::sleep(Duration::from_secs(30)).await;
        cluster.turn(2).await;
        let message = cluster.stable();
        assert!(
            message.contains("rejects the deletion") && message.contains("403"),
            "{message}"
        );
    }
}
