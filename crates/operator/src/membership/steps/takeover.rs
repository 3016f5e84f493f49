//! Handles an operation that a new leader inherits. The previous leader's request may still arrive, so the new leader
//! sends nothing to members and does not advance the operation until `inFlightSeconds` have passed (M15).
//!
//! The only exception is the scale write that removes the pod of a member that has left (M2). It is safe, because it is
//! not a request to a member, relies only on the new leader's own check, and fails if the target has changed since. It
//! is also urgent. VerneMQ exits after leaving, and the kubelet restarts it in the same pod. Once that pod is Ready, it
//! serves clients alone, and removing it would disconnect them.
//!
//! If the previous leader sent the same patch, that patch either has the same effect or fails its precondition on the
//! replica count. No join begins during the wait, so only a user could raise the count again before that patch arrives.
//! The model check covers this behavior, because its new leader does not wait at all (`Action::Takeover` in
//! `tests/model`).

use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Effect, Leave, Operation, Then, Wait, Work};

use super::conditions;
use super::execute::{check_soon, store_and_act};
use super::member_check::MemberCheck;
use super::move_clients::as_shown;
use super::progress::{Progress, Stage};
use super::send::Act;
use super::waits::Described;
use crate::context::Context;
use crate::membership::state::parts::MembershipParts;

/// Advances a copy of the operation while the new leader waits. If the copy reaches the step that lowers the replica
/// count, performs that step. All other steps are postponed.
pub(super) async fn look_ahead(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    current: &Operation,
) -> Progress {
    let shown = as_shown(current, &check.profile.compiled);
    let sentence = explain::wait(&shown, &Wait::UnderWay);
    let wait = Some(Described { reason: None, sentence });
    let activity = conditions::activity(&shown, wait, &parts.snapshot.requests)
        .and("the operator has a new leader, and a request of the previous leader may still arrive");
    let mut progress = Progress::new(Stage::Postponed(current.clone()), activity);

    let ahead = parts.membership.execution.lookahead.take();
    let before = ahead.map_or_else(|| current.clone(), |ahead| *ahead);
    let next = check.step(&before);
    let after = next.operation;
    let is_removal = after.work == Work::Leave(Leave::Patched);
    let ahead = match next.then {
        Then::Act(effect @ Effect::Lower { .. }) if is_removal => {
            progress.event = conditions::advanced(current, &after, &parts.membership.execution);
            let act = Act {
                check,
                operation: after,
                effect,
            };
            progress.outcome = Some(store_and_act(context, parts, act, &progress.activity).await);
            return progress;
        }
        Then::Look => {
            check_soon(context, parts.membership);
            after
        }
        Then::Wait(_) => after,
        Then::Act(_) | Then::End(_) => before.having_seen(&after),
    };
    parts.membership.execution.lookahead = Some(Box::new(ahead));
    progress
}
