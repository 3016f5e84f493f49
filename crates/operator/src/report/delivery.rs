//! Writes the status and events through the API request queue. A write that waits too long in the queue is kept for
//! later (R28).

use std::time::Duration;

use autoscaler_api::Status;
use autoscaler_api::conditions::reason;
use jiff::Timestamp;
use tokio::time::Instant;

use super::status::{self, ConditionChange, is_worth_writing, refresh_before};
use super::{log, note_events, unreported_changes};
use crate::act::Acted;
use crate::api_server::events::{BURST, EventNote};
use crate::api_server::queue::Priority;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::queue_entry::QueueEntry;
use crate::autoscaler::status::{ConditionStates, StoredStatus};
use crate::context::Context;
use crate::evaluate::blocked::Blocked;
use crate::own_metrics::EventOutcome;
use crate::queueing;
use crate::status_store;

/// The maximum time that events wait in the API request queue when leadership ends. Events that are not sent by then
/// are lost, because the next leader does not know them.
const LAST_EVENTS: Duration = Duration::from_secs(2);

/// Writes the unwritten status and events when leadership ends, so that the next leader can continue at once.
pub(crate) async fn flush(context: &Context, autoscaler: &mut Autoscaler) {
    if autoscaler.is_deleted() {
        return;
    }
    if is_unsent(context, autoscaler) {
        // Give this write the same queue priority as a read, because the next leader waits for it.
        let placed = context.through(context.guard.with_slot(Priority::Read, Instant::now()).await);
        Box::pin(send_last(&placed, autoscaler)).await;
    }
    autoscaler.queue_entry = QueueEntry::default();
    autoscaler.queue_entry.renew(context.clock.boot().plus(LAST_EVENTS));
    send_events(context, autoscaler).await;
}

fn is_unsent(context: &Context, autoscaler: &mut Autoscaler) -> bool {
    if autoscaler.status.is_flushed() {
        return autoscaler.status.withheld_since.is_some();
    }
    // Do not send the status if the history was marked incomplete after the status was built. Only another decision can
    // complete the history again (R16).
    let now = autoscaler.now(&context.clock);
    autoscaler.queue_entry.age().is_some()
        && status::after_membership_check(autoscaler, now).history == autoscaler.status.newest().history
}

async fn send_last(context: &Context, autoscaler: &mut Autoscaler) {
    let now = autoscaler.now(&context.clock);
    let last = status::after_membership_check(autoscaler, now);
    if is_unsent(context, autoscaler) {
        send(context, autoscaler, &last).await;
    }
}

/// Writes the status and then the events. The status comes first, because it holds the history. A write that waits too
/// long in the API request queue is postponed until the next evaluation or membership check.
pub(super) async fn deliver(context: &Context, autoscaler: &mut Autoscaler, now: Timestamp) {
    if autoscaler.status.is_due(context.clock.boot()) {
        let Some(placed) = queueing::wait(context, autoscaler, Priority::Status).await else {
            return;
        };
        if let Some(UnreportedRejection) = Box::pin(write(&placed, autoscaler)).await {
            Box::pin(report_outdated_crd(&placed, autoscaler, now)).await;
        }
    }
    send_events(context, autoscaler).await;
}

async fn send_events(context: &Context, autoscaler: &mut Autoscaler) {
    while !autoscaler.events.is_empty()
        && let Some(placed) = queueing::wait(context, autoscaler, Priority::Event).await
        && let Some((event, at)) = autoscaler.events.pop_front()
    {
        Box::pin(context.events.send(&placed.guard, &autoscaler.snapshot, event, at)).await;
    }
    autoscaler.events.shrink_to_fit();
}

/// Queues the status `next` if it is worth a write. Also queues it if the last write did not succeed: that write may
/// have been stored although its response was lost, so the stored status is unknown.
pub(super) fn keep_status(
    context: &Context,
    stored: &mut StoredStatus,
    accepted: &Status,
    next: &Status,
    now: Timestamp,
) {
    let old = refresh_before(now, context.guard.queue().longest_wait());
    if !stored.is_flushed() || is_worth_delivering(stored, accepted, next, old) {
        stored.keep(next);
    }
}

/// Returns whether `next` is worth a write. During the grace period before a bad reading is reported (R29), changes to
/// the history do not count.
fn is_worth_delivering(stored: &StoredStatus, accepted: &Status, next: &Status, old: Timestamp) -> bool {
    if stored.withheld_since.is_none() {
        return is_worth_writing(accepted, next, old);
    }
    let with_old_history = Status {
        history: accepted.history.clone(),
        idle_since: accepted.idle_since.clone(),
        ..next.clone()
    };
    is_worth_writing(accepted, &with_old_history, old)
}

/// Queues events for delivery. Drops the oldest if there are more than `BURST`.
pub(super) fn keep_events(context: &Context, autoscaler: &mut Autoscaler, events: Vec<EventNote>, now: Timestamp) {
    autoscaler.events.reserve_exact(events.len());
    autoscaler.events.extend(events.into_iter().map(|event| (event, now)));
    while autoscaler.events.len() > BURST as usize {
        autoscaler.events.pop_front();
        context.metrics.event(EventOutcome::Dropped);
    }
}

/// Signals that the API server rejected a status write because the CRD is outdated, and that the conditions do not show
/// this yet.
struct UnreportedRejection;

/// Writes the newest status or, if the CRD is outdated, the part of it that the CRD accepts.
async fn write(context: &Context, autoscaler: &mut Autoscaler) -> Option<UnreportedRejection> {
    let next = &autoscaler.status.newest();
    let Some(outdated) = autoscaler.status.outdated_crd.take() else {
        send(context, autoscaler, next).await;
        return autoscaler.status.outdated_crd.is_some().then_some(UnreportedRejection);
    };
    // The CRD may have been updated since the last attempt.
    if send(context, autoscaler, &outdated.again(next)).await {
        return None;
    }
    autoscaler.status.outdated_crd = Some(outdated);
    let accepted = ConditionStates::new(&autoscaler.status.accepted().conditions);
    let is_reported = ConditionChange::between(&accepted, &next.conditions).is_empty();
    (!is_reported).then_some(UnreportedRejection)
}

/// Writes the status, and returns whether the API server accepted it.
pub(crate) async fn send(context: &Context, autoscaler: &mut Autoscaler, next: &Status) -> bool {
    let written = status_store::send(context, &autoscaler.snapshot, &mut autoscaler.status, next).await;
    autoscaler.note_write(written)
}

/// Reports an outdated CRD: writes the last accepted status again, with conditions that explain the rejection.
async fn report_outdated_crd(context: &Context, autoscaler: &mut Autoscaler, now: Timestamp) {
    let message = autoscaler
        .status
        .outdated_crd
        .as_ref()
        .map_or_default(ToString::to_string);
    let acted = Acted::Blocked(Blocked::new(reason::OUTDATED_DEFINITION, message, now));
    let accepted = autoscaler.status.accepted();
    let explained = Status {
        conditions: status::after(
            autoscaler,
            &autoscaler.status.newest(),
            &acted,
            accepted.effective_mode,
            now,
        )
        .conditions,
        ..accepted.clone()
    };
    let changes = unreported_changes(&mut autoscaler.status, &accepted, &explained);
    log(autoscaler, &acted, &changes);
    send(context, autoscaler, &explained).await;
    // The rejected status still has to be written.
    autoscaler.status.mark_pending();
    note_events(context, autoscaler, &acted, &changes);
}
