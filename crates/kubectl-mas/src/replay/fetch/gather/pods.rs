//! Fetches the CPU and memory usage of the target's pods, and adapts the queries to the series that the installation
//! has.

use anyhow::{Context, Result, ensure};
use autoscaler_core::{Quantity, TargetKind};
use autoscaler_promql::archive::Points;
use jiff::SignedDuration;

use super::{Gatherer, is_empty};
use crate::autoscaler::Autoscaler;
use crate::metric::Metric;
use crate::replay::fetch::queries::usage_metric;
use crate::replay::timeline::{GIB, Requests, Sample, TotalQuery};
use crate::text::figure;
use crate::workload::{has_pod_level_request, measured, request, total_request};

/// The shortest range of a CPU rate over samples that lack cAdvisor's timestamps.
const SHORTEST_CPU_RANGE: SignedDuration = SignedDuration::from_mins(3);
/// Samples whose gaps differ by no more than this have the scrape's timestamps. cAdvisor's own differ by seconds.
const SCRAPE_JITTER: SignedDuration = SignedDuration::from_millis(200);

impl Gatherer<'_> {
    /// Fetches the total CPU or memory usage. For a `Utilization` target, divides it by today's request of one pod.
    pub(super) async fn resource(
        &mut self,
        autoscaler: &Autoscaler,
        metric: &Metric,
        (resource, container): (&str, Option<&str>),
    ) -> Result<Vec<Sample>> {
        let mut totals = match self.hints.query(metric) {
            Some(given) => self.fetch(&format!("the {resource} usage"), given).await?,
            None => self.usage(autoscaler, resource, container).await?,
        };
        let mut unit = 1.0;
        if metric
            .policy
            .target
            .is_some_and(|target| target.kind() == TargetKind::Utilization)
        {
            let requests = self.requests(autoscaler, resource, container).await?;
            let latest = requests.iter().rev().flatten().next().copied().unwrap_or(unit);
            let query = self.queries(autoscaler).request(resource, container);
            unit = *self.todays_requests.entry(query).or_insert(latest);
            let divided = |total: &Sample, request: f64| total.map(|used| Quantity::from_f64(used.as_f64() / request));
            if requests
                .iter()
                .flatten()
                .any(|request| (request / unit - 1.0).abs() > 0.01)
            {
                let past = totals
                    .iter()
                    .zip(&requests)
                    .map(|(total, request)| divided(total, request.unwrap_or(unit)));
                self.by_past_requests
                    .entry(metric.name().to_owned())
                    .or_insert(past.collect());
            }
            totals = totals.iter().map(|total| divided(total, unit)).collect();
        }
        let given = self.hints.query(metric).map(str::to_owned);
        let query = given.unwrap_or_else(|| self.queries(autoscaler).total_cpu(container));
        if resource == "cpu" {
            self.total_queries
                .insert(metric.name().to_owned(), TotalQuery { query, unit });
        }
        Ok(totals)
    }

    /// Returns the latest requests of a whole pod. Recorded ones come before the workload's, because they include
    /// injected sidecars.
    pub(super) async fn pod_requests(&self, autoscaler: &Autoscaler) -> Requests {
        let mut amounts = [None; 2];
        for (amount, resource) in amounts.iter_mut().zip(["cpu", "memory"]) {
            *amount = self.hints.request(resource);
            if amount.is_none() && !self.workload.is_some_and(|it| has_pod_level_request(it, resource)) {
                let query = self.queries(autoscaler).request(resource, None);
                let series = self.ranges.at(&query, self.last_step_with_pods()).await;
                *amount = series.first().and_then(|series| Some(series.points.first()?.1));
            }
            if let (None, Some(workload)) = (&amount, self.workload) {
                let requests = measured(workload, resource, None).into_iter();
                *amount = requests
                    .filter_map(|it| request(it, resource))
                    .reduce(|sum, next| sum + next);
            }
        }
        let [cores, bytes] = amounts;
        Requests {
            cores,
            gib: bytes.map(|bytes| bytes / GIB),
        }
    }

    fn last_step_with_pods(&self) -> usize {
        let counts = self.record.as_ref().map_or(&[][..], |record| &record.replica_counts);
        let last = counts.iter().rposition(|count| count.is_some_and(|it| it.ready > 0));
        last.unwrap_or(self.ranges.grid.steps - 1)
    }

    async fn usage(&mut self, autoscaler: &Autoscaler, resource: &str, container: Option<&str>) -> Result<Vec<Sample>> {
        if resource == "cpu" && self.installation.cpu_range.is_none() {
            self.check_timestamps(autoscaler).await;
        }
        let (name, about) = (usage_metric(resource)?, format!("the {resource} usage"));
        let mut totals = self
            .fetch(&about, &self.queries(autoscaler).usage(resource, container)?)
            .await?;
        if is_empty(&totals) && self.switch_to_pod_names(autoscaler).await? {
            totals = self
                .fetch(&about, &self.queries(autoscaler).usage(resource, container)?)
                .await?;
        }
        ensure!(
            !is_empty(&totals),
            "Prometheus has no {name} of the target's pods. cAdvisor exports it: scrape /metrics/cadvisor of the kubelets"
        );
        // A rate shows the load of half its range ago, but metrics-server has no such delay.
        let range = self.installation.cpu_range.filter(|_| resource == "cpu");
        let delay = self.ranges.grid.whole_steps_in(range.unwrap_or_default() / 2);
        Ok((0..totals.len())
            .map(|step| totals[(step + delay).min(totals.len() - 1)])
            .collect())
    }

    /// Switches to a rate over several scrapes if the CPU samples lack cAdvisor's timestamps. cAdvisor measures at
    /// uneven times, so the difference of two such samples varies widely even under a constant load.
    async fn check_timestamps(&mut self, autoscaler: &Autoscaler) {
        let step = self.last_step_with_pods();
        let query = format!("{}[10m]", self.queries(autoscaler).cpu_counters());
        if let Some(interval) = even_interval(&self.ranges.at(&query, step).await) {
            let range = SignedDuration::from_secs((interval * 4).as_secs()).max(SHORTEST_CPU_RANGE);
            self.installation.cpu_range = Some(range);
            self.missing.push(format!(
                "The CPU samples lack cAdvisor's timestamps, so CPU usage is a mean over {range:#}. Shorter peaks are flattened."
            ));
        }
    }

    /// Returns the request of one pod at each step.
    async fn requests(
        &mut self,
        autoscaler: &Autoscaler,
        resource: &str,
        container: Option<&str>,
    ) -> Result<Vec<Option<f64>>> {
        let steps = self.ranges.grid.steps;
        if let Some(given) = self.hints.request(resource) {
            return Ok(vec![Some(given); steps]);
        }
        // kube-state-metrics has no series for a request of the whole pod.
        if container.is_some() || !self.workload.is_some_and(|it| has_pod_level_request(it, resource)) {
            let query = self.queries(autoscaler).request(resource, container);
            let recorded = self
                .fetch_by_minute(&format!("the {resource} requests"), &query)
                .await?;
            if !is_empty(&recorded) {
                return Ok(recorded.iter().map(|it| it.number().map(Quantity::as_f64)).collect());
            }
        }
        let today = self.workload.and_then(|it| total_request(it, resource, container)).with_context(|| {
            format!(
                "the {resource} request of the target's pods is unknown: it is neither in kube_pod_container_resource_requests \
                 nor in the workload. Give it with --request {resource}=QUANTITY"
            )
        })?;
        let note = format!(
            "Past {resource} requests are not recorded, so the workload's present one is used: {}.",
            figure(today)
        );
        if !self.missing.contains(&note) {
            self.missing.push(note);
        }
        Ok(vec![Some(today); steps])
    }

    /// Makes the queries find pods by their names, if the target's pods have no recorded owners. Returns whether the
    /// queries have changed. Fails if there are no pods with such names either.
    pub(super) async fn switch_to_pod_names(&mut self, autoscaler: &Autoscaler) -> Result<bool> {
        if self.has_pods(autoscaler).await? {
            return Ok(false);
        }
        self.installation.lacks_owners = true;
        let renamed = self.queries(autoscaler).renamed_namespace();
        let advice = if self.ranges.at(&renamed, self.ranges.grid.steps - 1).await.is_empty() {
            ""
        } else {
            " The series of kube-state-metrics have the label exported_namespace: scrape it with honor_labels."
        };
        let (target, namespace) = (&autoscaler.spec.scale_target_ref, &autoscaler.namespace);
        ensure!(
            self.has_pods(autoscaler).await?,
            "Prometheus has no pod of {} {} in the namespace {namespace}, neither from kube-state-metrics nor from cAdvisor.{advice}",
            target.kind,
            target.name
        );
        self.missing.push(format!(
            "The owners of pods are not recorded (kube_pod_owner), so pods are found by their names.{advice}"
        ));
        Ok(true)
    }

    async fn has_pods(&mut self, autoscaler: &Autoscaler) -> Result<bool> {
        let query = format!("count({})", self.queries(autoscaler).pods());
        Ok(!is_empty(&self.fetch("the pods", &query).await?))
    }
}

/// Returns the scrape interval if nearly all samples are exactly that far apart. A few gaps may differ, because scrapes
/// can fail.
fn even_interval(series: &[Points]) -> Option<SignedDuration> {
    let pairs = series.iter().flat_map(|one| one.points.windows(2));
    let mut gaps: Vec<_> = pairs.map(|pair| pair[1].0.duration_since(pair[0].0)).collect();
    gaps.sort();
    let median = *gaps.get(gaps.len() / 2).filter(|_| gaps.len() >= 4)?;
    let even = gaps
        .iter()
        .filter(|gap| (**gap - median).abs() <= SCRAPE_JITTER)
        .count();
    (even * 10 >= gaps.len() * 8).then_some(median)
}

#[cfg(test)]
mod tests {
    use autoscaler_promql::response::Labels;
    use jiff::Timestamp;

    use super::*;

    #[test]
    fn scrape_timestamps_are_recognized_despite_a_failed_scrape() {
        let interval = |seconds: &[i64]| {
            let points = seconds
                .iter()
                .map(|at| (Timestamp::from_second(*at).unwrap(), 1.0))
                .collect();
            even_interval(&[Points {
                labels: Labels::default(),
                points,
            }])
            .map(|it| it.as_secs())
        };
        assert_eq!(interval(&[0, 30, 60, 120, 150, 180, 210]), Some(30));
        assert_eq!(interval(&[0, 28, 61, 85, 119, 152, 177]), None);
        assert_eq!(interval(&[0, 30]), None);
    }
}
