//! Runs the step `move` of a leave, which disconnects the member's clients a few at a time (M24).
//!
//! The state machine does not know this step. Each time that it allows the next step, the operator moves some clients
//! instead. So whatever would hold or abort the next step also holds or aborts this one. A disconnect needs no undo and
//! is harmless if it arrives late, so it is not stored first, and neither an abort nor a new leader waits for it.

use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_api::profile::MoveClients;
use autoscaler_core::membership::{Effect, Leave, Operation, Step, Then, Work};
use autoscaler_member_client::{Compiled, RebalanceMember};

use super::conditions;
use super::disconnect::{ROUND, disconnect_some};
use super::member_check::MemberCheck;
use super::progress::{Progress, Stage};
use super::waits::Described;
use crate::api_server::events::EventNote;
use crate::context::Context;
use crate::membership::state::MembershipState;
use crate::membership::state::client_move::ClientMove;
use crate::membership::state::parts::MembershipParts;

/// The interval at which the status shows the progress.
const MESSAGE_INTERVAL: Duration = Duration::from_secs(10);
/// The number of clients that may remain for the next step without a warning.
const FEW_CLIENTS: u32 = 100;

/// Restarts `totalSeconds` when a leave passes its gates after a long wait, which would have used up this step's time.
/// With an unsafe liveness probe, any wait counts, because the time until the restart begins with the drain.
pub(super) fn restart_time_after_gates(before: &Operation, after: &mut Operation, check: &MemberCheck) {
    let profile = &check.profile.compiled;
    let has_passed_gates = before.work == Work::Leave(Leave::Gating) && after.work != before.work;
    let has_waited = check.now.duration_since(before.started) > profile.machine().times.stall.duration();
    if has_passed_gates && (has_waited || check.unsafe_probe().is_some()) && profile.move_clients().is_some() {
        after.started = check.now;
    }
}

/// Returns the index of the drain step that follows `move`, if the operation has reached it but not yet sent it.
fn postponed_step(operation: &Operation, profile: &Compiled) -> Option<usize> {
    let Work::Leave(Leave::Draining { step, committed: false }) = operation.work else {
        return None;
    };
    let is_next = operation.plan.steps.get(step)?.name == profile.move_clients()?.before;
    (is_next && operation.attempt.is_none()).then_some(step)
}

/// Returns a copy of the operation for messages, in which the current step has the name `move` while clients are moved.
pub(super) fn as_shown(operation: &Operation, profile: &Compiled) -> Operation {
    let mut shown = operation.clone();
    if let Some(step) = postponed_step(operation, profile) {
        "move".clone_into(&mut shown.plan.steps[step].name);
    }
    shown
}

/// Moves some clients in place of the state machine's `next` step. Returns `None` if that step is to be taken.
pub(super) async fn advance(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    before: &Operation,
    next: &Step,
) -> Option<Progress> {
    let profile = &check.profile.compiled;
    let step = postponed_step(before, profile)?;
    if next.then != Then::Act(Effect::Drain(step)) {
        return None;
    }
    let settings = profile.move_clients()?;
    let cluster = &check.live.cluster;
    let pod = cluster.pods.iter().find(|pod| pod.ordinal == before.member.ordinal)?;
    let member = RebalanceMember { profile, cluster, pod };
    // An edit may be a pause, which only the next evaluation turns into an abort.
    let is_edited = !parts.membership.evaluation.intent.as_ref()?.is_current(parts.snapshot);
    let state = parts.membership.execution.continue_client_move();
    let is_overdue = check.now.duration_since(before.started) >= profile.machine().times.total.duration() / 2;
    // The wait also follows the last disconnect, so that its client is back before the next step moves the sessions.
    if is_overdue
        || state.is_out_of_time
        || state.had_no_clients()
        || state.rounds_without_progress >= settings.wait_seconds
    {
        return None;
    }

    let mut operation = before.having_seen(&next.operation);
    // The profile's `progress` would change with every round, and each change is a status write.
    operation.progress = before.progress;
    let now = context.clock.boot();
    if !is_edited && now >= state.disconnects.next_round {
        let elapsed = check.now.duration_since(before.started).as_secs();
        let seconds_left = check.unsafe_probe().map(|probe| probe.seconds_for_move - elapsed);
        state.error = round(context, member, settings, seconds_left, state).await.err();
        if state.is_out_of_time || state.had_no_clients() {
            return None;
        }
        if now >= state.next_message {
            state.next_message = now.plus(MESSAGE_INTERVAL);
            state.message = Some(state.describe());
            // Otherwise, once the step has taken `stallSeconds`, one late response would abort the leave.
            operation.since = check.now;
        }
    }

    let shown = as_shown(&operation, profile);
    let progress = state
        .message
        .clone()
        .map(|sentence| Described { reason: None, sentence });
    let activity = conditions::activity(&shown, progress, &parts.snapshot.requests);
    if !is_edited {
        let due = state.disconnects.next_round;
        parts.membership.checks.due = Some(due);
    }
    parts.membership.current.set(operation.clone());
    Some(Progress::new(Stage::Postponed(operation), activity))
}

/// Counts the member's connections, and disconnects some of its clients if all can be moved in the `seconds_left`.
async fn round(
    context: &Context,
    member: RebalanceMember<'_>,
    settings: &MoveClients,
    seconds_left: Option<i64>,
    state: &mut ClientMove,
) -> Result<(), String> {
    state.disconnects.next_round = context.clock.boot().plus(ROUND);
    state.rounds_without_progress += 1;
    let count = context.members.connections(member).await;
    if let Ok(count) = count
        && state.remaining.is_none_or(|before| count < before)
    {
        state.remaining = Some(count);
        state.rounds_without_progress = 0;
    }
    let rate = settings.clients_per_second.unsigned_abs();
    let moving = state.remaining.unwrap_or(0).div_ceil(rate);
    let needed = i64::from(moving) + i64::from(settings.wait_seconds - state.rounds_without_progress);
    state.is_out_of_time = seconds_left.is_some_and(|left| needed > left);
    if count? > 0 && !state.is_out_of_time {
        disconnect_some(context, member, rate.into(), &mut state.disconnects).await?;
    }
    Ok(())
}

/// Ends the step once the operation has gone past it. Returns an event if clients remained for the next step.
pub(super) fn finish(membership: &mut MembershipState, check: &MemberCheck) -> Option<EventNote> {
    let operation = membership.current.get()?;
    if postponed_step(operation, &check.profile.compiled).is_some() {
        return None;
    }
    let goes_on = matches!(operation.work, Work::Leave(Leave::Draining { .. }));
    let state = membership.execution.client_move.take()?;
    if !goes_on || state.remaining == Some(0) {
        return None;
    }
    if state.is_out_of_time
        && let Some(probe) = check.unsafe_probe()
    {
        let message = format!(
            "the operator has stopped moving clients early: {}; {}",
            state.describe(),
            probe.warning
        );
        return Some(EventNote::operation(reason::UNSAFE_LIVENESS_PROBE, true, message));
    }
    let message = format!(
        "the operator has stopped moving clients, and the leave goes on: {}",
        state.describe()
    );
    let is_warning = state.remaining.is_none_or(|count| count > FEW_CLIENTS);
    Some(EventNote::operation(reason::OPERATION_ADVANCED, is_warning, message))
}
