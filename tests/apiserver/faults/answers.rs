//! Answers that are no number, and answers that are no answer: each holds the size, under a reason of its own (R4, table C
//! of the fault cases).

use autoscaler_testkit::fault_proxy::{Fault, FaultProxy};
use rstest::rstest;
use serde_json::json;

use super::workload::{LITTLE, MUCH, REPLICAS, SteadyWorkload, shared};
use crate::test_env::LOAD;

/// What stands in bodies and must not be shown to users: error pages tell of hosts and tokens.
const SECRET: &str = "internal-host-10-0-0-7";

/// How the size is held, and what is said meanwhile.
struct Said {
    reason: &'static str,
    class: &'static str,
    text: &'static str,
}

/// Plays what is the same for all troubles: the trouble begins, the load sinks unseen, and when the trouble is over the
/// size follows the load.
async fn held_until_over(workload: &SteadyWorkload, said: &Said, begins: impl AsyncFnOnce(), ends: impl AsyncFnOnce()) {
    workload.begin(workload.spec()).await;
    begins().await;
    workload.wait_unread(said.reason, said.class, said.text).await;
    workload.is_held(REPLICAS).await;
    workload.wait_unread(said.reason, said.class, said.text).await;
    let status = serde_json::to_string(&workload.status().await).unwrap();
    assert!(!status.contains(SECRET), "{status}");
    ends().await;
    workload.wait_replicas(1).await;
    workload.is_well().await;
}

fn respond(status: u16, content_type: &str) -> Fault {
    let body = format!("<html>{SECRET}</html>");
    Fault::Respond {
        status,
        content_type: content_type.to_owned(),
        body,
    }
}

fn failed(reason: &'static str, text: &'static str) -> Said {
    Said {
        reason,
        class: "Failed",
        text,
    }
}

#[rstest]
#[case::a_page_of_html(
    "html",
    respond(200, "text/html"),
    failed("AnswerMalformed", "the answer is not Prometheus' JSON (HTTP 200)")
)]
#[case::html_that_claims_to_be_json(
    "liar",
    respond(200, "application/json"),
    failed("AnswerMalformed", "the answer is not Prometheus' JSON (HTTP 200)")
)]
#[case::json_cut_short(
    "cut",
    Fault::Truncated(40),
    failed("AnswerMalformed", "the answer is not Prometheus' JSON (HTTP 200)")
)]
#[case::a_server_that_is_overloaded(
    "overload",
    respond(503, "text/plain"),
    failed("SourceUnavailable", "the source is overloaded or shutting down (HTTP 503)")
)]
#[case::a_server_that_is_asked_too_often(
    "often",
    respond(429, "text/plain"),
    failed("SourceUnavailable", "the source is overloaded or shutting down (HTTP 429)")
)]
#[case::credentials_refused(
    "refusal",
    respond(401, "text/plain"),
    failed("SourceUnauthorized", "the source refuses the operator's credentials (HTTP 401)")
)]
#[case::an_address_that_is_not_the_api(
    "lost",
    respond(404, "text/plain"),
    failed(
        "SourceHTTPError",
        "this is not a Prometheus API: check scheme, port and path of PROMETHEUS_URL (HTTP 404)"
    )
)]
#[case::a_connection_cut_without_a_word(
    "hangup",
    Fault::HangUp,
    failed("SourceUnreachable", "the source cannot be reached")
)]
#[case::no_answer_before_the_deadline("hang", Fault::Hang, failed("SourceTimeout", "no answer within "))]
#[tokio::test]
async fn no_answer_holds_the_size_and_is_named(#[case] name: &'static str, #[case] fault: Fault, #[case] said: Said) {
    let workload = SteadyWorkload::shared(name).await;
    let trouble = std::cell::OnceCell::new();
    let begins = async || {
        let _ = trouble.set(workload.trouble(fault));
        workload.set_load(LITTLE).await;
    };
    let ends = async || trouble.get().unwrap().lift();
    held_until_over(&workload, &said, begins, ends).await;
}

#[rstest]
#[case::not_a_number("nan", f64::NAN)]
#[case::infinity("infinite", f64::INFINITY)]
#[case::less_than_any_number("abyss", f64::NEG_INFINITY)]
#[tokio::test]
async fn r4_what_is_not_a_number_holds_the_size_and_is_named(#[case] name: &'static str, #[case] value: f64) {
    let workload = SteadyWorkload::shared(name).await;
    let said = Said {
        reason: "MetricNotANumber",
        class: "NotANumber",
        text: if value > 0.0 { "+Inf is work" } else { "not a number" },
    };
    let begins = async || workload.set_load(value).await;
    held_until_over(&workload, &said, begins, async || workload.set_load(LITTLE).await).await;
}

#[rstest]
#[case::a_negative_number_is_no_load("negative", -500.0, 1)]
#[case::the_largest_number_there_is("largest", f64::MAX, 10)]
#[tokio::test]
async fn r6_numbers_beyond_all_sense_stay_within_the_bounds(
    #[case] name: &'static str,
    #[case] value: f64,
    #[case] replicas: u32,
) {
    let workload = SteadyWorkload::shared(name).await;
    workload.begin(workload.spec()).await;
    workload.set_load(value).await;
    workload.wait_replicas(replicas).await;
    workload.is_held(replicas).await;
    workload.is_well().await;
}

#[tokio::test]
async fn r4_an_empty_answer_is_not_zero_but_missing() {
    let workload = SteadyWorkload::shared("empty").await;
    let said = Said {
        reason: "MetricMissing",
        class: "Missing",
        text: "no series",
    };
    let begins = async || workload.env.exporter.remove(&workload.series(""));
    held_until_over(&workload, &said, begins, async || workload.set_load(LITTLE).await).await;
}

#[tokio::test]
async fn r4_two_series_where_one_is_due_are_not_chosen_from() {
    let workload = SteadyWorkload::shared("two").await.asking(str::to_owned);
    let second = workload.series(",part=\"second\"");
    let said = Said {
        reason: "MetricTooManySeries",
        class: "TooMany",
        text: "2 series where one is due",
    };
    let begins = async || workload.env.exporter.set(&second, LITTLE);
    let ends = async || {
        workload.env.exporter.remove(&second);
        workload.set_load(LITTLE).await;
    };
    held_until_over(&workload, &said, begins, ends).await;
}

#[tokio::test]
async fn a_query_that_fails_while_it_runs_is_told_from_a_bad_one() {
    // One series matches itself; two on each side are a many-to-many match, which the real Prometheus answers with 422.
    let workload = SteadyWorkload::shared("match")
        .await
        .asking(|load| format!("sum(({load} + on (case) {load}) / 2)"));
    let second = workload.series(",part=\"second\"");
    let begins = async || workload.env.exporter.set(&second, LITTLE);
    let ends = async || {
        workload.env.exporter.remove(&second);
        workload.set_load(LITTLE).await;
    };
    let said = failed("QueryFailed", "the query fails while it runs (HTTP 422)");
    held_until_over(&workload, &said, begins, ends).await;
}

#[tokio::test]
async fn a_query_that_prometheus_refuses_holds_the_size_until_it_is_mended() {
    let mut workload = SteadyWorkload::shared("typo").await;
    let good = workload.query.clone();
    workload.begin(workload.spec()).await;
    workload.query = format!("{good})");
    let ask = |query: &str| json!({"spec": {"metrics": [super::workload::metric(LOAD, query)]}});
    workload.env.edit(workload.name, ask(&workload.query)).await;
    workload.set_load(LITTLE).await;
    workload
        .wait_unread(
            "QueryRefused",
            "Failed",
            "the source refuses the query; likely cause: unexpected right parenthesis ')' (HTTP 400)",
        )
        .await;
    workload.is_held(REPLICAS).await;
    workload.env.edit(workload.name, ask(&good)).await;
    workload.wait_replicas(1).await;
    workload.is_well().await;
}

#[tokio::test]
async fn a_query_whose_answer_is_no_number_is_told_from_one_that_is_refused() {
    let mut workload = SteadyWorkload::shared("range").await;
    let good = workload.query.clone();
    workload.begin(workload.spec()).await;
    workload.query = good.replace("sum(", "(").replace("})", "}[1m])");
    let ask = |query: &str| json!({"spec": {"metrics": [super::workload::metric(LOAD, query)]}});
    workload.env.edit(workload.name, ask(&workload.query)).await;
    workload.set_load(LITTLE).await;
    let said = "cannot be read: the query answers with a histogram, a string or a range, not with a number";
    workload.wait_unread("WrongResultType", "Failed", said).await;
    workload.is_held(REPLICAS).await;
    workload.env.edit(workload.name, ask(&good)).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn a_redirect_is_not_followed() {
    let workload = SteadyWorkload::shared("redirect").await;
    let elsewhere = FaultProxy::start(workload.env.prometheus.address());
    let trouble = std::cell::OnceCell::new();
    let begins = async || {
        let _ = trouble.set(workload.trouble(Fault::Redirect(format!("{}/api/v1/query?query=1", elsewhere.url()))));
        workload.set_load(LITTLE).await;
    };
    let said = failed("SourceHTTPError", "the source sends the operator elsewhere: ");
    held_until_over(&workload, &said, begins, async || trouble.get().unwrap().lift()).await;
    assert!(elsewhere.requests().is_empty(), "{:?}", elsewhere.requests());
}

#[tokio::test]
async fn an_answer_of_a_hundred_megabytes_is_refused_without_being_held_in_memory() {
    const ALLOWED: u64 = 64 << 10;
    let workload = SteadyWorkload::shared("huge").await;
    workload.begin(workload.spec()).await;
    let process = &shared().await.1.process;
    let before = peak_kibibytes(process.pid());
    let trouble = workload.trouble(Fault::Huge { megabytes: 100 });
    workload.set_load(MUCH).await;
    workload
        .wait_unread(
            "AnswerTooLarge",
            "Failed",
            "the answer is longer than allowed (HTTP 200)",
        )
        .await;
    workload.is_held(REPLICAS).await;
    let grown = peak_kibibytes(process.pid()) - before;
    assert!(grown < ALLOWED, "the peak has grown by {grown} KiB from {before}");
    trouble.lift();
    workload.wait_replicas(5).await;
    workload.is_well().await;
}

/// The most memory that a process has ever had resident (`VmHWM` of proc(5)).
fn peak_kibibytes(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    line.trim().trim_end_matches(" kB").parse().unwrap()
}
