//! The beginning of a term: what the last one has sent to members may still arrive, so nobody is sent anything, and the operation
//! stays where it is (M15). One act is not kept waiting: the patch that removes the pod of a member that has left (M2).
//!
//! It is nothing that a member is told, and it rests on nothing but a look of this very term; the API server refuses it unless the
//! target still is what was looked at. And it is urgent: VerneMQ stops when it has left, and the kubelet starts it again under
//! the same UID. Once that is Ready it serves clients alone, and its pod cannot be removed any more without cutting them off.
//!
//! A copy of that patch that the last term has sent does the same, or fails its test of the count: nothing that could raise
//! the count again begins before the wait is over. Only a person could raise it in time for such a copy. The model check has no
//! wait at all (`Action::Takeover` in `tests/model`): what is done here is a part of what it tries.

use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Effect, Leave, Operation, Then, Wait, Work};
use jiff::Timestamp;

use super::conditions;
use super::execute::{Act, look_soon, store_and_act};
use super::member_check::MemberCheck;
use super::waits::Described;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::membership::{CurrentOperation, MembershipReport, MembershipState};
use crate::autoscaler::membership_parts::MembershipParts;
use crate::context::Context;
use crate::profiles::CheckedProfile;

/// Whether what another term has sent may still be on its way. This term's own acts do not end the wait.
pub(super) fn must_wait(
    context: &Context,
    membership: &mut MembershipState,
    profile: &CheckedProfile,
    now: Timestamp,
) -> bool {
    let others = membership
        .operation()
        .filter(|operation| operation.epoch < context.epoch);
    if let Some(sent) = others.and_then(|operation| operation.sent) {
        let in_flight = profile.compiled.machine().times.in_flight.duration();
        membership.takeover.arrives = sent.saturating_add(in_flight).ok();
    }
    let must_wait = membership.takeover.arrives.is_some_and(|arrives| now < arrives);
    if !must_wait && let Some(ahead) = std::mem::take(&mut membership.takeover).ahead {
        membership.current = CurrentOperation::Operation(Box::new(ahead));
    }
    must_wait
}

/// Looks where the operation would be by now, and lowers the replicas if it would; everything else waits.
pub(super) async fn look_ahead(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    look: &MemberCheck,
    current: &Operation,
) -> MembershipReport {
    let mut report = waiting(parts.snapshot, current);
    report.healthy = conditions::healthy(look, Some(current));
    let ahead = parts.membership.takeover.ahead.take();
    let before = ahead.unwrap_or_else(|| current.clone());
    let next = look.step(&before);
    let after = next.operation;
    let is_removal = after.work == Work::Leave(Leave::Patched);
    let ahead = match next.then {
        Then::Act(effect @ Effect::Lower { .. }) if is_removal => {
            report.events.extend(conditions::advanced(current, &after));
            store_and_act(context, parts, Act::new(look, after, effect), &mut report).await;
            return report;
        }
        Then::Look => {
            look_soon(context, parts.membership);
            after
        }
        Then::Wait(_) => after,
        Then::Act(_) | Then::End(_) => before.having_seen(&after),
    };
    parts.membership.takeover.ahead = Some(ahead);
    report
}

fn waiting(snapshot: &Snapshot, current: &Operation) -> MembershipReport {
    let why = "another replica of the operator led until now: what it sent may still arrive";
    let mut report = MembershipReport::unknown(why);
    let sentence = explain::wait(current, &Wait::UnderWay);
    let wait = Described { reason: None, sentence };
    let (stable, doing) = conditions::under_way(current, Some(wait), &snapshot.requests);
    (report.stable, report.doing) = (stable, Some(doing));
    report.add(why);
    report
}
