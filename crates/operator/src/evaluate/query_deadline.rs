//! The deadline for the queries of one evaluation.

use std::time::Duration;

use autoscaler_core::{Cause, Failure, FailureClass, Reading, explain};
use jiff::SignedDuration;
use tokio::time::Instant;

use crate::context::Context;

/// A shorter interval does not shorten the deadline, because a source's response time does not depend on it.
const DEFAULT_MIN_INTERVAL: Duration = Duration::from_secs(5);

/// The deadline of a step's queries. With the default `--min-interval`, it is shorter than the interval.
#[derive(Debug, Clone, Copy)]
pub(crate) struct QueryDeadline {
    length: Duration,
    query_timeout: Duration,
    /// The time at which pending queries time out.
    pub deadline: Instant,
}

impl QueryDeadline {
    /// Starts a deadline that all queries of one step share.
    pub(crate) fn begin(context: &Context, interval: Duration) -> Self {
        Self::from_share(context.settings.query_timeout, interval, 0.8)
    }

    /// Starts a deadline with half the usual share of the interval.
    pub(crate) fn begin_short(context: &Context, interval: Duration) -> Self {
        Self::from_share(context.settings.query_timeout, interval, 0.4)
    }

    fn from_share(query_timeout: Duration, interval: Duration, share: f64) -> Self {
        let length = query_timeout.min(interval.max(DEFAULT_MIN_INTERVAL).mul_f64(share));
        Self {
            length,
            query_timeout,
            deadline: Instant::now() + length,
        }
    }

    /// Adds the length of the timeout to the message of a reading that timed out. Returns other readings unchanged.
    pub(crate) fn explain(self, reading: Reading) -> Reading {
        match reading {
            Reading::Failed(failure) if is_deadline(&failure) => {
                Reading::Failed(failure.because(format!("no response within {}", span(self.length))))
            }
            other => other,
        }
    }

    /// Adds the limit and its remedy to the cause of each probe that timed out. Probes follow one another, so they can
    /// reach the limit although the query does not.
    pub(crate) fn explain_probes(self, causes: &mut [Cause]) {
        for cause in causes {
            if let Cause::ProbeFailed(failure) | Cause::CorrectionFailed(failure) = cause
                && is_deadline(failure)
            {
                let limit = if self.length == self.query_timeout {
                    "the operator's --query-timeout"
                } else {
                    "80 % of the interval"
                };
                // Both limit the time, so raising only one of them gains little.
                *failure = failure.clone().because(format!(
                    "it timed out after {}, which is {limit}; raise both --query-timeout and intervalSeconds",
                    span(self.length)
                ));
            }
        }
    }
}

/// Returns whether this deadline caused a failure. With an HTTP status, the source itself timed out. With a detail
/// message, another deadline ended the wait.
fn is_deadline(failure: &Failure) -> bool {
    failure.class == FailureClass::Timeout && failure.status.is_none() && failure.detail.is_none()
}

fn span(length: Duration) -> String {
    explain::span(SignedDuration::try_from(length).unwrap_or(SignedDuration::MAX))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::default_flags(10, 15, 10)]
    #[case::share_of_the_interval(10, 10, 8)]
    #[case::default_min_interval(10, 5, 4)]
    #[case::shorter_interval(10, 1, 4)]
    #[case::shorter_query_timeout(2, 1, 2)]
    fn interval_shortens_the_query_timeout_to_no_less_than_four_seconds(
        #[case] query_timeout: u64,
        #[case] interval: u64,
        #[case] expected: u64,
    ) {
        let deadline =
            QueryDeadline::from_share(Duration::from_secs(query_timeout), Duration::from_secs(interval), 0.8);
        assert_eq!(deadline.length, Duration::from_secs(expected));
    }

    #[rstest]
    #[case(Failure::of(FailureClass::Timeout), true)]
    #[case(Failure::of(FailureClass::Timeout).with_status(503), false)]
    #[case(Failure::of(FailureClass::Timeout).because("another deadline"), false)]
    #[case(Failure::of(FailureClass::Unreachable), false)]
    fn timeout_message_states_the_time_waited_only_if_the_query_deadline_expired(
        #[case] failure: Failure,
        #[case] has_length: bool,
    ) {
        let timeout = QueryDeadline::from_share(Duration::from_millis(2500), Duration::from_secs(15), 0.8);
        let failed = Reading::Failed(failure);
        let reading = timeout.explain(failed.clone());
        assert_eq!(explain::reading(&reading).ends_with(" 2.5 s"), has_length);
        assert_eq!(reading == failed, !has_length);
    }
}
