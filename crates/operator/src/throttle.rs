//! Limits how many evaluations start at once for each metric source (R31).
//!
//! Thousands of evaluations can be due together: after a leader starts, and when they share a query. An evaluation that
//! waits here needs far less memory than a running one, and its timeouts have not started. [`crate::queueing`] explains
//! how this relates to the API server queue.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;

/// The number of evaluations per source that may hold a permit at the same time.
const PERMITS: usize = 512;

/// If no holder of a source's permits finishes for this time, they release their permits and continue without them, so
/// that hanging queries do not block other evaluations. While holders finish, the source is only busy. More evaluations
/// would then use memory, and time out while they wait for it.
const STALL: Duration = Duration::from_secs(1);

/// The limits on starting evaluations, one for each source.
#[derive(Debug, Default)]
pub(crate) struct Throttle(Mutex<HashMap<String, Arc<Limit>>>);

/// The permits of one source.
#[derive(Debug)]
struct Limit {
    permits: Arc<Semaphore>,
    /// The number of evaluations that finished while they held a permit.
    finished: AtomicU64,
}

/// A permit to start an evaluation. The default value holds no permit, and is used for work that is not throttled.
#[derive(Debug, Default)]
pub(crate) struct Permit(Option<(OwnedSemaphorePermit, Arc<Limit>)>);

impl Throttle {
    /// Waits for a permit for `source`. Permits are granted in order of arrival.
    pub(crate) async fn permit(&self, source: &str) -> Permit {
        let limit = self.limit(source);
        let permit = limit.permits.clone().acquire_owned().await;
        Permit(permit.ok().zip(Some(limit)))
    }

    fn limit(&self, source: &str) -> Arc<Limit> {
        let mut sources = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(limit) = sources.get(source) {
            return limit.clone();
        }
        sources.retain(|_, limit| Arc::strong_count(limit) > 1);
        let limit = Arc::new(Limit {
            permits: Arc::new(Semaphore::new(PERMITS)),
            finished: AtomicU64::new(0),
        });
        sources.insert(source.to_owned(), limit.clone());
        limit
    }
}

impl Limit {
    /// Returns when no holder of a permit has finished for [`STALL`].
    async fn stalled(&self) {
        loop {
            let before = self.finished.load(Ordering::Relaxed);
            sleep(STALL).await;
            if self.finished.load(Ordering::Relaxed) == before {
                return;
            }
        }
    }
}

impl Permit {
    /// Runs an evaluation, and releases the permit when the evaluation ends or the source stalls.
    ///
    /// A stall counts only after `listed` completes, which signals that the initial list of autoscalers has arrived.
    /// Until then, most evaluations cannot make progress.
    pub(crate) async fn hold<T>(
        self,
        mut evaluation: Pin<Box<impl Future<Output = T>>>,
        listed: impl Future<Output = ()>,
    ) -> T {
        if let Some((_permit, limit)) = self.0 {
            let stalled = async {
                listed.await;
                limit.stalled().await;
            };
            tokio::select! {
                biased;
                ended = &mut evaluation => {
                    limit.finished.fetch_add(1, Ordering::Relaxed);
                    return ended;
                }
                () = stalled => {}
            }
        }
        evaluation.await
    }
}

#[cfg(test)]
mod tests {
    use std::iter::repeat_n;

    use futures::future::join_all;
    use tokio::time::{Instant, sleep_until};

    use super::*;

    /// Runs one 10-second evaluation per entry of `sources`, and returns the second in which each started. The initial
    /// list of autoscalers arrives after `listed` seconds.
    async fn start_seconds(sources: impl Iterator<Item = &str>, listed: u64) -> Vec<u64> {
        let (throttle, start) = (Throttle::default(), Instant::now());
        let began = async |source| {
            let evaluation = async {
                let began = start.elapsed().as_secs();
                sleep(Duration::from_secs(10)).await;
                began
            };
            let listed = sleep_until(start + Duration::from_secs(listed));
            throttle.permit(source).await.hold(Box::pin(evaluation), listed).await
        };
        join_all(sources.map(began)).await
    }

    #[tokio::test(start_paused = true)]
    async fn r31_slow_source_delays_only_the_evaluations_that_query_it() {
        let mut seconds = start_seconds(repeat_n("slow", 2 * PERMITS + 1).chain(["other"]), 0).await;
        assert_eq!(seconds.pop(), Some(0));
        let count = |second| seconds.iter().filter(|began| **began == second).count();
        assert_eq!([0, 1, 2].map(count), [PERMITS, PERMITS, 1]);
    }

    #[tokio::test(start_paused = true)]
    async fn r31_evaluations_over_the_limit_wait_for_the_initial_list_of_autoscalers() {
        let seconds = start_seconds(repeat_n("any", PERMITS + 1), 7).await;
        assert_eq!(seconds[PERMITS - 1..], [0, 8]);
    }

    #[tokio::test(start_paused = true)]
    async fn r31_busy_source_keeps_the_limit_while_it_responds() {
        let (throttle, source) = (Throttle::default(), tokio::sync::Mutex::new(()));
        let (running, start) = (std::cell::Cell::new(0), Instant::now());
        let concurrent = async |_| {
            let evaluation = async {
                let at_start = running.replace(running.get() + 1) + 1;
                let _one_at_a_time = source.lock().await;
                sleep(Duration::from_millis(10)).await;
                running.set(running.get() - 1);
                at_start
            };
            throttle.permit("busy").await.hold(Box::pin(evaluation), async {}).await
        };
        let most = join_all((0..2_000).map(concurrent)).await.into_iter().max();
        assert_eq!(most, Some(PERMITS));
        assert_eq!(start.elapsed().as_secs(), 20, "the source was never idle");
    }

    #[tokio::test(start_paused = true)]
    async fn semaphores_of_unused_sources_are_removed() {
        let throttle = Throttle::default();
        let _held = throttle.permit("in use").await;
        for source in ["mistyped", "mistyped again"] {
            throttle.permit(source).await;
        }
        assert_eq!(throttle.0.lock().unwrap().len(), 2);
    }
}
