//! A query that is known to read too low removes no pods, and similar queries that are right still do (R4, R45).

use std::time::Duration;

use autoscaler_api::KIND;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::between;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions};

const SPAN: Duration = Duration::from_mins(30);
const SCRAPE: Duration = Duration::from_secs(15);
const SET: &str = "StatefulSet";

/// Returns the series of eight pods of each `StatefulSet`. Their requests need all eight, and the queue needs two.
fn series(names: &[&str]) -> PrometheusOptions {
    let mut options =
        PrometheusOptions::default().with_history(r#"up{job="broker",instance="a"}"#, SPAN, SCRAPE, |_| 1.0);
    for name in names {
        let mut add = |metric: &str, labels: &str, value: &dyn Fn(f64) -> f64| {
            let series = format!(r#"{metric}{{app="{name}",{labels}}}"#);
            options =
                std::mem::take(&mut options).with_history(series, SPAN, SCRAPE, move |age| value(age.as_secs_f64()));
        };
        let broker = r#"job="broker",instance="a""#;
        add("queue_length", broker, &|_| 90.0);
        add("routed_total", broker, &|age| 90.0 * age);
        add("kube_statefulset_status_replicas", broker, &|_| 8.0);
        add("size", broker, &|_| 4.0);
        for (bound, share) in [("0.1", 0.5), ("1", 1.0), ("+Inf", 1.0)] {
            let labels = format!(r#"{broker},le="{bound}""#);
            add("routed_seconds_bucket", &labels, &|age| share * age);
        }
        for ordinal in 0..8 {
            let pod = format!(r#"job="{name}",instance="{ordinal}",pod="{name}-{ordinal}""#);
            let number = f64::from(ordinal);
            add("up", &pod, &|_| 1.0);
            add("requests_total", &pod, &|age| 50.0 * age);
            add("inbox_queue_length", &pod, &|_| 43.0 + 2.0 * number);
            let noise = move |age: f64| 7.0 * (age + number).sin();
            add("open_connections", &pod, &|age| 50.0 + noise(age));
            // Each pod is scraped at another moment.
            add("shared_queue_length", &pod, &|age| 80.0 + noise(age));
        }
    }
    options
}

/// Returns a metric whose selectors `{}` select the series of the `StatefulSet`.
fn metric(name: &str, query: &str) -> Value {
    let mut prometheus = json!({"query": query.replace("{}", &format!("{{app='{name}'}}"))});
    if query.contains("vector") || query.contains("__name__") {
        // Shortens the time for which the source must have responded.
        prometheus["lookBackSeconds"] = json!(1);
    }
    json!({"prometheus": prometheus, "target": {"averageValue": 50}})
}

async fn create(env: &TestEnv, name: &str, metrics: Value) {
    let set = env.workload_manifest(SET, name, 8);
    env.create(&set.replace("  serviceName", "  podManagementPolicy: Parallel\n  serviceName"))
        .await;
    env.wait_replicas(SET, name, 8).await;
    env.create(&env.beta(SET, name, json!({"metrics": metrics}))).await;
}

/// Starts a `StatefulSet` of eight pods and an autoscaler for each name and query.
async fn start(rows: &[(&str, &str)]) -> (TestEnv, Operator) {
    let names: Vec<&str> = rows.iter().map(|(name, _)| *name).collect();
    let env = TestEnv::with_prometheus("low", series(&names)).await;
    for (name, query) in rows {
        create(&env, name, json!([metric(name, query)])).await;
    }
    let operator = env.operator().await;
    (env, operator)
}

/// Checks that all pods stay for a reason with these words, and returns the summary.
async fn holds(env: &TestEnv, operator: &Operator, name: &str, words: &[&str]) -> String {
    env.wait_summary_mentions(name, words).await;
    operator.wait_evaluations(4).await;
    assert_eq!(env.replicas(SET, name).await, 8, "{name}");
    env.status(name).await.summary.unwrap()
}

#[tokio::test]
async fn r45_mean_of_the_pods_rates_keeps_them_until_it_is_corrected_or_the_rule_is_ignored() {
    let mean = "avg(rate(requests_total{}[2m]))";
    let (env, operator) = start(&[("web", mean), ("silenced", mean)]).await;
    let summary = holds(&env, &operator, "web", &["not a total"]).await;
    let mut corrected = metric("web", between(&summary, "and query ", ';'));
    corrected["target"] = json!({"averageValue": 100});
    env.edit("web", json!({"spec": {"metrics": [corrected]}})).await;
    env.wait_wanted(SET, "web", 4).await;

    let blocked = env.wait_condition("silenced", "ScalingLimited", "True", "ScaleDownBlockedByMetric");
    let message = blocked.await;
    let mut small = metric("silenced", mean);
    small["target"] = json!({"averageValue": 5});
    env.edit("silenced", json!({"spec": {"metrics": [small]}})).await;
    env.wait_wanted(SET, "silenced", 10).await;
    let annotation = between(&message, "annotate with ", ';');
    env.shell(&format!("kubectl annotate mas silenced {annotation}")).await;
    env.edit("silenced", json!({"spec": {"metrics": [metric("silenced", mean)]}}))
        .await;
    let has_fallen = || async { env.replicas(SET, "silenced").await < 8 };
    eventually("the target scales down", DEADLINE, has_fallen).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r45_each_result_that_is_not_a_total_keeps_the_pods() {
    let rows = [
        ("gauge", "avg(open_connections{})"),
        ("own-queues", "avg(inbox_queue_length{})"),
        ("by-pod", "avg(sum by (pod) (rate(requests_total{}[2m]))) or vector(0)"),
        ("counted", "sum(rate(requests_total{}[2m])) / count(up{})"),
        (
            "replicas",
            "sum(rate(requests_total{}[2m])) / sum(kube_statefulset_status_replicas{})",
        ),
        (
            "latency",
            "histogram_quantile(0.9, sum by (le) (rate(routed_seconds_bucket{}[2m])))",
        ),
    ];
    let (env, operator) = start(&rows).await;
    for (name, _) in rows {
        holds(&env, &operator, name, &["not a total"]).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r45_query_that_only_looks_like_a_mean_scales_down() {
    let rows = [
        ("one", "avg(queue_length{})"),
        ("copies", "avg(shared_queue_length{})"),
        ("foreign", "avg(rate(routed_total{}[2m]))"),
        ("merged", "avg(sum by (job) (rate(requests_total{}[2m]))) / 4"),
        ("constant", "sum(rate(requests_total{}[2m])) / sum(size{})"),
    ];
    let (env, _operator) = start(&rows).await;
    for (name, _) in rows {
        let is_low = || async { env.replicas(SET, name).await < 8 };
        eventually(&format!("{name} scales down"), DEADLINE, is_low).await;
        assert_eq!(env.events(name, "ScaleDownBlockedByMetric").await, [], "{name}");
    }
}

#[tokio::test]
async fn r4_misspelled_name_before_a_constant_keeps_the_pods_unless_another_metric_has_series() {
    let misspelled = "sum(rate(reqests_total{}[2m])) or vector(0)";
    let (env, operator) = start(&[("web", misspelled), ("second", misspelled)]).await;
    let summary = holds(&env, &operator, "web", &["never had series"]).await;
    assert_mentions(&summary, &["reqests_total", "whenMissing: Zero"]);
    let mut intended = metric("web", misspelled);
    intended["whenMissing"] = json!("Zero");
    env.edit("web", json!({"spec": {"metrics": [intended]}})).await;
    env.wait_wanted(SET, "web", 1).await;

    let errors = metric("second", "sum(rate(errors_total{}[2m])) or vector(0)");
    let metrics = json!([metric("second", "sum(queue_length{})"), errors]);
    env.edit("second", json!({"spec": {"metrics": metrics}})).await;
    env.wait_wanted(SET, "second", 2).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_each_default_value_without_series_keeps_the_pods_and_may_scale_up() {
    let rows = [
        ("quotient", "sum(reqests{}) / scalar(size{}) or vector(0)"),
        ("unprobed", "sum({__name__=~'reqests.*'}) or vector(0)"),
        ("large", "sum(reqests{}) or vector(500)"),
    ];
    let (env, operator) = start(&rows).await;
    holds(&env, &operator, "quotient", &["never had series"]).await;
    holds(&env, &operator, "unprobed", &["only ever returned 0"]).await;
    env.wait_wanted(SET, "large", 10).await;
}

/// The weekend is a Prometheus that has lost the series, so that only the status shows that there were any.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_next_leader_remembers_that_a_query_had_series_until_the_query_changes() {
    let (weekday, operator) = start(&[("web", "sum(queue_length{}) or vector(0)")]).await;
    weekday.wait_wanted(SET, "web", 2).await;
    operator.process.terminate(DEADLINE).await.unwrap();
    let stored = weekday.api(KIND).get("web").await.unwrap().data["status"]["queriesWithSeries"].take();
    // A later version must compute the same digest.
    assert_eq!(stored, "ab584977");

    let env = TestEnv::with_prometheus("weekend", series(&[])).await;
    create(&env, "web", json!([metric("web", "sum(queue_length{}) or vector(0)")])).await;
    let patch = json!({"status": {"queriesWithSeries": stored}});
    let command = format!("patch mas web --subresource=status --type=merge -p {patch}");
    env.typed(&command, "").await.unwrap();
    let operator = env.operator().await;
    env.wait_wanted(SET, "web", 1).await;
    let to_zero = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}});
    env.edit("web", json!({"spec": to_zero})).await;
    env.wait_condition("web", "Ready", "True", "Asleep").await;
    operator.wait_evaluations(2).await;
    assert_eq!(
        env.typed("get events --field-selector=type=Warning", "").await.unwrap(),
        ""
    );

    let changed = json!([metric("web", "sum(queue_lenght{}) or vector(0)")]);
    env.edit("web", json!({"spec": {"minReplicas": 8, "metrics": changed}}))
        .await;
    env.wait_replicas(SET, "web", 8).await;
    env.edit("web", json!({"spec": {"minReplicas": 1}})).await;
    holds(&env, &operator, "web", &["never had series"]).await;
}
