//! Names an autoscaler's most serious problem, and the change that solves it.

mod risks;

use anyhow::Result;
use serde::Serialize;

pub(super) use self::risks::find as find_risk;
use super::holdout::Search;
use super::score::Score;
use super::suggest::{self, LARGE_SAVING, is_less_overloaded, is_worth_suggesting};
use super::timeline::to_f64;
use super::trial::{Data, Suggestion};
use crate::setting::Setting;
use crate::text::{figure, percent};

/// How urgent a diagnosis is, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Severity {
    Critical,
    Warning,
    Saving,
    Ok,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) enum Problem {
    LimitedByMaximum,
    LateForRise,
    Overloaded,
    OscillatingQueue,
    Flapping,
    HeldByMemory,
    MinimumTooHigh,
    CheaperSettings,
    Healthy,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Diagnosis {
    pub(super) severity: Severity,
    pub(super) problem: Problem,
    /// What the replay found, as a sentence.
    pub(super) finding: String,
    /// What to change, as "old → new". It is empty for a healthy autoscaler.
    pub(super) change: String,
    /// The change as settings, if it can be written as such.
    pub(super) suggestion: Option<Suggestion>,
}

impl Severity {
    pub(super) const ALL: [Self; 4] = [Self::Critical, Self::Warning, Self::Saving, Self::Ok];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Saving => "saving",
            Self::Ok => "ok",
        }
    }
}

impl Problem {
    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::LimitedByMaximum => "limited by maxReplicas",
            Self::LateForRise => "late for a daily rise",
            Self::Overloaded => "often overloaded",
            Self::OscillatingQueue => "oscillates on a queue",
            Self::Flapping => "flapping",
            Self::HeldByMemory => "memory prevents scale-down",
            Self::MinimumTooHigh => "minimum too high",
            Self::CheaperSettings => "could cost less",
            Self::Healthy => "healthy",
        }
    }

    /// Returns whether the autoscaler scales up too late.
    pub(super) const fn is_lateness(self) -> bool {
        matches!(self, Self::LateForRise | Self::Overloaded)
    }
}

impl Diagnosis {
    fn new(severity: Severity, problem: Problem, finding: String) -> Self {
        Self {
            severity,
            problem,
            finding,
            change: String::new(),
            suggestion: None,
        }
    }

    /// Completes a risk with its change. Without a risk, looks for a saving.
    pub(super) fn complete(risk: Option<Self>, data: Data<'_>, search: Option<&Search>) -> Result<Self> {
        let Some(risk) = risk else {
            return without_risk(data, search);
        };
        let suggestion = match risk.problem {
            Problem::LimitedByMaximum => first(data, [vec![risks::higher_maximum(data)]], |_| true)?,
            Problem::Flapping => longer_window(data)?,
            Problem::LateForRise | Problem::Overloaded => match search.and_then(|it| it.less_overload.clone()) {
                Some(found) => Some(found),
                None => less_overload(data, risk.problem)?,
            },
            _ => None,
        };
        Ok(risk.with(suggestion))
    }

    fn with(mut self, suggestion: Option<Suggestion>) -> Self {
        if let Some(suggestion) = &suggestion {
            self.change = suggestion.changes.join(", ");
        }
        Self { suggestion, ..self }
    }

    /// Sets what to change if no suggestion is found.
    fn or_change(self, change: &str) -> Self {
        let change = change.to_owned();
        Self { change, ..self }
    }
}

fn without_risk(data: Data<'_>, search: Option<&Search>) -> Result<Diagnosis> {
    let counted = data.timeline.counted.clone();
    let bounds = data.choice.base().policy.bounds;
    let score = Score::new(data.present, data.needs, bounds, data.timeline, counted.clone());
    if data.choice.why_no_saving().is_some() {
        let finding = "It rarely reached its maximum or reversed a change.".to_owned();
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
    Ok(diagnosis.with(Some(suggestion)))
}

/// Replays each candidate on the whole period, and returns the first that is good enough.
fn first(
    data: Data<'_>,
    candidates: impl IntoIterator<Item = Vec<Setting>>,
    is_enough: impl Fn(&Suggestion) -> bool,
) -> Result<Option<Suggestion>> {
    let variant = data.variant(Vec::new(), false)?;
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
        2 * it.score.flaps <= it.baseline.flaps && !risks::is_flapping(&it.score)
    })
}

/// Tries a forecast for a rise that repeats, and then ever lower target values.
fn less_overload(data: Data<'_>, problem: Problem) -> Result<Option<Suggestion>> {
    let base = data.choice.base();
    let end = data.timeline.counted.end;
    let is_enough = |it: &Suggestion| is_less_overloaded(&it.score, &it.baseline);
    if problem == Problem::LateForRise
        && base.spec.forecast.is_none()
        && let Ok(variant) = data.with_forecast(end)?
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
