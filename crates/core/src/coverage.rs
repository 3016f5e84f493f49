//! The data checks of version 0.1.0, kept for API compatibility.
//!
//! The operator uses `autoscaler_promql::checks` instead. Those checks still use this module's functions for offsets
//! and ranges, and [`ended::without_ended`].

pub mod ended;

use std::collections::BTreeSet;

use jiff::SignedDuration;

use crate::{Evidence, FailureClass, PartialCause, Reading, Replicas};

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

/// Returns the offsets at which to look for earlier series. That check is needed before an empty result may count as
/// zero load (R4).
pub fn had_series_before_the_absence(look_back: SignedDuration) -> BTreeSet<SignedDuration> {
    SERIES_OFFSETS.into_iter().chain([look_back]).collect()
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

/// The limits and replica counts that a [`Coverage`] is checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Expected {
    /// The maximum age of the newest sample (`maxSampleAgeSeconds`).
    pub max_sample_age: SignedDuration,
    /// The target's current replica count.
    pub replicas: Replicas,
    /// The target's recent replica counts.
    pub replicas_before: ReplicasBefore,
    /// The number of Ready pods, if each of them is expected to have a series.
    pub ready: Option<Replicas>,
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

impl ReplicasBefore {
    /// Creates a value with both counts set to `replicas`.
    pub const fn of(replicas: Replicas) -> Self {
        Self {
            with_series: replicas,
            with_targets: replicas,
        }
    }
}

/// The probe result for one selector of a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coverage {
    /// The age of the newest sample, or `None` if there is no series.
    pub age: Option<SignedDuration>,
    /// The current number of series.
    pub now: u64,
    /// The number of series one query lookback ago.
    pub before: u64,
    /// The number of series one lookback ago, using this selector's own lookback. The query's lookback is longer if
    /// another selector has a longer range.
    pub old: u64,
    /// The number of current series whose scrape target was down at the start of the range. A sum of their rates is too
    /// low until the range is full again.
    pub back: u64,
    /// The number of scrape targets that had matching series in the last hours and are now down (`up` is 0).
    pub down: u64,
    /// The number of the target's pods that have a series. 0 means that the selector does not match these pods.
    pub own_pods: u64,
    /// The range that the selector's samples must fill, or `None` for an instant selector.
    pub over: Option<SignedDuration>,
    /// The number of samples in the range, now and earlier.
    pub fill: Fill,
}

/// A measure of how completely the samples of a selector fill its range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fill {
    /// The samples were not counted, because the selector has no range or the range is too long.
    NotAsked,
    /// The sample counts of the series with the most samples.
    Samples {
        /// The number of samples in the range now.
        now: u64,
        /// The highest number of samples that the range held recently.
        lately: u64,
    },
    /// The query for the sample counts failed.
    Unknown(FailureClass),
}

/// Classifies a reading as Fresh, Stale, Partial or Missing from the probe results of its selectors.
///
/// A reading without a value is returned unchanged. A reading with a warning stays Partial, unless it is also Stale. A
/// value with no series behind it (`… or vector(0)`) is Missing, so it counts as zero only if `whenMissing` allows that
/// (R4).
#[deprecated(
    since = "0.2.0",
    note = "it mistakes irregular data for lost data; use autoscaler_promql::checks"
)]
pub fn judge(reading: Reading, coverages: &[Coverage], expected: &Expected) -> Reading {
    let (value, is_warned) = match reading {
        Reading::Fresh { value, evidence: _ } => (value, false),
        Reading::Partial {
            value,
            cause: PartialCause::Warning { evidence: _ },
        } => (value, true),
        other => return other,
    };
    let has_no_series = |coverage: &Coverage| coverage.now == 0 && coverage.before == 0;
    if !is_warned && coverages.iter().all(has_no_series) {
        return Reading::Missing { source_proven: false };
    }
    let limit = expected.max_sample_age;
    let oldest = coverages.iter().filter_map(|coverage| coverage.age).max();
    if let Some(age) = oldest.filter(|age| *age > limit) {
        return Reading::Stale { age, limit };
    }
    let probed = Reading::Fresh {
        value,
        evidence: Evidence::Probed,
    };
    if is_warned {
        return probed.warned();
    }
    match coverages.iter().find_map(|coverage| coverage.gap(expected)) {
        Some(cause) => Reading::Partial { value, cause },
        None => probed,
    }
}

impl Coverage {
    /// Returns the reason why the selector covers only part of the load, if there is one.
    fn gap(&self, expected: &Expected) -> Option<PartialCause> {
        let Self {
            age: _,
            now,
            before,
            old,
            back,
            down,
            own_pods,
            over,
            fill,
        } = *self;
        if now < expected.explained(before) {
            return Some(PartialCause::FewerSeries { now, before });
        }
        if down > expected.removed() {
            return Some(PartialCause::TargetsDown { down });
        }
        // Up to 10 % of the series may have a gap at the start of the range. An error of 10 % is within the default
        // tolerance.
        let lacks = back.saturating_mul(10) > now;
        if let Some(look_back) = over.filter(|_| now > 0 && (old == 0 || fill.is_short() || lacks)) {
            return Some(PartialCause::YoungSeries { look_back });
        }
        if let Fill::Unknown(class) = fill {
            return Some(PartialCause::UnknownFill { class });
        }
        let ready = expected.ready?;
        (own_pods > 0 && own_pods < u64::from(ready.get())).then_some(PartialCause::FewerPods {
            covered: own_pods,
            ready,
        })
    }
}

impl Expected {
    /// Returns how many scrape targets may be down because their replicas were removed.
    fn removed(&self) -> u64 {
        let before = self.replicas_before.with_targets;
        u64::from(before.get().saturating_sub(self.replicas.get()))
    }

    /// Returns the expected number of series: `before`, reduced in proportion to the replicas removed since then.
    ///
    /// This applies to every selector, because the target's own series may have no `pod` label. So for one lookback
    /// after a scale-down, losing the same share of other series (such as a queue's exporters) can go unnoticed. A
    /// longer stabilization window covers that time.
    fn explained(&self, before: u64) -> u64 {
        let now = u128::from(self.replicas.get());
        let then = u128::from(self.replicas_before.with_series.get());
        if now >= then {
            return before;
        }
        u64::try_from(u128::from(before) * now / then).unwrap_or(before)
    }
}

impl Fill {
    /// Returns whether the range lacks more than one sample and more than a tenth of its samples.
    ///
    /// Scrape timing alone can cost one sample. A tenth is the default tolerance, so an error of that size does not
    /// cause a scale-down by itself.
    ///
    /// For a series that began within the range, the table shows the lowest accepted result. It follows from the
    /// extrapolation of `rate()` (`extrapolatedRate` in Prometheus' `promql/functions.go`):
    ///
    /// | samples in a full range | 3 | 4 | 5 | 10 | 20 | 60 | 300 |
    /// |---|---|---|---|---|---|---|---|
    /// | fewest samples accepted | 2 | 3 | 4 | 9 | 18 | 54 | 270 |
    /// | lowest result | 50 % | 62 % | 70 % | 85 % | 87 % | 89 % | 90 % |
    ///
    /// With up to ten samples, the error lasts for one scrape interval, right after the reading was `YoungSeries`. The
    /// stabilization window still holds the current count from that time, so only a shorter window allows a scale-down.
    fn is_short(self) -> bool {
        match self {
            Self::Samples { now, lately } => {
                now.saturating_add(1) < lately && now.saturating_mul(10) < lately.saturating_mul(9)
            }
            Self::NotAsked | Self::Unknown(_) => false,
        }
    }
}

#[cfg(test)]
mod tests;
