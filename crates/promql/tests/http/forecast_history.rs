//! Tests of the range query that the operator sends for a forecast (R33).

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use autoscaler_core::FailureClass;
use autoscaler_promql::SourceConfig;
use jiff::Timestamp;
use tokio::sync::Semaphore;

use crate::fake::{Fake, number, respond, vector};
use crate::{client, fresh, long_deadline, query, until};

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

#[tokio::test]
async fn r33_history_is_queried_for_the_tenant_and_marks_minutes_with_several_series() {
    let series =
        r#"{"metric":{"a":"1"},"values":[[60,"1"],[120,"2"]]},{"metric":{"a":"2"},"values":[[120,"2"],[180,"3"]]}"#;
    let body = format!(r#"{{"status":"success","data":{{"resultType":"matrix","result":[{series}]}}}}"#);
    let server = Fake::responding(200, body).await;
    let source = Arc::new(client(SourceConfig {
        headers: vec![("X-Scope-OrgID".into(), "{namespace}".into())],
        ..SourceConfig::new(server.url())
    }));
    let points = source
        .for_namespace("shop")
        .history(&query("m"), (at(60), at(180)))
        .await;
    assert_eq!(
        points.unwrap(),
        [(at(60), 1.0), (at(120), f64::INFINITY), (at(180), 3.0)]
    );
    let seen = server.seen().pop().unwrap();
    assert_eq!(seen.headers["x-scope-orgid"], "shop");
    assert_eq!(
        [&seen.parameters["step"], &seen.parameters["timeout"]],
        ["60", "60000ms"]
    );
}

#[tokio::test]
async fn r33_failed_history_does_not_quote_the_server() {
    let server = Fake::responding(422, r#"{"status":"error","errorType":"execution","error":"secret"}"#).await;
    let source = client(SourceConfig::new(server.url()));
    let failure = source.history(&query("m"), (at(60), at(180))).await.unwrap_err();
    assert_eq!(failure.class, FailureClass::Execution);
    assert!(!format!("{failure:?}").contains("secret"));
}

#[tokio::test]
async fn r33_all_tenants_of_a_source_share_two_range_queries_which_delay_no_other_query() {
    let server = Fake::start(|seen| async move {
        if seen.path.ends_with("query_range") {
            std::future::pending::<()>().await;
        }
        respond(200, number("7"))
    })
    .await;
    let source = Arc::new(client(SourceConfig {
        headers: vec![("X-Scope-OrgID".into(), "{namespace}".into())],
        concurrency: 1..=1,
        ..SourceConfig::new(server.url())
    }));
    let mut tasks = tokio::task::JoinSet::new();
    for tenant in ["a", "b", "c", "d"].map(|namespace| source.for_namespace(namespace)) {
        tasks.spawn(async move { tenant.history(&query("m"), (at(60), at(180))).await });
    }
    until("two range queries hang", || server.seen().len() >= 2).await;
    assert_eq!(
        source.for_namespace("a").read(&query("m"), long_deadline()).await,
        fresh(7)
    );
    assert_eq!(server.seen().len(), 3);
}

#[tokio::test]
async fn r33_namespace_has_at_most_one_range_query_in_flight() {
    let server = Fake::start(|seen| async move {
        if seen.parameters["query"] == "slow" {
            std::future::pending::<()>().await;
        }
        respond(200, vector(""))
    })
    .await;
    let source = Arc::new(client(SourceConfig::new(server.url())));
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..8 {
        let busy = source.for_namespace("busy");
        tasks.spawn(async move { busy.history(&query("slow"), (at(60), at(180))).await });
    }
    until("a range query hangs", || !server.seen().is_empty()).await;
    let neighbor = source.for_namespace("neighbor");
    assert_eq!(neighbor.history(&query("m"), (at(60), at(180))).await, Ok(Vec::new()));
    assert_eq!(server.texts(), ["slow", "m"]);
}

#[tokio::test]
async fn r33_slow_histories_give_up_their_slots_between_two_pieces() {
    let first_pieces = Arc::new(Semaphore::new(0));
    let gate = Arc::clone(&first_pieces);
    let server = Fake::start(move |seen| {
        let gate = Arc::clone(&gate);
        async move {
            if seen.parameters["query"] == "slow" {
                gate.acquire().await.unwrap().forget();
            }
            respond(200, vector(""))
        }
    })
    .await;
    let source = client(SourceConfig::new(server.url()));
    let mut tasks = tokio::task::JoinSet::new();
    for busy in ["a", "b"].map(|namespace| source.for_namespace(namespace)) {
        tasks.spawn(async move { busy.history(&query("slow"), (at(0), at(86_400))).await });
    }
    until("both slots are taken", || server.seen().len() == 2).await;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(30)).await;
    tokio::time::resume();
    first_pieces.add_permits(2);
    let neighbor = source.for_namespace("neighbor");
    assert_eq!(neighbor.history(&query("m"), (at(60), at(180))).await, Ok(Vec::new()));
    assert!(server.texts()[..4].contains(&"m".to_owned()), "{:?}", server.texts());
}

#[tokio::test]
async fn r33_retry_after_delays_all_range_queries_and_keeps_the_pieces_that_were_read() {
    let times = Arc::new(Mutex::new(Vec::new()));
    let arrivals = Arc::clone(&times);
    let server = Fake::start(move |_| {
        let mut arrivals = arrivals.lock().unwrap();
        arrivals.push(Instant::now());
        let mut response = respond(200, vector(""));
        if arrivals.len() == 2 {
            response = respond(429, "");
            response.headers_mut().insert("retry-after", 1.into());
        }
        std::future::ready(response)
    })
    .await;
    let source = client(SourceConfig::new(server.url()));
    let (first, second) = (query("first"), query("second"));
    let (two_days, one_minute) = ((at(0), at(86_400)), (at(0), at(0)));
    let results = tokio::join!(source.history(&first, two_days), source.history(&second, one_minute));
    assert_eq!(results, (Ok(Vec::new()), Ok(Vec::new())));
    let seen = server
        .seen()
        .into_iter()
        .filter(|seen| seen.parameters["query"] == "first");
    let starts: Vec<_> = seen.map(|seen| seen.parameters["start"].clone()).collect();
    assert_eq!(starts, ["0.000", "86400.000", "86400.000"]);
    let times = times.lock().unwrap();
    assert!(times[2] - times[1] >= Duration::from_secs(1));
}
