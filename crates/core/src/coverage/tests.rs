#![expect(deprecated, reason = "`judge` is deprecated but still released, so it stays tested")]

use proptest::prelude::*;

use super::*;
use crate::{Failure, Quantity};

mod fill;

const MINUTE: SignedDuration = SignedDuration::from_mins(1);

fn value() -> Quantity {
    Quantity::from_units(120)
}

fn fresh(evidence: Evidence) -> Reading {
    Reading::Fresh {
        value: value(),
        evidence,
    }
}

fn partial(cause: PartialCause) -> Reading {
    Reading::Partial { value: value(), cause }
}

/// Returns expectations for ten unchanged replicas and a maximum sample age of one minute.
fn expected() -> Expected {
    Expected {
        max_sample_age: MINUTE,
        replicas: Replicas::new(10),
        replicas_before: ReplicasBefore::of(Replicas::new(10)),
        ready: None,
    }
}

fn shrunk(from: u32, to: u32) -> Expected {
    Expected {
        replicas: Replicas::new(to),
        replicas_before: ReplicasBefore::of(Replicas::new(from)),
        ..expected()
    }
}

fn expecting_pods(ready: u32) -> Expected {
    Expected {
        ready: Some(Replicas::new(ready)),
        ..expected()
    }
}

const FULL: Fill = Fill::Samples { now: 4, lately: 4 };
const EMPTY: Fill = Fill::Samples { now: 0, lately: 0 };

/// Returns a probe result with no missing data: ten series now and before, a recent sample, and a full range.
fn whole() -> Coverage {
    Coverage {
        age: Some(SignedDuration::from_secs(15)),
        now: 10,
        before: 10,
        old: 10,
        back: 0,
        down: 0,
        own_pods: 0,
        over: Some(MINUTE),
        fill: FULL,
    }
}

fn judged(coverage: Coverage, expected: &Expected) -> Reading {
    judge(fresh(Evidence::Unprobed), &[coverage], expected)
}

#[test]
fn r1_reading_is_marked_as_probed_if_its_samples_are_recent_and_complete() {
    assert_eq!(judged(whole(), &expected()), fresh(Evidence::Probed));
    assert_eq!(
        judged(
            Coverage {
                age: Some(MINUTE),
                ..whole()
            },
            &expected()
        ),
        fresh(Evidence::Probed)
    );
}

#[test]
fn r1_reading_is_stale_if_its_newest_sample_exceeds_the_maximum_age() {
    let age = SignedDuration::from_millis(60_001);
    let coverage = Coverage {
        age: Some(age),
        ..whole()
    };
    assert_eq!(judged(coverage, &expected()), Reading::Stale { age, limit: MINUTE });
}

#[test]
fn r1_r3_reading_with_a_warning_stays_partial_unless_its_samples_are_stale() {
    let warned = |evidence| fresh(evidence).warned();
    let judged = |coverage| judge(warned(Evidence::Unprobed), &[coverage], &expected());
    assert_eq!(judged(whole()), warned(Evidence::Probed));
    let age = MINUTE * 3;
    let old = Coverage {
        age: Some(age),
        ..whole()
    };
    assert_eq!(judged(old), Reading::Stale { age, limit: MINUTE });
}

#[test]
fn r1_reading_is_stale_if_any_selector_is_stale() {
    let old = Coverage {
        age: Some(MINUTE * 3),
        ..whole()
    };
    let coverages = [old, whole()];
    let stale = Reading::Stale {
        age: MINUTE * 3,
        limit: MINUTE,
    };
    assert_eq!(judge(fresh(Evidence::Unprobed), &coverages, &expected()), stale);
}

#[test]
fn r2_losing_half_of_the_series_makes_the_reading_partial() {
    let coverage = Coverage { now: 5, ..whole() };
    assert_eq!(
        judged(coverage, &expected()),
        partial(PartialCause::FewerSeries { now: 5, before: 10 })
    );
}

#[test]
fn r2_losing_all_series_of_a_selector_makes_the_reading_partial() {
    let coverage = Coverage {
        age: None,
        now: 0,
        fill: EMPTY,
        ..whole()
    };
    assert_eq!(
        judged(coverage, &expected()),
        partial(PartialCause::FewerSeries { now: 0, before: 10 })
    );
}

#[test]
fn r2_reading_stays_fresh_if_series_drop_in_proportion_to_a_scale_down() {
    let table = [
        (10, 10, 5, 5, true),
        (10, 10, 5, 4, false),
        (9, 10, 5, 4, true),
        (3, 10, 9, 2, true),
        (3, 10, 9, 1, false),
    ];
    for (before, from, to, now, explained) in table {
        let reading = judged(Coverage { now, before, ..whole() }, &shrunk(from, to));
        assert_eq!(
            reading == fresh(Evidence::Probed),
            explained,
            "{before} series before, {now} now, {from} -> {to}"
        );
    }
}

#[test]
fn r2_reading_is_partial_if_series_disappear_after_a_scale_up() {
    let coverage = Coverage { now: 9, ..whole() };
    assert_eq!(
        judged(coverage, &shrunk(5, 10)),
        partial(PartialCause::FewerSeries { now: 9, before: 10 })
    );
}

#[test]
fn r2_reading_stays_fresh_if_series_are_added() {
    assert_eq!(
        judged(Coverage { now: 20, ..whole() }, &expected()),
        fresh(Evidence::Probed)
    );
}

#[test]
fn r2_reading_is_partial_if_a_ready_pod_has_no_series() {
    let coverage = |own_pods| Coverage { own_pods, ..whole() };
    let ready = Replicas::new(5);
    assert_eq!(
        judged(coverage(4), &expecting_pods(5)),
        partial(PartialCause::FewerPods { covered: 4, ready })
    );
    assert_eq!(judged(coverage(5), &expecting_pods(5)), fresh(Evidence::Probed));
    assert_eq!(judged(coverage(6), &expecting_pods(5)), fresh(Evidence::Probed));
}

#[test]
fn r2_pod_count_is_not_checked_if_the_series_come_from_another_workload() {
    assert_eq!(
        judged(Coverage { own_pods: 0, ..whole() }, &expecting_pods(5)),
        fresh(Evidence::Probed)
    );
}

#[test]
fn r2_down_scrape_targets_make_the_reading_partial_unless_replicas_were_removed() {
    let coverage = Coverage { down: 2, ..whole() };
    assert_eq!(
        judged(coverage.clone(), &expected()),
        partial(PartialCause::TargetsDown { down: 2 })
    );
    // Each removed replica accounts for one scrape target that is down, because the scrape configuration may still list
    // its pod.
    assert_eq!(judged(coverage.clone(), &shrunk(12, 10)), fresh(Evidence::Probed));
    assert_eq!(
        judged(coverage, &shrunk(11, 10)),
        partial(PartialCause::TargetsDown { down: 2 })
    );
}

#[test]
fn r2_selector_that_never_had_series_leaves_the_reading_fresh() {
    let none = Coverage {
        age: None,
        now: 0,
        before: 0,
        old: 0,
        back: 0,
        down: 0,
        own_pods: 0,
        over: Some(MINUTE),
        fill: EMPTY,
    };
    let coverages = [whole(), none];
    assert_eq!(
        judge(fresh(Evidence::Unprobed), &coverages, &expected()),
        fresh(Evidence::Probed)
    );
}

#[test]
fn r4_value_without_any_series_is_missing() {
    let none = Coverage {
        age: None,
        now: 0,
        before: 0,
        old: 0,
        back: 0,
        down: 0,
        own_pods: 0,
        over: Some(MINUTE),
        fill: EMPTY,
    };
    assert_eq!(judged(none, &expected()), Reading::Missing { source_proven: false });
}

#[test]
fn data_checks_leave_missing_partial_and_failed_readings_unchanged() {
    let readings = [
        Reading::Missing { source_proven: true },
        Reading::TooMany { series: 2, pod: None },
        partial(PartialCause::FewerSeries { now: 1, before: 2 }),
        Reading::Failed(Failure::of(FailureClass::Timeout)),
    ];
    for reading in readings {
        assert_eq!(judge(reading.clone(), &[whole()], &expected()), reading);
    }
}

fn coverages() -> impl Strategy<Value = Coverage> {
    (
        proptest::option::of(0_i64..600),
        0_u64..30,
        0_u64..30,
        0_u64..3,
        0_u64..3,
        0_u64..30,
        proptest::option::of((0_u64..30, 0_u64..30)),
    )
        .prop_map(|(age, now, before, back, down, own_pods, fill)| Coverage {
            age: age.map(SignedDuration::from_secs),
            now,
            before,
            old: before,
            back,
            down,
            own_pods,
            over: Some(MINUTE),
            fill: fill.map_or(Fill::NotAsked, |(now, lately)| Fill::Samples { now, lately }),
        })
}

proptest! {
    /// A scale-down is safe only if a reading that passed its probe has recent samples and has lost no series.
    #[test]
    fn probed_reading_never_has_stale_samples_or_lost_series(coverage in coverages(), from in 1_u32..20, to in 1_u32..20) {
        let reading = judged(coverage.clone(), &shrunk(from, to));
        if reading == fresh(Evidence::Probed) {
            prop_assert!(coverage.age.is_none_or(|age| age <= MINUTE));
            prop_assert!(coverage.down <= u64::from(from.saturating_sub(to)));
            prop_assert!(u128::from(coverage.now) * u128::from(from.max(to)) + u128::from(from.max(to)) > u128::from(coverage.before) * u128::from(to));
            prop_assert!(to < from || coverage.now >= coverage.before);
        }
    }
}

fn minutes(times: &[i64]) -> BTreeSet<SignedDuration> {
    times.iter().copied().map(SignedDuration::from_mins).collect()
}

#[test]
fn r2_probe_looks_back_six_hours_for_series_of_scrape_targets_that_are_down() {
    assert_eq!(had_series(MINUTE), minutes(&[1, 2, 5, 10, 15, 20, 40, 80, 160, 360]));
    // No offset is shorter than the lookback, because the query still sees a series for that long after it ends.
    assert_eq!(
        had_series(SignedDuration::from_mins(30)),
        minutes(&[30, 40, 80, 160, 360])
    );
    assert_eq!(had_series(SignedDuration::from_hours(24)), minutes(&[1_440]));
}

#[test]
fn r4_probe_of_an_empty_result_looks_for_series_from_one_minute_to_six_hours_ago() {
    assert_eq!(
        had_series_before_the_absence(MINUTE),
        minutes(&[1, 2, 5, 10, 15, 20, 40, 80, 160, 360])
    );
}

#[test]
fn r2_sample_count_is_not_checked_for_very_long_ranges() {
    assert!(is_fill_looked_at(LONGEST_FILL));
    assert!(!is_fill_looked_at(LONGEST_FILL + SignedDuration::from_secs(1)));
}
