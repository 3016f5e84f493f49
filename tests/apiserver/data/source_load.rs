//! The load that the operator puts on a real Prometheus, and how namespaces share it. `make bench OF=source` prints the
//! figures, and also runs the tests that take minutes.

use std::time::Duration;

use autoscaler_testkit::http::{answer, pooled_client};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use crate::test_env::{DEADLINE, TestEnv, assert_mentions};

pub(crate) const SCRAPE: Duration = Duration::from_secs(15);
pub(crate) const HOUR: Duration = Duration::from_hours(1);
const RATE: &str = "sum(rate(http_requests_total[5m]))";

pub(crate) fn metric(query: &str) -> Value {
    json!({"prometheus": {"query": query}, "target": {"averageValue": 1000}})
}

/// Returns the number of samples that all queries have read, by Prometheus' own count.
pub(crate) async fn samples_read(prometheus: &Prometheus) -> f64 {
    let request = pooled_client().get(format!("{}/metrics", prometheus.url()));
    let text = answer(request).await.unwrap();
    let mut lines = text.lines();
    let count = lines.find_map(|line| line.strip_prefix("prometheus_engine_query_samples_total "));
    count.unwrap().parse().unwrap()
}

/// The state of one of ten pods.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Pod {
    Healthy,
    WithoutSeries,
    DownForAnHour,
}

/// Backfills six hours of ten pods with 50 series each, and unrelated scrape targets that are down.
fn with_ten_pods(last: Pod, others_down: u32) -> PrometheusOptions {
    let all_along = 6 * HOUR;
    let mut options = PrometheusOptions::default();
    for other in 0..others_down {
        let up = format!(r#"up{{job="other",instance="https://host-{other}.example.com/health"}}"#);
        options = options.with_history(up, HOUR / 4, SCRAPE, |_| 0.0);
    }
    for pod in 0..10 {
        let state = if pod == 9 { last } else { Pod::Healthy };
        let labels = format!(r#"job="web",instance="web-{pod}:80",pod="web-{pod}""#);
        let is_up = move |age| f64::from(state != Pod::DownForAnHour || age <= 5 * HOUR);
        options = options.with_history(format!("up{{{labels}}}"), all_along, SCRAPE, is_up);
        for path in 0..50 {
            let series = format!(r#"http_requests_total{{{labels},path="{path}"}}"#);
            let requests = |age: Duration| age.as_secs_f64();
            options = match state {
                Pod::Healthy => options.with_history(series, all_along, SCRAPE, requests),
                Pod::DownForAnHour => options.with_history_until(series, (6 * HOUR, HOUR), SCRAPE, requests),
                Pod::WithoutSeries => options,
            };
        }
    }
    options
}

/// Twenty evaluations are one default stabilization window.
#[rstest]
#[case::rate(RATE, Pod::Healthy, 1, 5.0)]
#[case::rate_with_an_idle_pod(RATE, Pod::WithoutSeries, 1, 5.0)]
#[case::rate_with_a_pod_that_is_down(RATE, Pod::DownForAnHour, 1, 5.0)]
#[case::rate_beside_many_failed_targets(RATE, Pod::Healthy, 2000, 5.0)]
#[case::rate_with_a_pod_among_many_failed_targets(RATE, Pod::DownForAnHour, 2000, 12.0)]
#[case::instant_selector("sum(http_requests_total) / 1000000", Pod::Healthy, 1, 31.0)]
#[tokio::test]
#[ignore = "backfills 750,000 samples: make test-extended"]
async fn r1_probes_read_a_small_multiple_of_the_querys_samples_while_a_scale_down_waits(
    #[case] query: &str,
    #[case] last: Pod,
    #[case] others_down: u32,
    #[case] most: f64,
) {
    let env = TestEnv::with_prometheus("probe-cost", with_ten_pods(last, others_down)).await;
    env.workload("StatefulSet", "web", 10).await;
    let before = samples_read(&env.prometheus).await;
    env.prometheus.value(query).await.unwrap();
    let of_query = samples_read(&env.prometheus).await - before;

    let operator = env.operator().await;
    let window = json!({"scaleDown": {"stabilizationWindowSeconds": 3600}});
    // These probes would saturate Prometheus if they came every second, above all with thousands of scrape targets.
    let interval = if others_down > 1 { 6 } else { 2 };
    let fields = json!({"metrics": [metric(query)], "behavior": window, "intervalSeconds": interval});
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    let sent = || env.proxy.queries().iter().filter(|sent| *sent == query).count();
    eventually("a window of evaluations", DEADLINE, || async { sent() > 20 }).await;
    drop(operator);
    let evaluations = f64::from(u32::try_from(sent()).unwrap());
    let of_probes = (samples_read(&env.prometheus).await - before - of_query) / evaluations - of_query;
    let factor = of_probes / of_query;
    println!(
        "{query}, {last:?}, {others_down} others down: the query reads {of_query} samples, its probes {of_probes:.0}: {factor:.1} times"
    );
    assert!((1.0..=most).contains(&factor), "{factor}");
    let status = env.status("web").await;
    assert_eq!(status.current_metrics[0].reading, "Fresh");
    let summary = status.summary.unwrap();
    assert_eq!(summary.contains("scrape"), last == Pod::DownForAnHour, "{summary}");
}

/// A missing result is probed at every evaluation, even if the replica count is steady.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_missing_result_reads_the_last_six_hours_only_once_in_five_minutes() {
    let env = TestEnv::new("missing-cost").await;
    env.workload("Deployment", "web", 1).await;
    let _operator = env.operator().await;
    let mut missing = metric("sum(queue_length)");
    missing["whenMissing"] = json!("Zero");
    missing["prometheus"]["lookBackSeconds"] = json!(2);
    let fields = json!({"metrics": [missing]});
    env.create(&env.beta("Deployment", "web", fields)).await;
    let reading = |range: &str| {
        let queries = env.proxy.queries();
        queries
            .iter()
            .filter(|query| query.contains("\"jobs\"") && query.contains(range))
            .count()
    };
    eventually("five probes", DEADLINE, || async { reading("[600s]") >= 5 }).await;
    assert_eq!(reading("[21600s]"), 1);
}

/// Starts an autoscaler with a forecast over `series` counters that Prometheus has had for a week.
pub(crate) async fn forecasting(series: u32, mut options: PrometheusOptions) -> TestEnv {
    for number in 0..series {
        let name = format!(r#"http_requests_total{{pod="{}",path="{}"}}"#, number / 50, number % 50);
        options = options.with_history(name, 172 * HOUR, Duration::from_mins(4), |age| age.as_secs_f64());
    }
    let env = TestEnv::with_prometheus("forecast-wide", options).await;
    env.workload("Deployment", "web", 1).await;
    let metrics = [metric("sum(rate(http_requests_total[10m]))")];
    let fields = json!({"metrics": metrics, "forecast": {"readyAfterSeconds": 300}});
    env.create(&env.beta("Deployment", "web", fields)).await;
    env
}

pub(crate) fn range_queries(env: &TestEnv) -> usize {
    let requests = env.proxy.requests();
    requests
        .iter()
        .filter(|request| request.path.ends_with("query_range"))
        .count()
}

/// A day of ten series has 14,400 samples.
#[rstest]
#[case::a_day_fits(20_000, 8)]
#[case::half_a_day_fits(10_000, 1 + 15)]
#[tokio::test]
async fn r33_history_is_fetched_in_pieces_that_fit_the_sample_limit(#[case] limit: u32, #[case] requests: usize) {
    let options = PrometheusOptions::default().with_arg(format!("--query.max-samples={limit}"));
    let env = forecasting(10, options).await;
    let _operator = env.operator().await;
    env.wait_condition("web", "ForecastAvailable", "True", "ForecastComputed")
        .await;
    env.wait_summary_mentions("web", &["forecast 10"]).await;
    assert_eq!(range_queries(&env), requests);
}

#[tokio::test]
async fn r33_status_advises_a_recording_rule_if_no_piece_fits_the_sample_limit() {
    let env = forecasting(10, PrometheusOptions::default().with_arg("--query.max-samples=500")).await;
    let _operator = env.operator().await;
    let message = env.wait_condition("web", "ForecastAvailable", "False", "HistoryQueryFailed");
    assert_mentions(&message.await, &["422", "recording rule"]);
}
