//! Limits the rate of requests that only an unhealthy autoscaler sends (R36). All autoscalers share one budget, so
//! that these requests do not grow with the number of autoscalers.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

/// A budget of one request per period.
#[derive(Debug)]
pub(crate) struct Budget {
    period: Duration,
    /// The earliest time of the next request.
    next: Mutex<Instant>,
}

impl Budget {
    pub(crate) fn one_every(period: Duration) -> Self {
        let next = Mutex::new(Instant::now());
        Self { period, next }
    }

    /// Waits until a request may be sent, and then for its place in the request queue. The period starts only then, so
    /// that requests do not pile up in a busy queue. Callers are served in order of arrival.
    pub(crate) async fn spend<F: Future>(&self, enqueue: impl FnOnce() -> F) -> F::Output {
        let mut next = self.next.lock().await;
        sleep_until(*next).await;
        // Boxed, because thousands of callers may be waiting.
        let admitted = Box::pin(enqueue()).await;
        *next = Instant::now() + self.period;
        admitted
    }

    /// Returns whether a request may be sent now, and counts it if so.
    pub(crate) fn try_spend(&self) -> bool {
        let now = Instant::now();
        let next = self.next.try_lock().ok().filter(|next| **next <= now);
        next.map(|mut next| *next = now + self.period).is_some()
    }
}

#[cfg(test)]
mod tests {
    use futures::future::join_all;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn r36_requests_keep_their_distance_after_a_busy_queue() {
        let (budget, start) = (Budget::one_every(Duration::from_secs(2)), Instant::now());
        let sent = async |()| {
            budget.spend(|| sleep_until(start + Duration::from_mins(1))).await;
            start.elapsed().as_secs()
        };
        assert_eq!(join_all([(); 3].map(sent)).await, [60, 62, 64]);
    }
}
