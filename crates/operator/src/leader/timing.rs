//! Derives all timeouts of leader election from the lease duration. Reads no clock.
//!
//! With a lease of 30 s and writes of at most 5 s:
//!
//! ```text
//! sent                  +10 s     +15 s     +20 s   +23 s                       +30 s
//!  |---------------------|---------|---------|-------|---------------------------|
//!  a renewal that        renew     deadline  again   the fence closes:           the earliest moment at which
//!  succeeds is sent                                  no write starts any more    another replica may take over
//! ```

use std::time::Duration;

use crate::clock::BootTime;

/// The number of renewals per lease duration. With three, one renewal may fail and the next is still in time.
const RENEWALS_PER_LEASE: u32 = 3;

/// The lease duration divided by this number is the timeout of one Lease request: 5 s for a 30 s lease.
const REQUESTS_PER_LEASE: u32 = 6;

/// The lease duration divided by this number is the delay between retries: 1 s for a 30 s lease.
const RETRIES_PER_LEASE: u32 = 30;

/// The lease duration divided by this number is the safety margin: 2 s for a 30 s lease. The margin covers a write that
/// the API server applies after the client has timed out, and a clock drift of 0.1% (30 ms).
const LATENESS_PER_LEASE: u32 = 15;

/// The error for a lease duration that is too short for the API timeout.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "a lease of {} s is too short for writes of up to {} s: set --lease-duration to at least {} s",
    .lease.as_secs(), .longest_write.as_secs_f32(), .shortest.as_secs()
)]
pub struct TimingError {
    lease: Duration,
    longest_write: Duration,
    shortest: Duration,
}

/// The lease duration and the longest write time, from which all election timeouts are derived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timing {
    seconds: i32,
    lease: Duration,
    longest_write: Duration,
}

impl Timing {
    /// Validates the durations. `lease` is rounded up, because a Lease stores whole seconds.
    ///
    /// The fence must stay open for at least half of the lease duration, or one late renewal would end the leadership
    /// term. That requires `write + lease/15 <= lease/2`, and therefore `lease >= write * 30/13`.
    pub(crate) fn new(lease: Duration, longest_write: Duration) -> Result<Self, TimingError> {
        let lease = whole_seconds(lease);
        let shortest = whole_seconds(longest_write * 30 / 13).max(Duration::from_secs(1));
        let seconds = i32::try_from(lease.as_secs()).ok().filter(|_| lease >= shortest);
        let seconds = seconds.ok_or(TimingError {
            lease,
            longest_write,
            shortest,
        })?;
        Ok(Self {
            seconds,
            lease,
            longest_write,
        })
    }

    /// Returns the lease duration. After a renewal, no other replica takes over for this long.
    pub(crate) fn lease(&self) -> Duration {
        self.lease
    }

    /// Returns the lease duration as the value of `leaseDurationSeconds`.
    pub(crate) fn lease_seconds(&self) -> i32 {
        self.seconds
    }

    /// Returns the time from sending a successful renewal until the next renewal is due.
    pub(crate) fn renew_after(&self) -> Duration {
        self.lease / RENEWALS_PER_LEASE
    }

    /// Returns the delay before a failed request is retried.
    pub(crate) fn retry_after(&self) -> Duration {
        self.lease / RETRIES_PER_LEASE
    }

    /// Returns the timeout for one Lease request. It is at most the time between the closing of the fence and the
    /// expiry of the Lease, so that no response is accepted after another replica could have taken over.
    pub(crate) fn request_deadline(&self) -> Duration {
        (self.lease / REQUESTS_PER_LEASE).min(self.margin())
    }

    /// Returns the last time at which a write may start. `sent` is the time at which the last successful renewal was
    /// sent.
    ///
    /// A standby must see the Lease unchanged for a whole lease duration, and cannot see the renewal before it was
    /// sent. So it takes over no earlier than `sent + lease`, and by then the last write has ended.
    pub(crate) fn fence_until(&self, sent: BootTime) -> BootTime {
        sent.plus(self.lease.saturating_sub(self.margin()))
    }

    fn margin(&self) -> Duration {
        self.longest_write + self.lease / LATENESS_PER_LEASE
    }

    /// Returns how long after the client's timeout the API server may still apply a write.
    #[cfg(test)]
    pub(crate) fn lateness(&self) -> Duration {
        self.lease / LATENESS_PER_LEASE
    }
}

fn whole_seconds(duration: Duration) -> Duration {
    let fraction = u64::from(duration.subsec_nanos() > 0);
    Duration::from_secs(duration.as_secs().saturating_add(fraction))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;
    use crate::clock::Clock;

    #[rstest]
    #[case::the_defaults(30.0, 5.0, 23.0)]
    #[case::a_fraction_is_rounded_up(29.2, 5.0, 23.0)]
    #[case::the_longest_write_that_fits(30.0, 13.0, 15.0)]
    #[case::short_leases_for_tests(3.0, 0.5, 2.3)]
    fn fence_closes_before_the_lease_expires(#[case] lease: f64, #[case] write: f64, #[case] open: f64) {
        let timing = Timing::new(Duration::from_secs_f64(lease), Duration::from_secs_f64(write)).unwrap();
        let sent = Clock::start().boot();
        assert_eq!(timing.fence_until(sent).since(sent), Duration::from_secs_f64(open));
    }

    #[test]
    fn lease_too_short_for_the_api_timeout_is_rejected() {
        let messages = [(30.0, 13.1, 31), (1.0, 0.5, 2)].map(|(lease, write, shortest)| {
            let error = Timing::new(Duration::from_secs_f64(lease), Duration::from_secs_f64(write)).unwrap_err();
            assert_eq!(error.shortest, Duration::from_secs(shortest));
            error.to_string()
        });
        insta::assert_snapshot!(messages.join("\n"));
    }

    #[test]
    fn fence_stays_open_long_enough_for_one_renewal_to_time_out() {
        for (lease, write) in [(30, 5_000), (30, 13_000), (3, 500), (3, 1_300), (2, 500)] {
            let timing = Timing::new(Duration::from_secs(lease), Duration::from_millis(write)).unwrap();
            let sent = Clock::start().boot();
            let first_failed = timing.renew_after() + timing.request_deadline();
            assert!(first_failed <= timing.fence_until(sent).since(sent), "{timing:?}");
        }
    }
}
