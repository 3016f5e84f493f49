//! Members whose pods stay Ready while they leave, as the profile of Elasticsearch allows (M2).

use autoscaler_core::membership::{Leave, Work};

use super::cluster::{TestCluster, works_at};

#[tokio::test(start_paused = true)]
async fn m2_the_ready_pod_of_an_idle_member_is_removed() {
    let mut cluster = TestCluster::of("elasticsearch", 4);
    cluster.until_rest(2).await;
    assert_eq!((cluster.members(), cluster.shut_out()), (vec![0, 1], Vec::new()));
}

#[tokio::test(start_paused = true)]
async fn m14_a_ready_pod_that_a_user_keeps_becomes_a_member_again_without_advice_to_delete_it() {
    let mut cluster = TestCluster::of("elasticsearch", 3);
    cluster.until(2, works_at(Work::Leave(Leave::Patched))).await;
    cluster.scale_by_hand(4);
    for _ in 0..120 {
        cluster.turn(4).await;
        assert!(!cluster.stable().contains("delete"), "{}", cluster.stable());
    }
    assert!(!cluster.autoscaler.membership.is_busy(), "{}", cluster.stable());
    assert_eq!((cluster.members(), cluster.shut_out()), (vec![0, 1, 2, 3], Vec::new()));
}
