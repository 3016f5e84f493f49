//! Runs the search for settings on the first two thirds of the data, and validates its results on the last third.

use std::ops::Range;
use std::panic::resume_unwind;
use std::thread;

use anyhow::{Result, ensure};
use autoscaler_api::KIND;
use jiff::Timestamp;
use serde::Serialize;

use super::suggest::{self, Found, Knobs, SMALLEST_SAVING, is_less_overloaded, is_no_worse, merit};
use super::trial::{Data, Suggestion, Variant, WithForecast};
use crate::replay::simulation::score::Score;
use crate::setting::Setting;

/// The maximum number of suggestions that are shown.
const MAX_SUGGESTIONS: usize = 3;
/// The further saving, in percent of the pod-hours, for which settings are preferred that need another autoscaler.
const WORTH_CONVERTING: f64 = 5.0;

/// The result of `--suggest`. All scores cover the last third of the data, which the search did not see.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Search {
    pub(crate) unseen_since: Timestamp,
    pub(crate) tried: usize,
    pub(crate) present: Score,
    /// The settings that were also better in the last third, the best first.
    pub(crate) suggestions: Vec<Suggestion>,
    /// The settings that were better in the first two thirds, but not in the last.
    pub(crate) rejected: Vec<Suggestion>,
    /// The best settings with a forecast, if the autoscaler must be rewritten to have one.
    pub(crate) with_forecast: Option<Suggestion>,
    /// The reason why the search did not try a forecast.
    pub(crate) no_forecast: Option<&'static str>,
    /// The cheapest settings that remove most of the overload, if that is the autoscaler's problem.
    pub(crate) less_overload: Option<Suggestion>,
}

impl Search {
    /// Searches for cheaper settings, and with `is_overloaded` also for settings with less overload.
    pub(crate) fn new(data: Data<'_>, is_overloaded: bool) -> Result<Self> {
        let Range { start, end } = data.timeline.counted;
        let split = end - (end - start) / 3;
        let present = data.present_score(split..end);
        for (score, part) in [
            (data.present_score(start..split), "first two thirds"),
            (present, "last third"),
        ] {
            ensure!(
                score.minutes_without_data < score.minutes / 2.0,
                "--suggest needs data for more than half of the {part} of the time"
            );
        }
        ensure!(
            present.minutes >= 30.0,
            "--suggest needs at least 90 minutes of data, and preferably some weeks"
        );
        let (variants, no_forecast) = variants(data, split)?;
        let results: Vec<Found> = thread::scope(|scope| {
            let spawn = |variant| scope.spawn(move || search(data, variant, split, is_overloaded));
            let threads: Vec<_> = variants.iter().map(spawn).collect();
            let joined = threads.into_iter().map(thread::ScopedJoinHandle::join);
            joined
                .map(|result| result.unwrap_or_else(|panic| resume_unwind(panic)))
                .collect()
        });
        let mut cheaper = Vec::new();
        let mut safer = Vec::new();
        for (variant, found) in variants.iter().zip(&results) {
            for settings in &found.cheaper {
                cheaper.push(data.suggestion(variant, settings, split..end)?);
            }
            if let Some(settings) = &found.less_overload {
                safer.push(data.suggestion(variant, settings, split..end)?);
            }
        }
        cheaper.retain(|it| it.saving() >= SMALLEST_SAVING);
        cheaper.sort_by(|one, other| gain(other).total_cmp(&gain(one)));
        safer.retain(|it| is_less_overloaded(&it.score, &present));
        let needs_conversion = |it: &Suggestion| it.sets("forecast") && data.choice.named.kind != KIND;
        let (converted, own): (Vec<_>, Vec<_>) = cheaper.into_iter().partition(needs_conversion);
        let holds = |it: &Suggestion| is_no_worse(&it.score, &present);
        let (mut suggestions, mut rejected): (Vec<_>, Vec<_>) = own.into_iter().partition(holds);
        suggestions.truncate(MAX_SUGGESTIONS);
        rejected.truncate(MAX_SUGGESTIONS);
        Ok(Self {
            unseen_since: data.timeline.grid.time(split),
            tried: results.iter().map(|found| found.tried).sum(),
            present,
            suggestions,
            rejected,
            with_forecast: converted.into_iter().find(holds),
            no_forecast,
            less_overload: best(&safer).cloned(),
        })
    }

    /// Returns the suggestion that is best for the cost.
    pub(crate) fn best_saving(&self) -> Option<&Suggestion> {
        let all = self.suggestions.iter().chain(&self.with_forecast);
        best(all.filter(|it| !it.settings.is_empty()))
    }
}

/// Rates a suggestion by its saving, but prefers one that has few changes, and that keeps the user's autoscaler.
fn gain(suggestion: &Suggestion) -> f64 {
    let conversion = if suggestion.patches_original {
        0.0
    } else {
        WORTH_CONVERTING
    };
    merit(suggestion.saving(), &suggestion.settings) - conversion
}

pub(crate) fn best<'a>(suggestions: impl IntoIterator<Item = &'a Suggestion>) -> Option<&'a Suggestion> {
    suggestions
        .into_iter()
        .min_by(|one, other| gain(other).total_cmp(&gain(one)))
}

/// Returns the searches to run: one with the forecast as the spec has it, and if possible one with the opposite.
/// Otherwise also returns why the search cannot add a forecast.
fn variants(data: Data<'_>, split: usize) -> Result<(Vec<Variant>, Option<&'static str>)> {
    let mut variants = vec![data.variant(Vec::new())?];
    let off = Setting::new("forecast", "null");
    if data.choice.settings.iter().any(|given| given.overlaps(&off)) {
        return Ok((variants, None));
    }
    if data.choice.base().spec.forecast.is_some() {
        variants.push(data.variant(vec![off])?);
        return Ok((variants, None));
    }
    match data.with_forecast(split)? {
        WithForecast::Possible(variant) => variants.push(variant),
        WithForecast::Impossible(why) => return Ok((variants, Some(why))),
    }
    Ok((variants, None))
}

/// Runs one search on the steps before `split`.
fn search(data: Data<'_>, variant: &Variant, split: usize, is_overloaded: bool) -> Found {
    let Data { choice, timeline, .. } = data;
    let seen = data.judged_steps(variant, split);
    let knobs = Knobs::new(choice, &data.needs[seen.clone()], timeline.capacity);
    let estimate = |settings: &[Setting]| data.estimate(variant, settings, seen.clone()).ok();
    suggest::search(knobs, data.present_score(seen.clone()), is_overloaded, estimate)
}
