//! Tests of responses that are too large, late, truncated or invalid.

use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::{FailureClass, Reading};
use autoscaler_promql::budget::Budget;
use autoscaler_promql::{Outcome, Pick, Prometheus, RequestKind, SourceConfig};
use axum::body::{Body, Bytes};
use axum::response::Response;
use flate2::Compression;
use flate2::write::GzEncoder;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::fake::{Fake, number, respond};
use crate::{Recorder, client, failed, fresh, long_deadline, query, read, short_deadline};

#[tokio::test]
async fn response_fails_only_if_it_exceeds_the_size_limit() {
    let body = number("42");
    let cap = body.len();
    let server = Fake::responding(200, body).await;
    let capped = |max_answer_bytes| {
        client(SourceConfig {
            max_answer_bytes,
            ..SourceConfig::new(server.url())
        })
    };
    assert_eq!(capped(cap).read(&query("m"), long_deadline()).await, fresh(42));
    assert_eq!(
        capped(cap - 1).read(&query("m"), long_deadline()).await,
        failed(FailureClass::AnswerTooLarge, Some(200))
    );
}

#[tokio::test]
async fn endless_response_fails_as_too_large() {
    let server = Fake::start(|_| {
        let chunks = futures::stream::repeat_with(|| Ok::<_, std::io::Error>(Bytes::from_static(&[b' '; 4096])));
        async { respond(200, Body::from_stream(chunks)) }
    })
    .await;
    assert_eq!(
        read(&server, "m").await,
        failed(FailureClass::AnswerTooLarge, Some(200))
    );
}

/// Compresses `text` followed by `blanks` spaces, which JSON allows.
fn gzipped(text: &str, blanks: usize) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(text.as_bytes()).unwrap();
    for _ in 0..blanks >> 12 {
        encoder.write_all(&[b' '; 1 << 12]).unwrap();
    }
    encoder.finish().unwrap().into()
}

async fn compressed(body: Bytes) -> Fake {
    Fake::start(move |_| {
        let body = body.clone();
        async move {
            Response::builder()
                .status(200)
                .header("content-encoding", "gzip")
                .body(Body::from(body))
                .unwrap()
        }
    })
    .await
}

#[tokio::test]
async fn client_decompresses_a_gzip_response() {
    let server = compressed(gzipped(&number("42"), 1 << 20)).await;
    assert_eq!(read(&server, "m").await, fresh(42));
}

#[tokio::test]
async fn compression_is_requested_only_for_results_with_many_series() {
    let server = Fake::responding(200, number("42")).await;
    let prometheus = client(SourceConfig::new(server.url()));
    for query in [query("m"), query("m").with_pick(Pick::default(), Duration::ZERO)] {
        prometheus.read(&query, long_deadline()).await;
    }
    let seen = server.seen();
    let encodings: Vec<_> = seen.iter().map(|seen| &seen.headers["accept-encoding"]).collect();
    assert_eq!(encodings, ["identity", "gzip"]);
}

#[tokio::test]
async fn size_limit_applies_to_the_decompressed_response() {
    let bomb = gzipped(&number("42"), 100 << 20);
    assert!(bomb.len() < 1 << 20, "{}", bomb.len());
    let server = compressed(bomb).await;
    assert_eq!(
        read(&server, "m").await,
        failed(FailureClass::AnswerTooLarge, Some(200))
    );
}

#[tokio::test]
async fn source_that_does_not_respond_gives_a_timeout() {
    let recorder = Arc::new(Recorder::default());
    let server = Fake::start(|_| std::future::pending()).await;
    let prometheus = Prometheus::observed(
        SourceConfig::new(server.url()),
        Arc::clone(&recorder) as _,
        Budget::unlimited(),
    )
    .unwrap();
    assert_eq!(
        prometheus.read(&query("m"), short_deadline()).await,
        failed(FailureClass::Timeout, None)
    );
    assert_eq!(recorder.finished(), [(RequestKind::Query, Outcome::Abandoned)]);
}

#[tokio::test]
async fn response_body_that_stalls_halfway_gives_a_timeout() {
    let server = Fake::start(|_| async {
        let first = futures::stream::iter([Ok::<_, std::io::Error>(Bytes::from_static(b"{\"status\""))]);
        respond(
            200,
            Body::from_stream(futures::StreamExt::chain(first, futures::stream::pending())),
        )
    })
    .await;
    let prometheus = client(SourceConfig::new(server.url()));
    assert_eq!(
        prometheus.read(&query("m"), short_deadline()).await,
        failed(FailureClass::Timeout, None)
    );
}

#[tokio::test]
async fn a_source_that_refuses_connections_is_unreachable() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    drop(listener);
    assert_unreachable(url, "refused").await;
}

#[tokio::test]
async fn unreachable_source_names_a_wrong_scheme_and_an_unknown_host() {
    let server = Fake::responding(200, number("42")).await;
    assert_unreachable(server.url().replace("http:", "https:"), "TLS").await;
    // The label is too long for DNS, so the resolver fails without sending a request.
    assert_unreachable(format!("http://{}.invalid", "a".repeat(64)), "host name").await;
}

async fn assert_unreachable(url: String, cause: &str) {
    let config = SourceConfig {
        url_setting: "THE_SETTING",
        ..SourceConfig::new(url)
    };
    let reading = client(config).read(&query("m"), long_deadline()).await;
    let Reading::Failed(failure) = reading else {
        panic!("{reading:?}")
    };
    assert_eq!((failure.class, failure.status), (FailureClass::Unreachable, None));
    let detail = failure.detail.unwrap();
    assert!(detail.contains(cause) && detail.contains("THE_SETTING"), "{detail}");
}

/// Starts a server that writes `text` to each connection and then closes it. Returns its URL.
async fn hanging_up(text: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let _ = stream.read(&mut [0; 4096]).await;
            let _ = stream.write_all(text.as_bytes()).await;
        }
    });
    url
}

#[tokio::test]
async fn source_counts_as_unreachable_if_it_closes_the_connection_without_responding() {
    let url = hanging_up(String::new()).await;
    assert_unreachable(url, "cannot be reached").await;
}

#[tokio::test]
async fn response_is_malformed_if_the_connection_closes_within_the_body() {
    let url = hanging_up(format!(
        "HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\n{}",
        number("42")
    ))
    .await;
    let reading = client(SourceConfig::new(url)).read(&query("m"), long_deadline()).await;
    assert_eq!(reading, failed(FailureClass::MalformedAnswer, Some(200)));
}

/// Starts a server that always responds with this status and `Retry-After` header.
async fn overloaded(status: u16, retry_after: &'static str) -> Fake {
    Fake::start(move |_| async move {
        Response::builder()
            .status(status)
            .header("date", "Sun, 22 Nov 2026 12:00:00 GMT")
            .header("retry-after", retry_after)
            .body(Body::empty())
            .unwrap()
    })
    .await
}

#[tokio::test]
async fn client_sends_no_throttled_query_until_retry_after_has_passed() {
    let table = [
        (429, "60", 60),
        (503, "86400", 300),
        (503, "Sun, 22 Nov 2026 12:02:00 GMT", 120),
    ];
    for (status, retry_after, seconds) in table {
        let server = overloaded(status, retry_after).await;
        let prometheus = client(SourceConfig::new(server.url()));
        for text in ["a", "b", "a", "c", "b", "d", "a"] {
            let Reading::Failed(failure) = prometheus.read(&query(text), long_deadline()).await else {
                panic!("the query must fail with Retry-After: {retry_after}");
            };
            assert_eq!(
                (failure.class, failure.status),
                (FailureClass::Unavailable, Some(status))
            );
            let detail = failure.detail.unwrap();
            assert!(detail.contains(&format!(" {seconds} s")), "{retry_after}: {detail}");
        }
        // A throttled query backs off at once. All queries back off once three are throttled.
        assert_eq!(server.texts(), ["a", "b", "c"], "{retry_after}");
    }
}

#[tokio::test]
async fn invalid_or_expired_retry_after_is_ignored() {
    for retry_after in ["0", "soon", "-1", "Sun, 22 Nov 2026 11:59:00 GMT"] {
        let server = overloaded(503, retry_after).await;
        let prometheus = client(SourceConfig::new(server.url()));
        for text in ["a", "b"] {
            let reading = prometheus.read(&query(text), long_deadline()).await;
            assert_eq!(reading, failed(FailureClass::Unavailable, Some(503)), "{retry_after}");
        }
        assert_eq!(server.texts(), ["a", "b"]);
    }
}

#[tokio::test]
async fn each_kind_of_bad_response_gets_its_failure_class() {
    let bad = r#"{"status":"error","errorType":"bad_data","error":"parse error"}"#;
    let table = [
        (200, "<html>Sign in</html>", FailureClass::MalformedAnswer),
        (200, "{\"status\":\"success\",\"da", FailureClass::MalformedAnswer),
        (401, "", FailureClass::Unauthorized),
        (400, bad, FailureClass::BadQuery),
        (
            400,
            "<html>plain HTTP sent to HTTPS port</html>",
            FailureClass::HttpStatus,
        ),
        (503, "Service Unavailable", FailureClass::Unavailable),
        (500, "", FailureClass::HttpStatus),
    ];
    for (status, body, class) in table {
        let server = Fake::responding(status, body).await;
        let Reading::Failed(failure) = read(&server, "m").await else {
            panic!("{status} {body}");
        };
        assert_eq!(
            (failure.class, failure.status),
            (class, Some(status)),
            "{status} {body}"
        );
    }
}
