//! The answers of the metrics, and the target's own pods, which some of them are asked about.

use autoscaler_core::per_pod::PodSample;
use autoscaler_core::{Details, Failure, FailureClass, MetricReading, Reading, Replicas, TargetKind};
use autoscaler_promql::{OfPods, OwnSeries};
use futures::future::join_all;
use jiff::Timestamp;

use super::Patience;
use crate::context::Context;
use crate::metrics_api::{ApiMetric, When};
use crate::pods::{OwnPod, PodsError};
use crate::prepared::{Prepared, PreparedMetric};
use crate::sources::Chosen;
use crate::subject::Subject;
use crate::target::TargetView;

/// The target's own pods, looked after from the first evaluation that needs them to the first that does not.
pub(super) async fn pods(
    context: &Context,
    subject: &mut Subject,
    are_needed: bool,
    target: &TargetView,
) -> Result<Option<Vec<OwnPod>>, PodsError> {
    if !are_needed {
        subject.pods = None;
        return Ok(None);
    }
    let Some(selector) = &target.selector else {
        subject.pods = None;
        return Err(PodsError::NoSelector);
    };
    let pods = match subject.pods.take() {
        Some(pods) if pods.are_of(&target.uid, selector) => pods,
        // They hold the watch until there are others.
        before => {
            let pods = context
                .pods
                .of_target(&subject.snapshot.namespace, &target.uid, selector)?;
            drop(before);
            pods
        }
    };
    let pods = subject.pods.insert(pods);
    let replicas = target.replicas.unwrap_or(Replicas::ZERO);
    context.pods.owned(pods, replicas).await.map(Some)
}

/// What all metrics say now, and what the pods request where a target is in percent of that.
pub(super) async fn read_all(
    context: &Context,
    prepared: &Prepared,
    sources: &Chosen,
    namespace: &str,
    target: &TargetView,
    pods: &Result<Option<Vec<OwnPod>>, PodsError>,
    now: Timestamp,
) -> (Vec<MetricReading>, Details) {
    let patience = Patience::begin(context, prepared.interval);
    let when = When {
        now,
        interval: prepared.interval,
        deadline: patience.deadline,
    };
    let own = pods.as_ref().ok().and_then(Option::as_deref).unwrap_or_default();
    let read = async |metric: &PreparedMetric| {
        let unasked = |reading| MetricReading::one(metric.name.as_str(), reading);
        let told = match pods {
            _ if metric.is_of_pods() && target.replicas == Some(Replicas::ZERO) => {
                unasked(Reading::Missing { source_proven: false })
            }
            Err(error) if metric.is_of_pods() => unasked(Reading::Failed(
                Failure::of(FailureClass::PodsUnknown).because(error.to_string()),
            )),
            Ok(_) | Err(_) => read(context, sources, metric, namespace, own, when).await,
        };
        MetricReading {
            reading: patience.explain(told.reading),
            ..told
        }
    };
    let mut readings = join_all(prepared.metrics.iter().map(read)).await;
    let mut details = requests(prepared, &mut readings, own);
    if target.replicas == Some(Replicas::ZERO) {
        for (metric, told) in prepared.metrics.iter().zip(&readings) {
            if let (Reading::NotANumber { .. }, Some(query), Ok(source)) =
                (&told.reading, &metric.query, sources.client(&metric.source))
                && source.is_infinite(query, when.deadline).await
            {
                details.infinite.push(metric.name.clone());
            }
        }
    }
    (readings, details)
}

/// What one metric says now.
async fn read(
    context: &Context,
    sources: &Chosen,
    metric: &PreparedMetric,
    namespace: &str,
    pods: &[OwnPod],
    when: When,
) -> MetricReading {
    let failed = |failure| MetricReading::one(metric.name.as_str(), Reading::Failed(failure));
    if let Some(api) = &metric.api {
        let answer = match context.metrics_api.ask(api, namespace, when).await {
            Ok(answer) => answer,
            Err(failure) => return failed(failure),
        };
        let (reading, pods) = api.read(&answer, pods, metric.max_sample_age, when.now);
        return MetricReading {
            name: metric.name.clone(),
            reading,
            pods,
        };
    }
    let (prometheus, query) = match (sources.client(&metric.source), &metric.query) {
        (Ok(prometheus), Some(query)) => (prometheus, query),
        (Err(failure), Some(_)) => return failed(failure),
        (_, None) => return failed(Failure::of(FailureClass::UnknownMetricKind)),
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
fn requests(prepared: &Prepared, readings: &mut [MetricReading], pods: &[OwnPod]) -> Details {
    let mut details = Details::default();
    let kinds = prepared.policy.metrics.iter().map(|metric| Some(metric.target?.kind()));
    for ((metric, kind), told) in prepared.metrics.iter().zip(kinds).zip(readings) {
        let (Some(ApiMetric::Resource(resource)), Some(TargetKind::Utilization)) = (&metric.api, kind) else {
            continue;
        };
        match resource.requests(pods) {
            Ok(pods) => drop(details.pods.insert(metric.name.clone(), pods)),
            Err(_) if matches!(told.reading, Reading::Failed(_)) => {}
            Err(failure) => told.reading = Reading::Failed(failure),
        }
    }
    details
}
