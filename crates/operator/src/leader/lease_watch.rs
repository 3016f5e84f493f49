//! Watches the Lease, and restarts with a new list after every failure.
//!
//! If the API server rejects the start of a watch with 410, kube's own recovery retries forever with the same
//! `resourceVersion`. Listing one object again costs only one request.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use k8s_openapi::api::coordination::v1::Lease;
use kube::Api;
use kube_runtime::watcher::{self, Config, Event, watcher};
use tokio::sync::watch;
use tokio::time::Instant;

use super::backoff;
use crate::api_server::stalls::{WATCH_SECONDS, watch_client};
use crate::health::{Check, Checks};

/// A watch of the Lease, with a readiness check that fails while the watch is down.
pub(super) struct LeaseWatch {
    api: Api<Lease>,
    name: String,
    retry_after: Duration,
    stream: Option<BoxStream<'static, watcher::Result<Option<Lease>>>>,
    failures: u32,
    resume_at: Instant,
    is_up: Arc<AtomicBool>,
    _ready: Check,
}

impl LeaseWatch {
    pub(super) fn new(api: Api<Lease>, name: String, retry_after: Duration, ready: &Checks) -> Self {
        let is_up = Arc::new(AtomicBool::new(false));
        let up = Arc::clone(&is_up);
        let ready = ready.add("lease", move || {
            let is_up = up.load(Ordering::Relaxed);
            is_up
                .then_some(())
                .ok_or_else(|| "the Lease cannot be watched".to_owned())
        });
        Self {
            api,
            name,
            retry_after,
            stream: None,
            failures: 0,
            resume_at: Instant::now(),
            is_up,
            _ready: ready,
        }
    }

    /// Returns the Lease after its next change, or its current state when the watch starts. Returns `None` if the Lease
    /// does not exist. Cancel-safe.
    pub(super) async fn next(&mut self) -> Option<Lease> {
        loop {
            tokio::time::sleep_until(self.resume_at).await;
            let stream = self.stream.get_or_insert_with(|| states(&self.api, &self.name));
            match stream.next().await {
                Some(Ok(lease)) => {
                    self.is_up.store(true, Ordering::Relaxed);
                    self.failures = 0;
                    return lease;
                }
                Some(Err(error)) => {
                    tracing::warn!(error = &error as &dyn std::error::Error, "failed to watch the Lease");
                    self.is_up.store(false, Ordering::Relaxed);
                    self.failures = self.failures.saturating_add(1);
                    self.resume_at = Instant::now() + backoff(self.retry_after, self.failures, &self.name);
                    self.stream = None;
                }
                None => self.stream = None,
            }
        }
    }

    /// Restarts the watch. Called when the watch has missed a change.
    pub(super) fn restart(&mut self) {
        self.stream = None;
    }
}

/// Watches the Lease like kube's `watch_object`, whose timeout cannot be set (R43).
fn states(api: &Api<Lease>, name: &str) -> BoxStream<'static, watcher::Result<Option<Lease>>> {
    let client = watch_client(api.clone().into_client(), WATCH_SECONDS, watch::Sender::new(None));
    let api = Api::<Lease>::namespaced(client, api.namespace().unwrap_or_default());
    let config = Config::default().fields(&format!("metadata.name={name}"));
    let mut exists = false;
    let state = move |event| {
        std::future::ready(Ok(match event {
            Event::Init => {
                exists = false;
                None
            }
            Event::InitApply(lease) | Event::Apply(lease) => {
                exists = true;
                Some(Some(lease))
            }
            Event::InitDone if exists => None,
            Event::InitDone | Event::Delete(_) => Some(None),
        }))
    };
    watcher(api, config.timeout(WATCH_SECONDS))
        .try_filter_map(state)
        .boxed()
}
