//! Tests that many services share one query and one probe, against a real Prometheus (R30).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod common;

use std::collections::BTreeSet;
use std::time::Duration;

use autoscaler_core::Quantity;
use autoscaler_promql::{Pick, PlannedQuery, Prometheus, SourceConfig};
use autoscaler_testkit::fault_proxy::FaultProxy;
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};
use rstest::rstest;

use common::{checked, context, outcome};

/// The sample interval.
const STEP: Duration = Duration::from_secs(30);
const LONG: Duration = Duration::from_mins(30);

/// The services, each with two Ready pods, as (name, pods with series, minutes since the last pod's series ended).
const SERVICES: [(&str, u32, u64); 4] = [("sound", 2, 0), ("replaced", 3, 6), ("lost", 2, 6), ("gone", 1, 3)];

async fn server() -> Server {
    let mut options = PrometheusOptions::default();
    for (service, pods, ended) in SERVICES {
        for pod in 0..pods {
            let labels = format!(r#"namespace="shop",service="{service}",pod="{service}-{pod}""#);
            let lived = (LONG, Duration::from_mins(if pod + 1 == pods { ended } else { 0 }));
            options = options
                .with_history_until(format!("requests{{{labels}}}"), lived, STEP, |age| age.as_secs_f64())
                .with_history_until(format!("load{{{labels}}}"), lived, STEP, |_| 5.0);
        }
    }
    Server::start(options).await.unwrap()
}

fn picking(query: &str, label: &str, service: &str) -> PlannedQuery {
    let labels = [("namespace", "shop"), (label, service)].map(|(name, value)| (name.to_owned(), value.to_owned()));
    PlannedQuery::new(query, None).with_pick(Pick(labels.into()), Duration::from_mins(1))
}

async fn probed(client: &Prometheus, query: &PlannedQuery, service: &str) -> String {
    let mut context = context(service, 2);
    context.max_sample_age = jiff::SignedDuration::from_mins(2);
    outcome(&checked(client, query, &context).await)
}

#[tokio::test]
async fn r30_shared_query_gives_the_same_readings_as_separate_queries() {
    let server = server().await;
    let alone = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    for series in ["rate(requests{SERVICE}[5m])", "load{SERVICE}"] {
        let proxy = FaultProxy::start(server.address());
        let client = Prometheus::new(SourceConfig::new(proxy.url())).unwrap();
        let of_all = format!("sum by (namespace, service) ({})", series.replace("{SERVICE}", ""));
        for ((service, ..), expected) in
            SERVICES
                .into_iter()
                .zip(["Fresh", "Fresh", "Fresh SilentPods 1", "Stale StaleSamples"])
        {
            let own = format!("sum({})", series.replace("SERVICE", &format!("service=\"{service}\"")));
            assert_eq!(
                probed(&alone, &PlannedQuery::new(&own, None), service).await,
                expected,
                "{own}"
            );
            assert_eq!(
                probed(&client, &picking(&of_all, "service", service), service).await,
                expected,
                "{own}"
            );
        }
        let queries = proxy.queries();
        assert_eq!(queries[0], of_all);
        assert_eq!(
            queries.len(),
            queries.iter().collect::<BTreeSet<_>>().len(),
            "{queries:#?}"
        );
        assert!(queries.iter().all(|text| !text.contains("sound")), "{queries:#?}");
    }
}

#[rstest]
#[case::young_series("2m", 6, 2)]
#[case::complete_ranges("2m", 15, 1)]
#[case::long_range("2h", 250, 1)]
#[tokio::test]
async fn r2_shared_query_is_repeated_once_for_all_only_if_its_ranges_have_a_gap(
    #[case] range: &str,
    #[case] minutes: u64,
    #[case] requests: usize,
) {
    let mut options = PrometheusOptions::default();
    for service in ["cart", "search"] {
        let series = format!(r#"requests{{namespace="shop",service="{service}"}}"#);
        options = options.with_history(series, Duration::from_mins(minutes), STEP, |age| age.as_secs_f64());
    }
    let server = Server::start(options).await.unwrap();
    let proxy = FaultProxy::start(server.address());
    let client = Prometheus::new(SourceConfig::new(proxy.url())).unwrap();
    let text = format!("sum by (namespace, service) (rate(requests[{range}]))");
    let commented = format!("{text} # for each second");
    for service in ["cart", "search"] {
        assert_eq!(
            probed(&client, &picking(&commented, "service", service), service).await,
            "Fresh"
        );
    }
    let queries = proxy.queries();
    assert_eq!(
        queries.iter().filter(|it| it.contains(&text)).count(),
        requests,
        "{queries:#?}"
    );
}

#[tokio::test]
async fn r30_probe_covers_all_series_if_the_selecting_label_comes_from_relabelling() {
    let server = server().await;
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    for (service, expected) in [("sound", "Fresh"), ("lost", "Fresh SilentPods 1")] {
        let relabelled = r#"label_replace(load{service=~"sound|lost"}, "app", "$1", "service", "(.+)")"#;
        let query = picking(&format!("sum by (namespace, app) ({relabelled})"), "app", service);
        assert_eq!(probed(&client, &query, service).await, expected);
    }
}

#[tokio::test]
async fn r30_oversized_shared_probe_falls_back_to_one_probe_per_service() {
    let server = server().await;
    let config = SourceConfig {
        max_answer_bytes: 1200,
        ..SourceConfig::new(server.url())
    };
    let proxy = FaultProxy::start(server.address());
    let client = Prometheus::new(SourceConfig {
        url: proxy.url(),
        ..config
    })
    .unwrap();
    for (service, expected) in [("sound", "Fresh"), ("lost", "Fresh SilentPods 1")] {
        let query = picking("sum by (namespace, service) (load)", "service", service);
        assert_eq!(probed(&client, &query, service).await, expected);
    }
    assert!(proxy.queries().iter().any(|text| text.contains(r#"service="lost""#)));
}

/// Azure Monitor can return a label value in another case.
#[tokio::test]
async fn r30_series_field_ignores_case_only_if_no_series_matches_exactly() {
    let mut options = PrometheusOptions::default();
    for (queue, length) in [("ordercreated", 1.0), ("paid", 2.0), ("Paid", 3.0)] {
        let series = format!(r#"waiting{{namespace="shop",queue="{queue}"}}"#);
        options = options.with_history(series, LONG, STEP, move |_| length);
    }
    let server = Server::start(options).await.unwrap();
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    for (queue, length) in [
        ("OrderCreated", Some(1)),
        ("paid", Some(2)),
        ("Paid", Some(3)),
        ("Sent", None),
    ] {
        let query = picking("sum by (namespace, queue) (waiting)", "queue", queue);
        let checked = checked(&client, &query, &context("worker", 2)).await;
        assert_eq!(checked.reading.value(), length.map(Quantity::from_units), "{queue}");
        assert_eq!(checked.causes, [], "{queue}");
    }
}
