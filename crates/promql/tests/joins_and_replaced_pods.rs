//! Tests joined selectors and the series of replaced pods against a real Prometheus (R2, R2a).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod common;

use std::time::Duration;

use autoscaler_core::{Evidence, Quantity, Reading};
use autoscaler_promql::{PlannedQuery, Prometheus, SourceConfig};
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};

use common::{checked, context, outcome};

/// The sample interval.
const STEP: Duration = Duration::from_secs(30);
const TEN_MINUTES: Duration = Duration::from_mins(10);

/// Returns the probed reading of a query for a target with two replicas.
async fn probed(options: PrometheusOptions, query: &str) -> Reading {
    let server = Server::start(options).await.unwrap();
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    checked(&client, &PlannedQuery::new(query, None), &context("web", 2))
        .await
        .reading
}

/// Returns the series of two pods with a load of 500 each.
fn two_pods() -> PrometheusOptions {
    ["web-0", "web-1"]
        .iter()
        .fold(PrometheusOptions::default(), |options, pod| {
            options.with_history(format!(r#"load{{pod="{pod}"}}"#), TEN_MINUTES, STEP, |_| 500.0)
        })
}

fn ready(options: PrometheusOptions, pod: &str, ended: Duration) -> PrometheusOptions {
    let series = format!(r#"kube_pod_status_ready{{pod="{pod}",condition="true"}}"#);
    options.with_history_until(series, (TEN_MINUTES, ended), STEP, |_| 1.0)
}

const OF_READY_PODS: &str = r#"sum(load and on (pod) kube_pod_status_ready{condition="true"} == 1)"#;

#[tokio::test]
async fn r2_join_ignores_ended_pods_of_other_workloads() {
    let own = ["web-0", "web-1"].iter();
    let options = own.fold(two_pods(), |options, pod| ready(options, pod, Duration::ZERO));
    // These pods belong to a finished Job in the same namespace.
    let others = ["job-x", "job-y", "job-z"].iter();
    let options = others.fold(options, |options, pod| ready(options, pod, Duration::from_mins(6)));
    let expected = Reading::Fresh {
        value: Quantity::from_units(1000),
        evidence: Evidence::Probed,
    };
    assert_eq!(probed(options, OF_READY_PODS).await, expected);
}

#[tokio::test]
async fn r2_join_in_a_subquery_ignores_ended_pods_of_other_workloads() {
    let (long, mut options) = (Duration::from_mins(30), PrometheusOptions::default());
    for (pod, ended) in [("web-0", 0), ("web-1", 0), ("job-x", 6), ("job-y", 12), ("job-z", 18)] {
        let lived = (long, Duration::from_mins(ended));
        options = options.with_history_until(format!(r#"ready{{pod="{pod}"}}"#), lived, STEP, |_| 1.0);
    }
    for pod in ["web-0", "web-1"] {
        options = options.with_history(format!(r#"cpu{{pod="{pod}"}}"#), long, STEP, |age| {
            age.as_secs_f64() * 3.5
        });
    }
    let of_ready = "SUM BY (pod) (rate(cpu[5m])) # cores\n\tand max by (pod) (min_over_time(ready[1m0s])) > 0";
    let query = format!("round(1000 * quantile_over_time(0.95, sum({of_ready})[15m:]))\n\n");
    let expected = Reading::Fresh {
        value: Quantity::from_units(7000),
        evidence: Evidence::Probed,
    };
    assert_eq!(probed(options, &query).await, expected);
}

/// Without `honor_labels`, the pod label of kube-state-metrics becomes `exported_pod`.
#[tokio::test]
async fn r2_join_on_a_renamed_label_ignores_pods_of_other_workloads() {
    let query = r#"sum(load * on (pod) group_left () label_replace(info, "pod", "$1", "exported_pod", "(.+)"))"#;
    let info = |options: PrometheusOptions, pod: &str, ended| {
        let series = format!(r#"info{{exported_pod="{pod}",pod="kube-state-metrics"}}"#);
        options.with_history_until(series, (TEN_MINUTES, ended), STEP, |_| 1.0)
    };
    let options = info(info(two_pods(), "web-0", Duration::ZERO), "web-1", Duration::ZERO);
    let options = info(options, "job-x", Duration::from_mins(6));
    let expected = Reading::Fresh {
        value: Quantity::from_units(1000),
        evidence: Evidence::Probed,
    };
    assert_eq!(probed(options, query).await, expected);
}

#[tokio::test]
async fn r2_down_scrape_target_blocks_scale_down_only_if_its_series_matched_the_join() {
    let ended = Duration::from_mins(6);
    for (partner, expected) in [("other-0", "Partial TargetDown"), ("job-x", "Fresh")] {
        let options = ready(ready(two_pods(), "web-0", Duration::ZERO), partner, ended)
            .with_history_until(
                r#"load{pod="other-0",instance="a"}"#,
                (TEN_MINUTES, ended),
                STEP,
                |_| 1.0,
            )
            .with_history(r#"up{instance="a"}"#, ended, STEP, |_| 0.0);
        let server = Server::start(options).await.unwrap();
        let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
        let checked = checked(&client, &PlannedQuery::new(OF_READY_PODS, None), &context("web", 2)).await;
        assert_eq!(outcome(&checked), expected, "{partner}");
    }
}

#[tokio::test]
async fn r2a_replaced_pods_are_excluded_from_a_total() {
    let replaced = Duration::from_mins(2);
    let memory = |pod| format!(r#"memory{{pod="{pod}"}}"#);
    let mut options = PrometheusOptions::default();
    for (old, new) in [("old-a", "new-a"), ("old-b", "new-b")] {
        options = options
            .with_history_until(memory(old), (TEN_MINUTES, replaced), STEP, |_| 500.0)
            .with_history(memory(new), replaced, STEP, |_| 500.0);
    }
    let expected = Reading::Fresh {
        value: Quantity::from_units(2000),
        evidence: Evidence::Lingering {
            living: Quantity::from_units(1000),
        },
    };
    assert_eq!(probed(options, "sum(memory)").await, expected);
}

/// Both queries keep returning the last rate of a pod after the pod has gone.
#[tokio::test]
async fn r2a_last_rate_of_replaced_pods_does_not_count_as_load() {
    assert_only_live_pods_count("sum(irate(requests[5m]))").await;
    assert_only_live_pods_count("sum(max_over_time(rate(requests[90s])[5m:15s]))").await;
}

async fn assert_only_live_pods_count(query: &str) {
    let replaced = Duration::from_mins(2);
    let requests = |pod| format!(r#"requests{{pod="{pod}"}}"#);
    let hundred_a_second = |age: Duration| age.as_secs_f64() * 100.0;
    let mut options = PrometheusOptions::default();
    for (old, new) in [("old-a", "new-a"), ("old-b", "new-b")] {
        options = options
            .with_history_until(requests(old), (TEN_MINUTES, replaced), STEP, hundred_a_second)
            .with_history(requests(new), replaced, STEP, hundred_a_second);
    }
    let reading = probed(options, query).await;
    let for_scale_up = match reading {
        Reading::Fresh {
            evidence: Evidence::Lingering { living },
            ..
        } => Some(living),
        _ => reading.value(),
    };
    assert_eq!(for_scale_up, Some(Quantity::from_units(200)), "{reading:?}");
}
