//! Describes membership operations: their phase, what they wait for, and how they ended. The messages are written for
//! an on-call engineer.

use jiff::Timestamp;

use crate::membership::{AbortCause, Aborts, Ended, Idle, Join, Leave, Operation, Stop, Wait, Work};

/// Describes an operation and its phase, such as "scaling down from 5 to 4: VerneMQ@vernemq-4 is being drained, step
/// hard".
pub fn operation(operation: &Operation) -> String {
    operation_with(operation, cause_of)
}

/// Describes an operation like [`operation`], with the caller's words for the cause of an abort.
pub fn operation_with(operation: &Operation, cause_of: impl Fn(AbortCause) -> String) -> String {
    let Operation { from, to, goal, .. } = operation;
    let aim = if goal == to || *goal == *from {
        String::new()
    } else {
        format!(" on the way to {goal}")
    };
    let phase = phase(operation, cause_of);
    match operation.work {
        Work::Leave(Leave::Aborting {
            cause: AbortCause::Leftover,
            ..
        }) => format!(
            "undoing the effects of an earlier operation on {}",
            operation.member.name
        ),
        Work::Leave(Leave::Aborting { .. }) => format!("aborting the scale-down from {from} to {to}: {phase}"),
        Work::Leave(_) => format!("scaling down from {from} to {to}{aim}: {phase}"),
        Work::Join(Join::Withdrawing) => format!("aborting the scale-up from {from} to {to}: {phase}"),
        Work::Join(_) => format!("scaling up from {from} to {to}{aim}: {phase}"),
        Work::Forget => phase,
    }
}

fn phase(operation: &Operation, cause_of: impl Fn(AbortCause) -> String) -> String {
    let name = &operation.member.name;
    let step = |index: usize| match operation.plan.steps.get(index) {
        Some(step) => format!("step {}", step.name),
        None => "all steps are done".to_owned(),
    };
    match operation.work {
        Work::Leave(Leave::Gating) => format!("{name} is next to leave; the drain has not started"),
        Work::Leave(Leave::Draining { step: at, committed }) => {
            let back = if committed {
                ", which can no longer be undone"
            } else {
                ""
            };
            format!("{name} is being drained, {}{back}", step(at))
        }
        Work::Leave(Leave::Drained { .. }) => format!("all drain steps for {name} are done"),
        Work::Leave(Leave::Patched) => format!("{name} has left, and its pod is being removed"),
        Work::Leave(Leave::Gone) => format!("the pod of {name} is gone, and the other members must forget it"),
        Work::Leave(Leave::Verifying) => {
            format!("{name} is gone, and the operator verifies that the cluster stays healthy")
        }
        Work::Leave(Leave::Aborting { cause, .. }) => cause_of(cause),
        Work::Join(Join::Gating) => format!("{name} is next to join; the replicas have not been raised yet"),
        Work::Join(Join::Patched) => format!("{name} is joining"),
        Work::Join(Join::Settling) => {
            format!("{name} has joined, and the operator verifies that the cluster stays healthy")
        }
        Work::Join(Join::Withdrawing) => format!("{name} never joined the cluster, and its pod is being removed"),
        Work::Forget => format!("forgetting {name}, which was removed without a drain"),
    }
}

/// Advice for a pod on an unreachable node. The advice has a condition, because Kubernetes takes the taint to mean that
/// nothing runs on the node, and detaches its volumes.
const IF_POWERED_OFF: &str = "only if the node is powered off, taint it with node.kubernetes.io/out-of-service";

/// Describes a drain step that makes no progress. Advises restarting the member only if the operator will not repeat
/// the step by itself.
fn stalled(operation: &Operation, step: &str) -> String {
    let mut steps = operation.plan.steps.iter();
    let advice = if steps.any(|planned| planned.name == step && planned.is_repeatable) {
        "The operator keeps repeating the step"
    } else {
        "Restart its container only if the log shows that the leave failed: the operator then drains the member again"
    };
    let name = &operation.member.name;
    format!(
        "the step {step} has made no progress for longer than the profile allows, and cannot be undone; check the log of the \
         pod of {name}. {advice}"
    )
}

/// Describes what an operation waits for and, if the user must act, what to do.
pub fn wait(operation: &Operation, wait: &Wait) -> String {
    let name = &operation.member.name;
    match wait {
        Wait::Agreement => {
            "waiting until every pod is Ready, and every member reports a healthy cluster and lists exactly \
                            the members that have pods"
                .to_owned()
        }
        Wait::Gate(gate) => format!("waiting for the gate {gate} to open"),
        Wait::Target => "waiting for the rollout of the StatefulSet to finish".to_owned(),
        Wait::Quorum => format!("waiting: a cluster of {} would have no quorum", operation.to),
        Wait::StaleClaim => format!(
            "waiting: the PersistentVolumeClaim at ordinal {} belongs to a member that has left or was forgotten, and a \
             new member might fail to join on it; delete the claim if its data is not needed",
            operation.member.ordinal
        ),
        Wait::UndrainedClaim => format!(
            "waiting: the PersistentVolumeClaim at ordinal {} may hold the only copy of some data, if {name} was removed \
             without a drain; to bring that member back, scale the StatefulSet up by hand",
            operation.member.ordinal
        ),
        Wait::Step(step) => format!("waiting for the step {step} to finish"),
        Wait::Move => "waiting until its clients have moved".to_owned(),
        Wait::Stalled(step) => stalled(operation, step),
        Wait::InDoubt => format!("waiting to learn whether {name} has begun to leave: the response was lost"),
        Wait::Proof => format!("waiting until every other member confirms that {name} is drained"),
        Wait::NobodyAffirms => format!(
            "no member can confirm that {name} has left, because all pods that knew it were recreated; its pod is kept"
        ),
        Wait::LeaverServesAlone => format!(
            "{name} has left the cluster and serves clients alone (it is Ready, or has sessions): its pod is kept until \
             that ends; move those clients and stop its process, and the operator removes the pod"
        ),
        Wait::LeaverUnknown => format!("waiting for {name} to confirm that it serves no clients"),
        Wait::Patch => "waiting for the API server to accept the new replica count".to_owned(),
        Wait::PodGone => format!("waiting for the pod of {name} to be deleted"),
        Wait::LeaverLingers => format!(
            "the pod of {name} is not being deleted: the StatefulSet controller waits until all pods with lower ordinals are available; fix \
             those pods"
        ),
        Wait::DeletionStalled => format!(
            "the pod of {name} is stuck terminating: check its finalizers, its grace period and its node; \
             {IF_POWERED_OFF}"
        ),
        Wait::LeftAndStays => format!(
            "{name} has left the cluster, but its pod remains: the replicas were raised, or the pod was recreated before they were \
             lowered. If it does not join by itself, delete its pod, and its PersistentVolumeClaim if the data is not needed"
        ),
        Wait::Forgotten => format!("waiting until every other member has forgotten {name}"),
        Wait::ClaimsDeleted => format!(
            "the API server rejects the deletion of the PersistentVolumeClaims of {name}, which has left: allow it, or \
             delete them by hand"
        ),
        Wait::NodeLost => format!("waiting, because {name} may still run on an unreachable node; {IF_POWERED_OFF}"),
        Wait::Joined => format!("waiting until {name} is Ready and every member lists it"),
        Wait::JoinStalled => {
            format!("{name} has not joined within the profile's stallSeconds; check the log of its pod")
        }
        Wait::Settled => "waiting: all members agree, and the cluster must stay healthy for a while".to_owned(),
        Wait::UnderWay => "waiting, because the operator's last request may still reach the member".to_owned(),
        Wait::Undone(step) => format!("waiting until the step {step} is undone"),
        Wait::TargetReplaced => {
            "the StatefulSet was replaced, and the operation cannot be undone: the operator takes no \
                                 further action; check the cluster, and delete the MetricAutoscaler to abandon the operation"
                .to_owned()
        }
        Wait::Stopped => "waiting until all members are back: the StatefulSet has spec.replicas 0".to_owned(),
        Wait::Deposed => "another replica of the operator is the leader".to_owned(),
    }
}

/// Describes how an operation ended.
pub fn ended(operation: &Operation, ended: Ended) -> String {
    ended_with(operation, ended, cause_of)
}

/// Describes how an operation ended like [`ended`], with the caller's words for the cause of an abort.
pub fn ended_with(operation: &Operation, ended: Ended, cause_of: impl Fn(AbortCause) -> String) -> String {
    let Operation { from, to, .. } = operation;
    let name = &operation.member.name;
    match (operation.work, ended) {
        (Work::Leave(_), Ended::Done) => {
            format!("scaled down from {from} to {to}: {name} has left, and all members agree")
        }
        (Work::Join(_), Ended::Done) => {
            format!("scaled up from {from} to {to}: {name} has joined, and all members agree")
        }
        (Work::Forget, Ended::Done) => format!("all members have forgotten {name}"),
        (Work::Forget, Ended::Aborted(cause)) => format!("forgetting {name} was aborted: {}", cause_of(cause)),
        (_, Ended::Aborted(AbortCause::Leftover)) => {
            format!("the effects of an earlier operation on {name} are undone")
        }
        (_, Ended::Aborted(cause @ AbortCause::TargetGoing)) => format!(
            "the operation on {name} ended in the phase {}, and nothing was undone: {}",
            operation.work.phase(),
            cause_of(cause)
        ),
        (Work::Leave(_), Ended::Aborted(cause @ AbortCause::PodReplaced)) => {
            format!("removing {name} was aborted: {}", cause_of(cause))
        }
        (_, Ended::Aborted(cause)) => format!(
            "{} {name} was aborted and fully undone: {}",
            if matches!(operation.work, Work::Join(_)) {
                "adding"
            } else {
                "removing"
            },
            cause_of(cause)
        ),
        (Work::Leave(Leave::Verifying), Ended::Overtaken) => {
            format!("{name} had left, but is a member again: its pod was kept or recreated")
        }
        (Work::Join(_), Ended::Overtaken) => {
            format!("{name} is back, and waits for the next member: {to} members are not a majority")
        }
        (_, Ended::Overtaken) => format!(
            "the operation on {name} ended early: the member, its StatefulSet or the MetricAutoscaler was changed meanwhile; check \
             that every pod is a member, and that every member has a pod"
        ),
        (_, Ended::Withdrawn) => format!("{name} never joined the cluster, and its pod was removed again"),
    }
}

/// Describes why an operation is aborted.
pub fn cause_of(cause: AbortCause) -> String {
    match cause {
        AbortCause::Load => "the metrics no longer call for it",
        AbortCause::Gate => "a gate closed",
        AbortCause::Deadline => "the operation took longer than the profile allows",
        AbortCause::Refused => "the member rejected the step",
        AbortCause::PodReplaced => "the pod is being deleted or was replaced",
        AbortCause::Bounds => "the replica count would be outside minReplicas and maxReplicas",
        AbortCause::ReplicasChanged => "another writer changed the replicas",
        AbortCause::TargetChanged => "the StatefulSet was replaced, or a rollout began",
        AbortCause::Person => "the user requested the abort",
        AbortCause::TargetGoing => "the StatefulSet or its namespace is being deleted",
        AbortCause::Leftover => "the operator found effects of an operation that the status does not record",
        AbortCause::Stop(stop) => return stopped(stop).to_owned(),
    }
    .to_owned()
}

fn stopped(stop: Stop) -> &'static str {
    match stop {
        Stop::NotActive => "mode is not Active",
        Stop::MembershipRemoved => "spec.membership was removed",
        Stop::ProfileChanged => "the profile was changed",
        Stop::Contended => "another writer sets the replicas",
        Stop::Deleted => "the MetricAutoscaler is being deleted",
    }
}

/// Describes why no operation starts.
pub fn idle(idle: &Idle) -> String {
    match idle {
        Idle::AtGoal => "no operation is in progress".to_owned(),
        Idle::Held => "no operation is in progress: the cluster is held between two allowed member counts, and moves to one of \
                       them when a decision allows it"
            .to_owned(),
        Idle::Stopped => "the target has spec.replicas 0, so no operation starts until you scale it up".to_owned(),
        Idle::Stop(stop) => format!("no operation starts: {}", stopped(*stop)),
        Idle::TargetGoing => "the StatefulSet is being deleted".to_owned(),
        Idle::NoAllowedSize => "no member count that the profile allows lies within minReplicas and maxReplicas".to_owned(),
        Idle::Undrained(name) => format!(
            "{name} was removed without a drain and is still a member. If its volumes still exist, scale back up to restore it. \
             Otherwise give up its data for good with the annotation metricautoscaler.dev/forget: {name}"
        ),
        Idle::NoPod => "the pod of the next member to leave does not exist".to_owned(),
        Idle::RecordLost => {
            "the status was lost, so a member may be leaving without a record of it: no scale-down starts \
                             while an earlier request may still reach a member"
                .to_owned()
        }
        Idle::Leaving => {
            "the highest member is leaving, although the status does not record it: the operator completes the leave once the \
                          other members are healthy, and adds no member until then"
                .to_owned()
        }
    }
}

/// Describes the delay before the next scale-down after aborted ones, and how the user can skip it.
pub fn back_off(aborts: Aborts, until: Timestamp, id: &str) -> String {
    let aborted = match aborts.count {
        1 => "the last one was aborted".to_owned(),
        count => format!("the last {count} were aborted"),
    };
    format!(
        "no scale-down before {}: {aborted}; to retry now, set the annotation metricautoscaler.dev/retry: {id}",
        super::whole_seconds(until)
    )
}

/// Describes the risk of scaling the application of this profile without `spec.membership` (M25).
pub fn loses_data(profile: &str) -> String {
    // Search nodes that only route requests have the same image and claims.
    let risk = if matches!(profile, "elasticsearch" | "opensearch") {
        "which, if its nodes hold data, loses it when a pod is removed"
    } else {
        "which loses data if a pod is removed"
    };
    format!("the StatefulSet runs {profile}, {risk} before its member has left the cluster")
}

/// Describes why such a StatefulSet is not scaled down.
pub fn missing(profile: &str) -> String {
    format!(
        "{}, so scaling down is blocked: add membership: {{profileName: {profile}}} to the spec, as \
         docs/guide/stateful.md describes; {}",
        loses_data(profile),
        opt_out("membership")
    )
}

/// Describes how the user can ignore a built-in gate.
pub fn opt_out(gate: impl std::fmt::Display) -> String {
    format!("to accept the risk, add {gate} to the annotation metricautoscaler.dev/ignore-gates")
}
