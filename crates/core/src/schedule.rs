//! Finds the minimum and maximum replicas that an autoscaler's schedules set at a given time (R32).
//!
//! A schedule is a pure function of the time. It has no timer and no stored state, so a restart cannot miss its start.

use jiff::civil::{Date, DateTime, Time, Weekday};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use crate::{Bounds, Replicas};

/// The schedules of one autoscaler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Schedules {
    zone: TimeZone,
    list: Vec<Schedule>,
    /// The time by which each minimum begins early, so that its pods are Ready at the scheduled start.
    lead: SignedDuration,
    /// The bound that applies while no minimum does, for a target that only the schedules can wake.
    otherwise: Option<(BoundKind, Replicas)>,
    /// The largest minimum of the malformed schedules, which `list` lacks.
    malformed_minimum: Option<Replicas>,
}

/// A minimum, a maximum or both, and the periods in which they apply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Schedule {
    name: String,
    min: Option<Replicas>,
    max: Option<Replicas>,
    periods: Periods,
}

/// The times at which a schedule applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Periods {
    /// A single period.
    Once {
        /// The start.
        from: Timestamp,
        /// The end.
        until: Timestamp,
    },
    /// A period that starts on certain days of each week, in local time.
    Weekly {
        /// The days on which a period starts.
        days: Vec<Weekday>,
        /// The start.
        from: Time,
        /// The end. If it is not after the start, it is on the next day.
        until: Time,
        /// The dates on which no period starts.
        except: Vec<Date>,
    },
    /// A period that starts on certain days of each month, in local time.
    Monthly {
        /// The days of the month on which a period starts: 1 to 31, or [`LAST_DAY`]. A month without such a day has no
        /// period for it.
        days: Vec<i8>,
        /// The days of the week on which a period starts too.
        weekdays: Vec<Weekday>,
        /// The start.
        from: Time,
        /// The end. If it is not after the start, it is on the next day.
        until: Time,
        /// The dates on which no period starts.
        except: Vec<Date>,
    },
}

/// The number that stands for the last day of each month.
pub const LAST_DAY: i8 = 32;

/// One period of a schedule's minimum or maximum.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScheduledBound {
    /// The name of the schedule. It is empty for an [implied](Self::is_implied) bound.
    pub schedule: String,
    /// The kind of bound.
    pub kind: BoundKind,
    /// The replica count.
    pub replicas: Replicas,
    /// The start of the period.
    pub from: Timestamp,
    /// The end of the period.
    pub until: Timestamp,
    /// For an active maximum, the time at which a larger minimum overrides it, if that is before its end.
    pub overridden_from: Option<Timestamp>,
    /// The time zone of the schedules.
    pub zone: TimeZone,
    /// Whether the bound stands in for a malformed schedule, or applies only because no scheduled minimum does and no
    /// metric can wake the target. It lasts until the next minimum starts, or until `Timestamp::MAX`.
    pub is_implied: bool,
}

/// The side from which a schedule bounds the replica count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BoundKind {
    /// The schedule's `minReplicas`.
    Minimum,
    /// The schedule's `maxReplicas`.
    Maximum,
}

/// The state of all schedules at one time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Scheduled {
    /// The bounds that apply now, in the order of the spec.
    pub active: Vec<ScheduledBound>,
    /// The bound that starts next.
    pub next: Option<ScheduledBound>,
    /// Whether any recurring schedule has a maximum of 0.
    pub(crate) has_recurring_zero: bool,
    /// The minimum of one replica that applies while a schedule is malformed, if only schedules can wake the target.
    pub(crate) while_malformed: Option<ScheduledBound>,
    /// The largest minimum of the malformed schedules. It only limits a scale-down.
    pub(crate) malformed_minimum: Option<ScheduledBound>,
}

impl Schedule {
    /// Creates a schedule.
    pub fn new(name: impl Into<String>, min: Option<Replicas>, max: Option<Replicas>, periods: Periods) -> Self {
        Self {
            name: name.into(),
            min,
            max,
            periods,
        }
    }
}

impl Schedules {
    /// Creates the schedules of an autoscaler. Each minimum begins `lead` before the start of its period.
    pub const fn new(zone: TimeZone, list: Vec<Schedule>, lead: SignedDuration) -> Self {
        Self {
            zone,
            list,
            lead,
            otherwise: None,
            malformed_minimum: None,
        }
    }

    /// Returns these schedules for a target that is off while no minimum applies.
    #[must_use]
    pub fn otherwise_off(self) -> Self {
        let otherwise = Some((BoundKind::Maximum, Replicas::ZERO));
        Self { otherwise, ..self }
    }

    /// Returns these schedules for a target that keeps one replica while no minimum applies, unless a maximum is 0.
    /// This is for a list that lacks a malformed schedule, so a target without metrics does not scale down either.
    #[must_use]
    pub fn otherwise_one(self) -> Self {
        let otherwise = Some((BoundKind::Minimum, Replicas::new(1)));
        Self { otherwise, ..self }
    }

    /// Returns these schedules with the largest minimum of the malformed ones. Its times are unknown, so it always limits
    /// a scale-down, and never causes a scale-up.
    #[must_use]
    pub fn with_malformed_minimum(self, malformed_minimum: Option<Replicas>) -> Self {
        Self {
            malformed_minimum,
            ..self
        }
    }

    /// Returns the bounds that apply at `now`, and the next one.
    pub fn at(&self, now: Timestamp) -> Scheduled {
        let mut scheduled = Scheduled::default();
        let mut upcoming = Vec::new();
        for schedule in &self.list {
            let recurs = !matches!(schedule.periods, Periods::Once { .. });
            scheduled.has_recurring_zero |= recurs && schedule.max == Some(Replicas::ZERO);
            let bounds = [
                (BoundKind::Minimum, schedule.min, self.lead),
                (BoundKind::Maximum, schedule.max, SignedDuration::ZERO),
            ];
            for (kind, replicas, lead) in bounds {
                let Some(replicas) = replicas else { continue };
                let mut active = None;
                for (from, until) in schedule.periods.ending_after(now, &self.zone) {
                    let from = from.saturating_sub(lead).unwrap_or(from);
                    let bound = self.bound(&schedule.name, (kind, replicas), (from, until));
                    if from > now {
                        upcoming.push(bound);
                        break;
                    }
                    active = Some(bound);
                }
                scheduled.active.extend(active);
            }
        }
        let next_minimum_above = |replicas: Replicas| {
            let minimums = upcoming.iter().filter(|next| next.kind == BoundKind::Minimum);
            minimums
                .filter(|next| next.replicas > replicas)
                .map(|next| next.from)
                .min()
        };
        for bound in &mut scheduled.active {
            if bound.kind == BoundKind::Maximum {
                bound.overridden_from = next_minimum_above(bound.replicas).filter(|from| *from < bound.until);
            }
        }
        if let Some(otherwise) = self.otherwise {
            let until = next_minimum_above(Replicas::ZERO).unwrap_or(Timestamp::MAX);
            let implied = ScheduledBound {
                is_implied: true,
                ..self.bound("", otherwise, (Timestamp::MIN, until))
            };
            if implied.kind == BoundKind::Minimum {
                scheduled.while_malformed = Some(implied.clone());
            }
            if scheduled.minimum().is_none() && !scheduled.is_off() {
                scheduled.active.push(implied);
            }
        }
        scheduled.malformed_minimum = self.malformed_minimum.map(|replicas| ScheduledBound {
            is_implied: true,
            ..self.bound("", (BoundKind::Minimum, replicas), (Timestamp::MIN, Timestamp::MAX))
        });
        scheduled.next = upcoming.into_iter().min_by_key(|next| next.from);
        scheduled
    }

    fn bound(&self, name: &str, (kind, replicas): (BoundKind, Replicas), (from, until): Period) -> ScheduledBound {
        ScheduledBound {
            schedule: name.to_owned(),
            kind,
            replicas,
            from,
            until,
            overridden_from: None,
            zone: self.zone.clone(),
            is_implied: false,
        }
    }
}

/// The start and the end of one period.
type Period = (Timestamp, Timestamp);

impl Periods {
    /// Returns each period that ends after `now`, the earliest first.
    fn ending_after<'a>(&'a self, now: Timestamp, zone: &'a TimeZone) -> impl Iterator<Item = Period> + 'a {
        let periods: Box<dyn Iterator<Item = _>> = match self {
            Self::Once { from, until } => Box::new([(*from, *until)].into_iter()),
            Self::Weekly {
                from, until, except, ..
            }
            | Self::Monthly {
                from, until, except, ..
            } => {
                // A period that started two days ago may still last, if it ends in a repeated or skipped hour. Each
                // excepted date can delay the next period by up to two months.
                let first = zone.to_datetime(now).date().saturating_sub(jiff::Span::new().days(2));
                let dates = std::iter::successors(Some(first), |date| date.tomorrow().ok());
                let starts = dates
                    .take(62 * (except.len() + 2))
                    .filter(|date| self.starts_on(*date) && !except.contains(date));
                Box::new(starts.filter_map(move |date| {
                    let last = if until > from { date } else { date.tomorrow().ok()? };
                    resolve(date.to_datetime(*from), last.to_datetime(*until), zone)
                }))
            }
        };
        periods.filter(move |(_, until)| *until > now)
    }

    /// Returns whether a repeating period starts on this date, unless the date is excepted.
    fn starts_on(&self, date: Date) -> bool {
        match self {
            Self::Once { .. } => false,
            Self::Weekly { days, .. } => days.contains(&date.weekday()),
            Self::Monthly { days, weekdays, .. } => {
                let is_last = date == date.last_of_month();
                days.contains(&date.day()) || is_last && days.contains(&LAST_DAY) || weekdays.contains(&date.weekday())
            }
        }
    }
}

/// Converts local times to instants. Where daylight saving time skips or repeats a time, takes the earlier start and
/// the later end, so that the period is never shorter than written.
fn resolve(from: DateTime, until: DateTime, zone: &TimeZone) -> Option<Period> {
    let from = zone.to_ambiguous_timestamp(from).earlier().ok()?;
    Some((from, zone.to_ambiguous_timestamp(until).later().ok()?))
}

impl Scheduled {
    /// Returns the largest active minimum.
    pub fn minimum(&self) -> Option<&ScheduledBound> {
        let minimums = self.active.iter().filter(|bound| bound.kind == BoundKind::Minimum);
        minimums.max_by_key(|bound| (bound.replicas, bound.until))
    }

    /// Returns the smallest active maximum.
    pub fn maximum(&self) -> Option<&ScheduledBound> {
        let maximums = self.active.iter().filter(|bound| bound.kind == BoundKind::Maximum);
        maximums.min_by_key(|bound| (bound.replicas, std::cmp::Reverse(bound.until)))
    }

    /// Returns the scheduled minimum, or 0 if there is none. It never exceeds `maxReplicas`.
    pub fn minimum_replicas(&self, bounds: Bounds) -> Replicas {
        self.minimum()
            .map_or(Replicas::ZERO, |min| min.replicas.min(bounds.max()))
    }

    /// Returns the lowest and the highest replica count that a target with work may have.
    ///
    /// The precedence is: `maxReplicas`, a scheduled minimum, a scheduled maximum, `minReplicas` (R12).
    pub fn effective_bounds(&self, bounds: Bounds) -> (Replicas, Replicas) {
        let floor = self.minimum_replicas(bounds);
        let max = self
            .maximum()
            .map_or(bounds.max(), |max| max.replicas.min(bounds.max()));
        (bounds.min().min(max).max(floor), max.max(floor))
    }

    /// Returns whether a schedule switches the target off: a maximum of 0 is active, and no minimum overrides it.
    pub fn is_off(&self) -> bool {
        self.minimum().is_none() && self.maximum().is_some_and(|max| max.replicas == Replicas::ZERO)
    }

    /// Returns the next time at which a bound starts or ends.
    pub fn changes_at(&self) -> Option<Timestamp> {
        let ends = self.active.iter().map(|bound| bound.until);
        ends.chain(self.next.as_ref().map(|next| next.from)).min()
    }
}

#[cfg(test)]
mod tests;
