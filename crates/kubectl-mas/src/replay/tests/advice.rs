//! Tests that a report gives a patch only where the evidence supports it, and that the patch is small.
//! `tests/apiserver/plugin/untidy.rs` has the cases that need real queries.

use jiff::{SignedDuration, Timestamp};
use rstest::rstest;
use serde_json::{Value, json};

use super::{Case, choose, manifest};
use crate::replay::advice::diagnosis::{Problem, Severity};
use crate::replay::render::conclusion::conclusion;
use crate::replay::timeline::{ReplicaCount, Sharing, TotalQuery};

const DAY: usize = 24 * 60;

#[rstest]
#[case(json!({"minAvailable": 2}), "minReplicas 8 → 3")]
#[case(json!({"minAvailable": 7}), "")]
#[case(json!({"minAvailable": "80%"}), "minReplicas 8 → 5")]
#[case(json!({"maxUnavailable": "10%"}), "minReplicas 8 → 2")]
#[case(json!({"maxUnavailable": 0}), "")]
#[case(json!({"minAvailable": 5, "selector": null}), "minReplicas 8 → 2")]
#[case(json!({"minAvailable": 5, "selector": {"matchLabels": {"app": "other"}}}), "minReplicas 8 → 2")]
#[case(json!({"minAvailable": 5, "selector": {"matchExpressions": [{"key": "app", "operator": "Exists"}]}}), "minReplicas 8 → 6")]
fn lower_minimum_allows_one_eviction_under_every_budget(
    #[case] budget: Value,
    #[case] change: &str,
    #[values(false, true)] suggests: bool,
) {
    let mut spec = json!({"selector": {}});
    json_patch::merge(&mut spec, &budget);
    let manifests = [
        manifest("MetricAutoscaler", "web", &json!({"minReplicas": 8})),
        manifest(
            "Deployment",
            "web",
            &json!({"template": {"metadata": {"labels": {"app": "web"}}}}),
        ),
        manifest(
            "PodDisruptionBudget",
            "loose",
            &json!({"selector": {}, "minAvailable": 1}),
        ),
        manifest("PodDisruptionBudget", "web", &spec),
    ];
    let mut case = Case::new(&json!({}), &[], &[(90, 5)]);
    case.choice = choose(&manifests, None, &[]).unwrap();
    assert_eq!(case.outcome(suggests).diagnosis.changes.concat(), change);
}

#[rstest]
#[case::lasting("ScalingActive", "False", "FailedGetExternalMetric", 60, Severity::Critical)]
#[case::new("ScalingActive", "False", "FailedGetResourceMetric", 1, Severity::Warning)]
#[case::keda_fails("Fallback", "True", "FallbackExists", 60, Severity::Critical)]
#[case::keda_is_idle("Active", "False", "ScalerNotActive", 60, Severity::Ok)]
#[case::keda_sleeps("ScalingActive", "False", "ScalingDisabled", 60, Severity::Ok)]
#[case::dry_run("ScalingActive", "False", "DryRun", 60, Severity::Ok)]
fn only_a_failing_condition_means_not_scaling(
    #[case] type_: &str,
    #[case] status: &str,
    #[case] reason: &str,
    #[case] minutes: i64,
    #[case] severity: Severity,
) {
    let mut case = Case::new(&json!({}), &[], &[(30, 40)]);
    let since = Timestamp::now() - SignedDuration::from_mins(minutes);
    case.choice.conditions =
        vec![json!({"type": type_, "status": status, "reason": reason, "lastTransitionTime": since})];
    assert_eq!(case.outcome(false).diagnosis.severity, severity);
}

#[rstest]
#[case::pods_are_pending(json!({}), 150, (10, 4), Problem::NotScaling)]
#[case::stuck_for_no_known_reason(json!({}), 150, (2, 2), Problem::NotScaling)]
#[case::another_writer_keeps_more(json!({"minReplicas": 6}), 10, (9, 9), Problem::Mismatch)]
#[case::stopped(json!({"minReplicas": 6}), 0, (0, 0), Problem::Stopped)]
#[case::paused(json!({"minReplicas": 6, "mode": "Paused"}), 10, (6, 6), Problem::Stopped)]
#[case::idle_with_equal_bounds(json!({"minReplicas": 10}), 10, (10, 10), Problem::FixedSize)]
#[case::singleton_that_may_sleep(json!({"minReplicas": 0, "maxReplicas": 1}), 50, (1, 1), Problem::LimitedByMaximum)]
#[case::asleep(json!({"minReplicas": 0}), 0, (0, 0), Problem::Healthy)]
#[case::spare_pod_is_not_ready(json!({"minReplicas": 2}), 5, (2, 1), Problem::Healthy)]
fn record_or_intent_prevents_a_patch(
    #[case] more: Value,
    #[case] load: i64,
    #[case] counts: (u32, u32),
    #[case] problem: Problem,
) {
    let record = vec![
        Some(ReplicaCount {
            replicas: counts.0,
            ready: counts.1
        });
        4 * 120
    ];
    let outcome = Case::new(&more, &[], &[(120, load)]).recorded(record).outcome(true);
    let diagnosis = &outcome.diagnosis;
    assert_eq!(diagnosis.problem, problem, "{}", conclusion(&outcome));
    assert!(diagnosis.suggestion.is_none());
    assert!(!outcome.is_mismatch() || diagnosis.severity <= Severity::Warning);
}

#[test]
fn condition_that_has_just_failed_does_not_hide_a_real_limit() {
    let mut case = Case::new(&json!({}), &[], &[(30, 40), (30, 150)]);
    case.choice.conditions =
        vec![json!({"type": "ScalingActive", "status": "False", "lastTransitionTime": Timestamp::now()})];
    let diagnosis = case.outcome(false).diagnosis;
    assert_eq!(diagnosis.changes, ["maxReplicas 10 → 18"]);
    assert!(diagnosis.finding.contains("ScalingActive"));
}

#[test]
fn search_keeps_a_lower_minimum_that_saves_only_in_the_last_third() {
    let case = Case::new(&json!({"minReplicas": 8}), &[], &[(200, 80), (90, 5)]);
    assert_eq!(case.outcome(true).diagnosis.changes, ["minReplicas 8 → 2"]);
}

#[test]
fn overloaded_autoscaler_is_not_said_to_have_followed_its_load() {
    let text = conclusion(&Case::new(&json!({}), &[], &[(1, 10), (1, 95)]).outcome(false));
    assert!(!text.contains("followed") && text.contains("too short"), "{text}");
}

/// Returns a CPU load in millicores that rises fourfold from 09:00 to 09:10 on each `W` of `days`, and falls at 17:00.
fn office(min: u32, peak: i64, days: &str) -> Case {
    let night = peak / 4;
    let mut parts = Vec::new();
    for day in days.chars() {
        let high = if day == 'W' { peak } else { night };
        parts.push((9 * 60, night));
        parts.extend((1..=10).map(|minute| (1, night + (high - night) * minute / 10)));
        parts.extend([(470, high), (DAY - 17 * 60, night)]);
    }
    let mut case = Case::new(&json!({}), &[], &parts).with_noise(3, 1);
    let cpu = json!({"resource": {"name": "cpu", "target": {"averageValue": 350}}});
    let spec = json!({"minReplicas": min, "maxReplicas": 30, "metrics": [cpu]});
    case.choice = choose(&[manifest("HorizontalPodAutoscaler", "web", &spec)], None, &[]).unwrap();
    case.load.sharing = Sharing::PerPod;
    case.timeline.capacity = 110;
    let query = "sum(millicores)".to_owned();
    case.timeline
        .total_queries
        .insert("cpu".to_owned(), TotalQuery { query, unit: 1.0 });
    case
}

#[rstest]
#[case("WWWWW--", 55.0..61.0, false)]
#[case("--WWWWW", 55.0..61.0, false)]
#[case("--", 73.0..76.0, true)]
#[ignore = "searches a week of load: make test-extended"]
fn saving_is_that_of_the_whole_period_and_has_a_warning_below_a_week(
    #[case] days: &str,
    #[case] saving: std::ops::Range<f64>,
    #[case] warns: bool,
) {
    let outcome = office(8, 2_400, days).outcome(true);
    let text = conclusion(&outcome);
    assert_eq!(outcome.diagnosis.changes, ["minReplicas 8 → 2"], "{text}");
    assert!(
        saving.contains(&outcome.diagnosis.suggestion.unwrap().saving()),
        "{text}"
    );
    assert_eq!(text.contains("rests on only"), warns, "{text}");
}

#[rstest]
#[case::calm_nights(4_000, false, &["forecast off → on"])]
#[case::nights_near_a_whole_pod(4_110, true, &["forecast off → on", "scaleDown window"])]
#[ignore = "searches a week of load: make test-extended"]
fn morning_rise_gets_a_forecast_and_if_that_flaps_a_longer_window(
    #[case] peak: i64,
    #[case] suggests: bool,
    #[case] changes: &[&str],
) {
    let mut case = office(2, peak, "WWWWW--");
    case.timeline.ready_after = SignedDuration::from_mins(4);
    let outcome = case.outcome(suggests);
    let text = conclusion(&outcome);
    assert!(changes.iter().all(|change| text.contains(change)), "{text}");
    let suggestion = outcome.diagnosis.suggestion.unwrap();
    assert!(
        suggestion.saving() > -25.0 && suggestion.score.short_minutes < 1.0,
        "{text}"
    );
}

#[rstest]
#[case::suggested(true, &[])]
#[case::lowered(true, &["metrics[0].resource.target.averageValue=5"])]
#[case::requests(false, &[])]
fn cost_of_a_lower_cpu_target_is_a_lower_bound(#[case] is_cpu: bool, #[case] settings: &[&str]) {
    let mut more = json!({"maxReplicas": 50});
    if is_cpu {
        more["metrics"] = json!([{"resource": {"name": "cpu", "target": {"averageValue": 10}}}]);
    }
    let mut case = Case::new(&more, settings, &[(31, 100), (22, 140)].repeat(8));
    case.load.sharing = if is_cpu { Sharing::PerPod } else { Sharing::Total };
    case.timeline.ready_after = SignedDuration::from_mins(4);
    let text = conclusion(&case.outcome(false));
    assert!(text.contains("more pod-hours"), "{text}");
    assert_eq!(
        [text.contains("cost at least"), text.contains("idle CPU")],
        [is_cpu; 2],
        "{text}"
    );
}
