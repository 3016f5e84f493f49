//! `whenMissing` and `whenNaN` count an absence as zero only once it is verified (R4).

use std::time::{Duration, Instant};

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use serde_json::json;

use super::coverage::shop;
use super::workload::{REPLICAS, SteadyWorkload};
use crate::test_env::{Operator, TestEnv, assert_mentions};

/// Starts a workload whose metric has `field` set to `Zero`. It gets its own environment, because the operator verifies
/// an absence from all responses of the source, which other tests would disturb.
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

/// Asserts that the target scales to the minimum, and that the status shows the reading `class` counted as zero.
async fn assert_counted_as_zero(workload: &SteadyWorkload, class: &str) {
    workload.wait_replicas(1).await;
    workload.wait_ready().await;
    let metric = workload.status().await.current_metrics.remove(0);
    assert_eq!((metric.reading.as_str(), metric.value.as_deref()), (class, Some("0")));
    assert_mentions(&metric.reason.unwrap_or_default(), &["Zero"]);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_empty_result_is_not_read_as_zero_if_the_source_has_no_up_series() {
    let nothing = json!({"status": "success", "data": {"resultType": "vector", "result": []}});
    let has_up = |query: &str| query.contains("count(up");

    let (workload, _operator) = begin_with_zero("nan-zero", Duration::from_secs(1), "whenNaN").await;
    let _without_up = workload.inject_where(has_up, Fault::Answer(nothing.clone()));
    workload.set_load(f64::NAN).await;
    assert_counted_as_zero(&workload, "NotANumber").await;

    let (workload, _operator) = begin_with_zero("zero", Duration::from_secs(1), "whenMissing").await;
    let without_up = workload.inject_where(has_up, Fault::Answer(nothing));
    workload.env.exporter.remove(&workload.series(""));
    workload.wait_unusable("MetricMissing", "Missing", &["up"]).await;
    workload.assert_held(REPLICAS).await;
    without_up.lift();
    assert_counted_as_zero(&workload, "Missing").await;
}

/// The scrapes of one scrape target fail, for example because of a network policy or a renamed port. The other scrape
/// targets stay up.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_empty_result_is_not_read_as_zero_while_its_scrape_target_is_down() {
    let load = shop("load", "a");
    let options = PrometheusOptions::default();
    let options = options.with_history(load.clone(), Duration::from_mins(10), Duration::from_secs(1), |_| 300.0);
    let env = TestEnv::with_prometheus("zero-down", options.with_scrapes_after_history()).await;
    let exporter = Exporter::start();
    exporter.set(&load, 300.0);
    let address = exporter.address();
    env.prometheus.add_target("web", address, &[("instance", "a")]).unwrap();
    env.prometheus.wait_for("count(up == 1)", |up| up > 1.5).await;
    let _operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "zero-down").with_query(|_| "sum(load{namespace=\"shop\"})".to_owned());
    let mut spec = workload.spec();
    spec["metrics"][0]["prometheus"]["lookBackSeconds"] = json!(1);
    spec["metrics"][0]["whenMissing"] = json!("Zero");
    workload.create(spec).await;
    workload.wait_ready().await;

    exporter.fail(true);
    workload.wait_unusable("MetricMissing", "Missing", &[]).await;
    workload.assert_held(REPLICAS).await;

    exporter.remove(&load);
    exporter.fail(false);
    assert_counted_as_zero(&workload, "Missing").await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_empty_result_is_not_read_as_zero_for_one_lookback_after_an_outage() {
    const LOOK_BACK: Duration = Duration::from_secs(5);
    let (workload, _operator) = begin_with_zero("zero-again", LOOK_BACK, "whenMissing").await;
    let outage = workload.inject_where(|_| true, Fault::status(503));
    let unavailable = workload
        .env
        .wait_condition(workload.name, "ScalingActive", "False", "SourceUnavailable");
    unavailable.await;
    workload.env.exporter.remove(&workload.series(""));
    let back = Instant::now();
    outage.lift();
    assert_counted_as_zero(&workload, "Missing").await;
    assert!(
        back.elapsed() >= LOOK_BACK,
        "scaled down after only {:?}",
        back.elapsed()
    );
}
