//! The driver: when to look, and what follows from a look. The order is the point: look, step, store, act.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::{ScaleTargetRef, SpecError};
use autoscaler_core::membership::{Event, Leave, Work, step};
use jiff::Timestamp;
use tokio_util::task::AbortOnDropHandle;

use super::member_check::{MemberCheck, Obstacle};
use super::{conditions, deletion, execute, finalizer, member_check, takeover};
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::membership::intent::Intent;
use crate::autoscaler::membership::leftovers::Leftovers;
use crate::autoscaler::membership::{CurrentOperation, LastCheck, MembershipReport, MembershipState};
use crate::autoscaler::membership_parts::MembershipParts;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::spec::CompiledSpec;
use crate::context::Context;
use crate::profiles::CheckedProfile;

/// Between two looks while an operation is under way.
const PACE: Duration = Duration::from_secs(1);
/// Between two looks at rest (M14b).
const SELDOM: Duration = Duration::from_mins(5);

/// After an evaluation: what it asks for is the wish.
pub(crate) fn follow(snapshot: &Snapshot, membership: &mut MembershipState, intent: Intent) {
    if intent.is_stopped() && !membership.is_busy() {
        // Whoever acts again has clocks that start anew (R14): no goal of before passes them by (M20).
        membership.past.goal = None;
    }
    wish_for(snapshot, membership, intent);
    membership.is_new = true;
    let (past, requests) = (&mut membership.past, &snapshot.requests);
    past.let_retry(snapshot.generation, requests.retry.as_deref());
    past.let_forget(&requests.forget);
}

/// While the first evaluation of a term waits: whoever the last term has made to leave for good is looked after without it.
pub(crate) fn resume(
    context: &Context,
    snapshot: &Snapshot,
    spec: &Result<CompiledSpec, SpecError>,
    membership: &mut MembershipState,
) {
    let is_final = membership
        .operation()
        .is_some_and(|operation| !operation.can_be_called_off());
    if membership.intent.is_none() && is_final {
        wish_for(snapshot, membership, Intent::undecided(snapshot, spec));
        membership.due = Some(context.clock.boot().plus(PACE));
    }
}

fn wish_for(snapshot: &Snapshot, membership: &mut MembershipState, intent: Intent) {
    membership.intent = Some(intent);
    if let Some(reference) = &snapshot.reference {
        membership.reference = Some(reference.clone());
    }
}

/// A look, if one is due. The wish is that of the last evaluation.
pub(crate) async fn reconcile_members(context: &Context, parts: &mut MembershipParts<'_>) {
    let membership = &mut *parts.membership;
    membership.due = None;
    if let Some(report) = &mut membership.report {
        report.line = None;
    }
    let is_wanted = parts.snapshot.spec().map(|spec| spec.membership.is_some());
    match &membership.current {
        CurrentOperation::Nothing => {
            if parts.snapshot.has_finalizer || parts.membership.has_finalizer {
                finalizer::release(context, parts).await;
            }
            match is_wanted {
                Some(true) => {}
                Some(false) => return parts.membership.forget(),
                // Nothing can be looked at, and what is remembered is kept.
                None => return parts.membership.report = None,
            }
        }
        CurrentOperation::Unreadable { why, .. } => {
            membership.report = Some(conditions::unreadable(why));
            // Whoever can read it may be about to lead again.
            if let Some(report) = deletion::overdue(context, parts).await {
                parts.membership.report = Some(report);
            }
            return;
        }
        CurrentOperation::Operation(_) => {}
    }
    let now = parts.began;
    parts.membership.no_later_than(now);
    take_reply(parts.membership, now).await;
    if is_due(context, parts.memory, parts.membership) {
        let report = turn(context, parts).await;
        let membership = &mut *parts.membership;
        membership.is_new = false;
        membership.report = Some(report);
    }
    if parts.membership.is_busy() && parts.membership.due.is_none() {
        parts.membership.due = Some(context.clock.boot().plus(PACE));
    }
}

/// The answer to an act, if it has come: it is kept, and only looks say what came of the act.
async fn take_reply(membership: &mut MembershipState, now: Timestamp) {
    if !membership.flight.as_ref().is_some_and(AbortOnDropHandle::is_finished) {
        return;
    }
    let Some(flight) = membership.flight.take() else { return };
    let (Ok(acted), CurrentOperation::Operation(operation), Some(profile)) =
        (flight.await, &membership.current, &membership.profile)
    else {
        return;
    };
    let kept = step(operation, &Event::Replied(acted.reply), profile.compiled.machine(), now).operation;
    // A successful undo must not hide the error that caused the abort.
    if acted.error.is_some() || !matches!(kept.work, Work::Leave(Leave::Aborting { .. })) {
        membership.act_error = acted.error;
    }
    membership.current = CurrentOperation::Operation(Box::new(kept));
}

/// At rest nobody is asked but every five minutes, when something is to be done, and while something is wrong.
fn is_due(context: &Context, memory: &Memory, membership: &MembershipState) -> bool {
    let (Some(looked), CurrentOperation::Nothing) = (&membership.looked, &membership.current) else {
        return true;
    };
    let size = memory.history.last_replicas;
    let wants = membership.intent.as_ref().filter(|intent| intent.may_begin());
    let wanted = wants.map(|intent| intent.desired(looked.replicas, membership.past.goal));
    !looked.is_well
        || wants.is_some() && membership.leftovers != Leftovers::None
        || context.clock.boot().since(looked.at) >= SELDOM
        || size.is_some_and(|size| size != looked.replicas)
        || wanted.is_some_and(|wanted| wanted != looked.replicas) && membership.satisfied != membership.intent
}

/// One look, and what follows from it.
async fn turn(context: &Context, parts: &mut MembershipParts<'_>) -> MembershipReport {
    if let Some(report) = deletion::overdue(context, parts).await {
        return report;
    }
    let (reference, profile, intent) = match prepare(context, parts.snapshot, parts.membership).await {
        Ok(needed) => needed,
        Err(obstacle) => return hindered(parts.snapshot, parts.membership, &obstacle),
    };
    let must_wait = takeover::must_wait(context, parts.membership, &profile, parts.began);
    let looked = member_check::check_members(context, parts, &reference, profile, &intent).await;
    let look = match looked {
        Ok(look) => look,
        // While the autoscaler stays, a missing target is waited for: one that is replaced (`--cascade=orphan`) is missing for a moment.
        Err(Obstacle::NoTarget(_)) if parts.snapshot.terminating && parts.membership.is_busy() && !must_wait => {
            return deletion::end_without_target(context, parts).await;
        }
        Err(obstacle) => return hindered(parts.snapshot, parts.membership, &obstacle),
    };
    let mut report = match parts.membership.operation().cloned() {
        Some(operation) if must_wait => takeover::look_ahead(context, parts, &look, &operation).await,
        Some(operation) => execute::advance(context, parts, &look, operation).await,
        None => execute::begin(context, parts, &look, &intent),
    };
    if let Some(rejection) = &look.rejection {
        report.name_rejection(rejection);
    }
    note(context, parts.membership, &look, &report);
    report
}

/// What a look needs: whose members, by which profile, and what is wished for.
async fn prepare(
    context: &Context,
    snapshot: &Snapshot,
    membership: &mut MembershipState,
) -> Result<(ScaleTargetRef, Arc<CheckedProfile>, Intent), Obstacle> {
    let reference = membership.reference.clone().ok_or(Obstacle::NoReference)?;
    let intent = membership.intent.clone().ok_or(Obstacle::NoReference)?;
    let name = snapshot.spec().and_then(|spec| spec.membership.clone());
    let Some(operation) = membership.operation().cloned() else {
        let name = name.ok_or(Obstacle::NoReference)?.profile_name;
        return Ok((reference, context.profiles.get(&name).await?, intent));
    };
    let profile = match (membership.own_profile(), &name) {
        (Ok(profile), _) => profile,
        // Whoever took the text away took nothing but the text: steps are known by their names.
        (Err(_), Some(name)) => context.profiles.get(&name.profile_name).await?,
        (Err(error), None) => return Err(error.into()),
    };
    membership.profile = Some(profile.clone());
    // The operation goes on by the profile that it began with; that there is another one now takes it back where that is
    // still possible (M9).
    if let Some(name) = name.filter(|_| membership.is_new)
        && context
            .profiles
            .has_changed(&name.profile_name, &operation.plan.digest)
            .await
    {
        let changed = intent.and_profile_changed();
        membership.intent = Some(changed.clone());
        return Ok((reference, profile, changed));
    }
    Ok((reference, profile, intent))
}

/// Nothing could be seen: what is under way stays as it is.
fn hindered(snapshot: &Snapshot, membership: &mut MembershipState, obstacle: &Obstacle) -> MembershipReport {
    membership.looked = None;
    let mut report = obstacle.report();
    if let Some(operation) = membership.operation() {
        let (stable, doing) = super::conditions::under_way(operation, None, &snapshot.requests);
        report.stable = stable;
        report.add(obstacle);
        report.doing = Some(format!("{doing}; {obstacle}"));
    }
    report
}

fn note(context: &Context, membership: &mut MembershipState, look: &MemberCheck, report: &MembershipReport) {
    if !membership.is_busy() && look.world.is_whole() && look.world.is_agreed().is_yes() {
        membership.past.agreed = Some(look.world.target.replicas);
    }
    let leaving = membership.leaving().map(|member| member.ordinal);
    membership
        .newcomers
        .record(&look.live.cluster.pods, &look.world, leaving, look.now);
    membership.looked = Some(LastCheck {
        at: look.at,
        replicas: look.world.target.replicas,
        is_well: report.healthy.0 == autoscaler_api::conditions::Status::True,
    });
    let was_adoptable = membership.intent.as_ref().is_some_and(Intent::may_begin);
    if was_adoptable && !membership.is_busy() {
        let target = &look.world.target;
        membership.leftovers = membership.leftovers.without(look.about, target, membership.settled);
        if membership.leftovers == Leftovers::None {
            membership.settled = membership.settled.after(&look.world);
        } else {
            execute::look_soon(context, membership);
        }
    }
}
