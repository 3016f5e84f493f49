//! Cases at zero replicas. In the case names, `on` and `off` refer to the HPA's scale-to-zero feature gate. With the
//! gate on, 0 replicas means scaled to zero. With it off, 0 is a pause.

use autoscaler_core::{FailureClass, RatePolicy, ScalingRules};
use rstest::rstest;

use super::pods::Pods;
use super::row::{Metric, Row, at, free, judge};

#[rstest]
#[case::e16_on_value("E16", (0, 6), Row::value, (15_000, 20_000), 2)]
#[case::e17_off_value("E17", (0, 6), Row::value, (15_000, 20_000), 0)]
#[case::e18_on_at_the_target("E18", (0, 6), Row::value, (1_000, 1_000), 1)]
#[case::e19_off_at_the_target("E19", (0, 6), Row::value, (1_000, 1_000), 0)]
#[case::e39_on_with_a_raised_minimum("E39", (2, 6), Row::value, (15_000, 10_000), 2)]
#[case::e40_off_with_a_raised_minimum("E40", (2, 6), Row::value, (15_000, 10_000), 0)]
#[case::e62_below_the_minimum("E62", (3, 5), cpu, (90, 0), 0)]
#[case::k12_first_step_is_capped("K12", (0, 100), Row::average, (1_000, 30_000), 4)]
#[case::k13_any_load_starts_one_pod("K13", (0, 100), Row::value, (10_000, 1), 1)]
fn target_at_zero_wakes_unless_it_is_paused(
    #[case] id: &str,
    #[case] (min, max): (u32, u32),
    #[case] metric: fn(Row, i64, i64) -> Row,
    #[case] (target, value): (i64, i64),
    #[case] hpa: u32,
) {
    let mut row = metric(Row::at(0).bounds(min.max(1), max).default_rules(), target, value);
    if min == 0 {
        row = row.sleeping();
    }
    let is_paused = ["E17", "E19", "E40", "E62"].contains(&id);
    row.history.sleep.since = (!is_paused).then(|| at(-600));
    let decision = row.decide();
    assert_eq!(decision.is_disabled(), is_paused, "{id}");
    judge(id, decision.desired.get(), hpa);
}

fn cpu(row: Row, percent: i64, _no_pod: i64) -> Row {
    row.per_pod(Metric::Cpu(percent), Pods::default())
}

/// K11: with only a `Percent` policy, the HPA can never scale up from zero.
#[test]
fn case_k11_percent_policy_allows_one_replica_from_zero() {
    let up = ScalingRules {
        policies: vec![RatePolicy::percent(900, 60)],
        ..free(ScalingRules::default_scale_up())
    };
    let row = Row::at(0).rules(up, free(ScalingRules::default_scale_down()));
    let mut row = row.wants(30).sleeping();
    row.history.sleep.since = Some(at(-600));
    judge("K11", row.desired(), 0);
}

/// The HPA scales these rows to zero at once. This crate first waits for the idle time.
#[rstest]
#[case::d1_3_legacy("D1.3", 1, 10, Row::average, (1_000, 0), 0)]
#[case::d3_3_behavior("D3.3", 1, 10, Row::average, (1_000, 0), 0)]
#[case::e33_no_load("E33", 5, 6, Row::value, (20_000, 0), 0)]
fn last_replica_is_not_removed_as_soon_as_load_ends(
    #[case] id: &str,
    #[case] current: u32,
    #[case] max: u32,
    #[case] metric: fn(Row, i64, i64) -> Row,
    #[case] (target, value): (i64, i64),
    #[case] hpa: u32,
) {
    let row = metric(Row::at(current).bounds(1, max).default_rules(), target, value);
    judge(id, row.sleeping().desired(), hpa);
}

/// E27: a paused target evaluates neither its CPU metric nor a metric of an unknown kind.
#[test]
fn case_e27_a_target_at_zero_is_not_measured() {
    let row = Row::at(0)
        .bounds(1, 6)
        .per_pod(Metric::Cpu(30), Pods::default())
        .failing(FailureClass::UnknownMetricKind);
    let decision = row.decide();
    assert_eq!(decision.metrics().count(), 0);
    judge("E27", decision.desired.get(), 0);
}
