//! Schedules membership checks. Each one queries the members, steps the state machine, stores the next step in the
//! status, and then performs it.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::{Verdict, reason};
use autoscaler_api::{ScaleTargetRef, SpecError};
use autoscaler_evaluation::spec::CompiledSpec;

use super::member_check::CheckError;
use super::{
    deletion, execute, finalizer, gates, member_check, move_clients, permissions, rebalance, report, takeover,
};
use crate::api_server::snapshot::Snapshot;
use crate::context::Context;
use crate::membership::profiles::CheckedProfile;
use crate::membership::state::intent::Intent;
use crate::membership::state::parts::MembershipParts;
use crate::membership::state::{CurrentOperation, LastCheck, MembershipReport, MembershipState};

/// The interval between membership checks during an operation.
const OPERATION_INTERVAL: Duration = Duration::from_secs(1);

const ABANDONED: &str = "the autoscaler is being deleted, and its operation was abandoned at the deadline";

/// Schedules checks for an inherited operation that can no longer be aborted, so that it does not wait for the new
/// leader's first evaluation.
pub(crate) fn resume(
    context: &Context,
    snapshot: &Snapshot,
    spec: &Result<CompiledSpec, SpecError>,
    membership: &mut MembershipState,
) {
    let is_final = membership
        .current
        .get()
        .is_some_and(|operation| !operation.can_be_called_off());
    if membership.evaluation.intent.is_none() && is_final {
        membership
            .evaluation
            .set(snapshot, Intent::undecided(snapshot, spec, context.clock.now()));
        membership.checks.due = Some(context.clock.boot().plus(OPERATION_INTERVAL));
    }
}

/// Runs a membership check if one is due, and acts on its result. The desired replicas come from the last evaluation.
pub(crate) async fn reconcile_members(context: &Context, parts: &mut MembershipParts<'_>) {
    check_if_due(context, parts).await;
    rebalance::supervise(context, parts);
}

async fn check_if_due(context: &Context, parts: &mut MembershipParts<'_>) {
    parts.membership.checks.due = None;
    // The status already lists the last check's change of the replicas.
    if let Some(report) = &mut parts.membership.report {
        report.scaled = None;
    }
    let has_membership = parts.snapshot.spec().map(|spec| spec.membership.is_some());
    match &parts.membership.current {
        CurrentOperation::Nothing => {
            if parts.snapshot.has_finalizer || parts.membership.has_finalizer {
                finalizer::release(context, parts).await;
            }
            match has_membership {
                Some(true) => {}
                Some(false) => return parts.membership.reset(),
                // The spec is unreadable, so no check is possible. Keep the rest of the state.
                None => {
                    parts.membership.report = None;
                    return;
                }
            }
        }
        CurrentOperation::Unreadable { why, .. } => {
            let mut report = report::of_unreadable(why);
            // Keep the operation until the deletion deadline, because an operator version that can read it may become
            // the leader again.
            if deletion::abandon_if_overdue(context, parts).await {
                report = report::without_check(ABANDONED, None);
            }
            parts.membership.report = Some(Box::new(report));
            return;
        }
        CurrentOperation::Operation(_) => {}
    }
    parts.membership.clamp_timestamps(parts.began);
    let MembershipState { current, execution, .. } = parts.membership;
    execution.collect_reply(current, parts.began).await;
    let last_replicas = parts.memory.history.last_replicas;
    if parts.membership.is_check_due(last_replicas, context.clock.boot()) || rebalance::needs_check(parts) {
        let report = Box::pin(check_and_act(context, parts)).await;
        parts.membership.report = Some(Box::new(report));
        parts.membership.evaluation.is_new = false;
    }
    if parts.membership.current.is_busy() && parts.membership.checks.due.is_none() {
        parts.membership.checks.due = Some(context.clock.boot().plus(OPERATION_INTERVAL));
    }
}

/// Runs one membership check, and begins, advances or ends an operation.
async fn check_and_act(context: &Context, parts: &mut MembershipParts<'_>) -> MembershipReport {
    if deletion::abandon_if_overdue(context, parts).await {
        return report::without_check(ABANDONED, None);
    }
    let (reference, profile, intent) = match prepare(context, parts.snapshot, parts.membership).await {
        Ok(needed) => needed,
        Err(error) => return report_failed_check(parts.snapshot, parts.membership, &error),
    };
    let in_flight = profile.compiled.machine().times.in_flight;
    let MembershipState { current, execution, .. } = parts.membership;
    let must_wait = execution.wait_for_previous_leader(current, context.epoch, in_flight, parts.began);
    let checked = member_check::check_members(context, parts, &reference, profile, &intent).await;
    let check = match checked {
        Ok(mut check) => {
            let requests = &parts.snapshot.requests;
            gates::add_built_in_gates(&mut check, parts.membership, requests);
            move_clients::set_clients_state(&mut check, parts.membership, requests, &intent);
            check
        }
        // If the target is missing, end the operation only if the autoscaler is being deleted. Otherwise wait, because
        // a target that is replaced with `--cascade=orphan` is briefly missing.
        Err(CheckError::NoTarget(_))
            if parts.snapshot.is_terminating() && parts.membership.current.is_busy() && !must_wait =>
        {
            let outcome = deletion::end_without_target(context, parts).await;
            return report::without_check("the StatefulSet no longer exists", outcome);
        }
        Err(error) => return report_failed_check(parts.snapshot, parts.membership, &error),
    };
    let was_idle = !parts.membership.current.is_busy();
    let progress = match parts.membership.current.get().cloned() {
        Some(operation) if must_wait => takeover::look_ahead(context, parts, &check, &operation).await,
        Some(operation) => execute::advance(context, parts, &check, operation).await,
        None => execute::begin(context, parts, &check, &intent),
    };
    let mut healthy = report::health(&check, &progress);
    if was_idle {
        // A problem of the members is more urgent than a missing permission.
        if healthy.reason == reason::MEMBERS_AGREE
            && let Some(permission) = permissions::find_missing(context, parts, &check).await
        {
            healthy = Verdict::new(reason::FORBIDDEN, permission.to_string());
        }
        rebalance::advance(context, parts, &check, &intent).await;
    }
    let summary = LastCheck {
        at: check.at,
        replicas: check.world.target.replicas,
        is_healthy: healthy.reason == reason::MEMBERS_AGREE,
        wants_fewer: intent.may_begin() && check.world.wish.desired < check.world.target.replicas,
    };
    let membership = &mut *parts.membership;
    membership.record_check(summary, &check.world, &check.live.cluster.pods, check.now);
    // Leftover effects of a drain would have started an operation. So the examined pod counts as clean only if an
    // operation was allowed to start, and none did.
    let is_clean =
        !membership.current.is_busy() && membership.evaluation.intent.as_ref().is_some_and(Intent::may_begin);
    if is_clean && membership.pods.advance_leftover_search(check.about, &check.world) {
        execute::check_soon(context, membership);
    }
    report::of_check(membership, &parts.snapshot.requests, &check, progress, healthy)
}

/// Returns the inputs of a membership check: the target, the profile and the last evaluation's result.
async fn prepare(
    context: &Context,
    snapshot: &Snapshot,
    membership: &mut MembershipState,
) -> Result<(ScaleTargetRef, Arc<CheckedProfile>, Intent), CheckError> {
    let reference = *membership.evaluation.reference.clone().ok_or(CheckError::NoReference)?;
    let intent = membership.evaluation.intent.clone().ok_or(CheckError::NoReference)?;
    let name = snapshot.spec().and_then(|spec| spec.membership.clone());
    let Some(operation) = membership.current.get().cloned() else {
        let name = name.ok_or(CheckError::NoReference)?.profile_name;
        return Ok((reference, context.profiles.get(&name).await?, intent));
    };
    let profile = match (membership.execution.load_profile(), &name) {
        (Ok(profile), _) => profile,
        // The stored copy of the profile is missing or invalid. The current profile can stand in, because steps are
        // matched by name.
        (Err(_), Some(name)) => context.profiles.get(&name.profile_name).await?,
        (Err(error), None) => return Err(error.into()),
    };
    membership.execution.profile = Some(profile.clone());
    // The operation keeps using its original profile. If the profile has been edited and the operation has not
    // committed, the operation is aborted (M9).
    if let Some(name) = name
        && membership.evaluation.is_new
        && context
            .profiles
            .has_changed(&name.profile_name, &operation.plan.digest)
            .await
    {
        let changed = intent.and_profile_changed();
        membership.evaluation.intent = Some(changed.clone());
        return Ok((reference, profile, changed));
    }
    Ok((reference, profile, intent))
}

fn report_failed_check(snapshot: &Snapshot, membership: &mut MembershipState, error: &CheckError) -> MembershipReport {
    // Another check is due at once.
    membership.checks.last = None;
    report::of_failure(membership, &snapshot.requests, error)
}
