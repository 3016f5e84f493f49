//! Limits the resources that clients of the admin port can use: the number of connections, their lifetime, and the size
//! of the request head. Each connection serves one request.

use std::collections::VecDeque;
use std::time::Duration;

use axum::Router;
use axum::serve::Listener;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto::Builder;
use hyper_util::service::TowerToHyperService;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::AbortHandle;
use tokio::time::timeout;

/// The resource limits for clients of the admin port.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    /// The maximum number of open connections. At this limit, the server closes the oldest connection to admit a new
    /// one. Idle clients therefore cannot block the kubelet's probes.
    pub(super) connections: usize,
    /// The maximum lifetime of a connection. It exceeds the kubelet's probe timeout and Prometheus's default scrape
    /// timeout.
    pub(super) deadline: Duration,
    /// The maximum size of the request line and headers.
    pub(super) head_bytes: usize,
}

impl Limits {
    /// The default limits. Normal use needs four connections: two Prometheus replicas and the kubelet's two probes.
    pub(super) const DEFAULT: Self = Self {
        connections: 32,
        deadline: Duration::from_secs(20),
        head_bytes: 16 << 10,
    };
}

/// Accepts and serves connections until the future is dropped.
pub(super) async fn serve(mut listener: TcpListener, router: Router, limits: Limits) {
    let mut open = OpenConnections::default();
    loop {
        // Unlike `TcpListener::accept`, axum's `Listener::accept` waits and retries if file descriptors run out.
        let (stream, _) = Listener::accept(&mut listener).await;
        open.make_room(limits.connections);
        let served = serve_one_request(stream, router.clone(), limits);
        open.0.push_back(tokio::spawn(served).abort_handle());
    }
}

/// Serves a single request. Connection errors are ignored, because they concern only the client.
async fn serve_one_request(stream: TcpStream, router: Router, limits: Limits) {
    let mut server = Builder::new(TokioExecutor::new()).http1_only();
    server.http1().keep_alive(false).max_buf_size(limits.head_bytes);
    let connection = server.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router));
    let _ = timeout(limits.deadline, connection).await;
}

/// The tasks of the open connections, oldest first. Dropping this value aborts them.
#[derive(Debug, Default)]
struct OpenConnections(VecDeque<AbortHandle>);

impl OpenConnections {
    fn make_room(&mut self, max_connections: usize) {
        self.0.retain(|connection| !connection.is_finished());
        while self.0.len() >= max_connections {
            let Some(oldest) = self.0.pop_front() else { return };
            oldest.abort();
        }
    }
}

impl Drop for OpenConnections {
    fn drop(&mut self) {
        for connection in &self.0 {
            connection.abort();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio_util::task::AbortOnDropHandle;

    use super::*;

    /// How long a test waits for something that must happen. It is long, so that the tests also pass on slow machines.
    const TIMEOUT: Duration = Duration::from_mins(4);

    /// A deadline that no test reaches.
    const NEVER: Duration = Duration::from_hours(1);

    async fn server(limits: Limits) -> (SocketAddr, AbortOnDropHandle<()>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let router = Router::new().route("/healthz", get(async || "ok\n"));
        (
            address,
            AbortOnDropHandle::new(tokio::spawn(serve(listener, router, limits))),
        )
    }

    /// Returns everything that the server sends until it closes the connection.
    async fn read_until_closed(mut stream: TcpStream) -> String {
        let mut bytes = Vec::new();
        // A connection reset also counts as closed.
        let _ = timeout(TIMEOUT, stream.read_to_end(&mut bytes))
            .await
            .expect("the server closes the connection");
        String::from_utf8(bytes).unwrap()
    }

    async fn connect_and_send(address: SocketAddr, request: &str) -> TcpStream {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        stream
    }

    const PROBE: &str = "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n";

    #[tokio::test]
    async fn oldest_connection_is_closed_to_admit_a_new_one_at_the_limit() {
        let limits = Limits {
            connections: 2,
            deadline: NEVER,
            ..Limits::DEFAULT
        };
        let (address, _server) = server(limits).await;
        let oldest = connect_and_send(address, "").await;
        let _older = connect_and_send(address, "GET /heal").await;
        for _ in 0..3 {
            let response = read_until_closed(connect_and_send(address, PROBE).await).await;
            assert!(
                response.starts_with("HTTP/1.1 200 ") && response.ends_with("ok\n"),
                "{response}"
            );
        }
        assert_eq!(read_until_closed(oldest).await, "");
    }

    #[tokio::test]
    async fn connection_with_an_incomplete_request_is_closed_at_the_deadline() {
        let limits = Limits {
            deadline: Duration::from_millis(50),
            ..Limits::DEFAULT
        };
        let (address, _server) = server(limits).await;
        for request in ["", "GET /healthz HTTP/1.1\r\nHost"] {
            assert_eq!(
                read_until_closed(connect_and_send(address, request).await).await,
                "",
                "{request}"
            );
        }
    }

    #[tokio::test]
    async fn connection_serves_only_one_request() {
        let (address, _server) = server(Limits {
            deadline: NEVER,
            ..Limits::DEFAULT
        })
        .await;
        let response = read_until_closed(connect_and_send(address, &PROBE.repeat(2)).await).await;
        assert_eq!(response.matches("HTTP/1.1 200 ").count(), 1, "{response}");
    }

    #[tokio::test]
    async fn oversized_request_head_is_rejected() {
        let (address, _server) = server(Limits {
            deadline: NEVER,
            ..Limits::DEFAULT
        })
        .await;
        let endless = format!("GET /healthz HTTP/1.1\r\nX: {}", "x".repeat(Limits::DEFAULT.head_bytes));
        let response = read_until_closed(connect_and_send(address, &endless).await).await;
        assert!(
            response.is_empty() || response.starts_with("HTTP/1.1 431 "),
            "{response}"
        );
    }
}
