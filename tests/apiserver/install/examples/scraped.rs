//! Runs a real Prometheus with the scrape configuration of an example.
//!
//! Three things are replaced: service discovery by static targets, the scheme and credentials by `proxy_url`, and the
//! scrape interval by one second. Relabeling, paths, parameters and `honor_labels` stay as they are in the file.

use std::collections::BTreeSet;

use autoscaler_core::{Evidence, Reading, Replicas};
use autoscaler_promql::{PlannedQuery, PodNames, ProbeContext, Prometheus as Source, SourceConfig, Workload};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::discovery::Discovery;
use super::example::Example;
use super::exported::Exported;
use super::service_monitor;
use crate::test_env::DEADLINE;

/// The relative error that a query result may have, because scrapes are not exactly one second apart.
const TOLERANCE: f64 = 0.03;

/// The usual minimum of scrapes in a `rate` range. With 4, two samples remain if one scrape fails and the next is late.
const SCRAPES_IN_A_WINDOW: i64 = 4;

/// Starts a Prometheus with `scrape-config.yaml` and backfilled history, and checks that scrapes continue those series.
pub(super) async fn by_configuration(example: &Example, exported: &Exported, discovery: &Discovery) -> Prometheus {
    let options = exported.with_backfill(PrometheusOptions::default());
    let prometheus = started(options, plain_jobs(example), exported, discovery).await;
    for (name, count) in exported.counts() {
        assert_series_count(&prometheus, name, count).await;
    }
    prometheus
}

/// Starts a Prometheus without history, configured as the Prometheus Operator would do it from `scrape.yaml`.
pub(super) async fn by_service_monitors(example: &Example, exported: &Exported, discovery: &Discovery) -> Prometheus {
    started(
        PrometheusOptions::default(),
        monitored_jobs(example),
        exported,
        discovery,
    )
    .await
}

/// Asserts that the query returns `expected`, that its ranges are long enough for the scrape intervals of both
/// configurations, and that the operator's probes find its data fresh and complete.
pub(super) async fn assert_result(
    example: &Example,
    prometheus: &Prometheus,
    query: &str,
    expected: f64,
    own: &(PodNames, u32),
) {
    prometheus.wait_for(query, |value| is_close(value, expected)).await;
    let planned = PlannedQuery::new(query, None);
    let plan = planned
        .plan()
        .unwrap_or_else(|error| panic!("{query} cannot be probed: {error}"));
    for job in plain_jobs(example).iter().chain(&monitored_jobs(example)) {
        let interval = seconds(job["scrape_interval"].as_str().unwrap());
        for range in plan.leaves.iter().filter_map(|leaf| leaf.range) {
            assert!(
                range.as_secs() >= SCRAPES_IN_A_WINDOW * interval,
                "{query} at {interval} s"
            );
        }
    }
    let source = Source::new(SourceConfig::new(prometheus.url())).unwrap();
    let (names, replicas) = (own.0.clone(), Replicas::new(own.1));
    let namespace = example.env.namespace.clone();
    let context = ProbeContext {
        namespace,
        pod_names: Some(names),
        workload: Workload {
            replicas,
            ready: replicas,
            ..Workload::default()
        },
        ..ProbeContext::new(planned.look_back())
    };
    eventually("the probes find the reading fresh", DEADLINE, || async {
        let deadline = Instant::now() + DEADLINE;
        let reading = source.read(&planned, deadline).await;
        match source.probe(&planned, reading.into(), &context, deadline).await.reading {
            Reading::Fresh {
                evidence: Evidence::Probed,
                ..
            } => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
}

/// Waits until the query returns `expected`, with its ranges shortened for a Prometheus that has just started.
pub(super) async fn wait_short_range_result(prometheus: &Prometheus, query: &str, expected: f64) {
    let query = query.replace("[2m]", "[5s]").replace("[4m]", "[5s]");
    prometheus.wait_for(&query, |value| is_close(value, expected)).await;
}

/// Asserts that the metric has exactly `count` series, which proves that scraped and backfilled labels are the same.
async fn assert_series_count(prometheus: &Prometheus, name: &str, count: u32) {
    let found = prometheus.value(&format!("count({name})")).await;
    let series = prometheus.query(name).await;
    assert!(
        found.is_some_and(|found| is_close(found, f64::from(count))),
        "expected {count} series: {series:#}"
    );
}

fn plain_jobs(example: &Example) -> Vec<Value> {
    let documents = example.documents("extras/scrape-config.yaml");
    let [document] = documents.as_slice() else {
        panic!("expected one document");
    };
    document["scrape_configs"].as_array().unwrap().clone()
}

fn monitored_jobs(example: &Example) -> Vec<Value> {
    let monitors = example.documents("extras/scrape.yaml");
    let jobs = monitors.iter();
    jobs.flat_map(|monitor| service_monitor::scrape_configs(monitor, &example.env.namespace))
        .collect()
}

/// Starts a Prometheus with these jobs, and waits until all exporters are up. Fails if it scrapes any other URL.
async fn started(
    options: PrometheusOptions,
    jobs: Vec<Value>,
    exported: &Exported,
    discovery: &Discovery,
) -> Prometheus {
    let jobs: Vec<Value> = jobs
        .into_iter()
        .map(|job| localized(job, exported, discovery))
        .collect();
    let configuration = json!({"scrape_configs": jobs}).to_string();
    let prometheus = Prometheus::start(options.with_configuration(configuration))
        .await
        .unwrap();
    eventually("every target is up", DEADLINE, || async {
        let unrouted = exported.network.unrouted();
        assert_eq!(unrouted, BTreeSet::new(), "Prometheus scraped unexpected URLs");
        let up = prometheus.value("sum(up)").await.unwrap_or_default();
        let expected = u32::try_from(exported.len()).map(f64::from).unwrap();
        if is_close(up, expected) {
            Ok(())
        } else {
            Err(format!("{up} of {expected}"))
        }
    })
    .await;
    prometheus
}

fn localized(mut job: Value, exported: &Exported, discovery: &Discovery) -> Value {
    let fields = job.as_object_mut().unwrap();
    let role = match fields.remove("kubernetes_sd_configs") {
        Some(Value::Array(configs)) if configs.len() == 1 => configs[0]["role"].as_str().unwrap().to_owned(),
        other => panic!("expected one kubernetes_sd_configs, found {other:?}"),
    };
    for field in [
        "scheme",
        "authorization",
        "bearer_token_file",
        "tls_config",
        "scrape_timeout",
    ] {
        fields.remove(field);
    }
    fields.insert("static_configs".to_owned(), discovery.static_configs(&role));
    fields.insert("proxy_url".to_owned(), json!(exported.network.url()));
    fields.insert("scrape_interval".to_owned(), json!("1s"));
    job
}

fn is_close(value: f64, expected: f64) -> bool {
    (value - expected).abs() <= TOLERANCE * expected
}

fn seconds(duration: &str) -> i64 {
    let number = duration
        .strip_suffix('s')
        .unwrap_or_else(|| panic!("{duration} is not in seconds"));
    number.parse().unwrap()
}
