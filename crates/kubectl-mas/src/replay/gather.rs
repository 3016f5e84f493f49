//! The past of an autoscaler from Prometheus: the recorded sizes, and the load of each metric. What is not there is named.

use anyhow::{Context, Result, anyhow, bail, ensure};
use autoscaler_api::v1beta1::HpaSource;
use autoscaler_core::{Quantity, TargetKind, WhenMissing, WhenNan};
use autoscaler_promql::PlannedQuery;
use jiff::SignedDuration;

use super::choose::Choice;
use super::past::{Load, Loads, Past, Record, Sample, Sharing};
use super::queries::{Hints, Queries};
use super::ranges::Ranges;
use super::record;
use crate::autoscaler::{Autoscaler, Metric};
use crate::prometheus::picked;
use crate::text::quoted;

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
        let metrics = || choice.all().flat_map(|autoscaler| &autoscaler.metrics);
        if let Some((name, _)) = self
            .hints
            .queries
            .iter()
            .find(|(name, _)| metrics().all(|metric| metric.name() != name))
        {
            let names: Vec<_> = metrics().map(Metric::name).collect();
            bail!("--query: there is no metric {name}; there are: {}", names.join(", "));
        }
        let queries = self.queries(&choice.present).sizes(&choice.named.name);
        let (record, ready_after) = record::read(
            &mut self.ranges,
            &queries,
            (choice.named.policy.interval, ready_after),
            &mut self.missing,
        )
        .await?;
        self.record = record;
        let mut loads = Vec::new();
        for autoscaler in choice.all() {
            loads.push(self.loads(autoscaler).await?);
        }
        let may_be_zero = |metric: &Metric| {
            metric.policy.when_missing == WhenMissing::Zero || metric.policy.when_nan == WhenNan::Zero
        };
        let has_gaps = loads
            .iter()
            .flat_map(Loads::values)
            .flat_map(|load| &load.totals)
            .any(|total| total.number().is_none());
        let mut scraping = Vec::new();
        if has_gaps && metrics().any(may_be_zero) {
            let targets = self
                .ranges
                .ask("when Prometheus scraped", &self.queries(&choice.present).targets())
                .await?;
            scraping = targets
                .iter()
                .map(|sample| matches!(sample, Sample::Number(_)))
                .collect();
        }
        let grid = self.ranges.grid;
        // A schedule has a number at any time, and before the workload was there no series is not no load.
        let measured = choice.present.metrics.iter().filter(|metric| !metric.is_a_schedule());
        let measured: Vec<_> = measured.map(|metric| &loads[0][metric.name()]).collect();
        let has_data = |step: &usize| {
            measured.is_empty()
                || scraping.get(*step) == Some(&true)
                    && self.record.as_ref().is_some_and(|record| record.sizes[*step].is_some())
                || measured.iter().any(|load| load.totals[*step].number().is_some())
        };
        let first = (0..grid.steps)
            .find(has_data)
            .context("no metric has a number in that time")?;
        if first > since {
            let time = grid.time(first).strftime("%F %T");
            self.missing.push(format!(
                "There is no load before {time}, so the replay begins there. Prometheus keeps 15 days by default."
            ));
        }
        let warned = self
            .ranges
            .warnings
            .iter()
            .map(|warning| format!("Answers with a warning count as no data: {warning}"));
        self.missing.extend(warned);
        let (counted, Self { record, missing, .. }) = (first.max(since)..grid.steps, self);
        Ok((
            Past {
                grid,
                first,
                counted,
                record,
                scraping,
                ready_after,
                missing,
            },
            loads,
        ))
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
                    "its query answers with no number in that time"
                };
                ensure!(
                    may_be_absent && !has(Sample::Several),
                    "{}: {why}; kubectl mas lint may tell more",
                    about()
                );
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
        let kind = metric.policy.target.map(autoscaler_core::Target::kind);
        let given = self
            .hints
            .queries
            .iter()
            .find(|(name, _)| name == metric.name())
            .map(|(_, query)| query.clone());
        let (query, is_of_pods) = match (
            metric.spec.hpa_sources().next(),
            metric.spec.prometheus.as_ref().zip(metric.query.as_ref()),
        ) {
            (Some(HpaSource::Resource(of)), _) => return self.resource(queries, metric, (&of.name, None), given).await,
            (Some(HpaSource::ContainerResource(of)), _) => {
                return self
                    .resource(queries, metric, (&of.name, Some(&of.container)), given)
                    .await;
            }
            (_, Some((written, planned))) => match &written.query.per_pod {
                Some(labels) => (
                    given.unwrap_or_else(|| queries.sum_of_pods(planned.text(), labels)),
                    true,
                ),
                None => (
                    given.unwrap_or_else(|| picked(planned.text(), written.series.as_ref())),
                    false,
                ),
            },
            (source, None) => {
                let flag = quoted(&format!("{}=sum(...)", metric.name()));
                let query = given.with_context(|| {
                    format!("it comes from an adapter, which has no past: give the query behind it with --query {flag}")
                })?;
                (query, matches!(source, Some(HpaSource::Pods(_))))
            }
        };
        let compact: String = query.split_whitespace().collect();
        ensure!(
            !["@start()", "@end()"].iter().any(|word| compact.contains(word)),
            "@ start() and @ end() mean another time in a replay: leave them out"
        );
        let mut totals = self.ask(&format!("metric {}", metric.name()), &query).await?;
        let spans = metric.query.as_ref().map_or(RESOLUTION, PlannedQuery::spans);
        if is_of_pods {
            if metric.query.is_some() && is_empty(&totals) {
                self.ensure_pods(queries).await?;
            }
            return Ok(self.of_pods(totals, spans));
        }
        if kind != Some(TargetKind::Value) {
            return Ok(Load {
                totals,
                sharing: Sharing::Total,
                spans,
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
        })
    }

    /// For a target in percent, the unit is what one pod requests.
    async fn resource(
        &mut self,
        queries: Queries<'_>,
        metric: &Metric,
        (resource, container): (&str, Option<&str>),
        given: Option<String>,
    ) -> Result<Load> {
        let (name, usage) = queries.usage(resource, container)?;
        let mut totals = self
            .ask(&format!("the use of {resource}"), given.as_ref().unwrap_or(&usage))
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
        Ok(self.of_pods(totals, RESOLUTION))
    }

    /// That no pod had a number is no gap while there was none.
    fn of_pods(&self, mut totals: Vec<Sample>, spans: SignedDuration) -> Load {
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
