//! Describes schedules and forecasts.

use jiff::Timestamp;
use jiff::tz::Offset;

use super::{time, whole_seconds};
use crate::forecast::{DAYS, Forecast};
use crate::schedule::{BoundKind, ScheduledBound};
use crate::{Decision, MetricStep, Quantity};

/// Describes an active bound, such as "schedule office sets minReplicas 10 until 2026-11-22T18:00:00+01:00".
pub fn schedule(bound: &ScheduledBound) -> String {
    let until = local(bound, bound.until);
    if bound.is_implied {
        return match bound.kind {
            BoundKind::Minimum if bound.replicas.get() > 1 => format!(
                "a schedule is invalid, so the target keeps at least {} replicas: correct it as the condition \
                 SchedulesValid says",
                bound.replicas
            ),
            BoundKind::Minimum => "a schedule is invalid, so the target keeps at least one replica".to_owned(),
            BoundKind::Maximum if bound.until == Timestamp::MAX => {
                "the last scheduled minimum has ended, so the target is off".to_owned()
            }
            BoundKind::Maximum => format!("no scheduled minimum applies, so the target is off until {until}"),
        };
    }
    match bound.overridden_from.map(|from| local(bound, from)) {
        Some(from) => format!(
            "{} until {until}, but a scheduled minimum overrides it from {from}",
            sets(bound)
        ),
        None => format!("{} until {until}", sets(bound)),
    }
}

/// Describes a bound that has not started yet.
pub fn next_schedule(bound: &ScheduledBound) -> String {
    let [from, until] = [bound.from, bound.until].map(|at| local(bound, at));
    format!("{} from {from} until {until}", sets(bound))
}

/// Formats a time in RFC 3339, with the UTC offset of the schedule's time zone.
fn local(bound: &ScheduledBound, at: Timestamp) -> String {
    match bound.zone.to_offset(at) {
        Offset::UTC => time(at),
        offset => whole_seconds(at).display_with_offset(offset).to_string(),
    }
}

fn sets(bound: &ScheduledBound) -> String {
    let field = match bound.kind {
        BoundKind::Minimum => "minReplicas",
        BoundKind::Maximum => "maxReplicas",
    };
    format!("schedule {} sets {field} {}", bound.schedule, bound.replicas)
}

/// Describes the scheduled bound that determines a decision's replica count, if there is one. For a maximum, adds how
/// to override it.
pub fn scheduled(decision: &Decision) -> Option<String> {
    let bound = decision.trail.schedule.as_ref()?;
    let remedy = match bound.kind {
        BoundKind::Minimum => "",
        BoundKind::Maximum => {
            " (for more replicas, set the annotation metricautoscaler.dev/paused-until to a time, and scale by hand)"
        }
    };
    Some(schedule(bound) + remedy)
}

/// Describes a forecast, such as "forecast 855: 520 now, plus 310 as on 2 of the last 7 days, plus a margin of 25".
pub fn forecast(forecast: &Forecast) -> String {
    let Forecast {
        level,
        rise,
        margin,
        days,
        ..
    } = forecast;
    let sign = if *rise < Quantity::ZERO { "minus" } else { "plus" };
    let days = if *days == DAYS {
        format!("the last {days} days")
    } else {
        format!("{days} days with data")
    };
    let rise = (*rise != Quantity::ZERO).then(|| {
        let (rise, some) = (Quantity::from_nanos(rise.nanos().abs()), forecast.days_with_rise());
        format!(", {sign} {rise} as on {some} of {days}")
    });
    let (total, rise) = (forecast.total(), rise.unwrap_or_default());
    format!("forecast {total}: {level} now{rise}, plus a margin of {margin}")
}

/// Describes the forecast of one metric and its recommendation, if the decision used one.
pub(super) fn forecast_of(step: &MetricStep) -> Option<String> {
    let (used, replicas) = step.forecast.zip(step.forecast_replicas)?;
    Some(format!("{}, recommends {replicas}", forecast(&used)))
}
