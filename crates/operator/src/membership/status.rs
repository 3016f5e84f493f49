//! Reports the members in the status, and corrects the messages about a decision where the members, and not that
//! decision, determine what happens.

use autoscaler_api::conditions::{ConditionType, reason};
use autoscaler_api::status::Summary;
use autoscaler_api::{Mode, Status};
use autoscaler_core::membership::{Operation, Work};
use autoscaler_core::{Reading, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use crate::autoscaler::Autoscaler;
use crate::evaluate::decided::Decided;
use crate::membership::state::MembershipState;
use crate::report::status::LIMITED_BY_METRIC;

const CONDITIONS: [ConditionType; 2] = [ConditionType::MembershipHealthy, ConditionType::MembershipStable];

/// The summary that replaces a hold during a leave. The description of the leave follows it.
const LEAVING: &str = "a member is leaving";

/// Sets the fields and the conditions of membership. Removes its two conditions if there is no report.
pub(crate) fn set_membership(status: &mut Status, autoscaler: &Autoscaler, now: Timestamp) {
    let Autoscaler {
        membership, snapshot, ..
    } = autoscaler;
    let report = membership.report.as_ref();
    for (condition, verdict) in [
        (ConditionType::MembershipHealthy, report.map(|it| it.healthy.clone())),
        (ConditionType::MembershipStable, report.map(|it| it.stable.clone())),
        (ConditionType::AbleToRebalance, autoscaler.rebalance.verdict()),
    ] {
        condition.set(&mut status.conditions, verdict, snapshot.generation, now);
    }
    status.operation = membership.operation_status();
    status.membership = membership.past.status();
    status.rebalance = membership.rebalances.as_deref().cloned();
}

/// Describes the operation or the rebalance in progress or, without one, why a desired change has not begun.
pub(crate) fn describe_members(status: &Status, is_blocked: bool) -> Option<&str> {
    if let Some(doing) = status.operation.as_ref().and_then(|operation| operation.doing.as_ref()) {
        return Some(doing);
    }
    if let Some(found) = status
        .conditions
        .iter()
        .find(|found| found.reason == reason::REBALANCING)
    {
        return Some(&found.message);
    }
    let condition = |of: ConditionType| of.find(&status.conditions);
    if condition(ConditionType::ScalingActive)?.status != "True"
        || is_blocked
        || status.desired_replicas == status.current_replicas
    {
        return None;
    }
    let is_held = |found: &&Condition| ![reason::MEMBERS_AGREE, reason::STABLE].contains(&found.reason.as_str());
    Some(&CONDITIONS.into_iter().filter_map(condition).find(is_held)?.message)
}

/// Rewrites the summary and the messages of the conditions. No condition changes its status.
pub(crate) fn correct_for_members(
    conditions: &mut [Condition],
    summary: &mut Summary,
    membership: &MembershipState,
    decided: &Decided,
) {
    let Decided { decision, seen, .. } = decided;
    if let Some(cause) = obstacle(membership) {
        // A dry run exists to show its decision.
        if seen.mode == Mode::Active {
            *summary = Summary::from_obstacle(cause);
        }
        for condition in conditions {
            let is_ready = condition.type_ == ConditionType::Ready.as_str();
            let fact = match condition.reason.as_str() {
                reason::VALID_METRIC_FOUND | reason::DRY_RUN if is_ready => "the metrics can be read".to_owned(),
                reason::READY_FOR_NEW_SCALE => "no stabilization window holds the replicas".to_owned(),
                reason::DESIRED_WITHIN_RANGE => format!("the desired replica count is {}", decision.desired),
                _ => continue,
            };
            condition.message = format!("{fact}, but joins or leaves are blocked; see the MembershipHealthy condition");
        }
    } else if leave_explains_missing_data(membership, decided)
        && let Some(limited) = conditions
            .iter_mut()
            .find(|it| LIMITED_BY_METRIC.contains(&it.reason.as_str()))
    {
        reason::AWAITING_SAMPLES.clone_into(&mut limited.reason);
        "samples are missing while a member leaves, which does not delay the leave".clone_into(&mut limited.message);
        LEAVING.clone_into(&mut summary.outcome);
    } else if leave_contradicts_decision(membership, decided) {
        let blocking = decision.metrics().find(|step| step.blocks_since().is_some());
        summary.outcome = if let Some(step) = blocking {
            format!(
                "{LEAVING}: metric {}: {}",
                step.metric,
                explain::reading_in(decision, step)
            )
        } else if let Some(reason) = explain::reason(decision) {
            format!("{LEAVING}: {reason}")
        } else {
            LEAVING.to_owned()
        };
    }
}

/// Returns whether a leave goes on although the decision holds or raises the replica count. A leave that has begun
/// ignores windows and missing data, and after its commit also the metrics (M5).
fn leave_contradicts_decision(membership: &MembershipState, Decided { decision, seen, .. }: &Decided) -> bool {
    let is_leave = membership
        .current
        .get()
        .is_some_and(|it| matches!(it.work, Work::Leave(_)));
    if !is_leave || membership.current.is_aborting() || seen.mode != Mode::Active {
        return false;
    }
    let is_about_to_lower = membership
        .current
        .replicas_after_leave()
        .is_some_and(|it| it < decision.current);
    decision.desired > decision.current
        || decision.metrics().any(|step| step.blocks_since().is_some())
        || is_about_to_lower && decision.change().is_none()
}

/// Returns why no operation can begin or continue, if a permission, the profile or a credential is missing or wrong.
fn obstacle(membership: &MembershipState) -> Option<&str> {
    const REASONS: [&str; 4] = [
        reason::FORBIDDEN,
        reason::PROFILE_NOT_FOUND,
        reason::PROFILE_NOT_ACCEPTED,
        reason::CREDENTIAL_MISSING,
    ];
    let healthy = &membership.report.as_ref()?.healthy;
    REASONS.contains(&healthy.reason).then_some(&healthy.message)
}

/// Returns whether a leave can explain incomplete metrics. The leaving pod may turn unready during the drain, and may
/// stop after the commit while it is still Ready. If the data is incomplete when the leave ends, the warning follows.
fn leave_explains_missing_data(membership: &MembershipState, decided: &Decided) -> bool {
    let Some(remaining) = membership.current.replicas_after_leave() else {
        return false;
    };
    let is_committed = !membership.current.get().is_some_and(Operation::can_abort);
    // If the one unready pod is another member, `MembershipHealthy` reports that.
    (is_committed || decided.seen.target.ready == Some(remaining))
        && !decided
            .decision
            .metrics()
            .any(|step| matches!(step.reading, Reading::Failed(_)))
}
