//! Tests of the diagnoses, of the match with the record, and of the promises that a report makes.

use jiff::SignedDuration;
use rstest::rstest;
use serde_json::{Value, json};

use super::{Case, choose, manifest};
use crate::replay::advice::diagnosis::Problem;
use crate::replay::outcome::Outcome;
use crate::replay::render::conclusion::conclusion;
use crate::replay::simulation::forecasts::forecasts;
use crate::replay::simulation::need::needs;
use crate::replay::simulation::score::Score;
use crate::replay::simulation::simulate::Simulation;
use crate::replay::timeline::{Loads, ReplicaCount, Sharing};

const DAY: usize = 24 * 60;

/// Returns a case with the default capacity.
fn case(more: &Value, parts: &[(usize, i64)]) -> Case {
    let mut case = Case::new(more, &[], parts);
    case.timeline.capacity = 110;
    case
}

fn metric(query: &str, target: &str) -> Value {
    json!({"metrics": [{"name": "load", "prometheus": {"query": query}, "target": {target: 10}}]})
}

/// Returns a load that slowly rises from 30 to 90 and falls again, in four hours.
fn hill() -> Vec<(usize, i64)> {
    (30..90).chain((31..=90).rev()).map(|load| (2, load)).collect()
}

#[rstest]
#[case::healthy(json!({}), hill(), Problem::Healthy, "")]
#[case::one_short_spike(json!({}), vec![(DAY, 50), (1, 300), (60, 50)], Problem::Healthy, "")]
#[case::off_by_schedule(
    json!({"timeZone": "UTC", "schedules": [{"name": "night", "maxReplicas": 0, "from": "01:00", "until": "05:00"}]}),
    vec![(4 * DAY, 9)], Problem::Healthy, ""
)]
#[case::at_the_maximum(json!({"maxReplicas": 5}), hill(), Problem::LimitedByMaximum, "maxReplicas 5 → 12")]
#[case::risk_before_saving(json!({"minReplicas": 9}), vec![(200, 10), (40, 190)], Problem::LimitedByMaximum, "maxReplicas 10 → 24")]
#[case::high_minimum(json!({"minReplicas": 8}), vec![(30, 15)], Problem::MinimumTooHigh, "minReplicas 8 → 2")]
#[case::minimum_for_availability(json!({"minReplicas": 2}), vec![(240, 1)], Problem::Healthy, "")]
#[case::late_before_a_brief_maximum(
    json!({"behavior": {"scaleUp": {"stabilizationWindowSeconds": 1800}}}), [[(30, 20), (29, 60)].repeat(20), vec![(40, 100), (6, 150)]].concat(),
    Problem::Overloaded, "check behavior.scaleUp, and how long pods take to start"
)]
#[case::redis_list(metric("max(redis_key_size)", "averageValue"), [(7, 5), (1, 80)].repeat(30), Problem::OscillatingQueue, "queue length → spec.queue of a MetricAutoscaler")]
#[case::flapping(json!({}), [(7, 30), (1, 45)].repeat(30), Problem::Flapping, "scaleDown window 300s → 600s")]
#[case::queue(metric("sum(jobs_waiting)", "averageValue"), [(7, 5), (1, 80)].repeat(30), Problem::OscillatingQueue, "queue length → spec.queue of a MetricAutoscaler")]
#[case::queue_with_a_burst(metric("sum(jobs_waiting)", "averageValue"), vec![(100, 5), (10, 900), (100, 5)], Problem::Healthy, "")]
#[case::queue_that_never_drains(metric("sum(jobs_waiting)", "averageValue"), vec![(100, 9_000)], Problem::LimitedByMaximum, "maxReplicas 10 → 20")]
fn load_gets_its_diagnosis_and_change(
    #[case] more: Value,
    #[case] parts: Vec<(usize, i64)>,
    #[case] problem: Problem,
    #[case] change: &str,
) {
    let outcome = case(&more, &parts).with_noise(3, 1).outcome(false);
    let diagnosis = &outcome.diagnosis;
    assert_eq!(
        (diagnosis.problem, &*diagnosis.changes.join(", ")),
        (problem, change),
        "{}",
        conclusion(&outcome)
    );
}

#[test]
fn rise_at_the_same_time_each_day_gets_a_forecast_and_one_at_other_times_does_not() {
    let diagnosis = |hours: [usize; 5]| {
        let days = hours.map(|hour| [(hour * 60, 20), (120, 80), (DAY - hour * 60 - 120, 20)]);
        let mut case = case(&json!({"intervalSeconds": 15}), days.as_flattened());
        case.timeline.ready_after = SignedDuration::from_mins(5);
        let outcome = case.outcome(false);
        (outcome.diagnosis.problem, conclusion(&outcome))
    };
    let (problem, text) = diagnosis([9; 5]);
    assert_eq!(problem, Problem::LateForRise);
    insta::assert_snapshot!(text);
    assert_eq!(diagnosis([3, 9, 14, 6, 20]).0, Problem::Healthy);
}

#[rstest]
fn irregular_overload_gets_a_lower_target_value_or_what_the_search_finds(#[values(false, true)] suggests: bool) {
    let mut case = case(&json!({"maxReplicas": 50}), &[(31, 100), (22, 140)].repeat(8));
    case.timeline.ready_after = SignedDuration::from_mins(4);
    let outcome = case.outcome(suggests);
    let suggestion = outcome.diagnosis.suggestion.as_ref().unwrap();
    assert_eq!(outcome.diagnosis.problem, Problem::Overloaded);
    assert!(suggestion.score.short_minutes <= suggestion.baseline.short_minutes / 2.0);
    assert_eq!(outcome.search.is_some_and(|it| it.less_overload.is_some()), suggests);
}

#[rstest]
#[case::never_falls(&[(DAY, 76)], Problem::HeldByMemory)]
#[case::falls(&[(DAY / 2, 76), (DAY / 2, 36)], Problem::Healthy)]
#[case::above_the_maximum_with_one_dip(&[(2 * DAY, 130), (10, 85), (2 * DAY, 130)], Problem::HeldByMemory)]
#[case::at_the_minimum(&[(DAY, 5)], Problem::Healthy)]
#[case::too_short_to_tell(&[(60, 76)], Problem::Healthy)]
fn memory_target_is_reported_only_if_it_holds_the_replicas(#[case] parts: &[(usize, i64)], #[case] expected: Problem) {
    let memory = json!({"resource": {"name": "memory", "target": {"averageValue": 10}}});
    let mut case = case(&json!({"metrics": [memory]}), parts);
    case.load.sharing = Sharing::PerPod;
    assert_eq!(case.outcome(false).diagnosis.problem, expected);
}

#[rstest]
#[case("sum(jobs_waiting)", "averageValue", false)]
#[case("histogram_quantile(0.9, sum by (le) (rate(a_bucket[1m])))", "value", false)]
#[case("sum(rate(a_seconds_sum[1m])) / sum(rate(a_seconds_count[1m]))", "value", false)]
#[case("avg(request_latency)", "value", false)]
#[case("sum(rate(request_duration_seconds_count[1m]))", "averageValue", true)]
#[case("avg(connections)", "value", true)]
fn saving_is_promised_only_if_the_metric_does_not_depend_on_the_replicas(
    #[case] query: &str,
    #[case] target: &str,
    #[case] promises: bool,
) {
    let mut more = metric(query, target);
    more["minReplicas"] = 8.into();
    let outcome = case(&more, &[(90, 5)]).outcome(true);
    let text = conclusion(&outcome);
    assert_eq!(
        [outcome.search.is_some(), text.contains("fewer pod-hours")],
        [promises; 2],
        "{text}"
    );
    assert_eq!(text.contains("spec.queue"), query.contains("waiting"), "{text}");
}

#[test]
fn load_above_the_maximum_is_found_beside_a_latency() {
    let metrics = ["load", "latency"]
        .map(|name| json!({"name": name, "prometheus": {"query": name}, "target": {"averageValue": 10}}));
    let case = case(&json!({"metrics": metrics}), &[(DAY, 50), (60, 150)]);
    let latency = Case::new(&json!({}), &[], &[(DAY + 60, 1)]).load;
    let loads = Loads::from([("load".to_owned(), case.load), ("latency".to_owned(), latency)]);
    let outcome = Outcome::new(&case.choice, &case.timeline, &[loads], false).unwrap();
    assert_eq!(outcome.diagnosis.changes, ["maxReplicas 10 → 18"]);
}

#[test]
fn raised_target_value_has_a_warning_in_the_sentence_of_its_saving() {
    let mut case = case(&json!({"maxReplicas": 50}), &[(120, 400)]);
    case.timeline.capacity = 140;
    let text = conclusion(&case.outcome(true));
    let sentence = text.split(". ").find(|it| it.contains("fewer pod-hours")).unwrap();
    assert!(sentence.contains("rests on only 2 hours of data"), "{text}");
}

/// The record comes from other samples of the same load, as an HPA's come from metrics-server.
#[rstest]
fn replay_matches_whenever_noise_crosses_the_tolerance_but_not_with_another_target_value(
    #[values(1, 3, 8)] noise: u32,
    #[values(1, 2, 3)] seed: u32,
) {
    let record = case(&json!({}), &hill())
        .with_noise(noise, seed)
        .outcome(false)
        .present
        .replica_counts;
    let matches = |target: u32| {
        let mut more = metric("sum(load)", "averageValue");
        more["metrics"][0]["target"]["averageValue"] = target.into();
        let case = case(&more, &hill())
            .with_noise(noise, seed + 100)
            .recorded(record.clone());
        case.outcome(false).trust.unwrap().trusted
    };
    assert_eq!([matches(10), matches(13), matches(8)], [true, false, false]);
}

#[test]
fn replay_at_a_bound_matches_and_a_changed_bound_is_named() {
    let record = vec![
        Some(ReplicaCount {
            replicas: 10,
            ready: 10
        });
        240
    ];
    let mut case = case(&json!({}), &[(60, 200)]).recorded(record);
    assert!(case.outcome(false).trust.unwrap().trusted);
    case.timeline.bounds_change = Some("maxReplicas changed".to_owned());
    assert!(conclusion(&case.outcome(false)).contains("maxReplicas changed"));
}

#[rstest]
#[case::defaults(json!({}), Sharing::Total)]
#[case::bounds(json!({"minReplicas": 5, "maxReplicas": 7}), Sharing::Total)]
#[case::windows(json!({"behavior": {"scaleUp": {"stabilizationWindowSeconds": 60}, "scaleDown": {"stabilizationWindowSeconds": 120}}}), Sharing::Total)]
#[case::cooldown(json!({"cooldown": {"scaleUpSeconds": 120, "scaleDownSeconds": 900}}), Sharing::Total)]
#[case::forecast(json!({"forecast": {"readyAfterSeconds": 60}}), Sharing::Total)]
#[case::cpu(json!({"metrics": [{"resource": {"name": "cpu", "target": {"averageUtilization": 1000}}}]}), Sharing::PerPod)]
fn estimate_of_the_search_is_close_to_the_replay(#[case] more: Value, #[case] sharing: Sharing) {
    let hours = if more["forecast"].is_null() { 8 } else { 72 };
    let parts = [hill(), vec![(5, -1), (20, 95), (95, 25), (120, 60)]]
        .concat()
        .repeat(hours / 8);
    let mut case = case(&more, &parts).with_noise(10, 7);
    case.load.sharing = sharing;
    let (autoscaler, timeline) = (&case.choice.present, &case.timeline);
    let loads = &Loads::from([(autoscaler.metrics[0].name().to_owned(), case.load.clone())]);
    let needs = &needs(&autoscaler.policy, loads, timeline);
    let forecasts = &forecasts(autoscaler, loads, timeline);
    let simulation = Simulation {
        autoscaler,
        loads,
        forecasts,
        timeline,
        needs,
    };
    let [exact, estimated] = [
        simulation.run(timeline.grid.steps),
        simulation.estimate(timeline.grid.steps),
    ]
    .map(|counts| {
        Score::new(
            &counts.unwrap(),
            needs,
            autoscaler.policy.bounds,
            timeline,
            timeline.counted.clone(),
        )
    });
    assert!(estimated.saving(&exact).abs() < 0.5, "{estimated:?} {exact:?}");
    assert!(
        (estimated.short_minutes - exact.short_minutes).abs() <= 1.0 + exact.short_minutes / 20.0,
        "{estimated:?} {exact:?}"
    );
    assert!(
        estimated.changes.abs_diff(exact.changes) <= 2 + exact.changes / 10,
        "{estimated:?} {exact:?}"
    );
}

#[rstest]
#[case::hpa("HorizontalPodAutoscaler", json!({"minReplicas": 8, "metrics": null}), "metrics[0].resource.target.averageUtilization=90")]
#[case::ours("MetricAutoscaler", json!({"minReplicas": 8, "fallback": {"minReplicas": 9, "afterSeconds": 60}}), "fallback=null")]
#[case::keda(
    "ScaledObject",
    json!({"minReplicaCount": 8, "maxReplicas": null, "metrics": null, "triggers": [
        {"type": "prometheus", "metadata": {"query": "sum(load)", "threshold": "10", "customHeaders": "Token=secret"}},
    ]}),
    "metrics[0].target.averageValue=12"
)]
fn change_is_written_as_yaml_of_the_users_own_kind(#[case] kind: &str, #[case] spec: Value, #[case] setting: &str) {
    let mut case = case(&json!({}), &[(30, 1)]);
    case.choice = choose(&[manifest(kind, "web", &spec)], None, &[setting.parse().unwrap()]).unwrap();
    let diagnosis = case.outcome(false).diagnosis;
    insta::assert_snapshot!(
        kind,
        format!(
            "{}\n{}",
            diagnosis.changes.join(", "),
            diagnosis.suggestion.unwrap().yaml
        )
    );
}

#[rstest]
#[case("sum(requests)", 50, Some(0.0))]
#[case("sum(requests)", 150, Some(60.0))]
#[case("sum(requests) or vector(0)", 0, None)]
#[case("sum(jobs_waiting)", 150, None)]
fn overload_of_a_row_counts_only_metrics_that_show_the_load(
    #[case] query: &str,
    #[case] load: i64,
    #[case] expected: Option<f64>,
) {
    let metrics = [("load", query), ("latency", "latency")]
        .map(|(name, query)| json!({"name": name, "prometheus": {"query": query}, "target": {"averageValue": 10}}));
    let case = case(&json!({"metrics": metrics}), &[(60, load)]);
    let latency = Case::new(&json!({}), &[], &[(60, 500)]).load;
    let loads = Loads::from([("load".to_owned(), case.load), ("latency".to_owned(), latency)]);
    let outcome = Outcome::new(&case.choice, &case.timeline, &[loads], false).unwrap();
    assert_eq!(outcome.overloaded_minutes, expected);
}

#[test]
fn close_up_shows_the_hours_with_the_most_missing_pods_and_not_the_deepest_moment() {
    let parts = [
        (1, 10),
        (3, 300),
        (DAY / 2, 10),
        (1, 200),
        (DAY / 2, 10),
        (120, 130),
        (DAY / 2, 10),
    ];
    let case = case(&json!({}), &parts);
    let step = case.timeline.grid.step_at(case.outcome(false).worst_hours.unwrap());
    assert!((DAY + 55..DAY + 75).contains(&(step.unwrap() / 4)));
}

#[test]
fn suggestion_replaces_the_value_of_the_set_flag() {
    let outcome = Case::new(&json!({"minReplicas": 9}), &["spec.minReplicas=8"], &[(30, 15)]).outcome(false);
    assert_eq!(outcome.diagnosis.changes, ["minReplicas 9 → 2"]);
}

#[test]
fn running_and_waiting_requests_of_a_model_server_are_a_load_with_a_saving() {
    let mut spec = metric(
        "sum(vllm:num_requests_running) + sum(vllm:num_requests_waiting)",
        "averageValue",
    );
    spec["minReplicas"] = json!(8);
    let outcome = case(&spec, &[(30, 15)]).outcome(false);
    assert_eq!(outcome.diagnosis.problem, Problem::MinimumTooHigh);
    assert!(!conclusion(&outcome).contains("spec.queue"));
}
