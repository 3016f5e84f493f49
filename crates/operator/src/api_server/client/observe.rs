//! A client middleware that counts every request, and reads two response headers: `Date` to measure clock skew (R17),
//! and `Retry-After` to pause the request queue (R28). It does not modify requests or responses.

use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use http::header::{DATE, RETRY_AFTER};
use http::{HeaderMap, Request, Response};
use jiff::Timestamp;
use jiff::fmt::rfc2822;
use tower::{Layer, Service};

use super::request::RequestName;
use crate::api_server::queue::Queue;
use crate::clock::Clock;
use crate::own_metrics::Metrics;

/// The `Date` header is used to measure clock skew only if the request took less than this. After a slower request, the
/// header is too inaccurate.
const MAX_ROUND_TRIP: Duration = Duration::from_secs(1);

/// Wraps a service in [`Observe`].
#[derive(Debug, Clone)]
pub(super) struct ObserveLayer {
    clock: Clock,
    metrics: Metrics,
    queue: Queue,
}

impl ObserveLayer {
    pub(super) fn new(clock: Clock, metrics: Metrics, queue: Queue) -> Self {
        Self { clock, metrics, queue }
    }
}

impl<Inner> Layer<Inner> for ObserveLayer {
    type Service = Observe<Inner>;

    fn layer(&self, inner: Inner) -> Self::Service {
        Observe {
            inner,
            with: self.clone(),
        }
    }
}

/// The service that records metrics, clock skew and `Retry-After` for each request.
#[derive(Debug, Clone)]
pub(super) struct Observe<Inner> {
    inner: Inner,
    with: ObserveLayer,
}

impl<Inner, Sent, Received> Service<Request<Sent>> for Observe<Inner>
where
    Inner: Service<Request<Sent>, Response = Response<Received>>,
    Inner::Future: Send + 'static,
    Inner::Error: 'static,
    Received: 'static,
{
    type Response = Inner::Response;
    type Error = Inner::Error;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Sent>) -> Self::Future {
        let in_flight = InFlightRequest::new(RequestName::new(request.method(), request.uri()), self.with.clone());
        let result = self.inner.call(request);
        async move {
            let result = result.await;
            if let Ok(response) = &result {
                in_flight.record_response(response.status().as_u16(), response.headers());
            }
            result
        }
        .boxed()
    }
}

/// A request in flight. It is counted on drop, so that requests cancelled by a timeout are counted too.
struct InFlightRequest {
    name: RequestName,
    with: ObserveLayer,
    sent: crate::clock::BootTime,
    code: Option<u16>,
}

impl InFlightRequest {
    fn new(name: RequestName, with: ObserveLayer) -> Self {
        let sent = with.clock.boot();
        Self {
            name,
            with,
            sent,
            code: None,
        }
    }

    fn record_response(mut self, code: u16, headers: &HeaderMap) {
        self.code = Some(code);
        let took = self.with.clock.boot().since(self.sent);
        if let Some(date) = server_date(headers).filter(|_| took < MAX_ROUND_TRIP) {
            self.with.clock.note_server_date(date);
        }
        // An HTTP 429 pauses the whole queue only if the request was a patch or an update. A 429 on a read might come
        // from a single metrics adapter, or from a watch cache that is still filling. Events have their own rate
        // limits.
        let affects_all_requests = ["patch", "update"].contains(&self.name.verb);
        let seconds = headers
            .get(RETRY_AFTER)
            .and_then(|text| text.to_str().ok()?.parse().ok());
        if let Some(seconds) = seconds.filter(|_| code == 429 && affects_all_requests) {
            self.with.queue.pause(Duration::from_secs(seconds));
        }
    }
}

impl Drop for InFlightRequest {
    fn drop(&mut self) {
        let took = self.with.clock.boot().since(self.sent);
        let RequestName { verb, resource } = &self.name;
        self.with.metrics.api_request(verb, resource, self.code, took);
    }
}

fn server_date(headers: &HeaderMap) -> Option<Timestamp> {
    // An HTTP date (RFC 9110, 5.6.7) is an RFC 2822 date in GMT.
    rfc2822::DateTimeParser::new()
        .parse_timestamp(headers.get(DATE)?.as_bytes())
        .ok()
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use jiff::SignedDuration;
    use prometheus_client::encoding::text::encode;
    use tower::{ServiceExt, service_fn};

    use super::*;
    use crate::api_server::queue::Priority;

    fn request() -> Request<()> {
        Request::get("/apis/apps/v1/deployments").body(()).unwrap()
    }

    async fn respond_after(delay: Duration) -> Result<Response<()>, std::io::Error> {
        tokio::time::sleep(delay).await;
        let response = Response::builder()
            .status(200)
            .header(DATE, "Thu, 01 Jan 1970 00:01:00 GMT");
        Ok(response.body(()).unwrap())
    }

    #[test]
    fn date_header_is_parsed() {
        let mut headers = HeaderMap::new();
        headers.insert(DATE, HeaderValue::from_static("Sun, 06 Nov 1994 08:49:37 GMT"));
        assert_eq!(server_date(&headers), Some("1994-11-06T08:49:37Z".parse().unwrap()));
    }

    #[tokio::test(start_paused = true)]
    async fn r17_only_fast_responses_are_used_to_measure_clock_skew() {
        // The simulated clock starts at 1970-01-01T00:00:00Z.
        for (delay, skew) in [(Duration::from_millis(900), -59_100), (Duration::from_millis(1_100), 0)] {
            let clock = Clock::simulated(0);
            let layer = ObserveLayer::new(clock.clone(), Metrics::new(&clock).0, Queue::default());
            layer
                .layer(service_fn(|_| respond_after(delay)))
                .oneshot(request())
                .await
                .unwrap();
            assert_eq!(clock.skew(), SignedDuration::from_millis(skew));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn r28_throttled_write_pauses_the_queue() {
        for (method, retry_after, paused) in [
            ("PATCH", "7", 7),
            ("PATCH", "soon", 0),
            ("POST", "7", 0),
            ("GET", "7", 0),
        ] {
            let (clock, queue, began) = (Clock::simulated(0), Queue::default(), tokio::time::Instant::now());
            let layer = ObserveLayer::new(clock.clone(), Metrics::new(&clock).0, queue.clone());
            let throttled = service_fn(move |_| async move {
                Response::builder()
                    .status(429)
                    .header(RETRY_AFTER, retry_after)
                    .body(())
            });
            let mut request = request();
            *request.method_mut() = method.parse().unwrap();
            layer.layer(throttled).oneshot(request).await.unwrap();
            queue.enter(Priority::Restore, began).await;
            assert_eq!(began.elapsed().as_secs(), paused, "{method}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn successful_failed_and_cancelled_requests_are_counted() {
        let clock = Clock::simulated(0);
        let (metrics, registry) = Metrics::new(&clock);
        let layer = ObserveLayer::new(clock, metrics, Queue::default());
        layer
            .layer(service_fn(|_| respond_after(Duration::ZERO)))
            .oneshot(request())
            .await
            .unwrap();
        let broken = service_fn(|_| async { Err::<Response<()>, _>(std::io::Error::other("refused")) });
        layer.layer(broken).oneshot(request()).await.unwrap_err();
        let never = layer
            .layer(service_fn(|_| respond_after(Duration::MAX)))
            .oneshot(request());
        tokio::time::timeout(Duration::from_secs(1), never).await.unwrap_err();
        let mut text = String::new();
        encode(&mut text, &registry).unwrap();
        for line in [
            r#"metric_autoscaler_api_requests_total{verb="list",resource="deployments",code="200"} 1"#,
            r#"metric_autoscaler_api_requests_total{verb="list",resource="deployments",code="none"} 2"#,
        ] {
            assert!(text.lines().any(|shown| shown == line), "{line} is missing in {text}");
        }
    }
}
