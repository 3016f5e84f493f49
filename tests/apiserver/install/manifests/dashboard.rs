//! The dashboard of `config/monitoring`: every panel has data, and Grafana's sidecar can discover it.

use std::fs;
use std::time::Duration;

use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::rendered::{Rendered, directory};
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// The title of the row with the membership panels, which `crate::membership::panels` tests.
pub(crate) const MEMBERS: &str = "Members of clusters";

/// One query of a panel.
#[derive(Debug)]
pub(crate) struct Query {
    pub(crate) row: String,
    panel: String,
    pub(super) text: String,
}

/// Returns the queries of all panels.
pub(crate) fn queries() -> Vec<Query> {
    let text = fs::read_to_string(directory("monitoring").join("dashboard.json")).unwrap();
    let dashboard: Value = serde_json::from_str(&text).unwrap();
    let (mut row, mut queries) = (String::new(), Vec::new());
    for panel in dashboard["panels"].as_array().unwrap() {
        let title = panel["title"].as_str().unwrap();
        if panel["type"] == "row" {
            title.clone_into(&mut row);
        }
        for target in panel["targets"].as_array().into_iter().flatten() {
            queries.push(Query {
                row: row.clone(),
                panel: title.to_owned(),
                text: target["expr"].as_str().unwrap().to_owned(),
            });
        }
    }
    queries
}

/// Substitutes Grafana's variables. Also removes `or vector(0)`, which would hide a query that has no data.
fn filled_in(query: &str) -> String {
    let query = query.replace("$__rate_interval", "10s").replace(" or vector(0)", "");
    query.replace("$namespace", ".*").replace("$name", ".*")
}

/// Waits until each query returns at least one series.
pub(crate) async fn all_show_something(env: &TestEnv, queries: &[Query]) {
    for Query { panel, text, .. } in queries {
        let query = filled_in(text);
        eventually(&format!("{panel}: {query}"), DEADLINE, || async {
            let answer = env.prometheus.try_query(&query).await?;
            let series = answer["data"]["result"].as_array().map_or(0, Vec::len);
            (series > 0).then_some(()).ok_or(answer.to_string())
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn every_dashboard_panel_has_data() {
    let (days, minute) = (Duration::from_hours(3 * 24), Duration::from_mins(1));
    let options = PrometheusOptions::default().with_scrapes_after_history().with_history(
        "load{part=\"history\"}",
        days,
        minute,
        |_| 300.0,
    );
    let env = TestEnv::with_prometheus("dashboard", options).await;
    env.workload("Deployment", "web", 1).await;
    env.set_load(300.0).await;
    let operator = env.operator_with("operator", &["--export-values"]).await;
    env.prometheus.add_target("operator", operator.address, &[]).unwrap();
    env.autoscale("web", "Deployment", "web", "").await;
    env.autoscale("nowhere", "Deployment", "nowhere", "").await;
    for name in ["high", "held"] {
        env.workload("Deployment", name, 4).await;
    }
    env.autoscale("high", "Deployment", "high", "").await;
    env.edit("high", json!({"spec": {"maxReplicas": 2}})).await;
    let absent = "  - {name: absent, prometheus: {query: 'sum(no_such_series)'}, target: {averageValue: 1}}\n";
    env.autoscale("held", "Deployment", "held", absent).await;
    let metric = json!({"prometheus": {"query": "max(load)"}, "target": {"averageValue": 100}});
    let forecast = json!({"metrics": [metric], "forecast": {"readyAfterSeconds": 60}});
    env.workload("Deployment", "forecast", 3).await;
    env.create(&env.beta("Deployment", "forecast", forecast)).await;
    let queue = json!({"queue": {"waiting": env.load(), "running": "vector(1)", "jobSeconds": 0.1}});
    env.workload("Deployment", "queue", 2).await;
    env.create(&env.beta("Deployment", "queue", queue)).await;
    env.wait_replicas("Deployment", "web", 3).await;
    let mut queries = queries();
    queries.retain(|query| query.row != MEMBERS);
    assert!(queries.len() > 20);
    all_show_something(&env, &queries).await;
    let replicas = env
        .prometheus
        .query("metric_autoscaler_desired_replicas")
        .await
        .to_string();
    // The `namespace` label must be the autoscaler's, as it is with `honorLabels`.
    assert_contains(&replicas, &format!(r#""namespace":"{}""#, env.namespace));
}

/// Grafana's sidecar discovers dashboards by the `grafana_dashboard` label.
#[tokio::test]
async fn dashboard_config_map_has_the_grafana_sidecar_label() {
    let rendered = Rendered::new("monitoring").await;
    let is_dashboard = |it: &&Value| it["metadata"]["name"] == "metric-autoscaler-dashboard";
    let shipped = rendered.of_kind("ConfigMap").find(is_dashboard).unwrap();
    assert_eq!(shipped["metadata"]["labels"]["grafana_dashboard"], "1");
    let dashboard: Value = serde_json::from_str(shipped["data"]["metric-autoscaler.json"].as_str().unwrap()).unwrap();
    assert_eq!(dashboard["title"], "MetricAutoscaler");
}
