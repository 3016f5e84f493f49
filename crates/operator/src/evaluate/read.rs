//! Step 2: the answers of the metrics. Borrows nothing of the autoscaler, so its members can be looked after while this waits.

use autoscaler_core::per_pod::PodSample;
use autoscaler_core::{Details, Failure, FailureClass, MetricReading, Reading, Replicas, TargetKind};
use autoscaler_promql::{OfPods, OwnSeries};
use futures::future::join_all;

use super::observe::Seen;
use super::patience::Patience;
use crate::autoscaler::spec::{CompiledMetric, CompiledSpec, QueryMetric};
use crate::context::Context;
use crate::metrics_api::{ApiMetric, Scope, When};
use crate::workload::pods::OwnPod;

/// What all metrics say now, and what the pods request where a target is in percent of that.
pub(crate) async fn read_metrics(context: &Context, seen: &Seen) -> (Vec<MetricReading>, Details) {
    let (spec, sources, target, pods) = (&seen.spec, &seen.sources, &seen.target, &seen.pods);
    let patience = Patience::begin(context, spec.interval);
    let when = When {
        now: seen.now,
        interval: spec.interval,
        deadline: patience.deadline,
    };
    let own = pods.as_ref().ok().and_then(Option::as_deref).unwrap_or_default();
    let read = async |metric: &CompiledMetric| {
        let unasked = |reading| MetricReading::one(metric.name(), reading);
        let answer = match pods {
            _ if metric.is_of_pods() && target.replicas == Some(Replicas::ZERO) => {
                unasked(Reading::Missing { source_proven: false })
            }
            Err(error) if metric.is_of_pods() => unasked(Reading::Failed(
                Failure::of(FailureClass::PodsUnknown).because(error.to_string()),
            )),
            Ok(_) | Err(_) => read(context, seen, metric, own, when).await,
        };
        MetricReading {
            reading: patience.explain(answer.reading),
            ..answer
        }
    };
    let mut readings = join_all(spec.metrics.iter().map(read)).await;
    let mut details = requests(spec, &mut readings, own);
    if target.replicas == Some(Replicas::ZERO) {
        for (metric, answer) in spec.metrics.iter().zip(&readings) {
            if let (Reading::NotANumber { .. }, CompiledMetric::Query(metric)) = (&answer.reading, metric)
                && let Ok(source) = sources.client(&metric.source)
                && source.is_infinite(&metric.query, when.deadline).await
            {
                details.infinite.push(metric.name.clone());
            }
        }
    }
    (readings, details)
}

/// What one metric says now.
async fn read(context: &Context, seen: &Seen, metric: &CompiledMetric, pods: &[OwnPod], when: When) -> MetricReading {
    let failed = |failure| MetricReading::one(metric.name(), Reading::Failed(failure));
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
            MetricReading {
                name: name.clone(),
                reading,
                pods,
            }
        }
        CompiledMetric::Unknown { .. } => failed(Failure::of(FailureClass::UnknownMetricKind)),
    }
}

/// Sends the query of a metric to its source.
async fn read_query(seen: &Seen, metric: &QueryMetric, pods: &[OwnPod], when: When) -> MetricReading {
    let (query, namespace) = (&metric.query, &seen.namespace);
    let prometheus = match seen.sources.client(&metric.source) {
        Ok(prometheus) => prometheus,
        Err(failure) => return MetricReading::one(metric.name.as_str(), Reading::Failed(failure)),
    };
    let Some(labels) = &metric.per_pod else {
        return MetricReading::one(metric.name.as_str(), prometheus.read(query, when.deadline).await);
    };
    let series = OwnSeries {
        labels,
        namespace,
        pods: &pods.iter().map(|own| own.pod.name.as_str()).collect(),
    };
    let OfPods { reading, amounts } = prometheus.read_pods(query, series, when.deadline).await;
    let since = when.now.saturating_sub(query.spans()).unwrap_or(when.now);
    let sample = |(pod, value)| (pod, PodSample { value, since });
    MetricReading {
        name: metric.name.clone(),
        reading,
        pods: Some(amounts.into_iter().map(sample).collect()),
    }
}

/// What the pods request, for each metric whose target is in percent of that. A request that is missing fails its metric.
fn requests(spec: &CompiledSpec, readings: &mut [MetricReading], pods: &[OwnPod]) -> Details {
    let mut details = Details::default();
    let kinds = spec.policy.metrics.iter().map(|metric| Some(metric.target?.kind()));
    for ((metric, kind), answer) in spec.metrics.iter().zip(kinds).zip(readings) {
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
            Err(_) if matches!(answer.reading, Reading::Failed(_)) => {}
            Err(failure) => answer.reading = Reading::Failed(failure),
        }
    }
    details
}
