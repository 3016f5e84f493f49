//! Runs an autoscaler's next piece of work: an evaluation, or a check of its cluster's members. This is the only module
//! that connects the two.

use std::pin::pin;

use autoscaler_api::Mode;
use autoscaler_core::membership::Stop;
use autoscaler_core::{Replicas, explain};
use futures::future::{Either, select};
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::act::{Acted, Effect, act};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::membership::intent::Intent;
use crate::busy_pods::update_marks;
use crate::context::Context;
use crate::evaluate::busy_pods::add_busy_pods;
use crate::evaluate::decide::{Decided, Plan};
use crate::evaluate::empty_rates;
use crate::evaluate::histories::fetch_histories;
use crate::evaluate::latency;
use crate::evaluate::observe::{Input, Seen, observe};
use crate::evaluate::probe::probe_metrics;
use crate::evaluate::read::{explain_empty_results, read_all};
use crate::membership;
use crate::own_metrics::EvaluationOutcome;
use crate::report::{report, report_membership_check};
use crate::throttle::Permit;

/// The maximum number of attempts of one evaluation. It restarts if the target changes before the write.
const ATTEMPTS: usize = 3;

/// The kind of work that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Turn {
    /// An evaluation.
    Evaluate,
    /// A membership check between two evaluations.
    CheckMembers,
}

/// Runs an evaluation or a membership check. The worker boxes this future.
pub(crate) async fn take_turn(
    context: &Context,
    autoscaler: &mut Autoscaler,
    turn: Turn,
    stop: &CancellationToken,
) -> EvaluationOutcome {
    let for_members = autoscaler
        .has_members()
        .then(|| context.through(context.guard.for_members()));
    let context = for_members.as_deref().unwrap_or(context);
    match turn {
        Turn::Evaluate => reconcile(context, autoscaler, stop).await,
        Turn::CheckMembers => {
            Box::pin(run_membership_check(context, autoscaler)).await;
            EvaluationOutcome::Unchanged
        }
    }
}

/// Runs one evaluation, carries out its decision and reports it. If leadership ends before a write begins, the
/// evaluation is abandoned. A write that has begun is finished and reported.
async fn reconcile(context: &Context, autoscaler: &mut Autoscaler, stop: &CancellationToken) -> EvaluationOutcome {
    autoscaler.memory.confirmed = None;
    for attempt in 1..=ATTEMPTS {
        let permit = permit(context, autoscaler).await;
        autoscaler.catch_up();
        let evaluation = Box::pin(evaluate(context, autoscaler, attempt > 1, stop));
        let Some(plan) = permit.hold(evaluation, context.conflicts.completed()).await else {
            return EvaluationOutcome::Abandoned;
        };
        autoscaler
            .queue_entry
            .allow_until(context.clock.boot().plus(autoscaler.interval() / 5));
        let acted = act(context, autoscaler, plan).await;
        if matches!(acted.effect(), Effect::Superseded) && attempt < ATTEMPTS {
            continue;
        }
        if autoscaler.busy_pods.is_some() {
            Box::pin(update_marks(context, autoscaler, &acted)).await;
        }
        let undecided = Intent::undecided(&autoscaler.snapshot, &autoscaler.spec, acted.at());
        let intent = intent_of(undecided, &acted);
        let explanation = if autoscaler.has_members() {
            explanation_of(&acted)
        } else {
            None
        };
        autoscaler
            .membership
            .record_evaluation(&autoscaler.snapshot, intent, explanation);
        Box::pin(reconcile_members(context, autoscaler)).await;
        return report(context, autoscaler, acted).await;
    }
    unreachable!("the last attempt always returns")
}

/// Waits for a permit, which limits the number of concurrent evaluations. An autoscaler with `spec.membership` needs
/// none, because its membership checks must not be delayed (M2).
async fn permit(context: &Context, autoscaler: &mut Autoscaler) -> Permit {
    if autoscaler.has_members() {
        return Permit::default();
    }
    let began = context.clock.boot();
    let source = autoscaler.spec.as_ref().ok().and_then(|spec| spec.sources().next());
    let permit = context.throttle.permit(source.unwrap_or_default()).await;
    let wait = context.clock.boot().since(began);
    autoscaler.queue_entry.add_wait(wait);
    autoscaler.queue_entry.throttled += wait;
    permit
}

/// Reads the target and the metrics, and decides. Returns `None` if leadership ends first.
async fn evaluate(
    context: &Context,
    autoscaler: &mut Autoscaler,
    is_retry: bool,
    stop: &CancellationToken,
) -> Option<Plan> {
    let now = autoscaler.now(&context.clock);
    autoscaler.choose_sources(&context.sources);
    let input = Input {
        context,
        snapshot: &autoscaler.snapshot,
        spec: &autoscaler.spec,
        outdated_crd: autoscaler.status.outdated_crd.as_deref(),
        has_members: autoscaler.has_members(),
        has_operation: autoscaler.membership.is_busy(),
        is_retry,
        now,
    };
    let observed = Box::pin(observe(input, &mut autoscaler.memory, &mut autoscaler.pods));
    let observed = stop.run_until_cancelled(observed).await?;
    if stop.is_cancelled() {
        return None;
    }
    let mut seen = match observed {
        Ok(seen) => seen,
        Err(blocked) => {
            return Some(Plan::blocked(
                blocked,
                autoscaler.spec.as_ref().ok(),
                &mut autoscaler.memory,
            ));
        }
    };

    let read = read_all(context, &seen, autoscaler.memory.cap);
    let (read, resized) = poll_members_while(context, autoscaler, stop, read).await?;
    (seen.observation.readings, seen.details, seen.cap_reading) = read;
    explain_empty_results(&mut seen, &mut autoscaler.had_value);
    if let Some(conflict) = seen.conflict.take() {
        return Some(Plan::conflicting(conflict, *seen, &mut autoscaler.memory));
    }
    let mut seen = seen.resized(resized);
    fetch_histories(&seen, &mut autoscaler.forecasts);

    let found = seen.observation.replicas;
    if let Some(change) = autoscaler.memory.confirm(&seen.target.uid, found, seen.now) {
        autoscaler.record_change(change);
    }

    let outdated = latency::find_outdated(&seen, &mut autoscaler.memory);
    if !outdated.is_empty() {
        let read = Box::pin(latency::read_recent(context, &seen, outdated));
        let (findings, resized) = poll_members_while(context, autoscaler, stop, read).await?;
        latency::record_evidence(&findings, &mut autoscaler.memory);
        seen.details.findings.extend(findings);
        seen = seen.resized(resized);
    }

    let decided = decide(context, autoscaler, seen, stop).await?;
    Some(Plan::decided(decided, autoscaler.has_members(), &mut autoscaler.memory))
}

/// Decides, and decides again after each step that only some decisions need: the check of empty rates, the probes, and
/// the query for busy pods.
async fn decide(
    context: &Context,
    autoscaler: &mut Autoscaler,
    seen: Box<Seen>,
    stop: &CancellationToken,
) -> Option<Decided> {
    let mut decided = Decided::new(seen, autoscaler);
    let due = empty_rates::find_due(&decided, &mut autoscaler.checked_results);
    if !due.is_empty() {
        let check = Box::pin(empty_rates::check(context, &decided, due));
        let (checks, resized) = poll_members_while(context, autoscaler, stop, check).await?;
        let mut seen = decided.seen.resized(resized);
        empty_rates::apply(checks, &mut seen, autoscaler);
        decided = Decided::new(seen, autoscaler);
    }
    if decided.needs_probe() {
        let (probed, resized) = poll_members_while(context, autoscaler, stop, probe_metrics(context, &decided)).await?;
        let seen = decided.probed(probed).resized(resized);
        decided = Decided::new(seen, autoscaler);
    }
    if let Some(spec) = decided.seen.spec.busy_pods.clone() {
        let seen = Box::pin(add_busy_pods(context, autoscaler, decided, &spec));
        let seen = stop.run_until_cancelled(seen).await?;
        decided = Decided::new(seen, autoscaler);
    }
    Some(decided)
}

/// Awaits a metric query, and keeps running membership checks meanwhile. Otherwise a hanging source could delay the
/// removal of a member that has left (M2, M19). If a check scaled the target, also returns the new replica count and
/// the current time.
///
/// Returns `None` if leadership ends first. A check that has begun is never cancelled, because it may be writing (M15).
pub(crate) async fn poll_members_while<T>(
    context: &Context,
    autoscaler: &mut Autoscaler,
    stop: &CancellationToken,
    response: impl Future<Output = T>,
) -> Option<(T, Option<(Replicas, Timestamp)>)> {
    membership::resume(
        context,
        &autoscaler.snapshot,
        &autoscaler.spec,
        &mut autoscaler.membership,
    );
    let before = autoscaler.memory.history.last_replicas;
    let mut response = pin!(stop.run_until_cancelled(response));
    let response = loop {
        let due = match autoscaler.membership.due() {
            Some(due) if autoscaler.membership.is_busy() => due,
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
    Box::pin(membership::reconcile_members(context, &mut parts)).await;
    let outcome = parts.outcome;
    autoscaler.apply_check_outcome(outcome);
}

/// Explains the decision that membership operations follow.
fn explanation_of(acted: &Acted) -> Option<String> {
    let decided = acted.decided()?;
    let decision = decided.free.as_deref().unwrap_or(&decided.decision);
    match decision.change() {
        Some(_) => Some(explain::why(decision, decision.desired)),
        // A limit that holds the count does not explain the write of an operation that has already begun.
        None => explain::reason(decision),
    }
}

/// Converts the result of an evaluation to an `Intent`. Nothing else of the evaluation affects membership operations.
fn intent_of(undecided: Intent, acted: &Acted) -> Intent {
    match acted {
        Acted::Decided { decided, .. } if decided.seen.mode != Mode::Active => undecided.stopped_by(Stop::NotActive),
        Acted::Decided { decided, .. } => undecided.decided(&decided.decision, decided.free.as_deref()),
        Acted::Blocked { blocked, .. } => undecided.blocked(blocked.reason),
    }
}
