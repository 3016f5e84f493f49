//! One turn of one autoscaler. The only place where evaluating and looking after members meet.

use std::pin::pin;

use autoscaler_core::Replicas;
use autoscaler_core::membership::Stop;
use futures::future::{Either, select};
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::act::{Acted, Effect, act};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::membership::intent::Intent;
use crate::autoscaler::spec::EffectiveMode;
use crate::context::Context;
use crate::evaluate::decide::{Decided, Plan};
use crate::evaluate::observe::{Input, observe};
use crate::evaluate::probe::probe_metrics;
use crate::evaluate::read::read_metrics;
use crate::membership;
use crate::own_metrics::EvaluationOutcome;
use crate::report::{report, report_look};
use crate::throttle::Permit;

/// How often one evaluation may start over because the target changed under it.
const ATTEMPTS: usize = 3;

/// What it is time for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Turn {
    /// An evaluation.
    Evaluate,
    /// A look at the members of the target, between two evaluations.
    Look,
}

/// Evaluates, or looks. Boxed by the worker.
pub(crate) async fn take_turn(
    context: &Context,
    autoscaler: &mut Autoscaler,
    turn: Turn,
    stop: &CancellationToken,
) -> EvaluationOutcome {
    let of_members = autoscaler
        .has_members()
        .then(|| context.through(context.guard.of_members()));
    let context = of_members.as_deref().unwrap_or(context);
    match turn {
        Turn::Evaluate => reconcile(context, autoscaler, stop).await,
        Turn::Look => {
            Box::pin(look_between(context, autoscaler)).await;
            EvaluationOutcome::Unchanged
        }
    }
}

/// Evaluates once. When the term ends before anything is written, the evaluation is abandoned; what has begun to be
/// written is finished and reported.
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
            .ticket
            .allow_until(context.clock.boot().plus(autoscaler.interval() / 5));
        let acted = act(context, autoscaler, plan).await;
        if matches!(acted.effect(), Effect::Superseded) && attempt < ATTEMPTS {
            continue;
        }
        let intent = intent_of(Intent::undecided(&autoscaler.snapshot, &autoscaler.spec), &acted);
        membership::follow(&autoscaler.snapshot, &mut autoscaler.membership, intent);
        Box::pin(reconcile_members(context, autoscaler)).await;
        return report(context, autoscaler, acted).await;
    }
    unreachable!("the last attempt is reported whatever came of it")
}

/// Waits until the evaluation may begin. A cluster does not: its members are looked after meanwhile (M2).
async fn permit(context: &Context, autoscaler: &mut Autoscaler) -> Permit {
    if autoscaler.has_members() {
        return Permit::default();
    }
    let began = context.clock.boot();
    let source = autoscaler.spec.as_ref().ok().and_then(|spec| spec.sources().next());
    let permit = context.throttle.permit(source.unwrap_or_default()).await;
    let wait = context.clock.boot().since(began);
    autoscaler.ticket.add_wait(wait);
    autoscaler.ticket.throttled += wait;
    permit
}

/// Observe, read, decide; and if the size is to change, probe and decide again. None if the term ends first.
async fn evaluate(
    context: &Context,
    autoscaler: &mut Autoscaler,
    is_anew: bool,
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
        is_anew,
        now,
    };
    let observed = Box::pin(observe(input, &mut autoscaler.memory, &mut autoscaler.pods));
    let observed = stop.run_until_cancelled(observed).await;
    let mut seen = match observed.filter(|_| !stop.is_cancelled())? {
        Ok(seen) => seen,
        Err(blocked) => {
            return Some(Plan::blocked(
                blocked,
                autoscaler.spec.as_ref().ok(),
                &mut autoscaler.memory,
            ));
        }
    };

    let (read, resized) = poll_members_while(context, autoscaler, stop, read_metrics(context, &seen)).await?;
    (seen.observation.readings, seen.details) = read;
    let seen = seen.resized(resized);
    let found = seen.observation.replicas;
    if let Some(change) = autoscaler.memory.confirm(&seen.target.uid, found, seen.now) {
        autoscaler.record_change(change);
    }

    let has_goal = autoscaler.membership.goal().is_some();
    let mut decided = Decided::of(seen, &autoscaler.memory.history, has_goal);
    if decided.needs_probe() {
        let (probed, resized) = poll_members_while(context, autoscaler, stop, probe_metrics(context, &decided)).await?;
        let seen = decided.probed(probed).resized(resized);
        decided = Decided::of(seen, &autoscaler.memory.history, has_goal);
    }
    Some(Plan::decided(decided, autoscaler.has_members(), &mut autoscaler.memory))
}

/// Waits for an answer about the load, and looks after the members all the while: a source that hangs must not keep a member that has
/// left from being removed (M2, M19). Also returns the new size and the time, if that has changed the size.
///
/// None if the term ends first. A look that has begun may be writing, and is not broken off for that (M15).
pub(crate) async fn poll_members_while<T>(
    context: &Context,
    autoscaler: &mut Autoscaler,
    stop: &CancellationToken,
    answer: impl Future<Output = T>,
) -> Option<(T, Option<(Replicas, Timestamp)>)> {
    membership::resume(
        context,
        &autoscaler.snapshot,
        &autoscaler.spec,
        &mut autoscaler.membership,
    );
    let before = autoscaler.memory.history.last_replicas;
    let mut answer = pin!(stop.run_until_cancelled(answer));
    let answer = loop {
        let Some(due) = autoscaler.membership.due().filter(|_| autoscaler.membership.is_busy()) else {
            break answer.await;
        };
        tokio::select! {
            biased;
            answer = &mut answer => break answer,
            () = context.clock.sleep_until(due) => {}
        }
        if let Either::Right((answer, look)) = select(Box::pin(look_between(context, autoscaler)), &mut answer).await {
            look.await;
            break answer;
        }
    };
    let answer = answer.filter(|_| !stop.is_cancelled())?;
    let resized = autoscaler
        .memory
        .history
        .last_replicas
        .filter(|size| Some(*size) != before);
    Some((answer, resized.map(|size| (size, autoscaler.now(&context.clock)))))
}

/// Between two evaluations, or while one waits: a look at the members, and the report of it.
pub(crate) async fn look_between(context: &Context, autoscaler: &mut Autoscaler) {
    reconcile_members(context, autoscaler).await;
    report_look(context, autoscaler).await;
}

async fn reconcile_members(context: &Context, autoscaler: &mut Autoscaler) {
    let mut parts = autoscaler.membership_parts(&context.clock);
    Box::pin(membership::reconcile_members(context, &mut parts)).await;
    let outcome = parts.outcome;
    autoscaler.note_look(outcome);
}

/// What an evaluation asks of the members: all that they learn of it.
fn intent_of(undecided: Intent, acted: &Acted) -> Intent {
    match acted {
        Acted::Decided { decided, .. } if decided.seen.mode != EffectiveMode::Active => {
            undecided.stopped_by(Stop::NotActive)
        }
        Acted::Decided { decided, .. } => undecided.decided(&decided.decision, decided.free.as_deref()),
        Acted::Blocked { blocked, .. } => undecided.blocked(blocked.reason),
    }
}
