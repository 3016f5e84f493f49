//! A metric's values at whole minutes.

use std::ops::RangeInclusive;

use jiff::Timestamp;

use crate::{MetricPolicy, Quantity, WhenMissing, WhenNan};

/// One value for each minute of a period. A minute may lack its value, which is not the same as 0.
#[derive(Debug, Clone)]
pub struct Minutes {
    /// The first minute, counted from the Unix epoch.
    first: i64,
    /// The values, with NaN for a missing one. `Option<f64>` would take four times the memory.
    values: Box<[f32]>,
}

impl Minutes {
    /// Creates the history of a metric from its samples between the times `first` and `last`. A minute takes its first
    /// sample.
    ///
    /// With `whenMissing: Zero`, a minute without a sample counts as 0, but only after the first sample. Before that,
    /// the workload may not have existed.
    pub fn new(
        metric: &MetricPolicy,
        (first, last): (Timestamp, Timestamp),
        samples: impl IntoIterator<Item = (Timestamp, f64)>,
    ) -> Self {
        let minutes = minute_of(first)..=minute_of(last);
        let mut history = Self::from_values(*minutes.start(), minutes.map(|_| None));
        let mut is_sampled = vec![false; history.values.len()];
        for (time, value) in samples {
            let Some(index) = history.index(minute_of(time)) else {
                continue;
            };
            let is_zero = (value.is_nan() || value == f64::NEG_INFINITY) && metric.when_nan == WhenNan::Zero;
            is_sampled[index] = true;
            history.set_if_missing(minute_of(time), if is_zero { 0.0 } else { value });
        }
        if metric.when_missing == WhenMissing::Zero {
            let minutes = history.values.iter_mut().zip(is_sampled);
            for (value, is_sampled) in minutes.skip_while(|(_, is_sampled)| !is_sampled) {
                *value = if is_sampled { *value } else { 0.0 };
            }
        }
        history
    }

    pub(super) fn from_values(first: i64, values: impl IntoIterator<Item = Option<f32>>) -> Self {
        let values = values.into_iter().map(|value| value.unwrap_or(f32::NAN)).collect();
        Self { first, values }
    }

    pub(super) fn index(&self, minute: i64) -> Option<usize> {
        let index = usize::try_from(minute - self.first).ok()?;
        (index < self.values.len()).then_some(index)
    }

    pub(super) fn get(&self, minute: i64) -> Option<f32> {
        Some(self.values[self.index(minute)?]).filter(|value| !value.is_nan())
    }

    pub(super) fn known(&self, minutes: RangeInclusive<i64>) -> impl Iterator<Item = f32> {
        minutes.filter_map(|minute| self.get(minute))
    }

    /// Stores a finite value, unless the minute has one. A negative value counts as 0 (R6).
    #[expect(clippy::cast_possible_truncation, reason = "a forecast is rounded to four digits")]
    pub(super) fn set_if_missing(&mut self, minute: i64, value: f64) {
        if let Some(index) = self.index(minute)
            && self.values[index].is_nan()
            && value.is_finite()
        {
            self.values[index] = value.clamp(0.0, Quantity::MAX.as_f64()) as f32;
        }
    }

    pub(super) fn remove(&mut self, minute: i64) {
        if let Some(index) = self.index(minute) {
            self.values[index] = f32::NAN;
        }
    }

    /// Moves the period forward so that it ends at `minute`. Its length stays the same.
    pub(super) fn advance_to(&mut self, minute: i64) {
        let length = self.values.len();
        let first = minute + 1 - i64::try_from(length).unwrap_or(i64::MAX);
        if let Ok(passed) = usize::try_from(first - self.first) {
            let passed = passed.min(length);
            self.values[..passed].fill(f32::NAN);
            self.values.rotate_left(passed);
            self.first = first;
        }
    }
}

pub(super) fn minute_of(time: Timestamp) -> i64 {
    time.as_second().div_euclid(60)
}

pub(super) fn start_of(minute: i64) -> Timestamp {
    Timestamp::from_second(minute * 60).unwrap_or(Timestamp::MAX)
}
