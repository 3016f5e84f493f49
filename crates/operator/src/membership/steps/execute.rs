//! Begins, advances and ends operations, based on the result of a membership check.
//!
//! An act is a request to a member or a scale write. [`store_and_act`] stores each act in the status before performing
//! it, and does not perform it if the status write fails. Just before a request is sent to a member, the leadership and
//! the pod's identity are checked again (M15). A scale write carries a precondition on the target (M3).

use std::time::Duration;

use autoscaler_api::conditions::{ConditionStatus, ConditionType, clip, reason};
use autoscaler_api::status::{MAX_CONDITION_MESSAGE, MAX_RECORD};
use autoscaler_api::{OperationStatus, Status};
use autoscaler_core::explain::whole_seconds;
use autoscaler_core::membership::{
    AbortCause, Effect, Ended, Event, Idle, Join, Leave, Operation, PROOF_LIFETIME, Reply, Then, Wait, Work, adopt,
    begin as core_begin,
};
use autoscaler_core::{Change, ChangeCause, Replicas};
use autoscaler_member_client::{ActRequest, Acted, Members};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::Api;
use kube::api::Patch;
use serde_json::Value;
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument;

use super::live_target::{ApiError, LiveTarget, Reader};
use super::member_check::{MemberCheck, reader};
use super::{aborts, conditions, finalizer, move_clients, rebalance, waits};
use crate::api_server::events::EventNote;
use crate::api_server::guard::CallError;
use crate::autoscaler::scale_attempt::{ScaleAttempt, log_scaled};
use crate::clock::BootTime;
use crate::context::Context;
use crate::membership::state::intent::Intent;
use crate::membership::state::parts::MembershipParts;
use crate::membership::state::{MembershipReport, MembershipState};
use crate::own_metrics::ScaleWriteOutcome;
use crate::status_store::{store, store_unless_edited};
use crate::workload::scale_target::{compare_and_swap, only_at_version, patch_scale, replicas_of};

/// The delay before the next membership check if the operation can continue without waiting for the cluster.
const SOON: Duration = Duration::from_millis(100);

/// Begins an operation if the check calls for one. Otherwise reports why none begins.
pub(super) fn begin(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    intent: &Intent,
) -> MembershipReport {
    let now = check.now;
    let requests = &parts.snapshot.requests;
    let membership = &mut *parts.membership;
    let mut healthy = conditions::healthy(check, None);
    // Another writer has added the examined pod if it lies beyond the members that last agreed.
    let first = check.world.target.first_ordinal;
    let is_added = membership
        .past()
        .agreed
        .is_some_and(|agreed| check.about >= first + agreed.get());
    if is_added && let Some(warning) = conditions::serving_alone(check) {
        healthy = (ConditionStatus::False, reason::MEMBERS_DISAGREE, warning);
    }
    let machine = check.profile.compiled.machine();
    let name = |ordinal| Members::name(&check.profile.compiled, &check.live.cluster, ordinal);
    let replicas = check.world.target.replicas;
    let wanted = check.world.wish.desired;
    let id = id_of(replicas, now);
    let retry = membership.past().retry(intent.cooldown, now);
    let stable_when_idle =
        |past: &_, idle: &_| conditions::stable_when_idle(idle, past, retry, wanted < replicas, requests);
    if !intent.may_begin() {
        let idle = intent.idle();
        return MembershipReport::new(healthy, stable_when_idle(membership.past(), &idle));
    }
    let adopted = adopt(&check.world, machine, check.about, name, &id, now);
    let begun = adopted.map_or_else(|| core_begin(&check.world, machine, name, &id, now), Ok);
    let operation = match begun {
        Ok(operation) => check.profile.compiled.outliving().begun(operation, &check.world),
        Err(idle) => {
            if matches!(idle, Idle::AtGoal | Idle::Held) {
                membership.record_satisfied(intent);
            }
            return MembershipReport::new(healthy, stable_when_idle(membership.past(), &idle));
        }
    };
    let is_scale_down = operation.work == Work::Leave(Leave::Gating);
    if is_scale_down && retry != autoscaler_core::membership::Retry::Now {
        return MembershipReport::new(healthy, stable_when_idle(membership.past(), &Idle::AtGoal));
    }
    if operation.encode().len() > MAX_RECORD {
        let why = "no operation begins: the cluster has too many members to store an operation in the status";
        return MembershipReport::new(healthy, (ConditionStatus::Unknown, reason::NOT_PROBED, why.to_owned()));
    }
    let (stable, doing) = conditions::stable_during_operation(&operation, None, requests);
    let mut report = MembershipReport::new(healthy, stable);
    report
        .events
        .push(EventNote::operation(reason::OPERATION_BEGUN, false, doing.clone()));
    report.doing = Some(doing);
    membership.begin_operation(operation, check.profile.clone());
    check_soon(context, membership);
    report
}

/// Builds an operation ID from the replica count and the time in milliseconds. It is unique, and short enough for an
/// annotation.
fn id_of(replicas: Replicas, now: Timestamp) -> String {
    format!("at-{replicas}-{:x}", now.as_millisecond())
}

/// Steps the state machine with the check's result, and then waits, acts or ends the operation as it directs.
pub(super) async fn advance(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    before: Operation,
) -> MembershipReport {
    let machine = check.profile.compiled.machine();
    let next = check.step(&before);
    if let Some(report) = move_clients::advance(context, parts, check, &before, &next).await {
        return report;
    }
    let mut after = next.operation;
    move_clients::restart_time_after_gates(&before, &mut after, check);
    if let Some(gate) = check.world.shut_gate(false).filter(|gate| gate.is_open.is_no()) {
        parts.membership.record_closed_gate(&gate.name);
    }
    let shown = |operation| move_clients::as_shown(operation, &check.profile.compiled);
    let mut wait = match &next.then {
        Then::Wait(wait) => Some(wait.clone()),
        Then::Act(_) | Then::Look | Then::End(_) => None,
    };
    if parts.membership.is_stalled() && matches!(wait, None | Some(Wait::Step(_))) {
        wait = waits::unmoved_step(&before, &after).or(wait);
    }
    let described = wait.as_ref().map(|wait| waits::describe(&after, wait, check));
    let doing = parts.membership.describe(&shown(&after));
    let (stable, doing) = conditions::stable_while_doing(&shown(&after), doing, described, &parts.snapshot.requests);
    let mut report = MembershipReport::new(conditions::healthy(check, Some(&after)), stable);
    if wait.is_some()
        && let Some(error) = parts.membership.act_error()
    {
        report.add(format!("the last request failed: {error}"));
    }
    let mut obstacle = None;
    if matches!(after.work, Work::Join(_)) {
        obstacle = check.live.blocked_by_ordering(after.member.ordinal);
        if obstacle.is_none() && wait == Some(Wait::Agreement) {
            obstacle = conditions::without_majority(&check.world, machine.quorum, parts.membership.past().agreed);
        }
    }
    report.doing = Some(doing);
    if let Some(why) = obstacle {
        report.add(why);
    }
    let is_joining = after.work == Work::Join(Join::Patched);
    if is_joining && let Some(warning) = conditions::serving_alone(check) {
        report.add(&warning);
        report.healthy = (ConditionStatus::False, reason::MEMBERS_DISAGREE, warning);
    } else if is_joining && wait != Some(Wait::JoinStalled) {
        report.healthy = conditions::while_joining(report.healthy, &after);
    }
    if let Some(permission) = &check.missing_permission {
        report.healthy = (ConditionStatus::False, reason::FORBIDDEN, permission.to_string());
    }
    report
        .events
        .extend(conditions::advanced(&shown(&before), &shown(&after), parts.membership));
    if parts
        .membership
        .record_stall(wait.as_ref().is_some_and(waits::is_stalled))
    {
        context.metrics.operation_stalled();
    }
    match next.then {
        Then::Wait(_) => parts.membership.update_operation(after),
        Then::Look => {
            parts.membership.update_operation(after);
            check_soon(context, parts.membership);
        }
        Then::End(ended) => end(context, parts, &after, ended, Some(check), &mut report).await,
        Then::Act(effect) => store_and_act(context, parts, Act::new(check, after, effect), &mut report).await,
    }
    report.events.extend(move_clients::finish(parts.membership, check));
    report
}

/// A member request or scale write that the state machine has asked for, with the membership check that justifies it.
pub(super) struct Act<'a> {
    check: &'a MemberCheck,
    /// The state of the operation to store before the act is performed.
    operation: Operation,
    effect: Effect,
}

impl<'a> Act<'a> {
    pub(super) fn new(check: &'a MemberCheck, operation: Operation, effect: Effect) -> Self {
        Self {
            check,
            operation,
            effect,
        }
    }
}

/// Stores the next member request or scale write in the status, and performs it only if the status write succeeds.
pub(super) async fn store_and_act(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    mut act: Act<'_>,
    report: &mut MembershipReport,
) {
    let before = parts.membership.operation().cloned();
    let ready = take_finalizer(context, parts, &act.operation).await;
    // Count `inFlightSeconds` from now, not from the start of the check, because the check and adding the finalizer
    // took time.
    let stamped = parts.now(&context.clock);
    let stored_at = context.clock.boot();
    act.operation = act.operation.sent_at(stamped);
    let intended = &act.operation;
    let ready = match ready {
        Ok(()) => store_intent(context, parts, intended, report).await,
        Err(why) => Err(why),
    };
    if let Err(why) = ready {
        // Do not perform the step, but keep what the check observed, for example that the load has returned (M5). Keep
        // nothing if another writer's operation has replaced the one in memory.
        if let Some(before) = before.filter(|before| parts.membership.operation() == Some(before)) {
            parts.membership.update_operation(before.having_seen(intended));
        }
        // Report the operation's unchanged state, not the step that was discarded. The user may still be able to abort.
        if let Some(current) = parts.membership.operation() {
            let (stable, doing) = conditions::stable_during_operation(current, None, &parts.snapshot.requests);
            (report.stable, report.doing) = (stable, Some(doing));
        }
        if let NotReady::Finalizer(ApiError::Forbidden(permission)) = &why {
            report.healthy = (ConditionStatus::False, reason::FORBIDDEN, permission.to_string());
        }
        report.add(why);
        report.events.clear();
        return;
    }
    parts.membership.update_operation(intended.clone());
    let (from, to, written) = match act.effect {
        Effect::Drain(_) | Effect::Undo(_) | Effect::Forget => {
            let task = send(context, act, stored_at).await;
            parts.membership.record_act(task);
            return;
        }
        Effect::Lower { from, to } => (from, to, lower(context, &act, from, to).await),
        Effect::Raise { from, to } => (from, to, raise(context, act.check, to).await),
    };
    if matches!(written, ScaleWrite::Written(_) | ScaleWrite::Unknown) {
        check_soon(context, parts.membership);
    }
    report_scale_write(parts, &act, (from, to), written, report);
}

/// The reason why a member request or scale write was not performed.
#[derive(Debug, thiserror::Error)]
enum NotReady {
    /// The finalizer could not be added.
    #[error(transparent)]
    Finalizer(#[from] ApiError),
    /// Another writer changed the status.
    #[error("the step has not started: another writer changed the autoscaler; retrying")]
    Changed,
    /// The act was not stored, or the outcome of the status write is unknown.
    #[error("the step has not started: the status could not be saved, or the autoscaler was just edited; retrying")]
    NotStored,
}

/// Adds the finalizer, unless it is already set, before a step of an operation that removes or forgets a member (M13).
async fn take_finalizer(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    intended: &Operation,
) -> Result<(), NotReady> {
    let needs_finalizer = matches!(intended.work, Work::Leave(_) | Work::Forget);
    // Do not trust the snapshot: a lagging watch may still show the previous operation's finalizer, which has been
    // removed.
    let has_finalizer = parts.membership.has_finalizer();
    let is_on =
        !needs_finalizer || has_finalizer || parts.snapshot.terminating || finalizer::set(context, parts, true).await?;
    is_on.then_some(()).ok_or(NotReady::Changed)
}

/// Stores the step that is about to be performed in `status.operation`. While the user can still abort the operation,
/// the write fails if the autoscaler was edited in the meantime.
async fn store_intent(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    intended: &Operation,
    report: &MembershipReport,
) -> Result<(), NotReady> {
    let operation = Some(parts.membership.status_of(intended, report.doing.clone()));
    let mut next = status_with(parts, operation);
    refresh_stable_condition(&mut next, report);
    let intent = parts.membership.intent();
    let is_as_decided = intent.is_some_and(|intent| intent.is_current(parts.snapshot));
    let written = match parts.membership.operation().filter(|before| before.can_be_called_off()) {
        Some(_) if !is_as_decided => return Err(NotReady::NotStored),
        Some(_) => store_unless_edited(context, parts.snapshot, parts.status, &next).await,
        None => store(context, parts.snapshot, parts.status, &next).await,
    };
    parts.note_write(written).then_some(()).ok_or(NotReady::NotStored)
}

/// Updates `MembershipStable` in the same status write that stores the next step. Otherwise its message would still
/// suggest the `abort` annotation after the commit.
fn refresh_stable_condition(status: &mut Status, report: &MembershipReport) {
    let (_, reason, message) = &report.stable;
    let mut conditions = status.conditions.iter_mut();
    let stable = conditions.find(|it| it.type_ == ConditionType::MembershipStable.as_str() && it.status == "False");
    if let Some(stable) = stable {
        (stable.reason, stable.message) = ((*reason).to_owned(), clip(message.clone(), MAX_CONDITION_MESSAGE));
    }
}

/// Removes `status.operation` and stores `status.membership`. Returns whether the write was accepted.
pub(super) async fn store_end(context: &Context, parts: &mut MembershipParts<'_>) -> bool {
    let next = status_with(parts, None);
    let written = store(context, parts.snapshot, parts.status, &next).await;
    parts.note_write(written)
}

fn status_with(parts: &MembershipParts<'_>, operation: Option<OperationStatus>) -> Status {
    Status {
        operation,
        membership: parts.membership.past().status(),
        rebalance: parts.membership.rebalances.as_deref().cloned(),
        ..parts.status.newest()
    }
}

/// Passes the outcome of a scale write to the state machine, the history and the report.
fn report_scale_write(
    parts: &mut MembershipParts<'_>,
    Act { check, operation, .. }: &Act<'_>,
    (from, to): (Replicas, Replicas),
    written: ScaleWrite,
    report: &mut MembershipReport,
) {
    let now = check.now;
    let event = Event::Replied(written.reply());
    let replied = check.profile.compiled.advance(operation, &event, None, now);
    let is_rejected = matches!(written, ScaleWrite::Refused(_));
    let is_rejected_again = parts.membership.record_scale_write(replied.operation, is_rejected);
    let why = parts.membership.explain_scale_write(operation);
    let line = format!("{}: {from} -> {to}: {why}", whole_seconds(now));
    match written {
        ScaleWrite::Written(stored) if stored != from => {
            // Record the change as the operator's own, so that it is not mistaken for another writer's (R14).
            let to = stored;
            let at = now;
            let cause = ChangeCause::Ours;
            parts.outcome.change = Some(Change { from, to, at, cause });
            log_scaled(parts.snapshot, from, stored, &why);
            report.events.push(EventNote::rescaled(from, stored, &why));
            report.line = Some(line);
        }
        ScaleWrite::Unknown => {
            parts.outcome.unconfirmed = Some(ScaleAttempt {
                target_uid: check.live.target.uid.clone(),
                taken_from: None,
                from,
                to,
                at: now,
                why,
                line,
            });
        }
        // Report the API server's error, and retry only at the normal interval, because the cause is unlikely to
        // disappear at once.
        ScaleWrite::Refused(why) => {
            report.add(&why);
            report.refused = is_rejected_again.then_some(why);
        }
        ScaleWrite::NotSent => {
            report.add(
                "replicas were not changed: the last membership check is too old, because a member or the API server \
                 responds slowly",
            );
        }
        ScaleWrite::Written(_) => {}
    }
}

/// Schedules the next membership check after the short delay [`SOON`].
pub(super) fn check_soon(context: &Context, membership: &mut MembershipState) {
    membership.schedule_check(context.clock.boot().plus(SOON));
}

/// The outcome of a scale write.
#[derive(Debug, PartialEq, Eq)]
enum ScaleWrite {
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
    fn reply(&self) -> Reply {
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
async fn send(context: &Context, act: Act<'_>, stored_at: BootTime) -> Option<AbortOnDropHandle<Acted>> {
    let check = act.check;
    let operation = &act.operation;
    let effect = act.effect;
    let reader = &reader(context, &check.live.cluster.namespace, &check.live.cluster.target);
    let is_as_seen = match effect {
        _ if check.profile.compiled.outliving().is_undone_by(operation, effect) => true,
        Effect::Drain(_) | Effect::Undo(_) => is_same_pod(reader, &check.live, operation).await,
        // A member whose pod exists again must not be forgotten.
        Effect::Forget => is_gone(reader, operation).await,
        Effect::Lower { .. } | Effect::Raise { .. } => true,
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
async fn lower(context: &Context, Act { check, operation, .. }: &Act<'_>, from: Replicas, to: Replicas) -> ScaleWrite {
    let is_leave = matches!(operation.work, Work::Leave(_));
    let has_committed = is_leave && operation.plan.steps.iter().any(|step| step.commits);
    let patch = if has_committed {
        // Compare UID and replicas only, because the leaving member's exit changes the target's resourceVersion (M3).
        compare_and_swap(&check.live.target.uid, from, to)
    } else {
        only_at_version(&check.live.resource_version, to)
    };
    let deadline = check.at.plus(Duration::try_from(PROOF_LIFETIME).unwrap_or_default());
    let written = write(context, check, patch, Some(deadline)).await;
    if matches!(written, ScaleWrite::Written(_)) {
        context.metrics.proof_to_patch(context.clock.boot().since(check.at));
    }
    written
}

/// Raises the replica count by one, unless the target's resourceVersion has changed since the check read it.
async fn raise(context: &Context, check: &MemberCheck, to: Replicas) -> ScaleWrite {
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

/// Stores the end of an operation, reports it and removes the finalizer. If the status write fails, the operation stays
/// in progress.
pub(super) async fn end(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    operation: &Operation,
    ended: Ended,
    check: Option<&MemberCheck>,
    report: &mut MembershipReport,
) {
    let sentence = aborts::describe_end(operation, ended, parts.membership, check);
    let before = parts
        .membership
        .record_result(operation, ended, &sentence, parts.snapshot, parts.began);
    if !store_end(context, parts).await {
        parts.membership.revert_result(before);
        report.add("the end of the operation could not be saved in the status; retrying");
        return;
    }
    parts.membership.finish_operation();
    rebalance::record_end(parts, operation, ended);
    if ended == Ended::Aborted(AbortCause::ReplicasChanged) {
        // Another writer changed the replicas, so wait for a new decision before the next operation (R20).
        parts
            .membership
            .replace_intent(Intent::undecided(parts.snapshot, parts.spec, parts.began));
    }
    context.metrics.operation_ended(operation, ended);
    let (reason, is_warning) = match ended {
        Ended::Done => (reason::OPERATION_DONE, false),
        Ended::Aborted(_) => (reason::OPERATION_ABORTED, true),
        Ended::Withdrawn | Ended::Overtaken => (reason::OPERATION_DONE, true),
    };
    report
        .events
        .push(EventNote::operation(reason, is_warning, sentence.clone()));
    report.doing = None;
    report.stable = (ConditionStatus::True, reason::STABLE, sentence);
    finalizer::release(context, parts).await;
    check_soon(context, parts.membership);
}
