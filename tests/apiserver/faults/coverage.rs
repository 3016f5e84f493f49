//! Numbers that cover only a part of the load, or of the past: they may justify growth, never a shrink (R1 to R3).

use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use k8s_openapi::jiff::Timestamp;
use rstest::rstest;
use serde_json::json;

use super::workload::{LITTLE, MUCH, REPLICAS, SteadyWorkload};
use crate::test_env::{TestEnv, assert_contains};

const SECOND: Duration = Duration::from_secs(1);
const TEN_MINUTES: Duration = Duration::from_mins(10);

/// A series whose labels are the same in the past that a server is given and in what is scraped: they are the exporter's.
pub(super) fn shop(metric: &str, instance: &str) -> String {
    format!("{metric}{{job=\"web\",instance=\"{instance}\",namespace=\"shop\"}}")
}

/// Growth goes on, shrinking does not, and who blocks it is told with these words.
async fn blocks_shrinking(workload: &SteadyWorkload, words: &str) {
    let message = workload
        .env
        .wait_condition(workload.name, "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    assert_contains(&message, words);
    workload.is_held(REPLICAS).await;
    workload.is_well().await;
    assert_eq!(workload.status().await.current_metrics[0].reading, "Partial");
    workload.wait_warning("ScaleDownBlockedByMetric", words).await;
}

#[tokio::test]
async fn r3_a_warning_of_the_real_prometheus_allows_growth_and_no_shrink() {
    // A quantile of buckets without their label `le` is no number, but comes with a warning.
    let odd = |workload: &SteadyWorkload| workload.series(",odd=\"true\"").replace("load{", "odd{");
    let workload = SteadyWorkload::shared("warning").await;
    let selector = format!("odd{{namespace=\"{}\",case=\"warning\"}}", workload.env.namespace);
    let workload = workload.asking(|load| format!("sum({load}) or histogram_quantile(0.9, {selector})"));
    workload.begin(workload.spec()).await;
    workload.env.exporter.set(&odd(&workload), 1.0);
    workload.set_load(LITTLE).await;
    blocks_shrinking(&workload, "the source warns that the answer is not whole").await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.env.exporter.remove(&odd(&workload));
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r3_a_warning_of_a_store_that_did_not_answer_allows_growth_and_no_shrink() {
    let workload = SteadyWorkload::shared("store").await;
    workload.begin(workload.spec()).await;
    let words = "No StoreAPIs matched for this query";
    let trouble = workload.trouble(Fault::Warnings(vec![words.to_owned()]));
    workload.set_load(LITTLE).await;
    blocks_shrinking(&workload, "the source warns that the answer is not whole").await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    trouble.lift();
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
}

#[rstest]
#[case::among_the_warnings("advice", |advice| Fault::Warnings(vec![advice]))]
#[case::of_its_own_kind("info", |advice| Fault::Infos(vec![advice]))]
#[tokio::test]
async fn r3_advice_does_not_stand_in_the_way(#[case] name: &'static str, #[case] fault: fn(String) -> Fault) {
    let workload = SteadyWorkload::shared(name).await;
    let advice = "PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket";
    let _trouble = workload.trouble(fault(advice.to_owned()));
    workload.begin(workload.spec()).await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
    workload
        .env
        .wait_condition(name, "ScalingLimited", "False", "DesiredWithinRange")
        .await;
    assert!(workload.env.events(name, "ScaleDownBlockedByMetric").await.is_empty());
}

#[tokio::test]
async fn r3_advice_of_the_real_prometheus_does_not_stand_in_the_way() {
    // A rate of what is not called a counter.
    let query = |load: &str| format!("sum(last_over_time({load}[3s])) + 0 * sum(rate({load}[3s]))");
    let workload = SteadyWorkload::shared("rate").await.asking(query);
    workload.begin(workload.spec()).await;
    let answer = workload.env.prometheus.query(&workload.query).await;
    assert_contains(&answer["infos"].to_string(), "might not be a counter");
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r2_half_of_the_targets_no_longer_scraped_allows_growth_and_no_shrink() {
    let known = |options: PrometheusOptions, instance| {
        options.with_history(shop("load", instance), TEN_MINUTES, SECOND, |_| 150.0)
    };
    let options = ["a", "b"].into_iter().fold(PrometheusOptions::default(), known);
    let env = TestEnv::with_prometheus("half", options).await;
    let second = Exporter::start();
    env.exporter.set(&shop("load", "a"), 150.0);
    second.set(&shop("load", "b"), 150.0);
    env.prometheus
        .add_target("second", second.address(), &[("job", "web"), ("instance", "b")])
        .unwrap();
    env.prometheus.wait_for("sum(up)", |up| up > 1.5).await;
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "half").asking(|_| "sum(load{namespace=\"shop\"})".to_owned());
    workload.create(workload.spec()).await;
    workload.is_well().await;
    second.refuse(true);
    blocks_shrinking(
        &workload,
        r#"scrape target {job="web", instance="b"} had series of load{namespace="shop"} and is down"#,
    )
    .await;
    workload.env.exporter.set(&shop("load", "a"), MUCH);
    workload.wait_replicas(5).await;
    workload.env.exporter.set(&shop("load", "a"), LITTLE / 2.0);
    workload.is_held(5).await;
    second.set(&shop("load", "b"), LITTLE / 2.0);
    second.refuse(false);
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r2_series_of_a_prometheus_that_has_just_returned_allow_growth_and_no_shrink() {
    // Short enough for the samples from before it to be found still, long enough to leave the range almost empty.
    let outage = (3 * TEN_MINUTES, Duration::from_secs(210));
    let requests = shop("requests_total", "a");
    let options = PrometheusOptions::default();
    let options = options.with_history_until(&requests, outage, SECOND, |age| 300.0 * age.as_secs_f64());
    let env = TestEnv::with_prometheus("young", options).await;
    env.exporter.set_rate(&requests, 300.0);
    let query = "sum(rate(requests_total{namespace=\"shop\"}[3m]))";
    let low = env.prometheus.wait_for(query, |rate| rate > 0.0).await;
    assert!(low < LITTLE, "{low}");
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "young").asking(|_| query.to_owned());
    workload.create(workload.spec()).await;
    blocks_shrinking(&workload, "this ends when Prometheus has 180 s of samples").await;
    workload.env.exporter.set_rate(&requests, 1e6);
    workload.wait_replicas(10).await;
}

#[tokio::test]
async fn r1_a_failed_probe_allows_a_scale_up_and_no_scale_down() {
    let workload = SteadyWorkload::shared("blind").await;
    let trouble = workload.trouble_for_probes(Fault::status(503));
    workload.begin(workload.spec()).await;
    workload.set_load(LITTLE).await;
    blocks_shrinking(&workload, "a probe of its series failed: the source is overloaded").await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.set_load(LITTLE).await;
    workload.is_held(5).await;
    trouble.lift();
    workload.wait_replicas(1).await;
    workload.is_well().await;
}

/// What reads whole ranges is the first to fail where there are many series. Then only shrinking waits for it.
#[tokio::test]
async fn r2_a_fill_that_cannot_be_checked_allows_growth_and_no_shrink() {
    let query = |load: &str| format!("sum(max_over_time({load}[3s]))");
    let workload = SteadyWorkload::shared("unfilled").await.asking(query);
    let reads_ranges = |query: &str| query.contains("case=\"unfilled\"") && query.contains("count_over_time(");
    let trouble = workload.trouble_where(reads_ranges, Fault::status(422));
    workload.begin(workload.spec()).await;
    workload.set_load(LITTLE).await;
    let words = "a probe of its series failed: the source answers with an error (HTTP 422)";
    blocks_shrinking(&workload, words).await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    trouble.lift();
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r1_samples_older_than_allowed_neither_grow_nor_shrink_anything() {
    let old = (TEN_MINUTES, Duration::from_mins(2));
    let options = PrometheusOptions::default().with_history_until(shop("load", "a"), old, SECOND, |_| 700.0);
    let env = TestEnv::with_prometheus("stale", options).await;
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "stale").asking(|_| "sum(load{namespace=\"shop\"})".to_owned());
    let mut spec = workload.spec();
    spec["metrics"][0]["prometheus"]["maxSampleAgeSeconds"] = json!(60);
    workload.create(spec).await;
    workload
        .wait_unread("MetricStale", "Stale", "s old, more than the 60 s allowed")
        .await;
    workload.is_held(REPLICAS).await;
    workload.env.exporter.set(&shop("load", "a"), MUCH);
    workload.wait_replicas(5).await;
    workload.is_well().await;
}

#[tokio::test]
async fn r2_a_query_that_only_prometheus_understands_works_and_is_locked_after_a_gap() {
    const LOOK_BACK: Duration = Duration::from_mins(5);
    let workload = SteadyWorkload::shared("foreign")
        .await
        .asking(|load| format!("sum({load}) + 0 * 1_000_000"));
    workload.begin(workload.spec()).await;
    let told = workload.status().await.current_metrics[0]
        .reason
        .clone()
        .unwrap_or_default();
    assert_contains(
        &told,
        "after a gap nothing scales down for 300 s, because the query cannot be probed: the query is not understood",
    );
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;

    workload.env.exporter.remove(&workload.series(""));
    workload.wait_unread("MetricMissing", "Missing", "no series").await;
    workload.is_held(5).await;
    let back = Timestamp::now();
    workload.set_load(LITTLE).await;
    let message = workload
        .env
        .wait_condition("foreign", "ScalingLimited", "True", "DataGap")
        .await;
    assert_contains(
        &message,
        "metric load had a gap and reads low, so nothing scales down until ",
    );
    let next = workload.status().await.next_change_time.unwrap().0;
    // Status has whole seconds.
    assert!(next + SECOND >= back + LOOK_BACK, "back at {back}, locked until {next}");
    workload.is_held(5).await;
    workload.set_load(700.0).await;
    workload.wait_replicas(7).await;
}
