//! An authenticating proxy in front of Prometheus: TLS with a token, or a path prefix with a tenant header as in Mimir.
//!
//! It forwards requests that have the required header and prefix to a real Prometheus, and rejects all others.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::{Request, StatusCode};

use crate::certificates::Certificates;
use crate::http::client;
use crate::http_server::{Reply, respond, serve_on, serve_tls_on};
use crate::listener::Listener;

/// The header and path prefix that the proxy requires of a request.
#[derive(Debug, Clone)]
pub struct Demand {
    /// The required header's lowercase name and its value.
    pub header: (&'static str, String),
    /// The required path prefix. May be empty.
    pub prefix: &'static str,
}

/// A running proxy that forwards only authenticated requests.
#[derive(Debug)]
pub struct AuthProxy {
    _listener: Listener,
    passed: Arc<AtomicU64>,
}

impl AuthProxy {
    /// Starts a plain HTTP proxy on `address` that forwards to `upstream`.
    pub fn start(address: SocketAddr, upstream: SocketAddr, demand: Demand) -> io::Result<Self> {
        let passed = Arc::new(AtomicU64::new(0));
        let listener = serve_on(address, guard(upstream, demand, Arc::clone(&passed)))?;
        Ok(Self {
            _listener: listener,
            passed,
        })
    }

    /// Starts an HTTPS proxy on `address`, with a certificate for `prometheus.example.com`.
    pub fn start_tls(
        address: SocketAddr,
        certificates: &Certificates,
        upstream: SocketAddr,
        demand: Demand,
    ) -> io::Result<Self> {
        let passed = Arc::new(AtomicU64::new(0));
        let tls = certificates.server_config();
        let listener = serve_tls_on(address, tls, guard(upstream, demand, Arc::clone(&passed)))?;
        Ok(Self {
            _listener: listener,
            passed,
        })
    }

    /// Returns the number of requests that were accepted and forwarded.
    pub fn passed(&self) -> u64 {
        self.passed.load(Ordering::Relaxed)
    }
}

fn guard(
    upstream: SocketAddr,
    demand: Demand,
    passed: Arc<AtomicU64>,
) -> impl Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static {
    let demand = Arc::new(demand);
    move |request| {
        let (demand, passed) = (Arc::clone(&demand), Arc::clone(&passed));
        Box::pin(async move {
            let (name, value) = &demand.header;
            if request.headers().get(*name).is_none_or(|found| found != value) {
                return respond(StatusCode::UNAUTHORIZED, "text/plain", "unauthorized");
            }
            let Some(path) = path(&request).strip_prefix(demand.prefix).map(str::to_owned) else {
                return respond(StatusCode::NOT_FOUND, "text/plain", "not found");
            };
            passed.fetch_add(1, Ordering::Relaxed);
            pass(request, &format!("http://{upstream}{path}")).await
        })
    }
}

/// Returns the request's path and query string.
fn path(request: &Request<Incoming>) -> &str {
    request
        .uri()
        .path_and_query()
        .map_or("/", hyper::http::uri::PathAndQuery::as_str)
}

async fn pass(request: Request<Incoming>, url: &str) -> Reply {
    let (head, body) = request.into_parts();
    let Ok(body) = body.collect().await else {
        return Reply::HangUp;
    };
    let mut sent = client(None).request(head.method, url).body(body.to_bytes());
    if let Some(kind) = head.headers.get("content-type") {
        sent = sent.header("content-type", kind);
    }
    match sent.send().await {
        Ok(response) => {
            let status = response.status();
            let body = response.bytes().await.unwrap_or_default();
            respond(status, "application/json", body)
        }
        Err(_) => respond(StatusCode::BAD_GATEWAY, "text/plain", "upstream is unreachable"),
    }
}
