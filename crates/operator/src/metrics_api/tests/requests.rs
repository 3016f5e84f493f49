//! Tests of request deadlines and response caching, in virtual time. `tests/apiserver/scaling/hpa` covers the same
//! requests through a real API server.

use std::convert::Infallible;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::body::Body;
use tower::service_fn;

use super::*;
use crate::api_server::scripted::ScriptedServer;

/// A `MetricsApi` that reads CPU usage from a fake server, and a log of the query string of each request.
struct Reader {
    api: MetricsApi,
    began: Instant,
    sent: Arc<Mutex<Vec<String>>>,
}

impl Reader {
    /// Creates a reader. The fake server calls `respond` for each request, with true if the request has a label
    /// selector. `respond` returns the latency in seconds and the HTTP status. The sample in each response is 20 s old.
    fn new(respond: fn(bool) -> (u64, u16)) -> Self {
        let (began, sent) = (Instant::now(), Arc::<Mutex<Vec<String>>>::default());
        let log = sent.clone();
        let service = service_fn(move |request: http::Request<kube::client::Body>| {
            let query = request.uri().query();
            let (latency, status) = respond(query.is_some());
            log.lock().unwrap().push(query.unwrap_or("all").to_owned());
            async move {
                tokio::time::sleep(Duration::from_secs(latency)).await;
                let measured = now(began) - Duration::from_secs(20);
                let body =
                    json!({"kind": "List", "code": status, "items": [used("a", &measured.to_string(), &["1", "2"])]});
                let response = http::Response::builder().status(status);
                Ok::<_, Infallible>(response.body(Body::from(body.to_string())).unwrap())
            }
        });
        let api = metrics_api(&Client::new(service, "default"), &Budget::unlimited());
        Self { api, began, sent }
    }

    /// Reads CPU for an autoscaler with an interval of five minutes. Both arguments are in seconds.
    async fn read(&self, max_sample_age: i64, timeout: u64) -> Reading {
        let (name, container) = ("cpu".to_owned(), None);
        let metric = ApiMetric::Resource(Resource { name, container });
        let scope = Scope {
            namespace: "shop",
            selector: Some("app=web"),
            combined_selector: Some(""),
            pods: &[pod("a", ["1", "1"], "")],
        };
        let when = When {
            now: now(self.began),
            interval: Duration::from_mins(5),
            deadline: Instant::now() + Duration::from_secs(timeout),
        };
        let max_sample_age = SignedDuration::from_secs(max_sample_age);
        self.api.read(&metric, scope, max_sample_age, when).await.0
    }

    fn sent(&self) -> Vec<String> {
        self.sent.lock().unwrap().clone()
    }
}

fn metrics_api(client: &Client, budget: &Arc<Budget>) -> MetricsApi {
    let args = Args::from_flags(["operator"]).unwrap();
    MetricsApi::new(client, &ScriptedServer::clock_and_guard().1, budget, &args)
}

fn now(began: Instant) -> Timestamp {
    NOW.parse::<Timestamp>().unwrap() + began.elapsed()
}

#[rstest]
#[case::shared(13, 180, fresh("3"), 1)]
#[case::shared_for_at_most_15_seconds(16, 180, fresh("3"), 2)]
#[case::not_shared_longer_for_a_long_interval(200, 180, fresh("3"), 2)]
#[case::not_shared_if_the_sample_expired_in_the_cache(12, 30, fresh("3"), 2)]
#[case::shared_if_the_sample_was_already_stale(2, 10, stale(22, 10), 1)]
#[tokio::test(start_paused = true)]
async fn r26_cached_response_is_not_reused_if_its_samples_became_stale_in_the_cache(
    #[case] later: u64,
    #[case] max_sample_age: i64,
    #[case] expected: Reading,
    #[case] requests: usize,
) {
    let reader = Reader::new(|_| (1, 200));
    assert_eq!(reader.read(180, 10).await, fresh("3"));
    tokio::time::advance(Duration::from_secs(later)).await;
    assert_eq!(reader.read(max_sample_age, 10).await, expected);
    assert_eq!(reader.sent().len(), requests);
}

#[rstest]
#[case::slower_than_the_api_timeout(|_| (6, 200))]
#[case::only_the_namespace_request_is_slow(|selected| (if selected { 1 } else { 60 }, 200))]
#[tokio::test(start_paused = true)]
async fn r26_slow_metrics_api_is_usable_if_it_responds_before_the_query_deadline(
    #[case] respond: fn(bool) -> (u64, u16),
) {
    let reader = Reader::new(respond);
    assert_eq!(reader.read(180, 10).await, fresh("3"));
    assert_eq!(reader.began.elapsed().as_secs(), 6);
}

#[tokio::test(start_paused = true)]
async fn r26_hanging_request_ends_at_the_query_deadline_or_client_timeout() {
    let hang = async |timeout| {
        let reader = Reader::new(|_| (3_600, 200));
        let Reading::Failed(failure) = reader.read(180, timeout).await else {
            panic!("expected a failure");
        };
        assert_eq!((failure.class, failure.status), (FailureClass::Timeout, None));
        (reader.began.elapsed().as_secs(), failure.detail)
    };
    assert_eq!(hang(10).await, (10, None));
    let (waited, detail) = hang(90).await;
    assert_eq!(waited, 60);
    insta::assert_snapshot!(detail.unwrap());
}

#[rstest]
#[case::success(|_| (0, 200), &["all"])]
#[case::uri_too_long(|selected| (0, if selected { 200 } else { 414 }), &["all", "labelSelector=app%3Dweb"])]
#[case::forbidden(|_| (0, 403), &["all"])]
#[case::unavailable(|_| (0, 503), &["all"])]
#[tokio::test(start_paused = true)]
async fn r26_request_is_retried_with_a_pod_selector_only_if_that_can_fix_the_error(
    #[case] respond: fn(bool) -> (u64, u16),
    #[case] sent: &[&str],
) {
    let reader = Reader::new(respond);
    reader.read(180, 10).await;
    assert_eq!(reader.sent(), sent);
}

#[tokio::test(start_paused = true)]
async fn r26_resource_metrics_are_read_from_v1_if_v1beta1_is_not_served() {
    let mut reader = Reader::new(|_| (0, 500));
    let service = service_fn(|request: http::Request<kube::client::Body>| async move {
        let (status, body) = match request.uri().path() {
            "/apis/metrics.k8s.io" => (200, json!({"kind": "APIGroup", "versions": [{"version": "v1"}]})),
            "/apis/metrics.k8s.io/v1/namespaces/shop/pods" => {
                (200, json!({"kind": "List", "items": [used("a", NOW, &["1", "2"])]}))
            }
            _ => (404, json!({"kind": "Status", "code": 404})),
        };
        let response = http::Response::builder().status(status);
        Ok::<_, Infallible>(response.body(Body::from(body.to_string())).unwrap())
    });
    reader.api = metrics_api(&Client::new(service, "default"), &Budget::unlimited());
    assert_eq!(reader.read(180, 10).await, fresh("3"));
}

#[tokio::test(start_paused = true)]
async fn r46_endless_response_is_dropped_at_its_limit_and_the_target_requests_only_its_own_pods() {
    const CHUNK: usize = 64 << 10;
    let (mut reader, budget) = (Reader::new(|_| (0, 500)), Budget::new(96 << 20));
    let most = Arc::new(AtomicUsize::new(0));
    let (observed, peak) = (budget.clone(), most.clone());
    let service = service_fn(move |request: http::Request<kube::client::Body>| {
        let (observed, peak) = (observed.clone(), peak.clone());
        let endless = futures::stream::repeat_with(move || {
            peak.fetch_max(observed.used(), Ordering::Relaxed);
            Ok::<_, Infallible>(vec![b' '; CHUNK])
        });
        let own = json!({"kind": "List", "items": [used("a", NOW, &["1", "2"])]}).to_string();
        let body = request
            .uri()
            .query()
            .map_or_else(|| Body::from_stream(endless), |_| own.into());
        std::future::ready(Ok::<_, Infallible>(http::Response::new(body)))
    });
    reader.api = metrics_api(&Client::new(service, "default"), &budget);
    assert_eq!(reader.read(180, 10).await, fresh("3"));
    assert_eq!(most.load(Ordering::Relaxed), 8 << 20);
    assert!((1..CHUNK).contains(&budget.used()), "only the small response is cached");
    drop(reader);
    assert_eq!(budget.used(), 0);
}
