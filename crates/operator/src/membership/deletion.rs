//! How an operation ends that cannot go on, when its autoscaler is being deleted (M13).

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{AbortCause, Ended};
use jiff::SignedDuration;

use super::execute::{end, store_end};
use super::finalizer;
use crate::api_server::events::EventNote;
use crate::autoscaler::membership::{CurrentOperation, MembershipReport};
use crate::autoscaler::membership_parts::MembershipParts;
use crate::context::Context;

/// How long a deleted autoscaler is held where its profile is not known.
const LONGEST_HELD: SignedDuration = SignedDuration::from_hours(1);

/// The target is gone, and so is whatever was to be done about its members (M13).
pub(super) async fn end_without_target(context: &Context, parts: &mut MembershipParts<'_>) -> MembershipReport {
    let mut report = MembershipReport::unknown("the StatefulSet does not exist any more");
    if let Some(operation) = parts.membership.operation().cloned() {
        let gone = Ended::Aborted(AbortCause::TargetGoing);
        end(context, parts, &operation, gone, &mut report).await;
    }
    report
}

/// An autoscaler that is being deleted is not held for ever: at a deadline it is let go whatever became of its operation
/// (M13).
pub(super) async fn overdue(context: &Context, parts: &mut MembershipParts<'_>) -> Option<MembershipReport> {
    let deleted = parts.snapshot.deleted.filter(|_| parts.membership.is_busy())?;
    let profile = parts.membership.own_profile();
    let total = profile.map_or(LONGEST_HELD, |profile| {
        profile.compiled.machine().times.total.duration()
    });
    let ends = deleted.saturating_add(total).ok()?;
    if parts.began < ends {
        return None;
    }
    abandon(context, parts).await;
    Some(MembershipReport::unknown(
        "the autoscaler is deleted, and its operation was given up at the deadline",
    ))
}

/// Gives an operation up, with an event on the target: the autoscaler will not be there to be asked.
async fn abandon(context: &Context, parts: &mut MembershipParts<'_>) {
    let what = match &parts.membership.current {
        CurrentOperation::Nothing => return,
        CurrentOperation::Operation(operation) => explain::operation(operation),
        CurrentOperation::Unreadable { why, .. } => why.clone(),
    };
    let note = format!(
        "the MetricAutoscaler {} was deleted while an operation was under way, which is given up: {what}; look whether every \
         pod is a member and every member has a pod",
        parts.snapshot.name
    );
    let is_stored = store_end(context, parts).await;
    // What is refused would be refused for ever, and the autoscaler is let go all the same; everything else is tried again.
    let is_refused = !parts.status.may_store(context.clock.boot());
    if !is_stored && !is_refused {
        return;
    }
    let now = parts.now(&context.clock);
    let event_note = EventNote::operation(reason::OPERATION_ABANDONED, true, note);
    if let Some(reference) = parts.membership.reference.clone() {
        let events = &context.events;
        events
            .send_on_target(&context.guard, parts.snapshot, &reference, event_note, now)
            .await;
    }
    parts.membership.rest();
    finalizer::release(context, parts).await;
}
