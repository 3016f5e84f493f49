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
use super::execute::{Act, check_soon, store_and_act};
use super::member_check::MemberCheck;
use super::move_clients::as_shown;
use super::waits::Described;
use crate::api_server::snapshot::Snapshot;
use crate::context::Context;
use crate::membership::state::MembershipReport;
use crate::membership::state::parts::MembershipParts;

/// Advances a copy of the operation while the new leader waits. If the copy reaches the step that lowers the replica
/// count, performs that step. All other steps are postponed.
pub(super) async fn look_ahead(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    current: &Operation,
) -> MembershipReport {
    let mut report = waiting(parts.snapshot, &as_shown(current, &check.profile.compiled));
    report.healthy = conditions::healthy(check, Some(current));
    let ahead = parts.membership.take_lookahead();
    let before = ahead.unwrap_or_else(|| current.clone());
    let next = check.step(&before);
    let after = next.operation;
    let is_removal = after.work == Work::Leave(Leave::Patched);
    let ahead = match next.then {
        Then::Act(effect @ Effect::Lower { .. }) if is_removal => {
            report
                .events
                .extend(conditions::advanced(current, &after, parts.membership));
            store_and_act(context, parts, Act::new(check, after, effect), &mut report).await;
            return report;
        }
        Then::Look => {
            check_soon(context, parts.membership);
            after
        }
        Then::Wait(_) => after,
        Then::Act(_) | Then::End(_) => before.having_seen(&after),
    };
    parts.membership.record_lookahead(ahead);
    report
}

fn waiting(snapshot: &Snapshot, current: &Operation) -> MembershipReport {
    let why = "the operator has a new leader, and a request of the previous leader may still arrive";
    let mut report = MembershipReport::unknown(why);
    let sentence = explain::wait(current, &Wait::UnderWay);
    let wait = Described { reason: None, sentence };
    let (stable, doing) = conditions::stable_during_operation(current, Some(wait), &snapshot.requests);
    (report.stable, report.doing) = (stable, Some(doing));
    report.add(why);
    report
}
