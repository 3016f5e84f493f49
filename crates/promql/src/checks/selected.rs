//! A probed selector, and the properties derived from its facts: the scrape interval, the delay, and whether series
//! have ended.

use std::collections::BTreeSet;

use autoscaler_core::probe::is_fill_looked_at;
use autoscaler_core::{Cause, Failure, Reading};
use jiff::SignedDuration;

use super::Store;
use super::facts::{Current, Range};
use crate::plan::{LOOKBACK_DELTA, Leaf};

/// The longest scrape interval at which an ended series can be detected. With a longer one, instant selectors stop
/// returning the series (after five minutes) before it counts as ended.
const LONGEST_INTERVAL: SignedDuration = SignedDuration::from_mins(2);

/// The steps to which measured times are rounded, so that autoscalers with the same query send identical probes (R30).
const STEPS_IN_MILLISECONDS: [i64; 5] = [200, 1_000, 2_000, 5_000, 10_000];

pub(super) struct Selected<'a, Scope> {
    pub leaf: &'a Leaf,
    pub scope: Scope,
    pub current: Current,
    /// The sample counts of the range that ends `delay` ago.
    pub range: Result<Range, Failure>,
    /// How far the range must be shifted to end at the newest sample. Zero unless the samples of some series are late.
    pub delay: SignedDuration,
    /// The estimated scrape interval.
    pub interval: Option<SignedDuration>,
}

impl<'a, Scope> Selected<'a, Scope> {
    /// Probes the current series and the range. If the samples are late, probes the range again at the newest sample.
    pub(super) async fn probe<S: Store<Scope = Scope>>(
        store: &S,
        leaf: &'a Leaf,
        reading: &Reading,
    ) -> Result<Self, Failure> {
        let mut selected = Self::probe_current(store, leaf, reading).await?;
        selected.range = store.range(&selected.scope, SignedDuration::ZERO).await;
        if selected.is_sparse() {
            let age = store.newest_in_range(&selected.scope).await?;
            // The rate of series that have ended should decay to zero, so it gets no delay correction.
            selected.current.newest = age;
            selected.current.oldest = if leaf.lingers { age } else { None };
        }
        selected.interval = selected.scrape_interval();
        selected.delay = selected.measured_delay().unwrap_or_default();
        if !selected.delay.is_zero() {
            selected.range = store.range(&selected.scope, selected.delay).await;
        }
        Ok(selected)
    }

    /// Probes only the current series.
    pub(super) async fn probe_current<S: Store<Scope = Scope>>(
        store: &S,
        leaf: &'a Leaf,
        reading: &Reading,
    ) -> Result<Self, Failure> {
        let (scope, current) = store.current(leaf, reading).await?;
        Ok(Self {
            leaf,
            scope,
            current,
            range: Ok(Range::default()),
            delay: SignedDuration::ZERO,
            interval: None,
        })
    }

    /// Estimates the scrape interval in several ways and returns the shortest estimate, because new or late series make
    /// an estimate too long.
    fn scrape_interval(&self) -> Option<SignedDuration> {
        let (found, age) = (self.range.as_ref().ok()?, self.current.newest?);
        let spread = |length: SignedDuration, samples: u64| {
            let samples = i32::try_from(samples).ok().filter(|samples| *samples > 0)?;
            Some(length / samples).filter(SignedDuration::is_positive)
        };
        let range = self.leaf.range.unwrap_or_default();
        let estimates = [(LOOKBACK_DELTA, found.max_samples_5m), (range, found.max_samples)]
            .into_iter()
            .flat_map(|(length, samples)| [spread(length, samples), spread(length - age, samples.saturating_sub(1))]);
        estimates
            .chain([spread(range, found.max_samples_before)])
            .flatten()
            .min()
    }

    /// Returns the delay to correct for, if samples are late. A range function stops extrapolating once a series' last
    /// sample is 1.1 scrape intervals old, and its result is then too low.
    fn measured_delay(&self) -> Option<SignedDuration> {
        self.leaf.range.and(self.lateness())
    }

    /// Returns the age of the newest sample, rounded down, if samples are late.
    pub(super) fn lateness(&self) -> Option<SignedDuration> {
        let (age, interval) = (self.current.newest?, self.interval?);
        let step = self.step();
        let rounded_down = step * i32::try_from(age.as_millis() / step.as_millis()).ok()?;
        (self.current.oldest? > interval * 11 / 10).then_some(rounded_down.max(SignedDuration::ZERO))
    }

    fn step(&self) -> SignedDuration {
        let steps = STEPS_IN_MILLISECONDS.map(SignedDuration::from_millis);
        let fits = |step: &SignedDuration| Some(*step * 5) <= self.interval;
        steps.into_iter().rfind(fits).unwrap_or(steps[0])
    }

    /// Rounds a duration up to a multiple of the rounding step, which depends on this selector's scrape interval.
    pub(super) fn rounded_up(&self, time: SignedDuration) -> SignedDuration {
        let step = self.step();
        let steps = time
            .as_millis()
            .unsigned_abs()
            .div_ceil(step.as_millis().unsigned_abs());
        step.saturating_mul(i32::try_from(steps).unwrap_or(i32::MAX))
    }

    /// Returns how far a series must lag behind the selector's newest sample to count as ended.
    ///
    /// This is just under two scrape intervals, so that one failed scrape does not end a series.
    pub(super) fn silence(&self) -> Option<SignedDuration> {
        let interval = self.interval.filter(|interval| *interval < LONGEST_INTERVAL)?;
        Some(interval * 19 / 10)
    }

    /// Returns whether a series with a last sample of this age has ended.
    pub(super) fn has_ended(&self, age: SignedDuration) -> bool {
        let limit = self.current.newest.zip(self.silence());
        limit.is_some_and(|(newest, silence)| age > newest + silence)
    }

    /// Returns the pods whose load is included in the result. A pod whose series has ended is included for a gauge,
    /// which keeps its last value, but not for a rate.
    pub(super) fn pods_with_data(&self) -> BTreeSet<&str> {
        let pods = self.current.pods.iter();
        let counted = pods.filter(|pod| self.leaf.lingers || !self.has_ended(pod.age));
        counted.map(|pod| pod.pod.as_str()).collect()
    }

    /// Returns whether the range has samples although an instant selector finds none, because the samples are far
    /// apart.
    pub(super) fn is_sparse(&self) -> bool {
        let is_long = |range| range > LOOKBACK_DELTA && is_fill_looked_at(range);
        self.current.series == 0 && self.leaf.range.is_some_and(is_long) && self.series_in_range() > Some(0)
    }

    /// Returns whether every series lacks a sample, or an earlier range had a gap. Long ranges are not compared.
    pub(super) fn has_gap(&self) -> bool {
        let has_gap = |range: &Range| range.max_samples < range.max_samples_before || range.follows_gap();
        self.leaf.range.is_some_and(is_fill_looked_at) && self.range.as_ref().is_ok_and(has_gap)
    }

    /// Returns whether any series still gets samples.
    pub(super) fn has_current_series(&self) -> bool {
        self.current.series > 0 || self.is_sparse()
    }

    /// Returns whether all samples have stopped, and an instant selector is losing its series in the order of their last
    /// scrapes.
    pub(super) fn is_expiring(&self) -> bool {
        self.has_single_samples() && self.is_old() && self.current.suppliers < self.current.suppliers_before
    }

    /// Returns whether an instant selector may lack the series that have not been scraped again since a gap.
    pub(super) fn may_be_returning(&self) -> bool {
        self.has_single_samples() && !self.is_old() && self.current.suppliers != self.current.suppliers_before
    }

    fn has_single_samples(&self) -> bool {
        let has_one = self.range.as_ref().is_ok_and(|range| range.max_samples_5m <= 1);
        !self.leaf.over_time && self.current.series > 0 && has_one
    }

    fn is_old(&self) -> bool {
        self.age() > Some(LOOKBACK_DELTA - SignedDuration::from_mins(1))
    }

    /// Returns the age of the newest sample.
    pub(super) const fn age(&self) -> Option<SignedDuration> {
        self.current.newest
    }

    pub(super) fn stale_samples(&self) -> Cause {
        let selector = self.leaf.name();
        Cause::StaleSamples { selector }
    }

    pub(super) fn has_no_series(&self) -> bool {
        self.current.series == 0 && (!self.leaf.over_time || self.series_in_range() == Some(0))
    }

    fn series_in_range(&self) -> Option<u64> {
        self.range.as_ref().ok().map(|range| range.series)
    }
}
