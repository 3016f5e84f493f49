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
#[non_exhaustive]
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
}

/// One period of a schedule's minimum or maximum.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScheduledBound {
    /// The name of the schedule.
    pub schedule: String,
    /// The kind of bound.
    pub kind: BoundKind,
    /// The replica count.
    pub replicas: Replicas,
    /// The start of the period.
    pub from: Timestamp,
    /// The end of the period.
    pub until: Timestamp,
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
#[non_exhaustive]
pub struct Scheduled {
    /// The bounds that apply now, in the order of the spec.
    pub active: Vec<ScheduledBound>,
    /// The bound that starts next.
    pub next: Option<ScheduledBound>,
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
        Self { zone, list, lead }
    }

    /// Returns the bounds that apply at `now`, and the next one.
    pub fn at(&self, now: Timestamp) -> Scheduled {
        let mut scheduled = Scheduled::default();
        for schedule in &self.list {
            let bounds = [
                (BoundKind::Minimum, schedule.min, self.lead),
                (BoundKind::Maximum, schedule.max, SignedDuration::ZERO),
            ];
            for (kind, replicas, lead) in bounds {
                let Some(replicas) = replicas else { continue };
                let bound = |(from, until): (Timestamp, Timestamp)| ScheduledBound {
                    schedule: schedule.name.clone(),
                    kind,
                    replicas,
                    from: from.saturating_sub(lead).unwrap_or(from),
                    until,
                };
                let (mut active, mut next) = (None, None);
                for bound in schedule.periods.ending_after(now, &self.zone).map(bound) {
                    if bound.from > now {
                        next = Some(bound);
                        break;
                    }
                    active = Some(bound);
                }
                scheduled.active.extend(active);
                scheduled.next = scheduled.next.into_iter().chain(next).min_by_key(|next| next.from);
            }
        }
        scheduled
    }
}

impl Periods {
    /// Returns the start and the end of each period that ends after `now`, the earliest first.
    fn ending_after<'a>(
        &'a self,
        now: Timestamp,
        zone: &'a TimeZone,
    ) -> impl Iterator<Item = (Timestamp, Timestamp)> + 'a {
        let periods: Box<dyn Iterator<Item = _>> = match self {
            Self::Once { from, until } => Box::new([(*from, *until)].into_iter()),
            Self::Weekly {
                days,
                from,
                until,
                except,
            } => {
                // A period that started two days ago may still last, if it ends in a repeated or skipped hour. Each
                // excepted date can delay the next period by one week.
                let first = zone.to_datetime(now).date().saturating_sub(jiff::Span::new().days(2));
                let dates = std::iter::successors(Some(first), |date| date.tomorrow().ok());
                let starts = dates
                    .take(7 * (except.len() + 3))
                    .filter(|date| days.contains(&date.weekday()) && !except.contains(date));
                Box::new(starts.filter_map(move |date| {
                    let last = if until > from { date } else { date.tomorrow().ok()? };
                    resolve(date.to_datetime(*from), last.to_datetime(*until), zone)
                }))
            }
        };
        periods.filter(move |(_, until)| *until > now)
    }
}

/// Converts local times to instants. Where daylight saving time skips or repeats a time, takes the earlier start and
/// the later end, so that the period is never shorter than written.
fn resolve(from: DateTime, until: DateTime, zone: &TimeZone) -> Option<(Timestamp, Timestamp)> {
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
