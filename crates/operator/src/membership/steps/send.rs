//! Sends an act that is stored in the status: a request to a member, or a scale write.
//!
//! Just before a request is sent to a member, the leadership and the pod's identity are checked again (M15). A scale
//! write carries a precondition on the target (M3).

use std::time::Duration;

use autoscaler_core::Replicas;
use autoscaler_core::membership::{Effect, Operation, Reply, Work};
use autoscaler_member_client::{ActRequest, Acted};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::Api;
use kube::api::Patch;
use serde_json::Value;
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument;

use super::live_target::{LiveTarget, Reader, proof_expiry};
use super::member_check::{MemberCheck, reader};
use crate::api_server::guard::CallError;
use crate::clock::BootTime;
use crate::context::Context;
use crate::own_metrics::ScaleWriteOutcome;
use crate::workload::scale_target::{compare_and_swap, only_at_version, patch_scale, replicas_of};

/// A member request or scale write that the state machine has asked for, with the membership check that justifies it.
pub(super) struct Act<'a> {
    pub check: &'a MemberCheck,
    /// The state of the operation to store before the act is performed.
    pub operation: Operation,
    pub effect: Effect,
}

/// The outcome of a scale write.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ScaleWrite {
    /// The write succeeded, and the target has this replica count.
    Written(Replicas),
    /// The API server rejected the write with this message, because a precondition failed or the write is not allowed.
    Refused(String),
    /// The write was not sent, because the proof is too old (M2) or this replica is no longer the leader.
    NotSent,
    /// The write may or may not have been applied.
    Unknown,
}

impl ScaleWrite {
    /// Converts the outcome to a reply for the state machine.
    pub(super) fn reply(&self) -> Reply {
        match self {
            Self::Written(_) => Reply::Expected,
            Self::Refused(_) => Reply::Refused,
            Self::NotSent | Self::Unknown => Reply::Unclear,
        }
    }
}

/// Sends a drain, undo or forget request to a member in a background task, because the reply may take minutes.
/// Membership checks continue meanwhile, and only they show whether the request took effect.
///
/// Returns `None` without sending if the pod has changed since the check. `stored_at` is when the act was stored, which
/// starts its `inFlightSeconds`.
///
/// A member may cancel its leave if the connection closes. VerneMQ does so while it waits for its peers to be ready.
/// Checks then show that the member has not left, and the request is sent again. That is not a second commit, because
/// the first request had no effect.
pub(super) async fn send(context: &Context, act: Act<'_>, stored_at: BootTime) -> Option<AbortOnDropHandle<Acted>> {
    let check = act.check;
    let operation = &act.operation;
    let effect = act.effect;
    let reader = &reader(context, &check.live.cluster.namespace, &check.live.cluster.target);
    let is_as_seen = match effect {
        _ if check.profile.compiled.outliving().is_undone_by(operation, effect) => true,
        Effect::Drain(_) | Effect::Undo(_) => is_same_pod(reader, &check.live, operation).await,
        // A member whose pod exists again must not be forgotten.
        Effect::Forget => is_gone(reader, operation).await,
        Effect::Lower { .. } | Effect::Raise { .. } | Effect::DeleteClaims => true,
    };
    if !is_as_seen {
        return None;
    }
    let members = context.members.clone();
    let profile = check.profile.clone();
    let guard = context.guard.clone();
    let cluster = check.live.cluster.clone();
    let operation = operation.clone();
    let in_flight = Duration::from_secs(profile.compiled.machine().times.in_flight.get().into());
    let clock = context.clock.clone();
    // The request must time out before `inFlightSeconds` end, because no leader waits for it after that (M15).
    let is_in_time = move |timeout| clock.boot().since(stored_at) + timeout <= in_flight;
    let may_send = Box::new(move |timeout| guard.may_write() && is_in_time(timeout));
    let act = async move {
        let request = ActRequest {
            profile: &profile.compiled,
            cluster: &cluster,
            operation: &operation,
            effect,
        };
        members.act(request, may_send).await
    };
    Some(AbortOnDropHandle::new(tokio::spawn(act.in_current_span())))
}

/// Returns whether the API server confirms that the member has no pod.
async fn is_gone(reader: &Reader<'_>, operation: &Operation) -> bool {
    let pod = format!("{}-{}", reader.name, operation.member.ordinal);
    matches!(reader.live_pod(&pod).await, Ok(None))
}

/// Returns whether the member's pod still has the UID and the IP that the check saw.
async fn is_same_pod(reader: &Reader<'_>, live: &LiveTarget, operation: &Operation) -> bool {
    let ordinal = operation.member.ordinal;
    let Some(seen) = live.cluster.pods.iter().find(|pod| pod.ordinal == ordinal) else {
        return false;
    };
    let Ok(Some(live)) = reader.live_pod(&seen.name).await else {
        return false;
    };
    let ip = live
        .status
        .and_then(|status| status.pod_ip)
        .and_then(|ip| ip.parse().ok());
    live.metadata.uid.as_ref() == Some(&seen.uid) && ip == seen.ip && live.metadata.uid == operation.member.uid
}

/// Lowers the replicas by one, unless the check's proof has expired (M2).
pub(super) async fn lower(
    context: &Context,
    Act { check, operation, .. }: &Act<'_>,
    from: Replicas,
    to: Replicas,
) -> ScaleWrite {
    let is_leave = matches!(operation.work, Work::Leave(_));
    let has_committed = is_leave && operation.plan.steps.iter().any(|step| step.commits);
    let patch = if has_committed {
        // Compare UID and replicas only, because the leaving member's exit changes the target's resourceVersion (M3).
        compare_and_swap(&check.live.target.uid, from, to)
    } else {
        only_at_version(&check.live.resource_version, to)
    };
    let written = write(context, check, patch, Some(proof_expiry(check.at))).await;
    if matches!(written, ScaleWrite::Written(_)) {
        context.metrics.proof_to_patch(context.clock.boot().since(check.at));
    }
    written
}

/// Raises the replica count by one, unless the target's resourceVersion has changed since the check read it.
pub(super) async fn raise(context: &Context, check: &MemberCheck, to: Replicas) -> ScaleWrite {
    write(context, check, only_at_version(&check.live.resource_version, to), None).await
}

/// Patches the target's scale, unless the request cannot be sent before `deadline`.
async fn write(context: &Context, check: &MemberCheck, patch: Patch<Value>, deadline: Option<BootTime>) -> ScaleWrite {
    let cluster = &check.live.cluster;
    let api: Api<StatefulSet> = Api::namespaced(context.client.clone(), &cluster.namespace);
    let written = patch_scale(&context.guard, &api, &cluster.target, &patch, deadline).await;
    let written = match written {
        Ok(scale) => ScaleWrite::Written(replicas_of(&scale)),
        Err(CallError::NotLeader { .. } | CallError::TooLate { .. }) => ScaleWrite::NotSent,
        Err(error) if error.is_unknown() => ScaleWrite::Unknown,
        Err(error) => {
            if !error.is_conflict() {
                tracing::warn!(namespace = %cluster.namespace, target = %cluster.target, %error, "failed to write the replicas");
            }
            ScaleWrite::Refused(error.to_string())
        }
    };
    context.metrics.scale_write(match &written {
        ScaleWrite::Written(_) => ScaleWriteOutcome::Written,
        ScaleWrite::NotSent => ScaleWriteOutcome::Superseded,
        ScaleWrite::Refused(_) | ScaleWrite::Unknown => ScaleWriteOutcome::Failed,
    });
    written
}
