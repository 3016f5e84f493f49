//! Checks that no other autoscaler, controller or tool writes the target's replica count (R22).

use autoscaler_api::ScaleTargetRef;
use autoscaler_api::conditions::reason;
use autoscaler_core::{Bounds, Policy, Replicas, explain};
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;

use super::Input;
use crate::autoscaler::memory::Memory;
use crate::evaluate::blocked::Blocked;
use crate::workload::conflicts::{Conflict, Writer};
use crate::workload::scale_target::{OWNERSHIP_REMEDY, TargetView};

/// Fails if another writer controls the target's replicas. If another autoscaler only enforces its minimum and maximum,
/// narrows the bounds in `spec` to fit within them.
pub(super) async fn sole_writer(
    input: &Input<'_>,
    memory: &mut Memory,
    spec: &mut CompiledSpec,
    target: &TargetView,
) -> Result<(), Blocked> {
    let me = input.contender();
    let reference = &input.parsed().scale_target_ref;
    let conflict = input.context.conflicts.check(&input.snapshot.namespace, &me).await;
    let checked = check_conflict(conflict, reference, input.now).and_then(|kept| {
        check_unmanaged(input, target, spec)?;
        kept.iter()
            .try_for_each(|(other, bounds)| keep_within(other, *bounds, spec, input.now))
    });
    if let Err(mut blocked) = checked {
        if let Some(below) = target
            .replicas
            .and_then(|present| spec.policy.bounds.shortfall(present))
        {
            blocked.message = format!("{}; {}", blocked.message, explain::corrected(below));
        }
        return Err(blocked);
    }
    if input.has_members
        && let Some(message) = contended_with_members(memory, &spec.policy, target, input.now)
    {
        return Err(input.blocked(reason::CONTENDED, message));
    }
    Ok(())
}

/// Fails if another autoscaler has precedence, or if the operator cannot check that. Returns the autoscalers that only
/// enforce their bounds.
fn check_conflict(
    conflict: Conflict,
    ScaleTargetRef { kind, name, .. }: &ScaleTargetRef,
    now: Timestamp,
) -> Result<Vec<(Writer, Bounds)>, Blocked> {
    let (reason, message) = match conflict {
        Conflict::None => return Ok(Vec::new()),
        Conflict::KeptWithin(others) => return Ok(others),
        Conflict::HpaNotDisabled(scaled_object) => (
            reason::TARGET_CONFLICT,
            format!(
                "KEDA ScaledObject {scaled_object} is paused in both directions, but KEDA has not disabled both in its HPA \
                 for {kind} {name}: check that KEDA runs, is 2.18.2 or newer, and reports the ScaledObject as Ready"
            ),
        ),
        // The guide's health check for Argo CD matches the end of this message.
        Conflict::Writer(other) => (
            reason::TARGET_CONFLICT,
            format!(
                "{kind} {name} is scaled by {}: this MetricAutoscaler writes nothing until one of the two autoscalers is deleted",
                other.describe()
            ),
        ),
        Conflict::Pending(conflicts, error) => (
            reason::WAITING_FOR_CACHE,
            format!(
                "waiting for the first list of {conflicts}, to learn whether another autoscaler scales {kind} {name}{}",
                error.map_or(String::new(), |error| format!("; {error}"))
            ),
        ),
        Conflict::Stale(conflicts, error) => (
            reason::RIVALS_UNKNOWN,
            format!(
                "the operator cannot check whether another autoscaler scales {kind} {name}: the watch of {conflicts} is \
                 broken; {error}"
            ),
        ),
        Conflict::Forbidden(permission) => (
            reason::FORBIDDEN,
            format!("the operator cannot check whether another autoscaler scales {kind} {name}: {permission}"),
        ),
    };
    Err(Blocked::new(reason, message, now))
}

/// Narrows the autoscaler's bounds to fit within those of another that has scaling disabled in both directions. This is
/// necessary because the other still reverts a replica count outside its bounds.
fn keep_within(other: &Writer, theirs: Bounds, spec: &mut CompiledSpec, now: Timestamp) -> Result<(), Blocked> {
    let ours = spec.policy.bounds;
    let (min, max) = (theirs.min(), theirs.max());
    let note = format!("{} keeps the replicas between {min} and {max}", other.describe());
    let Some(both) = ours.within(theirs) else {
        let message = format!(
            "{note}, which does not overlap the range from minReplicas ({}) to maxReplicas ({})",
            ours.min(),
            ours.max()
        );
        return Err(Blocked::new(reason::TARGET_CONFLICT, message, now));
    };
    if both != ours {
        spec.policy.bounds = both;
        spec.notes.push(note);
    }
    Ok(())
}

/// Fails if the operator must leave the replicas to a controller or a tool, or if the target is being deleted.
fn check_unmanaged(input: &Input<'_>, target: &TargetView, spec: &CompiledSpec) -> Result<(), Blocked> {
    let ScaleTargetRef { kind, name, .. } = &input.parsed().scale_target_ref;
    let (reason, message) = if !spec.ignores_owner
        && let Some(owner) = &target.owner
    {
        let remedy = if input.parsed().membership.is_some() {
            // The CRD rejects `ownerCheck: Disabled` beside `membership`.
            "that owner could remove members without a drain, so delete this autoscaler, and let the owner scale the cluster"
        } else {
            "if that owner sets only the initial count, set spec.ownerCheck: Disabled (for Flagger, see \
             docs/guide/gitops.md); otherwise delete this autoscaler, and apply it again with the owner in scaleTargetRef"
        };
        let message = format!(
            "{kind} {name} is managed by {} {}, which has set its replicas: {remedy}",
            owner.kind, owner.name
        );
        (reason::TARGET_MANAGED, message)
    } else if target.terminating {
        (reason::TARGET_TERMINATING, format!("{kind} {name} is being deleted"))
    } else if must_leave_to_tool(input, target)
        && let Some(message) = tool_ownership(input, target)
    {
        (reason::CONTENDED, message)
    } else {
        return Ok(());
    };
    Err(input.blocked(reason, message))
}

/// Returns the consequence and the remedy if a tool is the sole owner of `spec.replicas`.
pub(super) fn tool_ownership(input: &Input<'_>, target: &TargetView) -> Option<String> {
    let tool = target.applied_by.as_ref()?;
    let ScaleTargetRef { kind, name, .. } = &input.parsed().scale_target_ref;
    let consequence = if must_leave_to_tool(input, target) {
        "so an active autoscaler does not scale it"
    } else {
        "so once the operator has scaled it, that tool's next apply may fail or reset the replica count"
    };
    Some(format!(
        "{tool} applies spec.replicas of {kind} {name}, {consequence}: {OWNERSHIP_REMEDY}"
    ))
}

/// Returns whether the operator must not take `spec.replicas` from the tool that applies it. A controller would revert
/// that at once, and a tool's next apply could remove the new members without a drain.
fn must_leave_to_tool(input: &Input<'_>, target: &TargetView) -> bool {
    input.has_members || target.has_controller
}

/// Returns a message if another writer keeps reverting the replica count of a target with `spec.membership` (R22).
pub(crate) fn contended_with_members(
    memory: &mut Memory,
    policy: &Policy,
    target: &TargetView,
    now: Timestamp,
) -> Option<String> {
    let replicas = target.replicas.unwrap_or(Replicas::ZERO);
    let contention = memory.history.stand_back_with_members(policy, replicas, now)?;
    Some(explain::contended(contention, memory.note_reverter(target)))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::api_server::scripted::{ScriptedServer, Watch};
    use crate::workload::conflicts::Contender;
    use crate::workload::conflicts::{Conflicts, TargetKey};

    const HPAS: &str = "/apis/autoscaling/v2/horizontalpodautoscalers";

    /// Returns the condition reason and message after the watch of HPAs has failed for `seconds`. If `list` is set,
    /// listing HPAs also fails, with that HTTP status.
    async fn obstacle(list: Option<u16>, seconds: u64) -> (&'static str, String) {
        let (server, stop) = (ScriptedServer::default(), CancellationToken::new());
        server.set_watch(HPAS, Watch::Refused(500));
        match list {
            Some(status) => server.refuse(HPAS, status),
            None => server.serve_list(HPAS, &[]),
        }
        let (_, guard) = ScriptedServer::clock_and_guard();
        let conflicts = Conflicts::watch(&server.client(), &guard, None, &stop);
        conflicts.complete();
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let reference = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let reference: ScaleTargetRef = serde_json::from_value(reference).unwrap();
        let me = Contender {
            target: TargetKey::from_reference(&reference),
            created: Timestamp::UNIX_EPOCH,
            uid: "u-1".to_owned(),
        };
        let Err(obstacle) = check_conflict(conflicts.check("default", &me).await, &reference, me.created) else {
            panic!("expected the conflict check to fail");
        };
        (obstacle.reason, obstacle.message)
    }

    #[tokio::test(start_paused = true)]
    async fn r22_messages_say_why_conflicts_cannot_be_checked() {
        let (_, waiting) = obstacle(Some(500), 1).await;
        // A denial counts once a retry has confirmed it, and the watch retries after random delays.
        let (_, forbidden) = obstacle(Some(403), 60).await;
        // The rest of the first message has the age of the error, which varies with the watch's backoff.
        let (waiting, _) = waiting.split_once(';').unwrap();
        insta::assert_snapshot!([waiting, &forbidden].join("\n"));
    }

    #[tokio::test(start_paused = true)]
    async fn r22_failing_hpa_watch_is_reported_with_its_error() {
        for (list, seconds, expected) in [(Some(500), 1, "WaitingForCache"), (None, 120, "RivalsUnknown")] {
            let (reason, message) = obstacle(list, seconds).await;
            assert_eq!(reason, expected);
            for part in ["HorizontalPodAutoscaler", "Deployment web", "failing", "HTTP 500"] {
                assert!(message.contains(part), "{message}");
            }
        }
    }
}
