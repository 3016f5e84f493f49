use jiff::SignedDuration;
use rstest::rstest;

use super::fixtures::*;
use crate::decision::{LimitCause, Rescale};
use crate::*;

#[rstest]
#[case(vec![RatePolicy::pods(4, 15), RatePolicy::percent(100, 15)], SelectPolicy::Max, 10, 50, 20)]
#[case(vec![RatePolicy::pods(4, 15), RatePolicy::percent(100, 15)], SelectPolicy::Min, 10, 50, 14)]
#[case(vec![RatePolicy::percent(10, 60)], SelectPolicy::Max, 100, 500, 110)] // floating-point arithmetic would give 111
#[case(vec![RatePolicy::percent(1, 60)], SelectPolicy::Max, 3, 50, 4)]
#[case(vec![RatePolicy::pods(20, 60)], SelectPolicy::Max, 1000, 3, 980)]
#[case(vec![RatePolicy::percent(90, 60)], SelectPolicy::Max, 10, 1, 1)] // floating-point arithmetic would give 0
#[case(vec![RatePolicy::percent(50, 60)], SelectPolicy::Max, 5, 1, 2)]
#[case(vec![RatePolicy::pods(5, 60), RatePolicy::percent(10, 60)], SelectPolicy::Min, 100, 1, 95)]
#[case(vec![RatePolicy::pods(5, 60)], SelectPolicy::Disabled, 5, 2, 5)]
#[case(vec![RatePolicy::pods(5, 60)], SelectPolicy::Disabled, 5, 9, 5)]
fn rate_policies_limit_the_size_of_a_single_change(
    #[case] policies: Vec<RatePolicy>,
    #[case] select: SelectPolicy,
    #[case] replicas: u32,
    #[case] wanted: u32,
    #[case] expected: u32,
) {
    let load = (wanted * 100).to_string();
    assert_eq!(desired(&with_rules(policies, select), replicas, fresh(&load)), expected);
}

#[test]
fn r24_next_change_time_is_unset_if_a_rate_policy_allows_part_of_the_change() {
    let policy = with_rules(vec![RatePolicy::pods(4, 15)], SelectPolicy::Max);
    let mut history = settled(10);
    history.record_change(change(8, 10, at(-5), ChangeCause::Ours), &policy);
    let decision = decide(&policy, &observe(10, fresh("5000")), &history, at(0));
    assert_eq!((decision.desired.get(), decision.next_change), (12, None));
}

#[test]
fn r24_next_change_time_is_unset_while_the_count_is_lowered_to_the_maximum() {
    let policy = with_rules(vec![RatePolicy::pods(4, 60)], SelectPolicy::Max);
    let policy = Policy {
        bounds: Bounds::new(Replicas::new(1), Replicas::new(10)).unwrap(),
        ..policy
    };
    let mut history = settled(15);
    history.record_change(change(25, 15, at(-5), ChangeCause::Ours), &policy);
    // The count is lowered to the maximum of 10. The rate policy holds it there until the last change leaves the
    // policy's period.
    let decision = decide(&policy, &observe(15, fresh("300")), &history, at(0));
    assert_eq!(decision.limit().unwrap().until, Some(at(55)));
    assert_eq!((decision.desired.get(), decision.next_change), (10, None));
}

#[test]
fn change_counts_against_a_rate_policy_for_exactly_its_period() {
    let policy = with_rules(
        vec![RatePolicy::pods(4, 15), RatePolicy::percent(100, 15)],
        SelectPolicy::Max,
    );
    let mut history = settled(8);
    history.record_change(change(4, 8, at(0), ChangeCause::Ours), &policy);
    let count = |seconds| {
        decide(&policy, &observe(8, fresh("9900")), &history, at(seconds))
            .desired
            .get()
    };
    assert_eq!(count(14), 8);
    assert_eq!(count(15), 16);
    let held = decide(&policy, &observe(8, fresh("9900")), &history, at(10));
    assert_eq!(held.next_change, Some(at(15)));
}

/// Records more changes than the history keeps, alternating between 2 and 3 replicas every second. The last change that
/// is dropped is the one at second 5.
fn change_often(history: &mut History, policy: &Policy) {
    for second in 0..70 {
        let (from, to) = if second % 2 == 0 { (2, 3) } else { (3, 2) };
        history.record_change(change(from, to, at(second), ChangeCause::Foreign), policy);
    }
}

#[test]
fn changes_dropped_from_a_full_history_block_scaling_for_the_rate_policy_period() {
    let mut policy = with_rules(vec![RatePolicy::pods(1000, 1800)], SelectPolicy::Max);
    policy.scale_up.policies = vec![RatePolicy::pods(1000, 1800)];
    let mut history = settled(2);
    change_often(&mut history, &policy);
    assert_eq!(history.changes.as_slice().len(), 64);
    assert_eq!(
        decide(&policy, &observe(2, fresh("900")), &history, at(1804))
            .desired
            .get(),
        2
    );
    assert_eq!(
        decide(&policy, &observe(2, fresh("900")), &history, at(1805))
            .desired
            .get(),
        9
    );
}

#[test]
fn r24_next_change_time_is_when_the_rate_policies_allow_a_change_again() {
    let mut policy = with_rules(
        vec![RatePolicy::pods(1, 1800), RatePolicy::pods(1, 15)],
        SelectPolicy::Min,
    );
    policy.scale_down.policies.clone_from(&policy.scale_up.policies);
    let mut history = settled(2);
    change_often(&mut history, &policy);
    let held = decide(&policy, &observe(2, fresh("900")), &history, at(900));
    assert_eq!(held.desired.get(), 2);
    // The newest dropped change leaves the policy's period at second 1805, but 31 other changes are still in it then.
    assert_eq!(held.next_change, Some(at(1868)));
}

#[test]
fn r14_external_change_counts_against_rate_policies_and_never_allows_a_larger_change() {
    let foreign = |from: u32, to: u32, policy: &Policy| {
        let mut history = settled(to);
        history.record_change(change(from, to, at(0), ChangeCause::Foreign), policy);
        history
    };
    let policy = with_rules(vec![RatePolicy::pods(4, 60)], SelectPolicy::Max);
    let count = |replicas, load, history: &History| {
        decide(&policy, &observe(replicas, fresh(load)), history, at(10))
            .desired
            .get()
    };
    // A `kubectl scale` from 5 to 20 does not allow a step straight down to 1.
    assert_eq!(count(20, "100", &foreign(5, 20, &policy)), 16);
    assert_eq!(count(20, "9900", &foreign(5, 20, &policy)), 20);
    // A `kubectl scale` from 20 to 5 does not allow a step straight up to 24.
    assert_eq!(count(5, "9900", &foreign(20, 5, &policy)), 9);
    assert_eq!(count(5, "100", &foreign(20, 5, &policy)), 5);
}

#[test]
fn next_change_time_is_unset_if_scaling_in_that_direction_is_disabled() {
    for (load, direction) in [("100", Direction::Down), ("900", Direction::Up)] {
        let policy = with_rules(vec![RatePolicy::pods(5, 60)], SelectPolicy::Disabled);
        let held = decide(&policy, &observe(5, fresh(load)), &settled(5), at(0));
        assert_eq!(held.limit().unwrap().cause, LimitCause::Disabled { direction });
        assert_eq!((held.desired.get(), held.next_change), (5, None));
    }
}

#[test]
fn r12_a_count_outside_the_bounds_is_corrected_without_any_data() {
    let mut policy = policy();
    policy.scale_down.window = Seconds::new(300);
    policy.scale_down.select = SelectPolicy::Disabled;
    policy.cooldown = Cooldown {
        up: Seconds::new(999),
        down: Seconds::new(999),
    };
    let mut seen = observe(15, Reading::Failed(Failure::of(FailureClass::Unreachable)));
    seen.rollout = Some(Rollout::GenerationLags);
    let decision = decide(&policy, &seen, &settled(15), at(0));
    assert_eq!(decision.desired.get(), 10);
}

#[test]
fn r12_count_below_the_minimum_is_raised_despite_the_cooldown() {
    let mut policy = policy();
    policy.bounds = Bounds::new(Replicas::new(4), Replicas::new(10)).unwrap();
    policy.cooldown.up = Seconds::new(999);
    let mut run = Run::new(policy, 2);
    let decision = run.step(0, fresh("100"));
    assert_eq!(decision.desired.get(), 4);
    assert_eq!(
        decision.trail.corrected,
        Some(Rescale {
            from: Replicas::new(2),
            to: Replicas::new(4)
        })
    );
}

#[test]
fn r12_zero_spec_replicas_pauses_scaling_regardless_of_the_minimum() {
    for reading in [fresh("9900"), Reading::Failed(Failure::of(FailureClass::Unreachable))] {
        let decision = decide(&policy(), &observe(0, reading), &settled(0), at(0));
        assert_eq!(decision.desired, Replicas::ZERO);
        assert!(decision.is_disabled());
    }
}

#[rstest]
#[case(Some(Rollout::GenerationLags), None)]
#[case(Some(Rollout::Updating { updated: Replicas::new(1), replicas: Replicas::new(4), until: None }), None)]
#[case(None, Some(SignedDuration::from_secs(20)))]
fn r17_r18_rollout_or_clock_skew_blocks_scale_down_but_not_scale_up(
    #[case] rollout: Option<Rollout>,
    #[case] clock_skew: Option<SignedDuration>,
) {
    let seen = |load: &str| Observation {
        rollout,
        clock_skew,
        ..observe(4, fresh(load))
    };
    assert_eq!(decide(&policy(), &seen("100"), &settled(4), at(0)).desired.get(), 4);
    assert_eq!(decide(&policy(), &seen("700"), &settled(4), at(0)).desired.get(), 7);
}

#[test]
fn r18_stuck_rollout_stops_blocking_scale_down_at_its_deadline() {
    let rollout = Rollout::Updating {
        updated: Replicas::new(1),
        replicas: Replicas::new(4),
        until: Some(at(600)),
    };
    let seen = Observation {
        rollout: Some(rollout),
        ..observe(4, fresh("100"))
    };
    assert_eq!(decide(&policy(), &seen, &settled(4), at(599)).desired.get(), 4);
    assert_eq!(decide(&policy(), &seen, &settled(4), at(600)).desired.get(), 1);
}

#[test]
fn r2_data_gap_blocks_scale_down_for_one_lookback_if_the_query_cannot_be_probed() {
    let unprobeable = |value: &str| Reading::Fresh {
        value: quantity(value),
        evidence: Evidence::Unprobeable,
    };
    let missing = Reading::Missing { source_proven: true };
    let mut run = Run::new(policy(), 4);
    run.step(0, unprobeable("400"));
    run.step(15, missing.clone());
    run.step(31, unprobeable("100")); // the series was missing for more than two intervals
    assert_eq!(run.replicas, 4);
    assert_eq!(run.step(59, unprobeable("100")).desired.get(), 4);
    assert_eq!(run.step(1, unprobeable("100")).desired.get(), 1);

    let mut brief = Run::new(policy(), 4);
    brief.step(0, missing.clone());
    assert_eq!(brief.step(30, unprobeable("100")).desired.get(), 1);

    // If the series vanishes again while scaling down is blocked, however briefly, the block restarts.
    let mut twice = Run::new(policy(), 4);
    twice.step(0, missing.clone());
    twice.step(31, unprobeable("100"));
    twice.step(29, missing.clone());
    assert_eq!(twice.step(15, unprobeable("100")).desired.get(), 4);
    assert_eq!(twice.step(59, unprobeable("100")).desired.get(), 4);
    assert_eq!(twice.step(1, unprobeable("100")).desired.get(), 1);

    // A query that timed out is not a gap in the data.
    let mut failed = Run::new(policy(), 4);
    failed.step(0, Reading::Failed(Failure::of(FailureClass::Timeout)));
    assert_eq!(failed.step(300, unprobeable("100")).desired.get(), 1);

    // A source that was down might not have scraped anything, so its downtime counts as a gap.
    for away in [FailureClass::Unreachable, FailureClass::Unavailable] {
        let mut silent = Run::new(policy(), 4);
        silent.step(0, Reading::Failed(Failure::of(away)));
        assert_eq!(silent.step(300, unprobeable("100")).desired.get(), 4);
    }
}
