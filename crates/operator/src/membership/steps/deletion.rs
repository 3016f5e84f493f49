//! Ends an operation that cannot finish while its autoscaler is being deleted (M13).

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{AbortCause, Ended};
use jiff::SignedDuration;

use super::execute::{end, store_end};
use super::finalizer;
use super::progress::Outcome;
use crate::api_server::events::EventNote;
use crate::context::Context;
use crate::membership::state::CurrentOperation;
use crate::membership::state::parts::MembershipParts;

/// How long the finalizer may block a deletion if the operation's profile is unknown. Otherwise the profile's
/// `totalSeconds` applies.
const DEFAULT_DELETION_DEADLINE: SignedDuration = SignedDuration::from_hours(1);

/// Aborts the operation because the target no longer exists (M13).
pub(super) async fn end_without_target(context: &Context, parts: &mut MembershipParts<'_>) -> Option<Outcome> {
    let operation = parts.membership.current.get()?.clone();
    Some(
        end(
            context,
            parts,
            &operation,
            Ended::Aborted(AbortCause::TargetGoing),
            None,
        )
        .await,
    )
}

/// Abandons the operation once `totalSeconds` have passed since the autoscaler's deletion, so that the finalizer cannot
/// block forever (M13). Returns whether that deadline has passed.
pub(super) async fn abandon_if_overdue(context: &Context, parts: &mut MembershipParts<'_>) -> bool {
    let (Some(deleted), true) = (parts.snapshot.deleted, parts.membership.current.is_busy()) else {
        return false;
    };
    let profile = parts.membership.execution.load_profile();
    let total = profile.map_or(DEFAULT_DELETION_DEADLINE, |profile| {
        profile.compiled.machine().times.total.duration()
    });
    let is_overdue = parts.began.duration_since(deleted) >= total;
    if is_overdue {
        abandon(context, parts).await;
    }
    is_overdue
}

/// Drops the operation and removes the finalizer. The warning event goes to the target, because the autoscaler is about
/// to disappear.
async fn abandon(context: &Context, parts: &mut MembershipParts<'_>) {
    let what = match &parts.membership.current {
        CurrentOperation::Nothing => return,
        CurrentOperation::Operation(operation) => explain::operation(operation),
        CurrentOperation::Unreadable { why, .. } => why.clone(),
    };
    let note = format!(
        "the MetricAutoscaler {} was deleted during an operation, which is now abandoned: {what}; check that every \
         pod is a member and every member has a pod",
        parts.snapshot.name
    );
    let is_stored = store_end(context, parts).await;
    // If the API server rejects the status write, a retry would fail too, so the deletion proceeds. Other failures are
    // retried.
    let is_refused = !parts.status.may_store(context.clock.boot());
    if !is_stored && !is_refused {
        return;
    }
    let now = parts.now(&context.clock);
    let event_note = EventNote::operation(reason::OPERATION_ABANDONED, true, note);
    if let Some(reference) = parts.membership.evaluation.reference.clone() {
        let events = &context.events;
        events
            .send_on_target(&context.guard, parts.snapshot, &reference, event_note, now)
            .await;
    }
    parts.membership.finish_operation();
    finalizer::release(context, parts).await;
}
