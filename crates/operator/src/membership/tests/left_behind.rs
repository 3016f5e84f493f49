//! The others keep a list of members that get no data, by name: what becomes of it (M21).

use super::cluster::TestCluster;

fn cluster(replicas: u32) -> TestCluster {
    TestCluster::of("listing", replicas)
}

#[tokio::test(start_paused = true)]
async fn m21_a_name_is_on_the_list_only_while_its_member_leaves() {
    let mut cluster = cluster(4);
    for (size, members) in [(2, vec![0, 1]), (3, vec![0, 1, 2])] {
        cluster.until_rest(size).await;
        assert_eq!((cluster.members(), cluster.shut_out()), (members, Vec::new()));
    }
    assert_eq!(cluster.autoscaler.membership.past.aborts.count, 0);
}

/// Their names have been there since before the operator.
#[tokio::test(start_paused = true)]
async fn m21_of_several_pods_that_somebody_makes_each_is_let_in() {
    let mut cluster = cluster(2);
    cluster.until_rest(2).await;
    (2..=4).for_each(|ordinal| cluster.shut(ordinal));
    cluster.scale_by_hand(4);
    // Evaluations would tell of it, and there are none here: it is found when the members are asked next.
    for _ in 0..330 {
        cluster.turn(4).await;
    }
    assert_eq!((cluster.members(), cluster.shut_out()), (vec![0, 1, 2, 3], vec![4]));
}

#[tokio::test(start_paused = true)]
async fn m21_whom_a_person_has_put_on_the_list_stays_there() {
    let mut cluster = cluster(3);
    cluster.until_rest(3).await;
    cluster.shut(1);
    for _ in 0..2 {
        for _ in 0..400 {
            cluster.turn(3).await;
        }
        assert_eq!(cluster.shut_out(), [1]);
        cluster.take_over();
    }
}
