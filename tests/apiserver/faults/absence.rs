//! A metric that is not there beside one that is, and a user's word on what that means (R4, R11).

use std::time::{Duration, Instant};

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use serde_json::json;

use super::coverage::shop;
use super::workload::{LITTLE, MUCH, REPLICAS, SteadyWorkload, metric};
use crate::test_env::{Operator, TestEnv, assert_contains};

#[tokio::test]
async fn r11_one_unreadable_metric_of_two_blocks_shrinking_by_name_and_leaves_growth_to_the_other() {
    let workload = SteadyWorkload::shared("pair").await;
    let env = &workload.env;
    env.exporter.set("load{case=\"pair-other\"}", LITTLE);
    let other = format!("sum(load{{namespace=\"{}\",case=\"pair-other\"}})", env.namespace);
    env.prometheus.wait_for(&other, |load| load > 0.0).await;
    let mut spec = workload.spec();
    spec["metrics"]
        .as_array_mut()
        .unwrap()
        .insert(0, metric("other", &other));
    workload.begin(spec).await;
    let trouble = workload.trouble_where(|query| query.contains("pair-other"), Fault::status(503));
    workload.set_load(LITTLE).await;

    let message = env
        .wait_condition("pair", "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    let said = "metric other: cannot be read: the source is overloaded or shutting down (HTTP 503), blocks scaling down since ";
    assert_contains(&message, said);
    workload.is_held(REPLICAS).await;
    workload.is_well().await;
    workload.wait_warning("ScaleDownBlockedByMetric", said).await;
    let status = workload.status().await;
    let [unread, read] = &status.current_metrics[..] else {
        panic!("{status:#?}")
    };
    assert_eq!((unread.name.as_str(), unread.reading.as_str()), ("other", "Failed"));
    assert!(unread.since.is_some() && read.since.is_none(), "{status:#?}");

    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    trouble.lift();
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r4_a_missing_metric_that_is_to_be_ignored_does_not_take_part() {
    let workload = SteadyWorkload::shared("ignored").await;
    let never = format!("sum(load{{namespace=\"{}\",case=\"never\"}})", workload.env.namespace);
    let mut spec = workload.spec();
    spec["metrics"] = json!([metric("never", &never), metric("load", &workload.query)]);
    for metric in spec["metrics"].as_array_mut().unwrap() {
        metric["whenMissing"] = json!("Ignore");
    }
    workload.begin(spec).await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
    let left_out = workload.status().await.current_metrics[0]
        .reason
        .clone()
        .unwrap_or_default();
    assert_contains(&left_out, "no series, left out (whenMissing: Ignore)");

    // With the other one gone as well, nothing is asked for and nothing is wrong.
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.env.exporter.remove(&workload.series(""));
    workload
        .env
        .wait_status("ignored", "no metric", |status| {
            (status.current_metrics[1].reading == "Missing").then_some(())
        })
        .await;
    workload.is_held(5).await;
    workload.is_well().await;
}

/// A test environment of its own, for the proof is about all answers of a source, in which absence is no load.
async fn begin_with_zero(name: &'static str, look_back: Duration, field: &str) -> (SteadyWorkload, Operator) {
    let env = TestEnv::new(name).await;
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, name);
    let mut spec = workload.spec();
    spec["metrics"][0]["prometheus"]["lookBackSeconds"] = json!(look_back.as_secs());
    spec["metrics"][0][field] = json!("Zero");
    workload.begin(spec).await;
    (workload, operator)
}

/// The size sinks to the minimum, and it is said that an absence was taken for no load.
async fn shrinks_as_without_load(workload: &SteadyWorkload, class: &str) {
    workload.wait_replicas(1).await;
    let active = workload
        .env
        .wait_condition(workload.name, "ScalingActive", "True", "ValidMetricFound");
    assert_contains(&active.await, "counts as 0");
    assert_eq!(workload.status().await.current_metrics[0].reading, class);
}

#[tokio::test]
async fn r4_without_up_series_nan_counts_as_zero_and_an_absence_does_not() {
    let nothing = json!({"status": "success", "data": {"resultType": "vector", "result": []}});
    let has_up = |query: &str| query.contains("count(up)");

    let (workload, _operator) = begin_with_zero("nan-zero", Duration::from_secs(1), "whenNaN").await;
    let _without_up = workload.trouble_where(has_up, Fault::Answer(nothing.clone()));
    workload.set_load(f64::NAN).await;
    shrinks_as_without_load(&workload, "NotANumber").await;

    let (workload, _operator) = begin_with_zero("zero", Duration::from_secs(1), "whenMissing").await;
    let without_up = workload.trouble_where(has_up, Fault::Answer(nothing));
    workload.env.exporter.remove(&workload.series(""));
    workload
        .wait_unread("MetricMissing", "Missing", "has no up series")
        .await;
    workload.is_held(REPLICAS).await;
    without_up.lift();
    shrinks_as_without_load(&workload, "Missing").await;
}

/// A scrape that fails, for a network policy or a port renamed, while everything else is scraped as ever.
#[tokio::test]
async fn r4_absence_is_unknown_load_while_the_targets_that_had_the_series_are_down() {
    let load = shop("load", "a");
    let options = PrometheusOptions::default();
    let options = options.with_history(load.clone(), Duration::from_mins(10), Duration::from_secs(1), |_| 300.0);
    let env = TestEnv::with_prometheus("zero-down", options).await;
    let exporter = Exporter::start();
    exporter.set(&load, 300.0);
    let address = exporter.address();
    env.prometheus.add_target("web", address, &[("instance", "a")]).unwrap();
    env.prometheus.wait_for("count(up == 1)", |up| up > 1.5).await;
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "zero-down").asking(|_| "sum(load{namespace=\"shop\"})".to_owned());
    let mut spec = workload.spec();
    spec["metrics"][0]["prometheus"]["lookBackSeconds"] = json!(1);
    spec["metrics"][0]["whenMissing"] = json!("Zero");
    workload.create(spec).await;
    workload.is_well().await;

    exporter.fail(true);
    workload.wait_unread("MetricMissing", "Missing", "no series").await;
    workload.is_held(REPLICAS).await;

    exporter.remove(&load);
    exporter.fail(false);
    shrinks_as_without_load(&workload, "Missing").await;
}

#[tokio::test]
async fn r4_absence_is_no_load_only_after_the_source_has_answered_for_one_look_back() {
    const LOOK_BACK: Duration = Duration::from_secs(5);
    let (workload, _operator) = begin_with_zero("zero-again", LOOK_BACK, "whenMissing").await;
    let outage = workload.trouble_where(|_| true, Fault::status(503));
    let unavailable = workload
        .env
        .wait_condition(workload.name, "Ready", "False", "SourceUnavailable");
    unavailable.await;
    workload.env.exporter.remove(&workload.series(""));
    let back = Instant::now();
    outage.lift();
    shrinks_as_without_load(&workload, "Missing").await;
    assert!(back.elapsed() >= LOOK_BACK, "believed after {:?}", back.elapsed());
}
