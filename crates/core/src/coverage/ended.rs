//! Corrects for series that have ended but still count in a query's result (R2a).
//!
//! An instant selector finds a sample for five minutes, unless a staleness marker follows. Prometheus writes no marker
//! for samples with their own timestamps (cAdvisor's), or in the first two scrape intervals after a pod is gone. So a
//! sum over pods that were just replaced shows twice the load.

use jiff::SignedDuration;

use super::{Coverage, Expected};
use crate::{Evidence, Quantity, Reading};

/// The time for which Prometheus still returns the last sample of an ended series (`--query.lookback-delta`).
pub const LINGERS: SignedDuration = SignedDuration::from_mins(5);

/// The minimum number of samples within [`LINGERS`] that is needed to estimate the scrape interval.
const FEWEST_SAMPLES: i32 = 3;

/// Probe data that shows whether any series of a selector has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    /// The longest time for which any of the series has had no sample.
    pub oldest: Option<SignedDuration>,
    /// The highest number of samples that one series has within [`LINGERS`].
    pub samples: u64,
    /// The number of series that had a sample within the query's lookback.
    pub within: u64,
}

impl Ends {
    /// Returns the time without samples after which a series counts as ended, or `None` if samples are too rare.
    ///
    /// The time is just under two scrape intervals, so one failed scrape does not end a series.
    pub fn silence(&self) -> Option<SignedDuration> {
        let samples = i32::try_from(self.samples).unwrap_or(i32::MAX / 10);
        (samples >= FEWEST_SAMPLES).then(|| LINGERS * 19 / (10 * samples))
    }

    /// Returns whether the query's result includes a series that has ended.
    pub fn any(&self, coverage: &Coverage) -> bool {
        let is_silent = |silence| self.oldest.is_some_and(|oldest| oldest > silence);
        self.silence().is_some_and(is_silent) || self.within > coverage.now
    }
}

/// Returns whether some series may have just ended but still look live. The sign is that there are more series than the
/// replica count explains.
pub fn may_just_have_ended(coverage: &Coverage, expected: &Expected, have_replicas_come: bool) -> bool {
    coverage.before > 0 && !have_replicas_come && coverage.now > expected.explained(coverage.before).max(1)
}

/// Adds `living` to the reading: the query's result without ended series, or with its selectors read at the same time.
///
/// If series may have just ended, `earlier` is the result that `living` had before they ended. `earlier` limits a
/// scale-up until the next probes show which series have ended.
#[must_use]
pub fn without_ended(reading: Reading, living: Quantity, earlier: Option<Quantity>) -> Reading {
    match reading {
        Reading::Fresh { value, .. } => {
            let earlier = earlier.filter(|_| living <= value);
            let living = earlier.into_iter().fold(living, Quantity::min);
            let evidence = if living == value {
                Evidence::Probed
            } else {
                Evidence::Lingering { living }
            };
            Reading::Fresh { value, evidence }
        }
        // A Partial reading can only cause a scale-up, so the smallest value is the cautious choice.
        Reading::Partial { value, cause } => {
            let least = earlier.into_iter().fold(value.min(living), Quantity::min);
            Reading::Partial { value: least, cause }
        }
        other => other,
    }
}
