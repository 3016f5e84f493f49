//! Reads a latency for the time since the last new pod became Ready (R40).

use autoscaler_core::{Cause, Finding, TargetKind};
use futures::future::join_all;

use super::observe::Seen;
use super::query_deadline::QueryDeadline;
use crate::autoscaler::latency::OutdatedRange;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::spec::QueryMetric;
use crate::context::Context;

/// Returns the latencies that may recommend a scale-up, and whose range is outdated.
pub(crate) fn find_outdated(seen: &Seen, memory: &mut Memory) -> Vec<(QueryMetric, OutdatedRange)> {
    let mut outdated = Vec::new();
    let observed = &seen.observation;
    // Without a Ready count, R8 already keeps scale-ups a range apart.
    let Some(ready) = observed.ready else { return outdated };
    let mut scaled_at = memory.history.changes.last_growth();
    // The history lacks another writer's scale-up until the decision records it.
    if memory
        .history
        .last_replicas
        .is_some_and(|last| last < observed.replicas)
    {
        scaled_at = Some(seen.now);
    }
    let mut known = std::mem::take(&mut memory.latencies);
    for (policy, read) in seen.spec.policy.metrics.iter().zip(&observed.readings) {
        if let Some(target) = policy.target.filter(|target| target.kind() == TargetKind::Value)
            && let Some(metric) = seen.spec.query(&policy.name).filter(|metric| metric.checks.is_checked)
            && let Some(range) = metric.query.plan().ok().and_then(|plan| plan.latency_range)
        {
            let mut state = known.remove(&policy.name).unwrap_or_default();
            if let Some(found) = state.observe(scaled_at, ready.get(), observed.replicas.get(), range, seen.now)
                && let Some(value) = read.reading.value()
                // A correction for late samples can raise the value.
                && (value > target.amount() || memory.history.has_late_samples)
            {
                outdated.push((metric.clone(), found));
            } else {
                state.end_wait();
            }
            memory.latencies.insert(policy.name.clone(), state);
        }
    }
    outdated
}

/// Adds a finding for each of these latencies, with its result since the last new pod became Ready.
pub(crate) async fn read_recent(
    context: &Context,
    mut seen: Box<Seen>,
    outdated: Vec<(QueryMetric, OutdatedRange)>,
) -> Box<Seen> {
    let deadline = QueryDeadline::begin(context, seen.spec.interval).deadline;
    let sources = &seen.sources;
    let mut reads = Vec::new();
    for (metric, OutdatedRange { ready_for, may_step }) in outdated {
        reads.push(async move {
            let mut recent = None;
            if let (Some(period), Ok(prometheus)) = (ready_for, sources.client(&metric.source)) {
                recent = prometheus
                    .recent_latency(&metric.query, period.unsigned_abs(), deadline)
                    .await;
            }
            Finding::new(&metric.name, Cause::OutdatedLatency { recent, may_step })
        });
    }
    let findings = join_all(reads).await;
    seen.details.findings.extend(findings);
    seen
}

/// Records which latencies have evidence, so that their timers allow no step without it.
pub(crate) fn record_evidence(findings: &[Finding], memory: &mut Memory) {
    for finding in findings {
        if let Cause::OutdatedLatency { recent: Some(_), .. } = finding.cause
            && let Some(state) = finding.metric.as_ref().and_then(|name| memory.latencies.get_mut(name))
        {
            state.end_wait();
        }
    }
}
