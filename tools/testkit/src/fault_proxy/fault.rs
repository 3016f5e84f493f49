//! The faults that the proxy can inject, and their implementation at the HTTP level.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::stream;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame, Incoming};
use hyper::client::conn::http1::handshake;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::sync::watch;

use crate::http_server::{BoxError, Reply, full, respond};

const JSON: &str = "application/json";
const MEGABYTE: usize = 1 << 20;

/// A fault that replaces the normal forwarding of a request.
#[derive(Debug, Clone)]
pub enum Fault {
    /// Never responds, and keeps the connection open.
    Hang,
    /// Closes the connection without a response.
    HangUp,
    /// Forwards the request after this delay.
    Slow(Duration),
    /// Responds with 204 at once, and forwards the request after this delay, like a queue in front of a remote write
    /// receiver. Unlike with `Slow`, the sender does not wait, so all samples are equally late.
    Queued(Duration),
    /// Forwards the request once the gate is open.
    Held(Gate),
    /// Returns a fixed response, such as an HTML page with status 200, or a 503.
    Respond {
        /// The HTTP status.
        status: u16,
        /// The `Content-Type` header.
        content_type: String,
        /// The body.
        body: String,
    },
    /// Redirects to this URL with status 302, as a login proxy does.
    Redirect(String),
    /// Returns this JSON with status 200.
    Answer(Value),
    /// Streams a large, well-formed vector without a `Content-Length`.
    Huge {
        /// The size of the response.
        megabytes: usize,
    },
    /// Adds these `warnings` to the real response.
    Warnings(Vec<String>),
    /// Adds these `infos` to the real response.
    Infos(Vec<String>),
}

/// A barrier that holds requests until the test opens it, so that the test can act between two requests.
#[derive(Debug, Clone)]
pub struct Gate(watch::Sender<bool>);

impl Gate {
    /// Creates a closed gate.
    pub fn closed() -> Self {
        Self(watch::Sender::new(false))
    }

    /// Releases all waiting and future requests.
    pub fn open(&self) {
        self.0.send_replace(true);
    }

    /// Waits until the gate is open.
    pub async fn pass(&self) {
        // `wait_for` fails only if the sender is dropped, and `self` holds the sender.
        let _ = self.0.subscribe().wait_for(|open| *open).await;
    }
}

impl Fault {
    /// Returns a fault that serves an HTML page with status 200, as a login page or a misrouted Ingress does.
    pub fn html() -> Self {
        let body = "<!doctype html><html><body><h1>Sign in</h1></body></html>".to_owned();
        Self::Respond {
            status: 200,
            content_type: "text/html; charset=utf-8".to_owned(),
            body,
        }
    }

    /// Returns a fault that serves an empty response with this status.
    pub fn status(status: u16) -> Self {
        Self::Respond {
            status,
            content_type: "text/plain".to_owned(),
            body: String::new(),
        }
    }

    pub(super) async fn apply(
        self,
        request: Request<Full<Bytes>>,
        upstream: SocketAddr,
        streamed: &Arc<AtomicU64>,
    ) -> Reply {
        match self {
            Self::Hang => std::future::pending().await,
            Self::HangUp => Reply::HangUp,
            Self::Slow(delay) => {
                tokio::time::sleep(delay).await;
                forward(request, upstream).await
            }
            Self::Queued(delay) => {
                tokio::spawn(async move {
                    tokio::time::sleep(delay).await;
                    forward(request, upstream).await
                });
                respond(StatusCode::NO_CONTENT, "text/plain", "")
            }
            Self::Held(gate) => {
                gate.pass().await;
                forward(request, upstream).await
            }
            Self::Respond {
                status,
                content_type,
                body,
            } => {
                let status = StatusCode::from_u16(status).expect("a test injects statuses that exist");
                respond(status, &content_type, body)
            }
            Self::Redirect(location) => redirect(&location),
            Self::Answer(value) => respond(StatusCode::OK, JSON, value.to_string()),
            Self::Huge { megabytes } => huge(megabytes, streamed),
            Self::Warnings(warnings) => annotate(request, upstream, "warnings", warnings).await,
            Self::Infos(infos) => annotate(request, upstream, "infos", infos).await,
        }
    }
}

/// Forwards the request over a new connection, and streams the response back.
pub(super) async fn forward(request: Request<Full<Bytes>>, upstream: SocketAddr) -> Reply {
    match send_upstream(request, upstream).await {
        Ok(response) => Reply::Send(response.map(|body| body.map_err(BoxError::from).boxed_unsync())),
        Err(error) => bad_gateway(&error),
    }
}

/// Sends the request to `upstream` over a new connection, and returns the response.
pub(crate) async fn send_upstream(
    request: Request<Full<Bytes>>,
    upstream: SocketAddr,
) -> Result<Response<Incoming>, BoxError> {
    let stream = TcpStream::connect(upstream).await?;
    let (mut sender, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(sender.send_request(request).await?)
}

/// Returns the upstream's complete, uncompressed response.
async fn send_and_buffer(mut request: Request<Full<Bytes>>, upstream: SocketAddr) -> Result<Response<Bytes>, BoxError> {
    request.headers_mut().remove("accept-encoding");
    let (head, body) = send_upstream(request, upstream).await?.into_parts();
    Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
}

async fn annotate(request: Request<Full<Bytes>>, upstream: SocketAddr, list: &str, notes: Vec<String>) -> Reply {
    let response = match send_and_buffer(request, upstream).await {
        Ok(response) => response,
        Err(error) => return bad_gateway(&error),
    };
    let Ok(Value::Object(mut envelope)) = serde_json::from_slice(response.body()) else {
        return Reply::Send(response.map(full));
    };
    let existing = envelope.entry(list).or_insert_with(|| Value::Array(Vec::new()));
    if let Value::Array(existing) = existing {
        existing.extend(notes.into_iter().map(Value::String));
    }
    respond(response.status(), JSON, Value::Object(envelope).to_string())
}

fn redirect(location: &str) -> Reply {
    let response = Response::builder()
        .status(StatusCode::FOUND)
        .header("location", location);
    Reply::Send(response.body(full("")).expect("a test injects URLs"))
}

fn huge(megabytes: usize, streamed: &Arc<AtomicU64>) -> Reply {
    let sample = format!(
        r#"{{"metric":{{"filler":"{}"}},"value":[1700000000,"1"]}},"#,
        "x".repeat(950)
    );
    let chunk = Bytes::from(sample.repeat(64));
    let last = Bytes::from(r#"{"metric":{},"value":[1700000000,"1"]}]}}"#);
    let first = Bytes::from(r#"{"status":"success","data":{"resultType":"vector","result":["#);
    let chunks = (megabytes * MEGABYTE).div_ceil(chunk.len());
    let parts = std::iter::once(first)
        .chain(std::iter::repeat_n(chunk, chunks))
        .chain([last]);
    let streamed = Arc::clone(streamed);
    let counted = parts.map(move |part| {
        streamed.fetch_add(u64::try_from(part.len()).unwrap_or(u64::MAX), Ordering::Relaxed);
        Ok::<_, BoxError>(Frame::data(part))
    });
    let response = Response::builder().header("content-type", JSON);
    let body = StreamBody::new(stream::iter(counted)).boxed_unsync();
    Reply::Send(response.body(body).expect("a constant content type"))
}

fn bad_gateway(error: &BoxError) -> Reply {
    respond(StatusCode::BAD_GATEWAY, "text/plain", error.to_string())
}
