//! Reads the metrics, and the queries that limit scaling without being metrics (R34, R35).

use autoscaler_core::cap::Cap;
use autoscaler_core::{
    Cause, Details, Failure, FailureClass, Finding, History, Quantity, Reading, Replicas, TargetKind, WhenMissing,
};
use autoscaler_promql::{Measured, ProbeContext};
use futures::future::{join, join_all};
use jiff::{SignedDuration, Timestamp};

use crate::findings::Findings;
use crate::host::{Host, Source};
use crate::memory::Memory;
use crate::results::{MetricResult, Results};
use crate::spec::{ApiMetric, CompiledMetric, CompiledSpec, QueryMetric};
use crate::target::Target;

/// Reads all metrics and the query of `maxReplicasFrom` concurrently.
pub(crate) async fn read_all<'a>(
    spec: &'a CompiledSpec,
    mut target: Target,
    host: &mut impl Host,
) -> Option<Results<'a>> {
    let source = host.source();
    let (history, memory) = host.state();
    let mut reads = Vec::new();
    for metric in spec.metrics.iter() {
        reads.push(read(&source, Request::new(metric, &target, history), target.now));
    }
    let cap = spec.cap.as_deref().map(|cap| (cap, target.probe_context(cap, history)));
    let (last_cap, replicas) = (memory.cap, target.observation.replicas);
    let read_cap = async {
        let (query, context) = cap.as_ref()?;
        let needs_probe = |result| Cap::needs_probe(last_cap, result, replicas, spec.policy.bounds);
        let measured = Box::pin(read_limiting(&source, query, context, needs_probe)).await;
        if measured.is_infinite {
            return Some(Reading::Missing { source_proven: false });
        }
        Some(measured.checked.reading)
    };
    let answers = Box::pin(join(join_all(reads), read_cap));
    let (answers, cap) = host.wait(&mut target, answers).await?;

    let mut results = Results {
        spec,
        target,
        metrics: Vec::new(),
        cap,
        findings: Findings::default(),
        only_default: Vec::new(),
        details: Details::default(),
    };
    for (metric, (mut result, is_infinite)) in spec.metrics.iter().zip(answers) {
        if let MetricResult::Query(checked, _) = &mut result {
            let causes = checked.causes.drain(..);
            let findings = causes.map(|cause| Finding::new(metric.name(), cause));
            results.findings.of_queries.extend(findings);
        }
        if is_infinite {
            results.details.infinite.push(metric.name().to_owned());
        }
        results.metrics.push(result);
    }
    add_requests(&mut results, &source);
    let with_constant = spec.queries().filter(|metric| metric.has_constant());
    results.details.with_constant = with_constant.map(|metric| metric.name.clone()).collect();
    results.details.would_wake = spec.is_trusted_to_wake.then_some(true);
    results.findings.guesses = guess_reasons(&results, host.state().1);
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

/// Returns the result of a metric, and whether it is +Inf.
async fn read(source: &impl Source, request: Request<'_>, now: Timestamp) -> (MetricResult, bool) {
    match request {
        Request::Query(query, context) => {
            let measured = source.measure(query, context.as_deref().unwrap_or(&query.checks)).await;
            (MetricResult::Query(measured.checked, now), measured.is_infinite)
        }
        Request::Api(api, max_sample_age) => {
            let (reading, samples) = source.read_api(api, max_sample_age).await;
            (MetricResult::Other(reading, samples), false)
        }
        Request::None(reading) => (MetricResult::Other(reading, None), false),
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
    if measured.checked.reading.value().is_some_and(needs_probe) {
        measured.checked = source.probe(query, measured.checked, context).await;
    }
    measured
}

/// Adds the pods' resource requests for each metric with a `Utilization` target. If a pod lacks the request, the
/// metric's reading becomes `Failed`.
fn add_requests(results: &mut Results<'_>, source: &impl Source) {
    let metrics = results.spec.metrics.iter().zip(&results.spec.policy.metrics);
    for ((metric, policy), result) in metrics.zip(&mut results.metrics) {
        if let CompiledMetric::Api {
            name,
            api: ApiMetric::Resource(resource),
            ..
        } = metric
            && policy.target.is_some_and(|it| it.kind() == TargetKind::Utilization)
            && let MetricResult::Other(reading, _) = result
        {
            match source.requests(resource) {
                Ok(pods) => drop(results.details.pods.insert(name.clone(), pods)),
                Err(_) if matches!(reading, Reading::Failed(_)) => {}
                Err(failure) => *reading = Reading::Failed(failure),
            }
        }
    }
}

/// Returns a finding for each empty query result that a mistake in the query does not explain. Records which queries
/// have returned a value.
fn guess_reasons(results: &Results<'_>, memory: &mut Memory) -> Vec<Finding> {
    let had_value = &mut memory.had_value;
    had_value.retain(|text| results.spec.queries().any(|metric| metric.query.text() == &**text));
    let observed = &results.target.observation;
    let is_starting = observed.replicas > Replicas::ZERO && observed.ready == Some(Replicas::ZERO);
    let mut guesses = Vec::new();
    for (_, metric, reading) in results.queries().filter(|(_, metric, _)| metric.may_wake()) {
        let text = metric.query.shared_text();
        let holds = metric.checks.when_missing.unwrap_or_default() == WhenMissing::Hold;
        match reading {
            Reading::Missing { .. } if holds && had_value.contains(&text) => {
                guesses.push(Finding::new(&metric.name, Cause::SeriesEnded));
            }
            Reading::Missing { .. } if holds && is_starting => {
                guesses.push(Finding::new(&metric.name, Cause::NoReadyPod));
            }
            Reading::Fresh { .. } if !had_value.contains(&text) => had_value.push(text),
            _ => {}
        }
    }
    guesses
}
