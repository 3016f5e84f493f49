//! Fetches the data of a replay from Prometheus: the recorded replicas and each metric's load. Records which data is
//! missing.

pub(crate) mod mistakes;
mod pods;
mod start_up;

use std::collections::BTreeMap;

use anyhow::{Context, Result, anyhow, ensure};
use autoscaler_core::queue::NAME as QUEUE;
use autoscaler_core::{Cause, Quantity, TargetKind, WhenMissing, WhenNan, explain};
use autoscaler_promql::PlannedQuery;
use autoscaler_promql::archive::Archive;
use jiff::SignedDuration;
use serde_json::Value;

use super::choose::Choice;
use super::queries::{Hints, Installation, Queries};
use super::ranges::Ranges;
use super::{queue, record};
use crate::autoscaler::Autoscaler;
use crate::convert;
use crate::metric::Metric;
use crate::replay::Assumptions;
use crate::replay::simulation::forecasts::history_points;
use crate::replay::timeline::{CAP, Load, Loads, NoSeries, Record, Sample, Sharing, Timeline, TotalQuery, Totals};

use crate::time::clock;

/// The interval at which metrics-server collects samples.
const RESOLUTION: SignedDuration = SignedDuration::from_secs(15);

#[derive(Debug)]
pub(crate) struct Gatherer<'a> {
    ranges: Ranges<'a>,
    hints: &'a Hints,
    workload: Option<&'a Value>,
    installation: Installation,
    /// Results by query text, so that each query is sent only once.
    results: Vec<(String, Vec<Sample>)>,
    record: Option<Record>,
    total_queries: BTreeMap<String, TotalQuery>,
    by_past_requests: Totals,
    /// Today's request of one pod for each utilization, by the query of that request.
    todays_requests: BTreeMap<String, f64>,
    missing: Vec<String>,
}

impl<'a> Gatherer<'a> {
    pub(crate) fn new(ranges: Ranges<'a>, hints: &'a Hints, workload: Option<&'a Value>) -> Self {
        Self {
            workload,
            installation: Installation::default(),
            ranges,
            hints,
            results: Vec::new(),
            record: None,
            total_queries: BTreeMap::new(),
            by_past_requests: Totals::new(),
            todays_requests: BTreeMap::new(),
            missing: Vec::new(),
        }
    }

    /// Fetches the timeline, and the metric values of each chosen autoscaler. `since` is the first step that counts in
    /// the score.
    pub(crate) async fn gather(
        mut self,
        choice: &Choice,
        since: usize,
        assumed: Assumptions,
        suggests: bool,
    ) -> Result<(Timeline, Vec<Loads>)> {
        self.hints
            .check(choice.all().flat_map(|autoscaler| &autoscaler.metrics))?;
        let queries = self.queries(&choice.present).replica_counts(&choice.named.name);
        let pace = (choice.named.policy.interval, assumed.ready_after);
        let (record, ready_after) = record::read(&mut self.ranges, &queries, pace, &mut self.missing).await?;
        self.record = record;
        let mut loads = Vec::new();
        let mut earlier = Gatherer::new(
            self.ranges.with_grid(self.ranges.grid.week_before()),
            self.hints,
            self.workload,
        );
        for autoscaler in choice.all() {
            let mut own = self.loads(autoscaler).await?;
            // There is no earlier history if the data begins within the period.
            let has_earlier = own.values().any(|load| load.totals[0].number().is_some());
            if autoscaler.spec.forecast.is_some() || suggests && has_earlier {
                earlier.installation = self.installation;
                earlier.todays_requests.clone_from(&self.todays_requests);
                self.missing.extend(earlier.add_history(autoscaler, &mut own).await);
            }
            loads.push(own);
        }
        let (grid, scraping) = (self.ranges.grid, self.scraping(choice, &loads).await?);
        let first = self.first_with_data(&choice.present, &loads[0], &scraping)?;
        let counted = first.max(since)..grid.steps;
        let requests = self.pod_requests(&choice.present).await;
        let minutes = self.ranges.with_grid(grid.minutes_from(counted.start));
        let (is_hpa_recorded, bounds_change) = record::bounds(minutes, &self.queries(&choice.present).bounds()).await?;
        let (changed_at, bounds_change) = bounds_change.unzip();
        // A new autoscaler has too little record of its own. It counts as a first run instead.
        let created = if choice.is_new(grid) {
            None
        } else {
            choice.present.created()
        };
        let without_start_up = self.without_start_up(&choice.present, &loads[0]).await?;
        let Self {
            by_past_requests,
            record,
            total_queries,
            mut missing,
            ranges,
            ..
        } = self;
        if first > since {
            let time = clock(grid.time(first));
            missing.push(format!(
                "There is no load before {time}, so the replay begins there. Prometheus keeps 15 days by default."
            ));
        }
        let warned = |warning| format!("Responses with a warning count as no data: {warning}");
        missing.extend(ranges.warnings.iter().map(warned));
        let timeline = Timeline {
            grid,
            first,
            counted,
            record,
            scraping,
            ready_after,
            stopped_after: assumed.stopped_after,
            capacity: assumed.capacity.unwrap_or_else(|| tolerated_percent(&choice.present)),
            requests,
            total_queries,
            is_hpa_recorded,
            bounds_change,
            unchanged_since: changed_at
                .max(created)
                .map_or(0, |at| grid.whole_steps_in(at.duration_since(grid.time(0)))),
            by_past_requests,
            without_start_up,
            long_ranges: Vec::new(),
            mistake: None,
            missing,
        };
        Ok((timeline, loads))
    }

    /// Adds this gatherer's period as history to each load that may get a forecast. Returns a message for each failure.
    /// The replay goes on without that history, because Prometheus often keeps no more than the replayed period.
    async fn add_history(&mut self, autoscaler: &Autoscaler, loads: &mut Loads) -> Vec<String> {
        let mut failures = Vec::new();
        let metrics = autoscaler.metrics.iter();
        for metric in metrics.filter(|it| it.supports_forecast || it.is_total_load()) {
            let week = self.load(autoscaler, metric).await;
            match (week, loads.get_mut(metric.name())) {
                (Ok(week), Some(load)) => load.earlier = history_points(&week.totals, self.ranges.grid).collect(),
                (Err(error), _) => failures.push(format!(
                    "A forecast of metric {} has no history before the replayed period: {}.",
                    metric.name(),
                    format!("{error:#}").trim_end_matches('.')
                )),
                (Ok(_), None) => {}
            }
        }
        failures
    }

    /// Returns for each step whether Prometheus had any scrape targets. The query is expensive on a large Prometheus,
    /// so it is sent only if a missing value can count as zero.
    async fn scraping(&mut self, choice: &Choice, loads: &[Loads]) -> Result<Vec<bool>> {
        let mut policies = choice.all().flat_map(|autoscaler| &autoscaler.policy.metrics);
        let may_be_zero = policies.any(|it| it.when_missing == WhenMissing::Zero || it.when_nan == WhenNan::Zero);
        let mut totals = loads.iter().flat_map(Loads::values).flat_map(|load| &load.totals);
        if !may_be_zero || totals.all(|total| total.number().is_some()) {
            return Ok(Vec::new());
        }
        let query = self.queries(&choice.present).scrape_targets();
        let targets = self.ranges.fetch_shared("the scrape targets", &query).await?;
        Ok(targets.iter().map(|count| matches!(count, Sample::Number(_))).collect())
    }

    /// Returns the first step with data. Ignores queries that depend only on the time, because they always have a
    /// value. A missing series, or the 0 of `or vector(0)`, counts as data (zero load) only once the workload exists.
    /// Such a query also returns its default before its series existed, so a default other than 0 counts as load.
    fn first_with_data(&self, present: &Autoscaler, loads: &Loads, scraping: &[bool]) -> Result<usize> {
        let measured = present.metrics.iter().filter(|metric| !metric.is_a_schedule());
        let mut measured: Vec<_> = measured
            .map(|it| (&loads[it.name()].totals, it.has_default()))
            .collect();
        if present.spec.queue.is_some() {
            measured.push((&loads[QUEUE].totals, false));
        }
        let is_recorded = |step: usize| {
            self.record
                .as_ref()
                .is_some_and(|record| record.replica_counts[step].is_some())
        };
        let is_idle = |step: usize| scraping.get(step) == Some(&true) && is_recorded(step);
        let has_number = |step: usize, default_counts: bool| {
            measured.is_empty()
                || measured
                    .iter()
                    .any(|(totals, has_default)| match totals[step].number() {
                        Some(Quantity::ZERO) if *has_default => default_counts,
                        number => number.is_some(),
                    })
        };
        let mut steps = 0..self.ranges.grid.steps;
        let first = steps
            .clone()
            .find(|step| has_number(*step, is_recorded(*step)) || is_idle(*step));
        // A query that has returned only its default is replayed anyway, so that the diagnosis can report that.
        let first = first.or_else(|| steps.find(|step| has_number(*step, true)));
        first.ok_or_else(|| {
            let message = format!(
                "no metric has a value in that period. {}",
                self.missing.last().map_or("", String::as_str)
            );
            match present
                .metrics
                .iter()
                .find(|it| present.has_own_query(it) && is_empty(&loads[it.name()].totals))
            {
                Some(metric) => no_series(metric, message),
                None => anyhow!(message),
            }
        })
    }

    async fn loads(&mut self, autoscaler: &Autoscaler) -> Result<Loads> {
        let mut loads = Loads::new();
        for metric in &autoscaler.metrics {
            let about = || format!("metric {} of {} {}", metric.name(), autoscaler.kind, autoscaler.name);
            let load = self.load(autoscaler, metric).await.with_context(about)?;
            let has = |sample| load.totals.contains(&sample);
            if load.totals.iter().all(|total| total.number().is_none()) {
                let may_be_absent =
                    metric.policy.when_missing != WhenMissing::Hold || metric.policy.when_nan != WhenNan::Hold;
                let generated = metric
                    .query
                    .as_ref()
                    .filter(|_| !autoscaler.has_own_query(metric) && !metric.is_a_schedule());
                let of_exporter = generated.map(|query| {
                    let needs = convert::exporter_of(&autoscaler.original, query.text());
                    format!("Prometheus has no result for {}, which needs {needs}", query.text())
                });
                let why = if has(Sample::Several) {
                    "its query returns several series, but must return one"
                } else if let Some(why) = &of_exporter {
                    why
                } else {
                    "its query returns no value in that period: check its names and labels, --since and --until"
                };
                if !may_be_absent && autoscaler.has_own_query(metric) && is_empty(&load.totals) {
                    return Err(no_series(metric, format!("{}: {why}", about())));
                }
                ensure!(may_be_absent && !has(Sample::Several), "{}: {why}", about());
                self.missing.push(format!("There is no data for {}: {why}.", about()));
            } else if has(Sample::Several) {
                self.missing.push(format!(
                    "At times {} has several series, which counts as no data.",
                    about()
                ));
            }
            loads.insert(metric.name().to_owned(), load);
        }
        if let Some(slots) = self.queue(autoscaler).await? {
            loads.insert(QUEUE.to_owned(), slots);
        }
        if let Some(cap) = &autoscaler.spec.max_replicas_from {
            loads.insert(CAP.to_owned(), self.cap(&cap.query).await.context(CAP)?);
        }
        Ok(loads)
    }

    /// Returns the slots of `spec.queue`, if the autoscaler has one.
    async fn queue(&mut self, autoscaler: &Autoscaler) -> Result<Option<Load>> {
        let (Some(settings), Some(metric)) = (autoscaler.policy.queue, autoscaler.policy.metrics.last()) else {
            return Ok(None);
        };
        let mut parts = Vec::new();
        for part in &autoscaler.queue_parts {
            let about = format!("{} of {} {}", part.name(), autoscaler.kind, autoscaler.name);
            let load = self.load(autoscaler, part).await.context(about.clone())?;
            if load.totals.iter().all(|total| total.number().is_none()) {
                let why = "its query never returns exactly one number in that period: check it, --since and --until";
                let may_be_empty = part.may_be_empty() || part.policy.when_missing != WhenMissing::Hold;
                if !may_be_empty && is_empty(&load.totals) {
                    return Err(no_series(part, format!("{about}: {why}")));
                }
                ensure!(
                    may_be_empty && !load.totals.contains(&Sample::Several),
                    "{about}: {why}"
                );
                self.missing.push(format!("There is no data for {about}: {why}."));
            }
            parts.push((part.name(), load));
        }
        Ok(Some(queue::slots(settings, metric, &parts, self.record.as_ref())))
    }

    async fn cap(&mut self, query: &str) -> Result<Load> {
        let totals = self.fetch(CAP, query).await?;
        ensure!(
            totals.iter().any(|total| *total != Sample::Several),
            "its query returns several series, but must return one"
        );
        if is_empty(&totals) {
            self.missing.push(format!(
                "The query of {CAP} has no result in that period, so no cap applies."
            ));
        }
        Ok(Load {
            totals,
            earlier: Vec::new(),
            sharing: Sharing::Total,
            spans: SignedDuration::ZERO,
            is_checked: true,
        })
    }

    async fn load(&mut self, autoscaler: &Autoscaler, metric: &Metric) -> Result<Load> {
        if let Some(resource) = metric.resource() {
            let totals = self.resource(autoscaler, metric, resource).await?;
            return Ok(self.per_pod_load(metric, totals, RESOLUTION));
        }
        let (mut query, is_of_pods) = self.queries(autoscaler).metric_query(metric)?;
        let about = format!("metric {}", metric.name());
        let mut totals = self.fetch(&about, &query).await?;
        let spans = metric.query.as_ref().map_or(RESOLUTION, PlannedQuery::spans);
        if is_of_pods && metric.query.is_some() && is_empty(&totals) && self.switch_to_pod_names(autoscaler).await? {
            (query, _) = self.queries(autoscaler).metric_query(metric)?;
            totals = self.fetch(&about, &query).await?;
        }
        self.total_queries
            .insert(metric.name().to_owned(), TotalQuery { query, unit: 1.0 });
        if is_of_pods {
            return Ok(self.per_pod_load(metric, totals, spans));
        }
        if metric
            .policy
            .target
            .is_none_or(|target| target.kind() != TargetKind::Value)
        {
            return Ok(Load {
                totals,
                earlier: Vec::new(),
                sharing: Sharing::Total,
                spans,
                is_checked: metric.spec.is_checked(),
            });
        }
        let record = self.record.as_ref().ok_or_else(|| {
            anyhow!(
                "a metric with a target of type value can be replayed only if the replica counts were recorded. {}",
                self.missing[0]
            )
        })?;
        for (total, size) in totals.iter_mut().zip(&record.replica_counts) {
            *total = total.map(|mean| {
                Some(Quantity::from_nanos(
                    mean.nanos().saturating_mul((*size)?.ready.max(1).into()),
                ))
            });
        }
        Ok(Load {
            totals,
            earlier: Vec::new(),
            sharing: Sharing::Mean,
            spans,
            is_checked: metric.spec.is_checked(),
        })
    }

    /// Builds the load of a per-pod metric. A missing sample counts as zero while the workload had no replicas.
    fn per_pod_load(&self, metric: &Metric, mut totals: Vec<Sample>, spans: SignedDuration) -> Load {
        for (total, size) in totals
            .iter_mut()
            .zip(self.record.iter().flat_map(|record| &record.replica_counts))
        {
            if *total == Sample::Missing && size.is_some_and(|size| size.replicas == 0) {
                *total = Sample::Number(Quantity::ZERO);
            }
        }
        Load {
            totals,
            earlier: Vec::new(),
            sharing: Sharing::PerPod,
            spans,
            is_checked: metric.spec.is_checked(),
        }
    }

    async fn fetch(&mut self, about: &str, query: &str) -> Result<Vec<Sample>> {
        if let Some((_, samples)) = self.results.iter().find(|(text, _)| text == query) {
            return Ok(samples.clone());
        }
        let samples = self.ranges.fetch(about, query).await?;
        self.results.push((query.to_owned(), samples.clone()));
        Ok(samples)
    }

    /// Sends a query for one time in each minute, which costs less, and gives each step the result of its minute.
    async fn fetch_by_minute(&self, about: &str, query: &str) -> Result<Vec<Sample>> {
        let grid = self.ranges.grid;
        let minutes = grid.minutes_from(0);
        let samples = self.ranges.with_grid(minutes).fetch(about, query).await?;
        let sample = |step| {
            let minute = minutes.whole_steps_in(grid.time(step).duration_since(minutes.time(0)));
            samples
                .get(minute)
                .or(samples.last())
                .copied()
                .unwrap_or(Sample::Missing)
        };
        Ok((0..grid.steps).map(sample).collect())
    }

    fn queries<'b>(&self, autoscaler: &'b Autoscaler) -> Queries<'b>
    where
        'a: 'b,
    {
        Queries {
            autoscaler,
            hints: self.hints,
            installation: self.installation,
        }
    }
}

/// Returns a sentence for each metric of the load whose range is much too long for today's scrape interval.
pub(crate) async fn long_ranges(archive: &Archive, autoscaler: &Autoscaler) -> Vec<String> {
    let mut sentences = Vec::new();
    for metric in &autoscaler.metrics {
        if metric.shows_load()
            && autoscaler.has_own_query(metric)
            && let Some((query, context)) = autoscaler.probe(metric)
            && query.plan().is_ok_and(autoscaler_promql::QueryPlan::has_rate)
        {
            let causes = archive.inspect(&query, &context).await;
            let long = causes.iter().find(|cause| matches!(cause, Cause::LongRange(_)));
            sentences.extend(long.map(|cause| format!("In metric {}, {}.", metric.name(), explain::cause(cause))));
        }
    }
    sentences
}

/// Returns the load per pod up to which an autoscaler does not scale up, in percent of its target value.
fn tolerated_percent(autoscaler: &Autoscaler) -> u32 {
    let tolerance = autoscaler.policy.scale_up.tolerance.nanos() * 100 / Quantity::from_units(1).nanos();
    u32::try_from(tolerance).unwrap_or_default().saturating_add(100)
}

fn no_series(metric: &Metric, message: String) -> anyhow::Error {
    let metric = metric.name().to_owned();
    NoSeries { metric, message }.into()
}

fn is_empty(samples: &[Sample]) -> bool {
    samples.iter().all(|sample| *sample == Sample::Missing)
}
