//! Failed queries and unusable results. Each must hold the replica count and have its own reason (R4, table C of the
//! fault cases).

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use rstest::rstest;
use serde_json::json;

use super::workload::{HIGH_LOAD, LOW_LOAD, REPLICAS, SteadyWorkload, shared};
use crate::test_env::LOAD;

/// A marker in response bodies that must not reach the status, because error pages can reveal hosts and tokens.
const SECRET: &str = "internal-host-10-0-0-7";

/// What the status must report during a fault.
struct Expected {
    reason: &'static str,
    class: &'static str,
    /// Identifiers and numbers that the metric's message must mention.
    terms: &'static [&'static str],
}

/// Runs the common scenario: `begins` starts a fault, the replica count must hold and the status must report the fault,
/// and after `ends` the target must scale down.
async fn assert_held_until_recovery(
    workload: &SteadyWorkload,
    expected: &Expected,
    begins: impl AsyncFnOnce(),
    ends: impl AsyncFnOnce(),
) {
    workload.begin(workload.spec()).await;
    begins().await;
    workload
        .wait_unusable(expected.reason, expected.class, expected.terms)
        .await;
    workload.assert_held(REPLICAS).await;
    workload
        .wait_unusable(expected.reason, expected.class, expected.terms)
        .await;
    let status = serde_json::to_string(&workload.status().await).unwrap();
    assert!(!status.contains(SECRET), "{status}");
    ends().await;
    workload.wait_replicas(1).await;
    workload.wait_ready().await;
}

fn respond(status: u16, content_type: &str) -> Fault {
    let body = format!("<html>{SECRET}</html>");
    Fault::Respond {
        status,
        content_type: content_type.to_owned(),
        body,
    }
}

fn failed(reason: &'static str, terms: &'static [&'static str]) -> Expected {
    Expected {
        reason,
        class: "Failed",
        terms,
    }
}

#[rstest]
#[case::html_page(
    "html",
    respond(200, "text/html"),
    failed("AnswerMalformed", &["200"])
)]
#[case::overloaded(
    "overload",
    respond(503, "text/plain"),
    failed("SourceUnavailable", &["503"])
)]
#[case::unauthorized(
    "refusal",
    respond(401, "text/plain"),
    failed("SourceUnauthorized", &["401"])
)]
#[case::wrong_path(
    "lost",
    respond(404, "text/plain"),
    failed(
        "SourceHTTPError",
        &["PROMETHEUS_URL", "404"]
    )
)]
#[case::connection_closed(
    "hangup",
    Fault::HangUp,
    failed("SourceUnreachable", &[])
)]
#[case::timeout("hang", Fault::Hang, failed("SourceTimeout", &[]))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn failed_query_keeps_the_replica_count_and_reports_the_cause(
    #[case] name: &'static str,
    #[case] fault: Fault,
    #[case] expected: Expected,
) {
    let workload = SteadyWorkload::shared(name).await;
    let injected = std::cell::OnceCell::new();
    let begins = async || {
        let _ = injected.set(workload.inject(fault));
        workload.set_load(LOW_LOAD).await;
    };
    let ends = async || injected.get().unwrap().lift();
    assert_held_until_recovery(&workload, &expected, begins, ends).await;
}

#[rstest]
#[case::not_a_number("nan", f64::NAN)]
#[case::infinity("infinite", f64::INFINITY)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r4_nan_or_infinity_keeps_the_replica_count(#[case] name: &'static str, #[case] value: f64) {
    let workload = SteadyWorkload::shared(name).await;
    let expected = Expected {
        reason: "MetricNotANumber",
        class: "NotANumber",
        terms: if value > 0.0 { &["+Inf"] } else { &[] },
    };
    let begins = async || workload.set_load(value).await;
    assert_held_until_recovery(&workload, &expected, begins, async || workload.set_load(LOW_LOAD).await).await;
}

#[tokio::test]
async fn r4_empty_result_counts_as_missing_and_not_as_zero() {
    let workload = SteadyWorkload::shared("empty").await;
    let expected = Expected {
        reason: "MetricMissing",
        class: "Missing",
        terms: &[],
    };
    let begins = async || workload.env.exporter.remove(&workload.series(""));
    assert_held_until_recovery(&workload, &expected, begins, async || workload.set_load(LOW_LOAD).await).await;
}

#[tokio::test]
async fn r4_result_with_two_series_keeps_the_replica_count() {
    let workload = SteadyWorkload::shared("two").await.with_query(str::to_owned);
    let second = workload.series(",part=\"second\"");
    let expected = Expected {
        reason: "MetricTooManySeries",
        class: "TooMany",
        terms: &["2"],
    };
    let begins = async || workload.env.exporter.set(&second, LOW_LOAD);
    let ends = async || {
        workload.env.exporter.remove(&second);
        workload.set_load(LOW_LOAD).await;
    };
    assert_held_until_recovery(&workload, &expected, begins, ends).await;
}

#[tokio::test]
async fn execution_error_is_reported_as_query_failed() {
    // A second series makes this a many-to-many match, for which Prometheus returns 422.
    let workload = SteadyWorkload::shared("match")
        .await
        .with_query(|load| format!("sum(({load} + on (case) {load}) / 2)"));
    let second = workload.series(",part=\"second\"");
    let begins = async || workload.env.exporter.set(&second, LOW_LOAD);
    let ends = async || {
        workload.env.exporter.remove(&second);
        workload.set_load(LOW_LOAD).await;
    };
    let expected = failed("QueryFailed", &["422"]);
    assert_held_until_recovery(&workload, &expected, begins, ends).await;
}

#[tokio::test]
async fn replica_count_is_kept_while_the_query_has_a_syntax_error() {
    let mut workload = SteadyWorkload::shared("typo").await;
    let good = workload.query.clone();
    workload.begin(workload.spec()).await;
    workload.query = format!("{good})");
    let with_query = |query: &str| json!({"spec": {"metrics": [super::workload::metric(LOAD, query)]}});
    workload.env.edit(workload.name, with_query(&workload.query)).await;
    workload.set_load(LOW_LOAD).await;
    workload
        .wait_unusable("QueryRefused", "Failed", &["unexpected right parenthesis", "400"])
        .await;
    workload.assert_held(REPLICAS).await;
    workload.env.edit(workload.name, with_query(&good)).await;
    workload.wait_replicas(1).await;
    workload.wait_ready().await;
}

#[tokio::test]
async fn range_vector_is_reported_as_wrong_result_type() {
    let mut workload = SteadyWorkload::shared("range").await;
    let good = workload.query.clone();
    workload.begin(workload.spec()).await;
    workload.query = good.replace("sum(", "(").replace("})", "}[1m])");
    let with_query = |query: &str| json!({"spec": {"metrics": [super::workload::metric(LOAD, query)]}});
    workload.env.edit(workload.name, with_query(&workload.query)).await;
    workload.set_load(LOW_LOAD).await;
    workload.wait_unusable("WrongResultType", "Failed", &[]).await;
    workload.assert_held(REPLICAS).await;
    workload.env.edit(workload.name, with_query(&good)).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn redirect_is_not_followed() {
    let workload = SteadyWorkload::shared("redirect").await;
    let elsewhere = FaultProxy::start(workload.env.prometheus.address());
    let injected = std::cell::OnceCell::new();
    let begins = async || {
        let _ = injected.set(workload.inject(Fault::Redirect(format!("{}/api/v1/query?query=1", elsewhere.url()))));
        workload.set_load(LOW_LOAD).await;
    };
    let expected = failed("SourceHTTPError", &["PROMETHEUS_URL", "302"]);
    assert_held_until_recovery(&workload, &expected, begins, async || injected.get().unwrap().lift()).await;
    assert!(elsewhere.requests().is_empty(), "{:?}", elsewhere.requests());
}

#[tokio::test]
async fn oversized_response_is_rejected_without_being_buffered() {
    const ALLOWED: u64 = 64 << 10;
    let workload = SteadyWorkload::shared("huge").await;
    workload.begin(workload.spec()).await;
    let process = &shared().await.1.process;
    let before = peak_kibibytes(process.pid());
    let injected = workload.inject(Fault::Huge { megabytes: 100 });
    workload.set_load(HIGH_LOAD).await;
    workload.wait_unusable("AnswerTooLarge", "Failed", &["200"]).await;
    workload.assert_held(REPLICAS).await;
    let grown = peak_kibibytes(process.pid()) - before;
    assert!(grown < ALLOWED, "the peak has grown by {grown} KiB from {before}");
    injected.lift();
    workload.wait_replicas(5).await;
    workload.wait_ready().await;
}

/// Returns the peak resident memory of a process (`VmHWM` in proc(5)).
fn peak_kibibytes(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}
