//! Records how many replicas are Ready (R2). It counts the pods for a kind without `status.readyReplicas`, and to tell
//! absent pods from failing ones.

use autoscaler_core::Replicas;
use autoscaler_core::history::{ReadinessLoss, ReadyReplicas};
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;

use crate::autoscaler::memory::{Memory, ReadySource};
use crate::workload::pods::{PodsError, TargetPod};
use crate::workload::scale_target::TargetView;

/// Returns whether the check needs the target's pods: the target has lost most Ready replicas, or has not reported any
/// since the operator started. After a restart, that includes a kind that omits the field at 0.
pub(super) fn must_count_pods(memory: &Memory, spec: &CompiledSpec, target: &TargetView) -> bool {
    let needs_pods = match target.ready {
        Some(ready) => memory
            .readiness_loss
            .needs_pods(ready, target.replicas.unwrap_or_default()),
        None => memory.ready_source != ReadySource::Status,
    };
    needs_pods && spec.queries().any(|it| it.checks.has_lock)
}

/// Records the Ready replicas. If the target does not report them, sets `target.ready` from its `pods`.
pub(super) fn note(
    memory: &mut Memory,
    spec: &CompiledSpec,
    target: &mut TargetView,
    pods: &Result<Option<Vec<TargetPod>>, PodsError>,
    now: Timestamp,
) {
    match (memory.ready_source, pods) {
        _ if target.ready.is_some() => memory.ready_source = ReadySource::Status,
        (ReadySource::Status, _) => {}
        // Without any pod, the replicas may be something else, such as machines.
        (_, Ok(Some(pods))) if !pods.is_empty() => {
            memory.ready_source = ReadySource::Pods;
            target.ready = Some(count(pods, |own| own.pod.is_ready()));
        }
        // The pods may well be Ready, so their number must not count as 0.
        (_, Err(PodsError::NotListed(_) | PodsError::Stale(_) | PodsError::Call(_))) => return,
        // This lasts, so the last count must not keep the lock.
        (ReadySource::Pods, Err(PodsError::Forbidden(_))) => memory.readiness_loss = ReadinessLoss::default(),
        _ => {}
    }
    // An empty list means that the selector misses the target's pods, so their state is unknown.
    let known = pods.iter().flatten().find(|pods| !pods.is_empty());
    let is_running = |own: &TargetPod| own.pod.is_ready() || own.fails_from.is_some_and(|from| from <= now);
    let observed = ReadyReplicas {
        running: known.map(|pods| count(pods, is_running)),
        ready: target.ready,
        replicas: target.replicas.unwrap_or_default(),
        template: target.template.as_deref(),
        version: &target.resource_version,
        progress_deadline: target.progress_deadline,
    };
    let readiness = &mut memory.history.readiness;
    observed.record(
        readiness,
        &mut memory.readiness_loss,
        &spec.policy,
        spec.lock_look_back(),
        now,
    );
}

fn count(pods: &[TargetPod], counts: impl Fn(&TargetPod) -> bool) -> Replicas {
    Replicas::saturating(pods.iter().filter(|own| counts(own)).count() as i128)
}
