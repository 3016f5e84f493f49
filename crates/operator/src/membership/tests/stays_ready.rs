//! Tests members whose pods stay Ready while they leave, as the Elasticsearch profile allows (M2).

use autoscaler_core::membership::{Leave, Work};

use super::cluster::{TestCluster, in_phase};

#[tokio::test(start_paused = true)]
async fn m2_ready_pod_of_an_idle_member_is_removed() {
    let mut cluster = TestCluster::with_profile("elasticsearch", 4);
    cluster.until_steady(2).await;
    assert_eq!((cluster.members(), cluster.excluded()), (vec![0, 1], Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn m14_ready_pod_that_a_manual_scale_up_keeps_rejoins_without_being_deleted() {
    let mut cluster = TestCluster::with_profile("elasticsearch", 3);
    cluster.until(2, in_phase(Work::Leave(Leave::Patched))).await;
    cluster.scale_by_hand(4);
    for _ in 0..120 {
        cluster.turn(4).await;
        assert!(!cluster.stable().contains("delete"), "{}", cluster.stable());
    }
    assert!(!cluster.autoscaler.membership.current.is_busy(), "{}", cluster.stable());
    assert_eq!((cluster.members(), cluster.excluded()), (vec![0, 1, 2, 3], Vec::new()));
}
