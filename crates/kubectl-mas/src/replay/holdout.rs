//! Runs the search for settings on the first two thirds of the data, and validates its results on the last third.

use std::ops::Range;

use anyhow::{Result, ensure};
use autoscaler_api::KIND;
use autoscaler_api::limits::MAX_READY_AFTER_SECONDS;
use jiff::Timestamp;
use json_patch::Patch;
use serde::Serialize;

use super::choose::Choice;
use super::forecasts::{self, Forecasts};
use super::need::Need;
use super::patch;
use super::score::Score;
use super::simulate::simulate;
use super::suggest::{self, Knobs, is_worth_suggesting};
use super::timeline::{Loads, ReplicaCounts, Timeline};
use crate::autoscaler::Autoscaler;
use crate::convert::SCALED_OBJECT;
use crate::metric::Metric;
use crate::setting::Setting;

/// The maximum number of suggestions that are shown.
const MAX_SUGGESTIONS: usize = 3;
/// The shortest time with a forecast, in minutes, on which the search judges it.
const SHORTEST_FORECAST: f64 = 24.0 * 60.0;

/// The result of `--suggest`. All scores cover the last third of the data, which the search did not see.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Search {
    pub(super) unseen_since: Timestamp,
    pub(super) tried: usize,
    pub(super) present: Score,
    /// The settings that were also better in the last third, the cheapest first.
    pub(super) suggestions: Vec<Suggestion>,
    /// The settings that were better in the first two thirds, but not in the last.
    pub(super) rejected: Vec<Suggestion>,
    /// The best settings with a forecast, if the autoscaler must be rewritten to have one.
    pub(super) with_forecast: Option<Suggestion>,
    /// The reason why the search did not try a forecast.
    pub(super) no_forecast: Option<&'static str>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Suggestion {
    pub(super) settings: Vec<Setting>,
    /// The patch for the autoscaler as a `MetricAutoscaler`.
    pub(super) patch: Patch,
    /// The command that applies the settings. There is none if a metric must first be replaced by a query.
    pub(super) command: Option<String>,
    /// Whether the command patches the user's own object, and not its conversion.
    #[serde(skip)]
    pub(super) patches_original: bool,
    #[serde(flatten)]
    pub(super) score: Score,
    #[serde(skip)]
    pub(super) replica_counts: ReplicaCounts,
}

/// The data that a search runs on.
#[derive(Clone, Copy)]
pub(super) struct Data<'a> {
    pub(super) choice: &'a Choice,
    pub(super) loads: &'a Loads,
    pub(super) timeline: &'a Timeline,
    pub(super) needs: &'a [Option<Need>],
    /// The replay of the current settings.
    pub(super) present: &'a ReplicaCounts,
}

/// One search: with a forecast, or without.
struct Variant {
    /// The settings that all candidates of this search have.
    fixed: Vec<Setting>,
    /// Whether the metrics are replayed as queries of their totals, because they cannot have a forecast as they are.
    as_totals: bool,
    loads: Loads,
    forecasts: Forecasts,
}

impl Data<'_> {
    /// Searches for cheaper settings, and checks them on the last third of the data.
    pub(super) fn search_and_validate(self) -> Result<Search> {
        let (start, split, end) = self.thirds();
        let present = self.present_score(split..end);
        for (score, part) in [
            (self.present_score(start..split), "first two thirds"),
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
        let (variants, no_forecast) = self.variants()?;
        let (mut candidates, mut separate, mut tried) = (Vec::new(), Vec::new(), 0);
        for variant in variants {
            let is_separate = variant.as_totals || !variant.fixed.is_empty() && self.choice.named.kind != KIND;
            let list = if is_separate { &mut separate } else { &mut candidates };
            tried += self.search(&variant, list)?;
        }
        for list in [&mut candidates, &mut separate] {
            list.sort_by(|one, other| one.score.pod_hours.total_cmp(&other.score.pod_hours));
        }
        let holds = |it: &Suggestion| is_worth_suggesting(&it.score, &present);
        let (mut suggestions, mut rejected): (Vec<_>, Vec<_>) = candidates.into_iter().partition(holds);
        suggestions.truncate(MAX_SUGGESTIONS);
        rejected.truncate(MAX_SUGGESTIONS);
        Ok(Search {
            unseen_since: self.timeline.grid.time(split),
            tried,
            present,
            suggestions,
            rejected,
            with_forecast: separate.into_iter().find(holds),
            no_forecast,
        })
    }

    /// Returns the first scored step, the first step of the last third, and the end.
    fn thirds(self) -> (usize, usize, usize) {
        let Range { start, end } = self.timeline.counted;
        (start, end - (end - start) / 3, end)
    }

    fn present_score(self, steps: Range<usize>) -> Score {
        let bounds = self.choice.present.policy.bounds;
        Score::new(self.present, self.needs, bounds, self.timeline, steps)
    }

    /// Returns the searches to run: one with the forecast as the spec has it, and if possible one with the opposite.
    /// Otherwise also returns why the search cannot add a forecast.
    fn variants(self) -> Result<(Vec<Variant>, Option<&'static str>)> {
        let base = self.choice.base();
        let mut variants = vec![self.variant(Vec::new(), false)?];
        let off = Setting::new("forecast", "null");
        if self.choice.settings.iter().any(|given| given.overlaps(&off)) {
            return Ok((variants, None));
        }
        if base.spec.forecast.is_some() {
            variants.push(self.variant(vec![off], false)?);
            return Ok((variants, None));
        }
        let suitable: Vec<&Metric> = base.metrics.iter().filter(|it| forecasts::is_total_load(it)).collect();
        if suitable.is_empty() {
            return Ok((
                variants,
                Some("no metric is a total load, such as a request rate or CPU"),
            ));
        }
        let seconds = self.timeline.ready_after.as_secs().min(MAX_READY_AFTER_SECONDS.into());
        let on = Setting::new("forecast.readyAfterSeconds", seconds);
        let variant = self.variant(vec![on], suitable.iter().all(|metric| !metric.supports_forecast))?;
        let (start, split, _) = self.thirds();
        let first = forecasts::first_step(&variant.forecasts).map_or(split, |first| first.clamp(start, split));
        if self.present_score(first..split).minutes < SHORTEST_FORECAST {
            return Ok((variants, Some("the replay has less than about five days of data")));
        }
        variants.push(variant);
        Ok((variants, None))
    }

    fn variant(self, fixed: Vec<Setting>, as_totals: bool) -> Result<Variant> {
        let base = self.choice.base();
        let mut variant = Variant {
            fixed,
            as_totals,
            loads: if as_totals {
                forecasts::loads_as_totals(base, self.loads)
            } else {
                self.loads.clone()
            },
            forecasts: Forecasts::new(),
        };
        variant.forecasts = forecasts::forecasts(&variant.apply(base, &[])?, &variant.loads, self.timeline);
        Ok(variant)
    }

    /// Runs one search, adds its results to `found`, and returns the number of settings that it tried.
    fn search(self, variant: &Variant, found: &mut Vec<Suggestion>) -> Result<usize> {
        let Self { choice, timeline, .. } = self;
        let (start, split, end) = self.thirds();
        let replay = |settings: &[Setting], steps: Range<usize>| {
            let tried = variant.apply(choice.base(), settings)?;
            let replica_counts = simulate(
                &tried,
                (&variant.loads, &variant.forecasts),
                timeline,
                self.needs,
                steps.end,
            )?;
            let score = Score::new(&replica_counts, self.needs, tried.policy.bounds, timeline, steps);
            anyhow::Ok((score, replica_counts, tried))
        };
        // Leave out the days before a new forecast has enough history, because they would count against it.
        let first = forecasts::first_step(&variant.forecasts).filter(|_| !variant.fixed.is_empty());
        let seen = first.map_or(start, |first| first.max(start))..split;
        let knobs = Knobs::new(
            choice.base(),
            &choice.settings,
            &self.needs[seen.clone()],
            timeline.capacity,
        );
        let (results, count) = suggest::search(knobs, self.present_score(seen.clone()), |settings| {
            Some(replay(settings, seen.clone()).ok()?.0)
        });
        for settings in results {
            let (score, replica_counts, mut tried) = replay(&settings, split..end)?;
            if tried.kind == SCALED_OBJECT {
                // Make the patch set the interval that was replayed. Otherwise the converted object would keep KEDA's
                // `pollingInterval`, which `convert` writes to this field.
                tried.object["spec"]["intervalSeconds"] = tried.spec.interval_seconds.into();
            }
            let patch = json_patch::diff(&choice.named.object, &tried.object);
            let settings = [choice.settings.clone(), variant.fixed.clone(), settings].concat();
            let (command, patches_original) = patch::command(&choice.named, &settings, &patch);
            found.push(Suggestion {
                settings,
                patch,
                command: (!variant.as_totals).then_some(command),
                patches_original,
                score,
                replica_counts,
            });
        }
        Ok(count)
    }
}

impl Variant {
    fn apply(&self, base: &Autoscaler, settings: &[Setting]) -> Result<Autoscaler> {
        let changed = base.with(&[&self.fixed, settings].concat())?;
        Ok(if self.as_totals {
            forecasts::with_queries_of_totals(changed)
        } else {
            changed
        })
    }
}
