//! Limits the rate of requests that only an unhealthy autoscaler sends (R36). All autoscalers share one budget, so
//! that these requests do not grow with the number of autoscalers.

use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

/// The time between two requests.
const PERIOD: Duration = Duration::from_secs(1);

/// A budget of one request per second. It holds the earliest time of the next request.
#[derive(Debug)]
pub(crate) struct Budget(Mutex<Instant>);

impl Default for Budget {
    fn default() -> Self {
        Self(Mutex::new(Instant::now()))
    }
}

impl Budget {
    /// Waits until a request may be sent. Callers are served in order of arrival, and a cancelled wait costs nothing.
    pub(crate) async fn spend(&self) {
        let mut next = self.0.lock().await;
        sleep_until(*next).await;
        *next = Instant::now() + PERIOD;
    }

    /// Returns whether a request may be sent now, and counts it if so.
    pub(crate) fn try_spend(&self) -> bool {
        let now = Instant::now();
        let next = self.0.try_lock().ok().filter(|next| **next <= now);
        next.map(|mut next| *next = now + PERIOD).is_some()
    }
}
