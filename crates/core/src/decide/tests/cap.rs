//! Tests of decisions with `maxReplicasFrom` (R35).

use rstest::rstest;

use super::fixtures::*;
use super::planned::{asleep, changes, expecting, failed, from_zero, once, scheduled};
use crate::cap::Cap;
use crate::*;

fn capped(reading: &Reading, facts: Observation) -> Observation {
    let cap = Cap::after(None, reading, at(0));
    Observation { cap, ..facts }
}

#[rstest]
#[case::rounds_down(fresh("6.9"), 2, "900", 6)]
#[case::above_the_recommendation(fresh("6"), 2, "400", 4)]
#[case::scales_down(fresh("3"), 8, "800", 3)]
#[case::not_below_the_minimum(fresh("-1"), 8, "800", 1)]
#[case::unchecked_cap_only_holds(unprobed("3"), 5, "800", 5)]
#[case::unchecked_cap_lets_the_metric_scale_down(unprobed("3"), 5, "200", 2)]
#[case::empty_result(Reading::Missing { source_proven: false }, 2, "900", 9)]
fn r35_cap_limits_the_recommendation(#[case] cap: Reading, #[case] from: u32, #[case] load: &str, #[case] to: u32) {
    let decision = once(&policy(), from, fresh(load), &capped(&cap, plain()));
    assert_eq!(decision.desired.get(), to);
}

#[test]
fn r35_scale_down_to_the_cap_waits_for_the_window() {
    let cap = |now| capped(&fresh(if now < 0 { "9" } else { "3" }), plain());
    assert_eq!(changes(&windowed(), 8, &fresh("800"), cap), [(300, 3)]);
}

#[test]
fn r35_cap_limits_a_forecast_but_not_a_schedule_a_fallback_or_a_data_hold() {
    let desired = |policy: &Policy, reading, facts| {
        let decision = once(policy, 5, reading, &capped(&fresh("3"), facts));
        decision.desired.get()
    };
    assert_eq!(desired(&policy(), fresh("100"), expecting("100", "800", "0")), 3);
    assert_eq!(desired(&policy(), fresh("900"), scheduled(Some(4), None, 0)), 4);
    assert_eq!(desired(&policy(), fresh("900").warned(), plain()), 5);
    let mut policy = policy();
    policy.fallback = Some(Fallback {
        min_replicas: Replicas::new(7),
        after: Seconds::ZERO,
    });
    assert_eq!(desired(&policy, failed(), plain()), 7);
}

#[test]
fn r35_cap_of_zero_still_lets_work_wake_one_replica() {
    let facts = capped(&fresh("0"), plain());
    let desired = |load| asleep(&from_zero(), fresh(load), &facts).desired.get();
    assert_eq!([desired("0"), desired("900")], [0, 1]);
}

#[test]
fn r35_last_cap_stays_for_five_minutes_after_the_first_failure() {
    let mut cap = Cap::after(None, &fresh("4"), at(0));
    for second in [60, 200, 359] {
        cap = Cap::after(cap, &failed(), at(second));
        assert_eq!(cap, Some(Cap::from_stored(Replicas::new(4), Some(at(360)))));
    }
    assert_eq!(Cap::after(cap, &failed(), at(360)), None);
}

#[test]
fn r35_summary_gives_the_uncapped_recommendation() {
    let summary = |cap| explain::summary(&once(&policy(), 5, fresh("900"), &capped(&cap, plain())));
    insta::assert_snapshot!([fresh("6"), fresh("0"), unprobed("3")].map(summary).join("\n"));
}
