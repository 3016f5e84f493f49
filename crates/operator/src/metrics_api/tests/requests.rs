//! The deadlines and the cache of requests, in virtual time. `tests/apiserver/hpa` sends them through a real API server.

use std::convert::Infallible;
use std::sync::Mutex;

use axum::body::Body;
use tower::service_fn;

use super::*;
use crate::api_server::scripted::ScriptedServer;

/// A reader of CPU, and the query string of each request that it has sent.
struct Reader {
    api: MetricsApi,
    began: Instant,
    sent: Arc<Mutex<Vec<String>>>,
}

impl Reader {
    /// `respond` gets whether a request has a selector. It returns the latency in seconds and the HTTP status. The sample
    /// in each response is 20 s old.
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
        let api = MetricsApi::new(Client::new(service, "default"), &ScriptedServer::clock_and_guard().1);
        Self { api, began, sent }
    }

    /// Reads CPU for an autoscaler with an interval of five minutes. Both arguments are seconds.
    async fn read(&self, max_sample_age: i64, timeout: u64) -> String {
        let (name, container) = ("cpu".to_owned(), None);
        let metric = ApiMetric::Resource(Resource { name, container });
        let scope = Scope {
            namespace: "shop",
            selector: Some("app=web"),
            pods: &[pod("a", ["1", "1"], "")],
        };
        let when = When {
            now: now(self.began),
            interval: Duration::from_mins(5),
            deadline: Instant::now() + Duration::from_secs(timeout),
        };
        let max_sample_age = SignedDuration::from_secs(max_sample_age);
        explain::reading(&self.api.read(&metric, scope, max_sample_age, when).await.0)
    }

    fn sent(&self) -> Vec<String> {
        self.sent.lock().unwrap().clone()
    }
}

fn now(began: Instant) -> Timestamp {
    NOW.parse::<Timestamp>().unwrap() + began.elapsed()
}

#[rstest]
#[case::shared(13, 180, "3", 1)]
#[case::at_most_for_15_seconds(16, 180, "3", 2)]
#[case::whatever_the_interval(200, 180, "3", 2)]
#[case::not_if_the_sample_expired_in_the_cache(12, 30, "3", 2)]
#[case::also_if_the_sample_arrived_too_old(
    2,
    10,
    "stale, its newest sample is 22 s old, more than the 10 s allowed",
    1
)]
#[tokio::test(start_paused = true)]
async fn r26_sharing_a_response_does_not_make_its_samples_stale(
    #[case] later: u64,
    #[case] max_sample_age: i64,
    #[case] expected: &str,
    #[case] requests: usize,
) {
    let reader = Reader::new(|_| (1, 200));
    assert_eq!(reader.read(180, 10).await, "3");
    tokio::time::advance(Duration::from_secs(later)).await;
    assert_eq!(reader.read(max_sample_age, 10).await, expected);
    assert_eq!(reader.sent().len(), requests);
}

#[rstest]
#[case::slower_than_the_api_timeout(|_| (6, 200), 10, "3", 6)]
#[case::only_the_namespace_is_slow(|selected| (if selected { 1 } else { 60 }, 200), 10, "3", 6)]
#[case::the_query_timeout(|_| (3_600, 200), 10, "cannot be read: no answer in time", 10)]
#[case::the_limit_of_the_client(|_| (3_600, 200), 90, "cannot be read: no answer within 30 s, the limit for a metrics API", 60)]
#[tokio::test(start_paused = true)]
async fn r26_a_request_has_the_deadline_of_a_query(
    #[case] respond: fn(bool) -> (u64, u16),
    #[case] timeout: u64,
    #[case] expected: &str,
    #[case] waited: u64,
) {
    let reader = Reader::new(respond);
    assert_eq!(reader.read(180, timeout).await, expected);
    assert_eq!(reader.began.elapsed().as_secs(), waited);
}

#[rstest]
#[case::success(|_| (0, 200), &["all"])]
#[case::uri_too_long(|selected| (0, if selected { 200 } else { 414 }), &["all", "labelSelector=app%3Dweb"])]
#[case::forbidden(|_| (0, 403), &["all"])]
#[case::unavailable(|_| (0, 503), &["all"])]
#[tokio::test(start_paused = true)]
async fn r26_the_selector_is_sent_only_if_it_can_help(#[case] respond: fn(bool) -> (u64, u16), #[case] sent: &[&str]) {
    let reader = Reader::new(respond);
    reader.read(180, 10).await;
    assert_eq!(reader.sent(), sent);
}
