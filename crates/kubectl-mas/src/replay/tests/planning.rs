//! Tests of the replay's scoring, of schedules and forecasts in a replay, and of what `--suggest` accepts.

use jiff::SignedDuration;
use rstest::rstest;
use serde_json::{Value, json};

use super::choose;
use super::{Case, PEAK, manifest};
use crate::replay::advice::suggest::is_worth_suggesting;
use crate::replay::outcome::Outcome;
use crate::replay::render::{page, summary, terminal};
use crate::replay::simulation::score::Score;
use crate::replay::timeline::{Loads, Sharing, TotalQuery};

/// Returns days on which the load is 700, and 2,800 from 09:00 to 17:00, each with up to 3 % of noise.
fn daily_step(more: &Value, settings: &[&str], days: usize) -> Case {
    let day = [(9 * 60, 700), (8 * 60, 2_800), (7 * 60, 700)];
    let mut case = Case::new(more, settings, &day.repeat(days)).with_noise(3, 1);
    case.timeline.ready_after = SignedDuration::from_mins(5);
    case
}

#[test]
fn r33_daily_fourfold_step_overloads_no_minute_from_the_fifth_day_on() {
    let more = json!({"maxReplicas": 100, "metrics": [{"name": "load", "prometheus": {"query": "load"}, "target": {"averageValue": 70}}]});
    let mut case = daily_step(&more, &["forecast.readyAfterSeconds=300"], 9);
    case.timeline.capacity = 143;
    case.timeline.counted.start = 4 * 5_760;
    let outcome = case.outcome(false);
    assert!(outcome.present.score.short_minutes >= 5.0 * 5.0);
    assert_eq!(json!(outcome.changed.unwrap().score.short_minutes), json!(0.0));
}

#[test]
fn r32_replay_applies_schedules_at_their_own_times() {
    let schedules = json!([
        {"name": "early", "minReplicas": 7, "from": "00:03", "until": "00:06"},
        {"name": "off", "maxReplicas": 0, "from": "00:20", "until": "00:31"},
    ]);
    let more = json!({"timeZone": "UTC", "schedules": schedules, "intervalSeconds": 120});
    assert_eq!(
        Case::new(&more, &[], &[(40, 20)]).changes(),
        [(180, 7), (600, 2), (1200, 0), (1860, 1), (1920, 2)]
    );
}

#[test]
fn r32_autoscaler_without_a_metric_is_replayed_by_its_schedules() {
    let schedules = json!([{"name": "early", "minReplicas": 3, "from": "00:10", "until": "00:20"}]);
    let more = json!({"minReplicas": 0, "metrics": null, "timeZone": "UTC", "schedules": schedules});
    let case = Case::new(&more, &[], &[(40, -1)]);
    let outcome = Outcome::new(&case.choice, &case.timeline, &[Loads::new()], false).unwrap();
    let counts = [15, 35].map(|minute| outcome.present.replica_counts[4 * minute].unwrap().replicas);
    assert_eq!(counts, [3, 0]);
}

#[test]
fn rate_is_scored_by_the_load_half_a_range_later() {
    let mut case = Case::new(&json!({}), &[], &PEAK);
    let prompt = case.outcome(false).present.score.short_minutes;
    case.load.spans = SignedDuration::from_mins(2);
    assert_eq!(
        json!(case.outcome(false).present.score.short_minutes),
        json!(prompt + 1.0)
    );
}

#[test]
fn removed_pods_cost_while_they_stop_and_capacity_sets_the_overload() {
    let mut case = Case::new(&json!({}), &[], &PEAK);
    let before = case.outcome(false).present.score;
    (case.timeline.stopped_after, case.timeline.capacity) = (SignedDuration::from_mins(15), 500);
    let after = case.outcome(false).present.score;
    assert!((after.pod_hours - before.pod_hours - 8.0 / 4.0).abs() < 1e-9);
    assert!(before.short_minutes > 0.0 && after.short_minutes == 0.0);
}

#[test]
fn replay_with_a_shorter_window_than_the_record_is_not_trusted() {
    let parts = [(10, 45), (10, 75)].repeat(4);
    let trust = |window: u32| {
        let recorded = Case::new(&json!({}), &[], &parts).outcome(false).present.replica_counts;
        let more = json!({"behavior": {"scaleDown": {"stabilizationWindowSeconds": window}}});
        Case::new(&more, &[], &parts)
            .recorded(recorded)
            .outcome(false)
            .trust
            .unwrap()
    };
    assert!(trust(300).trusted);
    assert!(!trust(0).trusted, "{:?}", trust(0));
}

#[rstest]
#[case::too_small_a_saving(91.0, 10.0, 20, false)]
#[case::smallest_saving(90.0, 10.0, 30, true)]
#[case::large_saving_with_a_little_more_overload(75.0, 17.0, 20, true)]
#[case::large_saving_with_much_more_overload(75.0, 18.0, 20, false)]
#[case::two_flaps_too_many(75.0, 5.0, 32, true)]
#[case::too_many_flaps(75.0, 5.0, 33, false)]
fn suggestion_must_save_enough_for_its_overload_and_flaps(
    #[case] pod_hours: f64,
    #[case] short_minutes: f64,
    #[case] flaps: u32,
    #[case] expected: bool,
) {
    let score = |pod_hours, short_minutes, flaps| Score {
        minutes: 1_440.0,
        pod_hours,
        short_minutes,
        flaps,
        ..Score::default()
    };
    assert_eq!(
        is_worth_suggesting(&score(pod_hours, short_minutes, flaps), &score(100.0, 10.0, 20)),
        expected
    );
    assert!(is_worth_suggesting(&score(90.0, 0.0, 3), &score(100.0, 0.0, 0)));
}

#[rstest]
#[case::hpa(
    "HorizontalPodAutoscaler",
    json!({"minReplicas": 6, "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}]}),
    "metrics[0].resource.target.averageUtilization=60",
    "hpa.v2.autoscaling",
    json!([["/spec/minReplicas", 2], ["/spec/metrics/0/resource/target/averageUtilization", 60]])
)]
#[case::scaled_object(
    "ScaledObject",
    json!({"minReplicaCount": 6, "maxReplicas": null, "metrics": null, "triggers": [
        {"type": "cron", "metadata": {"timezone": "UTC", "start": "0 8 * * *", "end": "0 9 * * *", "desiredReplicas": "9"}},
        {"type": "prometheus", "metadata": {"query": "sum(load)", "threshold": "10"}},
    ]}),
    "metrics[0].target.averageValue=12",
    "scaledobject",
    json!([["/spec/minReplicaCount", 2], ["/spec/triggers/1/metadata/threshold", "12"]])
)]
fn suggestion_for_an_hpa_or_a_scaled_object_patches_that_object(
    #[case] kind: &str,
    #[case] spec: Value,
    #[case] setting: &str,
    #[case] resource: &str,
    #[case] expected: Value,
) {
    let mut case = Case::new(&json!({}), &[], &[(90, 1)]);
    case.choice = choose(&[manifest(kind, "web", &spec)], None, &[setting.parse().unwrap()]).unwrap();
    let command = case
        .outcome(true)
        .search
        .unwrap()
        .suggestions
        .remove(0)
        .command
        .unwrap();
    assert!(
        command.starts_with(&format!("kubectl patch {resource} web -n shop")),
        "{command}"
    );
    let patch: Vec<Value> = serde_json::from_str(command.split('\'').nth(1).unwrap()).unwrap();
    let changes: Vec<Value> = patch.iter().map(|step| json!([step["path"], step["value"]])).collect();
    let expected = expected.as_array().unwrap();
    assert!(
        changes.len() == 2 && expected.iter().all(|it| changes.contains(it)),
        "{changes:?}"
    );
}

#[rstest]
#[case::query("MetricAutoscaler", json!({"name": "load", "prometheus": {"query": "load"}, "target": {"averageValue": 350}}))]
#[case::cpu_of_an_hpa("HorizontalPodAutoscaler", json!({"resource": {"name": "cpu", "target": {"averageValue": 350}}}))]
#[ignore = "searches six days of load: make test-extended"]
fn search_finds_a_forecast_for_a_daily_step(#[case] kind: &str, #[case] metric: Value) {
    let spec = json!({"minReplicas": 8, "maxReplicas": 20, "intervalSeconds": (kind == "MetricAutoscaler").then_some(60), "metrics": [metric]});
    let mut case = daily_step(&json!({}), &[], 6);
    case.choice = choose(&[manifest(kind, "web", &spec)], None, &[]).unwrap();
    case.timeline.capacity = 120;
    if kind != "MetricAutoscaler" {
        case.load.sharing = Sharing::PerPod;
        let query = "sum(cores)".to_owned();
        case.timeline
            .total_queries
            .insert("cpu".to_owned(), TotalQuery { query, unit: 1.0 });
    }
    let outcome = case.outcome(true);
    let search = outcome.search.as_ref().unwrap();
    let best = search.with_forecast.as_ref().or(search.suggestions.first()).unwrap();
    assert!(json!(best.settings).to_string().contains("forecast"), "{best:?}");
    assert!(best.score.saving(&search.present) > 20.0 && best.score.short_minutes == 0.0);
    let blocks = summary::blocks(&outcome);
    insta::assert_snapshot!(kind, terminal::text(&blocks));
    assert!(
        page::page(&outcome, &case.timeline, &blocks)
            .unwrap()
            .contains("last third")
    );
}

#[test]
fn search_lowers_a_high_minimum_together_with_a_window_that_prevents_flapping() {
    let parts = [(6, 29), (2, 31)].repeat(45);
    let case = Case::new(
        &json!({"minReplicas": 8}),
        &["metrics[0].target.averageValue=10"],
        &[&[(60, 10)], &parts[..]].concat(),
    );
    let search = case.outcome(true).search.unwrap();
    assert!(search.suggestions[0].score.saving(&search.present) > 45.0);
    assert!(search.suggestions[0].score.flaps <= 3);
}
