//! Finds the change that removes a risk, or else one that saves.

use anyhow::Result;

use super::{Diagnosis, FEW_MINUTES, OVERLOAD, Problem, Severity};
use crate::replay::advice::holdout::{Search, best};
use crate::replay::advice::suggest::{self, is_less_overloaded, is_worth_suggesting};
use crate::replay::advice::trial::{Data, Suggestion, WithForecast};
use crate::replay::simulation::score::Score;
use crate::replay::timeline::to_f64;
use crate::setting::Setting;
use crate::text::{figure, percent};

/// Adds to a risk the change that removes it.
pub(super) fn for_risk(risk: Diagnosis, data: Data<'_>, search: Option<&Search>) -> Result<Diagnosis> {
    let bounds = data.choice.base().policy.bounds;
    let suggestion = match risk.problem {
        // The target has one size whenever it runs.
        Problem::LimitedByMaximum if bounds.min().get().max(1) == bounds.max().get() => {
            return Ok(risk.with_advice("check that it may have more replicas before you raise the maximum"));
        }
        Problem::LimitedByMaximum if !risk.solution.is_empty() => first(data, [risk.solution.clone()], |_| true)?,
        Problem::Flapping => longer_window(data)?,
        Problem::LateForRise | Problem::Overloaded => {
            let mut found = less_overload(data, risk.problem)?;
            found.extend(search.and_then(|it| Some(it.less_overload.as_ref()?.overall())));
            best(&found).cloned()
        }
        _ => None,
    };
    Ok(risk.with_suggestion(suggestion))
}

/// Returns the diagnosis of an autoscaler without a risk: a saving, or that it is healthy.
pub(super) fn without_risk(data: Data<'_>, search: Option<&Search>) -> Result<Diagnosis> {
    let counted = data.timeline.counted.clone();
    let bounds = data.choice.base().policy.bounds;
    let score = data.score(data.present);
    if data.choice.why_no_saving().is_some() {
        let at_maximum = percent(score.minutes_at_maximum, score.minutes);
        let finding = format!("It was at its maximum for {at_maximum} of the time, and did not flap much.");
        return Ok(Diagnosis::new(Severity::Ok, Problem::Healthy, finding));
    }
    let suggestion = match search.and_then(Search::best_saving) {
        Some(found) => Some(found.overall()),
        // A search misses a minimum that was too high only in the last third.
        None => lower_minimum(data)?,
    };
    let Some(suggestion) = suggestion else {
        return Ok(healthy(data));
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

fn healthy(data: Data<'_>) -> Diagnosis {
    let bounds = data.choice.base().policy.bounds;
    let is_request_new = !data.timeline.by_past_requests.is_empty();
    let score = Score::new(
        if is_request_new {
            data.present
        } else {
            data.real_counts()
        },
        data.needs,
        bounds,
        data.timeline,
        data.timeline.comparable(),
    );
    let basis = if is_request_new {
        " in a replay with today's request"
    } else if data.timeline.bounds_change.is_some() {
        " since its bounds changed"
    } else {
        ""
    };
    let overloaded = format!("{} of the time{basis}", percent(score.short_minutes, score.minutes));
    let mut finding = if score.short_minutes <= OVERLOAD[0] * score.minutes {
        format!("It followed its load, and was overloaded for {overloaded}.")
    } else if score.short_minutes < FEW_MINUTES {
        format!("It was overloaded for {overloaded}, but that overload was too short to be a risk.")
    } else {
        format!(
            "It was overloaded for {overloaded}. Most of that was slight, or caused by starting pods, a schedule or a cap."
        )
    };
    let min = bounds.lowest().get();
    if min > 2
        && let Some(budget) = data.choice.budgets.blocking(min - 1)
    {
        finding = format!("{finding} With a lower minimum, PodDisruptionBudget {budget} could block node drains.");
    }
    Diagnosis::new(Severity::Ok, Problem::Healthy, finding)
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
    let mut minimums = suggest::minimums(base, &data.choice.budgets, &data.needs[data.timeline.counted.clone()]);
    minimums.retain(|other| *other < base.policy.bounds.min().get());
    let candidates = minimums
        .into_iter()
        .map(|other| vec![Setting::new("minReplicas", other)]);
    first(data, candidates, |it| is_worth_suggesting(&it.score, &it.baseline))
}

fn longer_windows(data: Data<'_>) -> impl Iterator<Item = Vec<Setting>> {
    let window = data.choice.base().policy.scale_down.window.get();
    let longer = [300, 600, 900, 1_800].into_iter().filter(move |other| *other > window);
    longer.map(|other| vec![Setting::new(suggest::WINDOW, other)])
}

fn longer_window(data: Data<'_>) -> Result<Option<Suggestion>> {
    first(data, longer_windows(data), |it| {
        2 * it.score.flaps <= it.baseline.flaps && !it.score.is_flapping()
    })
}

/// Returns the remedies that remove at least half of the overload: a forecast for a rise that repeats, and a lower
/// target value.
fn less_overload(data: Data<'_>, problem: Problem) -> Result<Vec<Suggestion>> {
    let base = data.choice.base();
    let end = data.timeline.counted.end;
    let is_enough = |it: &Suggestion| is_less_overloaded(&it.score, &it.baseline);
    let mut found = Vec::new();
    if problem == Problem::LateForRise
        && base.spec.forecast.is_none()
        && let WithForecast::Possible(variant) = data.with_forecast(end)?
    {
        // A forecast has no tolerance upward, so it can flap while the load is flat.
        for window in [Vec::new()].into_iter().chain(longer_windows(data)) {
            let suggestion = data.suggestion(&variant, &window, data.judged_steps(&variant, end))?;
            if is_enough(&suggestion) {
                found.push(suggestion);
                break;
            }
        }
    }
    let targets = [90, 80, 70, 60, 50].map(|percent| suggest::scaled_targets(base, percent));
    found.extend(first(data, targets, is_enough)?);
    Ok(found)
}
