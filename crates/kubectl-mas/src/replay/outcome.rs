//! The complete result of a replay, as `-o json` prints it after the conclusion.

use std::collections::HashSet;

use anyhow::{Result, ensure};
use autoscaler_api::convert::Calendar;
use autoscaler_core::{Bounds, Quantity};
use jiff::Timestamp;
use serde::Serialize;

use super::advice::caveats;
use super::advice::diagnosis::{Diagnosis, Problem, diagnose, obstacles};
use super::advice::first_run::FirstRun;
use super::advice::holdout::Search;
use super::advice::trial::Data;
use super::fetch::choose::{Choice, Deployed};
use super::simulation::forecasts::{first_step, forecasts};
use super::simulation::need::{Need, needs, recorded_needs};
use super::simulation::score::{Score, worst_hours};
use super::simulation::simulate::Simulation;
use super::simulation::trust::{NOISE, Trust};
use super::timeline::{CAP, Loads, ReplicaCounts, Requests, Timeline, with_totals};
use crate::autoscaler::Autoscaler;
use crate::metric::Metric;
use crate::setting::Setting;
use crate::time::clock;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Outcome {
    /// The autoscaler that scales the workload now.
    pub(super) present_autoscaler: Identity,
    /// The autoscaler that `--set` and the suggested patches apply to.
    pub(super) autoscaler: Identity,
    pub(super) since: Timestamp,
    pub(super) until: Timestamp,
    pub(super) interval_seconds: u32,
    pub(super) ready_after_seconds: i64,
    pub(super) stopped_after_seconds: i64,
    pub(super) capacity_percent: u32,
    /// The requests of one pod.
    pub(super) requests: Requests,
    pub(super) diagnosis: Diagnosis,
    /// The reason why no saving is estimated.
    pub(super) no_saving: Option<String>,
    /// Whether it scales on the length of a queue, without `spec.queue`.
    #[serde(skip)]
    pub(super) follows_a_queue: bool,
    /// The overloaded minutes by the metrics that show the load, if any does.
    #[serde(skip)]
    pub(super) overloaded_minutes: Option<f64>,
    pub(super) bounds_change: Option<String>,
    /// The middle of the hours in which the present settings lack the most pods.
    #[serde(skip)]
    pub(super) worst_hours: Option<Timestamp>,
    #[serde(skip)]
    pub(super) deployed: Deployed,
    pub(super) first_run: Option<FirstRun>,
    pub(super) trust: Option<Trust>,
    pub(super) recorded: Option<Run>,
    pub(super) present: Run,
    pub(super) settings: Vec<Setting>,
    pub(super) changed: Option<Run>,
    /// Whether the changed settings have a lower CPU target than the present ones.
    #[serde(skip)]
    pub(super) lowers_cpu_target: bool,
    pub(super) search: Option<Search>,
    pub(super) missing: Vec<String>,
    pub(super) cannot_know: Vec<String>,
    #[serde(skip)]
    pub(super) needs: Vec<Option<Need>>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Identity {
    pub(super) kind: String,
    pub(super) namespace: String,
    pub(super) name: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Run {
    #[serde(flatten)]
    pub(super) score: Score,
    /// Each change of the replica count, with its time. The count is null where it is unknown.
    replicas: Vec<(Timestamp, Option<u32>)>,
    #[serde(skip)]
    pub(super) replica_counts: ReplicaCounts,
}

impl Outcome {
    /// Runs and scores all replays. `loads` has one entry for each autoscaler of `Choice::all`.
    pub(super) fn new(choice: &Choice, timeline: &Timeline, loads: &[Loads], suggests: bool) -> Result<Self> {
        let policy = &choice.present.policy;
        let needs = needs(policy, &loads[0], timeline);
        let has_data = needs[timeline.counted.clone()].iter().any(Option::is_some);
        ensure!(
            has_data,
            "there is no time at which all metrics have a reliable value. {}",
            timeline.missing.join(" ")
        );

        let mut missing = timeline.missing.clone();
        let mut replay = |autoscaler: &Autoscaler, loads: &Loads| {
            let forecasts = &forecasts(autoscaler, loads, timeline);
            missing.extend(unused_parts(autoscaler, first_step(forecasts), timeline));
            let simulation = Simulation {
                autoscaler,
                loads,
                forecasts,
                timeline,
                needs: &needs,
            };
            let replica_counts = simulation.run(timeline.counted.end)?;
            anyhow::Ok(Run::new(replica_counts, autoscaler.policy.bounds, timeline, &needs))
        };
        let last = &loads[loads.len() - 1];
        let present = replay(&choice.present, &loads[0])?;
        let changed = choice.changed.as_ref().map(|it| replay(it, last)).transpose()?;
        let mut trust = None;
        if timeline.record.is_some() {
            // The recorded replicas followed the requests of their time.
            let past = with_totals(&loads[0], &timeline.by_past_requests);
            let mut with_past_requests = None;
            if !timeline.by_past_requests.is_empty() {
                with_past_requests = Some(replay(&choice.present, &past)?);
            }
            let lower = replay(&choice.present, &scaled(&past, 100 - NOISE))?;
            let higher = replay(&choice.present, &scaled(&past, 100 + NOISE))?;
            let replays =
                [with_past_requests.as_ref().unwrap_or(&present), &lower, &higher].map(|run| &run.replica_counts);
            trust = Trust::new(replays, timeline, policy.interval);
        }
        let record = trust
            .as_ref()
            .and(timeline.record.as_ref())
            .map(|it| &it.replica_counts);
        let first_run = FirstRun::new(choice, timeline, &with_totals(last, &timeline.without_start_up));
        // Keep a match, because an autoscaler that has stayed at a bound also leaves a record without changes.
        let has_never_run = first_run.is_some() && trust.as_ref().is_none_or(|trust| !trust.trusted);
        if has_never_run {
            trust = None;
        }
        let mut seen = HashSet::new();
        missing.retain(|message| seen.insert(message.clone()));

        // A search competes with the autoscaler that scales now, but the diagnosis is about the one that was named.
        let data = Data {
            choice,
            loads: last,
            present_loads: &loads[0],
            timeline,
            needs: &needs,
            record: if has_never_run { None } else { record },
            present: &present.replica_counts,
        };
        let own = Data {
            present: &changed.as_ref().unwrap_or(&present).replica_counts,
            ..data
        };
        let is_mismatch = trust.as_ref().is_some_and(|trust| !trust.trusted);
        let (diagnosis, search) = diagnose(data, own, first_run.as_ref(), is_mismatch, suggests, &mut missing)?;
        let mut outcome = Self {
            present_autoscaler: Identity::new(&choice.present),
            autoscaler: Identity::new(&choice.named),
            since: timeline.grid.time(timeline.counted.start),
            until: timeline.grid.time(timeline.counted.end),
            interval_seconds: policy.interval.get(),
            ready_after_seconds: timeline.ready_after.as_secs(),
            stopped_after_seconds: timeline.stopped_after.as_secs(),
            capacity_percent: timeline.capacity,
            requests: timeline.requests,
            diagnosis,
            no_saving: choice.why_no_saving(),
            follows_a_queue: choice.base().follows_a_queue_length(),
            worst_hours: worst_hours(&present.replica_counts, &needs, timeline),
            overloaded_minutes: overloaded_minutes(own),
            bounds_change: timeline.bounds_change.clone(),
            deployed: choice.deployed,
            first_run,
            trust,
            recorded: record.map(|record| {
                Run::new(
                    record.clone(),
                    policy.bounds,
                    timeline,
                    &recorded_needs(policy, &loads[0], timeline),
                )
            }),
            settings: choice.settings.clone(),
            changed,
            lowers_cpu_target: choice.base().has_lower_cpu_target(&choice.present),
            search,
            present,
            missing,
            cannot_know: Vec::new(),
            needs,
        };
        let real = outcome.recorded.as_ref().unwrap_or(&outcome.present);
        outcome.cannot_know = caveats::list(choice, &real.score, outcome.diagnosis.suggestion.is_some() || suggests);
        Ok(outcome)
    }

    /// Returns whether the recorded replicas are those of a workload without this autoscaler.
    pub(super) const fn has_never_run(&self) -> bool {
        self.first_run.is_some() && self.trust.is_none()
    }

    /// Returns the first run and the recorded score to compare it with, unless the autoscaler would not follow its load.
    pub(super) fn first_comparison(&self) -> Option<(&FirstRun, &Score)> {
        if matches!(
            self.diagnosis.problem,
            Problem::SuspiciousQuery | Problem::NotScaling | Problem::Stopped
        ) {
            return None;
        }
        Some((self.first_run.as_ref()?, &self.recorded.as_ref()?.score))
    }

    /// Returns whether replicas are recorded, and the replay does not match them.
    pub(super) fn is_mismatch(&self) -> bool {
        self.trust.as_ref().is_some_and(|trust| !trust.trusted)
    }
}

/// Returns the overloaded minutes of the record, or else of the replay. Only the metrics that show the load count.
fn overloaded_minutes(data: Data<'_>) -> Option<f64> {
    let present = &data.choice.present;
    let counts = |metric: &Metric| metric.shows_load() && obstacles::query_without_series(data, metric).is_none();
    let mut policy = present.policy.clone();
    policy
        .metrics
        .retain(|own| present.metrics.iter().any(|it| it.name() == own.name && counts(it)));
    if policy.metrics.is_empty() {
        return None;
    }
    let needs = &match data.record {
        Some(_) => recorded_needs(&policy, data.present_loads, data.timeline),
        None => needs(&policy, data.present_loads, data.timeline),
    };
    Some(
        Data { needs, ..data }
            .score(data.record.unwrap_or(data.present))
            .short_minutes,
    )
}

/// Returns the loads, scaled to a percentage.
fn scaled(loads: &Loads, percent: i128) -> Loads {
    let mut loads = loads.clone();
    for (_, load) in loads.iter_mut().filter(|(name, _)| *name != CAP) {
        for total in &mut load.totals {
            *total = total.map(|total| Some(Quantity::from_nanos(total.nanos() / 100 * percent)));
        }
    }
    loads
}

/// Returns a message for each schedule that is invalid, and for a forecast that begins late or never.
fn unused_parts(autoscaler: &Autoscaler, first_forecast: Option<usize>, timeline: &Timeline) -> Vec<String> {
    let errors = Calendar::new(&autoscaler.spec).errors;
    let forecast = match first_forecast {
        _ if autoscaler.spec.forecast.is_none() => None,
        None if autoscaler.metrics.iter().all(|metric| !metric.supports_forecast) => {
            Some("No metric can have a forecast: kubectl mas lint says why.".to_owned())
        }
        None => Some("There is no forecast, because it needs two days of history.".to_owned()),
        Some(first) => (first > timeline.counted.start).then(|| {
            let time = clock(timeline.grid.time(first));
            format!("There is no forecast before {time}, because it needs two days of history.")
        }),
    };
    errors.iter().map(|error| format!("{error}.")).chain(forecast).collect()
}

impl Identity {
    fn new(
        Autoscaler {
            kind, namespace, name, ..
        }: &Autoscaler,
    ) -> Self {
        let [kind, namespace, name] = [kind, namespace, name].map(String::clone);
        Self { kind, namespace, name }
    }
}

impl Run {
    fn new(replica_counts: ReplicaCounts, bounds: Bounds, timeline: &Timeline, needs: &[Option<Need>]) -> Self {
        let count = |step: usize| replica_counts[step].map(|size| size.replicas);
        let is_new = |step: &usize| *step == timeline.counted.start || count(*step) != count(step - 1);
        Self {
            score: Score::new(&replica_counts, needs, bounds, timeline, timeline.counted.clone()),
            replicas: timeline
                .counted
                .clone()
                .filter(is_new)
                .map(|step| (timeline.grid.time(step), count(step)))
                .collect(),
            replica_counts,
        }
    }
}
