//! Late and doubled data where it meets another feature, on a real Prometheus with backfilled series (R2, R2a).
//!
//! A backfilled series gets no staleness marker, so Prometheus finds it for five more minutes after it has ended.

use std::time::Duration;

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, LOAD, TestEnv, assert_mentions, mentions};

const SCRAPE: Duration = Duration::from_secs(15);
const MINUTE: Duration = Duration::from_mins(1);
const HALF_HOUR: Duration = Duration::from_mins(30);

/// Returns the fields of an autoscaler whose scale-ups no policy limits.
fn scaling_on(query: &str, target: &Value) -> Value {
    let policies = json!([{"type": "Pods", "value": 100, "periodSeconds": 1}]);
    json!({
        "metrics": [{"name": "load", "prometheus": {"query": query}, "target": target}],
        "behavior": {"scaleUp": {"policies": policies}, "scaleDown": {"stabilizationWindowSeconds": 0}},
    })
}

/// Starts a Prometheus in which `load` has had this value for three days, and has just ended. The test's exporter then
/// replaces the exporter of that series.
async fn with_ended_exporter(name: &str, value: f64) -> TestEnv {
    let series = r#"load{job="exporter",instance="old:80",pod="exporter-old"}"#;
    let options = PrometheusOptions::default().with_history(series, Duration::from_hours(72), SCRAPE, move |_| value);
    TestEnv::with_prometheus(name, options.with_scrapes_after_history()).await
}

async fn replace_exporter(env: &TestEnv, value: f64) {
    env.exporter.set(LOAD, value);
    env.prometheus.wait_for("sum(load)", |sum| sum > 1.5 * value).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2a_exporter_that_is_replaced_soon_after_a_scale_up_causes_no_further_one() {
    let env = with_ended_exporter("replaced", 20.0).await;
    env.workload("Deployment", "web", 1).await;
    let operator = env.operator().await;
    let fields = scaling_on("sum(load)", &json!({"averageValue": 5}));
    env.create(&env.beta("Deployment", "web", fields)).await;
    env.wait_wanted("Deployment", "web", 4).await;

    replace_exporter(&env, 20.0).await;
    operator.wait_evaluations(4).await;
    assert_eq!(env.replicas("Deployment", "web").await, 4);

    env.exporter.set(LOAD, 30.0);
    env.wait_wanted("Deployment", "web", 6).await;
}

#[rstest]
#[case::in_the_correction(2, 15, 10, Some("10 s, which is the operator's --query-timeout"))]
#[case::in_an_earlier_probe(3, 15, 10, Some("10 s, which is the operator's --query-timeout"))]
#[case::short_interval(2, 10, 10, Some("8 s, which is 80 % of the interval"))]
#[case::after_the_remedy(2, 60, 48, None)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2a_scale_up_on_doubled_data_names_the_limit_that_a_slow_source_reached(
    #[case] delay: u64,
    #[case] interval: u32,
    #[case] query_timeout: u32,
    #[case] limit: Option<&str>,
) {
    let env = with_ended_exporter("slow-check", 20.0).await;
    env.workload("Deployment", "web", 4).await;
    replace_exporter(&env, 20.0).await;
    env.proxy.inject(Fault::Slow(Duration::from_secs(delay)));
    let flag = format!("--query-timeout={query_timeout}");
    let _operator = env.operator_with("operator", &[&flag]).await;
    let mut fields = scaling_on("sum(load)", &json!({"averageValue": 5}));
    fields["intervalSeconds"] = json!(interval);
    env.create(&env.beta("Deployment", "web", fields)).await;
    if let Some(limit) = limit {
        let decision = env.wait_status("web", "a decision", |status| status.decisions.first().cloned());
        assert_mentions(&decision.await, &["4 -> 8", "timed out", limit, "intervalSeconds"]);
    } else {
        env.wait_summary_mentions("web", &["corrected to 20"]).await;
        assert_eq!(env.replicas("Deployment", "web").await, 4);
    }
}

#[tokio::test]
#[ignore = "waits for the next minute of the forecast: make test-extended"]
async fn r2a_doubled_data_in_a_rollout_does_not_raise_the_forecast() {
    let env = with_ended_exporter("forecast-rollout", 6.0).await;
    env.workload("Deployment", "web", 6).await;
    let operator = env.operator().await;
    let mut fields = scaling_on("sum(load)", &json!({"averageValue": 1}));
    fields["forecast"] = json!({"readyAfterSeconds": 300});
    env.create(&env.beta("Deployment", "web", fields)).await;
    env.wait_condition("web", "ForecastAvailable", "True", "ForecastComputed")
        .await;

    let template = json!({"spec": {"template": {"metadata": {"annotations": {"version": "next"}}}}});
    let deployments = env.api("Deployment");
    let patch = Patch::Merge(template);
    deployments.patch("web", &PatchParams::default(), &patch).await.unwrap();
    replace_exporter(&env, 6.0).await;
    let minute = || Timestamp::now().as_second() / 60;
    let doubled_in = minute();
    eventually("the next minute", DEADLINE, || async { minute() > doubled_in }).await;
    operator.wait_evaluations(4).await;
    assert_eq!(env.replicas("Deployment", "web").await, 6);
    // A changed value reaches the status only when the stored status is a minute old (R24).
    eventually("the summary shows the doubled value", DEADLINE, || async {
        let summary = env.status("web").await.summary.unwrap_or_default();
        mentions(&summary, &["12", "forecast 6"]).then_some(()).ok_or(summary)
    })
    .await;

    env.exporter.set(LOAD, 8.0);
    env.wait_wanted("Deployment", "web", 8).await;
}

/// Adds the counter `NAME_total` and the gauge `NAME`. Their load changes from `before` to `after` at `changed` ago,
/// and their newest sample is `delay` old.
fn with_load(
    options: PrometheusOptions,
    name: &str,
    delay: Duration,
    [before, after]: [f64; 2],
    changed: Duration,
) -> PrometheusOptions {
    let change = HALF_HOUR.saturating_sub(changed);
    let gauge = move |age| if age < change { before } else { after };
    let counter =
        move |age: Duration| before * age.min(change).as_secs_f64() + after * age.saturating_sub(change).as_secs_f64();
    options
        .with_history_until(name, (HALF_HOUR, delay), SCRAPE, gauge)
        .with_history_until(format!("{name}_total"), (HALF_HOUR, delay), SCRAPE, counter)
}

/// `late` and `prompt` measure the same load, so the true value of each ratio is its factor.
#[rstest]
#[case::late_numerator("sum(rate(late_total[5m])) / sum(rate(prompt_total[5m]))", [100.0, 20.0], 4)]
#[case::late_denominator("sum(rate(prompt_total[5m])) / sum(rate(late_total[5m]))", [100.0, 100.0], 4)]
#[case::late_denominator_and_rising_load("sum(rate(prompt_total[5m])) / sum(rate(late_total[5m]))", [20.0, 100.0], 4)]
#[case::gauges_and_falling_load("sum(late) / sum(prompt)", [100.0, 20.0], 4)]
#[case::gauges_and_rising_load("sum(late) / sum(prompt)", [20.0, 100.0], 4)]
#[case::ratio_is_high("9 * sum(rate(late_total[5m])) / sum(rate(prompt_total[5m]))", [100.0, 20.0], 10)]
#[case::ratio_is_low("0.2 * sum(rate(prompt_total[5m])) / sum(rate(late_total[5m]))", [100.0, 100.0], 1)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r2_ratio_of_selectors_with_different_delays_follows_its_true_value(
    #[case] query: &str,
    #[case] load: [f64; 2],
    #[case] expected: u32,
) {
    let changed = if query.contains("rate") { 3 * MINUTE } else { MINUTE };
    let options = with_load(PrometheusOptions::default(), "late", 2 * MINUTE, load, changed);
    let options = with_load(options, "prompt", Duration::ZERO, load, changed);
    let env = TestEnv::with_prometheus("ratio", options).await;
    env.workload("Deployment", "web", 4).await;
    let operator = env.operator().await;
    let fields = scaling_on(query, &json!({"value": 1}));
    env.create(&env.beta("Deployment", "web", fields)).await;
    env.wait_wanted("Deployment", "web", expected).await;
    operator.wait_evaluations(4).await;
    let status = env.status("web").await;
    assert_eq!(
        env.replicas("Deployment", "web").await,
        expected,
        "{:?}",
        status.summary
    );
    assert_eq!(status.current_metrics[0].reading, "Fresh", "{:?}", status.summary);
}
