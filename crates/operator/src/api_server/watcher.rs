//! Lists and watches one resource kind. Wraps kube's watcher, and fixes three gaps in its error recovery:
//!
//! - If the start of a watch is rejected with 410, kube retries forever with the same `resourceVersion`. This watcher
//!   lists again.
//! - kube emits an `Init` event before each list attempt, which resets its back-off even if every list fails. Here the
//!   back-off grows until a list completes or a change arrives.
//! - kube emits nothing when a watch starts, so the recovery of a watch without changes would go unnoticed. This
//!   watcher detects the start.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use autoscaler_core::Backoff;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use kube::Api;
use kube::core::{ApiResource, DynamicObject};
use kube_runtime::watcher::{self, Config, Event, watcher};
use tokio::sync::watch;
use tokio::time::Instant;

use super::resources::dynamic;
use super::stalls::{WATCH_SECONDS, watch_client};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(800), Duration::from_secs(30));
/// The time without a failure after which the back-off is reset. A healthy watch may deliver no events at all.
const BACKOFF_RESET_AFTER: Duration = Duration::from_mins(2);
/// A watch counts as recovered once it has stayed open for this long. An HTTP 200 alone is not enough, because the API
/// server sends some errors as the first watch event.
const STEADY: Duration = Duration::from_secs(2);
/// The page size of list requests. It limits memory use, because each untyped object takes tens of kilobytes.
const PAGE_SIZE: u32 = 100;
/// The number of consecutive failed watch starts, with any error but 429, after which the watcher lists again.
const FAILED_STARTS_BEFORE_RELIST: u32 = 5;

/// A watcher of one resource kind that retries with back-off and lists again when necessary.
pub(crate) struct ResilientWatcher {
    api: Api<DynamicObject>,
    config: Config,
    stream: BoxStream<'static, watcher::Result<Event<DynamicObject>>>,
    /// The time at which the API server accepted the current watch. A later request or failure clears it.
    opened: watch::Sender<Option<Instant>>,
    /// The number of consecutive failures.
    failures: u32,
    /// How many of the consecutive failures were failures to start a watch.
    failed_starts: u32,
    failed_at: Instant,
    resume_at: Instant,
}

impl ResilientWatcher {
    /// Creates a watcher of `api`, which serves `resource`. The default timeout of its watches is [`WATCH_SECONDS`].
    pub(crate) fn new(resource: &ApiResource, api: Api<DynamicObject>, config: Config) -> Self {
        let opened = watch::Sender::new(None);
        let namespace = api.namespace().map(str::to_owned);
        let seconds = config.timeout.unwrap_or(WATCH_SECONDS);
        let client = watch_client(api.into_client(), seconds, opened.clone());
        let api = dynamic(&client, resource, namespace.as_deref());
        let now = Instant::now();
        let config = config.page_size(PAGE_SIZE).timeout(seconds);
        Self {
            stream: watcher(api.clone(), config.clone()).boxed(),
            api,
            config,
            opened,
            failures: 0,
            failed_starts: 0,
            failed_at: now,
            resume_at: now,
        }
    }

    /// Returns the next event. Returns `None` if the watch has recovered from a failure but has no event to deliver.
    /// After a failure, the next call retries with back-off. Cancel-safe.
    pub(crate) async fn next(&mut self) -> watcher::Result<Option<Event<DynamicObject>>> {
        loop {
            tokio::time::sleep_until(self.resume_at).await;
            let next = tokio::select! {
                biased;
                next = self.stream.try_next() => next,
                () = steady(self.opened.subscribe()), if self.failures > 0 => {
                    (self.failures, self.failed_starts) = (0, 0);
                    return Ok(None);
                }
            };
            match next {
                Ok(Some(event)) => {
                    // The start of a list does not show that the watch has recovered, because the list might still
                    // fail. If starting the watch was what failed, a completed list does not show recovery either.
                    let is_healthy = match event {
                        Event::Apply(_) | Event::Delete(_) => true,
                        Event::InitDone => self.failed_starts == 0,
                        Event::Init | Event::InitApply(_) => false,
                    };
                    if is_healthy {
                        (self.failures, self.failed_starts) = (0, 0);
                    }
                    return Ok(Some(event));
                }
                Ok(None) => self.restart(),
                Err(error) => {
                    self.record_failure(&error);
                    return Err(error);
                }
            }
        }
    }

    /// Returns whether no failure has occurred since the last recovery.
    pub(crate) fn is_healthy(&self) -> bool {
        self.failures == 0
    }

    fn record_failure(&mut self, error: &watcher::Error) {
        let now = Instant::now();
        if now.duration_since(self.failed_at) > BACKOFF_RESET_AFTER {
            (self.failures, self.failed_starts) = (0, 0);
        }
        self.failures = self.failures.saturating_add(1);
        self.failed_at = now;
        self.opened.send_replace(None);
        self.resume_at = now + backoff(self.failures, self.api.resource_url());
        if let watcher::Error::WatchStartFailed(cause) = error {
            // A list would only add to the load of an API server that throttles requests.
            if matches!(cause, kube::Error::Api(status) if status.code == 429) {
                return;
            }
            self.failed_starts += 1;
            let is_gone = matches!(cause, kube::Error::Api(status) if status.code == 410);
            if is_gone || self.failed_starts.is_multiple_of(FAILED_STARTS_BEFORE_RELIST) {
                self.restart();
            }
        }
    }

    fn restart(&mut self) {
        self.stream = watcher(self.api.clone(), self.config.clone()).boxed();
    }
}

/// Waits until one watch has been open for [`STEADY`].
async fn steady(mut opened: watch::Receiver<Option<Instant>>) {
    loop {
        let since = *opened.borrow_and_update();
        // The watcher holds the sender, so `changed` cannot fail.
        match since {
            Some(since) if tokio::time::timeout_at(since + STEADY, opened.changed()).await.is_err() => return,
            Some(_) => {}
            None => drop(opened.changed().await),
        }
    }
}

/// Returns the exponential back-off, reduced by up to 25% of jitter so that watches do not all retry at once.
fn backoff(failures: u32, url: &str) -> Duration {
    let mut hasher = DefaultHasher::new();
    (url, failures, std::process::id()).hash(&mut hasher);
    let permille = u32::try_from(hasher.finish() % 250).unwrap_or_default();
    BACKOFF.delay(failures) * (1_000 - permille) / 1_000
}

#[cfg(test)]
mod tests {
    use autoscaler_api::Autoscaler;
    use serde_json::json;

    use super::*;
    use crate::api_server::resources;
    use crate::api_server::scripted::{ScriptedServer, Watch};

    const PATH: &str = "/apis/metricautoscaler.dev/v1beta1/metricautoscalers";

    fn server() -> ScriptedServer {
        let server = ScriptedServer::default();
        let object = json!({
            "apiVersion": "metricautoscaler.dev/v1beta1", "kind": "MetricAutoscaler",
            "metadata": {"name": "web", "namespace": "default", "uid": "u-1", "resourceVersion": "7"},
        });
        server.serve_list(PATH, &[object]);
        server
    }

    /// Runs a watcher against the server for the given time.
    async fn follow(server: &ScriptedServer, time: Duration) {
        let mut watched = watcher_of(&server.client());
        let followed = async {
            loop {
                let _ = watched.next().await;
            }
        };
        let _: Result<(), _> = tokio::time::timeout(time, followed).await;
    }

    fn lists(server: &ScriptedServer) -> usize {
        server.request_count(&format!("get {PATH}"))
    }

    #[tokio::test(start_paused = true)]
    async fn watch_start_rejected_with_410_triggers_a_relist() {
        let server = server();
        server.set_watch(PATH, Watch::Refused(410));
        follow(&server, Duration::from_mins(1)).await;
        let lists = lists(&server);
        assert!((3..=12).contains(&lists), "{lists} lists in a minute");
    }

    #[tokio::test(start_paused = true)]
    async fn repeatedly_failing_watch_start_triggers_occasional_relists() {
        let server = server();
        server.set_watch(PATH, Watch::Refused(500));
        follow(&server, Duration::from_mins(5)).await;
        let (lists, watches) = (lists(&server), server.request_count(&format!("watch {PATH}")));
        assert!((2..=8).contains(&lists), "{lists} lists in five minutes");
        assert!((10..=40).contains(&watches), "{watches} watches in five minutes");
    }

    #[tokio::test(start_paused = true)]
    async fn r43_throttled_watch_is_retried_without_a_list() {
        let server = server();
        server.set_watch(PATH, Watch::Refused(429));
        follow(&server, Duration::from_mins(5)).await;
        assert_eq!(lists(&server), 1);
        assert!(server.request_count(&format!("watch {PATH}")) >= 10);
    }

    #[tokio::test(start_paused = true)]
    async fn failing_list_is_retried_with_growing_backoff() {
        for status in [403, 429, 500] {
            let server = server();
            server.refuse(PATH, status);
            follow(&server, Duration::from_mins(5)).await;
            let lists = lists(&server);
            assert!((10..=18).contains(&lists), "{status}: {lists} lists in five minutes");
        }
    }

    fn watcher_of(client: &kube::Client) -> ResilientWatcher {
        let api = resources::autoscalers(client, None);
        ResilientWatcher::new(&ApiResource::erase::<Autoscaler>(&()), api, Config::default())
    }

    /// Returns a watcher of a list with ten pages. The body of each page arrives `delay` after its headers.
    fn with_slow_pages(delay: Duration) -> ResilientWatcher {
        let mut pages = 0;
        let serve = tower::service_fn(move |_| {
            pages += 1;
            let next = if pages < 10 { "more" } else { "" };
            let page = json!({"metadata": {"resourceVersion": "7", "continue": next}, "items": []});
            let body = futures::stream::once(async move {
                tokio::time::sleep(delay).await;
                std::io::Result::Ok(page.to_string())
            });
            std::future::ready(http::Response::builder().body(axum::body::Body::from_stream(body)))
        });
        watcher_of(&kube::Client::new(serve, "default"))
    }

    #[tokio::test(start_paused = true)]
    async fn r43_list_with_a_stalled_page_starts_again_within_a_minute() {
        let (mut watched, began) = (with_slow_pages(Duration::from_hours(1)), Instant::now());
        assert!(matches!(watched.next().await, Ok(Some(Event::Init))));
        assert!(matches!(
            watched.next().await,
            Err(watcher::Error::InitialListFailed(_))
        ));
        assert!(matches!(watched.next().await, Ok(Some(Event::Init))));
        assert!(began.elapsed() < Duration::from_mins(1));
    }

    #[tokio::test(start_paused = true)]
    async fn r43_list_of_slow_pages_may_take_minutes() {
        let (mut watched, began) = (with_slow_pages(Duration::from_secs(40)), Instant::now());
        assert!(matches!(watched.next().await, Ok(Some(Event::Init))));
        assert!(matches!(watched.next().await, Ok(Some(Event::InitDone))));
        assert_eq!(began.elapsed().as_secs(), 400);
    }

    #[tokio::test(start_paused = true)]
    async fn r43_silent_watch_resumes_within_a_minute_without_a_list() {
        let server = server();
        follow(&server, Duration::from_mins(1)).await;
        assert_eq!((lists(&server), server.request_count(&format!("watch {PATH}"))), (1, 2));
    }

    #[tokio::test(start_paused = true)]
    async fn healthy_watch_lists_only_once() {
        let server = server();
        follow(&server, Duration::from_mins(4)).await;
        assert_eq!(lists(&server), 1);
    }
}
