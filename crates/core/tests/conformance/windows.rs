//! Cases for stabilization windows: D4, D5 and the window rows of E and K.
//!
//! The HPA keeps each recommendation, but this crate groups those within a tenth of the window (R13). The test asserts
//! that the recommendations of D4 and D5 are too far apart to be grouped. Row R13 shows where the grouping matters.

use autoscaler_core::{LimitCause, ScalingRules, Seconds};
use rstest::rstest;

use super::pods::Pods;
use super::row::{Metric, Row, free, judge};

/// Sets the scale-up and scale-down windows in seconds, and removes the rate limits.
fn windows(row: Row, up: u32, down: u32) -> Row {
    let with = |rules, window| ScalingRules {
        window: Seconds::new(window),
        ..free(rules)
    };
    row.rules(
        with(ScalingRules::default_scale_up(), up),
        with(ScalingRules::default_scale_down(), down),
    )
}

/// Each row has earlier recommendations, and the lengths of the scale-up and scale-down windows. A recommendation is a
/// replica count and an age in seconds.
#[rstest]
#[case::d4_3_legacy_none_higher("D4.3", &[(1, 120), (2, 60)], (5, 3), (0, 300), 3)]
#[case::d4_4_legacy_old_ones("D4.4", &[(10, 600), (9, 540)], (10, 3), (0, 300), 3)]
#[case::d5_1_none_stored("D5.1", &[], (100, 5), (0, 0), 5)]
#[case::d5_2_down("D5.2", &[(4, 120), (5, 60)], (100, 3), (0, 180), 5)]
#[case::d5_3_up("D5.3", &[(4, 120), (5, 60)], (1, 7), (300, 0), 4)]
#[case::d5_6_down_old_ones("D5.6", &[(10, 600), (9, 540)], (100, 3), (0, 0), 3)]
#[case::d5_7_up_old_ones("D5.7", &[(10, 600), (9, 540)], (1, 100), (0, 0), 100)]
#[case::k17_legacy_recommendation_above_the_present_count("K17", &[(10, 60)], (4, 2), (0, 300), 8)]
#[case::k18_recommendation_above_the_present_count("K18", &[(10, 60)], (4, 2), (0, 300), 4)]
fn windows_stabilize_as_in_the_hpa(
    #[case] id: &str,
    #[case] recommendations: &[(u32, i64)],
    #[case] (current, desired): (u32, u32),
    #[case] (up, down): (u32, u32),
    #[case] hpa: u32,
) {
    let tenth = i64::from(up.max(down)) / 10;
    let far_apart = recommendations.windows(2).all(|pair| pair[0].1 - pair[1].1 > tenth);
    assert!(
        far_apart,
        "{id}: the recommendations are so close that the history would group them"
    );

    let row = windows(Row::at(current), up, down).recommended(recommendations);
    judge(id, row.wants(desired).desired(), hpa);
}

/// E29: like the HPA, a new autoscaler records the current count as its first recommendation (R14).
#[test]
fn case_e29_new_autoscaler_does_not_scale_down_at_once() {
    let pods = Pods::parse("r100/1000 r300/1000 r500/1000 r250/1000x2", 0);
    let row = Row::at(5).bounds(2, 6).default_rules();
    let row = row.per_pod(Metric::Cpu(50), pods).new_object();
    let decision = row.decide();
    let cause = &decision.limit().expect("the window holds").cause;
    assert!(matches!(cause, LimitCause::Window { uncertain: false, .. }));
    judge("E29", decision.desired.get(), 5);
}

/// E87: the recommendation of 4 from a minute ago still applies, and that of 10 from ten minutes ago has expired.
#[test]
fn case_e87_scale_down_is_held_by_a_recent_recommendation() {
    let row = Row::at(4).bounds(1, 5).default_rules();
    let row = row.per_pod(Metric::Cpu(100), Pods::parse("r50/100x3", 0));
    let decision = row.recommended(&[(10, 600), (4, 60)]).decide();
    let cause = &decision.limit().expect("the window holds").cause;
    assert!(matches!(cause, LimitCause::Window { .. }));
    judge("E87", decision.desired.get(), 4);
}

/// K19 and K20: the HPA cannot distinguish a restart from a new autoscaler, so it starts both windows with the current
/// count. This crate restores the stored history after a restart, so a new autoscaler can scale up at once.
#[rstest]
#[case::k19_with_a_scale_up_window("K19", 60, 3)]
#[case::k20_without_a_scale_up_window("K20", 0, 9)]
fn new_autoscaler_scales_up_at_once(#[case] id: &str, #[case] up: u32, #[case] hpa: u32) {
    let row = windows(Row::at(3), up, 300).wants(9).new_object();
    judge(id, row.desired(), hpa);
}
