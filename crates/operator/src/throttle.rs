//! Limits how many evaluations start at once for each metric source (R31).
//!
//! Thousands of evaluations can be due together: after a leader starts, and when they share a query. An evaluation that
//! waits here needs far less memory than a running one, and its timeouts have not started. [`crate::queueing`] explains
//! how this relates to the API server queue.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;

/// The number of evaluations per source that may hold a permit at the same time.
const PERMITS: usize = 512;

/// A slow evaluation releases its permit after this time and continues without it, so that it does not block other
/// evaluations.
const LONGEST_HOLD: Duration = Duration::from_secs(1);

/// The semaphores that limit starting evaluations, one for each source.
#[derive(Debug, Default)]
pub(crate) struct Throttle(Mutex<HashMap<String, Arc<Semaphore>>>);

/// A permit to start an evaluation. The default value holds no permit, and is used for work that is not throttled.
#[derive(Debug, Default)]
pub(crate) struct Permit(Option<OwnedSemaphorePermit>);

impl Throttle {
    /// Waits for a permit for `source`. Permits are granted in order of arrival.
    pub(crate) async fn permit(&self, source: &str) -> Permit {
        Permit(self.permits(source).acquire_owned().await.ok())
    }

    fn permits(&self, source: &str) -> Arc<Semaphore> {
        let mut sources = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(permits) = sources.get(source) {
            return permits.clone();
        }
        sources.retain(|_, permits| Arc::strong_count(permits) > 1);
        let permits = Arc::new(Semaphore::new(PERMITS));
        sources.insert(source.to_owned(), permits.clone());
        permits
    }
}

impl Permit {
    /// Runs an evaluation, and releases the permit when the evaluation ends or after [`LONGEST_HOLD`].
    ///
    /// That time limit starts only when `listed` completes, which signals that the initial list of autoscalers has
    /// arrived. Until then, most evaluations cannot make progress.
    pub(crate) async fn hold<T>(
        self,
        mut evaluation: Pin<Box<impl Future<Output = T>>>,
        listed: impl Future<Output = ()>,
    ) -> T {
        let is_slow = async {
            listed.await;
            sleep(LONGEST_HOLD).await;
        };
        tokio::select! {
            biased;
            ended = &mut evaluation => return ended,
            () = is_slow => drop(self.0),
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
    async fn semaphores_of_unused_sources_are_removed() {
        let throttle = Throttle::default();
        let _held = throttle.permit("in use").await;
        for source in ["mistyped", "mistyped again"] {
            throttle.permit(source).await;
        }
        assert_eq!(throttle.0.lock().unwrap().len(), 2);
    }
}
