//! Describes schedules and forecasts.

use super::time;
use crate::forecast::{DAYS, Forecast};
use crate::schedule::{BoundKind, ScheduledBound};
use crate::{Decision, Quantity};

/// Describes an active bound, such as "schedule office sets minReplicas 10 until 2026-11-22T17:00:00Z".
pub fn schedule(bound: &ScheduledBound) -> String {
    format!("{} until {}", sets(bound), time(bound.until))
}

/// Describes a bound that has not started yet.
pub fn next_schedule(bound: &ScheduledBound) -> String {
    format!("{} from {} until {}", sets(bound), time(bound.from), time(bound.until))
}

fn sets(bound: &ScheduledBound) -> String {
    let field = match bound.kind {
        BoundKind::Minimum => "minReplicas",
        BoundKind::Maximum => "maxReplicas",
    };
    format!("schedule {} sets {field} {}", bound.schedule, bound.replicas)
}

/// Describes the scheduled bound that determines a decision's replica count, if there is one.
pub fn scheduled(decision: &Decision) -> Option<String> {
    decision.schedule().map(schedule)
}

/// Describes a forecast, such as "forecast 855: 520 now, plus 310 as on 3 of the last 7 days, plus a margin of 25".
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
pub(super) fn forecast_of(decision: &Decision, metric: &str) -> Option<String> {
    let step = decision.forecast(metric)?;
    Some(format!("{}, recommends {}", forecast(&step.forecast), step.replicas))
}
