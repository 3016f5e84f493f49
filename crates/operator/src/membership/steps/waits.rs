//! Describes what an operation waits for, using the facts of the last membership check.
//!
//! The description starts from the core's general message. It replaces that message if the advice does not fit the
//! facts, and appends the cause if it is known.

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Fact, Leave, Listed, Operation, Wait, Work};

use super::member_check::MemberCheck;

/// The reason and the message with which the status reports a wait.
pub(super) struct Described {
    /// The reason for the condition `MembershipStable`, if this kind of wait has a specific one.
    pub reason: Option<&'static str>,
    pub sentence: String,
}

pub(super) fn describe(operation: &Operation, wait: &Wait, check: &MemberCheck) -> Described {
    let (member, world) = (&operation.member, &check.world);
    let name = &member.name;
    // The status may advise stopping or deleting a member only if it is known to be outside the cluster.
    let is_member = world.listed_by_survivors(member.ordinal, name) != Listed::ByNone;
    let mut reason = reason_of(wait);
    let general = explain::wait(operation, wait);
    let remaining = operation.progress.map(|progress| progress.value);
    // During `move`, the state machine returns `Wait::Step` only if the last decision needs the member.
    let is_needed = operation.looks.turned > 0 || operation.is_moving_clients(check.profile.compiled.machine());
    let sentence = match wait {
        Wait::NodeLost if check.missing_permission.is_some() => {
            reason = None;
            let why = "the operator lacks the RBAC permission to list nodes (see MembershipHealthy)";
            format!("cannot confirm that {name} has stopped: {why}")
        }
        Wait::NodeLost => format!("{}; {general}", unreachable(&check.unreachable_nodes)),
        Wait::LeaverServesAlone if is_member => {
            reason = Some(reason::NOT_PROVEN);
            still_in_use(name, check)
        }
        Wait::LeftAndStays if world.subject.is_claim_terminating => format!(
            "the replicas were raised while the PersistentVolumeClaim of {name} was being deleted, so the member would \
             lose its data at the next restart: delete its pod, and it joins on a new claim"
        ),
        Wait::LeftAndStays if is_member => {
            format!("the pod of {name} stays, so the operator waits until it is a Ready member again")
        }
        Wait::StaleClaim if world.subject.has_stale_claim == Fact::Unknown => {
            format!("waiting until Kubernetes has deleted the volume claim of the previous pod of {name}")
        }
        Wait::Joined | Wait::JoinStalled => {
            let mut parts = vec![general];
            let load_has_fallen = operation.looks.turned > 0;
            if load_has_fallen && check.pod_start.is_some() && *wait == Wait::Joined {
                let why = "the load no longer needs it, but a starting pod must join before it can be removed safely";
                parts.push(why.to_owned());
            }
            parts.extend(not_joined(operation, check));
            parts.extend(check.trouble.clone());
            parts.join("; ")
        }
        Wait::Gate(gate) if let Some(hold) = gate.parse().ok().and_then(|gate| check.hold(gate)) => {
            [vec![format!("{general}: {}", hold.message)], check.trouble.clone()].concat().join("; ")
        }
        Wait::Gate(gate) if let Some(value) = check.gate_values.get(gate) => {
            let mut gates = check.profile.compiled.spec().gates.iter().flatten();
            let expression = gates.find(|it| it.name == *gate).map_or("", |it| &it.ask.expr);
            format!("{general}: the value of its query is {value}, and the gate requires {expression}")
        }
        // Append the errors of failed requests, because `MembershipHealthy` does not report those that block a gate.
        Wait::Gate(_) | Wait::Agreement => [vec![general], check.trouble.clone()].concat().join("; "),
        Wait::Step(_) | Wait::Proof if operation.can_abort() && is_needed => {
            "the last decision needs the member, so the leave does not commit until the next decision, which aborts or confirms the leave".to_owned()
        }
        Wait::Step(_) | Wait::Stalled(_) | Wait::Proof => match (operation.work, remaining) {
            (Work::Leave(_), Some(left @ 1..)) => format!("{general}; progress: {left} items remain on the member"),
            _ => general,
        },
        _ => general,
    };
    Described { reason, sentence }
}

/// Explains why a drained member's pod is kept. Applies to applications whose member lists contain a member until its
/// pod is gone.
fn still_in_use(name: &str, check: &MemberCheck) -> String {
    let subject = check.profile.compiled.spec().subject.as_ref();
    match subject.and_then(|subject| subject.idle.as_ref()) {
        Some(idle) if !check.world.subject.is_idle.is_yes() => {
            format!(
                "waiting until {name} is idle, which the profile defines as {}",
                idle.expr
            )
        }
        Some(_) if check.profile.compiled.may_stay_ready() => {
            format!("a drain step for {name} is no longer in effect, so its pod is kept")
        }
        Some(_) => format!(
            "waiting until the pod of {name} is not Ready; if its readiness probe cannot fail and the member only \
             forwards requests, set subject.mayStayReady in the profile"
        ),
        None => format!("waiting until {name} has stopped, because the profile has no subject.idle"),
    }
}

fn unreachable(nodes: &[String]) -> String {
    match nodes {
        [] => "a node is not Ready".to_owned(),
        [node] => format!("node {node} is not Ready"),
        [node, others @ ..] => format!("node {node} and {} more are not Ready", others.len()),
    }
}

/// Lists the conditions of a join that do not hold yet.
fn not_joined(operation: &Operation, check: &MemberCheck) -> Vec<String> {
    let (member, world) = (&operation.member, &check.world);
    let Some(pod) = world.pod(member.ordinal) else {
        return vec!["its pod does not exist".to_owned()];
    };
    let mut survivors = world.survivors(member.ordinal);
    let is_unlisted = survivors.any(|view| view.lists(&member.name).is_no());
    let is_unhealthy = world.views.iter().any(|view| view.is_healthy.is_no());
    let conditions = [
        (!pod.is_ready, "its pod is not Ready"),
        (is_unlisted, "not every member lists it"),
        (is_unhealthy, "a member reports that the cluster is unhealthy"),
    ];
    let unmet = conditions.into_iter().filter(|(is_unmet, _)| *is_unmet);
    unmet.map(|(_, text)| text.to_owned()).collect()
}

/// Returns the reason for the condition `MembershipStable`, if this kind of wait has a specific one.
fn reason_of(wait: &Wait) -> Option<&'static str> {
    Some(match wait {
        Wait::Agreement => reason::MEMBERS_DISAGREE,
        Wait::Gate(_) => reason::GATE_CLOSED,
        Wait::Target => reason::ROLLOUT_IN_PROGRESS,
        Wait::Quorum => reason::QUORUM_AT_RISK,
        Wait::StaleClaim | Wait::UndrainedClaim => reason::STALE_CLAIM,
        Wait::Stalled(_) => reason::STEP_STALLED,
        Wait::InDoubt => reason::IN_DOUBT,
        Wait::Proof | Wait::LeaverUnknown => reason::NOT_PROVEN,
        Wait::NobodyAffirms => reason::NOBODY_AFFIRMS,
        Wait::LeaverServesAlone => reason::LEAVER_SERVES_ALONE,
        Wait::LeaverLingers | Wait::DeletionStalled => reason::LEAVER_LINGERS,
        Wait::LeftAndStays => reason::LEFT_AND_STAYS,
        Wait::NodeLost => reason::NODE_NOT_LOST,
        Wait::JoinStalled => reason::JOIN_STALLED,
        Wait::TargetReplaced => reason::TARGET_REPLACED,
        _ => return None,
    })
}

/// Returns the wait of a drain step that has not moved between two checks. If the step had stalled, it still has,
/// even if the member now responds too late to show its progress, or the step is sent again.
pub(super) fn unmoved_step(before: &Operation, after: &Operation) -> Option<Wait> {
    let Work::Leave(Leave::Draining { step, .. }) = after.work else {
        return None;
    };
    if before.work != after.work || before.progress != after.progress {
        return None;
    }
    Some(Wait::Stalled(after.plan.steps.get(step)?.name.clone()))
}

/// Returns whether this wait counts as a stalled operation in the operator's metrics.
pub(super) fn is_stalled(wait: &Wait) -> bool {
    matches!(
        wait,
        Wait::Stalled(_) | Wait::JoinStalled | Wait::LeaverLingers | Wait::DeletionStalled | Wait::LeftAndStays
    )
}
