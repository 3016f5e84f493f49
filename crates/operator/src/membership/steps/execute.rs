//! Begins, advances and ends operations, based on the result of a membership check.
//!
//! An act is a request to a member, a scale write, or the deletion of claims. [`store_and_act`] stores each act in the
//! status before performing it, and does not perform it if the status write fails.

use std::time::Duration;

use autoscaler_api::conditions::{ConditionType, Verdict, clip, reason};
use autoscaler_api::gates::BuiltInGate;
use autoscaler_api::status::{MAX_CONDITION_MESSAGE, MAX_RECORD};
use autoscaler_api::{OperationStatus, Status};
use autoscaler_core::explain::whole_seconds;
use autoscaler_core::membership::{
    AbortCause, Effect, Ended, Event, Idle, Join, Leave, Operation, Reply, Then, Wait, Work, adopt, begin as core_begin,
};
use autoscaler_core::{Change, ChangeCause, Replicas};
use autoscaler_member_client::Members;
use jiff::Timestamp;

use super::member_check::{MemberCheck, reader};
use super::progress::{Activity, NotReady, Outcome, Progress, Stage};
use super::send::{Act, ScaleWrite, lower, raise, send};
use super::{aborts, backlog, conditions, finalizer, gates, move_clients, rebalance, waits};
use crate::api_server::events::EventNote;
use crate::api_server::guard::CallError;
use crate::autoscaler::scale_attempt::{ScaleAttempt, log_scaled};
use crate::context::Context;
use crate::membership::state::Explanation;
use crate::membership::state::MembershipState;
use crate::membership::state::backlog::SAMPLE_INTERVAL;
use crate::membership::state::intent::Intent;
use crate::membership::state::parts::MembershipParts;
use crate::status_store::{store, store_unless_edited};

/// The delay before the next membership check if the operation can continue without waiting for the cluster.
const SOON: Duration = Duration::from_millis(100);

/// Begins an operation if the check calls for one. Otherwise says why none begins.
pub(super) fn begin(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    intent: &Intent,
) -> Progress {
    // Another writer has added the examined pod if it lies beyond the members that last agreed.
    let first = check.world.target.first_ordinal;
    let is_pod_added = parts
        .membership
        .past
        .agreed
        .is_some_and(|agreed| check.about >= first + agreed.get());
    let stage = Stage::Idle { is_pod_added };
    let operation = match next_operation(parts, check, intent) {
        Ok(operation) => operation,
        Err(stable) => return Progress::new(stage, Activity::idle(stable)),
    };
    if let Some(stable) = gates::refusal(&operation, check) {
        // Watch the backlog only while no other gate is closed, because that takes a check in every second.
        if check.holds.iter().all(|hold| hold.gate == BuiltInGate::Backlog) {
            parts.membership.checks.due = Some(context.clock.boot().plus(SAMPLE_INTERVAL));
        }
        return Progress::new(stage, Activity::idle(stable));
    }
    let activity = conditions::activity(&operation, None, &parts.snapshot.requests);
    let doing = backlog::with_loss(activity.doing.clone().unwrap_or_default(), check);
    parts.membership.begin_operation(operation, check.profile.clone());
    check_soon(context, parts.membership);
    Progress {
        event: Some(EventNote::operation(reason::OPERATION_BEGUN, false, doing)),
        ..Progress::new(stage, activity)
    }
}

/// Returns the operation to begin, or else the condition `MembershipStable`.
fn next_operation(parts: &mut MembershipParts<'_>, check: &MemberCheck, intent: &Intent) -> Result<Operation, Verdict> {
    let (world, now, profile) = (&check.world, check.now, &check.profile.compiled);
    let MembershipState { past, evaluation, .. } = parts.membership;
    let retry = past.aborts.retry(intent.cooldown, now);
    let back_off = if world.wish.desired < world.target.replicas {
        retry
    } else {
        None
    };
    let because = |past: &_, idle: &_| conditions::stable_when_idle(idle, past, back_off, &parts.snapshot.requests);
    if !intent.may_begin() {
        return Err(because(past, &intent.idle()));
    }
    let name = |ordinal| Members::name(profile, &check.live.cluster, ordinal);
    let id = id_of(world.target.replicas, now);
    let adopted = adopt(world, profile.machine(), check.about, name, &id, now);
    let operation = match adopted.map_or_else(|| core_begin(world, profile.machine(), name, &id, now), Ok) {
        Ok(operation) => profile.outliving().begun(operation, world),
        Err(idle) => {
            if matches!(idle, Idle::AtGoal | Idle::Held) {
                past.goal = None;
                evaluation.satisfied = Some(Box::new(intent.clone()));
            }
            return Err(because(past, &idle));
        }
    };
    if operation.work == Work::Leave(Leave::Gating) && retry.is_some() {
        return Err(because(past, &Idle::AtGoal));
    }
    if operation.encode().len() > MAX_RECORD {
        let why = "no operation begins: the cluster has too many members to store an operation in the status";
        return Err(Verdict::new(reason::NOT_PROBED, why));
    }
    Ok(operation)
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
) -> Progress {
    let next = check.step(&before);
    let after = next.operation;
    if next.then == Then::Wait(Wait::Move)
        && let Some(progress) = move_clients::advance(context, parts, check, &after).await
    {
        return progress;
    }
    let execution = &mut parts.membership.execution;
    if let Some(gate) = check.world.shut_gate(false).filter(|gate| gate.is_open.is_no()) {
        execution.gate_message = Some(format!("the gate {} closed", gate.name).into());
    } else if let Some(hold) = move_clients::stalled_at(check) {
        execution.gate_message = Some(hold.message.as_str().into());
    }
    let mut wait = match &next.then {
        Then::Wait(wait) => Some(wait.clone()),
        Then::Act(_) | Then::Look | Then::End(_) => None,
    };
    if execution.is_stalled && matches!(wait, None | Some(Wait::Step(_))) {
        wait = waits::unmoved_step(&before, &after).or(wait);
    }
    let is_stalled = wait.as_ref().is_some_and(waits::is_stalled);
    if is_stalled && !execution.is_stalled {
        context.metrics.operation_stalled();
    }
    execution.is_stalled = is_stalled;

    let shown = |operation| move_clients::as_shown(operation, &check.profile.compiled);
    let event = conditions::advanced(&shown(&before), &shown(&after), execution);
    let mut activity = describe(parts, check, &after, wait.as_ref());
    let operation = after.clone();
    let outcome = match next.then {
        Then::Wait(_) | Then::Look => {
            if next.then == Then::Look {
                check_soon(context, parts.membership);
            }
            parts.membership.current.set(operation);
            None
        }
        Then::End(ended) => Some(end(context, parts, &operation, ended, Some(check)).await),
        Then::Act(effect) => Some(
            store_and_act(
                context,
                parts,
                Act {
                    check,
                    operation,
                    effect,
                },
                &activity,
            )
            .await,
        ),
    };
    if matches!(outcome, Some(Outcome::DeletionRefused)) {
        // If checks take longer than `retrySeconds`, each repeats the deletion, and none waits.
        activity = describe(parts, check, &after, Some(&Wait::ClaimsDeleted));
    }
    Progress {
        stage: Stage::Stepped(after, wait),
        activity,
        event,
        outcome,
        after_move: move_clients::finish(parts.membership, check),
    }
}

/// Describes an operation after a step of the state machine, with its wait and the obstacles of a join.
fn describe(parts: &MembershipParts<'_>, check: &MemberCheck, operation: &Operation, wait: Option<&Wait>) -> Activity {
    let MembershipState { execution, past, .. } = &*parts.membership;
    let shown = move_clients::as_shown(operation, &check.profile.compiled);
    let described = wait.map(|wait| waits::describe(operation, wait, check));
    let mut activity =
        conditions::activity_while_doing(&shown, execution.describe(&shown), described, &parts.snapshot.requests);
    if let (Some(_), Some(error)) = (wait, &execution.act_error) {
        activity.stable.message = format!("{}; the last request failed: {error}", activity.stable.message);
    }
    let Work::Join(phase) = operation.work else {
        return activity;
    };
    let mut obstacle = check.live.blocked_by_ordering(operation.member.ordinal);
    if obstacle.is_none() && wait == Some(&Wait::Agreement) {
        obstacle = conditions::without_majority(&check.world, check.profile.compiled.machine().quorum, past.agreed);
    }
    let warning = if phase == Join::Patched {
        conditions::serving_alone(check)
    } else {
        None
    };
    obstacle.into_iter().chain(warning).fold(activity, Activity::and)
}

/// Stores the next member request or scale write in the status, and performs it only if the status write succeeds.
pub(super) async fn store_and_act(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    mut act: Act<'_>,
    activity: &Activity,
) -> Outcome {
    let before = parts.membership.current.get().cloned();
    let ready = take_finalizer(context, parts, &act.operation).await;
    // Count `inFlightSeconds` from now, not from the start of the check, because the check and adding the finalizer
    // took time.
    let stamped = parts.now(&context.clock);
    let stored_at = context.clock.boot();
    act.operation = act.operation.sent_at(stamped);
    let intended = &act.operation;
    let ready = match ready {
        Ok(()) => store_intent(context, parts, &act, activity).await,
        Err(why) => Err(why),
    };
    if let Err(why) = ready {
        // Do not perform the step, but keep what the check observed, for example that the load has returned (M5). Keep
        // nothing if another writer's operation has replaced the one in memory.
        if let Some(before) = before.filter(|before| parts.membership.current.get() == Some(before)) {
            parts.membership.current.set(before.having_seen(intended));
        }
        return Outcome::NotStarted(why);
    }
    parts.membership.current.set(intended.clone());
    let (from, to, written) = match act.effect {
        Effect::Drain(_) | Effect::Undo(_) | Effect::Forget => {
            parts.membership.execution.act_in_flight = send(context, act, stored_at).await;
            return Outcome::Sent;
        }
        Effect::DeleteClaims => return delete_claims(context, parts.membership, &act).await,
        Effect::Lower { from, to } => (from, to, lower(context, &act, from, to).await),
        Effect::Raise { from, to } => (from, to, raise(context, act.check, to).await),
    };
    if matches!(written, ScaleWrite::Written(_) | ScaleWrite::Unknown) {
        check_soon(context, parts.membership);
    }
    record_scale_write(parts, &act, (from, to), written)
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
    let has_finalizer = parts.membership.has_finalizer;
    let is_on = !needs_finalizer
        || has_finalizer
        || parts.snapshot.is_terminating()
        || finalizer::set(context, parts, true).await?;
    is_on.then_some(()).ok_or(NotReady::Changed)
}

/// Stores the step that is about to be performed in `status.operation`. While the user can still abort the operation
/// or keep the claims, the write fails if the autoscaler was edited in the meantime.
async fn store_intent(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    act: &Act<'_>,
    activity: &Activity,
) -> Result<(), NotReady> {
    let operation = Some(
        parts
            .membership
            .execution
            .status_of(&act.operation, activity.doing.clone()),
    );
    let mut next = status_with(parts, operation);
    refresh_stable_condition(&mut next, &activity.stable);
    let intent = parts.membership.evaluation.intent.as_ref();
    let is_as_decided = intent.is_some_and(|intent| intent.is_current(parts.snapshot));
    let can_be_called_off = parts.membership.current.get().is_some_and(Operation::can_be_called_off);
    if can_be_called_off && !is_as_decided {
        return Err(NotReady::NotStored);
    }
    let written = if can_be_called_off || act.effect == Effect::DeleteClaims {
        store_unless_edited(context, parts.snapshot, parts.status, &next).await
    } else {
        store(context, parts.snapshot, parts.status, &next).await
    };
    parts.note_write(written).then_some(()).ok_or(NotReady::NotStored)
}

/// Updates `MembershipStable` in the same status write that stores the next step. Otherwise its message would still
/// suggest the `abort` annotation after the commit.
fn refresh_stable_condition(status: &mut Status, Verdict { reason, message }: &Verdict) {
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
        membership: parts.membership.past.status(),
        rebalance: parts.membership.rebalances.as_deref().cloned(),
        ..parts.status.newest()
    }
}

/// Passes the outcome of a scale write to the state machine and the history.
fn record_scale_write(
    parts: &mut MembershipParts<'_>,
    Act { check, operation, .. }: &Act<'_>,
    (from, to): (Replicas, Replicas),
    written: ScaleWrite,
) -> Outcome {
    let at = check.now;
    let MembershipState {
        current,
        execution,
        evaluation,
        ..
    } = parts.membership;
    let event = Event::Replied(written.reply());
    current.set(check.profile.compiled.advance(operation, &event, None, at).operation);
    let is_repeated = execution.record_scale_write(matches!(written, ScaleWrite::Refused(_)));
    let Explanation { text: why, cause } = execution.explain_scale_write(operation, evaluation.explanation.as_deref());
    let attempt = ScaleAttempt {
        target_uid: check.live.target.uid.clone(),
        taken_from: None,
        from,
        to,
        at,
        line: format!("{}: {from} -> {to}: {why}", whole_seconds(at)),
        why,
        cause,
    };
    match written {
        ScaleWrite::Written(to) if to != from => {
            // Record the change as the operator's own, so that it is not mistaken for another writer's (R14).
            let cause = ChangeCause::Ours;
            parts.outcome.change = Some(Change { from, to, at, cause });
            log_scaled(parts.snapshot, from, to, &attempt.why);
            Outcome::Scaled(ScaleAttempt { to, ..attempt })
        }
        ScaleWrite::Written(_) => Outcome::Sent,
        ScaleWrite::Unknown => {
            parts.outcome.unconfirmed = Some(attempt);
            Outcome::Sent
        }
        // Retry only at the normal interval, because the cause is unlikely to disappear at once.
        ScaleWrite::Refused(why) => Outcome::Refused { why, is_repeated },
        ScaleWrite::NotSent => Outcome::TooLate,
    }
}

/// Deletes the claims of the member that has left. Only a rejection goes to the state machine, because the next check
/// shows any other outcome.
async fn delete_claims(context: &Context, membership: &mut MembershipState, act: &Act<'_>) -> Outcome {
    let Act { check, operation, .. } = act;
    let reader = reader(context, &check.live.cluster.namespace, &check.live.cluster.target);
    let deleted = check.claims.delete(context, &reader, operation, &check.world).await;
    membership.execution.act_error = deleted.as_ref().err().map(CallError::to_string);
    match deleted {
        Ok(names) if !names.is_empty() => Outcome::Deleted(names),
        Err(error) if error.code().is_some() && !error.is_unknown() => {
            tracing::warn!(namespace = %reader.namespace, target = %reader.name, %error, "failed to delete a claim");
            let refused = Event::Replied(Reply::Refused);
            let next = check.profile.compiled.advance(operation, &refused, None, check.now);
            membership.current.set(next.operation);
            Outcome::DeletionRefused
        }
        Ok(_) | Err(_) => Outcome::Sent,
    }
}

/// Schedules the next membership check after the short delay [`SOON`].
pub(super) fn check_soon(context: &Context, membership: &mut MembershipState) {
    membership.checks.due = Some(context.clock.boot().plus(SOON));
}

/// Stores the end of an operation, and removes the finalizer. If the status write fails, the operation stays in
/// progress.
pub(super) async fn end(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    operation: &Operation,
    ended: Ended,
    check: Option<&MemberCheck>,
) -> Outcome {
    let MembershipState {
        current,
        execution,
        past,
        ..
    } = parts.membership;
    let sentence = aborts::describe_end(operation, ended, execution, check);
    let before = past.clone();
    past.record_end(operation, ended, &sentence, parts.snapshot.generation, parts.began);
    past.prune_forgotten(&parts.snapshot.requests.forget);
    current.set(operation.clone());
    if !store_end(context, parts).await {
        parts.membership.past = before;
        return Outcome::EndNotStored;
    }
    parts.membership.finish_operation();
    rebalance::record_end(parts, operation, ended);
    if ended == Ended::Aborted(AbortCause::ReplicasChanged) {
        // Another writer changed the replicas, so wait for a new decision before the next operation (R20).
        parts.membership.evaluation.intent = Some(Intent::undecided(parts.snapshot, parts.spec, parts.began));
    }
    context.metrics.operation_ended(operation, ended);
    finalizer::release(context, parts).await;
    check_soon(context, parts.membership);
    Outcome::Ended(ended, sentence)
}
