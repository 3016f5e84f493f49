//! A proxy that has Prometheus evaluate queries at a fixed time, so that backfilled samples do not age in a slow test.

use autoscaler_testkit::http::client_without_timeout;
use axum::Router;
use axum::body::Bytes;
use axum::http::{HeaderMap, Method, Uri};
use jiff::Timestamp;
use tokio::net::TcpListener;

/// Starts the proxy, and returns its URL. A query's own `time` comes first in the request, so it still counts.
pub(super) async fn proxy(prometheus: String, time: Timestamp) -> String {
    let forward = async move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| {
        let request = client_without_timeout().request(method, format!("{prometheus}{uri}"));
        let request = request.query(&[("time", time)]).headers(headers).body(body);
        let response = request.send().await.unwrap();
        (response.status(), response.bytes().await.unwrap())
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, Router::new().fallback(forward)).into_future());
    url
}
