//! Mistakes in a query, with a load of 290 requests a second that needs 6 replicas.

use std::fs;
use std::time::Duration;

use acceptance::docs::{code_blocks, pages};
use autoscaler_core::TargetKind;
use autoscaler_promql::PlannedQuery;
use autoscaler_promql::mistakes::QueryUse;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use super::between;
use crate::plugin::{as_admin, mas};
use crate::shared::repository;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

const SPAN: Duration = Duration::from_mins(30);
const SCRAPE: Duration = Duration::from_secs(15);

/// Starts a Prometheus with two instances of `web` and one of another job. The series `ended` stopped an hour ago.
async fn busy_service() -> TestEnv {
    let long_ago = (Duration::from_mins(70), Duration::from_hours(1));
    let mut options = PrometheusOptions::default().with_history_until("ended", long_ago, SCRAPE, |_| 1.0);
    for (job, instance) in [("web", "a"), ("web", "b"), ("other", "c")] {
        let labels = format!(r#"{{job="{job}",instance="{instance}"}}"#);
        options = options
            .with_history(format!("requests_total{labels}"), SPAN, SCRAPE, |age| {
                145.0 * age.as_secs_f64()
            })
            .with_history(format!("up{labels}"), SPAN, SCRAPE, |_| 1.0);
    }
    TestEnv::with_prometheus("advice", options).await
}

fn on_query(query: &str) -> Value {
    json!({"metrics": [{"name": "load", "prometheus": {"query": query}, "target": {"averageValue": 50}}]})
}

async fn wait_events(env: &TestEnv, name: &str, reason: &str, count: usize) {
    let has_all = || async { env.events(name, reason).await.len() >= count };
    eventually(&format!("{count} events {reason}"), DEADLINE, has_all).await;
}

#[rstest]
#[case::mean_of_rates(r#"avg(rate(requests_total{job="web"}[2m]))"#, 3)]
#[case::raw_counter(r#"sum(requests_total{job="web"})"#, 10)]
#[tokio::test]
async fn r45_query_from_the_warning_gives_the_needed_replicas(#[case] query: &str, #[case] wrong: u32) {
    let env = busy_service().await;
    env.workload("Deployment", "web", 5).await;
    let manifest = env.beta("Deployment", "web", on_query(query));
    env.create(&manifest).await;
    let operator = env.operator().await;
    env.wait_wanted("Deployment", "web", wrong).await;
    wait_events(&env, "web", "SuccessfulRescale", 1).await;
    let [warning] = env.events("web", "SuspiciousQuery").await.try_into().unwrap();
    assert_eq!(warning.type_.as_deref(), Some("Warning"));
    let message = warning.message.unwrap();
    let corrected = between(&message, "and query ", ';');
    let summary = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
    assert!(summary.starts_with(&message), "{summary}");
    assert_contains(&mas(&["lint", "-f", "-"], manifest.as_bytes()).await.1, corrected);
    assert_contains(&as_admin(&env, "list --problems").await.1, "SuspiciousQuery");

    // An edit repeats the warning, but a restart does not.
    let operator = env.restart_with_status(operator, "web", |_| {}).await;
    operator.wait_evaluations(2).await;
    env.edit("web", json!({"spec": {"minReplicas": 2}})).await;
    wait_events(&env, "web", "SuspiciousQuery", 2).await;

    env.edit("web", json!({"spec": on_query(corrected)})).await;
    env.wait_replicas("Deployment", "web", 6).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 6);
    assert_eq!(env.events("web", "SuspiciousQuery").await.len(), 2);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_scale_down_on_a_constant_gets_one_warning_only_if_the_query_never_had_series() {
    let env = busy_service().await;
    let _operator = env.operator().await;
    for (name, selector, when_missing, warnings) in [
        ("misspelt", "reqests", None, 1),
        ("intended", "reqests", Some("Zero"), 0),
        ("idle", "ended", None, 0),
        ("outvoted", "reqests", None, 0),
    ] {
        let mut fields = on_query(&format!("sum({selector}) or vector(0)"));
        fields["metrics"][0]["prometheus"]["lookBackSeconds"] = json!(1);
        fields["metrics"][0]["whenMissing"] = json!(when_missing);
        let mut replicas = 4;
        if name == "outvoted" {
            let other = json!({"name": "other", "prometheus": {"query": "count(up{job='web'})"}, "target": {"averageValue": 1}});
            fields["metrics"].as_array_mut().unwrap().push(other);
            replicas = 5;
        }
        let one_by_one = json!([{"type": "Pods", "value": 1, "periodSeconds": 1}]);
        fields["behavior"] = json!({"scaleDown": {"stabilizationWindowSeconds": 0, "policies": one_by_one}});
        env.workload("Deployment", name, replicas).await;
        env.create(&env.beta("Deployment", name, fields)).await;
        wait_events(&env, name, "SuccessfulRescale", 3).await;
        assert_eq!(env.events(name, "MetricNeverSeen").await.len(), warnings, "{name}");
    }
}

#[test]
fn r45_no_query_in_the_manual_has_a_likely_mistake() {
    let mut left: Vec<Value> = Vec::new();
    for page in ["README.md", "docs", "examples"]
        .iter()
        .flat_map(|place| pages(&repository().join(place)))
    {
        let blocks = code_blocks(&fs::read_to_string(page).unwrap());
        left.extend(
            blocks
                .iter()
                .flat_map(|block| serde_saphyr::from_multiple::<Value>(block).unwrap_or_default()),
        );
    }
    let mut checked = 0;
    while let Some(part) = left.pop() {
        let of_queue = part["queue"].as_object().into_iter().flat_map(|queue| queue.values());
        for text in of_queue.chain([&part["prometheus"]["query"]]).filter_map(Value::as_str) {
            let used = QueryUse {
                query: &PlannedQuery::new(text, None),
                target: part["target"].get("averageValue").map(|_| TargetKind::AverageValue),
                is_per_pod: part["prometheus"]["perPod"].is_object(),
                picks_series: false,
            };
            let found = used.raw_counter(None, SPAN).or_else(|| used.wrong_target());
            assert_eq!(found.filter(|mistake| mistake.is_likely), None, "{text}");
            checked += 1;
        }
        match part {
            Value::Array(items) => left.extend(items),
            Value::Object(fields) => left.extend(fields.into_values()),
            _ => {}
        }
    }
    assert!(checked > 20, "{checked}");
}
