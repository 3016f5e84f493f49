//! Reads the metrics. Does not borrow the autoscaler, so membership checks can run while the
//! queries wait.

use std::borrow::Cow;

use autoscaler_core::cap::Cap;
use autoscaler_core::{Details, Failure, FailureClass, Finding, MetricReading, Reading, Replicas, TargetKind};
use futures::future::{join, join_all};

use super::data_checks::probe::{probe_context, to_reading};
use super::limiting_query::read_cap;
use super::observe::Seen;
use super::query_deadline::QueryDeadline;
use crate::autoscaler::spec::{CompiledMetric, CompiledSpec, QueryMetric};
use crate::context::Context;
use crate::metrics_api::{ApiMetric, Scope, When};
use crate::workload::pods::TargetPod;

/// Reads all metrics and the query of `maxReplicasFrom` concurrently.
pub(crate) async fn read_all(context: &Context, mut seen: Box<Seen>, last_cap: Option<Cap>) -> Box<Seen> {
    let ((readings, details), cap) = join(read_metrics(context, &seen), read_cap(context, &seen, last_cap)).await;
    seen.observation.readings = readings;
    seen.details = details;
    seen.cap_reading = cap;
    seen
}

/// Reads all metrics, and adds the pods' resource requests for `Utilization` targets.
async fn read_metrics(context: &Context, seen: &Seen) -> (Vec<MetricReading>, Details) {
    let spec = &seen.spec;
    let target = &seen.target;
    let pods = &seen.pods;
    let timeout = QueryDeadline::begin(context, spec.interval);
    let when = When {
        now: seen.now,
        interval: spec.interval,
        deadline: timeout.deadline,
    };
    let own = pods.as_ref().ok().and_then(Option::as_deref).unwrap_or_default();
    let read = async |metric: &CompiledMetric| {
        let without_query = |reading| MetricReading::one(metric.name(), reading).into();
        let mut read: Read = match pods {
            _ if metric.is_per_pod() && target.replicas == Some(Replicas::ZERO) => {
                without_query(Reading::Missing { source_proven: false })
            }
            Err(error) if metric.is_per_pod() => without_query(Reading::Failed(
                Failure::of(FailureClass::PodsUnknown).because(error.to_string()),
            )),
            Ok(_) | Err(_) => read(context, seen, metric, own, when).await,
        };
        read.metric.reading = timeout.explain(read.metric.reading);
        for finding in &mut read.findings {
            timeout.explain_probe(&mut finding.cause);
        }
        read
    };
    let mut readings = Vec::new();
    let mut details = Details::default();
    for read in join_all(spec.metrics.iter().map(read)).await {
        details.findings.extend(read.findings);
        details
            .infinite
            .extend(read.is_infinite.then(|| read.metric.name.clone()));
        readings.push(read.metric);
    }
    add_requests(spec, &mut readings, own, &mut details);
    let with_constant = spec
        .queries()
        .filter(|it| it.query.plan().is_ok_and(|plan| plan.has_constant));
    details.with_constant = with_constant.map(|metric| metric.name.clone()).collect();
    details.would_wake = spec.is_trusted_to_wake.then_some(true);
    (readings, details)
}

/// The reading of one metric, with the findings of its query.
struct Read {
    metric: MetricReading,
    findings: Vec<Finding>,
    is_infinite: bool,
}

impl From<MetricReading> for Read {
    fn from(metric: MetricReading) -> Self {
        Self {
            metric,
            findings: Vec::new(),
            is_infinite: false,
        }
    }
}

/// Reads one metric from its source.
async fn read(context: &Context, seen: &Seen, metric: &CompiledMetric, pods: &[TargetPod], when: When) -> Read {
    match metric {
        CompiledMetric::Query(metric) => read_query(seen, metric, pods, when).await,
        CompiledMetric::Api {
            name,
            api,
            max_sample_age,
        } => {
            let scope = Scope {
                namespace: &seen.namespace,
                selector: seen.target.selector.as_deref(),
                pods,
            };
            let (reading, pods) = context.metrics_api.read(api, scope, *max_sample_age, when).await;
            let name = name.clone();
            MetricReading { name, reading, pods }.into()
        }
        CompiledMetric::Unknown { name } => {
            let failure = Failure::of(FailureClass::UnknownMetricKind);
            MetricReading::one(name, Reading::Failed(failure)).into()
        }
    }
}

/// Sends the query of a metric to its source.
async fn read_query(seen: &Seen, metric: &QueryMetric, pods: &[TargetPod], when: When) -> Read {
    let prometheus = match seen.sources.client(&metric.source) {
        Ok(prometheus) => prometheus,
        Err(failure) => return MetricReading::one(metric.name.as_str(), Reading::Failed(failure)).into(),
    };
    let pods = pods.iter().map(|own| own.pod.name.as_str()).collect();
    // Build the context with the target's pod names and replicas only if this query needs it at every evaluation. Most
    // queries need it only for probes.
    let context = match seen.history.as_deref() {
        Some(history) if metric.needs_target_in_steady_state() => Cow::Owned(probe_context(seen, metric, history)),
        Some(_) | None => Cow::Borrowed(&metric.checks),
    };
    let measured = prometheus.measure(&metric.query, &pods, &context, when.deadline).await;
    let (reading, findings) = to_reading(seen, metric, measured.checked);
    Read {
        metric: reading,
        findings,
        is_infinite: measured.is_infinite,
    }
}

/// Adds the pods' resource requests for each metric with a `Utilization` target. If a pod lacks the request, the
/// metric's reading becomes `Failed`.
fn add_requests(spec: &CompiledSpec, readings: &mut [MetricReading], pods: &[TargetPod], details: &mut Details) {
    let kinds = spec.policy.metrics.iter().map(|metric| Some(metric.target?.kind()));
    for ((metric, kind), result) in spec.metrics.iter().zip(kinds).zip(readings) {
        let (
            CompiledMetric::Api {
                name,
                api: ApiMetric::Resource(resource),
                ..
            },
            Some(TargetKind::Utilization),
        ) = (metric, kind)
        else {
            continue;
        };
        match resource.requests(pods) {
            Ok(pods) => drop(details.pods.insert(name.clone(), pods)),
            Err(_) if matches!(result.reading, Reading::Failed(_)) => {}
            Err(failure) => result.reading = Reading::Failed(failure),
        }
    }
}
