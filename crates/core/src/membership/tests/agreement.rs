//! Tests of cluster health, agreement and quorum.

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

#[rstest]
#[case::a_pod_is_missing(|world: &mut World| drop(world.pods.pop()))]
#[case::a_pod_is_not_ready(|world: &mut World| world.pods[1].is_ready = false)]
#[case::a_pod_is_surplus(|world: &mut World| world.pods.push(PodState { ordinal: 3, ..world.pods[2].clone() }))]
fn target_is_complete_only_if_exactly_its_expected_pods_exist_and_are_ready(#[case] change: fn(&mut World)) {
    let mut world = world(3, 3);
    assert!(world.is_whole() && world.is_in_order());
    change(&mut world);
    assert!(!world.is_whole());
    assert!(!world.is_in_order());
}

#[rstest]
#[case::one_lists_fewer(|views: &mut [View]| views[2].lists = Some(vec![name(2)]), Fact::No)]
#[case::one_lists_a_wrong_member(|views: &mut [View]| views[2].lists = Some(vec![name(0), name(7), name(2)]), Fact::No)]
#[case::one_lists_an_extra_member(|views: &mut [View]| views[0].lists = Some((0..4).map(name).collect()), Fact::No)]
#[case::one_is_unhealthy(|views: &mut [View]| views[2].is_healthy = Fact::No, Fact::No)]
#[case::one_does_not_respond(|views: &mut [View]| views[2].lists = None, Fact::Unknown)]
#[case::health_of_one_is_unknown(|views: &mut [View]| views[1].is_healthy = Fact::Unknown, Fact::Unknown)]
fn members_agree_only_if_each_is_healthy_and_lists_exactly_the_existing_pods(
    #[case] change: fn(&mut [View]),
    #[case] agreed: Fact,
) {
    let mut world = world(3, 3);
    assert_eq!(world.is_agreed(), Fact::Yes);
    change(&mut world.views);
    assert_eq!(world.is_agreed(), agreed);
}

/// Members that were removed without a drain are still listed, which makes the others report unhealthy (M10).
#[test]
fn m10_members_agree_even_if_they_still_list_members_removed_without_a_drain() {
    let mut world = world(3, 3);
    for view in &mut world.views {
        view.lists = Some((0..5).map(name).collect());
        view.is_healthy = Fact::No;
    }
    assert!(world.is_in_order());
    world.views[2].lists = Some(vec![name(2), name(4)]);
    assert!(!world.is_in_order());
    assert_eq!(world.is_known_among(|| world.pods.iter()), Fact::No);
    world.views.pop();
    assert_eq!(world.is_known_among(|| world.pods.iter()), Fact::Unknown);
    // If no removed member is listed, one unhealthy member does prevent agreement.
    let mut unhealthy = super::fixtures::world(3, 3);
    unhealthy.views[1].is_healthy = Fact::No;
    assert!(!unhealthy.is_in_order());
}

#[rstest]
#[case(Quorum::One, [false, true, true, true])]
#[case(Quorum::Majority { down_to_one: false }, [false, false, true, true])]
#[case(Quorum::Majority { down_to_one: true }, [false, true, true, true])]
fn quorum_setting_decides_whether_a_member_may_leave_a_cluster_of_one_or_two(
    #[case] quorum: Quorum,
    #[case] of_one_to_four: [bool; 4],
) {
    let allowed = [1, 2, 3, 4].map(|from| quorum.allows_leaving(replicas(from)));
    assert_eq!(allowed, of_one_to_four);
}
