//! Builds the conditions `MembershipHealthy` and `MembershipStable`, and the events of an operation. Most of the
//! wording comes from `autoscaler_core::explain::membership`.

use autoscaler_api::annotations::{ABORT, FORGET, RETRY};
use autoscaler_api::conditions::{Verdict, reason};
use autoscaler_core::Replicas;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Fact, Idle, Leave, Listed, Operation, PodState, Quorum, Work, World};
use jiff::Timestamp;

use super::member_check::MemberCheck;
use super::progress::Activity;
use super::waits::Described;
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Requests;
use crate::membership::state::Execution;
use crate::membership::state::past::PastOperations;

/// Describes an operation, and what it waits for.
pub(super) fn activity(operation: &Operation, wait: Option<Described>, requests: &Requests) -> Activity {
    activity_while_doing(operation, explain::operation(operation), wait, requests)
}

/// Returns the same as [`activity`], with `doing` as the description of the operation.
pub(super) fn activity_while_doing(
    operation: &Operation,
    doing: String,
    wait: Option<Described>,
    requests: &Requests,
) -> Activity {
    let (reason, doing) = match wait {
        Some(Described { reason, sentence }) => (reason, format!("{doing}; {sentence}")),
        None => (None, doing),
    };
    let reason = reason.unwrap_or(match operation.work {
        Work::Leave(Leave::Aborting { .. }) => reason::TAKING_BACK,
        Work::Leave(_) => reason::MEMBER_LEAVING,
        Work::Join(_) => reason::MEMBER_JOINING,
        Work::Forget => reason::MEMBER_FORGOTTEN,
    });
    let way_out = match operation.work {
        Work::Leave(Leave::Aborting { .. }) => String::new(),
        _ if requests.abort.as_deref() == Some(&operation.id) => String::new(),
        _ if operation.can_abort() => format!("; to abort it, set the annotation {ABORT}: {}", operation.id),
        Work::Forget => format!("; to stop it, set the annotation {ABORT}: {}", operation.id),
        _ => String::new(),
    };
    let ignored = ignored(requests.abort.as_deref(), ABORT, Some(&operation.id));
    let message = format!("{doing}{way_out}{ignored}");
    Activity {
        stable: Verdict::new(reason, message),
        doing: Some(doing),
    }
}

/// Returns the condition `MembershipStable` while no operation is in progress. `back_off` is the time until which a
/// desired scale-down waits.
pub(super) fn stable_when_idle(
    idle: &Idle,
    past: &PastOperations,
    back_off: Option<Timestamp>,
    requests: &Requests,
) -> Verdict {
    let last_id = past.last_id.as_deref();
    let used = match idle {
        Idle::Undrained(name) if past.forgotten.contains(name) => {
            format!("; the annotation {FORGET} was already applied to {name}: remove the annotation, then set it again")
        }
        _ => String::new(),
    };
    let abort = ignored(requests.abort.as_deref(), ABORT, None);
    let retry_of = ignored(requests.retry.as_deref(), RETRY, last_id);
    let ignored = format!("{abort}{retry_of}{used}");
    let last = past
        .last_result
        .as_ref()
        .map_or_default(|last| format!("; last operation, {last}"));
    if let Some(until) = back_off {
        let why = explain::back_off(past.aborts, until, last_id.unwrap_or_default());
        return Verdict::new(reason::BACKING_OFF, format!("{why}{last}{ignored}"));
    }
    Verdict::new(reason::STABLE, format!("{}{last}{ignored}", explain::idle(idle)))
}

/// Returns a note for the status if an annotation is ignored because it does not name the operation `id` (M14a).
fn ignored(written: Option<&str>, annotation: &str, id: Option<&str>) -> String {
    match (written, id) {
        (None, _) => String::new(),
        (Some(written), Some(id)) if written == id => String::new(),
        (Some(written), Some(id)) => {
            format!("; the annotation {annotation}: {written} is ignored, because the operation's ID is {id}")
        }
        (Some(written), None) => {
            format!("; the annotation {annotation}: {written} is ignored: no operation is in progress")
        }
    }
}

/// Returns the condition `MembershipHealthy` for a membership check.
pub(super) fn healthy(check: &MemberCheck, operation: Option<&Operation>) -> Verdict {
    let MemberCheck { world, trouble, .. } = check;
    if let Some(message) = undrained(check, operation) {
        return Verdict::new(reason::UNDRAINED_REMOVAL, message);
    }
    // Skip a joining or leaving member, because `MembershipStable` reports on it.
    let moves = operation.map(|operation| operation.member.ordinal);
    let others = || world.pods.iter().filter(|pod| Some(pod.ordinal) != moves);
    if others().next().is_none() {
        return Verdict::new(reason::NOT_PROBED, "there is no member pod to query");
    }
    let view = |pod: &PodState| world.view(pod.ordinal);
    let names = |fits: &dyn Fn(&PodState) -> bool| -> Vec<&str> {
        others()
            .filter(|pod| fits(pod))
            .map(|pod| pod.member.as_str())
            .collect()
    };
    let is_silent =
        |pod: &PodState| view(pod).is_none_or(|view| view.lists.is_none() || view.is_healthy == Fact::Unknown);
    let silent = names(&is_silent);
    if !silent.is_empty() {
        let why = if trouble.is_empty() {
            String::new()
        } else {
            format!(": {}", trouble.join("; "))
        };
        let message = format!(
            "{} of {} members did not report their state: {}{why}",
            silent.len(),
            others().count(),
            silent.join(", ")
        );
        return Verdict::new(reason::MEMBER_SILENT, message);
    }
    let sick = names(&|pod| view(pod).is_some_and(|view| view.is_healthy.is_no()));
    let unready = names(&|pod| !pod.is_ready);
    let split = others().find_map(|pod| {
        let lists = view(pod)?.lists.as_ref()?;
        let missing: Vec<&str> = names(&|other| !lists.contains(&other.member));
        (!missing.is_empty()).then(|| format!("{} does not list {}", pod.member, missing.join(", ")))
    });
    if let Some(pod) = check.returning.and_then(|ordinal| world.pod(ordinal))
        && unready == [pod.member.as_str()]
        && sick.is_empty()
        && split.is_none()
    {
        let message = format!(
            "the leave of {} was aborted, and its pod is not Ready again yet",
            pod.member
        );
        return Verdict::new(reason::NOT_PROBED, message);
    }
    let faults: Vec<String> = [
        (!sick.is_empty()).then(|| format!("members that report being unhealthy: {}", sick.join(", "))),
        (!unready.is_empty()).then(|| format!("pods not Ready: {}", unready.join(", "))),
        split,
    ]
    .into_iter()
    .flatten()
    .collect();
    if faults.is_empty() {
        let message = "the members respond, are healthy and list each other".to_owned();
        return Verdict::new(reason::MEMBERS_AGREE, message);
    }
    Verdict::new(reason::MEMBERS_DISAGREE, faults.join("; "))
}

/// Returns the condition `MembershipHealthy` for a join that has not stalled. A cluster may list a member that has not
/// started, or lack its quorum until that member starts, so silence and disagreement are not a problem yet.
pub(super) fn while_joining(healthy: Verdict, operation: &Operation) -> Verdict {
    match healthy.reason {
        reason::MEMBER_SILENT | reason::MEMBERS_DISAGREE => {
            let message = format!(
                "the members do not agree yet, because {} is joining",
                operation.member.name
            );
            Verdict::new(reason::NOT_PROBED, message)
        }
        _ => healthy,
    }
}

/// Returns a warning if the new pod has been Ready for `gossipSeconds`, but no member lists it. Its Service already
/// sends it clients, which are cut off from those of the cluster.
pub(super) fn serving_alone(check: &MemberCheck) -> Option<String> {
    let pod = check.world.pod(check.about)?;
    if check.world.listed_by_survivors(pod.ordinal, &pod.member) != Listed::ByNone {
        return None;
    }
    let ready_since = check.live.times.get(&pod.uid)?.ready_since?;
    if check.now.duration_since(ready_since) < check.profile.compiled.machine().times.gossip.duration() {
        return None;
    }
    Some(format!(
        "pod {}-{} is Ready, but no member lists it, so it may be serving clients alone and losing their messages or \
         writes; if its log shows that it cannot join, delete its PersistentVolumeClaim and the pod",
        check.live.cluster.target, pod.ordinal
    ))
}

/// Describes a member that was removed without a drain. Adds advice for the user only if the member's data may still
/// exist (M10).
fn undrained(check: &MemberCheck, operation: Option<&Operation>) -> Option<String> {
    let name = check.undrained.as_ref()?;
    let own = operation.filter(|operation| operation.member.name == *name);
    let is_checked_member = operation.is_none() || own.is_some();
    let detail = match own.map(|operation| operation.work) {
        // The other members may still list a drained member for a while after its pod is gone, which is not an error.
        Some(Work::Leave(_)) => return None,
        Some(Work::Forget) => "the operator is making the cluster forget it",
        Some(Work::Join(_)) => "the operator is restoring its pod",
        None if is_checked_member && check.world.subject.has_stale_claim.is_no() => "its data was deleted with its pod",
        None => return Some(explain::idle(&Idle::Undrained(name.clone()))),
    };
    Some(format!(
        "{name} was removed without a drain and is still a member; {detail}"
    ))
}

/// Returns an event if the operation has moved to another phase or drain step.
pub(super) fn advanced(before: &Operation, after: &Operation, execution: &Execution) -> Option<EventNote> {
    let is_same = before.work.phase() == after.work.phase() && step(before) == step(after);
    if is_same {
        return None;
    }
    let (reason, is_warning) = match after.work {
        Work::Leave(Leave::Aborting { .. }) => (reason::OPERATION_ABORTING, true),
        Work::Leave(_) | Work::Join(_) | Work::Forget => (reason::OPERATION_ADVANCED, false),
    };
    Some(EventNote::operation(reason, is_warning, execution.describe(after)))
}

fn step(operation: &Operation) -> Option<&str> {
    match operation.work {
        Work::Leave(Leave::Draining { step, .. }) => Some(&operation.plan.steps.get(step)?.name),
        Work::Leave(_) | Work::Join(_) | Work::Forget => None,
    }
}

/// Returns advice for the user if a join cannot finish because the cluster may have lost its majority, and the operator
/// cannot restore the missing members.
pub(super) fn without_majority(world: &World, quorum: Quorum, agreed: Option<Replicas>) -> Option<String> {
    let claim = &world.subject.has_stale_claim;
    let Some(agreed) = agreed else {
        let advice = "this autoscaler has never seen the complete cluster: if the members are waiting for others whose \
                      volume claims still exist, scale the StatefulSet back up by hand";
        return claim.is_yes().then(|| advice.to_owned());
    };
    let here = world.pods.len();
    let is_lost = usize::try_from(agreed.get()).is_ok_and(|agreed| quorum.is_lost(here, agreed));
    (is_lost && claim.is_no()).then(|| {
        format!(
            "only {here} of {agreed} members are left, which is not a majority, and the volume claim of the next \
             member is gone: restore the cluster as its own documentation describes"
        )
    })
}
