//! Reads the metrics, and the queries that limit scaling without being metrics (R34, R35).

use autoscaler_core::cap::Cap;
use autoscaler_core::queue::QueuePart;
use autoscaler_core::{
    Cause, Failure, FailureClass, History, Measured, Quantity, Reading, Replicas, TargetKind, WhenMissing,
};
use autoscaler_promql::ProbeContext;
use futures::future::{join, join_all};
use jiff::SignedDuration;

use crate::host::{Host, Source};
use crate::memory::Memory;
use crate::results::Results;
use crate::spec::{ApiMetric, CompiledMetric, CompiledSpec, QueryMetric};
use crate::target::Target;

/// Reads all metrics and the query of `maxReplicasFrom` concurrently.
pub(crate) async fn read_all<'a>(
    spec: &'a CompiledSpec,
    mut target: Box<Target>,
    host: &mut impl Host,
) -> Option<Results<'a>> {
    let source = host.source();
    let (history, memory) = host.state();
    let mut reads = Vec::new();
    for metric in spec.metrics.iter() {
        reads.push(read(&source, Request::new(metric, &target, history)));
    }
    let cap = spec.cap.as_deref().map(|cap| (cap, target.probe_context(cap, history)));
    let (last_cap, replicas) = (memory.cap, target.observation.replicas);
    let read_cap = async {
        let (query, context) = cap.as_ref()?;
        let needs_probe = |result| Cap::needs_probe(last_cap, result, replicas, spec.policy.bounds);
        let measured = Box::pin(read_limiting(&source, query, context, needs_probe)).await;
        if measured.is_infinite {
            return Some(Reading::Missing { source_proven: false }.into());
        }
        Some(measured)
    };
    let answers = Box::pin(join(join_all(reads), read_cap));
    let (answers, cap) = host.wait(&mut target, answers).await?;

    target.observation.metrics = answers;
    target.observation.would_wake = spec.is_trusted_to_wake.then_some(true);
    target.observation.has_invalid_pause = spec.has_invalid_pause;
    target.observation.has_outage = target.readiness_loss.is_outage() && spec.lock_look_back().is_some();
    let mut results = Results {
        spec,
        target,
        cap,
        only_default: Vec::new(),
    };
    add_requests(&mut results, &source);
    guess_reasons(&mut results, host.state().1);
    Some(results)
}

/// The way to get the result of one metric.
enum Request<'a> {
    /// A query, with a context that describes the target if its checks need that at every evaluation.
    Query(&'a QueryMetric, Option<Box<ProbeContext>>),
    Api(&'a ApiMetric, SignedDuration),
    /// The reading is known without a request.
    None(Reading),
}

impl<'a> Request<'a> {
    fn new(metric: &'a CompiledMetric, target: &Target, history: &History) -> Self {
        if metric.is_per_pod() {
            if target.observation.replicas == Replicas::ZERO {
                return Self::None(Reading::Missing { source_proven: false });
            }
            if let Some(error) = &target.pods_error {
                return Self::None(Reading::Failed(
                    Failure::of(FailureClass::PodsUnknown).because(error.clone()),
                ));
            }
        }
        match metric {
            CompiledMetric::Query(query) if query.needs_target_in_steady_state() => {
                Self::Query(query, Some(Box::new(target.probe_context(query, history))))
            }
            CompiledMetric::Query(query) => Self::Query(query, None),
            CompiledMetric::Api {
                api, max_sample_age, ..
            } => Self::Api(api, *max_sample_age),
            CompiledMetric::Unknown { .. } => Self::None(Reading::Failed(Failure::of(FailureClass::UnknownMetricKind))),
        }
    }
}

async fn read(source: &impl Source, request: Request<'_>) -> Measured {
    match request {
        Request::Query(query, context) => Measured {
            part: QueuePart::from_name(&query.name),
            has_constant: query.has_constant(),
            ..source.measure(query, context.as_deref().unwrap_or(&query.checks)).await
        },
        Request::Api(api, max_sample_age) => {
            let (reading, samples) = source.read_api(api, max_sample_age).await;
            Measured {
                samples,
                ..reading.into()
            }
        }
        Request::None(reading) => reading.into(),
    }
}

/// Sends the query of `busyPods` or `maxReplicasFrom`, and runs the data checks if `needs_probe` is true for its value.
pub(crate) async fn read_limiting(
    source: &impl Source,
    query: &QueryMetric,
    context: &ProbeContext,
    needs_probe: impl Fn(Quantity) -> bool,
) -> Measured {
    let mut measured = source.measure(query, context).await;
    if measured.reading.value().is_some_and(needs_probe) {
        measured = source.probe(query, measured, context).await;
    }
    measured
}

/// Adds the pods' resource requests for each metric with a `Utilization` target. If a pod lacks the request, the
/// metric's reading becomes `Failed`.
fn add_requests(results: &mut Results<'_>, source: &impl Source) {
    let metrics = results.spec.metrics.iter().zip(&results.spec.policy.metrics);
    for ((metric, policy), result) in metrics.zip(&mut results.target.observation.metrics) {
        if let CompiledMetric::Api {
            api: ApiMetric::Resource(resource),
            ..
        } = metric
            && policy.target.is_some_and(|it| it.kind() == TargetKind::Utilization)
        {
            match source.requests(resource) {
                Ok(pods) => result.pods = Some(pods),
                Err(_) if matches!(result.reading, Reading::Failed(_)) => {}
                Err(failure) => result.reading = Reading::Failed(failure),
            }
        }
    }
}

/// Adds a likely cause to each empty query result that a mistake in the query does not explain. Records which queries
/// have returned a value.
fn guess_reasons(results: &mut Results<'_>, memory: &mut Memory) {
    let had_value = &mut memory.had_value;
    had_value.retain(|text| results.spec.queries().any(|metric| metric.query.text() == &**text));
    let observed = &mut results.target.observation;
    let is_starting = observed.replicas > Replicas::ZERO && observed.ready == Some(Replicas::ZERO);
    for (metric, result) in results.spec.metrics.iter().zip(&mut observed.metrics) {
        let Some(metric) = metric.as_query().filter(|metric| metric.may_wake()) else {
            continue;
        };
        let text = metric.query.shared_text();
        let holds = metric.checks.when_missing.unwrap_or_default() == WhenMissing::Hold && result.loss().is_none();
        match result.reading {
            Reading::Missing { .. } if holds && had_value.contains(&text) => result.causes.push(Cause::SeriesEnded),
            Reading::Missing { .. } if holds && is_starting => result.causes.push(Cause::NoReadyPod),
            Reading::Fresh { .. } if !had_value.contains(&text) => had_value.push(text),
            _ => {}
        }
    }
}
