//! Checks whether a rate lacks samples, for the results that no other probe examines (R41).
//!
//! Such a rate makes its query return nothing, NaN or a default value, or leave out some pods. A healthy, idle workload
//! can have the same result for days, so each result is checked when it appears, and again only if it matters.

use autoscaler_core::{Cause, Measured, Quantity, Reading};
use autoscaler_promql::QueryPlan;
use futures::future::join_all;

use crate::host::{Host, Source};
use crate::memory::{Memory, ResultKind};
use crate::results::{Results, Tentative};
use crate::spec::QueryMetric;

/// Probes the rates that are due. Returns whether there were any.
pub(crate) async fn check(results: &mut Results<'_>, tentative: &Tentative, host: &mut impl Host) -> Option<bool> {
    let due = find_due(results, tentative, host.state().1);
    if due.is_empty() {
        return Some(false);
    }
    let source = &host.source();
    let mut probes = Vec::new();
    for &(_, metric, _) in &due {
        let context = results.target.probe_context(metric, &tentative.decision.history);
        probes.push(async move { source.check_rates(metric, &context).await });
    }
    let answers = host.wait(&mut results.target, Box::pin(join_all(probes))).await?;

    let (history, memory) = host.state();
    for ((index, metric, kind), answer) in due.into_iter().zip(answers) {
        match (answer, index, kind) {
            (None, ..) => memory.checked_results.push((metric.query.shared_text(), kind)),
            // A cap that can never see the load would block every scale-up.
            (Some(cause @ Cause::ShortRange { .. }), None, _) => {
                let missing = Reading::Missing { source_proven: false };
                results.cap.insert(Measured::new(missing)).causes.push(cause);
            }
            (Some(cause @ Cause::ProbeFailed(_)), Some(index), ResultKind::Empty)
            | (Some(cause @ Cause::ShortRange { .. }), Some(index), ResultKind::PerPod) => {
                results.of(index).causes.push(cause);
            }
            // The next evaluation tries again.
            (Some(Cause::ProbeFailed(_)), ..) | (_, None, _) | (.., ResultKind::PerPod) => {}
            (Some(cause), Some(index), ResultKind::Empty) => results.explain_empty(index, cause),
            // Request the full probe, which holds or corrects a number.
            (Some(_), ..) => history.has_late_samples = true,
        }
    }
    Some(true)
}

/// Returns the queries to check, each with its index unless it is the cap's. Keeps in `memory` only the results that
/// need no new check.
fn find_due<'a>(
    results: &Results<'a>,
    tentative: &Tentative,
    memory: &mut Memory,
) -> Vec<(Option<usize>, &'a QueryMetric, ResultKind)> {
    let decision = &tentative.decision;
    let may_change = tentative.needs_probe() || decision.change().is_some();
    let is_scaling_up = may_change && decision.merged().is_some_and(|(_, wanted)| wanted > decision.current);
    let matters = may_change || decision.metrics().any(|step| step.blocks_since().is_some());

    let known = std::mem::take(&mut memory.checked_results);
    let mut due = Vec::new();
    let mut add = |index: Option<usize>, metric: &'a QueryMetric, reading: &Reading, must_repeat: bool| {
        if !metric.checks.is_checked || !metric.query.plan().is_ok_and(QueryPlan::has_rate) {
            return;
        }
        let kind = match reading.value() {
            None => ResultKind::Empty,
            Some(_) if metric.checks.per_pod.is_some() => ResultKind::PerPod,
            Some(value) if value > Quantity::ZERO => ResultKind::Positive,
            Some(_) => ResultKind::Zero,
        };
        let result = (metric.query.shared_text(), kind);
        if known.contains(&result) && !must_repeat {
            memory.checked_results.push(result);
        } else if !is_scaling_up {
            due.push((index, metric, kind));
        }
    };
    for (index, metric, reading) in results.queries() {
        // The proof of R4 includes this check.
        if metric.checks.counts_as_zero(reading) || decision.is_asleep() && !metric.may_wake() {
            continue;
        }
        let step = decision.trail.metrics.get(index);
        let lacks_pods = step.and_then(|step| step.pods).is_some_and(|pods| pods.missing > 0);
        if is_empty(reading) {
            add(Some(index), metric, reading, matters);
        } else if lacks_pods || metric.has_constant() && reading.is_unprobed() && !tentative.needs_probe() {
            add(Some(index), metric, reading, false);
        }
    }
    if let (Some(cap), Some(Measured { reading, .. })) = (&results.spec.cap, &results.cap) {
        let is_partial = matches!(reading, Reading::Partial { .. });
        if is_empty(reading) || is_partial || decision.trail.cap.is_some() {
            add(None, cap, reading, is_partial);
        }
    }
    due
}

const fn is_empty(reading: &Reading) -> bool {
    matches!(reading, Reading::Missing { .. } | Reading::NotANumber { .. })
}
