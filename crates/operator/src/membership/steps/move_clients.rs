//! Runs the step `move` of a leave, which disconnects the member's clients a few at a time (M24).
//!
//! The state machine decides when clients may move. A disconnect needs no undo and is harmless if it arrives late, so it
//! is not stored first, and neither an abort nor a new leader waits for it.
//! That is why `move` is no step of `drain`, which an older operator would also run without checking the client IDs.

use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_api::gates::BuiltInGate;
use autoscaler_api::profile::MoveClients;
use autoscaler_core::membership::{Clients, Leave, Operation, Work};
use autoscaler_member_client::{Compiled, RebalanceMember};

use super::disconnect::{ROUND, disconnect_some};
use super::member_check::{Hold, MemberCheck};
use super::progress::{Progress, Stage};
use super::waits::Described;
use super::{backlog, conditions};
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Requests;
use crate::context::Context;
use crate::membership::state::MembershipState;
use crate::membership::state::backlog::Estimate;
use crate::membership::state::client_move::ClientMove;
use crate::membership::state::intent::Intent;
use crate::membership::state::parts::MembershipParts;

/// The interval at which the status shows the progress.
const MESSAGE_INTERVAL: Duration = Duration::from_secs(10);
/// The time for which CPU and memory still show the cost of moving clients.
const USAGE_LAG: Duration = Duration::from_mins(1);

/// Sets the state of the step in a check that has its gates.
pub(super) fn set_clients_state(
    check: &mut MemberCheck,
    membership: &MembershipState,
    requests: &Requests,
    intent: &Intent,
) {
    let profile = &check.profile.compiled;
    // The member would restart during this step, so ignoring that gate would never let it leave.
    if requests.ignores(BuiltInGate::LivenessProbe) && check.unsafe_liveness_probe().is_some() {
        check.world.clients = Clients::Moved;
        return;
    }
    let (Some(state), Some(settings)) = (&membership.execution.client_move, profile.move_clients()) else {
        return;
    };
    // A decision that needs the member still pauses the step, but does not count toward an abort yet (M5).
    if intent.uses_resources && state.disconnects.count > 0 && check.at.since(state.disconnects.last) < USAGE_LAG {
        check.world.wish.is_new = false;
    }
    // The wait also follows the last disconnect, so that its client is back before the next step moves the sessions.
    let wait = if state.had_no_clients() {
        0
    } else {
        settings.wait_seconds
    };
    let Ok(seconds_after_wait) = u32::try_from(state.rounds_without_progress - wait) else {
        return;
    };
    check.world.clients = if state.remaining != Some(0) && !requests.ignores(BuiltInGate::Clients) {
        let why = format!(
            "the step move has stalled ({}), and the next step would lose messages of those clients: disconnect them, or \
             give them IDs that can be moved",
            state.describe()
        );
        check.holds.push(Hold::closed(BuiltInGate::Clients, &why));
        Clients::Stalled
    } else if check.hold(BuiltInGate::Backlog).is_none() {
        Clients::Moved
    } else {
        // A burst is waited out. After that, an abort would have moved the clients in vain, so it takes more (M25).
        let stall = profile.machine().times.stall.get();
        match check.estimate {
            _ if seconds_after_wait < stall => Clients::Moving,
            Some(Estimate::Known(loss)) if !loss.is_far_above_limit() => Clients::Moved,
            // One missing sample decides nothing.
            Some(Estimate::Measuring) if seconds_after_wait < 2 * stall => Clients::Moving,
            Some(Estimate::Known(_) | Estimate::Measuring | Estimate::Unreadable) | None => Clients::Stalled,
        }
    };
}

/// Returns the gate at which the step has stalled, if it has.
pub(super) fn stalled_at(check: &MemberCheck) -> Option<&Hold> {
    let hold = check.hold(BuiltInGate::Clients).or(check.hold(BuiltInGate::Backlog))?;
    (check.world.clients == Clients::Stalled).then_some(hold)
}

/// Returns a copy of the operation for messages, in which the current step has the name `move` while clients are moved.
pub(super) fn as_shown(operation: &Operation, profile: &Compiled) -> Operation {
    let mut shown = operation.clone();
    if let Work::Leave(Leave::Draining { step, .. }) = operation.work
        && operation.is_moving_clients(profile.machine())
    {
        "move".clone_into(&mut shown.plan.steps[step].name);
    }
    shown
}

/// Moves some clients, for an operation that waits for that.
pub(super) async fn advance(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    operation: &Operation,
) -> Option<Progress> {
    let profile = &check.profile.compiled;
    let settings = profile.move_clients()?;
    let cluster = &check.live.cluster;
    let pod = cluster
        .pods
        .iter()
        .find(|pod| pod.ordinal == operation.member.ordinal)?;
    let member = RebalanceMember { profile, cluster, pod };
    // An edit may be a pause, which only the next evaluation turns into an abort.
    let is_edited = !parts.membership.evaluation.intent.as_ref()?.is_current(parts.snapshot);
    let state = parts.membership.execution.continue_client_move();
    let now = context.clock.boot();
    if !is_edited && now >= state.disconnects.next_round {
        state.error = round(context, member, settings, state).await.err();
        if now >= state.next_message {
            state.next_message = now.plus(MESSAGE_INTERVAL);
            state.message = Some(match check.hold(BuiltInGate::Backlog) {
                Some(hold) if state.remaining == Some(0) && state.rounds_without_progress >= settings.wait_seconds => {
                    hold.message.clone()
                }
                Some(_) | None => state.describe(),
            });
        }
    }

    let progress = state
        .message
        .clone()
        .map(|sentence| Described { reason: None, sentence });
    let activity = conditions::activity(&as_shown(operation, profile), progress, &parts.snapshot.requests);
    if !is_edited {
        let due = state.disconnects.next_round;
        parts.membership.checks.due = Some(due);
    }
    parts.membership.current.set(operation.clone());
    Some(Progress::new(Stage::Postponed(operation.clone()), activity))
}

/// Counts the member's connections, and disconnects some of its clients.
async fn round(
    context: &Context,
    member: RebalanceMember<'_>,
    settings: &MoveClients,
    state: &mut ClientMove,
) -> Result<(), String> {
    state.disconnects.next_round = context.clock.boot().plus(ROUND);
    state.rounds_without_progress += 1;
    let count = context.members.connections(member).await?;
    if state.remaining.is_none_or(|before| count < before) {
        state.remaining = Some(count);
        state.rounds_without_progress = 0;
    }
    if count > 0 {
        let rate = settings.clients_per_second.unsigned_abs();
        disconnect_some(context, member, rate.into(), &mut state.disconnects).await?;
    }
    Ok(())
}

/// Ends the step once the operation has gone past it. Returns an event if the next step may lose messages, because clients
/// remain or offline sessions get messages.
pub(super) fn finish(membership: &mut MembershipState, check: &MemberCheck) -> Option<EventNote> {
    let operation = membership.current.get()?;
    if operation.is_moving_clients(check.profile.compiled.machine()) {
        return None;
    }
    let goes_on = matches!(operation.work, Work::Leave(Leave::Draining { .. }));
    let state = membership.execution.client_move.take()?;
    let has_moved_all = state.remaining == Some(0);
    if !goes_on || has_moved_all && backlog::loss(check).is_none() {
        return None;
    }
    let message = if has_moved_all {
        "no client remains, and the leave goes on".to_owned()
    } else {
        format!(
            "the operator has stopped moving clients, and the leave goes on: {}",
            state.describe()
        )
    };
    let message = backlog::with_loss(message, check);
    Some(EventNote::operation(reason::OPERATION_ADVANCED, false, message))
}
