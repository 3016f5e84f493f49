//! Runs the data checks before a change (R1), and checks that a query could wake the target
//! from zero (R25). Does not borrow the autoscaler, so membership checks can run while the probes wait.

use autoscaler_core::{Cause, Decision, Finding, History, MetricReading};
use autoscaler_promql::{Checked, PodNames, ProbeContext, QueryResult, Workload};
use futures::future::{join, join_all};
use tokio::time::Instant;

use crate::autoscaler::spec::{CompiledMetric, QueryMetric};
use crate::context::Context;
use crate::evaluate::decide::Decided;
use crate::evaluate::observe::Seen;
use crate::evaluate::query_deadline::QueryDeadline;
use crate::workload::pods::TargetPod;
use crate::workload::scale_target::Shape;

/// Probes every query whose result has not been probed, and checks whether the target could wake. Returns the inputs of
/// the next decision.
pub(crate) async fn probe_metrics(context: &Context, decided: Decided) -> Box<Seen> {
    let Decided { seen, decision, .. } = &decided;
    let timeout = QueryDeadline::begin(context, seen.spec.interval);
    let metrics = seen.spec.metrics.iter().zip(&seen.observation.readings);
    let probes = metrics.map(|(metric, read)| probe(seen, decision, metric, read, timeout));
    let (results, (would_wake, mut findings)) =
        join(join_all(probes), would_wake(seen, decision, timeout.deadline)).await;
    let (readings, found, own_queues): (_, Vec<Vec<Finding>>, Vec<Option<String>>) = results.into_iter().collect();
    // Both checks can find that a query has had no series.
    findings.retain(|finding| !found.iter().flatten().any(|other| other == finding));
    findings.extend(found.into_iter().flatten());
    let mut seen = decided.seen;
    seen.observation.readings = readings;
    seen.own_queues = own_queues.into_iter().flatten().collect();
    seen.details.findings.extend(findings);
    seen.details.would_wake = seen.details.would_wake.or(would_wake);
    seen
}

/// Returns the probed reading, its findings, and the metric's name if it adds up queues of the target's pods.
async fn probe(
    seen: &Seen,
    decision: &Decision,
    metric: &CompiledMetric,
    read: &MetricReading,
    timeout: QueryDeadline,
) -> (MetricReading, Vec<Finding>, Option<String>) {
    let query = if read.reading.is_unprobed() {
        metric.as_query()
    } else {
        None
    };
    let Some((metric, Ok(prometheus))) = query.map(|metric| (metric, seen.sources.client(&metric.source))) else {
        return (read.clone(), Vec::new(), None);
    };
    let samples = read.pods.iter().flatten();
    let result = QueryResult {
        reading: read.reading.clone(),
        amounts: samples.map(|(pod, sample)| (pod.clone(), sample.value)).collect(),
    };
    let context = probe_context(seen, metric, &decision.history);
    let mut checked = prometheus
        .probe(&metric.query, result, &context, timeout.deadline)
        .await;
    for cause in &mut checked.causes {
        timeout.explain_probe(cause);
    }
    // A user who sets `whenMissing` expects a query without series.
    let own = decision
        .metrics()
        .find(|step| step.metric == metric.name)
        .and_then(|step| step.proposal);
    let minimum = seen.spec.policy.bounds.min();
    let is_own = |wanted| own.is_some_and(|own| wanted <= own.replicas.max(minimum));
    let wants_fewer = decision
        .merged()
        .is_some_and(|(_, wanted)| wanted < decision.current && is_own(wanted));
    if wants_fewer && context.when_missing.is_none() && checked.causes.contains(&Cause::DefaultResult) {
        let never_seen = Box::pin(prometheus.never_seen(&metric.query, timeout.deadline)).await;
        checked.causes.extend(never_seen);
    }
    let own_queue = checked.sums_own_queues.then(|| metric.name.clone());
    let (reading, findings) = to_reading(seen, metric, checked);
    (reading, findings, own_queue)
}

/// Converts the checked result of a query to the types that a decision takes.
pub(crate) fn to_reading(seen: &Seen, metric: &QueryMetric, checked: Checked) -> (MetricReading, Vec<Finding>) {
    let reading = MetricReading {
        name: metric.name.clone(),
        pods: metric
            .checks
            .per_pod
            .is_some()
            .then(|| checked.pod_samples(&metric.query, seen.now)),
        reading: checked.reading,
    };
    let findings = checked
        .causes
        .into_iter()
        .map(|cause| Finding::new(&metric.name, cause));
    (reading, findings.collect())
}

/// Returns the settings of a metric's data checks, with the target's pod names and replicas added.
pub(crate) fn probe_context(seen: &Seen, metric: &QueryMetric, history: &History) -> ProbeContext {
    let (observed, look_back) = (&seen.observation, metric.query.look_back());
    ProbeContext {
        namespace: seen.namespace.clone(),
        pod_names: name_pattern(seen).or_else(|| watched_names(seen)),
        serving_pods: active_replica_set(seen),
        workload: Workload::new(observed.replicas, observed.ready, history, look_back, seen.now),
        readiness_loss: seen.readiness_loss.clone(),
        ..metric.checks.clone()
    }
}

/// Returns whether any query would still show work once the target has no pods, and the findings of that check (R25).
///
/// The check runs only when the last replica is about to be removed.
async fn would_wake(seen: &Seen, decision: &Decision, deadline: Instant) -> (Option<bool>, Vec<Finding>) {
    let idle_for = decision
        .history
        .sleep
        .idle_since
        .map(|since| decision.at.duration_since(since));
    let is_due = idle_for.zip(seen.spec.policy.bounds.sleeps_after());
    if is_due.is_none_or(|(idle_for, after)| idle_for < after.duration()) || seen.spec.is_trusted_to_wake {
        return (None, Vec::new());
    }
    let totals: Vec<_> = seen.spec.queries().filter(|it| it.may_wake()).collect();
    let outcomes = join_all(totals.iter().map(|metric| wake_check(seen, metric, deadline))).await;
    let would_wake = outcomes.iter().any(Result::is_ok);
    let findings = totals.iter().zip(outcomes).filter_map(|(metric, outcome)| {
        let cause = if would_wake { outcome.ok()? } else { outcome.err() };
        Some(Finding::new(&metric.name, cause?))
    });
    (Some(would_wake), findings.collect())
}

async fn wake_check(seen: &Seen, metric: &QueryMetric, deadline: Instant) -> Result<Option<Cause>, Cause> {
    let cannot = |reason| Cause::CannotWake { reason };
    let pods = seen.pods.as_ref();
    let pods = pods.map_err(|error| cannot(format!("the target's pods are unknown: {error}")))?;
    let addresses: Vec<String> = pods.iter().flatten().flat_map(TargetPod::addresses).collect();
    let prometheus = seen.sources.client(&metric.source);
    let prometheus = prometheus.map_err(|_| cannot("its source is not configured".to_owned()))?;
    let names = name_pattern(seen);
    prometheus
        .would_wake(&metric.query, &addresses, names.as_ref(), deadline)
        .await
}

/// Returns the pattern that the names of the target's pods follow, if there is one.
pub(super) fn name_pattern(seen: &Seen) -> Option<PodNames> {
    let reference = &seen.reference;
    PodNames::for_workload(reference.group_version().0, &reference.kind, &reference.name)
}

/// Returns the pods of a blue-green Argo Rollout's active ReplicaSet, which the selector of its scale names.
fn active_replica_set(seen: &Seen) -> Option<PodNames> {
    if seen.target.shape != Shape::Custom || name_pattern(seen).is_none() {
        return None;
    }
    let mut terms = seen.target.selector.as_ref()?.split(',');
    let hash = terms.find_map(|term| term.strip_prefix("rollouts-pod-template-hash="))?;
    Some(PodNames::for_replica_set(&format!("{}-{hash}", seen.reference.name)))
}

/// Returns the names of the target's current pods, if the operator watches them anyway.
fn watched_names(seen: &Seen) -> Option<PodNames> {
    let pods = seen.observation.pods.as_ref().filter(|pods| !pods.is_empty())?;
    let names: Vec<&str> = pods.iter().map(|pod| pod.name.as_str()).collect();
    PodNames::for_pods(&names)
}
