//! Ends an operation that cannot finish while its autoscaler is being deleted (M13).

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{AbortCause, Ended};
use jiff::SignedDuration;

use super::execute::{end, store_end};
use super::finalizer;
use crate::api_server::events::EventNote;
use crate::context::Context;
use crate::membership::state::parts::MembershipParts;
use crate::membership::state::{CurrentOperation, MembershipReport};

/// How long the finalizer may block a deletion if the operation's profile is unknown. Otherwise the profile's
/// `totalSeconds` applies.
const DEFAULT_DELETION_DEADLINE: SignedDuration = SignedDuration::from_hours(1);

/// Aborts the operation because the target no longer exists (M13).
pub(super) async fn end_without_target(context: &Context, parts: &mut MembershipParts<'_>) -> MembershipReport {
    let mut report = MembershipReport::unknown("the StatefulSet no longer exists");
    if let Some(operation) = parts.membership.operation().cloned() {
        let gone = Ended::Aborted(AbortCause::TargetGoing);
        end(context, parts, &operation, gone, None, &mut report).await;
    }
    report
}

/// Abandons the operation once `totalSeconds` have passed since the autoscaler's deletion, so that the finalizer cannot
/// block forever (M13). Returns `None` before that deadline.
pub(super) async fn overdue(context: &Context, parts: &mut MembershipParts<'_>) -> Option<MembershipReport> {
    let deleted = parts.snapshot.deleted.filter(|_| parts.membership.is_busy())?;
    let profile = parts.membership.load_profile();
    let total = profile.map_or(DEFAULT_DELETION_DEADLINE, |profile| {
        profile.compiled.machine().times.total.duration()
    });
    let ends = deleted.saturating_add(total).ok()?;
    if parts.began < ends {
        return None;
    }
    abandon(context, parts).await;
    Some(MembershipReport::unknown(
        "the autoscaler is being deleted, and its operation was abandoned at the deadline",
    ))
}

/// Drops the operation and removes the finalizer. The warning event goes to the target, because the autoscaler is about
/// to disappear.
async fn abandon(context: &Context, parts: &mut MembershipParts<'_>) {
    let what = match parts.membership.current() {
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
    if let Some(reference) = parts.membership.target().cloned() {
        let events = &context.events;
        events
            .send_on_target(&context.guard, parts.snapshot, &reference, event_note, now)
            .await;
    }
    parts.membership.finish_operation();
    finalizer::release(context, parts).await;
}
