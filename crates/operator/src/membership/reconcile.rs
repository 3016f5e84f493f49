//! Connects evaluations with the membership checks of `spec.membership`. No other module uses both.

use std::pin::{Pin, pin};

use autoscaler_api::Mode;
use autoscaler_core::membership::Stop;
use autoscaler_core::{Direction, Replicas, explain};
use futures::future::{Either, select};
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::act::Acted;
use crate::autoscaler::Autoscaler;
use crate::context::Context;
use crate::evaluate::decided::Decided;
use crate::membership::state::Explanation;
use crate::membership::state::intent::Intent;
use crate::membership::steps;
use crate::report::report_membership_check;

/// Makes an evaluation's result the goal of membership operations, and runs a check if one is due. Without
/// `spec.membership`, it only cleans up after the removal of that field. Also removes from `acted` the limits that
/// operations skip (M20).
pub(crate) async fn follow_decision(context: &Context, autoscaler: &mut Autoscaler, acted: &mut Acted) {
    let undecided = Intent::undecided(&autoscaler.snapshot, &autoscaler.spec, acted.at());
    let intent = intent_of(undecided, acted);
    let explanation = if autoscaler.has_members() {
        explanation_of(acted)
    } else {
        None
    };
    // An abort keeps the recommendation that it began with.
    if autoscaler.membership.current.is_busy()
        && !autoscaler.membership.current.is_aborting()
        && let Some(recommendation) = recommendation_of(acted)
    {
        autoscaler.membership.execution.recommendation = Some(recommendation.into());
    }
    autoscaler
        .membership
        .record_evaluation(&autoscaler.snapshot, intent, explanation);
    Box::pin(reconcile_members(context, autoscaler)).await;
    if let (Acted::Decided { decided, .. }, Some(goal)) = (acted, autoscaler.membership.goal()) {
        drop_skipped_limits(decided, goal);
    }
}

/// Replaces a hold on the way to `goal` with the decision that the operations follow. They skip cooldowns and rate
/// limits (M20), so the status must not name those.
fn drop_skipped_limits(decided: &mut Decided, goal: Replicas) {
    let decision = &decided.decision;
    let towards = |replicas| Direction::between(decision.current, replicas);
    let wanted = decision.merged().and_then(|(_, wanted)| towards(wanted));
    let is_held = decision.change().is_none() && wanted.is_some() && wanted == towards(goal);
    if is_held
        && decided.seen.mode == Mode::Active
        && let Some(free) = decided.free.take()
    {
        decided.decision = *free;
        // The limits apply again beyond the goal.
        let decision = &mut decided.decision;
        if let Some(direction) = Direction::between(decision.current, goal) {
            decision.desired = direction.nearer(goal, decision.desired);
        }
    }
}

/// Awaits a metric query, and keeps running membership checks meanwhile. Otherwise a hanging source could delay the
/// removal of a member that has left (M2, M19). If a check scaled the target, also returns the new replica count and
/// the current time. The query is boxed, because this future would otherwise reserve its size several times.
///
/// Returns `None` if leadership ends first. A check that has begun is never cancelled, because it may be writing (M15).
pub(crate) async fn poll_members_while<T>(
    context: &Context,
    autoscaler: &mut Autoscaler,
    stop: &CancellationToken,
    response: Pin<Box<impl Future<Output = T>>>,
) -> Option<(T, Option<(Replicas, Timestamp)>)> {
    steps::resume(
        context,
        &autoscaler.snapshot,
        &autoscaler.spec,
        &mut autoscaler.membership,
    );
    let before = autoscaler.memory.history.last_replicas;
    let mut response = pin!(stop.run_until_cancelled(response));
    let response = loop {
        let due = match autoscaler.membership.checks.due {
            Some(due) if autoscaler.membership.current.is_busy() => due,
            Some(_) | None => break response.await,
        };
        tokio::select! {
            biased;
            response = &mut response => break response,
            () = context.clock.sleep_until(due) => {}
        }
        if let Either::Right((response, check)) =
            select(Box::pin(run_membership_check(context, autoscaler)), &mut response).await
        {
            check.await;
            break response;
        }
    };
    let response = response?;
    if stop.is_cancelled() {
        return None;
    }
    let resized = autoscaler
        .memory
        .history
        .last_replicas
        .filter(|replicas| Some(*replicas) != before);
    Some((
        response,
        resized.map(|replicas| (replicas, autoscaler.now(&context.clock))),
    ))
}

/// Runs and reports a membership check, between two evaluations or while a query is pending.
pub(crate) async fn run_membership_check(context: &Context, autoscaler: &mut Autoscaler) {
    reconcile_members(context, autoscaler).await;
    report_membership_check(context, autoscaler).await;
}

async fn reconcile_members(context: &Context, autoscaler: &mut Autoscaler) {
    let mut parts = autoscaler.membership_parts(&context.clock);
    Box::pin(steps::reconcile_members(context, &mut parts)).await;
    let outcome = parts.outcome;
    autoscaler.apply_check_outcome(outcome);
}

/// Explains the decision that membership operations follow.
fn explanation_of(acted: &Acted) -> Option<Explanation> {
    let decided = acted.decided()?;
    let decision = decided.free.as_deref().unwrap_or(&decided.decision);
    let text = match decision.change() {
        Some(_) => explain::why(decision, decision.desired),
        // A metric or a limit that holds the count does not explain the write of an operation that has already begun.
        None if explain::blocking(decision).is_some() => return None,
        None => explain::reason(decision)?,
    };
    let cause = explain::decider(decision);
    Some(Explanation { text, cause })
}

/// Describes the metric that recommends the most members.
fn recommendation_of(acted: &Acted) -> Option<String> {
    let decided = acted.decided()?;
    let decision = decided.free.as_deref().unwrap_or(&decided.decision);
    Some(explain::metric_of(decision, decision.winner()?))
}

/// Converts the result of an evaluation to an `Intent`. Nothing else of the evaluation affects membership operations.
fn intent_of(undecided: Intent, acted: &Acted) -> Intent {
    match acted {
        Acted::Decided { decided, .. } if decided.seen.mode != Mode::Active => undecided.stopped_by(Stop::NotActive),
        Acted::Decided { decided, .. } => undecided.decided(&decided.decision, decided.free.as_deref()),
        Acted::Blocked(blocked) => undecided.blocked(blocked.reason),
    }
}
