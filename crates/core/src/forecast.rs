//! Forecasts the highest load until a new pod would be Ready (R33). The operator and the replay share this code.
//!
//! The forecast is the present load, plus the rise that followed this time of day on two of the last seven days, plus
//! the usual error. With `y` as the metric's value in each minute, and `H` as the lead in minutes:
//!
//! ```text
//! level(t)    = the mean of y over the last 15 minutes
//! peak(t)     = the maximum of y in (t, t + H]
//! rise(t)     = the second highest of peak - level, at the same local time on the last 7 days
//! expected(t) = the larger of level(t) + rise(t) and y(t)
//! error(t)    = |peak(t - H) - expected(t - H)|
//! forecast(t) = expected(t) + the median of error over the last 120 minutes
//! ```
//!
//! The margin is a median, because a mean would add pods after every single spike.

mod minutes;

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp};

pub use self::minutes::Minutes;
use self::minutes::{minute_of, start_of};
use crate::probe::LINGERS;
use crate::{MetricPolicy, Quantity, Reading, Target};

/// The number of earlier days that a forecast uses.
pub const DAYS: u8 = 7;
/// The number of earlier days that must have data.
const FEWEST_DAYS: u8 = 2;
/// The time for which a [`Forecaster`] can forecast after it has learned from the history.
pub const LIFETIME: SignedDuration = SignedDuration::from_mins(LIFETIME_MINUTES);
/// The longest period that [`Horizon::history_period`] returns.
pub const LONGEST_HISTORY: SignedDuration = SignedDuration::from_mins(WEEK_MINUTES + recent_minutes(LONGEST_LEAD));

/// The length of a week in which daylight saving time ends.
const WEEK_MINUTES: i64 = (7 * 24 + 1) * 60;
const LIFETIME_MINUTES: i64 = 14 * 60;
const LEVEL_MINUTES: i64 = 15;
const ERROR_MINUTES: i64 = 120;
/// The longest lead, in minutes.
const LONGEST_LEAD: i64 = 120;

/// The expected load of one metric.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Forecast {
    /// The present load.
    pub level: Quantity,
    /// The rise that followed this time on earlier days. It is negative if the load fell.
    pub rise: Quantity,
    /// The median error of the forecasts of the last two hours.
    pub margin: Quantity,
    /// The number of earlier days that have data for this time.
    pub days: u8,
}

/// The reason why a [`Forecaster`] has no forecast.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoForecast {
    /// Fewer than two earlier days have data for this time of day.
    TooFewDays,
    /// The metric has had no value for 15 minutes.
    NoRecentValue,
    /// The forecaster is older than [`LIFETIME`], and must learn again.
    Expired,
}

/// The settings of one metric's forecast.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Horizon {
    /// The number of minutes to look ahead.
    lead: i64,
    zone: TimeZone,
}

/// The state of one metric's forecast: the rises of the coming hours, and the values of the last hours.
///
/// It takes about 4.5 KiB. The week of history is dropped after learning, because the operator may hold 10,000 of these.
#[derive(Debug, Clone)]
pub struct Forecaster {
    lead: i64,
    rises: Minutes,
    /// The number of earlier days that have data, with the index into `rises` from which it applies. Only changes are
    /// listed, to save memory.
    days: Box<[(u16, u8)]>,
    recent: Minutes,
    /// The last minute whose value has passed the data checks.
    checked_minute: Option<i64>,
}

impl Forecast {
    /// Creates a forecast from its parts.
    pub const fn new(level: Quantity, rise: Quantity, margin: Quantity, days: u8) -> Self {
        Self {
            level,
            rise,
            margin,
            days,
        }
    }

    /// Returns the load to provide replicas for, including the margin.
    pub fn total(self) -> Quantity {
        Quantity::from_nanos(self.expected().nanos() + self.margin.nanos())
    }

    /// Returns the number of earlier days on which the load rose by at least `rise`.
    pub const fn days_with_rise(self) -> u8 {
        self.days - rank(self.days)
    }

    /// Returns whether work is expected. The margin does not count, because it would keep an idle target awake.
    pub(crate) fn is_work(self, target: Target) -> bool {
        target.activation().is_some_and(|above| self.expected() > above)
    }

    fn expected(self) -> Quantity {
        Quantity::from_nanos(self.level.nanos() + self.rise.nanos()).or_zero_if_negative()
    }
}

impl Horizon {
    /// Creates the settings for pods that are Ready after `ready_after`, and a query whose range is `range`.
    ///
    /// Two extra minutes allow for the scrape, the evaluation interval and the history's step. A rate lags by half its
    /// range.
    pub fn new(ready_after: SignedDuration, range: SignedDuration, zone: TimeZone) -> Self {
        let lead = (ready_after.as_mins() + 2 + range.as_mins() / 2).clamp(1, LONGEST_LEAD);
        Self { lead, zone }
    }

    /// Returns the first and the last whole minute of the history that [`Forecaster::learn`] uses at `now`.
    pub fn history_period(&self, now: Timestamp) -> (Timestamp, Timestamp) {
        let length = WEEK_MINUTES + recent_minutes(self.lead);
        (start_of(minute_of(now) - length), start_of(minute_of(now)))
    }

    /// Returns the rise that followed the same local time on earlier days, and the number of days with data.
    fn rise(&self, history: &Minutes, minute: i64, now: i64) -> (Option<f32>, u8) {
        let time = start_of(minute).to_zoned(self.zone.clone());
        let rise = |days: u8| {
            let then = minute_of(time.checked_sub(Span::new().days(days)).ok()?.timestamp());
            let rise = peak(history, then, self.lead)? - level(history, then)?;
            (then + self.lead <= now).then_some(rise)
        };
        let mut rises: Vec<f32> = (1..=DAYS).filter_map(rise).collect();
        rises.sort_unstable_by(f32::total_cmp);
        let days = u8::try_from(rises.len()).unwrap_or(DAYS);
        ((days >= FEWEST_DAYS).then(|| rises[usize::from(rank(days))]), days)
    }
}

impl Forecaster {
    /// Learns from a metric's history. Values after `now` are ignored.
    pub fn learn(horizon: &Horizon, history: &Minutes, now: Timestamp) -> Self {
        let now = minute_of(now);
        let lead = horizon.lead;
        let first = now - ERROR_MINUTES - lead;
        let (rises, days): (Vec<_>, Vec<_>) = (first..=now + LIFETIME_MINUTES)
            .map(|minute| horizon.rise(history, minute, now))
            .unzip();
        let mut days: Vec<(u16, u8)> = (0..).zip(days).collect();
        days.dedup_by_key(|(_, days)| *days);
        let recent = now - recent_minutes(lead)..=now;
        Self {
            lead,
            // Copy the values, because shrinking their buffer would fragment the heap.
            rises: Minutes::from_values(first, rises.iter().copied()),
            days: days.as_slice().into(),
            recent: Minutes::from_values(*recent.start(), recent.map(|minute| history.get(minute))),
            checked_minute: None,
        }
    }

    /// Returns whether the history has enough days for any time of the coming hours.
    pub fn has_history(&self) -> bool {
        self.days.iter().any(|(_, days)| *days >= FEWEST_DAYS)
    }

    /// Returns whether the forecaster must learn again before it can forecast at `now`.
    pub fn is_expired(&self, now: Timestamp) -> bool {
        self.rises.index(minute_of(now)).is_none()
    }

    /// Records a reading, and returns the forecast at `now`. A minute takes its first reading that has passed the data
    /// checks, or else its first reading.
    pub fn forecast(
        &mut self,
        metric: &MetricPolicy,
        reading: &Reading,
        now: Timestamp,
    ) -> Result<Forecast, NoForecast> {
        let now = minute_of(now);
        let index = self.rises.index(now).ok_or(NoForecast::Expired)?;
        let days = self.days.iter().rfind(|(from, _)| usize::from(*from) <= index);
        let days = days.map_or(0, |(_, days)| *days);
        self.recent.advance_to(now);
        self.record(metric, reading, now);
        if days < FEWEST_DAYS {
            return Err(NoForecast::TooFewDays);
        }
        let (level, rise) = self.level_and_rise(now).ok_or(NoForecast::NoRecentValue)?;
        let error = |minute: i64| {
            let then = minute - self.lead;
            let (level, rise) = self.level_and_rise(then)?;
            Some((peak(&self.recent, then, self.lead)? - level - rise).abs())
        };
        let mut errors: Vec<f32> = (now - ERROR_MINUTES + 1..=now).filter_map(error).collect();
        let margin = match errors.len() {
            0 => 0.0,
            count => *errors.select_nth_unstable_by((count - 1) / 2, f32::total_cmp).1,
        };
        let [level, rise, margin] = rounded([level, rise, margin]);
        Ok(Forecast::new(level, rise, margin, days))
    }

    /// Records a reading as the value of `minute`, and corrects the earlier minutes that it shows to be wrong.
    fn record(&mut self, metric: &MetricPolicy, reading: &Reading, minute: i64) {
        let load = reading.value_for_scale_up().or(metric.load(reading));
        if let (Some(result), Some(corrected)) = (reading.value(), load)
            && corrected < result
        {
            self.correct_double_count(result.as_f64(), corrected.as_f64(), minute);
        }
        if self.checked_minute == Some(minute) {
            return;
        }
        let Some(load) = load.map(Quantity::as_f64) else {
            if matches!(reading, Reading::Stale { .. }) {
                self.recent.remove(minute);
            }
            return;
        };
        if matches!(reading, Reading::Partial { .. }) {
            self.recent.remove(minute);
            // An incomplete result does not show that the load has fallen (R2).
            if let Some(level) = level(&self.recent, minute).map(f64::from)
                && load < level
            {
                return self.remove_loss(load.midpoint(level), minute);
            }
        } else if !reading.is_unprobed() {
            self.recent.remove(minute);
            self.checked_minute = Some(minute);
        }
        self.recent.set_if_missing(minute, load);
    }

    /// Removes the minutes just before `minute` that are below `limit` and were never checked. A slowly falling level
    /// causes no probe at first, so the loss probably began with them.
    fn remove_loss(&mut self, limit: f64, minute: i64) {
        for minute in (minute - LEVEL_MINUTES..minute).rev() {
            let is_low = self.recent.get(minute).is_some_and(|value| f64::from(value) < limit);
            if !is_low || self.checked_minute == Some(minute) {
                return;
            }
            self.recent.remove(minute);
        }
    }

    /// Corrects the last minutes whose values are closer to a `result` that counts load twice than to its correction
    /// (R2a). They came from the history, or from evaluations that sent no probe.
    fn correct_double_count(&mut self, result: f64, corrected: f64, minute: i64) {
        for minute in minute - LINGERS.as_mins()..=minute {
            let value = self.recent.get(minute);
            if value.is_some_and(|value| f64::from(value) > result.midpoint(corrected)) {
                self.recent.remove(minute);
                self.recent.set_if_missing(minute, corrected);
            }
        }
    }

    /// Returns the two parts of the expected load. If the newest value already exceeds their sum, returns that value.
    fn level_and_rise(&self, minute: i64) -> Option<(f32, f32)> {
        let (level, rise) = (level(&self.recent, minute)?, self.rises.get(minute)?);
        let newest = self.recent.get(minute).unwrap_or(0.0);
        Some(if newest > level + rise {
            (newest, 0.0)
        } else {
            (level, rise)
        })
    }
}

/// Returns the number of past minutes that one forecast reads.
const fn recent_minutes(lead: i64) -> i64 {
    ERROR_MINUTES + lead + LEVEL_MINUTES
}

/// Returns the index of the second highest among this many sorted values. The highest may be a single spike. The third
/// highest would lose the rise of a working day after a weekend with three more days off.
const fn rank(days: u8) -> u8 {
    days.saturating_sub(2)
}

fn level(values: &Minutes, minute: i64) -> Option<f32> {
    let known = values.known(minute - LEVEL_MINUTES + 1..=minute);
    let (sum, count) = known.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    (count > 0.0).then_some(sum / count)
}

fn peak(values: &Minutes, minute: i64, lead: i64) -> Option<f32> {
    values.known(minute + 1..=minute + lead).reduce(f32::max)
}

/// Rounds the parts of a forecast to four digits of the largest. Otherwise the error of a float would add a replica to
/// a load that is an exact multiple of the target value.
fn rounded(parts: [f32; 3]) -> [Quantity; 3] {
    let nanos = parts.map(|part| Quantity::from_f64(part.into()).unwrap_or_default().nanos());
    let largest = nanos.iter().map(|nanos| nanos.abs()).max().unwrap_or_default();
    let unit = 10_i128.pow(largest.checked_ilog10().unwrap_or_default().saturating_sub(3));
    nanos.map(|nanos| Quantity::from_nanos((nanos + unit / 2).div_euclid(unit) * unit))
}

#[cfg(test)]
mod tests;
