//! Records how many replicas are Ready. For a kind without `status.readyReplicas`, it counts the pods (R2).

use autoscaler_core::Replicas;
use autoscaler_core::history::{ReadinessLoss, ReadyReplicas};
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;

use crate::autoscaler::memory::{Memory, ReadySource};
use crate::workload::pods::{PodsError, TargetPod};
use crate::workload::scale_target::TargetView;

/// Returns whether the lock needs the target's pods, because the target has never reported its Ready replicas.
pub(super) fn must_count_pods(memory: &Memory, spec: &CompiledSpec, target: &TargetView) -> bool {
    let is_reported = target.ready.is_some() || memory.ready_source == ReadySource::Status;
    !is_reported && spec.queries().any(|it| it.checks.has_lock)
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
            target.ready = Some(count_ready(pods));
        }
        // The pods may well be Ready, so their number must not count as 0.
        (_, Err(PodsError::NotListed(_) | PodsError::Stale(_) | PodsError::Call(_))) => return,
        // This lasts, so the last count must not keep the lock.
        (ReadySource::Pods, Err(PodsError::Forbidden(_))) => memory.readiness_loss = ReadinessLoss::default(),
        _ => {}
    }
    let observed = ReadyReplicas {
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

fn count_ready(pods: &[TargetPod]) -> Replicas {
    let staying = pods.iter().map(|own| &own.pod).filter(|pod| !pod.terminating);
    let ready = staying.filter(|pod| pod.ready.is_some_and(|ready| ready.status == Some(true)));
    Replicas::saturating(ready.count() as i128)
}
