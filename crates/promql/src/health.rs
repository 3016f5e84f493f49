//! Tracks how long a source has been responding without a gap. A missing result counts as no load only if the source
//! has responded for the query's whole lookback (R4). After the source was down, a range must be complete (R2).

use std::sync::{Mutex, PoisonError};

use autoscaler_core::FailureClass;
use jiff::SignedDuration;
use tokio::time::Instant;

use crate::checks::DOWN_AFTER;

/// The availability record of one source.
#[derive(Debug, Default)]
pub(crate) struct Health(Mutex<Record>);

#[derive(Debug, Default)]
struct Record {
    /// The send time of the first request that got a response after the last gap.
    responding_since: Option<Instant>,
    /// The send time of the newest request that got a response.
    newest_success: Option<Instant>,
    /// The end of the last gap of at least [`DOWN_AFTER`].
    recovered: Option<Instant>,
}

impl Health {
    /// Records a response to a request that was sent at `sent_at`.
    pub(crate) fn responded(&self, sent_at: Instant) {
        let mut record = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let gap = record
            .newest_success
            .map(|newest| sent_at.saturating_duration_since(newest));
        if record.responding_since.is_none() && gap >= Some(DOWN_AFTER.unsigned_abs()) {
            record.recovered = Some(sent_at);
        }
        record.responding_since.get_or_insert(sent_at);
        record.newest_success = record.newest_success.max(Some(sent_at));
    }

    /// Records the failure of a request that was sent at `sent_at`.
    pub(crate) fn failed(&self, sent_at: Instant, class: FailureClass) {
        match class {
            // These failures are caused by the query, so the source itself is available.
            FailureClass::BadQuery
            | FailureClass::Execution
            | FailureClass::AnswerTooLarge
            | FailureClass::WrongResultType => self.responded(sent_at),
            FailureClass::Timeout => self.timed_out(sent_at),
            FailureClass::SourceNotConfigured
            | FailureClass::Unreachable
            | FailureClass::Unauthorized
            | FailureClass::Unavailable
            | FailureClass::HttpStatus
            | FailureClass::MalformedAnswer
            | FailureClass::UnknownMetricKind
            | FailureClass::PodsUnknown
            | FailureClass::Internal => self.gap(),
        }
    }

    /// Records that a request timed out or was cancelled. This counts as a gap, unless the source has responded to a
    /// later request, which shows that only this query was slow.
    pub(crate) fn timed_out(&self, sent_at: Instant) {
        let newest_success = self.0.lock().unwrap_or_else(PoisonError::into_inner).newest_success;
        if newest_success.is_none_or(|newest| newest <= sent_at) {
            self.gap();
        }
    }

    /// Returns whether the source has responded without a gap for the last `look_back`.
    pub(crate) fn has_responded_for(&self, look_back: SignedDuration, now: Instant) -> bool {
        let since = self.0.lock().unwrap_or_else(PoisonError::into_inner).responding_since;
        since.is_some_and(|since| look_back.unsigned_abs() <= now.saturating_duration_since(since))
    }

    /// Returns whether the source has recovered from a long gap within the last `look_back`.
    pub(crate) fn was_down_within(&self, look_back: SignedDuration, now: Instant) -> bool {
        let recovered = self.0.lock().unwrap_or_else(PoisonError::into_inner).recovered;
        recovered.is_some_and(|at| now.saturating_duration_since(at) < look_back.unsigned_abs())
    }

    fn gap(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).responding_since = None;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const MINUTE: SignedDuration = SignedDuration::from_mins(1);

    fn after(start: Instant, seconds: u64) -> Instant {
        start + Duration::from_secs(seconds)
    }

    #[test]
    fn r2_source_was_down_only_if_requests_failed_in_a_long_gap() {
        let was_down = |has_failed: bool, responds_at: u64, asked_at: u64| {
            let (health, start) = (Health::default(), Instant::now());
            health.responded(start);
            if has_failed {
                health.failed(after(start, 15), FailureClass::Timeout);
            }
            health.responded(after(start, responds_at));
            health.was_down_within(MINUTE, after(start, asked_at))
        };
        assert!(was_down(true, 45, 104));
        assert!(!was_down(true, 45, 105));
        assert!(!was_down(true, 30, 30));
        assert!(!was_down(false, 45, 45));
    }

    #[test]
    fn r4_source_must_respond_for_a_whole_lookback_before_it_is_trusted() {
        let (health, start) = (Health::default(), Instant::now());
        assert!(!health.has_responded_for(MINUTE, start));
        health.responded(start);
        health.responded(after(start, 30));
        assert!(!health.has_responded_for(MINUTE, after(start, 59)));
        assert!(health.has_responded_for(MINUTE, after(start, 60)));
    }

    #[test]
    fn r4_source_must_respond_for_another_whole_lookback_after_an_outage() {
        for class in [
            FailureClass::Unreachable,
            FailureClass::Unavailable,
            FailureClass::MalformedAnswer,
        ] {
            let (health, start) = (Health::default(), Instant::now());
            health.responded(start);
            health.failed(after(start, 70), class);
            health.responded(after(start, 80));
            assert!(!health.has_responded_for(MINUTE, after(start, 139)), "{class:?}");
            assert!(health.has_responded_for(MINUTE, after(start, 140)), "{class:?}");
        }
    }

    #[test]
    fn failure_caused_by_the_query_does_not_count_as_a_source_outage() {
        for class in [
            FailureClass::BadQuery,
            FailureClass::Execution,
            FailureClass::AnswerTooLarge,
        ] {
            let (health, start) = (Health::default(), Instant::now());
            health.responded(start);
            health.failed(after(start, 50), class);
            assert!(health.has_responded_for(MINUTE, after(start, 60)), "{class:?}");
        }
    }

    #[test]
    fn timeout_does_not_count_as_an_outage_if_a_later_request_succeeded() {
        let (health, start) = (Health::default(), Instant::now());
        health.responded(start);
        health.responded(after(start, 55));
        health.timed_out(after(start, 50));
        assert!(health.has_responded_for(MINUTE, after(start, 60)));
        health.timed_out(after(start, 58));
        assert!(!health.has_responded_for(MINUTE, after(start, 60)));
    }
}
