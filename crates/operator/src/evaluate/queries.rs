//! Answers the queries and probes of an evaluation, from Prometheus and the metrics APIs.

use autoscaler_core::per_pod::{Pod, PodSamples};
use autoscaler_core::{Cause, Failure, Measured, Quantity, Reading, TargetKind};
use autoscaler_evaluation::Source;
use autoscaler_evaluation::spec::{ApiMetric, QueryMetric, Resource};
use autoscaler_promql::checks::{KnownPods, Mean};
use autoscaler_promql::{PodNames, ProbeContext};
use jiff::SignedDuration;

use super::query_deadline::QueryDeadline;
use super::seen::Seen;
use crate::context::Context;
use crate::metrics_api::{self, MetricsApi, Scope, When};
use crate::workload::pods::TargetPod;

/// The provider of an evaluation's `Source`. Tests replace it with a scenario's series.
pub(crate) trait QueryBackend {
    type Source<'a>: Source
    where
        Self: 'a;

    fn source<'a>(&'a self, seen: &'a Seen, timeout: QueryDeadline) -> Self::Source<'a>;
}

impl QueryBackend for Context {
    type Source<'a> = Queries<'a>;

    fn source<'a>(&'a self, seen: &'a Seen, timeout: QueryDeadline) -> Queries<'a> {
        let metrics_api = &self.metrics_api;
        Queries {
            metrics_api,
            seen,
            timeout,
        }
    }
}

/// The queries of one step, which share a deadline.
pub(crate) struct Queries<'a> {
    metrics_api: &'a MetricsApi,
    seen: &'a Seen,
    timeout: QueryDeadline,
}

impl Queries<'_> {
    /// Returns the names and addresses of the target's pods.
    fn addresses(&self) -> Vec<String> {
        self.seen.known_pods().iter().flat_map(TargetPod::addresses).collect()
    }
}

impl Source for Queries<'_> {
    async fn measure(&self, metric: &QueryMetric, context: &ProbeContext) -> Measured {
        let prometheus = match self.seen.sources.client(&metric.source) {
            Ok(prometheus) => prometheus,
            Err(failure) => return Reading::Failed(failure).into(),
        };
        let pods = self.seen.known_pods().iter().map(|own| own.pod.name.as_str()).collect();
        let deadline = self.timeout.deadline;
        let mut measured = prometheus.measure(&metric.query, &pods, context, deadline).await;
        measured.reading = self.timeout.explain(measured.reading);
        self.timeout.explain_probes(&mut measured.causes);
        measured
    }

    async fn read_api(&self, metric: &ApiMetric, max_sample_age: SignedDuration) -> (Reading, Option<PodSamples>) {
        let scope = Scope {
            namespace: &self.seen.namespace,
            selector: self.seen.target.selector.as_deref(),
            combined_selector: self.seen.combined_selector.as_deref(),
            pods: self.seen.known_pods(),
        };
        let when = When {
            now: self.seen.now,
            interval: self.seen.spec.interval,
            deadline: self.timeout.deadline,
        };
        let (reading, samples) = self.metrics_api.read(metric, scope, max_sample_age, when).await;
        (self.timeout.explain(reading), samples)
    }

    fn requests(&self, resource: &Resource) -> Result<Vec<Pod>, Failure> {
        metrics_api::requests(resource, self.seen.known_pods())
    }

    fn cpu_limit(&self, resource: &Resource, unit: TargetKind) -> Option<f64> {
        metrics_api::cpu_limit(resource, unit, self.seen.known_pods())
    }

    async fn probe(&self, metric: &QueryMetric, measured: Measured, context: &ProbeContext) -> Measured {
        let Ok(prometheus) = self.seen.sources.client(&metric.source) else {
            return measured;
        };
        let deadline = self.timeout.deadline;
        let mut checked = prometheus.probe(&metric.query, measured, context, deadline).await;
        self.timeout.explain_probes(&mut checked.causes);
        checked
    }

    async fn check_rates(&self, metric: &QueryMetric, context: &ProbeContext) -> Option<Cause> {
        let found = match self.seen.sources.client(&metric.source) {
            Ok(prometheus) => {
                prometheus
                    .check_rates(&metric.query, context, self.timeout.deadline)
                    .await
            }
            Err(failure) => Err(failure),
        };
        let mut found = found.unwrap_or_else(|failure| Some(Cause::ProbeFailed(failure)));
        self.timeout.explain_probes(found.as_mut_slice());
        found
    }

    async fn never_seen(&self, metric: &QueryMetric, is_urgent: bool) -> Result<Option<String>, Failure> {
        let prometheus = self.seen.sources.client(&metric.source)?;
        prometheus
            .never_seen(&metric.query, is_urgent, self.timeout.deadline)
            .await
    }

    async fn is_not_a_total(&self, metric: &QueryMetric, mean: &Mean, context: &ProbeContext) -> Result<bool, Failure> {
        let prometheus = self.seen.sources.client(&metric.source)?;
        let pods = KnownPods {
            names: context.pod_names.as_ref(),
            addresses: &self.addresses(),
            ..KnownPods::default()
        };
        prometheus
            .is_not_a_total(mean, pods, context.workload, self.timeout.deadline)
            .await
    }

    async fn is_counter(&self, metric: &QueryMetric, name: &str) -> Result<Option<bool>, Failure> {
        let prometheus = self.seen.sources.client(&metric.source)?;
        prometheus.is_counter(name, self.timeout.deadline).await
    }

    async fn would_wake(&self, metric: &QueryMetric, names: Option<&PodNames>) -> Result<Option<Cause>, Cause> {
        let cannot = |reason| Err(Cause::CannotWake { reason, is_own: false });
        if let Err(error) = &self.seen.pods {
            return cannot(format!("the target's pods are unknown: {error}"));
        }
        let Ok(prometheus) = self.seen.sources.client(&metric.source) else {
            return cannot("its source is not configured".to_owned());
        };
        let (addresses, deadline) = (self.addresses(), self.timeout.deadline);
        prometheus.would_wake(&metric.query, &addresses, names, deadline).await
    }

    async fn recent_latency(&self, metric: &QueryMetric, period: SignedDuration) -> Option<Quantity> {
        let prometheus = self.seen.sources.client(&metric.source).ok()?;
        let deadline = self.timeout.deadline;
        prometheus
            .recent_latency(&metric.query, period.unsigned_abs(), deadline)
            .await
    }
}
