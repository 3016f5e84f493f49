//! An HTTP proxy through which Prometheus scrapes pod IPs, because the pods of the test control plane do not really
//! run. The proxy routes by the full scrape URL, so a target is down if relabeling gets its address, port, path or
//! parameters wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

#[derive(Debug, Default)]
struct Routes {
    exporters: BTreeMap<String, SocketAddr>,
    unrouted: BTreeSet<String>,
}

/// The proxy, which stops when it is dropped.
#[derive(Debug)]
pub(super) struct PodNetwork {
    address: SocketAddr,
    routes: Arc<Mutex<Routes>>,
    server: JoinHandle<()>,
}

impl PodNetwork {
    pub(super) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let routes = Arc::new(Mutex::new(Routes::default()));
        let known = Arc::clone(&routes);
        let server = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serve(client, Arc::clone(&known)));
            }
        });
        Self {
            address,
            routes,
            server,
        }
    }

    /// Returns the URL to use as `proxy_url` in a scrape configuration.
    pub(super) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Routes scrapes of `url` to this exporter.
    pub(super) fn route(&self, url: &str, exporter: SocketAddr) {
        self.routes.lock().unwrap().exporters.insert(url.to_owned(), exporter);
    }

    /// Returns the URLs that were requested but have no route.
    pub(super) fn unrouted(&self) -> BTreeSet<String> {
        self.routes.lock().unwrap().unrouted.clone()
    }
}

impl Drop for PodNetwork {
    fn drop(&mut self) {
        self.server.abort();
    }
}

/// Forwards the one request of a connection. Errors can be ignored, because Prometheus reports the failed scrape.
async fn serve(mut client: TcpStream, routes: Arc<Mutex<Routes>>) -> io::Result<()> {
    let head = head(&mut client).await?;
    let url = head.split_whitespace().nth(1).unwrap_or_default().to_owned();
    let exporter = {
        let mut routes = routes.lock().unwrap();
        let exporter = routes.exporters.get(&url).copied();
        if exporter.is_none() {
            routes.unrouted.insert(url);
        }
        exporter
    };
    let Some(exporter) = exporter else {
        return client
            .write_all(b"HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
            .await;
    };
    let mut upstream = TcpStream::connect(exporter).await?;
    let request = format!("GET /metrics HTTP/1.1\r\nHost: {exporter}\r\nConnection: close\r\n\r\n");
    upstream.write_all(request.as_bytes()).await?;
    copy_bidirectional(&mut client, &mut upstream).await.map(|_| ())
}

/// Reads an HTTP request up to the empty line after the headers. A scrape request has no body.
async fn head(client: &mut TcpStream) -> io::Result<String> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(client.read_u8().await?);
    }
    Ok(String::from_utf8_lossy(&head).into_owned())
}
