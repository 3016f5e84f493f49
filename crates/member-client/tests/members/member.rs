//! Mock members. Each listens on its own loopback IP, returns configured responses and records its requests.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Mutex};

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::serve::Listener;
use serde_json::Value;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

/// The configured response of a mock member.
#[derive(Debug, Clone)]
pub(crate) enum MockResponse {
    Json(u16, Value),
    Text(u16, String),
    /// A redirect to this location.
    Redirect(String),
    /// No response: the request hangs.
    Nothing,
}

/// A request that a mock member received.
#[derive(Debug, Clone)]
pub(crate) struct ReceivedRequest {
    /// The method and target, such as `GET /path?query`.
    pub(crate) line: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: String,
}

/// A mock member.
#[derive(Debug, Clone, Default)]
pub(crate) struct Member {
    responses: Arc<Mutex<BTreeMap<String, MockResponse>>>,
    received: Arc<Mutex<Vec<ReceivedRequest>>>,
}

impl Member {
    pub(crate) fn respond(&self, to: &str, what: MockResponse) {
        self.responses.lock().unwrap().insert(to.to_owned(), what);
    }

    pub(crate) fn respond_json(&self, to: &str, what: Value) {
        self.respond(to, MockResponse::Json(200, what));
    }

    pub(crate) fn received(&self) -> Vec<ReceivedRequest> {
        self.received.lock().unwrap().clone()
    }

    /// Returns the request lines that contain `part`.
    pub(crate) fn received_matching(&self, part: &str) -> Vec<String> {
        let received = self.received().into_iter().map(|received| received.line);
        received.filter(|line| line.contains(part)).collect()
    }
}

/// A listener that yields only connections whose TLS handshake succeeded.
struct Encrypted(TcpListener, TlsAcceptor);

impl Listener for Encrypted {
    type Io = TlsStream<TcpStream>;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            let (stream, from) = self.0.accept().await.unwrap();
            if let Ok(stream) = self.1.accept(stream).await {
                return (stream, from);
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Starts `count` mock members on the same port, at 127.x.0.1, 127.x.0.2 and so on. Each call uses a different x. The
/// members serve TLS if `acceptor` is set.
pub(crate) async fn members(count: u8, acceptor: Option<&TlsAcceptor>) -> (u16, Vec<(IpAddr, Member)>) {
    static TEST: AtomicU8 = AtomicU8::new(1);
    let test = TEST.fetch_add(1, Ordering::Relaxed);
    let ip = |number: u8| IpAddr::V4(Ipv4Addr::new(127, test, 0, number));
    let first = TcpListener::bind((ip(1), 0)).await.unwrap();
    let port = first.local_addr().unwrap().port();
    let mut listeners = vec![first];
    for number in 2..=count {
        listeners.push(TcpListener::bind((ip(number), port)).await.unwrap());
    }
    let members = listeners.into_iter().zip(1..).map(|(listener, number)| {
        let member = Member::default();
        let router = Router::new().fallback(answer).with_state(member.clone());
        let acceptor = acceptor.cloned();
        tokio::spawn(async move {
            match acceptor {
                Some(acceptor) => axum::serve(Encrypted(listener, acceptor), router).await,
                None => axum::serve(listener, router).await,
            }
        });
        (ip(number), member)
    });
    (port, members.collect())
}

async fn answer(State(member): State<Member>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let body: Bytes = axum::body::to_bytes(body, 1 << 20).await.unwrap();
    let target = parts.uri.path_and_query().unwrap().as_str().to_owned();
    member.received.lock().unwrap().push(ReceivedRequest {
        line: format!("{} {target}", parts.method),
        headers: parts.headers,
        body: String::from_utf8(body.to_vec()).unwrap(),
    });
    let path = format!("{} {}", parts.method, parts.uri.path());
    let response = member.responses.lock().unwrap().get(&path).cloned();
    let status = |code| StatusCode::from_u16(code).unwrap();
    match response {
        None => StatusCode::NOT_FOUND.into_response(),
        Some(MockResponse::Json(code, what)) => (status(code), what.to_string()).into_response(),
        Some(MockResponse::Text(code, what)) => (status(code), what).into_response(),
        Some(MockResponse::Redirect(to)) => (StatusCode::TEMPORARY_REDIRECT, [("location", to)]).into_response(),
        Some(MockResponse::Nothing) => std::future::pending().await,
    }
}
