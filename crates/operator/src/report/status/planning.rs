//! Reports the schedules and the forecasts in the status (R32, R33).

use autoscaler_api::Status;
use autoscaler_api::conditions::{ConditionType, Verdict, reason};
use autoscaler_api::convert::Calendar;
use autoscaler_core::{FailureClass, explain};
use autoscaler_evaluation::spec::Planning;
use jiff::Timestamp;

use crate::act::Acted;
use crate::autoscaler::Autoscaler;
use crate::evaluate::decided::Decided;
use crate::forecasts::Unavailable;

/// Sets the schedule fields and the two conditions.
pub(super) fn update(status: &mut Status, autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) {
    let spec = autoscaler.spec.as_ref().ok();
    let planning = spec.and_then(|spec| spec.planning.as_deref());
    let scheduled = spec.map_or_default(|spec| spec.scheduled(now));
    status.active_schedules = scheduled.active.iter().map(explain::schedule).collect();
    status.next_schedule = scheduled.next.as_ref().map(explain::next_schedule);
    let generation = autoscaler.snapshot.generation;
    let mut set = |condition: ConditionType, verdict| {
        condition.set(&mut status.conditions, verdict, generation, now);
    };
    set(ConditionType::SchedulesValid, planning.and_then(schedules_valid));
    match acted {
        Acted::Decided { decided, .. } => set(ConditionType::ForecastAvailable, forecast_available(decided)),
        // Keep the condition, because a brief problem must not restart the timer of its alert.
        Acted::Blocked(blocked) if blocked.is_transient() => {}
        Acted::Blocked(_) => set(ConditionType::ForecastAvailable, None),
    }
}

/// Returns why a metric has no forecast, if the spec asks for one.
pub(super) fn no_forecast(decided: &Decided, metric: &str) -> Option<String> {
    let obstacle = decided.seen.spec.planning.as_ref()?.obstacle(metric).map(str::to_owned);
    let mut missing = decided.missing_forecasts.iter();
    let why = obstacle.or_else(|| {
        missing
            .find(|(name, _)| name == metric)
            .map(|(_, why)| describe(why).message)
    })?;
    Some(format!("metric {metric} has no forecast, because {why}"))
}

fn schedules_valid(planning: &Planning) -> Option<Verdict> {
    let Calendar {
        errors, ineffective, ..
    } = &planning.calendar;
    let errors: Vec<String> = errors.iter().chain(ineffective).map(ToString::to_string).collect();
    if !errors.is_empty() {
        return Some(Verdict::new(reason::INVALID_SCHEDULE, errors.join("; ")));
    }
    let message = "the time zone and all schedules are valid";
    planning
        .has_times
        .then(|| Verdict::new(reason::VALID_SCHEDULES, message))
}

/// Returns no condition while a schedule switches the target off, because its metrics then have no value.
fn forecast_available(decided: &Decided) -> Option<Verdict> {
    let planning = decided.seen.spec.planning.as_ref()?;
    if !planning.has_forecast || decided.observation.scheduled.is_off() {
        return None;
    }
    let reason = match decided.missing_forecasts.first() {
        Some((_, why)) => describe(why).reason,
        None if decided.observation.metrics.iter().all(|it| it.forecast.is_none()) => reason::NO_FORECASTABLE_METRIC,
        None => reason::FORECAST_COMPUTED,
    };
    let parts = decided.seen.spec.policy.metrics.iter().map(|metric| {
        no_forecast(decided, &metric.name).unwrap_or_else(|| format!("metric {} has a forecast", metric.name))
    });
    Some(Verdict::new(reason, parts.collect::<Vec<_>>().join("; ")))
}

fn describe(why: &Unavailable) -> Verdict {
    match why {
        Unavailable::Loading => Verdict::new(reason::LOADING_HISTORY, "the operator is still fetching its history"),
        Unavailable::TooFewDays => Verdict::new(
            reason::NOT_ENOUGH_HISTORY,
            "fewer than 2 of the last 7 days have data for this time of day",
        ),
        Unavailable::NoRecentValue => Verdict::new(reason::NOT_ENOUGH_HISTORY, "it has had no value for 15 minutes"),
        Unavailable::Failed(failure) => {
            let mut text = format!(
                "the range query for its history failed: {}",
                explain::why_failed(failure)
            );
            if matches!(failure.class, FailureClass::Execution | FailureClass::Timeout) {
                text.push_str("; if the query reads many series, replace it with a recording rule");
            }
            Verdict::new(reason::HISTORY_QUERY_FAILED, text)
        }
    }
}
