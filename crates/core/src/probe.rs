//! The parts of the data checks that need no PromQL: the times at which a probe looks at a query's series, and the
//! correction for series that have ended (R2, R2a). `autoscaler_promql::checks` has the checks themselves.

use std::collections::BTreeSet;

use jiff::SignedDuration;

use crate::{Evidence, Quantity, Reading, Replicas};

/// The time for which Prometheus still returns the last sample of an ended series (`--query.lookback-delta`).
///
/// Prometheus writes no staleness marker for samples with their own timestamps (cAdvisor's), or in the first two scrape
/// intervals after a pod is gone. So a sum over pods that were just replaced shows twice the load.
pub const LINGERS: SignedDuration = SignedDuration::from_mins(5);

/// The longest range for which a probe compares the sample count with earlier counts. Longer ranges are skipped,
/// because the comparison reads two more ranges of every series.
const LONGEST_FILL: SignedDuration = SignedDuration::from_hours(1);

/// The offsets at which a probe checks whether a scrape target that is now down had series.
///
/// The offsets reach back for hours, so that an outage longer than the lookback still counts as data loss. The probe
/// finds a scrape target only if its series existed for about as long as the outage has lasted.
const SERIES_OFFSETS: [SignedDuration; 10] = [
    SignedDuration::from_mins(1),
    SignedDuration::from_mins(2),
    SignedDuration::from_mins(5),
    SignedDuration::from_mins(10),
    SignedDuration::from_mins(15),
    SignedDuration::from_mins(20),
    SignedDuration::from_mins(40),
    SignedDuration::from_mins(80),
    SignedDuration::from_mins(160),
    SignedDuration::from_hours(6),
];

/// Returns the offsets at which to check whether a scrape target that is now down had the query's series.
///
/// No offset is shorter than the lookback, because the query still sees newer series.
pub fn had_series(look_back: SignedDuration) -> BTreeSet<SignedDuration> {
    let longer = SERIES_OFFSETS.map(|ago| ago.max(look_back));
    longer.into_iter().chain([look_back]).collect()
}

/// Returns the offsets at which to look for series that existed before the range, but were interrupted by a failed
/// scrape when the range began.
///
/// The check ignores series that come and go without a failed scrape, such as those of a queue that is sometimes empty.
/// They would otherwise block every scale-down.
pub fn had_series_before_the_range(range: SignedDuration) -> BTreeSet<SignedDuration> {
    SERIES_OFFSETS.into_iter().filter(|ago| *ago > range).collect()
}

/// Returns the two offsets at which to check `up`. If a scrape target was down at both, the first tenth of the range
/// has no samples from it.
///
/// A gap in the middle of the range does not matter, because `rate()` bridges it.
pub fn down_as_it_began(range: SignedDuration) -> [SignedDuration; 2] {
    [range, range - range / 10]
}

/// Returns whether the range is short enough for a probe to compare its sample count with earlier counts.
pub fn is_fill_looked_at(range: SignedDuration) -> bool {
    range <= LONGEST_FILL
}

/// The target's highest recent replica counts. They show whether a scale-down explains missing data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplicasBefore {
    /// The highest replica count among the times that the query's lookback still covers. If the count is lower now,
    /// fewer series are expected.
    pub with_series: Replicas,
    /// The highest replica count of the recent period in which removed pods may still be scraped. If the count is lower
    /// now, some scrape targets are expected to be down.
    pub with_targets: Replicas,
}

/// Adds `living` to the reading: the query's result without ended series, or with its selectors read at the same time.
///
/// If series may have just ended, `earlier` is the result that `living` had before they ended. `earlier` limits a
/// scale-up until the next probes show which series have ended.
#[must_use]
pub fn without_ended(reading: Reading, living: Quantity, earlier: Option<Quantity>) -> Reading {
    match reading {
        Reading::Fresh { value, .. } => {
            let living = match earlier {
                Some(earlier) if living <= value => living.min(earlier),
                _ => living,
            };
            let evidence = if living == value {
                Evidence::Probed
            } else {
                Evidence::Lingering { living }
            };
            Reading::Fresh { value, evidence }
        }
        // A Partial reading can only cause a scale-up, so the smallest value is the cautious choice.
        Reading::Partial { value, warning } => {
            let least = earlier.into_iter().fold(value.min(living), Quantity::min);
            Reading::Partial { value: least, warning }
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: SignedDuration = SignedDuration::from_mins(1);

    fn minutes(times: &[i64]) -> BTreeSet<SignedDuration> {
        times.iter().copied().map(SignedDuration::from_mins).collect()
    }

    #[test]
    fn r2_probe_looks_back_six_hours_for_series_of_scrape_targets_that_are_down() {
        assert_eq!(had_series(MINUTE), minutes(&[1, 2, 5, 10, 15, 20, 40, 80, 160, 360]));
        // No offset is shorter than the lookback, because the query still sees a series for that long after it ends.
        assert_eq!(
            had_series(SignedDuration::from_mins(30)),
            minutes(&[30, 40, 80, 160, 360])
        );
        assert_eq!(had_series(SignedDuration::from_hours(24)), minutes(&[1_440]));
    }

    #[test]
    fn r2_probe_looks_for_a_scrape_outage_in_the_first_tenth_of_the_range() {
        assert_eq!(down_as_it_began(MINUTE * 20), [MINUTE * 20, MINUTE * 18]);
        assert_eq!(had_series_before_the_range(MINUTE * 20), minutes(&[40, 80, 160, 360]));
    }

    #[test]
    fn r2_sample_count_is_not_checked_for_very_long_ranges() {
        assert!(is_fill_looked_at(LONGEST_FILL));
        assert!(!is_fill_looked_at(LONGEST_FILL + SignedDuration::from_secs(1)));
    }
}
