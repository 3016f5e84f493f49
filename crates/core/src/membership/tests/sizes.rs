//! Tests of rounding to the member counts that a profile allows (M20).

use rstest::rstest;

use super::fixtures::*;
use crate::membership::*;

/// The profile allows 3, 5 and 7 members. Each tuple holds three counts: the current one, the desired one after all
/// limits, and the desired one before the rate policies.
#[rstest]
#[case::recommendation_is_rounded_up((4, 4, 4), Some(4), Ok(5))]
#[case::held_on_the_way_down((4, 4, 4), Some(3), Err(Idle::Held))]
#[case::held_without_a_recommendation((4, 4, 4), None, Err(Idle::Held))]
#[case::partial_step_allowed_by_the_rate_policy((7, 6, 3), Some(3), Ok(5))]
#[case::partial_step_allowed_by_the_window((7, 6, 6), Some(3), Err(Idle::AtGoal))]
#[case::full_step((7, 3, 3), Some(3), Ok(3))]
fn m20_goal_is_rounded_to_an_allowed_member_count_unless_a_limit_blocks_the_change(
    #[case] (from, desired, at_any_rate): (u32, u32, u32),
    #[case] asked: Option<u32>,
    #[case] expected: Result<u32, Idle>,
) {
    let mut world = world(from, desired);
    (world.wish.at_any_rate, world.wish.asked) = (replicas(at_any_rate), asked.map(replicas));
    let profile = Profile {
        sizes: Sizes::List([3, 5, 7].map(replicas).to_vec()),
        ..profile()
    };
    let begun = begin(&world, &profile, name, "op-1", at(0));
    let goes = begun.map(|operation| operation.goal.get());
    assert_eq!(goes, expected);
}

#[rstest]
#[case::any(Sizes::Any, 4, (1, 10), Some(4))]
#[case::bounded(Sizes::Any, 40, (1, 10), Some(10))]
#[case::odd_goes_up(Sizes::Odd, 4, (1, 10), Some(5))]
#[case::odd_at_the_top_goes_down(Sizes::Odd, 10, (1, 10), Some(9))]
#[case::odd_at_the_bottom_goes_up(Sizes::Odd, 1, (2, 10), Some(3))]
#[case::a_list_goes_up(Sizes::List(vec![replicas(1), replicas(3), replicas(7)]), 4, (1, 10), Some(7))]
#[case::a_list_goes_down_to_the_largest(Sizes::List(vec![replicas(1), replicas(3), replicas(7)]), 4, (1, 6), Some(3))]
#[case::no_size_fits(Sizes::List(vec![replicas(1)]), 4, (2, 6), None)]
#[case::no_odd_size_fits(Sizes::Odd, 2, (2, 2), None)]
fn m20_desired_count_is_rounded_to_an_allowed_count_within_the_bounds(
    #[case] sizes: Sizes,
    #[case] wish: u32,
    #[case] (floor, ceiling): (u32, u32),
    #[case] goal: Option<u32>,
) {
    let fit = sizes.fit(replicas(wish), replicas(floor), replicas(ceiling));
    assert_eq!(fit, goal.map(replicas));
}
