//! Results that cover only part of the load or of the query's range may cause a scale-up, but never a scale-down (R1 to
//! R3).

use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use k8s_openapi::jiff::Timestamp;

use super::workload::{HIGH_LOAD, LOW_LOAD, REPLICAS, SteadyWorkload};
use crate::test_env::{TestEnv, assert_contains, assert_mentions};

const SECOND: Duration = Duration::from_secs(1);
const TEN_MINUTES: Duration = Duration::from_mins(10);
/// The term that distinguishes a warning of the source from other causes of a partial reading.
const WARNED: &str = "warns";

/// Returns a series with explicit `job` and `instance` labels, so that its backfilled and scraped samples match.
pub(super) fn shop(metric: &str, instance: &str) -> String {
    format!("{metric}{{job=\"web\",instance=\"{instance}\",namespace=\"shop\"}}")
}

/// Asserts that a partial reading blocks the scale-down, and that the condition and the event mention `terms`.
async fn assert_scale_down_blocked(workload: &SteadyWorkload, terms: &[&str]) {
    let message = workload
        .env
        .wait_condition(workload.name, "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    assert_mentions(&message, terms);
    workload.assert_held(REPLICAS).await;
    workload.wait_ready().await;
    assert_eq!(workload.status().await.current_metrics[0].reading, "Partial");
    workload.wait_warning("ScaleDownBlockedByMetric", terms).await;
}

#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r3_prometheus_warning_blocks_only_scale_down() {
    // `histogram_quantile` over series without an `le` label adds no result, but makes Prometheus return a warning.
    let odd = |workload: &SteadyWorkload| workload.series(",odd=\"true\"").replace("load{", "odd{");
    let workload = SteadyWorkload::shared("warning").await;
    let selector = format!("odd{{namespace=\"{}\",case=\"warning\"}}", workload.env.namespace);
    let workload = workload.with_query(|load| format!("sum({load}) or histogram_quantile(0.9, {selector})"));
    workload.begin(workload.spec()).await;
    workload.env.exporter.set(&odd(&workload), 1.0);
    workload.set_load(LOW_LOAD).await;
    assert_scale_down_blocked(&workload, &[WARNED]).await;
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;
    workload.env.exporter.remove(&odd(&workload));
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r3_info_annotation_from_real_prometheus_does_not_block_scaling() {
    // Prometheus adds an info annotation for a `rate` over a metric that is not named like a counter.
    let query = |load: &str| format!("sum(last_over_time({load}[3s])) + 0 * sum(rate({load}[3s]))");
    let workload = SteadyWorkload::shared("rate").await.with_query(query);
    workload.begin(workload.spec()).await;
    let answer = workload.env.prometheus.query(&workload.query).await;
    assert_contains(&answer["infos"].to_string(), "might not be a counter");
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn r2_failing_scrape_target_blocks_only_scale_down() {
    let known = |options: PrometheusOptions, instance| {
        options.with_history(shop("load", instance), TEN_MINUTES, SECOND, |_| 150.0)
    };
    let options = ["a", "b"].into_iter().fold(PrometheusOptions::default(), known);
    let env = TestEnv::with_prometheus("half", options.with_scrapes_after_history()).await;
    let second = Exporter::start();
    env.exporter.set(&shop("load", "a"), 150.0);
    second.set(&shop("load", "b"), 150.0);
    env.prometheus
        .add_target("second", second.address(), &[("job", "web"), ("instance", "b")])
        .unwrap();
    env.prometheus.wait_for("sum(up)", |up| up > 1.5).await;
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "half").with_query(|_| "sum(load{namespace=\"shop\"})".to_owned());
    workload.create(workload.spec()).await;
    workload.wait_ready().await;
    second.refuse(true);
    assert_scale_down_blocked(
        &workload,
        &[r#"{job="web", instance="b"}"#, r#"load{namespace="shop"}"#],
    )
    .await;
    workload.env.exporter.set(&shop("load", "a"), HIGH_LOAD);
    workload.wait_replicas(5).await;
    workload.env.exporter.set(&shop("load", "a"), LOW_LOAD / 2.0);
    workload.assert_held(5).await;
    second.set(&shop("load", "b"), LOW_LOAD / 2.0);
    second.refuse(false);
    workload.wait_replicas(1).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_range_with_too_few_samples_blocks_only_scale_down() {
    // The outage is short enough that older samples are still found, and long enough to leave the range almost empty.
    let outage = (3 * TEN_MINUTES, Duration::from_secs(210));
    let requests = shop("requests_total", "a");
    let options = PrometheusOptions::default();
    let options = options.with_history_until(&requests, outage, SECOND, |age| 300.0 * age.as_secs_f64());
    let env = TestEnv::with_prometheus("young", options).await;
    env.exporter.set_rate(&requests, 300.0);
    let query = "sum(rate(requests_total{namespace=\"shop\"}[3m]))";
    let low = env.prometheus.wait_for(query, |rate| rate > 0.0).await;
    assert!(low < LOW_LOAD, "{low}");
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "young").with_query(|_| query.to_owned());
    workload.create(workload.spec()).await;
    // Waiting for a range to fill is normal, so it causes no Warning.
    let env = &workload.env;
    let message = env
        .wait_condition("young", "ScalingLimited", "True", "AwaitingSamples")
        .await;
    assert_mentions(&message, &["180"]);
    workload.assert_held(REPLICAS).await;
    workload.wait_ready().await;
    assert_eq!(workload.status().await.current_metrics[0].reading, "Partial");
    assert!(env.events("young", "ScaleDownBlockedByMetric").await.is_empty());
    workload.env.exporter.set_rate(&requests, 1e6);
    workload.wait_replicas(10).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r1_failed_probe_blocks_only_scale_down() {
    let workload = SteadyWorkload::shared("blind").await;
    let injected = workload.inject_into_probes(Fault::status(503));
    workload.begin(workload.spec()).await;
    workload.set_load(LOW_LOAD).await;
    assert_scale_down_blocked(&workload, &["probe", "503"]).await;
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;
    workload.set_load(LOW_LOAD).await;
    workload.assert_held(5).await;
    injected.lift();
    workload.wait_replicas(1).await;
    workload.wait_ready().await;
}

/// If a query has many series, the probe that counts the samples in each range is the first to fail. Only a scale-down
/// needs the result of that probe.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_failure_of_the_probe_that_counts_samples_blocks_only_scale_down() {
    let query = |load: &str| format!("sum(max_over_time({load}[3s]))");
    let workload = SteadyWorkload::shared("unfilled").await.with_query(query);
    let reads_ranges = |query: &str| query.contains("case=\"unfilled\"") && query.contains("count_over_time(");
    let injected = workload.inject_where(reads_ranges, Fault::status(422));
    workload.begin(workload.spec()).await;
    workload.set_load(LOW_LOAD).await;
    assert_scale_down_blocked(&workload, &["probe", "422"]).await;
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;
    injected.lift();
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_gap_in_the_data_blocks_scale_down_if_the_operator_cannot_parse_the_query() {
    const LOOK_BACK: Duration = Duration::from_mins(5);
    let workload = SteadyWorkload::shared("foreign")
        .await
        .with_query(|load| format!("sum({load}) + 0 * 1_000_000"));
    workload.begin(workload.spec()).await;
    let note = workload.status().await.current_metrics[0]
        .reason
        .clone()
        .unwrap_or_default();
    assert_mentions(&note, &["gap", "300"]);
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(1).await;
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;

    workload.env.exporter.remove(&workload.series(""));
    workload.wait_unusable("MetricMissing", "Missing", &[]).await;
    workload.assert_held(5).await;
    let back = Timestamp::now();
    workload.set_load(LOW_LOAD).await;
    let message = workload
        .env
        .wait_condition("foreign", "ScalingLimited", "True", "DataGap")
        .await;
    assert_mentions(&message, &["load"]);
    let next = workload.status().await.next_change_time.unwrap().0;
    // Times in the status are truncated to whole seconds.
    assert!(next + SECOND >= back + LOOK_BACK, "back at {back}, locked until {next}");
    workload.assert_held(5).await;
    workload.set_load(700.0).await;
    workload.wait_replicas(7).await;
}
