//! Describes the end of an operation, with the details of an abort that the stored operation lacks.

use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{AbortCause, Ended, Leave, Operation, Work};

use super::member_check::MemberCheck;
use super::probes::member_containers;
use crate::membership::state::Execution;

/// Describes how an operation ended. `check` is `None` if the target no longer exists.
pub(super) fn describe_end(
    operation: &Operation,
    ended: Ended,
    execution: &Execution,
    check: Option<&MemberCheck>,
) -> String {
    let mut text = explain::ended_with(operation, ended, |cause| execution.describe_cause(cause));
    let Ended::Aborted(cause) = ended else { return text };
    let was_draining = matches!(operation.work, Work::Leave(Leave::Aborting { .. })) && cause != AbortCause::Leftover;
    if was_draining && check.is_some_and(|check| has_restarted(operation, check)) {
        text = format!(
            "removing {} was aborted: {}; the member restarted during the leave, which disconnected its clients and may \
             have lost messages or writes: check the events and the liveness probe of its pod",
            operation.member.name,
            execution.describe_cause(cause)
        );
    }
    if let Some(error) = &execution.act_error {
        text = format!("{text} ({error})");
    }
    text
}

/// Returns whether the member's pod was replaced, or its container has exited, since the operation began.
fn has_restarted(operation: &Operation, check: &MemberCheck) -> bool {
    let Some(pod) = check.live.pod_object(operation.member.ordinal) else {
        return false;
    };
    if pod.metadata.uid != operation.member.uid {
        return true;
    }
    let (Some(spec), Some(status)) = (&pod.spec, &pod.status) else {
        return false;
    };
    let own = member_containers(spec, &check.profile.compiled);
    let all = status.container_statuses.iter().flatten();
    let containers = all.filter(|it| own.iter().any(|own| own.name == it.name));
    let runs = containers.flat_map(|it| [&it.state, &it.last_state]).flatten();
    let mut exits = runs.filter_map(|state| state.terminated.as_ref()?.finished_at.as_ref());
    exits.any(|at| at.0 >= whole_seconds(operation.started))
}
