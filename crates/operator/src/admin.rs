//! The operator's read-only HTTP endpoints: `/metrics`, `/healthz` and `/readyz`.

mod connections;

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use futures::{StreamExt, stream};
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;

use crate::health::Checks;
use connections::Limits;

/// The content type of `OpenMetrics` 1.0.
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// The state that the admin endpoints serve.
#[derive(Debug)]
pub(crate) struct Admin {
    /// The metrics served at `/metrics`.
    pub registry: Registry,
    /// The liveness checks served at `/healthz`. A check fails only if restarting the process would fix the problem.
    pub health: Checks,
    /// The readiness checks served at `/readyz`. They pass if this operator replica is a working leader or a working
    /// standby.
    pub ready: Checks,
}

/// Serves the admin endpoints until the future is dropped.
pub(crate) async fn serve(listener: TcpListener, admin: Admin) {
    connections::serve(listener, router(admin), Limits::DEFAULT).await;
}

fn router(admin: Admin) -> Router {
    Router::new()
        .route(
            "/metrics",
            get(async |State(admin): State<Arc<Admin>>| metrics(&admin.registry)),
        )
        .route(
            "/healthz",
            get(async |State(admin): State<Arc<Admin>>| check_response(&admin.health)),
        )
        .route(
            "/readyz",
            get(async |State(admin): State<Arc<Admin>>| check_response(&admin.ready)),
        )
        .with_state(Arc::new(admin))
}

fn metrics(registry: &Registry) -> Response {
    let mut text = Chunks::default();
    if let Err(error) = encode(&mut text, registry) {
        return (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response();
    }
    let body = Body::from_stream(stream::iter(text.0).map(Ok::<_, Infallible>));
    ([(CONTENT_TYPE, OPEN_METRICS)], body).into_response()
}

/// A string stored in chunks. The metrics of 10,000 autoscalers take many megabytes, and a single `String` would need
/// twice that memory while it reallocates. The chunks are small, so that they fit into the gaps of a fragmented heap.
#[derive(Default)]
struct Chunks(Vec<String>);

impl fmt::Write for Chunks {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        const BYTES: usize = 1 << 10;
        match self.0.last_mut().filter(|chunk| chunk.len() + text.len() <= BYTES) {
            Some(chunk) => chunk.push_str(text),
            None => self.0.push(String::with_capacity(BYTES) + text),
        }
        Ok(())
    }
}

fn check_response(checks: &Checks) -> Response {
    let failures = checks.failures();
    if failures.is_empty() {
        return "ok\n".into_response();
    }
    (StatusCode::SERVICE_UNAVAILABLE, failures.join("\n") + "\n").into_response()
}

#[cfg(test)]
mod tests {
    use axum::body::to_bytes;
    use axum::http::Request;
    use tower::ServiceExt;

    use super::*;
    use crate::clock::Clock;
    use crate::own_metrics::Metrics;

    async fn get_path(router: &Router, path: &str) -> (StatusCode, Option<String>, String) {
        let request = Request::get(path).body(Body::empty()).unwrap();
        let response = router.clone().oneshot(request).await.unwrap();
        let kind = response
            .headers()
            .get(CONTENT_TYPE)
            .map(|kind| kind.to_str().unwrap().to_owned());
        let status = response.status();
        let body = to_bytes(response.into_body(), 1 << 20).await.unwrap();
        (status, kind, String::from_utf8(body.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn readiness_endpoint_returns_503_and_names_the_failing_check() {
        let (health, ready) = (Checks::default(), Checks::default());
        let (_, registry) = Metrics::new(&Clock::start());
        let router = router(Admin {
            registry,
            health: health.clone(),
            ready: ready.clone(),
        });
        let waiting = ready.add("lease", || Err("the Lease cannot be watched".to_owned()));
        let (status, _, body) = get_path(&router, "/readyz").await;
        assert_eq!(
            (status, body.as_str()),
            (StatusCode::SERVICE_UNAVAILABLE, "lease: the Lease cannot be watched\n")
        );
        drop(waiting);
        for path in ["/readyz", "/healthz"] {
            let (status, _, body) = get_path(&router, path).await;
            assert_eq!((status, body.as_str()), (StatusCode::OK, "ok\n"));
        }
    }

    #[tokio::test]
    async fn metrics_are_served_as_open_metrics() {
        let (_, registry) = Metrics::new(&Clock::start());
        let router = router(Admin {
            registry,
            health: Checks::default(),
            ready: Checks::default(),
        });
        let (status, kind, body) = get_path(&router, "/metrics").await;
        assert_eq!((status, kind.as_deref()), (StatusCode::OK, Some(OPEN_METRICS)));
        assert!(
            body.contains("\nmetric_autoscaler_leader 0\n") && body.ends_with("# EOF\n"),
            "{body}"
        );
    }
}
