//! Blocks a scale-down that a mistake in the spec would cause (R4, R45).

use autoscaler_core::decision::Proposal;
use autoscaler_core::{Cause, Decision, Replicas};
use futures::future::join_all;

use crate::host::{Host, Source};
use crate::memory::Memory;
use crate::results::{Results, Tentative};
use crate::spec::{ApiMetric, CompiledMetric};

/// Holds each result that is known to be too low, if a scale-down is recommended. Returns whether there were any.
pub(crate) async fn check(results: &mut Results<'_>, tentative: &Tentative, host: &mut impl Host) -> Option<bool> {
    let (spec, decision) = (results.spec, &tentative.decision);
    let bounds = spec.policy.bounds;
    let decisions = [decision].into_iter().chain(tentative.free.as_deref());
    let wanted = decisions.filter_map(Decision::merged).map(|(_, it)| it).min();
    let wanted = wanted.unwrap_or(decision.current).max(bounds.lowest());
    if wanted >= decision.current {
        return Some(false);
    }
    let source = &host.source();
    let mut causes = above_cpu_limit(results, decision, wanted.max(bounds.min()), source);
    if !has_had_series(results, host.state().1) {
        causes.append(&mut results.only_default);
    }
    let mut probes = Vec::new();
    for (index, metric, reading) in results.queries() {
        if let Some((_, mean)) = spec.means.iter().find(|(name, _)| *name == metric.name)
            && reading.value().is_some()
        {
            let context = results.target.probe_context(metric, &decision.history);
            probes.push(async move { (index, source.is_not_a_total(metric, mean, &context).await) });
        }
    }
    if !probes.is_empty() {
        for (index, answer) in host.wait(&mut results.target, Box::pin(join_all(probes))).await? {
            match answer {
                Ok(true) => causes.push((index, Cause::NotATotal)),
                Ok(false) => {}
                Err(failure) => causes.push((index, Cause::ProbeFailed(failure))),
            }
        }
    }

    let has_causes = !causes.is_empty();
    for (index, cause) in causes {
        let result = results.of(index);
        // The new cause says the same, and more.
        result.causes.retain(|it| *it != Cause::DefaultResult && *it != cause);
        result.hold(cause);
    }
    Some(has_causes)
}

/// Returns whether any query has ever had series, or a metrics API has a value.
fn has_had_series(results: &Results<'_>, memory: &Memory) -> bool {
    let mut metrics = results.metrics();
    !memory.queries_with_series.is_empty()
        || metrics.any(|(metric, result)| metric.as_query().is_none() && result.reading.value().is_some())
}

/// Finds the CPU metrics whose target value the pods cannot reach, if the `remaining` pods would be throttled.
fn above_cpu_limit(
    results: &Results<'_>,
    decision: &Decision,
    remaining: Replicas,
    source: &impl Source,
) -> Vec<(usize, Cause)> {
    let mut causes = Vec::new();
    for (index, (metric, step)) in results.spec.metrics.iter().zip(decision.metrics()).enumerate() {
        if let CompiledMetric::Api {
            api: ApiMetric::Resource(resource),
            ..
        } = metric
            && let (Some(target), Some(Proposal { compared, .. })) = (step.target, step.proposal)
            && let Some(limit) = source.cpu_limit(resource, target.kind())
            && target.amount().as_f64() > limit
            && compared.as_f64() * f64::from(decision.current.get()) > limit * f64::from(remaining.get())
        {
            causes.push((index, Cause::AboveCpuLimit));
        }
    }
    causes
}
