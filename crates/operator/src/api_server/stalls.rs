//! Time limits for lists and watches, whose connection can stay open but pass no data (R43). TCP keep-alive does not
//! detect that, because the kernel of a hung API server or of a proxy still answers the probes.

use std::time::Duration;

use http::{Request, Response};
use kube::Client;
use kube::client::Body;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tower::{BoxError, service_fn};

/// The time after which the API server ends a watch. kube then resumes it from the last `resourceVersion`. It also does
/// so on another connection if a watch stays silent for this time plus [`SILENCE_MARGIN`].
/// This costs 1.5 requests a minute for each watched kind, however many objects it has.
pub(crate) const WATCH_SECONDS: u32 = 40;

/// The value of kube's private `WATCH_IDLE_TIMEOUT_MARGIN`.
const SILENCE_MARGIN: Duration = Duration::from_secs(5);

/// The timeout for one page of a list, including its body. The whole list has none, because it can be of any length.
const PAGE_TIMEOUT: Duration = Duration::from_secs(45);

/// Returns a client for one watcher, whose watches last `watch_seconds`. It limits the time of each list page, and logs
/// a stalled watch. It records in `opened` when the API server has accepted the current watch.
pub(crate) fn watch_client(client: Client, watch_seconds: u32, opened: watch::Sender<Option<Instant>>) -> Client {
    let namespace = client.default_namespace().to_owned();
    let overdue = Duration::from_secs(watch_seconds.into()) + SILENCE_MARGIN;
    let send = move |request: Request<Body>| {
        let (client, opened) = (client.clone(), opened.clone());
        async move {
            let mut parameters = request.uri().query().unwrap_or_default().split('&');
            let is_watch = parameters.any(|parameter| parameter == "watch=true");
            if opened.send_replace(None).is_some_and(|at| at.elapsed() >= overdue) {
                tracing::warn!(path = request.uri().path(), "a watch has stalled; reconnecting");
            }
            let deadline = Instant::now() + PAGE_TIMEOUT;
            let response = client.send(request).await?;
            if is_watch && response.status().is_success() {
                opened.send_replace(Some(Instant::now()));
                return Ok(response);
            }
            let (head, body) = response.into_parts();
            let body = timeout_at(deadline, body.collect_bytes()).await;
            let body = body.map_err(|_elapsed| "the response has stalled")??;
            Ok::<_, BoxError>(Response::from_parts(head, Body::from(body)))
        }
    };
    Client::new(service_fn(send), namespace)
}
