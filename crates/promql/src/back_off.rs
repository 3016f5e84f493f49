//! Honors `Retry-After` on a 429 or 503 response. Sending more requests would keep the source overloaded, and a
//! rate-limiting gateway may also count the requests that it rejects.
//!
//! A gateway may also throttle a single expensive query. So at first only the throttled query backs off. All queries
//! back off while several different ones are throttled.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use tokio::time::Instant;

/// The longest `Retry-After` that is honored. It is limited because an autoscaler cannot react to rising load while it
/// reads no metrics.
const MAX_BACK_OFF: Duration = Duration::from_mins(5);

/// When this many different queries are throttled, all queries to the source back off. A query counts once, even if
/// many autoscalers send it.
const SOURCE_WIDE_THRESHOLD: usize = 3;

/// The queries that a source has throttled with `Retry-After`, and when each may be sent again.
#[derive(Debug, Default)]
pub(crate) struct BackOff(Mutex<BTreeMap<String, Throttled>>);

#[derive(Debug, Clone, Copy)]
struct Throttled {
    status: u16,
    length: Duration,
    until: Instant,
}

/// Returns how long to back off after a response, or `None` unless its status is 429 or 503 and the delay is not zero.
pub(crate) fn length(status: u16, retry_after: Duration) -> Option<Duration> {
    (matches!(status, 429 | 503) && !retry_after.is_zero()).then(|| retry_after.min(MAX_BACK_OFF))
}

impl BackOff {
    /// Starts a back-off for a query, and returns the failure to report. Returns `None` if the response does not
    /// ask for a back-off.
    pub(crate) fn begin(&self, text: &str, status: u16, retry_after: Duration, now: Instant) -> Option<Failure> {
        let length = length(status, retry_after)?;
        let throttled = Throttled {
            status,
            length,
            until: now + length,
        };
        self.at(now).insert(text.to_owned(), throttled);
        Some(throttled.failure())
    }

    /// Returns the failure to report instead of sending the query, if the query must back off.
    pub(crate) fn failure(&self, text: &str, now: Instant) -> Option<Failure> {
        self.of(text, now).map(Throttled::failure)
    }

    /// Returns when the query's back-off ends, if it must back off.
    pub(crate) fn until(&self, text: &str, now: Instant) -> Option<Instant> {
        self.of(text, now).map(|throttled| throttled.until)
    }

    fn of(&self, text: &str, now: Instant) -> Option<Throttled> {
        let queries = self.at(now);
        if queries.contains_key(text) || queries.len() < SOURCE_WIDE_THRESHOLD {
            return queries.get(text).copied();
        }
        queries.values().max_by_key(|throttled| throttled.until).copied()
    }

    /// Removes the expired back-offs, and returns the queries that are still throttled.
    fn at(&self, now: Instant) -> MutexGuard<'_, BTreeMap<String, Throttled>> {
        let mut queries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        queries.retain(|_, throttled| now < throttled.until);
        queries
    }
}

impl Throttled {
    /// Returns the failure for this back-off. It names the total delay, not the time left, so that the status does not
    /// keep changing (R24).
    fn failure(self) -> Failure {
        let seconds = self.length.as_secs();
        Failure::of(FailureClass::Unavailable)
            .with_status(self.status)
            .because(format!(
                "the source is throttling requests: backing off for {seconds} s"
            ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_mins(1);

    /// Returns the failure that is reported for a back-off of this length.
    fn throttled(status: u16, seconds: u64) -> Failure {
        let (length, until) = (Duration::from_secs(seconds), Instant::now());
        Throttled { status, length, until }.failure()
    }

    #[test]
    fn failure_names_the_status_and_the_delay() {
        let failure = throttled(429, 60);
        assert_eq!((failure.class, failure.status), (FailureClass::Unavailable, Some(429)));
        insta::assert_snapshot!(failure.detail.unwrap());
    }

    #[test]
    fn throttled_query_backs_off_until_retry_after() {
        let (back_off, now) = (BackOff::default(), Instant::now());
        assert_eq!(back_off.failure("a", now), None);
        assert_eq!(back_off.begin("a", 429, MINUTE, now), Some(throttled(429, 60)));
        let last = now + MINUTE - Duration::from_millis(1);
        assert_eq!(back_off.failure("a", last), Some(throttled(429, 60)));
        assert_eq!(back_off.failure("a", now + MINUTE), None);
    }

    #[test]
    fn one_repeatedly_throttled_query_does_not_block_others() {
        let (back_off, now) = (BackOff::default(), Instant::now());
        for second in 0..600 {
            let now = now + Duration::from_secs(second);
            back_off.begin("expensive", 429, MINUTE, now);
            assert_eq!(back_off.failure("cheap", now), None);
        }
    }

    #[test]
    fn all_queries_back_off_while_three_are_throttled() {
        let (back_off, now) = (BackOff::default(), Instant::now());
        back_off.begin("a", 503, MINUTE, now);
        back_off.begin("b", 503, 2 * MINUTE, now);
        assert_eq!(back_off.failure("d", now), None);
        back_off.begin("c", 503, 3 * MINUTE, now);
        assert_eq!(back_off.failure("d", now), Some(throttled(503, 180)));
        assert_eq!(back_off.failure("a", now), Some(throttled(503, 60)));
        assert_eq!(back_off.failure("d", now + MINUTE), None);
        assert_eq!(back_off.failure("c", now + MINUTE), Some(throttled(503, 180)));
    }

    #[test]
    fn back_off_is_capped_at_five_minutes() {
        let (back_off, now) = (BackOff::default(), Instant::now());
        back_off.begin("a", 503, Duration::MAX, now);
        assert!(back_off.failure("a", now + MAX_BACK_OFF - MINUTE).is_some());
        assert_eq!(back_off.failure("a", now + MAX_BACK_OFF), None);
    }

    #[test]
    fn only_status_429_or_503_with_retry_after_starts_a_back_off() {
        let (back_off, now) = (BackOff::default(), Instant::now());
        for status in [200, 301, 400, 500, 502] {
            assert_eq!(back_off.begin("a", status, MINUTE, now), None);
        }
        assert_eq!(back_off.begin("a", 503, Duration::ZERO, now), None);
        assert_eq!(back_off.failure("a", now), None);
    }
}
