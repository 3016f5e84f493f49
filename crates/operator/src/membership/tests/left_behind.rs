//! Tests systems whose members keep an exclusion list: the names of members that must get no data (M21).

use super::cluster::TestCluster;

fn cluster(replicas: u32) -> TestCluster {
    TestCluster::with_profile("listing", replicas)
}

#[tokio::test(start_paused = true)]
async fn m21_name_is_on_the_exclusion_list_only_while_its_member_leaves() {
    let mut cluster = cluster(4);
    for (size, members) in [(2, vec![0, 1]), (3, vec![0, 1, 2])] {
        cluster.until_steady(size).await;
        assert_eq!((cluster.members(), cluster.excluded()), (members, Vec::new()));
    }
    assert_eq!(cluster.autoscaler.membership.past.aborts.count, 0);
}

/// The names were on the exclusion list before their pods existed, and no operation put them there.
#[tokio::test(start_paused = true)]
async fn m21_each_pod_that_the_user_adds_is_removed_from_the_exclusion_list() {
    let mut cluster = cluster(2);
    cluster.until_steady(2).await;
    (2..=4).for_each(|ordinal| cluster.exclude(ordinal));
    cluster.scale_by_hand(4);
    // This test runs no evaluations, so only the five-minute check notices the new pods.
    for _ in 0..330 {
        cluster.turn(4).await;
    }
    assert_eq!((cluster.members(), cluster.excluded()), (vec![0, 1, 2, 3], vec![4]));
}

#[tokio::test(start_paused = true)]
async fn m21_name_that_the_user_put_on_the_exclusion_list_stays_there() {
    let mut cluster = cluster(3);
    cluster.until_steady(3).await;
    cluster.exclude(1);
    for _ in 0..2 {
        for _ in 0..400 {
            cluster.turn(3).await;
        }
        assert_eq!(cluster.excluded(), [1]);
        cluster.take_over();
    }
}
