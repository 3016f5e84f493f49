//! Tests of decisions with schedules (R32) and forecasts (R33).

use rstest::rstest;

use super::fixtures::*;
use crate::forecast::Forecast;
use crate::history::Sleep;
use crate::schedule::{Periods, Schedule, Schedules};
use crate::*;

/// Returns the state of one schedule that lasts from second 0 to second 600.
pub(super) fn scheduled(min: Option<u32>, max: Option<u32>, now: i64) -> Observation {
    let (from, until) = (at(0), at(600));
    let [min, max] = [min, max].map(|count| count.map(Replicas::new));
    let list = vec![Schedule::new("event", min, max, Periods::Once { from, until })];
    Observation {
        scheduled: Schedules::new(jiff::tz::TimeZone::UTC, list, jiff::SignedDuration::ZERO).at(at(now)),
        would_wake: Some(true),
        ..plain()
    }
}

pub(super) fn expecting(level: &str, rise: &str, margin: &str) -> Observation {
    let forecast = Forecast::new(quantity(level), quantity(rise), quantity(margin), 7);
    let mut facts = plain();
    facts.metrics[0].forecast = Some(forecast);
    facts.would_wake = Some(true);
    facts
}

pub(super) fn failed() -> Reading {
    Reading::Failed(Failure::of(FailureClass::Unreachable))
}

pub(super) fn once(policy: &Policy, replicas: u32, reading: Reading, facts: &Observation) -> Decision {
    decide(
        policy,
        &observe_with(replicas, reading, facts),
        &settled(replicas),
        at(0),
    )
}

/// Applies a decision every 15 s for 20 minutes, and returns each change as its second and the new replica count.
pub(super) fn changes(
    policy: &Policy,
    mut replicas: u32,
    reading: &Reading,
    facts: impl Fn(i64) -> Observation,
) -> Vec<(i64, u32)> {
    let (mut history, mut changes) = (settled(replicas), Vec::new());
    for second in (-30..1_200).step_by(15) {
        let observation = observe_with(replicas, reading.clone(), &facts(second));
        let decision = decide(policy, &observation, &history, at(second));
        history = decision.history.clone();
        if let Some((_, to)) = decision.change() {
            history.record_change(change(replicas, to.get(), at(second), ChangeCause::Ours), policy);
            replicas = to.get();
            changes.push((second, replicas));
        }
    }
    changes
}

pub(super) fn from_zero() -> Policy {
    let mut policy = windowed();
    policy.bounds = Bounds::from_zero(Replicas::new(10), Seconds::new(300)).unwrap();
    let target = policy.metrics[0].target.as_mut().unwrap();
    *target = target.with_activation(quantity("5"));
    policy
}

pub(super) fn asleep(policy: &Policy, reading: Reading, facts: &Observation) -> Decision {
    let mut history = settled(0);
    history.sleep = Sleep::beginning(at(-60));
    decide(policy, &observe_with(0, reading, facts), &history, at(0))
}

#[test]
fn r32_scheduled_minimum_applies_at_once_and_ends_after_the_scale_down_window() {
    let mut policy = windowed();
    policy.scale_up.policies = vec![RatePolicy::pods(1, 600)];
    policy.cooldown.up = Seconds::new(3_600);
    let changes = changes(&policy, 2, &fresh("200"), |now| scheduled(Some(8), None, now));
    assert_eq!(changes, [(0, 8), (885, 2)]);
}

#[rstest]
#[case::minimum(Some(8), None, 8)]
#[case::maximum(None, Some(2), 2)]
#[case::off(None, Some(0), 0)]
fn r32_schedule_needs_no_metric_and_no_probe(#[case] min: Option<u32>, #[case] max: Option<u32>, #[case] desired: u32) {
    for reading in [failed(), unprobed("500"), Reading::Missing { source_proven: false }] {
        let decision = once(&windowed(), 5, reading, &scheduled(min, max, 0));
        assert_eq!((decision.desired.get(), decision.needs_probe), (desired, false));
        assert_eq!(decision.trail.schedule.as_ref().unwrap().replicas.get(), desired);
    }
}

#[rstest]
#[case::at_the_minimum(6, "200", None, 6)]
#[case::above_it(9, "200", None, 6)]
#[case::below_it(4, "200", None, 4)]
#[case::overloaded(4, "800", None, 8)]
#[case::idle(6, "0", None, 6)]
#[case::last_replica(1, "0", None, 1)]
#[case::valid_maximum(6, "200", Some(3), 3)]
fn r32_minimum_of_a_malformed_schedule_only_limits_a_scale_down(
    #[case] replicas: u32,
    #[case] load: &str,
    #[case] max: Option<u32>,
    #[case] expected: u32,
) {
    let (from, until) = (at(0), at(600));
    let valid = Schedule::new("event", None, max.map(Replicas::new), Periods::Once { from, until });
    let schedules = Schedules::new(jiff::tz::TimeZone::UTC, vec![valid], jiff::SignedDuration::ZERO)
        .with_malformed_minimum(Some(Replicas::new(6)));
    let facts = |now| Observation {
        scheduled: schedules.at(at(now)),
        would_wake: Some(true),
        ..plain()
    };
    let changes = changes(&from_zero(), replicas, &fresh(load), facts);
    assert_eq!(changes.last().map_or(replicas, |(_, count)| *count), expected);
    assert_eq!(asleep(&from_zero(), fresh("0"), &facts(0)).desired, Replicas::ZERO);
}

#[test]
fn r32_metrics_scale_freely_between_a_scheduled_minimum_and_maximum() {
    let desired = |load| {
        once(&policy(), 5, fresh(load), &scheduled(Some(3), Some(7), 0))
            .desired
            .get()
    };
    assert_eq!(["100", "400", "600", "900"].map(desired), [3, 4, 6, 7]);
}

#[test]
fn r32_scheduled_maximum_skips_window_cooldown_and_min_replicas_but_obeys_the_policies() {
    let mut policy = windowed();
    policy.bounds = Bounds::new(Replicas::new(4), Replicas::new(10)).unwrap();
    policy.scale_down.policies = vec![RatePolicy::pods(3, 60)];
    policy.cooldown.down = Seconds::new(3_600);
    let changes = changes(&policy, 8, &fresh("800"), |now| scheduled(None, Some(2), now));
    assert_eq!(changes, [(0, 5), (60, 2), (600, 8)]);
}

#[test]
fn r32_scheduled_maximum_waits_for_a_rollout() {
    let mut facts = scheduled(None, Some(0), 0);
    facts.rollout = Some(Rollout::GenerationLags);
    let decision = once(&policy(), 5, fresh("500"), &facts);
    assert_eq!(decision.desired.get(), 5);
    assert!(matches!(decision.limit().unwrap().cause, LimitCause::Rollout(_)));
}

#[test]
fn r32_target_that_is_switched_off_returns_to_min_replicas_without_a_metric() {
    let mut policy = windowed();
    policy.bounds = Bounds::new(Replicas::new(2), Replicas::new(10)).unwrap();
    let changes = changes(&policy, 5, &failed(), |now| scheduled(None, Some(0), now));
    assert_eq!(changes, [(0, 0), (600, 2)]);
}

#[test]
fn r32_work_and_fallback_do_not_wake_a_target_that_is_switched_off() {
    let mut policy = from_zero();
    policy.fallback = Some(Fallback {
        after: Seconds::new(60),
        min_replicas: Replicas::new(3),
    });
    let off = |now| scheduled(None, Some(0), now);
    assert_eq!(changes(&policy, 3, &fresh("300"), off), [(0, 0), (600, 3)]);
    assert_eq!(changes(&policy, 3, &failed(), off), [(0, 0), (660, 3)]);
}

#[test]
fn r32_scheduled_minimum_wakes_an_idle_target_and_keeps_it_awake() {
    let facts = |now| scheduled(Some(4), None, now);
    assert_eq!(asleep(&from_zero(), failed(), &facts(0)).desired.get(), 4);
    assert_eq!(
        changes(&from_zero(), 1, &fresh("0"), facts),
        [(0, 4), (885, 1), (900, 0)]
    );
}

#[test]
fn r32_schedule_does_not_end_a_pause_but_a_new_autoscaler_adopts_a_target_that_is_off() {
    let paused = once(&policy(), 0, fresh("500"), &scheduled(Some(4), None, 0));
    assert!(paused.is_disabled() && paused.change().is_none());
    let off = observe_with(0, failed(), &scheduled(None, Some(0), 0));
    assert!(decide(&policy(), &off, &History::default(), at(0)).stays_asleep());
}

#[rstest]
#[case::rise("520", "310", "25", 9)]
#[case::no_tolerance_upward("500", "0", "1", 6)]
#[case::tolerance_downward("450", "0", "0", 5)]
#[case::below_the_tolerance("300", "40", "0", 4)]
#[case::never_below_the_metric("200", "-200", "0", 2)]
#[case::never_above_max_replicas("200", "5000", "0", 10)]
fn r33_forecast_only_raises_the_recommendation(
    #[case] level: &str,
    #[case] rise: &str,
    #[case] margin: &str,
    #[case] desired: u32,
) {
    let decision = once(&policy(), 5, fresh("200"), &expecting(level, rise, margin));
    assert_eq!(decision.desired.get(), desired);
}

#[test]
fn r33_forecast_needs_a_readable_and_probed_metric_with_an_average_value() {
    let facts = expecting("500", "400", "0");
    let unread = once(&policy(), 5, failed(), &facts);
    assert!(unread.merged().is_none() && unread.change().is_none());
    assert!(once(&policy(), 5, unprobed("500"), &facts).needs_probe);
    assert_eq!(once(&by_value(policy()), 5, fresh("100"), &facts).change(), None);
}

#[rstest]
#[case::margin_alone("5", "50", 0)]
#[case::expected_work("250", "0", 3)]
fn r33_forecast_counts_as_work_only_above_the_activation_value_without_its_margin(
    #[case] rise: &str,
    #[case] margin: &str,
    #[case] desired: u32,
) {
    let facts = expecting("0", rise, margin);
    assert_eq!(asleep(&from_zero(), fresh("0"), &facts).desired.get(), desired);
    let changes = changes(&from_zero(), 1, &fresh("0"), |_| facts.clone());
    assert_eq!(changes.last().unwrap().1, desired);
}

#[test]
fn summary_names_the_schedule_or_explains_the_forecast() {
    let decisions = [
        once(&policy(), 2, fresh("200"), &scheduled(Some(8), None, 0)),
        once(&policy(), 8, fresh("200"), &scheduled(Some(8), None, 0)),
        once(&policy(), 2, fresh("900"), &scheduled(Some(4), None, 0)),
        once(&policy(), 3, fresh("900"), &scheduled(None, Some(3), 0)),
        once(&policy(), 5, failed(), &scheduled(None, Some(0), 0)),
        asleep(&policy(), failed(), &scheduled(None, Some(0), 0)),
        asleep(&policy(), failed(), &scheduled(None, Some(0), 600)),
        asleep(&from_zero(), fresh("0"), &scheduled(Some(4), None, 0)),
        once(&policy(), 5, fresh("520"), &expecting("520", "310", "25")),
        once(&policy(), 5, fresh("520"), &expecting("520", "-40", "0")),
        once(&policy(), 5, fresh("520"), &expecting("520", "0", "25")),
        asleep(&from_zero(), fresh("0"), &expecting("0", "250", "0")),
    ];
    insta::assert_snapshot!(decisions.each_ref().map(explain::summary).join("\n"));
}

#[test]
fn r32_target_with_min_replicas_0_gets_one_replica_when_its_off_period_ends() {
    let mut facts = scheduled(None, Some(0), 600);
    let no_series = Reading::Missing { source_proven: false };
    assert!(asleep(&from_zero(), no_series.clone(), &facts).stays_asleep());
    facts.was_switched_off = true;
    let decision = asleep(&from_zero(), no_series, &facts);
    assert_eq!(decision.desired.get(), 1);
    insta::assert_snapshot!(explain::summary(&decision));
}

#[test]
fn change_is_attributed_to_the_metric_the_forecast_the_schedule_or_the_bound_that_causes_it() {
    let cases = [
        ("metric load", once(&policy(), 2, fresh("900"), &plain())),
        ("metric load", once(&policy(), 2, fresh("9000"), &plain())),
        (
            "metric load",
            once(&policy(), 2, fresh("900"), &scheduled(Some(4), None, 0)),
        ),
        (
            "metric load",
            once(&policy(), 2, fresh("900"), &scheduled(None, Some(4), 0)),
        ),
        (
            "metric load",
            once(&policy(), 8, fresh("100"), &scheduled(Some(4), None, 0)),
        ),
        ("metric load", asleep(&from_zero(), fresh("250"), &plain())),
        (
            "forecast of metric load",
            once(&policy(), 5, fresh("520"), &expecting("520", "310", "25")),
        ),
        (
            "schedule event",
            once(&policy(), 2, fresh("200"), &scheduled(Some(8), None, 0)),
        ),
        (
            "schedule event",
            once(&policy(), 5, fresh("900"), &scheduled(None, Some(3), 0)),
        ),
        (
            "schedule event",
            once(&policy(), 5, failed(), &scheduled(None, Some(0), 0)),
        ),
        (
            "end of a schedule",
            asleep(&policy(), failed(), &scheduled(None, Some(0), 600)),
        ),
        ("maxReplicas", once(&policy(), 12, fresh("1200"), &plain())),
    ];
    for (expected, decision) in cases {
        assert!(decision.change().is_some());
        assert_eq!(explain::decider(&decision), expected, "{}", explain::summary(&decision));
    }
}

#[test]
fn summary_of_a_delayed_change_names_a_count_within_the_bounds() {
    let mut policy = policy();
    policy.bounds = Bounds::new(Replicas::new(2), Replicas::new(10)).unwrap();
    policy.scale_down.policies = vec![RatePolicy::pods(1, 60)];
    let summary = explain::summary(&once(&policy, 7, fresh("100"), &plain()));
    assert!(
        summary.starts_with("scaling down from 7 to 6 instead of 2: "),
        "{summary}"
    );
}
