//! Replays other settings, and turns them into a suggestion that the user can apply.

use std::collections::HashSet;
use std::ops::Range;

use anyhow::Result;
use autoscaler_api::limits::MAX_READY_AFTER_SECONDS;
use autoscaler_core::Target;
use json_patch::Patch;
use serde::Serialize;

use super::{change, patch, total_load};
use crate::autoscaler::Autoscaler;
use crate::manifest::SCALED_OBJECT;
use crate::metric::Metric;
use crate::replay::fetch::choose::Choice;
use crate::replay::simulation::forecasts::{self, Forecasts};
use crate::replay::simulation::need::{Need, needs};
use crate::replay::simulation::score::Score;
use crate::replay::simulation::simulate::Simulation;
use crate::replay::timeline::{Loads, ReplicaCounts, Timeline};
use crate::setting::Setting;

/// The shortest time with a forecast, in minutes, on which it is judged.
const SHORTEST_FORECAST: f64 = 24.0 * 60.0;

const TIME_ZONE_COMMENT: &str = "  # The forecast needs the time zone of your users:\n  # timeZone: Europe/Berlin\n";

#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(
    clippy::struct_excessive_bools,
    reason = "each is the independent cause of one caution"
)]
pub(crate) struct Suggestion {
    pub(crate) settings: Vec<Setting>,
    /// The settings as "old → new".
    #[serde(rename = "whatToChange")]
    pub(crate) changes: Vec<String>,
    /// The patch for the autoscaler as a `MetricAutoscaler`.
    pub(crate) patch: Patch,
    /// The command that applies the settings. There is none if a metric must first be replaced by a query.
    pub(crate) command: Option<String>,
    /// The changed fields of the user's own object, or else a complete `MetricAutoscaler`.
    pub(crate) yaml: String,
    /// Whether the user's own object can have the settings, so that it needs no conversion.
    #[serde(skip)]
    pub(crate) patches_original: bool,
    #[serde(skip)]
    pub(crate) raises_target: bool,
    #[serde(skip)]
    pub(crate) lowers_cpu_target: bool,
    /// The reason why a budget may prevent every eviction at the lower minimum of these settings.
    #[serde(skip)]
    pub(crate) budget_doubt: Option<&'static str>,
    #[serde(skip)]
    pub(crate) needs_time_zone: bool,
    #[serde(flatten)]
    pub(crate) score: Score,
    /// The score of the present settings on the same steps.
    #[serde(skip)]
    pub(crate) baseline: Score,
    /// The score and the baseline of the whole period.
    #[serde(skip)]
    overall: [Score; 2],
    #[serde(skip)]
    pub(crate) replica_counts: ReplicaCounts,
}

/// The data on which settings are tried.
#[derive(Clone, Copy)]
pub(crate) struct Data<'a> {
    pub(crate) choice: &'a Choice,
    pub(crate) loads: &'a Loads,
    /// The loads of the autoscaler that scales now, from which the needs follow.
    pub(crate) present_loads: &'a Loads,
    pub(crate) timeline: &'a Timeline,
    pub(crate) needs: &'a [Option<Need>],
    /// The recorded replica counts, unless the present autoscaler has never run.
    pub(crate) record: Option<&'a ReplicaCounts>,
    /// The replay to compare with.
    pub(crate) present: &'a ReplicaCounts,
}

/// The autoscaler with a forecast, or without.
pub(crate) struct Variant {
    /// The settings that all trials of this variant have.
    pub(crate) fixed: Vec<Setting>,
    /// Whether the metrics are replayed as queries of their totals, because they cannot have a forecast as they are.
    as_totals: bool,
    loads: Loads,
    forecasts: Forecasts,
}

pub(crate) enum WithForecast {
    Possible(Variant),
    /// The reason why a forecast cannot be judged.
    Impossible(&'static str),
}

impl Suggestion {
    /// Returns the saved pod-hours of the whole period, in percent.
    pub(crate) fn saving(&self) -> f64 {
        self.overall[0].saving(&self.overall[1])
    }

    /// Returns this suggestion with the scores of the whole period.
    pub(crate) fn overall(&self) -> Self {
        let [score, baseline] = self.overall;
        Self {
            score,
            baseline,
            ..self.clone()
        }
    }

    pub(crate) fn sets(&self, field: &str) -> bool {
        self.settings
            .iter()
            .any(|setting| setting.steps().next() == Some(field))
    }
}

impl<'a> Data<'a> {
    /// Returns the recorded replica counts if they belong to this autoscaler, and else the replayed ones.
    pub(crate) fn real_counts(self) -> &'a ReplicaCounts {
        match self.record {
            Some(record) if self.choice.changed.is_none() => record,
            Some(_) | None => self.present,
        }
    }

    /// Returns the needs of some metrics. `includes` gets `None` for the metric of `spec.queue`.
    pub(crate) fn needs_of(self, includes: impl Fn(Option<&Metric>) -> bool) -> Vec<Option<Need>> {
        let present = &self.choice.present;
        let mut policy = present.policy.clone();
        policy
            .metrics
            .retain(|own| includes(present.metrics.iter().find(|it| it.name() == own.name)));
        needs(&policy, self.present_loads, self.timeline)
    }

    pub(crate) fn present_score(self, steps: Range<usize>) -> Score {
        let bounds = self.choice.present.policy.bounds;
        Score::new(self.present, self.needs, bounds, self.timeline, steps)
    }

    /// Scores some replica counts on the whole period, within the bounds of the named autoscaler.
    pub(crate) fn score(self, counts: &ReplicaCounts) -> Score {
        let bounds = self.choice.base().policy.bounds;
        Score::new(counts, self.needs, bounds, self.timeline, self.timeline.counted.clone())
    }

    pub(crate) fn variant(self, fixed: Vec<Setting>) -> Result<Variant> {
        self.new_variant(fixed, false)
    }

    fn new_variant(self, fixed: Vec<Setting>, as_totals: bool) -> Result<Variant> {
        let base = self.choice.base();
        let mut variant = Variant {
            fixed,
            as_totals,
            loads: if as_totals {
                total_load::loads(base, self.loads, self.timeline.grid)
            } else {
                self.loads.clone()
            },
            forecasts: Forecasts::new(),
        };
        variant.forecasts = forecasts::forecasts(&variant.apply(base, &[])?, &variant.loads, self.timeline);
        Ok(variant)
    }

    /// Returns the variant that adds a forecast, if the steps before `end` suffice to judge it.
    pub(crate) fn with_forecast(self, end: usize) -> Result<WithForecast> {
        let metrics = self.choice.base().metrics.iter();
        let suitable: Vec<&Metric> = metrics.filter(|it| it.is_total_load()).collect();
        if suitable.is_empty() {
            return Ok(WithForecast::Impossible(
                "no metric is a total load, such as a request rate or CPU, without prometheus.series",
            ));
        }
        let seconds = self.timeline.ready_after.as_secs().min(MAX_READY_AFTER_SECONDS.into());
        let on = Setting::new("forecast.readyAfterSeconds", seconds);
        let variant = self.new_variant(vec![on], suitable.iter().all(|metric| !metric.supports_forecast))?;
        let first = forecasts::first_step(&variant.forecasts);
        let first = first.map_or(end, |first| first.clamp(self.timeline.counted.start, end));
        if self.present_score(first..end).minutes < SHORTEST_FORECAST {
            return Ok(WithForecast::Impossible(
                "the replay has less than about five days of data",
            ));
        }
        Ok(WithForecast::Possible(variant))
    }

    /// Returns the steps before `end` on which a variant is judged. They leave out the days before a new forecast has
    /// enough history, because those would count against it.
    pub(crate) fn judged_steps(self, variant: &Variant, end: usize) -> Range<usize> {
        let start = self.timeline.counted.start;
        match forecasts::first_step(&variant.forecasts) {
            Some(first) if !variant.fixed.is_empty() => first.max(start)..end,
            Some(_) | None => start..end,
        }
    }

    /// Returns the approximate score of some settings.
    pub(crate) fn estimate(self, variant: &Variant, settings: &[Setting], steps: Range<usize>) -> Result<Score> {
        let tried = variant.apply(self.choice.base(), settings)?;
        let replica_counts = self.simulation(&tried, variant).estimate(steps.end)?;
        Ok(Score::new(
            &replica_counts,
            self.needs,
            tried.policy.bounds,
            self.timeline,
            steps,
        ))
    }

    /// Replays some settings, and scores them on `steps`.
    pub(crate) fn suggestion(self, variant: &Variant, settings: &[Setting], steps: Range<usize>) -> Result<Suggestion> {
        let Choice { named, .. } = self.choice;
        let mut tried = variant.apply(self.choice.base(), settings)?;
        let mut replica_counts = self.simulation(&tried, variant).run(steps.end)?;
        let judged = self.judged_steps(variant, steps.end);
        let [score, whole] = [&steps, &judged].map(|steps| {
            Score::new(
                &replica_counts,
                self.needs,
                tried.policy.bounds,
                self.timeline,
                steps.clone(),
            )
        });
        let lowers_minimum = tried.policy.bounds.lowest() < named.policy.bounds.lowest();
        // The plot must not show the days on which a new forecast had no history yet.
        replica_counts[..judged.start].fill(None);
        if tried.kind == SCALED_OBJECT {
            // Make the patch set the interval that was replayed. Otherwise the converted object would keep KEDA's
            // `pollingInterval`, which `convert` writes to this field.
            tried.object["spec"]["intervalSeconds"] = tried.spec.interval_seconds.into();
        }
        if variant.as_totals {
            total_load::write_queries(&mut tried, &self.timeline.total_queries);
        }
        let mut settings = [&self.choice.settings, &variant.fixed, settings].concat();
        // A suggestion replaces what `--set` has given for the same field.
        let mut fields = HashSet::new();
        settings.reverse();
        settings.retain(|it| fields.insert(it.steps().collect::<Vec<_>>().join("/")));
        settings.reverse();
        let mut edit = patch::edit(named, &settings, &tried.object);
        let needs_time_zone = tried.spec.forecast.is_some() && tried.spec.time_zone.is_none();
        if needs_time_zone {
            edit.yaml.push_str(TIME_ZONE_COMMENT);
        }
        let amount = |metric: &Metric| metric.policy.target.map(Target::amount);
        let mut metrics = tried.metrics.iter().zip(&named.metrics);
        Ok(Suggestion {
            changes: settings.iter().map(|it| change::describe(named, it)).collect(),
            settings,
            patch: json_patch::diff(&named.object, &tried.object),
            command: (edit.patches_original || !variant.as_totals).then_some(edit.command),
            yaml: edit.yaml,
            patches_original: edit.patches_original,
            raises_target: metrics.any(|(new, old)| amount(new) > amount(old)),
            lowers_cpu_target: tried.has_lower_cpu_target(&self.choice.present),
            needs_time_zone,
            budget_doubt: if lowers_minimum {
                self.choice.budgets.doubt
            } else {
                None
            },
            overall: [whole, self.present_score(judged)],
            score,
            baseline: self.present_score(steps),
            replica_counts,
        })
    }

    fn simulation(self, autoscaler: &'a Autoscaler, variant: &'a Variant) -> Simulation<'a> {
        Simulation {
            autoscaler,
            loads: &variant.loads,
            forecasts: &variant.forecasts,
            timeline: self.timeline,
            needs: self.needs,
        }
    }
}

impl Variant {
    fn apply(&self, base: &Autoscaler, settings: &[Setting]) -> Result<Autoscaler> {
        let mut changed = base.with(&[&self.fixed, settings].concat())?;
        if self.as_totals {
            total_load::read_as_totals(&mut changed);
        }
        Ok(changed)
    }
}
