//! The deadline for the queries of one evaluation.

use std::time::Duration;

use autoscaler_core::{Failure, FailureClass, Reading, explain};
use jiff::SignedDuration;
use tokio::time::Instant;

use crate::context::Context;

/// A deadline shorter than the evaluation interval, so that evaluations never overlap.
#[derive(Debug, Clone, Copy)]
pub(super) struct QueryDeadline {
    length: Duration,
    /// The time at which pending queries time out.
    pub deadline: Instant,
}

impl QueryDeadline {
    /// Starts a deadline that all queries of one step share.
    pub(super) fn begin(context: &Context, interval: Duration) -> Self {
        let length = context.settings.query_timeout.min(interval.mul_f64(0.8));
        Self {
            length,
            deadline: Instant::now() + length,
        }
    }

    /// Adds the length of the timeout to the message of a reading that timed out. Returns other readings unchanged.
    pub(super) fn explain(self, reading: Reading) -> Reading {
        match reading {
            Reading::Failed(failure) => Reading::Failed(self.with_length(failure)),
            other => other,
        }
    }

    /// Adds the length of the timeout to the message of a timeout failure. Skips a failure that has an HTTP status,
    /// because the source itself timed out. Also skips one that already has a detail message, because another deadline
    /// ended the wait.
    pub(super) fn with_length(self, failure: Failure) -> Failure {
        if failure.class != FailureClass::Timeout || failure.status.is_some() || failure.detail.is_some() {
            return failure;
        }
        let waited = SignedDuration::try_from(self.length).unwrap_or(SignedDuration::MAX);
        failure.because(format!("no response within {}", explain::span(waited)))
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(Failure::of(FailureClass::Timeout), true)]
    #[case(Failure::of(FailureClass::Timeout).with_status(503), false)]
    #[case(Failure::of(FailureClass::Timeout).because("another deadline"), false)]
    #[case(Failure::of(FailureClass::Unreachable), false)]
    fn timeout_message_states_the_time_waited_only_if_the_query_deadline_expired(
        #[case] failure: Failure,
        #[case] has_length: bool,
    ) {
        let timeout = QueryDeadline {
            length: Duration::from_millis(2500),
            deadline: Instant::now(),
        };
        let failed = Reading::Failed(failure);
        let reading = timeout.explain(failed.clone());
        assert_eq!(explain::reading(&reading).ends_with(" 2.5 s"), has_length);
        assert_eq!(reading == failed, !has_length);
    }
}
