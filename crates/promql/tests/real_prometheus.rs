//! Tests the readings of stale, new, partial and complete data against a real Prometheus (R1, R2, R4).
#![expect(clippy::unwrap_used, reason = "the whole file is a test")]

mod common;

use std::time::Duration;

use autoscaler_core::{Cause, Evidence, Failure, FailureClass, Reading, Seconds, WhenMissing};
use autoscaler_promql::plan::{Adjustment, Correction};
use autoscaler_promql::{PlannedQuery, ProbeContext, Prometheus, SourceConfig};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::FaultProxy;
use autoscaler_testkit::prometheus::{Prometheus as Server, PrometheusOptions};
use jiff::SignedDuration;

use common::{checked, deadline, outcome};

const SECOND: Duration = Duration::from_secs(1);
const TEN_MINUTES: Duration = Duration::from_mins(10);

/// Returns the name and labels of a pod's request counter.
fn requests(pod: &str) -> String {
    format!(r#"requests_total{{job="web",instance="{pod}",namespace="shop",pod="{pod}"}}"#)
}

fn steadily(age: Duration) -> f64 {
    100.0 * age.as_secs_f64()
}

/// Returns six minutes of history for these pods, with one sample a second. That fills a range of five minutes.
fn with_pods(pods: &[&str]) -> PrometheusOptions {
    pods.iter().fold(PrometheusOptions::default(), |options, pod| {
        options.with_history(requests(pod), Duration::from_mins(6), SECOND, steadily)
    })
}

async fn start(options: PrometheusOptions) -> Server {
    Server::start(options).await.unwrap()
}

fn query(text: &str) -> PlannedQuery {
    PlannedQuery::new(text, None)
}

const PER_SECOND: &str = "sum(rate(requests_total[5m]))";
/// A rate with a short range, for effects that a long range would hide.
const SHORT_RATE: &str = "sum(rate(requests_total[1m]))";

fn context() -> ProbeContext {
    ProbeContext {
        max_sample_age: SignedDuration::from_mins(1),
        ..common::context("worker", 2)
    }
}

async fn read_and_probe(server: &Server, query: &PlannedQuery, context: &ProbeContext) -> Reading {
    let prometheus = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    checked(&prometheus, query, context).await.reading
}

/// Returns the cause that makes a query's reading Partial.
async fn loss(server: &Server, text: &str) -> Cause {
    let prometheus = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let measured = checked(&prometheus, &query(text), &context()).await;
    assert!(matches!(measured.reading, Reading::Partial { .. }), "{measured:?}");
    measured.loss().unwrap().clone()
}

#[tokio::test]
async fn r1_r2_complete_and_fresh_series_give_a_probed_reading() {
    let server = start(with_pods(&["web-0", "web-1"])).await;
    let Reading::Fresh { value, evidence } = read_and_probe(&server, &query(PER_SECOND), &context()).await else {
        panic!("expected a Fresh reading");
    };
    assert_eq!(evidence, Evidence::Probed);
    assert!((199.0..=201.0).contains(&value.as_f64()), "{value}");
}

/// The series are also scraped live, so that they end with a staleness marker, like those of a real scrape target.
#[tokio::test]
async fn r2_series_that_ends_while_its_scrape_target_is_up_is_not_data_loss() {
    let server = start(with_pods(&["web-0", "web-1"]).with_scrapes_after_history()).await;
    let exporter = Exporter::start();
    for pod in ["web-0", "web-1"] {
        exporter.set_rate(&requests(pod), 100.0);
    }
    server.add_target("web", exporter.address(), &[]).unwrap();
    server.wait_for("sum(up)", |up| up > 0.5).await;
    exporter.remove(&requests("web-1"));
    server.wait_for("count(requests_total)", |count| count < 1.5).await;
    let reading = read_and_probe(&server, &query("sum(requests_total)"), &context()).await;
    assert!(matches!(reading, Reading::Fresh { .. }), "{reading:?}");
}

/// A scrape target without an `up` series has been removed, which is normal. One whose `up` is 0 means lost data.
#[tokio::test]
async fn r2_scrape_target_that_is_down_for_longer_than_the_lookback_is_still_data_loss() {
    let gone = (Duration::from_mins(30), Duration::from_mins(12));
    let options = with_pods(&["web-0"]).with_history_until(requests("web-1"), gone, SECOND, steadily);
    let server = start(options.clone()).await;
    let reading = read_and_probe(&server, &query(PER_SECOND), &context()).await;
    assert!(
        matches!(
            reading,
            Reading::Fresh {
                evidence: Evidence::Probed,
                ..
            }
        ),
        "without an up series, the reading must be Fresh: {reading:?}"
    );

    let up = r#"up{job="web",instance="web-1"}"#;
    let server = start(options.with_history(up, Duration::from_mins(12), SECOND, |_| 0.0)).await;
    let cause = loss(&server, PER_SECOND).await;
    assert!(matches!(cause, Cause::TargetDown { count: 1, .. }), "{cause:?}");
}

/// Samples with their own timestamps, such as cAdvisor's, get no staleness marker. An instant selector still finds them
/// for five minutes, although they no longer count fully in a rate.
#[tokio::test]
async fn r2_pod_whose_samples_stop_without_a_staleness_marker_counts_as_missing_from_a_rate() {
    let gone = (TEN_MINUTES, Duration::from_secs(90));
    let server = start(with_pods(&["web-0"]).with_history_until(requests("web-1"), gone, SECOND, steadily)).await;
    assert_eq!(server.value("count(requests_total)").await, Some(2.0));
    let client = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let checked = checked(
        &client,
        &query("sum(rate(requests_total[4m]))"),
        &common::context("web", 2),
    )
    .await;
    assert_eq!(outcome(&checked), "Fresh SilentPods 1");
}

#[tokio::test]
async fn r2_series_younger_than_the_lookback_give_a_partial_reading() {
    let young = Duration::from_secs(15);
    let server = start(PrometheusOptions::default().with_history(requests("web-0"), young, SECOND, steadily)).await;
    let cause = loss(&server, PER_SECOND).await;
    let look_back = SignedDuration::from_mins(5);
    assert!(
        matches!(cause, Cause::RangeNotFull { range, .. } if range == look_back),
        "{cause:?}"
    );
}

/// After an outage of less than five minutes, an instant selector with an offset still finds the earlier samples, so
/// nothing seems to be missing. But the range holds only a few seconds of samples, and the rate is far too low.
#[tokio::test]
async fn r2_reading_is_partial_right_after_a_prometheus_outage() {
    let outage = (TEN_MINUTES, Duration::from_secs(150));
    let options = PrometheusOptions::default().with_history_until(requests("web-0"), outage, SECOND, steadily);
    let server = start(options).await;
    let exporter = Exporter::start();
    exporter.set_rate(&requests("web-0"), 100.0);
    server.add_target("web", exporter.address(), &[]).unwrap();
    let low = server.wait_for(SHORT_RATE, |rate| rate > 0.0).await;
    assert!(low < 50.0, "{low}");
    assert_eq!(server.value("count(requests_total offset 1m)").await, Some(1.0));
    let cause = loss(&server, SHORT_RATE).await;
    let look_back = SignedDuration::from_mins(1);
    assert!(
        matches!(cause, Cause::RangeNotFull { range, .. } if range == look_back),
        "{cause:?}"
    );
}

/// One pod replaced another after a gap of ten minutes. The number of series is unchanged, but the rate is a fifth too
/// low. The range is long, so that the gap stays in it during the test.
#[tokio::test]
async fn r2_reading_is_partial_if_the_range_lacks_over_a_tenth_of_its_samples() {
    let minutes = Duration::from_mins;
    let options = PrometheusOptions::default()
        .with_history_until(requests("web-0"), (minutes(150), minutes(50)), SECOND, steadily)
        .with_history(requests("web-1"), minutes(40), SECOND, steadily);
    let server = start(options).await;
    assert_eq!(server.value("count(requests_total offset 50m)").await, Some(1.0));
    let long_rate = "sum(rate(requests_total[50m]))";
    let rate = server.value(long_rate).await.unwrap();
    assert!((70.0..90.0).contains(&rate), "{rate}");
    let cause = loss(&server, long_rate).await;
    let look_back = SignedDuration::from_mins(50);
    assert!(
        matches!(cause, Cause::RangeNotFull { range, .. } if range == look_back),
        "{cause:?}"
    );
}

/// Six minutes of history are enough for a five-minute range, even if another selector in the query has a longer range.
#[tokio::test]
async fn r2_each_selector_is_checked_against_its_own_lookback() {
    let options = with_pods(&["web-0"]).with_history("jobs", Duration::from_hours(2), Duration::from_secs(15), |_| 1.0);
    let server = start(options).await;
    let mixed = query(&format!("{PER_SECOND} + sum(max_over_time(jobs[1h]))"));
    let reading = read_and_probe(&server, &mixed, &context()).await;
    let probed = Evidence::Probed;
    assert!(
        matches!(reading, Reading::Fresh { evidence, .. } if evidence == probed),
        "{reading:?}"
    );
}

#[tokio::test]
async fn r1_samples_older_than_allowed_are_stale() {
    let old = (TEN_MINUTES, Duration::from_mins(2));
    let server = start(PrometheusOptions::default().with_history_until("queue_depth", old, SECOND, |_| 7.0)).await;
    let Reading::Stale { age, limit } = read_and_probe(&server, &query("sum(queue_depth)"), &context()).await else {
        panic!("expected a Stale reading");
    };
    assert_eq!(limit, SignedDuration::from_mins(1));
    assert!((120..290).contains(&age.as_secs()), "{age:?}");
}

#[tokio::test]
async fn r1_sample_age_is_measured_at_the_offset_of_the_selector() {
    let server = start(PrometheusOptions::default().with_history("queue_depth", TEN_MINUTES, SECOND, |_| 7.0)).await;
    let reading = read_and_probe(&server, &query("sum(queue_depth offset 3m)"), &context()).await;
    assert!(
        matches!(
            reading,
            Reading::Fresh {
                evidence: Evidence::Probed,
                ..
            }
        ),
        "{reading:?}"
    );
}

/// Only the workload's scrape fails. Another scrape target is still up, so Prometheus itself looks healthy.
#[tokio::test]
async fn r4_missing_result_counts_as_zero_only_after_the_scrape_target_recovers() {
    let server = start(with_pods(&["web-0"]).with_scrapes_after_history()).await;
    let (web, other) = (Exporter::start(), Exporter::start());
    web.set_rate(&requests("web-0"), 100.0);
    let instance = [("instance", "web-0")];
    server.add_target("web", web.address(), &instance).unwrap();
    server.add_target("other", other.address(), &[]).unwrap();
    server.wait_for("count(up offset 1s == 1)", |up| up > 1.5).await;
    // Use a lookback of one second, so that the test need not wait long after each change.
    let query = PlannedQuery::new("sum(requests_total)", Some(Seconds::new(1)));
    let context = ProbeContext {
        when_missing: Some(WhenMissing::Zero),
        ..context()
    };
    let prometheus = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let read = async || {
        prometheus
            .measure(&query, &[].into(), &context, deadline())
            .await
            .reading
    };
    assert!(matches!(read().await, Reading::Fresh { .. }));

    web.fail(true);
    server.wait_for("count(up == 0)", |down| down > 0.5).await;
    server.wait_for("count(up offset 3s == 0)", |down| down > 0.5).await;
    let absent = |source_proven| Reading::Missing { source_proven };
    assert_eq!(read().await, absent(false));

    // The workload is scraped again, but exports no series.
    web.clear();
    web.fail(false);
    server.wait_for("count(up == 1)", |up| up > 1.5).await;
    assert_eq!(read().await, absent(true));
}

#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r3_r4_real_prometheus_responses_give_the_expected_readings() {
    let options = with_pods(&["web-0", "web-1"]).with_history("load", TEN_MINUTES, SECOND, steadily);
    let server = start(options).await;
    let prometheus = Prometheus::new(SourceConfig::new(server.url())).unwrap();
    let read = async |text: &str| prometheus.read(&query(text), deadline()).await;
    // For `rate()` of a metric that is not named like a counter, Prometheus adds an info annotation, which must be
    // ignored.
    assert!(!server.query("sum(rate(load[1m]))").await["infos"].is_null());
    assert!(matches!(read("sum(rate(load[1m]))").await, Reading::Fresh { .. }));
    // A quantile without buckets comes with a warning.
    let warned = read("histogram_quantile(0.9, requests_total) or sum(requests_total)").await;
    assert!(
        matches!(warned, Reading::Partial { warning: Some(_), .. }),
        "{warned:?}"
    );
    assert_eq!(read("requests_total").await, Reading::TooMany { series: 2, pod: None });
    assert_eq!(read("nothing").await, Reading::Missing { source_proven: false });
    assert_eq!(read("0 / 0").await, Reading::NotANumber { source_proven: false });
    assert!(matches!(
        read("scalar(count(requests_total))").await,
        Reading::Fresh { .. }
    ));
    assert_eq!(
        read("requests_total[1m]").await,
        Reading::Failed(Failure::of(FailureClass::WrongResultType))
    );
    let failed = |class, status| Reading::Failed(Failure::of(class).with_status(status));
    let Reading::Failed(rejected) = read("sum(").await else {
        panic!("the query must be rejected");
    };
    assert_eq!((rejected.class, rejected.status), (FailureClass::BadQuery, Some(400)));
    let detail = rejected.detail.unwrap();
    assert!(detail.starts_with(FailureClass::BadQuery.describe()), "{detail}");
    assert!(detail.ends_with("unclosed left parenthesis"), "{detail}");
    let twice = "requests_total * on (job) requests_total";
    assert_eq!(read(twice).await, failed(FailureClass::Execution, 422));
}

/// Prometheus must accept the probes of every query that can be planned, without any warning.
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn prometheus_accepts_the_probes_of_every_query_in_the_test_corpus() {
    let server = start(with_pods(&["web-0", "web-1"])).await;
    let proxy = FaultProxy::start(server.address());
    let client = Prometheus::new(SourceConfig::new(proxy.url())).unwrap();
    let corpus = include_str!("corpus.promql").lines();
    let texts = corpus.filter(|line| !line.is_empty() && !line.starts_with(['#', ' ']));
    let queries: Vec<_> = texts.map(query).filter(|query| query.plan().is_ok()).collect();
    assert!(queries.len() > 40, "{}", queries.len());
    let (context, evidence) = (common::context("web.0", 2), Evidence::Unprobed);
    for query in &queries {
        let value = autoscaler_core::Quantity::from_units(1);
        let checked = client
            .probe(query, Reading::Fresh { value, evidence }.into(), &context, deadline())
            .await;
        let has_failed = checked
            .causes
            .iter()
            .any(|cause| matches!(cause, Cause::ProbeFailed(_)));
        assert!(!has_failed, "{}: {checked:?}", query.text());
        let _ = client.would_wake(query, &["web-0".to_owned()], None, deadline()).await;
    }
    for text in proxy.queries().iter().filter(|text| text.contains("\"probe\"")) {
        let answer = server.query(text).await;
        assert_eq!(answer["status"], "success", "{text}: {answer}");
        assert!(
            answer["warnings"].is_null() && answer["infos"].is_null(),
            "{text}: {answer}"
        );
    }
}

/// If a query could not be rewritten, late samples would block scaling down, and the load of ended series would count
/// twice.
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_r2a_every_query_in_the_test_corpus_can_be_rewritten_with_corrections() {
    let server = start(with_pods(&["web-0"])).await;
    let corpus = include_str!("corpus.promql").lines();
    let mut failed = Vec::new();
    for query in corpus
        .filter(|line| !line.is_empty() && !line.starts_with(['#', ' ']))
        .map(query)
    {
        let Ok(plan) = query.plan() else { continue };
        let adjustment = |leaf| Adjustment {
            leaf,
            delay: SignedDuration::from_millis(1200),
            living_within: Some(SignedDuration::from_secs(30)),
        };
        let corrected = query.corrected(&Correction {
            selectors: plan.leaves.iter().map(adjustment).collect(),
            ago: SignedDuration::from_secs(30),
            fades_rates: true,
        });
        let status = server.query(corrected.as_deref().unwrap_or("(")).await["status"].clone();
        if status != server.query(query.text()).await["status"] {
            failed.push((query.text().to_owned(), corrected));
        }
    }
    assert_eq!(failed, []);
}
