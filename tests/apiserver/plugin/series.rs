//! Tests `replay` and `lint` for autoscalers that share a query through `prometheus.series` (R30).

use std::time::Duration;

use autoscaler_testkit::fault_proxy::FaultProxy;
use autoscaler_testkit::http::pooled_client;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use serde_json::{Value, json};

use super::{autoscaler, mas, patched, replayed, replica_counts};
use crate::test_env::assert_contains;

fn with_constant(options: PrometheusOptions, series: &str, value: f64) -> PrometheusOptions {
    options.with_history(series, Duration::from_hours(1), Duration::from_mins(1), |_| value)
}

fn picking(query: &str, service: &str) -> Value {
    let prometheus = json!({"query": query, "series": {"service": service}});
    let metric = json!({"prometheus": prometheus, "target": {"averageValue": 10}, "whenMissing": "Zero"});
    let name = service.to_ascii_lowercase();
    let names = json!({"metadata": {"name": name}, "spec": {"scaleTargetRef": {"name": name}}});
    patched(autoscaler(&json!([metric])), &names)
}

/// Returns the samples that Prometheus reads for a command on so many services, each with its own scrape target.
async fn samples_read(command: &str, services: u32) -> u64 {
    let names: Vec<_> = (0..services).map(|number| format!("app-{number}")).collect();
    let mut options = PrometheusOptions::default();
    for name in &names {
        let labels = format!(r#"{{service="{name}",job="apps",instance="{name}:80"}}"#);
        options = with_constant(options, &format!("up{labels}"), 1.0);
        let (ago, step) = (Duration::from_hours(1), Duration::from_mins(1));
        options = options.with_history(format!("hits_total{labels}"), ago, step, |age| age.as_secs_f64());
    }
    let prometheus = Prometheus::start(options).await.unwrap();
    let proxy = FaultProxy::start(prometheus.address());
    let query = "sum by (service) (rate(hits_total[4m]))";
    let items: Vec<_> = names.iter().map(|name| picking(query, name)).collect();
    let input = json!({"kind": "List", "items": items}).to_string();
    let command = format!("{command} -f - --prometheus={}", proxy.url());
    let (code, output, errors) = mas(&command.split(' ').collect::<Vec<_>>(), input.as_bytes()).await;
    assert_eq!(code, 0, "{output}{errors}");
    let mut samples = 0;
    for request in proxy.requests().iter().filter(|it| it.query().is_some()) {
        let again = pooled_client().get(format!("{}{}?stats=all", prometheus.url(), request.path));
        let response: Value = again
            .query(&request.parameters)
            .send()
            .await
            .unwrap()
            .json()
            .await
            .unwrap();
        samples += response["data"]["stats"]["samples"]["totalQueryableSamples"]
            .as_u64()
            .unwrap();
    }
    samples
}

#[tokio::test]
async fn r30_ten_times_the_autoscalers_read_ten_times_the_samples() {
    // The replay begins before the data, so it also asks whether Prometheus was scraping.
    for command in ["replay --since=70m", "lint"] {
        let (few, many) = tokio::join!(samples_read(command, 2), samples_read(command, 20));
        assert!(few > 0 && many <= 11 * few, "{command}: {few} and {many}");
    }
}

#[tokio::test]
async fn r30_plugin_picks_the_series_that_the_operator_would() {
    let series = [
        (r#"load{service="cart",app="cart"}"#, 20.0),
        (r#"load{service="Cart",app="Cart"}"#, 70.0),
        (r#"load{service="Mail.EU",app="Mail.EU"}"#, 30.0),
        (r#"load{service="mail-eu",app="mail-eu"}"#, 80.0),
        (r#"owner{service="cart",app="mail-eu"}"#, 1.0),
    ];
    let add = |options, (series, value)| with_constant(options, series, value);
    let options = series.into_iter().fold(PrometheusOptions::default(), add);
    let prometheus = Prometheus::start(options).await.unwrap();
    let copied = r#"label_replace(sum by (app) (load), "service", "$1", "app", "(.+)")"#;
    for (query, service, replicas) in [
        ("load", "cart", 2),
        ("load", "Cart", 7),
        ("load", "mail.eu", 3),
        (copied, "mail.eu", 3),
        ("load / on () group_left sum(load) * 400", "cart", 4),
        ("sum by (app) (load) * on (app) group_left (service) owner", "cart", 8),
    ] {
        let manifest = picking(query, service);
        let report = replayed(&prometheus, &manifest, &["--since=30m"]).await.unwrap();
        assert_eq!(
            replica_counts(&report["present"]).last(),
            Some(&replicas),
            "{query}, {service}: {report}"
        );
    }
    // Two series differ from this one only in their case.
    let input = picking("load", "CART").to_string();
    let (_, output, _) = mas(
        &["lint", "-f", "-", "--prometheus", &prometheus.url()],
        input.as_bytes(),
    )
    .await;
    assert_contains(&output, "returns 2 series");
}

#[tokio::test]
async fn r30_lint_reports_a_query_that_fails_for_the_series_of_another_autoscaler() {
    let series = [
        r#"load{app="a"}"#,
        r#"owner{app="a",service="cart"}"#,
        r#"owner{app="a",service="mail"}"#,
    ];
    let add = |options, series| with_constant(options, series, 1.0);
    let options = series.into_iter().fold(PrometheusOptions::default(), add);
    let prometheus = Prometheus::start(options).await.unwrap();
    let input = picking("sum by (service) (load * on (app) group_left (service) owner)", "cart").to_string();
    let (_, output, _) = mas(
        &["lint", "-f", "-", "--prometheus", &prometheus.url()],
        input.as_bytes(),
    )
    .await;
    assert_contains(&output, "RefusedQuery");
}
