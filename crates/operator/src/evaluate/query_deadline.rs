//! How long an evaluation waits for answers.

use std::time::Duration;

use autoscaler_core::{Failure, FailureClass, Reading, explain};
use jiff::SignedDuration;
use tokio::time::Instant;

use crate::context::Context;

/// Less than the interval, so that evaluations never pile up.
#[derive(Debug, Clone, Copy)]
pub(super) struct QueryDeadline {
    length: Duration,
    /// When it ends.
    pub deadline: Instant,
}

impl QueryDeadline {
    /// For all questions that are asked from now on.
    pub(super) fn begin(context: &Context, interval: Duration) -> Self {
        let length = context.settings.query_timeout.min(interval.mul_f64(0.8));
        Self {
            length,
            deadline: Instant::now() + length,
        }
    }

    /// The same reading; one that did not come in time says how long was waited.
    pub(super) fn explain(self, reading: Reading) -> Reading {
        match reading {
            Reading::Failed(failure) => Reading::Failed(self.with_length(failure)),
            other => other,
        }
    }

    /// Adds to a timeout how long the operator waited. With an HTTP status the source gave up, and with a detail
    /// another deadline ended the wait.
    pub(super) fn with_length(self, failure: Failure) -> Failure {
        if failure.class != FailureClass::Timeout || failure.status.is_some() || failure.detail.is_some() {
            return failure;
        }
        let waited = SignedDuration::try_from(self.length).unwrap_or(SignedDuration::MAX);
        failure.because(format!("no answer within {}", explain::span(waited)))
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(Failure::of(FailureClass::Timeout), "cannot be read: no answer within 2.5 s")]
    #[case(Failure::of(FailureClass::Timeout).with_status(503), "cannot be read: no answer in time (HTTP 503)")]
    #[case(Failure::of(FailureClass::Timeout).because("no answer within 1 s"), "cannot be read: no answer within 1 s")]
    #[case(
        Failure::of(FailureClass::Unreachable),
        "cannot be read: the source cannot be reached"
    )]
    fn what_was_waited_for_in_vain_says_for_how_long(#[case] failure: Failure, #[case] said: &str) {
        let patience = QueryDeadline {
            length: Duration::from_millis(2500),
            deadline: Instant::now(),
        };
        let reading = patience.explain(Reading::Failed(failure));
        assert_eq!(explain::reading(&reading), said);
    }
}
