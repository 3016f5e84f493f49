//! The past of an autoscaler from Prometheus: the recorded sizes, and the load of each metric. What is not there is named.

use anyhow::{Context, Result, anyhow, bail, ensure};

use autoscaler_core::{Quantity, TargetKind, WhenMissing, WhenNan};
use autoscaler_promql::PlannedQuery;
use jiff::SignedDuration;

use super::choose::Choice;
use super::past::{Load, Loads, Past, Record, Sample, Sharing};
use super::queries::{Hints, Queries};
use super::ranges::Ranges;
use super::record;
use crate::autoscaler::Autoscaler;
use crate::metric::Metric;

use crate::time::clock;

/// How often metrics-server measures.
const RESOLUTION: SignedDuration = SignedDuration::from_secs(15);

#[derive(Debug)]
pub(super) struct Gatherer<'a> {
    ranges: Ranges<'a>,
    hints: &'a Hints,
    /// Each text is asked once.
    answers: Vec<(String, Vec<Sample>)>,
    record: Option<Record>,
    missing: Vec<String>,
}

impl<'a> Gatherer<'a> {
    pub(super) fn new(ranges: Ranges<'a>, hints: &'a Hints) -> Self {
        Self {
            ranges,
            hints,
            answers: Vec::new(),
            record: None,
            missing: Vec::new(),
        }
    }

    /// With the loads of each autoscaler of the choice. `since` is the first step that counts.
    pub(super) async fn gather(
        mut self,
        choice: &Choice,
        since: usize,
        ready_after: Option<SignedDuration>,
    ) -> Result<(Past, Vec<Loads>)> {
        self.hints
            .check(choice.all().flat_map(|autoscaler| &autoscaler.metrics))?;
        let queries = self.queries(&choice.present).sizes(&choice.named.name);
        let pace = (choice.named.policy.interval, ready_after);
        let (record, ready_after) = record::read(&mut self.ranges, &queries, pace, &mut self.missing).await?;
        self.record = record;
        let mut loads = Vec::new();
        for autoscaler in choice.all() {
            loads.push(self.loads(autoscaler).await?);
        }
        let (grid, scraping) = (self.ranges.grid, self.scraping(choice, &loads).await?);
        let first = self.first_with_data(&choice.present, &loads[0], &scraping)?;
        let Self {
            record,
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
        let warned = |warning| format!("Answers with a warning count as no data: {warning}");
        missing.extend(ranges.warnings.iter().map(warned));
        let counted = first.max(since)..grid.steps;
        let past = Past {
            grid,
            first,
            counted,
            record,
            scraping,
            ready_after,
            missing,
        };
        Ok((past, loads))
    }

    /// Asked only where it matters: a large Prometheus has many targets.
    async fn scraping(&mut self, choice: &Choice, loads: &[Loads]) -> Result<Vec<bool>> {
        let mut policies = choice.all().flat_map(|autoscaler| &autoscaler.policy.metrics);
        let may_be_zero = policies.any(|it| it.when_missing == WhenMissing::Zero || it.when_nan == WhenNan::Zero);
        let mut totals = loads.iter().flat_map(Loads::values).flat_map(|load| &load.totals);
        if !may_be_zero || totals.all(|total| total.number().is_some()) {
            return Ok(Vec::new());
        }
        let query = self.queries(&choice.present).scrape_targets();
        let targets = self.ranges.ask("when Prometheus scraped", &query).await?;
        Ok(targets.iter().map(|count| matches!(count, Sample::Number(_))).collect())
    }

    /// A schedule has a number at any time. And that there is no series means no load only since the workload is there.
    fn first_with_data(&self, present: &Autoscaler, loads: &Loads, scraping: &[bool]) -> Result<usize> {
        let measured = present.metrics.iter().filter(|metric| !metric.is_a_schedule());
        let measured: Vec<_> = measured.map(|metric| &loads[metric.name()].totals).collect();
        let is_recorded = |step: usize| self.record.as_ref().is_some_and(|record| record.sizes[step].is_some());
        let is_idle = |step: usize| scraping.get(step) == Some(&true) && is_recorded(step);
        let has_number = |step: usize| measured.is_empty() || measured.iter().any(|load| load[step].number().is_some());
        let first = (0..self.ranges.grid.steps).find(|step| has_number(*step) || is_idle(*step));
        first.context("no metric has a number in that time")
    }

    async fn loads(&mut self, autoscaler: &Autoscaler) -> Result<Loads> {
        let mut loads = Loads::new();
        for metric in &autoscaler.metrics {
            let about = || format!("metric {} of {} {}", metric.name(), autoscaler.kind, autoscaler.name);
            let load = self.load(self.queries(autoscaler), metric).await.with_context(about)?;
            let has = |sample| load.totals.contains(&sample);
            if load.totals.iter().all(|total| total.number().is_none()) {
                let may_be_absent =
                    metric.policy.when_missing != WhenMissing::Hold || metric.policy.when_nan != WhenNan::Hold;
                let why = if has(Sample::Several) {
                    "its query answers with several series, and must answer with one"
                } else {
                    "its query answers with no number in that time: check its names and labels, --since and --until"
                };
                ensure!(may_be_absent && !has(Sample::Several), "{}: {why}", about());
                self.missing.push(format!("There is no load of {}: {why}.", about()));
            } else if has(Sample::Several) {
                self.missing.push(format!(
                    "At times {} has several series, which counts as no data.",
                    about()
                ));
            }
            loads.insert(metric.name().to_owned(), load);
        }
        Ok(loads)
    }

    async fn load(&mut self, queries: Queries<'_>, metric: &Metric) -> Result<Load> {
        if let Some(resource) = metric.resource() {
            return self.resource(queries, metric, resource).await;
        }
        let (query, is_of_pods) = queries.of_metric(metric)?;
        let mut totals = self.ask(&format!("metric {}", metric.name()), &query).await?;
        let spans = metric.query.as_ref().map_or(RESOLUTION, PlannedQuery::spans);
        if is_of_pods {
            if metric.query.is_some() && is_empty(&totals) {
                self.ensure_pods(queries).await?;
            }
            return Ok(self.of_pods(metric, totals, spans));
        }
        if metric
            .policy
            .target
            .is_none_or(|target| target.kind() != TargetKind::Value)
        {
            return Ok(Load {
                totals,
                sharing: Sharing::Total,
                spans,
                is_checked: metric.spec.is_checked(),
            });
        }
        let record = self.record.as_ref().ok_or_else(|| {
            anyhow!(
                "a target with value depends on the replicas that there were. {}",
                self.missing[0]
            )
        })?;
        for (total, size) in totals.iter_mut().zip(&record.sizes) {
            *total = total.map(|mean| {
                Some(Quantity::from_nanos(
                    mean.nanos().saturating_mul((*size)?.ready.max(1).into()),
                ))
            });
        }
        Ok(Load {
            totals,
            sharing: Sharing::Mean,
            spans,
            is_checked: metric.spec.is_checked(),
        })
    }

    /// For a target in percent, the unit is what one pod requests.
    async fn resource(
        &mut self,
        queries: Queries<'_>,
        metric: &Metric,
        (resource, container): (&str, Option<&str>),
    ) -> Result<Load> {
        let given = self.hints.query(metric);
        let (name, usage) = queries.usage(resource, container)?;
        let mut totals = self
            .ask(&format!("the use of {resource}"), given.unwrap_or(&usage))
            .await?;
        if given.is_none() && is_empty(&totals) {
            self.ensure_pods(queries).await?;
            bail!(
                "Prometheus has no {name} of the target's pods. cAdvisor has it: scrape /metrics/cadvisor of the kubelets"
            );
        }
        if metric
            .policy
            .target
            .is_some_and(|target| target.kind() == TargetKind::Utilization)
        {
            let requests = self
                .ask(
                    &format!("the requests of {resource}"),
                    &queries.request(resource, container),
                )
                .await?;
            ensure!(
                !is_empty(&requests),
                "Prometheus has no kube_pod_container_resource_requests of the target's pods. kube-state-metrics has it, if they request {resource}"
            );
            for (total, request) in totals.iter_mut().zip(requests) {
                *total = total.map(|used| Quantity::from_f64(used.as_f64() / request.number()?.as_f64()));
            }
        }
        Ok(self.of_pods(metric, totals, RESOLUTION))
    }

    /// That no pod had a number is no gap while there was none.
    fn of_pods(&self, metric: &Metric, mut totals: Vec<Sample>, spans: SignedDuration) -> Load {
        for (total, size) in totals
            .iter_mut()
            .zip(self.record.iter().flat_map(|record| &record.sizes))
        {
            if *total == Sample::Missing && size.is_some_and(|size| size.replicas == 0) {
                *total = Sample::Number(Quantity::ZERO);
            }
        }
        Load {
            totals,
            sharing: Sharing::PerPod,
            spans,
            is_checked: metric.spec.is_checked(),
        }
    }

    async fn ensure_pods(&mut self, queries: Queries<'_>) -> Result<()> {
        let pods = self.ask("the pods", &format!("count({})", queries.pods())).await?;
        let Autoscaler { namespace, spec, .. } = queries.autoscaler;
        ensure!(
            !is_empty(&pods),
            "Prometheus knows no pod of {} {} in the namespace {namespace}. kube-state-metrics has them, in kube_pod_owner and \
             kube_replicaset_owner: scrape it with honor_labels",
            spec.scale_target_ref.kind,
            spec.scale_target_ref.name
        );
        Ok(())
    }

    async fn ask(&mut self, about: &str, query: &str) -> Result<Vec<Sample>> {
        if let Some((_, samples)) = self.answers.iter().find(|(text, _)| text == query) {
            return Ok(samples.clone());
        }
        let samples = self.ranges.ask(about, query).await?;
        self.answers.push((query.to_owned(), samples.clone()));
        Ok(samples)
    }

    fn queries<'b>(&self, autoscaler: &'b Autoscaler) -> Queries<'b>
    where
        'a: 'b,
    {
        Queries {
            autoscaler,
            hints: self.hints,
        }
    }
}

fn is_empty(samples: &[Sample]) -> bool {
    samples.iter().all(|sample| *sample == Sample::Missing)
}
