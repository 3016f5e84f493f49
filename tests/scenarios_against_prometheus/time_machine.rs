//! A proxy that evaluates Prometheus queries at a chosen time. The operator never sends the `time` parameter (R5), and
//! its client rejects one. So the time is part of the proxy's URL, and the test can use the production client.

use std::net::SocketAddr;

use autoscaler_testkit::http::client_without_timeout;
use axum::Router;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::get;
use jiff::SignedDuration;
use scenario::time;
use tokio::net::TcpListener;

/// A running proxy.
pub(crate) struct TimeMachine {
    address: SocketAddr,
}

#[derive(Clone)]
struct Upstream {
    client: reqwest::Client,
    address: SocketAddr,
}

impl TimeMachine {
    /// Starts the proxy. It stops when the test ends.
    pub(crate) async fn start(upstream: SocketAddr) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let address = listener.local_addr().unwrap();
        let upstream = Upstream {
            client: client_without_timeout(),
            address: upstream,
        };
        let router = Router::new()
            .route("/at/{milliseconds}/api/v1/query", get(pass_on))
            .with_state(upstream);
        tokio::spawn(async move { axum::serve(listener, router).await });
        Self { address }
    }

    /// Returns a source URL whose queries are all evaluated at this virtual time.
    pub(crate) fn at(&self, time: SignedDuration) -> String {
        let milliseconds = time::timestamp(time).as_millisecond();
        format!("http://{}/at/{milliseconds}", self.address)
    }
}

async fn pass_on(
    State(upstream): State<Upstream>,
    Path(milliseconds): Path<i64>,
    RawQuery(query): RawQuery,
) -> impl IntoResponse {
    let (seconds, rest) = (milliseconds / 1000, milliseconds % 1000);
    let query = query.unwrap_or_default();
    let url = format!(
        "http://{}/api/v1/query?{query}&time={seconds}.{rest:03}",
        upstream.address
    );
    let response = upstream.client.get(url).send().await.unwrap();
    let status = StatusCode::from_u16(response.status().as_u16()).unwrap();
    (
        status,
        [(CONTENT_TYPE, "application/json")],
        response.text().await.unwrap(),
    )
}
