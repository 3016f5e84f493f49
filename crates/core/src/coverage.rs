//! The data checks of version 0.1.0, kept for its callers.
//!
//! The operator uses `autoscaler_promql::checks` instead, which shares the functions about times and ranges, and
//! [`ended::without_ended`].

pub mod ended;

use std::collections::BTreeSet;

use jiff::SignedDuration;

use crate::{Evidence, FailureClass, PartialCause, Reading, Replicas};

/// Beyond this range its past fill is not looked at: that reads two more ranges of every series.
const LONGEST_FILL: SignedDuration = SignedDuration::from_hours(1);

/// How far back a scrape target that is down now is looked for among those that had series: a loss that lasts longer than the
/// look-back must not become the new normal. It is found if it had its series for about as long as it has been down.
const HAD_SERIES: [SignedDuration; 10] = [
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

/// How long ago a scrape target that is down now may have had the series of a query; what is newer than the look-back shows by itself.
pub fn had_series(look_back: SignedDuration) -> BTreeSet<SignedDuration> {
    let longer = HAD_SERIES.map(|ago| ago.max(look_back));
    longer.into_iter().chain([look_back]).collect()
}

/// The same, where the series are gone and that is to count as no load (R4).
pub fn had_series_before_the_absence(look_back: SignedDuration) -> BTreeSet<SignedDuration> {
    HAD_SERIES.into_iter().chain([look_back]).collect()
}

/// How long ago series may have been there that a failed scrape had taken away as their range began. Series that merely come
/// and go, as those of queues that are empty at times, are not meant: held against the reading, they would keep a target from
/// ever shrinking.
pub fn had_series_before_the_range(range: SignedDuration) -> BTreeSet<SignedDuration> {
    HAD_SERIES.into_iter().filter(|ago| *ago > range).collect()
}

/// When a scrape target was down whose range is short by more than a tenth: at its beginning, and still a tenth later. A gap in the
/// middle of a range is bridged by a rate.
pub fn down_as_it_began(range: SignedDuration) -> [SignedDuration; 2] {
    [range, range - range / 10]
}

/// Whether it is looked at how well a range was filled before.
pub fn is_fill_looked_at(range: SignedDuration) -> bool {
    range <= LONGEST_FILL
}

/// What coverage is compared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Expected {
    /// The largest age of the newest sample (`maxSampleAgeSeconds`).
    pub max_sample_age: SignedDuration,
    /// Replicas of the target now.
    pub replicas: Replicas,
    /// Replicas that the target had before.
    pub replicas_before: ReplicasBefore,
    /// Ready pods of the target, where a selector may be expected to cover all of them.
    pub ready: Option<Replicas>,
}

/// The largest counts that a target may have come down from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplicasBefore {
    /// While there were pods whose series a query's look-back still finds: fewer replicas explain fewer series.
    pub with_series: Replicas,
    /// While there were pods that a scrape may just have failed of: fewer replicas explain scrape targets that are down now.
    pub with_targets: Replicas,
}

impl ReplicasBefore {
    /// Both are the same.
    pub const fn of(replicas: Replicas) -> Self {
        Self {
            with_series: replicas,
            with_targets: replicas,
        }
    }
}

/// What was found behind one selector of a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coverage {
    /// Age of the newest sample; `None` if there is no series.
    pub age: Option<SignedDuration>,
    /// Series now.
    pub now: u64,
    /// Series one look-back of the query ago.
    pub before: u64,
    /// Series one look-back of this selector ago, which is shorter where the query has a longer range elsewhere.
    pub old: u64,
    /// Of the series now, how many are back after their scrape target was down as the range began: a sum of rates reads low until it is
    /// full again.
    pub back: u64,
    /// Scrape targets that had such series within the last hours and are down now (`up` is 0).
    pub down: u64,
    /// Of the target's own pods, how many have a series; 0 means that the selector is about something else.
    pub own_pods: u64,
    /// How far the selector looks back, if it needs all of that filled: an instant value does not.
    pub over: Option<SignedDuration>,
    /// How well its range is filled.
    pub fill: Fill,
}

/// How well a range is filled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fill {
    /// There is no range, or one too long to look behind.
    NotAsked,
    /// Samples of the best-filled series.
    Samples {
        /// Within the range now.
        now: u64,
        /// The most that the range held before.
        lately: u64,
    },
    /// The question failed.
    Unknown(FailureClass),
}

/// Judges a number by what was found behind each selector of its query. A reading without a number stays what it is. One with a warning
/// stays a part of the load, unless it is too old as well.
///
/// A number that rests on no series at all (`… or vector(0)`, with the series gone) is Missing, so that it counts as
/// zero only where the user's `whenMissing` says so (R4).
#[deprecated(
    since = "0.2.0",
    note = "it takes untidy data for lost data; use autoscaler_promql::checks"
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
    let rests_on_nothing = |coverage: &Coverage| coverage.now == 0 && coverage.before == 0;
    if !is_warned && coverages.iter().all(rests_on_nothing) {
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
    /// Why only a part of the load is covered.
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
        // A tenth is the default tolerance.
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
    /// How many scrape targets may be down because their replicas were removed.
    fn removed(&self) -> u64 {
        let before = self.replicas_before.with_targets;
        u64::from(before.get().saturating_sub(self.replicas.get()))
    }

    /// How many series there should be, given how many there were and how many replicas have gone since. That holds for any
    /// selector, since one of the target's own series need not tell their pods. So for one look-back after a shrink as large a
    /// share of other series (the exporters of a queue) may go unnoticed; a longer stabilization window covers that time.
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
    /// A range is short of samples if more than one and more than a tenth of them are lacking. One more or less is where
    /// the scrapes happen to fall, and a tenth is the default tolerance: a number that is lower by no more does not shrink
    /// a target by itself.
    ///
    /// What is believed of a series that began within the range reads at least, by the extrapolation of `rate()`
    /// (`extrapolatedRate` in Prometheus' `promql/functions.go`):
    ///
    /// | samples in a full range | 3 | 4 | 5 | 10 | 20 | 60 | 300 |
    /// |---|---|---|---|---|---|---|---|
    /// | believed from | 2 | 3 | 4 | 9 | 18 | 54 | 270 |
    /// | reads at least | 50 % | 62 % | 70 % | 85 % | 87 % | 89 % | 90 % |
    ///
    /// Up to ten samples that lasts for one scrape interval, right after a time in which the reading was `YoungSeries`. A
    /// stabilization window remembers that time by the present count, so only a shorter window can shrink on it.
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
