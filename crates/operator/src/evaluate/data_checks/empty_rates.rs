//! Checks whether a rate lacks samples, for the results that no other probe examines (R41).
//!
//! Such a rate makes its query return nothing, NaN or a default value, or leave out some pods. A healthy, idle workload
//! can have the same result for days, so each result is checked when it appears, and again only if it matters.

use autoscaler_core::queue::{self, QueuePart};
use autoscaler_core::{Cause, Finding, Quantity, Reading};
use autoscaler_promql::QueryPlan;
use futures::future::join_all;

use super::probe::probe_context;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::data_checks::{CheckedResult, ResultKind};
use crate::autoscaler::spec::QueryMetric;
use crate::context::Context;
use crate::evaluate::decide::Decided;
use crate::evaluate::observe::Seen;
use crate::evaluate::query_deadline::QueryDeadline;

/// The outcome of the check of one query.
pub(crate) struct RateCheck {
    metric: String,
    result: CheckedResult,
    found: Option<Cause>,
}

/// Returns the queries to check. Keeps in `checked` only the results that need no new check.
pub(crate) fn find_due(decided: &Decided, checked: &mut Vec<CheckedResult>) -> Vec<(QueryMetric, CheckedResult)> {
    let Decided { decision, seen, .. } = decided;
    let may_change = decided.needs_probe() || decision.change().is_some();
    let is_scaling_up = may_change && decision.merged().is_some_and(|(_, wanted)| wanted > decision.current);
    let matters = may_change || decision.metrics().any(|step| step.blocks_since().is_some());

    let known = std::mem::take(checked);
    let mut due = Vec::new();
    let mut add = |metric: &QueryMetric, reading: &Reading, must_repeat: bool| {
        if !metric.checks.is_checked || !metric.query.plan().is_ok_and(QueryPlan::has_rate) {
            return;
        }
        let result = CheckedResult {
            query: metric.query.shared_text(),
            kind: match reading.value() {
                None => ResultKind::Empty,
                Some(_) if metric.checks.per_pod.is_some() => ResultKind::PerPod,
                Some(value) if value > Quantity::ZERO => ResultKind::Positive,
                Some(_) => ResultKind::Zero,
            },
        };
        if known.contains(&result) && !must_repeat {
            checked.push(result);
        } else if !is_scaling_up {
            due.push((metric.clone(), result));
        }
    };
    for (metric, read) in seen.spec.metrics.iter().zip(&seen.observation.readings) {
        let Some(metric) = metric.as_query() else { continue };
        // The proof of R4 includes this check.
        if metric.checks.counts_as_zero(&read.reading) || decision.is_asleep() && !metric.may_wake() {
            continue;
        }
        let has_constant = metric.query.plan().is_ok_and(|plan| plan.has_constant);
        let step = decision.metrics().find(|step| step.metric == metric.name);
        let lacks_pods = step.and_then(|step| step.pods).is_some_and(|pods| pods.missing > 0);
        if is_empty(&read.reading) {
            add(metric, &read.reading, matters);
        } else if lacks_pods || has_constant && read.reading.is_unprobed() && !decided.needs_probe() {
            add(metric, &read.reading, false);
        }
    }
    if let (Some(cap), Some(reading)) = (&seen.spec.cap, &seen.cap_reading) {
        let is_partial = matches!(reading, Reading::Partial { .. });
        if is_empty(reading) || is_partial || decision.trail.cap.is_some() {
            add(cap, reading, is_partial);
        }
    }
    due
}

const fn is_empty(reading: &Reading) -> bool {
    matches!(reading, Reading::Missing { .. } | Reading::NotANumber { .. })
}

/// Probes the rates of these queries, and adds to `outcomes`. Returns the inputs of the decision.
pub(crate) async fn check(
    context: &Context,
    decided: Decided,
    due: Vec<(QueryMetric, CheckedResult)>,
    outcomes: &mut Vec<RateCheck>,
) -> Box<Seen> {
    let Decided { decision, seen, .. } = decided;
    let timeout = QueryDeadline::begin(context, seen.spec.interval);
    let mut checks = Vec::new();
    for (metric, result) in due {
        let Ok(prometheus) = seen.sources.client(&metric.source) else {
            continue;
        };
        let settings = probe_context(&seen, &metric, &decision.history);
        checks.push(async move {
            let found = prometheus.check_rates(&metric.query, &settings, timeout.deadline).await;
            let mut found = found.unwrap_or_else(|failure| Some(Cause::ProbeFailed(failure)));
            if let Some(cause) = &mut found {
                timeout.explain_probe(cause);
            }
            RateCheck {
                metric: metric.name.clone(),
                result,
                found,
            }
        });
    }
    outcomes.extend(join_all(checks).await);
    seen
}

/// Adds what the checks have found to the inputs of the next decision.
pub(crate) fn apply(outcomes: Vec<RateCheck>, seen: &mut Seen, autoscaler: &mut Autoscaler) {
    let findings = &mut seen.details.findings;
    for RateCheck { metric, result, found } in outcomes {
        let is_cap = seen.spec.cap.as_ref().is_some_and(|cap| cap.name == metric);
        let is_empty = result.kind == ResultKind::Empty;
        let is_per_pod = result.kind == ResultKind::PerPod;
        match found {
            Some(cause @ Cause::ProbeFailed(_)) if is_empty && !is_cap => findings.push(Finding::new(metric, cause)),
            // The next evaluation tries again.
            Some(Cause::ProbeFailed(_)) => {}
            None => autoscaler.data_checks.checked_results.push(result),
            // A cap that can never see the load would block every scale-up.
            Some(cause @ Cause::ShortRange { .. }) if is_cap => {
                seen.cap_reading = Some(Reading::Missing { source_proven: false });
                findings.push(Finding::new(metric, cause));
            }
            Some(cause @ Cause::ShortRange { .. }) if is_per_pod => findings.push(Finding::new(metric, cause)),
            Some(_) if is_cap || is_per_pod => {}
            // Request the full probe, which holds or corrects a number.
            Some(_) if !is_empty => autoscaler.memory.history.has_late_samples = true,
            Some(cause) => {
                // Earlier findings only guess why the result is empty.
                let is_guess = |finding: &Finding| matches!(finding.cause, Cause::SeriesEnded | Cause::NoReadyPod);
                // The first decision has attributed the findings about a queue's queries to the queue.
                let name = QueuePart::from_name(&metric).map_or(metric.as_str(), |_| queue::NAME);
                findings.retain(|finding| !(finding.is_about(name) && is_guess(finding)));
                findings.push(Finding::new(metric, cause));
            }
        }
    }
}
