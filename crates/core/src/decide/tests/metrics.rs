use rstest::rstest;

use super::fixtures::*;
use crate::decision::{Basis, LimitCause, Part};
use crate::reading::ReadingClass;
use crate::*;

fn failed() -> Reading {
    Reading::Failed(Failure::of(FailureClass::Timeout))
}

#[rstest]
#[case(3, "300", 3)]
#[case(3, "330", 3)] // the tolerance includes both ends
#[case(3, "270", 3)]
#[case(3, "331", 4)]
#[case(3, "269", 3)] // outside the tolerance, yet ceil(2.69) is 3
#[case(3, "200", 2)]
#[case(3, "0", 1)]
#[case(3, "99999", 10)]
fn r7_proposal_is_the_total_divided_by_the_average_target_value(
    #[case] replicas: u32,
    #[case] total: &str,
    #[case] expected: u32,
) {
    assert_eq!(desired(&policy(), replicas, fresh(total)), expected);
}

#[test]
fn r7_proposal_for_an_average_target_value_ignores_how_many_pods_are_ready() {
    let mut seen = observe(5, fresh("500"));
    seen.ready = Some(Replicas::ZERO);
    assert_eq!(decide(&policy(), &seen, &settled(5), at(0)).desired.get(), 5);
}

#[rstest]
#[case(3, "195", 6, Basis::AboveTarget)]
#[case(2, "150", 3, Basis::AwaitsReplicas)] // the result equals the current count
#[case(1, "195", 3, Basis::AwaitsReplicas)] // the formula gives 2, but R9 keeps `spec.replicas`
#[case(0, "195", 3, Basis::AwaitsReplicas)]
#[case(5, "195", 6, Basis::AboveTarget)] // pods beyond spec.replicas are surge, not capacity
fn r8_metric_of_type_value_multiplies_the_ready_replicas_to_scale_up(
    #[case] ready: u32,
    #[case] load: &str,
    #[case] expected: u32,
    #[case] basis: Basis,
) {
    let mut seen = observe(3, fresh(load));
    seen.ready = Some(Replicas::new(ready));
    let decision = decide(&by_value(policy()), &seen, &settled(3), at(0));
    let proposal = decision.winner().unwrap().proposal.unwrap();
    assert_eq!((decision.desired.get(), proposal.basis), (expected, basis));
}

#[test]
fn r8_metric_of_type_value_multiplies_spec_replicas_to_scale_down() {
    let mut seen = observe(4, fresh("50"));
    seen.ready = Some(Replicas::new(1));
    assert_eq!(decide(&by_value(policy()), &seen, &settled(4), at(0)).desired.get(), 2);
}

#[test]
fn r8_second_scale_up_waits_if_the_ready_count_is_unknown() {
    let policy = by_value(policy());
    let mut history = settled(3);
    history.record_change(change(2, 3, at(0), ChangeCause::Ours), &policy);
    let mut seen = observe(3, fresh("200"));
    seen.ready = None;
    // The wait is the lookback of 60 s plus 60 s for new replicas to settle.
    assert_eq!(decide(&policy, &seen, &history, at(119)).desired.get(), 3);
    assert_eq!(decide(&policy, &seen, &history, at(120)).desired.get(), 6);
}

#[rstest]
#[case("101", TargetKind::Value)]
#[case("1000", TargetKind::Value)]
#[case("501", TargetKind::AverageValue)]
#[case("5000", TargetKind::AverageValue)]
fn r9_load_above_the_target_value_never_scales_down(#[case] load: &str, #[case] kind: TargetKind) {
    let mut policy = policy();
    policy.metrics = vec![metric("load", kind, "100")];
    policy.scale_up.tolerance = Quantity::ZERO;
    let mut seen = observe(5, fresh(load));
    seen.ready = Some(Replicas::new(1));
    assert!(decide(&policy, &seen, &settled(5), at(0)).desired.get() >= 5);
}

#[test]
fn r6_negative_load_counts_as_zero() {
    assert_eq!(desired(&policy(), 3, fresh("-700")), 1);
    assert_eq!(desired(&by_value(policy()), 3, fresh("-700")), 1);
}

#[rstest]
#[case(Reading::Missing { source_proven: true }, ReadingClass::Missing)]
#[case(Reading::NotANumber { source_proven: true }, ReadingClass::NotANumber)]
#[case(Reading::TooMany { series: 2, pod: None }, ReadingClass::TooMany)]
#[case(failed(), ReadingClass::Failed)]
#[case(Reading::Partial { value: Quantity::ZERO, warning: Some(Evidence::Probed) }, ReadingClass::Partial)]
fn r4_reading_that_is_not_fresh_blocks_scale_down(#[case] reading: Reading, #[case] class: ReadingClass) {
    let decision = decide(&policy(), &observe(5, reading), &settled(5), at(0));
    assert_eq!(decision.desired.get(), 5);
    let step = decision.metrics().next().unwrap();
    assert_eq!(step.reading.class(), class);
    assert_eq!(step.part, Part::BlocksShrink { since: at(0) });
}

#[test]
fn r2_partial_reading_can_scale_up_but_not_down() {
    let part = |value: &str| Reading::Partial {
        value: quantity(value),
        warning: None,
    };
    assert_eq!(desired(&policy(), 3, part("700")), 7);
    assert_eq!(desired(&policy(), 3, part("100")), 3);
}

#[test]
fn r4_missing_reading_counts_as_zero_only_if_configured_and_the_source_is_known_to_work() {
    let mut policy = policy();
    assert_eq!(desired(&policy, 3, Reading::Missing { source_proven: true }), 3);
    policy.metrics[0].when_missing = WhenMissing::Zero;
    assert_eq!(desired(&policy, 3, Reading::Missing { source_proven: false }), 3);
    assert_eq!(desired(&policy, 3, Reading::Missing { source_proven: true }), 1);
    policy.metrics[0].when_nan = WhenNan::Zero;
    assert_eq!(desired(&policy, 3, Reading::NotANumber { source_proven: true }), 1);
    assert_eq!(desired(&policy, 3, Reading::NotANumber { source_proven: false }), 3);
}

#[test]
fn r4_ignored_missing_metric_does_not_block_scale_down() {
    let mut policy = policy();
    policy.metrics.push(MetricPolicy {
        when_missing: WhenMissing::Ignore,
        ..metric("other", TargetKind::Value, "1")
    });
    let mut seen = observe(4, fresh("200"));
    seen.metrics
        .push(Measured::new(Reading::Missing { source_proven: false }));
    assert_eq!(decide(&policy, &seen, &settled(4), at(0)).desired.get(), 2);
}

#[test]
fn r11_largest_proposal_wins_and_a_failed_metric_blocks_scale_down() {
    let mut policy = policy();
    policy.metrics.push(metric("other", TargetKind::AverageValue, "10"));
    let seen = |load: &str, other: Reading| {
        let mut seen = observe(4, fresh(load));
        seen.metrics.push(Measured::new(other));
        seen
    };
    let count = |seen: &Observation| decide(&policy, seen, &settled(4), at(0)).desired.get();
    assert_eq!(count(&seen("200", fresh("70"))), 7);
    assert_eq!(count(&seen("200", fresh("10"))), 2);
    let tied = decide(&policy, &seen("200", fresh("20")), &settled(4), at(0));
    assert_eq!(
        tied.winner().unwrap().metric,
        "load",
        "of two equal proposals, the first metric's should be chosen"
    );
    assert_eq!(count(&seen("200", failed())), 4);
    assert_eq!(count(&seen("600", failed())), 6);

    let blocked = decide(&policy, &seen("200", failed()), &settled(4), at(7));
    let limit = blocked.limit().unwrap();
    assert_eq!((limit.wanted.get(), limit.allowed.get()), (2, 4));
    assert_eq!(
        limit.cause,
        LimitCause::MetricNotFresh {
            metric: "other".to_owned(),
            reading: failed(),
            since: at(7)
        }
    );
}

#[test]
fn r23_a_metric_without_a_reading_is_not_fresh() {
    let mut seen = observe(4, fresh("100"));
    seen.metrics.clear();
    let decision = decide(&policy(), &seen, &settled(4), at(0));
    assert_eq!(decision.desired.get(), 4);
    let internal_failure = Reading::Failed(Failure::of(FailureClass::Internal));
    assert_eq!(decision.metrics().next().unwrap().reading, internal_failure);
}

#[test]
fn r23_metric_of_an_unknown_kind_keeps_the_replica_count_and_shows_as_failed() {
    let mut policy = policy();
    policy.metrics[0].target = None;
    let reading = Reading::Failed(Failure::of(FailureClass::UnknownMetricKind));
    let decision = decide(&policy, &observe(4, reading), &settled(4), at(0));
    assert_eq!(decision.desired.get(), 4);
    assert_eq!(explain::targets(&decision), "<Failed>");
}

#[test]
fn r1_unprobed_reading_requests_a_probe_instead_of_a_change() {
    let decision = decide(&policy(), &observe(3, unprobed("900")), &settled(3), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (3, true));
    let decision = decide(&policy(), &observe(3, unprobed("100")), &settled(3), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (3, true));
    // A reading with a warning needs a probe too, because its samples may be stale.
    let decision = decide(&policy(), &observe(3, unprobed("900").warned()), &settled(3), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (3, true));
}

#[rstest]
#[case(3, "300")] // the load is at the target value
#[case(1, "0")] // at the minimum
#[case(10, "99999")] // at the maximum
fn r1_no_probe_is_needed_if_the_replica_count_would_not_change(#[case] replicas: u32, #[case] load: &str) {
    let decision = decide(&policy(), &observe(replicas, unprobed(load)), &settled(replicas), at(0));
    assert_eq!((decision.desired.get(), decision.needs_probe), (replicas, false));
}

#[test]
fn fallback_raises_the_count_after_its_delay_and_never_lowers_it() {
    let mut policy = policy();
    policy.fallback = Some(Fallback {
        after: Seconds::new(60),
        min_replicas: Replicas::new(5),
    });
    let mut run = Run::new(policy.clone(), 3);
    assert_eq!(run.step(0, failed()).desired.get(), 3);
    assert_eq!(run.step(59, failed()).desired.get(), 3);
    assert_eq!(run.step(1, failed()).desired.get(), 5);

    let mut high = Run::new(policy, 8);
    high.step(0, failed());
    assert_eq!(high.step(600, failed()).desired.get(), 8);
}

#[test]
fn r7_load_per_replica_is_rounded_up() {
    let per_replica = |replicas: u32, total: &str| {
        let decision = decide(&policy(), &observe(replicas, fresh(total)), &settled(replicas), at(0));
        decision.trail.metrics[0].proposal.unwrap().compared
    };
    assert_eq!(per_replica(4, "400"), Quantity::from_units(100));
    assert_eq!(per_replica(3, "10"), Quantity::from_nanos(3_333_333_334));
    assert_eq!(per_replica(3, "0"), Quantity::ZERO);
}

#[test]
fn r8_scale_up_waits_if_pods_that_are_starting_would_cover_the_load() {
    let basis = |ready: u32, load: &str| {
        let seen = Observation {
            ready: Some(Replicas::new(ready)),
            ..observe(4, fresh(load))
        };
        let decision = decide(&by_value(policy()), &seen, &settled(4), at(0));
        let proposal = decision.trail.metrics[0].proposal.unwrap();
        (proposal.replicas.get(), proposal.basis)
    };
    assert_eq!(basis(4, "150"), (6, Basis::AboveTarget));
    // Two of four pods are Ready at twice the target value. That needs four replicas, which already exist.
    assert_eq!(basis(2, "200"), (4, Basis::AwaitsReplicas));
    assert_eq!(basis(1, "200"), (4, Basis::AwaitsReplicas));
    assert_eq!(basis(2, "250"), (5, Basis::AboveTarget));
}

#[test]
fn r13_only_a_brief_failure_of_the_metric_that_calls_for_more_does_not_delay_the_scale_up() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(60);
    policy.metrics.push(metric("other", TargetKind::AverageValue, "10"));
    let seen = |load: Reading| {
        let mut seen = observe(5, load);
        seen.metrics.push(Measured::new(fresh("10")));
        seen
    };
    for (seconds, desired) in [(15, 9), (105, 9), (120, 5)] {
        let mut history = settled(5);
        for second in (0..seconds).step_by(15) {
            history = decide(&policy, &seen(failed()), &history, at(second)).history;
        }
        let readable = decide(&policy, &seen(fresh("900")), &history, at(seconds));
        assert_eq!(readable.desired.get(), desired, "after {seconds} s");
    }
}

#[test]
fn r13_recovery_of_a_low_metric_does_not_let_the_spike_of_another_through() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(120);
    policy.metrics.push(metric("other", TargetKind::AverageValue, "10"));
    let mut history = settled(5);
    for second in (0..=150).step_by(15) {
        let (load, other) = if second < 105 {
            ("500", failed())
        } else {
            ("900", fresh("10"))
        };
        let mut seen = observe(5, fresh(load));
        seen.metrics.push(Measured::new(other));
        let decision = decide(&policy, &seen, &history, at(second));
        assert_eq!(decision.desired.get(), 5);
        history = decision.history;
    }
}

/// Such a query's gaps follow each other so closely that a suspected gap never ends (R2).
#[rstest]
fn r13_flaky_ignored_metric_that_cannot_be_probed_scales_up_after_one_window(#[values(false, true)] suspected: bool) {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(120);
    policy.metrics[0].when_missing = WhenMissing::Ignore;
    policy.metrics[0].look_back = Seconds::new(300);
    policy.metrics.push(metric("other", TargetKind::AverageValue, "10"));
    let mut history = settled(5);
    if suspected {
        history.suspect_gaps(&policy, at(0));
    }
    for second in (0..=120).step_by(15) {
        let mut load = fresh(if second == 0 { "500" } else { "900" });
        if second % 60 == 30 {
            load = Reading::Missing { source_proven: false };
        } else if let Reading::Fresh { evidence, .. } = &mut load {
            *evidence = Evidence::Unprobeable;
        }
        let mut seen = observe(5, load);
        seen.metrics.push(Measured::new(fresh("50")));
        let decision = decide(&policy, &seen, &history, at(second));
        assert_eq!(
            decision.desired.get(),
            if second < 120 { 5 } else { 9 },
            "at {second} s"
        );
        history = decision.history;
    }
}

#[test]
fn r13_failed_queries_of_a_long_absent_ignored_metric_change_neither_window() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(60);
    policy.scale_down.window = Seconds::new(300);
    policy.metrics[0].when_missing = WhenMissing::Ignore;
    policy.metrics.push(metric("other", TargetKind::AverageValue, "10"));
    let mut history = settled(5);
    let mut evaluate = |second, load| {
        let mut seen = observe(5, load);
        seen.metrics.push(Measured::new(fresh("20")));
        let decision = decide(&policy, &seen, &history, at(second));
        history = decision.history;
        decision.desired.get()
    };
    for second in (0..=690).step_by(15) {
        if (300..=600).contains(&second) && second % 60 == 0 {
            assert_eq!(evaluate(second, failed()), 5);
        } else {
            let desired = evaluate(second, Reading::Missing { source_proven: false });
            assert!(second < 300 || desired == 2, "{desired} at {second} s");
        }
    }
    assert_eq!(evaluate(705, fresh("900")), 5);
}

#[test]
fn r14_blocked_scale_down_does_not_delay_a_later_scale_up() {
    let mut policy = policy();
    policy.scale_up.window = Seconds::new(60);
    policy.metrics.push(metric("other", TargetKind::AverageValue, "10"));
    let seen = |load: &str, other: Reading| {
        let mut seen = observe(5, fresh(load));
        seen.metrics.push(Measured::new(other));
        seen
    };
    let blocked = decide(&policy, &seen("200", failed()), &settled(5), at(0));
    assert_eq!(blocked.desired.get(), 5);
    let readable = decide(&policy, &seen("900", fresh("10")), &blocked.history, at(15));
    assert_eq!(readable.desired.get(), 9);
}

#[test]
fn r11_first_metric_is_chosen_if_two_proposals_are_equal() {
    let mut policy = policy();
    policy.metrics.push(metric("other", TargetKind::AverageValue, "100"));
    let mut seen = observe(4, fresh("700"));
    seen.metrics.push(Measured::new(fresh("700")));
    let decision = decide(&policy, &seen, &settled(4), at(0));
    assert_eq!(decision.winner().unwrap().metric, "load");
}
