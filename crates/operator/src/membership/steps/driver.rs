//! Schedules membership checks. Each one queries the members, steps the state machine, stores the next step in the
//! status, and then performs it.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::ConditionStatus;
use autoscaler_api::{ScaleTargetRef, SpecError};
use autoscaler_evaluation::spec::CompiledSpec;

use super::member_check::CheckError;
use super::{
    conditions, deletion, execute, finalizer, member_check, move_clients, permissions, pod_warnings, rebalance,
    takeover,
};
use crate::api_server::snapshot::Snapshot;
use crate::context::Context;
use crate::membership::profiles::CheckedProfile;
use crate::membership::state::intent::Intent;
use crate::membership::state::parts::MembershipParts;
use crate::membership::state::{CurrentOperation, LastCheck, MembershipReport, MembershipState};

/// The interval between membership checks during an operation.
const OPERATION_INTERVAL: Duration = Duration::from_secs(1);

/// Schedules checks for an inherited operation that can no longer be aborted, so that it does not wait for the new
/// leader's first evaluation.
pub(crate) fn resume(
    context: &Context,
    snapshot: &Snapshot,
    spec: &Result<CompiledSpec, SpecError>,
    membership: &mut MembershipState,
) {
    let is_final = membership
        .operation()
        .is_some_and(|operation| !operation.can_be_called_off());
    if membership.intent().is_none() && is_final {
        membership.set_intent_and_target(snapshot, Intent::undecided(snapshot, spec, context.clock.now()));
        membership.schedule_check(context.clock.boot().plus(OPERATION_INTERVAL));
    }
}

/// Runs a membership check if one is due, and acts on its result. The desired replicas come from the last evaluation.
pub(crate) async fn reconcile_members(context: &Context, parts: &mut MembershipParts<'_>) {
    check_if_due(context, parts).await;
    rebalance::supervise(context, parts);
}

async fn check_if_due(context: &Context, parts: &mut MembershipParts<'_>) {
    parts.membership.begin_turn();
    let has_membership = parts.snapshot.spec().map(|spec| spec.membership.is_some());
    match parts.membership.current() {
        CurrentOperation::Nothing => {
            if parts.snapshot.has_finalizer || parts.membership.has_finalizer() {
                finalizer::release(context, parts).await;
            }
            match has_membership {
                Some(true) => {}
                Some(false) => return parts.membership.reset(),
                // The spec is unreadable, so no check is possible. Keep the rest of the state.
                None => return parts.membership.set_report(None),
            }
        }
        CurrentOperation::Unreadable { why, .. } => {
            let report = conditions::unreadable(why);
            parts.membership.set_report(Some(report));
            // Keep the operation until the deletion deadline, because an operator version that can read it may become
            // the leader again.
            if let Some(report) = deletion::overdue(context, parts).await {
                parts.membership.set_report(Some(report));
            }
            return;
        }
        CurrentOperation::Operation(_) => {}
    }
    parts.membership.clamp_timestamps(parts.began);
    parts.membership.collect_reply(parts.began).await;
    let last_replicas = parts.memory.history.last_replicas;
    if parts.membership.is_check_due(last_replicas, context.clock.boot()) || rebalance::needs_check(parts) {
        let report = check_and_act(context, parts).await;
        parts.membership.finish_check(report);
    }
    if parts.membership.is_busy() && parts.membership.due().is_none() {
        parts
            .membership
            .schedule_check(context.clock.boot().plus(OPERATION_INTERVAL));
    }
}

/// Runs one membership check, and begins, advances or ends an operation.
async fn check_and_act(context: &Context, parts: &mut MembershipParts<'_>) -> MembershipReport {
    if let Some(report) = deletion::overdue(context, parts).await {
        return report;
    }
    let (reference, profile, intent) = match prepare(context, parts.snapshot, parts.membership).await {
        Ok(needed) => needed,
        Err(error) => return report_failed_check(parts.snapshot, parts.membership, &error),
    };
    let in_flight = profile.compiled.machine().times.in_flight;
    let must_wait = parts
        .membership
        .wait_for_previous_leader(context.epoch, in_flight, parts.began);
    let checked = member_check::check_members(context, parts, &reference, profile, &intent).await;
    let check = match checked {
        Ok(check) => check,
        // If the target is missing, end the operation only if the autoscaler is being deleted. Otherwise wait, because
        // a target that is replaced with `--cascade=orphan` is briefly missing.
        Err(CheckError::NoTarget(_)) if parts.snapshot.terminating && parts.membership.is_busy() && !must_wait => {
            return deletion::end_without_target(context, parts).await;
        }
        Err(error) => return report_failed_check(parts.snapshot, parts.membership, &error),
    };
    let was_idle = !parts.membership.is_busy();
    let mut report = match parts.membership.operation().cloned() {
        Some(operation) if must_wait => takeover::look_ahead(context, parts, &check, &operation).await,
        Some(operation) => execute::advance(context, parts, &check, operation).await,
        None => execute::begin(context, parts, &check, &intent),
    };
    if let Some(rejection) = &check.rejection {
        report.name_rejection(rejection, &check.trouble);
    }
    if was_idle {
        permissions::verify(context, parts, &check, &mut report).await;
        rebalance::advance(context, parts, &check, &intent).await;
    }
    let probe = check.unsafe_probe().map(|probe| probe.warning);
    for warning in probe.into_iter().chain(check.leaving_hook()) {
        pod_warnings::report(warning, &mut report, parts.membership.report());
    }
    let summary = LastCheck {
        at: check.at,
        replicas: check.world.target.replicas,
        is_healthy: report.healthy.0 == ConditionStatus::True,
    };
    let membership = &mut *parts.membership;
    membership.record_check(summary, &check.world, &check.live.cluster.pods, check.now);
    if membership.advance_leftover_search(check.about, &check.world) {
        execute::check_soon(context, membership);
    }
    report
}

/// Returns the inputs of a membership check: the target, the profile and the last evaluation's result.
async fn prepare(
    context: &Context,
    snapshot: &Snapshot,
    membership: &mut MembershipState,
) -> Result<(ScaleTargetRef, Arc<CheckedProfile>, Intent), CheckError> {
    let reference = membership.target().cloned().ok_or(CheckError::NoReference)?;
    let intent = membership.intent().cloned().ok_or(CheckError::NoReference)?;
    let name = snapshot.spec().and_then(|spec| spec.membership.clone());
    let Some(operation) = membership.operation().cloned() else {
        let name = name.ok_or(CheckError::NoReference)?.profile_name;
        return Ok((reference, context.profiles.get(&name).await?, intent));
    };
    let profile = match (membership.load_profile(), &name) {
        (Ok(profile), _) => profile,
        // The stored copy of the profile is missing or invalid. The current profile can stand in, because steps are
        // matched by name.
        (Err(_), Some(name)) => context.profiles.get(&name.profile_name).await?,
        (Err(error), None) => return Err(error.into()),
    };
    membership.set_profile(profile.clone());
    // The operation keeps using its original profile. If the profile has been edited and the operation has not
    // committed, the operation is aborted (M9).
    if let Some(name) = name
        && membership.is_intent_new()
        && context
            .profiles
            .has_changed(&name.profile_name, &operation.plan.digest)
            .await
    {
        let changed = intent.and_profile_changed();
        membership.replace_intent(changed.clone());
        return Ok((reference, profile, changed));
    }
    Ok((reference, profile, intent))
}

/// Reports a check that could not run. An operation in progress stays unchanged.
fn report_failed_check(snapshot: &Snapshot, membership: &mut MembershipState, error: &CheckError) -> MembershipReport {
    membership.record_failed_check();
    let mut report = error.report();
    if let Some(mut operation) = membership.operation().cloned() {
        if let Ok(profile) = membership.load_profile() {
            operation = move_clients::as_shown(&operation, &profile.compiled);
        }
        let (stable, doing) = conditions::stable_during_operation(&operation, None, &snapshot.requests);
        report.stable = stable;
        if membership.is_stalled()
            && let Some(last) = membership.report()
        {
            // The check shows no progress, so the stall and its alert go on.
            report.stable.1 = last.stable.1;
        }
        report.doing = Some(doing);
        report.add(error);
    }
    report
}
