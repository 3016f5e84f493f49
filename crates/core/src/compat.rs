//! Released items that nothing in the product uses any more. They stay so that other programs still compile.

#![deprecated(note = "these data checks mistake irregular data for lost data: use autoscaler_promql::checks")]

mod stand_back;

use std::collections::BTreeSet;

use jiff::SignedDuration;

use crate::probe::{LINGERS, ReplicasBefore, SERIES_OFFSETS};
use crate::{Evidence, FailureClass, PartialCause, Reading, Replicas};

/// The data checks of version 0.1.0. The parts that are still in use are in [`probe`](crate::probe).
pub mod coverage {
    pub use super::{Coverage, Expected, Fill, had_series_before_the_absence, judge};
    pub use crate::probe::{
        ReplicasBefore, down_as_it_began, had_series, had_series_before_the_range, is_fill_looked_at,
    };

    /// The correction for ended series of version 0.1.0.
    pub mod ended {
        pub use crate::compat::{Ends, may_just_have_ended};
        pub use crate::probe::{LINGERS, without_ended};
    }
}

/// Returns the offsets at which to look for earlier series. That check is needed before an empty result may count as
/// zero load (R4).
pub fn had_series_before_the_absence(look_back: SignedDuration) -> BTreeSet<SignedDuration> {
    SERIES_OFFSETS.into_iter().chain([look_back]).collect()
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
    fn is_short(self) -> bool {
        match self {
            Self::Samples { now, lately } => {
                now.saturating_add(1) < lately && now.saturating_mul(10) < lately.saturating_mul(9)
            }
            Self::NotAsked | Self::Unknown(_) => false,
        }
    }
}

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
