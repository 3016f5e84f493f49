//! Runs the data checks before a change (R1), and checks that a query could wake the target from zero (R25).

use autoscaler_core::{Cause, Decision, Finding, Replicas};
use autoscaler_promql::{Checked, PodNames, ProbeContext};
use futures::future::{join, join_all};

use crate::host::{Host, Source};
use crate::results::{MetricResult, Results};
use crate::spec::{CompiledSpec, QueryMetric};

/// Probes every query whose result has not been probed, and checks whether the target could wake.
pub(crate) async fn check(results: &mut Results<'_>, decision: &Decision, host: &mut impl Host) -> Option<()> {
    let (spec, source) = (results.spec, &host.source());
    let mut probes = Vec::new();
    for (index, metric, reading) in results.queries() {
        if reading.is_unprobed()
            && let MetricResult::Query(measured, _) = &results.metrics[index]
        {
            let context = results.target.probe_context(metric, &decision.history);
            let causes_scale_down = causes_scale_down(metric, decision, spec.policy.bounds.min());
            let probe = probe(source, metric, measured.clone(), context, causes_scale_down);
            probes.push(async move { (index, probe.await) });
        }
    }
    let began = results.target.now;
    let names = results.target.name_pattern.clone();
    let answers = join(join_all(probes), would_wake(source, spec, decision, names.as_ref()));
    let (all_checked, (would_wake, mut wake_findings)) = host.wait(&mut results.target, Box::pin(answers)).await?;

    let (mut probe_findings, mut own_queues) = (Vec::new(), Vec::new());
    for (index, mut checked) in all_checked {
        let name = spec.metrics[index].name();
        probe_findings.extend(checked.causes.drain(..).map(|cause| Finding::new(name, cause)));
        if checked.sums_own_queues {
            own_queues.push(name.to_owned());
        }
        results.metrics[index] = MetricResult::Query(checked, began);
    }
    // Both checks can find that a query has had no series.
    wake_findings.retain(|finding| !probe_findings.contains(finding));
    results
        .findings
        .of_checks
        .extend(wake_findings.into_iter().chain(probe_findings));
    results.details.would_wake = results.details.would_wake.or(would_wake);
    host.state().1.own_queues = own_queues;
    Some(())
}

async fn probe(
    source: &impl Source,
    metric: &QueryMetric,
    measured: Checked,
    context: ProbeContext,
    causes_scale_down: bool,
) -> Checked {
    let mut checked = source.probe(metric, measured, &context).await;
    // A user who sets `whenMissing` expects a query without series.
    if causes_scale_down && context.when_missing.is_none() && checked.causes.contains(&Cause::DefaultResult) {
        checked.causes.extend(Box::pin(source.never_seen(metric)).await);
    }
    checked
}

/// Returns whether a scale-down is recommended, and no other metric needs more replicas than this one or the minimum.
fn causes_scale_down(metric: &QueryMetric, decision: &Decision, minimum: Replicas) -> bool {
    let step = decision.metrics().find(|step| step.metric == metric.name);
    let (Some(own), Some((_, wanted))) = (step.and_then(|step| step.proposal), decision.merged()) else {
        return false;
    };
    wanted < decision.current && wanted <= own.replicas.max(minimum)
}

/// Returns whether any query would still show work once the target has no pods, and the findings of that check.
///
/// The check runs only when the last replica is about to be removed.
async fn would_wake(
    source: &impl Source,
    spec: &CompiledSpec,
    decision: &Decision,
    names: Option<&PodNames>,
) -> (Option<bool>, Vec<Finding>) {
    let is_due = match (decision.history.sleep.idle_since, spec.policy.bounds.sleeps_after()) {
        (Some(since), Some(after)) => decision.at.duration_since(since) >= after.duration(),
        _ => false,
    };
    if !is_due || spec.is_trusted_to_wake {
        return (None, Vec::new());
    }
    let totals: Vec<_> = spec.queries().filter(|it| it.may_wake()).collect();
    let outcomes = join_all(totals.iter().map(|metric| source.would_wake(metric, names))).await;
    let would_wake = outcomes.iter().any(Result::is_ok);
    let mut findings = Vec::new();
    for (metric, outcome) in totals.iter().zip(outcomes) {
        match outcome {
            Ok(Some(warning)) => findings.push(Finding::new(&metric.name, warning)),
            Err(obstacle) if !would_wake => findings.push(Finding::new(&metric.name, obstacle)),
            Ok(None) | Err(_) => {}
        }
    }
    (Some(would_wake), findings)
}
