//! Finds the change that removes a risk, or else one that saves.

use anyhow::Result;

use super::{Diagnosis, Problem, Severity};
use crate::replay::holdout::Search;
use crate::replay::suggest::{self, LARGE_SAVING, is_less_overloaded, is_worth_suggesting};
use crate::replay::timeline::to_f64;
use crate::replay::trial::{Data, Suggestion, WithForecast};
use crate::setting::Setting;
use crate::text::{figure, percent};

/// Adds to a risk the change that removes it.
pub(in crate::replay) fn for_risk(risk: Diagnosis, data: Data<'_>, search: Option<&Search>) -> Result<Diagnosis> {
    let suggestion = match risk.problem {
        Problem::LimitedByMaximum => first(data, [risk.solution.clone()], |_| true)?,
        Problem::Flapping => longer_window(data)?,
        Problem::LateForRise | Problem::Overloaded => match search.and_then(|it| it.less_overload.clone()) {
            Some(found) => Some(found),
            None => less_overload(data, risk.problem)?,
        },
        _ => None,
    };
    Ok(risk.with_suggestion(suggestion))
}

/// Returns the diagnosis of an autoscaler without a risk: a saving, or that it is healthy.
pub(in crate::replay) fn without_risk(data: Data<'_>, search: Option<&Search>) -> Result<Diagnosis> {
    let counted = data.timeline.counted.clone();
    let bounds = data.choice.base().policy.bounds;
    let score = data.score(data.present);
    if data.choice.why_no_saving().is_some() {
        let at_maximum = percent(score.minutes_at_maximum, score.minutes);
        let finding = format!("It was at its maximum for {at_maximum} of the time, and did not flap much.");
        return Ok(Diagnosis::new(Severity::Ok, Problem::Healthy, finding));
    }
    let suggestion = match search {
        Some(search) => search.cheapest().cloned(),
        None => lower_minimum(data)?,
    };
    let Some(suggestion) = suggestion else {
        let overloaded = percent(score.short_minutes, score.minutes);
        let finding = format!("It followed its load, and was overloaded for {overloaded} of the time.");
        return Ok(Diagnosis::new(Severity::Ok, Problem::Healthy, finding));
    };
    let counts = suggestion.replica_counts[counted.clone()].iter().flatten();
    let falls_below_minimum = counts.filter(|count| count.replicas < bounds.min().get()).count() > counted.len() / 5;
    let diagnosis = if falls_below_minimum {
        let at_minimum = percent(score.minutes_at_minimum, score.minutes);
        let is_at_minimum = |step: &usize| data.present[*step].is_some_and(|it| it.replicas == bounds.min().get());
        let needs = counted.filter(is_at_minimum).filter_map(|step| data.needs[step]);
        let loads: Vec<f64> = needs.map(|need| need.at_target(data.timeline)).collect();
        let finding = format!(
            "It stayed at its minimum of {} for {at_minimum} of the time, while the load needed {} on average.",
            bounds.min(),
            figure(loads.iter().sum::<f64>() / to_f64(loads.len().max(1)))
        );
        Diagnosis::new(Severity::Saving, Problem::MinimumTooHigh, finding)
    } else {
        let finding = "Other settings serve the same load with fewer pods.".to_owned();
        Diagnosis::new(Severity::Saving, Problem::CheaperSettings, finding)
    };
    Ok(diagnosis.with_suggestion(Some(suggestion)))
}

/// Replays each candidate on the whole period, and returns the first that is good enough.
fn first(
    data: Data<'_>,
    candidates: impl IntoIterator<Item = Vec<Setting>>,
    is_enough: impl Fn(&Suggestion) -> bool,
) -> Result<Option<Suggestion>> {
    let variant = data.variant(Vec::new())?;
    // Settings can be invalid for this autoscaler, such as a minimum below that of a membership.
    let replay = |settings: Vec<Setting>| data.suggestion(&variant, &settings, data.timeline.counted.clone()).ok();
    Ok(candidates.into_iter().filter_map(replay).find(is_enough))
}

fn lower_minimum(data: Data<'_>) -> Result<Option<Suggestion>> {
    let base = data.choice.base();
    let mut minimums = suggest::minimums(base, &data.needs[data.timeline.counted.clone()]);
    minimums.retain(|other| *other < base.policy.bounds.min().get());
    let candidates = minimums
        .into_iter()
        .map(|other| vec![Setting::new("minReplicas", other)]);
    first(data, candidates, |it| {
        it.saving() >= LARGE_SAVING && is_worth_suggesting(&it.score, &it.baseline)
    })
}

fn longer_window(data: Data<'_>) -> Result<Option<Suggestion>> {
    let window = data.choice.base().policy.scale_down.window.get();
    let longer = [300, 600, 900, 1_800].into_iter().filter(|other| *other > window);
    let candidates = longer.map(|other| vec![Setting::new(suggest::WINDOW, other)]);
    first(data, candidates, |it| {
        2 * it.score.flaps <= it.baseline.flaps && !it.score.is_flapping()
    })
}

/// Tries a forecast for a rise that repeats, and then ever lower target values.
fn less_overload(data: Data<'_>, problem: Problem) -> Result<Option<Suggestion>> {
    let base = data.choice.base();
    let end = data.timeline.counted.end;
    let is_enough = |it: &Suggestion| is_less_overloaded(&it.score, &it.baseline);
    if problem == Problem::LateForRise
        && base.spec.forecast.is_none()
        && let WithForecast::Possible(variant) = data.with_forecast(end)?
    {
        let suggestion = data.suggestion(&variant, &[], data.judged_steps(&variant, end))?;
        if is_enough(&suggestion) {
            return Ok(Some(suggestion));
        }
    }
    first(
        data,
        [90, 80, 70, 60, 50].map(|percent| suggest::scaled_targets(base, percent)),
        is_enough,
    )
}
