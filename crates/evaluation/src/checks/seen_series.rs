//! Remembers which queries have had series (R4). Until then, a default value such as `vector(0)` looks the same for an
//! idle workload and for a misspelled name.

use autoscaler_core::{Cause, Quantity, Reading};
use autoscaler_promql::PlanError;
use futures::future::join_all;

use crate::host::{Host, Source};
use crate::results::{Results, Tentative};
use crate::spec::QueryMetric;

/// Updates the queries that have had series, and lists those that have only returned a default value.
pub(crate) async fn update(results: &mut Results<'_>, tentative: &Tentative, host: &mut impl Host) -> Option<()> {
    let spec = results.spec;
    let known = std::mem::take(&mut host.state().1.queries_with_series);
    if !spec.queries().any(QueryMetric::may_have_default) {
        return Some(());
    }
    let (mut seen, mut due, mut only_default) = (Vec::new(), Vec::new(), Vec::new());
    for (index, metric, reading) in results.queries() {
        let digest = metric.digest();
        match metric.query.plan() {
            _ if known.contains(&digest) => seen.push(digest),
            _ if matches!(reading, Reading::Missing { .. } | Reading::Failed(_)) => {}
            Err(PlanError::NoSeries) => {}
            Ok(plan) if plan.has_constant && metric.checks.is_checked => due.push((index, metric)),
            // Without a probe, only another result than 0 shows that there are series.
            Ok(plan) if plan.has_constant && reading.value() == Some(Quantity::ZERO) => {}
            Err(_) if reading.value() == Some(Quantity::ZERO) => {
                only_default.push((index, metric, Cause::OnlyDefault { selector: None }));
            }
            Ok(_) | Err(_) => seen.push(digest),
        }
    }
    let is_urgent = seen.is_empty();
    host.state().1.queries_with_series = seen;

    let decision = &tentative.decision;
    let is_scaling_up = decision.merged().is_some_and(|(_, wanted)| wanted > decision.current);
    if !due.is_empty() && !is_scaling_up {
        let source = &host.source();
        let mut probes = Vec::new();
        for &(_, metric) in &due {
            probes.push(async move { source.never_seen(metric, is_urgent).await });
        }
        let answers = host.wait(&mut results.target, Box::pin(join_all(probes))).await?;
        for ((index, metric), answer) in due.into_iter().zip(answers) {
            match answer {
                Ok(None) => host.state().1.queries_with_series.push(metric.digest()),
                Ok(selector) => only_default.push((index, metric, Cause::OnlyDefault { selector })),
                Err(failure) => only_default.push((index, metric, Cause::ProbeFailed(failure))),
            }
        }
    }
    for (index, metric, cause) in only_default {
        // A user who sets `whenMissing` expects a query without series.
        if metric.checks.is_checked && metric.checks.when_missing.is_none() {
            results.only_default.push((index, cause));
        }
    }
    Some(())
}
