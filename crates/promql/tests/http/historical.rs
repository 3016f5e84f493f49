//! Tests of the instant and range requests that the kubectl plugin sends for past times.

use std::time::Duration;

use autoscaler_promql::archive::Archive;
use autoscaler_promql::{SourceConfig, When};
use jiff::Timestamp;

use crate::fake::{Fake, number};

/// Sends a short and a long query. Asserts that they use GET and POST, and have exactly the expected parameters.
async fn assert_requests(when: When, path: &str, times: &[(&str, &str)]) {
    let server = Fake::responding(200, number("42")).await;
    let archive = Archive::new(SourceConfig {
        headers: vec![("X-Scope-OrgID".into(), "{namespace}".into())],
        query_parameters: vec![("tenant".into(), "{namespace}".into())],
        query_timeout: Duration::from_secs(12),
        ..SourceConfig::new(format!("{}/prefix/", server.url()))
    })
    .unwrap();
    let long = format!("m{{a=\"{}\"}}", "=".repeat(3000));
    for (text, method) in [("m", "GET"), (long.as_str(), "POST")] {
        archive.ask(text, "shop", when).await.unwrap();
        let seen = server.seen().pop().unwrap();
        assert_eq!((seen.method.as_str(), seen.path.as_str()), (method, path));
        let common = [("query", text), ("tenant", "shop"), ("timeout", "12000ms")];
        let expected = common.iter().chain(times);
        let expected = expected.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        assert_eq!(seen.parameters, expected.collect());
        assert_eq!(seen.headers["x-scope-orgid"], "shop");
        assert_eq!(seen.headers["accept-encoding"], "gzip");
    }
}

fn at(millisecond: i64) -> Timestamp {
    Timestamp::from_millisecond(millisecond).unwrap()
}

#[tokio::test]
async fn instant_query_sends_its_time_with_milliseconds() {
    let when = When::At(at(1_795_348_773_250));
    assert_requests(when, "/prefix/api/v1/query", &[("time", "1795348773.250")]).await;
}

#[tokio::test]
async fn range_query_sends_its_start_and_end_with_milliseconds() {
    let when = When::Range {
        start: at(1_795_348_773_250),
        end: at(1_795_348_833_250),
        step: 15,
    };
    let times = [("start", "1795348773.250"), ("end", "1795348833.250"), ("step", "15")];
    assert_requests(when, "/prefix/api/v1/query_range", &times).await;
}
