//! Tests the proxy against a small HTTP server. tests/prometheus.rs tests it against a real Prometheus.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::time::timeout;

use super::*;
use crate::http::{answer, client};
use crate::http_server::respond;
use crate::wait::DEADLINE;

fn upstream() -> Listener {
    serve(|_| {
        let body = json!({"status": "success", "data": {"resultType": "vector", "result": []}, "infos": ["real"]});
        Box::pin(async move { respond(hyper::StatusCode::OK, "application/json", body.to_string()) })
    })
}

async fn send_query(proxy: &FaultProxy, query: &str) -> Result<String, String> {
    answer(
        client(None)
            .get(format!("{}/api/v1/query", proxy.url()))
            .query(&[("query", query)]),
    )
    .await
}

async fn query_json(proxy: &FaultProxy, query: &str) -> Value {
    serde_json::from_str(&send_query(proxy, query).await.unwrap()).unwrap()
}

#[tokio::test]
async fn proxy_forwards_and_records_requests_unchanged_if_no_fault_is_injected() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    let direct = answer(client(None).get(format!("http://{}", upstream.address())))
        .await
        .unwrap();
    assert_eq!(send_query(&proxy, "sum(rate(a[1m])) > 0").await.unwrap(), direct);

    let form = [("query", "b & c"), ("time", "1")];
    let body: String = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(form)
        .finish();
    let post = client(None)
        .post(format!("{}/api/v1/query?limit=2", proxy.url()))
        .body(body);
    let post = post
        .header("content-type", "application/x-www-form-urlencoded")
        .header("X-Scope-OrgID", "tenant");
    assert_eq!(answer(post).await.unwrap(), direct);

    assert_eq!(proxy.queries(), ["sum(rate(a[1m])) > 0", "b & c"]);
    let [get, post] = &proxy.requests()[..] else {
        panic!("two requests: {:?}", proxy.requests())
    };
    assert_eq!(
        (get.method.as_str(), get.path.as_str(), get.parameter("time")),
        ("GET", "/api/v1/query", None)
    );
    assert_eq!(
        (post.parameter("time"), post.parameter("limit")),
        (Some("1"), Some("2"))
    );
    assert_eq!(post.header("x-scope-orgid"), Some("tenant"));
    assert!(get.at <= post.at);
    proxy.forget();
    assert!(proxy.requests().is_empty());
}

#[tokio::test]
async fn a_connection_hangs_breaks_or_is_refused_until_the_fault_is_cleared() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::Hang);
    assert!(
        timeout(Duration::from_millis(100), send_query(&proxy, "up"))
            .await
            .is_err()
    );
    proxy.inject(Fault::HangUp);
    assert!(send_query(&proxy, "up").await.is_err());
    proxy.refuse();
    assert!(send_query(&proxy, "up").await.is_err());
    assert_eq!(proxy.requests().len(), 2, "a refused connection is not recorded");
    proxy.clear();
    assert!(send_query(&proxy, "up").await.is_ok());
}

#[tokio::test]
async fn proxy_returns_502_if_the_upstream_is_unreachable() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    upstream.close();
    assert!(send_query(&proxy, "up").await.unwrap_err().starts_with("502"));
}

#[tokio::test]
async fn slow_fault_delays_the_response() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    let (delay, start) = (Duration::from_millis(150), Instant::now());
    proxy.inject(Fault::Slow(delay));
    assert!(timeout(DEADLINE, send_query(&proxy, "up")).await.unwrap().is_ok());
    assert!(start.elapsed() >= delay);
}

#[tokio::test]
async fn huge_response_has_the_requested_size_and_is_valid_json() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::Huge { megabytes: 3 });
    let body = send_query(&proxy, "up").await.unwrap();
    assert!(body.len() > 3 << 20);
    assert_eq!(u64::try_from(body.len()).unwrap(), proxy.streamed_bytes());
    assert!(serde_json::from_str::<Value>(&body).is_ok());
}

#[tokio::test]
async fn huge_response_stops_when_the_client_disconnects() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::Huge { megabytes: 100 });
    let mut response = client(None)
        .get(format!("{}/api/v1/query", proxy.url()))
        .send()
        .await
        .unwrap();
    assert!(response.chunk().await.unwrap().is_some());
    drop(response);
    assert!(proxy.streamed_bytes() < 50 << 20, "{}", proxy.streamed_bytes());
}

#[tokio::test]
async fn response_can_be_replaced_by_html_a_status_or_json() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::html());
    assert!(send_query(&proxy, "up").await.unwrap().starts_with("<!doctype html>"));
    proxy.inject(Fault::status(503));
    assert_eq!(send_query(&proxy, "up").await.unwrap_err(), "503 Service Unavailable: ");
    proxy.inject(Fault::Answer(json!({"status": "success"})));
    assert_eq!(query_json(&proxy, "up").await, json!({"status": "success"}));
}

#[tokio::test]
async fn warnings_and_infos_are_added_to_the_real_response() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::Warnings(vec!["PromQL warning: partial".into()]));
    let answer = query_json(&proxy, "up").await;
    assert_eq!(
        (&answer["warnings"], &answer["infos"]),
        (&json!(["PromQL warning: partial"]), &json!(["real"]))
    );
    proxy.inject(Fault::Infos(vec!["PromQL info: not a counter".into()]));
    assert_eq!(
        query_json(&proxy, "up").await["infos"],
        json!(["real", "PromQL info: not a counter"])
    );
}

#[tokio::test]
async fn most_recently_injected_fault_that_matches_a_query_is_applied() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::status(500));
    proxy.inject_for("load", Fault::status(503));
    assert!(send_query(&proxy, "sum(load)").await.unwrap_err().starts_with("503"));
    assert!(send_query(&proxy, "up").await.unwrap_err().starts_with("500"));
    proxy.clear();
    assert!(send_query(&proxy, "sum(load)").await.is_ok());
}

#[tokio::test]
async fn redirect_fault_sends_the_client_to_the_given_url() {
    let upstream = upstream();
    let elsewhere = FaultProxy::start(upstream.address());
    let proxy = FaultProxy::start(upstream.address());
    proxy.inject(Fault::Redirect(format!("{}/elsewhere", elsewhere.url())));
    send_query(&proxy, "load").await.unwrap();
    assert_eq!(elsewhere.requests()[0].path, "/elsewhere");
}

#[tokio::test]
async fn held_request_is_forwarded_once_the_gate_opens() {
    let upstream = upstream();
    let proxy = FaultProxy::start(upstream.address());
    let gate = Gate::closed();
    proxy.inject_for("held", Fault::Held(gate.clone()));
    let held = send_query(&proxy, "held");
    tokio::pin!(held);
    assert!(timeout(Duration::from_millis(100), &mut held).await.is_err());
    assert!(send_query(&proxy, "other").await.is_ok());
    gate.open();
    assert!(timeout(DEADLINE, held).await.unwrap().is_ok());
    assert!(send_query(&proxy, "held").await.is_ok());
}
