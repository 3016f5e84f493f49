//! Measures what `init` costs for a workload with 2,000 metric names and 14 days of history.

use std::f64::consts::TAU;
use std::time::{Duration, Instant};

use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};

use crate::plugin::as_admin;
use crate::plugin::init::deploy;
use crate::plugin::init::workloads::series_of;
use crate::test_env::{TestEnv, assert_contains};

const DAY: Duration = Duration::from_hours(24);

/// The load and the CPU usage have a sample every 30 s for 14 days. The other metrics have one every five minutes, which
/// keeps the backfill short. `init` reads only one of their samples in 15 minutes anyway.
#[tokio::test]
#[ignore = "a measurement: make test-init"]
async fn samples_and_seconds_for_2000_metrics_and_14_days() {
    let env = TestEnv::new("init-cost").await;
    deploy(&env, "Deployment", 2).await;
    // The integral of a daily load between 50 and 250 per second.
    let requests = |age: Duration| {
        150.0 * age.as_secs_f64() - 100.0 * DAY.as_secs_f64() / TAU * (TAU * age.div_duration_f64(DAY)).sin()
    };
    let (ago, scrape) = (14 * DAY, Duration::from_secs(30));
    let mut options = PrometheusOptions::default().with_arg("--storage.tsdb.retention.time=30d");
    for pod in ["web-5d8f7-bcdfg", "web-5d8f7-bcdfh"] {
        let own = |name: &str| series_of(&format!("{name}{{OWN,container='main'}}"), &env.namespace, pod);
        options = options
            .with_history(own("orders_total"), ago, scrape, |age| requests(age).round())
            .with_history(own("container_cpu_usage_seconds_total"), ago, scrape, |age| {
                requests(age) / 1_000.0
            });
        for number in 0..1_000 {
            let number = number + if pod.ends_with('g') { 0 } else { 1_000 };
            let value = |age: Duration| f64::from(number % 7) * age.as_secs_f64();
            options = options.with_history(own(&format!("m{number}_total")), ago, Duration::from_mins(5), value);
        }
    }
    for name in ["spec_replicas", "status_replicas_ready"] {
        let series = format!(
            r#"kube_deployment_{name}{{namespace="{}",deployment="web"}}"#,
            env.namespace
        );
        options = options.with_history(series, ago, scrape, |_| 2.0);
    }
    let prometheus = Prometheus::start(options).await.unwrap();
    let began = Instant::now();
    let (code, yaml, report) = as_admin(&env, &format!("init web --prometheus={}", prometheus.url())).await;
    let seconds = began.elapsed().as_secs_f64();
    assert_eq!(code, 0, "{report}");
    assert_contains(&yaml, "rate(orders_total{");
    assert_contains(&report, "comparing 2001 metrics");
    let own = autoscaler_testkit::http::pooled_client().get(format!("{}/metrics", prometheus.url()));
    let own = autoscaler_testkit::http::answer(own).await.unwrap();
    let counters = [
        "prometheus_engine_query_samples_total",
        "prometheus_http_requests_total{",
        "process_cpu_seconds_total",
    ];
    let lines: Vec<_> = own
        .lines()
        .filter(|line| counters.iter().any(|it| line.starts_with(it)))
        .collect();
    println!(
        "{report}init took {seconds:.1} s. Prometheus counted:\n{}",
        lines.join("\n")
    );
}
