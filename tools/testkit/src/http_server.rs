//! Serves an HTTP/1.1 handler on a [`Listener`], with keep-alive and any number of connections.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use futures::future::BoxFuture;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use crate::listener::Listener;

/// The error that aborts a response body.
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;
/// The body of a response.
pub type Body = UnsyncBoxBody<Bytes, BoxError>;

/// A handler's reaction to a request.
#[derive(Debug)]
pub enum Reply {
    /// Sends this response.
    Send(Response<Body>),
    /// Closes the connection without a response.
    HangUp,
}

#[derive(Debug, thiserror::Error)]
#[error("hung up on purpose")]
struct HungUp;

/// Starts a server. A handler's future is dropped when its client goes away.
pub(crate) fn serve<H>(handler: H) -> Listener
where
    H: Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static,
{
    let handler = Arc::new(handler);
    Listener::start(move |stream| Box::pin(serve_connection(stream, Arc::clone(&handler))))
}

/// Starts a server on the given address.
pub fn serve_on<H>(address: SocketAddr, handler: H) -> io::Result<Listener>
where
    H: Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static,
{
    let handler = Arc::new(handler);
    Listener::start_on(address, move |stream| {
        Box::pin(serve_connection(stream, Arc::clone(&handler)))
    })
}

/// Starts a TLS server on a free port. Connections that fail the handshake are dropped.
pub(crate) fn serve_tls<H>(tls: Arc<ServerConfig>, handler: H) -> Listener
where
    H: Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static,
{
    Listener::start(behind_tls(tls, handler))
}

/// Starts a TLS server on the given address.
pub(crate) fn serve_tls_on<H>(address: SocketAddr, tls: Arc<ServerConfig>, handler: H) -> io::Result<Listener>
where
    H: Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static,
{
    Listener::start_on(address, behind_tls(tls, handler))
}

fn behind_tls<H>(tls: Arc<ServerConfig>, handler: H) -> impl Fn(TcpStream) -> BoxFuture<'static, ()> + Send + Sync
where
    H: Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static,
{
    let (acceptor, handler) = (TlsAcceptor::from(tls), Arc::new(handler));
    move |stream| {
        let (acceptor, handler) = (acceptor.clone(), Arc::clone(&handler));
        Box::pin(async move {
            if let Ok(stream) = acceptor.accept(stream).await {
                serve_connection(stream, handler).await;
            }
        })
    }
}

/// Serves all requests of one connection. Connection errors are ignored, because the client sees them.
async fn serve_connection<S, H>(stream: S, handler: Arc<H>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    H: Fn(Request<Incoming>) -> BoxFuture<'static, Reply> + Send + Sync + 'static,
{
    let service = service_fn(move |request| {
        let reply = handler(request);
        async move {
            match reply.await {
                Reply::Send(response) => Ok(response),
                Reply::HangUp => Err(HungUp),
            }
        }
    });
    let _ = http1::Builder::new()
        .serve_connection(TokioIo::new(stream), service)
        .await;
}

/// Returns a reply with this status, content type and body.
pub fn respond(status: StatusCode, content_type: &str, body: impl Into<Bytes>) -> Reply {
    let response = Response::builder().status(status).header("content-type", content_type);
    Reply::Send(
        response
            .body(full(body))
            .expect("a content type without control characters"),
    )
}

/// Returns a non-streaming body.
pub fn full(body: impl Into<Bytes>) -> Body {
    Full::new(body.into())
        .map_err(|never: Infallible| match never {})
        .boxed_unsync()
}
