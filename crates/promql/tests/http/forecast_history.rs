//! Tests of the range query that the operator sends for a forecast (R33).

use std::sync::Arc;

use autoscaler_core::FailureClass;
use autoscaler_promql::SourceConfig;
use jiff::Timestamp;

use crate::fake::{Fake, number, respond};
use crate::{client, fresh, long_deadline, query, until};

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

#[tokio::test]
async fn r33_history_is_one_range_query_for_the_tenant_and_marks_minutes_with_several_series() {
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
        max_concurrent: 1,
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
