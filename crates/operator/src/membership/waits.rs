//! Describes what an operation waits for, with the facts of the last check. Pure.
//!
//! It replaces the core's general sentence where its advice does not fit those facts, and appends the cause where it is known.

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Fact, Listed, Operation, Wait, Work};

use super::member_check::MemberCheck;

/// A wait, as the status shows it.
pub(super) struct Described {
    /// The reason of `MembershipStable`, if the wait has one of its own.
    pub reason: Option<&'static str>,
    pub sentence: String,
}

pub(super) fn describe(operation: &Operation, wait: &Wait, look: &MemberCheck) -> Described {
    let (member, world) = (&operation.member, &look.world);
    let name = &member.name;
    // Only a member that is known to be outside the cluster may be stopped or deleted.
    let is_member = world.listed_by_survivors(member.ordinal, name) != Listed::ByNone;
    let mut reason = reason_of(wait);
    let general = explain::wait(operation, wait);
    let sentence = match wait {
        Wait::NodeLost if look.lacks.is_some() => {
            reason = None;
            let why = "the operator lacks the RBAC permission to list nodes (see MembershipHealthy)";
            format!("cannot confirm that {name} has stopped: {why}")
        }
        Wait::NodeLost => format!("{}; {general}", unreachable(&look.unreachable_nodes)),
        Wait::LeaverServesAlone if is_member => {
            reason = Some(reason::NOT_PROVEN);
            still_in_use(name, look)
        }
        Wait::LeftAndStays if is_member => {
            format!("the pod of {name} stays, so the operator waits until it is a Ready member again")
        }
        Wait::StaleClaim if world.subject.has_stale_claim == Fact::Unknown => {
            format!("waiting until Kubernetes has deleted the claim of the earlier {name}")
        }
        Wait::Joined | Wait::JoinStalled => [vec![general], not_joined(operation, look), look.trouble.clone()]
            .concat()
            .join("; "),
        // Errors that block a gate are reported here, and not in `MembershipHealthy`.
        Wait::Gate(_) | Wait::Agreement => [vec![general], look.trouble.clone()].concat().join("; "),
        Wait::Step(_) | Wait::Stalled(_) | Wait::Proof => match (operation.work, world.progress) {
            (Work::Leave(_), Some(left @ 1..)) => format!("{general}; progress: {left} items remain on the member"),
            _ => general,
        },
        _ => general,
    };
    Described { reason, sentence }
}

/// Says why the pod of a drained member is kept, in a system that lists the member until its pod is gone.
fn still_in_use(name: &str, look: &MemberCheck) -> String {
    let subject = look.profile.compiled.spec().subject.as_ref();
    match subject.and_then(|subject| subject.idle.as_ref()) {
        Some(idle) if !look.world.subject.is_idle.is_yes() => {
            format!(
                "waiting until {name} is idle, which the profile defines as {}",
                idle.expr
            )
        }
        Some(_) if look.profile.compiled.may_stay_ready() => {
            format!("a drain step for {name} is no longer in effect, so its pod is kept")
        }
        Some(_) => format!(
            "waiting until the pod of {name} is not Ready; if its readiness probe cannot fail and the member only forwards \
             requests, set subject.mayStayReady in the profile"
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
fn not_joined(operation: &Operation, look: &MemberCheck) -> Vec<String> {
    let (member, world) = (&operation.member, &look.world);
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

/// Returns the reason of `MembershipStable`, if the wait has one of its own.
fn reason_of(wait: &Wait) -> Option<&'static str> {
    Some(match wait {
        Wait::Agreement => reason::MEMBERS_DISAGREE,
        Wait::Gate(_) => reason::GATE_CLOSED,
        Wait::Target => reason::ROLLOUT_IN_PROGRESS,
        Wait::Quorum => reason::QUORUM_AT_RISK,
        Wait::StaleClaim => reason::STALE_CLAIM,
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
        Wait::Step(_)
        | Wait::Patch
        | Wait::PodGone
        | Wait::Forgotten
        | Wait::Joined
        | Wait::Settled
        | Wait::UnderWay
        | Wait::Undone(_)
        | Wait::Stopped
        | Wait::Deposed => return None,
    })
}

/// Whether an operation is stuck, for the metrics.
pub(super) fn is_stalled(wait: &Wait) -> bool {
    matches!(
        wait,
        Wait::Stalled(_) | Wait::JoinStalled | Wait::LeaverLingers | Wait::DeletionStalled | Wait::LeftAndStays
    )
}
