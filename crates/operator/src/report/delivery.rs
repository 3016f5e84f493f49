//! Status and events on their way to the API server: each in its turn, or kept until there is time for it (R28).

use std::time::Duration;

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::reason;
use jiff::Timestamp;
use tokio::time::Instant;

use super::status::{self, ConditionChange, is_worth_writing};
use super::{log, news, note_events};
use crate::act::Acted;
use crate::api_server::events::{BURST, EventNote};
use crate::api_server::queue::Priority;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::queue_entry::QueueEntry;
use crate::autoscaler::status::StoredStatus;
use crate::context::Context;
use crate::evaluate::observe::Blocked;
use crate::own_metrics::EventOutcome;
use crate::queueing;
use crate::status_store;

/// How long events may still wait for a place when the term ends: the next leader would not send them.
const LAST_EVENTS: Duration = Duration::from_secs(2);

/// At the end of a term: stores what was withheld or has waited, so that the next leader can go on at once.
pub(crate) async fn flush(context: &Context, autoscaler: &mut Autoscaler) {
    if autoscaler.is_deleted() {
        return;
    }
    if is_unsent(context, autoscaler) {
        // As urgent as a read: the next leader waits for it.
        let placed = context.through(context.guard.with_place(Priority::Read, Instant::now()).await);
        Box::pin(send_last(&placed, autoscaler)).await;
    }
    autoscaler.ticket = QueueEntry::default();
    autoscaler.ticket.renew(context.clock.boot().plus(LAST_EVENTS));
    send_events(context, autoscaler).await;
}

fn is_unsent(context: &Context, autoscaler: &mut Autoscaler) -> bool {
    if autoscaler.status.is_flushed() {
        return autoscaler.status.withheld_since.is_some();
    }
    // A memory that was found incomplete since then is whole only after another decision (R16).
    let now = autoscaler.now(&context.clock);
    autoscaler.ticket.age().is_some()
        && status::after_look(autoscaler, now).history == autoscaler.status.newest().history
}

async fn send_last(context: &Context, autoscaler: &mut Autoscaler) {
    let now = autoscaler.now(&context.clock);
    let last = status::after_look(autoscaler, now);
    if is_unsent(context, autoscaler) {
        send(context, autoscaler, &last).await;
    }
}

/// First what is to be remembered, then the events. What finds no place in time waits for the next turn.
pub(super) async fn deliver(context: &Context, autoscaler: &mut Autoscaler, now: Timestamp) {
    if autoscaler.status.is_due(context.clock.boot()) {
        let Some(placed) = queueing::wait(context, autoscaler, Priority::Status).await else {
            return;
        };
        if let Some(Unsaid) = Box::pin(write(&placed, autoscaler)).await {
            Box::pin(say_refused(&placed, autoscaler, now)).await;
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

/// Keeps it for delivery if there is news, or if the last attempt came to nothing. A status whose answer was lost may have been
/// stored, so what equals the last one that was accepted may still be news to the API server.
pub(super) fn keep_status(stored: &mut StoredStatus, next: MetricAutoscalerStatus, now: Timestamp) {
    if !stored.is_flushed() || is_news(stored, &next, now) {
        stored.keep(next);
    }
}

/// While a bad reading is withheld, so is its trace in the memory.
fn is_news(stored: &StoredStatus, next: &MetricAutoscalerStatus, now: Timestamp) -> bool {
    let accepted = &stored.accepted;
    if stored.withheld_since.is_none() {
        return is_worth_writing(accepted, next, now);
    }
    let without_it = MetricAutoscalerStatus {
        history: accepted.history.clone(),
        idle_since: accepted.idle_since.clone(),
        ..next.clone()
    };
    is_worth_writing(accepted, &without_it, now)
}

/// No more of them than may be sent at once: the oldest go.
pub(super) fn keep_events(context: &Context, autoscaler: &mut Autoscaler, events: Vec<EventNote>, now: Timestamp) {
    autoscaler.events.reserve_exact(events.len());
    autoscaler.events.extend(events.into_iter().map(|event| (event, now)));
    while autoscaler.events.len() > BURST as usize {
        autoscaler.events.pop_front();
        context.metrics.event(EventOutcome::Dropped);
    }
}

/// A status was refused for what the definition lacks, and nobody has been told yet.
struct Unsaid;

/// Writes the newest status, or what a definition that is too old takes of it.
async fn write(context: &Context, autoscaler: &mut Autoscaler) -> Option<Unsaid> {
    let next = &autoscaler.status.newest().clone();
    let Some(refused) = autoscaler.status.outdated_crd.take() else {
        send(context, autoscaler, next).await;
        return autoscaler.status.outdated_crd.is_some().then_some(Unsaid);
    };
    // The definition may have been updated meanwhile.
    if send(context, autoscaler, &refused.again(next)).await {
        return None;
    }
    autoscaler.status.outdated_crd = Some(refused);
    let said = ConditionChange::between(&autoscaler.status.accepted.conditions, &next.conditions).is_empty();
    (!said).then_some(Unsaid)
}

/// Returns whether it was accepted.
pub(crate) async fn send(context: &Context, autoscaler: &mut Autoscaler, next: &MetricAutoscalerStatus) -> bool {
    let written = status_store::send(context, &autoscaler.snapshot, &mut autoscaler.status, next).await;
    autoscaler.note_write(written)
}

/// Says that the status was refused, with what was accepted before.
async fn say_refused(context: &Context, autoscaler: &mut Autoscaler, now: Timestamp) {
    let message = autoscaler
        .status
        .outdated_crd
        .as_ref()
        .map(ToString::to_string)
        .unwrap_or_default();
    let acted = Acted::blocked(Blocked::new(reason::OUTDATED_DEFINITION, message, now));
    let accepted = MetricAutoscalerStatus {
        conditions: status::after(autoscaler, &acted, now).conditions,
        ..autoscaler.status.accepted.clone()
    };
    let changes = news(&mut autoscaler.status, &accepted);
    log(autoscaler, &acted, &changes);
    send(context, autoscaler, &accepted).await;
    // What matters is still to be stored.
    autoscaler.status.owe();
    note_events(context, autoscaler, &acted, &changes);
}
