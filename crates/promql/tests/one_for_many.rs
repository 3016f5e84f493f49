//! One answer and one probe for many services, on a real Prometheus (R30).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

use std::collections::BTreeSet;
use std::time::Duration;

use autoscaler_core::{Reading, Replicas, ReplicasBefore};
use autoscaler_promql::{OwnPods, Pick, PlannedQuery, PodNames, ProbeContext, Prometheus, SourceConfig};
use autoscaler_testkit::fault_proxy::FaultProxy;
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};
use jiff::SignedDuration;
use tokio::time::Instant;

/// So much that a slow machine is no missed scrape.
const STEP: Duration = Duration::from_secs(30);
const LONG: Duration = Duration::from_mins(30);

/// Each has two Ready pods. Of these many have series, and the last of them ended so many minutes ago.
const SERVICES: [(&str, u32, u64); 4] = [("sound", 2, 0), ("lost", 3, 6), ("short", 1, 0), ("gone", 1, 3)];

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

async fn probed(client: &Prometheus, query: &PlannedQuery, service: &str) -> Reading {
    let (deadline, two) = (Instant::now() + Duration::from_secs(20), Replicas::new(2));
    let context = ProbeContext {
        max_sample_age: SignedDuration::from_mins(2),
        replicas: two,
        replicas_before: ReplicasBefore::of(two),
        have_replicas_come: false,
        own_pods: Some(OwnPods {
            ready: two,
            namespace: "shop".to_owned(),
            names: PodNames::of_stateful_set(service),
        }),
        own_labels: None,
    };
    let reading = client.read(query, deadline).await;
    client.probe(query, reading, &context, deadline).await
}

/// Without the numbers that move with the clock.
fn verdict(reading: &Reading) -> String {
    match reading {
        Reading::Partial { cause, .. } => format!("{cause:?}"),
        other => other.class().as_str().to_owned(),
    }
}

#[tokio::test]
async fn r30_each_is_judged_as_by_a_query_of_its_own_and_nothing_is_asked_twice() {
    let server = server().await;
    let alone = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    for series in ["rate(requests{SERVICE}[5m])", "load{SERVICE}"] {
        let proxy = FaultProxy::start(server.address());
        let client = Prometheus::new(SourceConfig::new(proxy.url())).unwrap();
        let of_all = format!("sum by (namespace, service) ({})", series.replace("{SERVICE}", ""));
        let mut verdicts = BTreeSet::new();
        for (service, ..) in SERVICES {
            let own = format!("sum({})", series.replace("SERVICE", &format!("service=\"{service}\"")));
            let expected = verdict(&probed(&alone, &PlannedQuery::new(&own, None), service).await);
            let found = verdict(&probed(&client, &picking(&of_all, "service", service), service).await);
            assert_eq!(found, expected, "{own}");
            assert_eq!(found == "Fresh", service == "sound", "{own}: {found}");
            verdicts.insert(found);
        }
        assert_eq!(verdicts.len(), SERVICES.len(), "{verdicts:?}");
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

#[tokio::test]
async fn r30_where_the_query_sets_a_label_all_series_are_judged_together() {
    let server = server().await;
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    for (others, is_fresh) in [("sound|short", true), ("sound|lost", false)] {
        let relabelled = format!(r#"label_replace(load{{service=~"{others}"}}, "app", "$1", "service", "(.+)")"#);
        let query = picking(&format!("sum by (namespace, app) ({relabelled})"), "app", "sound");
        let reading = probed(&client, &query, "sound").await;
        assert!(reading.value().is_some(), "{reading:?}");
        assert_eq!(verdict(&reading) == "Fresh", is_fresh, "{reading:?}");
    }
}

#[tokio::test]
async fn r30_where_the_probe_of_all_is_too_large_each_asks_for_itself() {
    let server = server().await;
    let config = SourceConfig {
        max_answer_bytes: 800,
        ..SourceConfig::new(server.url())
    };
    let proxy = FaultProxy::start(server.address());
    let client = Prometheus::new(SourceConfig {
        url: proxy.url(),
        ..config
    })
    .unwrap();
    for (service, is_fresh) in [("sound", true), ("lost", false)] {
        let query = picking("sum by (namespace, service) (load)", "service", service);
        let reading = probed(&client, &query, service).await;
        assert!(reading.value().is_some(), "{reading:?}");
        assert_eq!(verdict(&reading) == "Fresh", is_fresh, "{reading:?}");
    }
    assert!(proxy.queries().iter().any(|text| text.contains(r#"service="lost""#)));
}
