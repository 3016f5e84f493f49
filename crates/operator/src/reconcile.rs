//! Runs one evaluation of an autoscaler: observe, read, decide, act and report. The autoscaler's task calls
//! `take_turn`, which calls `reconcile`.

mod steps;

use tokio_util::sync::CancellationToken;

use crate::act::{Effect, act};
use crate::autoscaler::Autoscaler;
use crate::busy_pods::marks::update_marks;
use crate::context::Context;
use crate::evaluate::decide::{Decided, Plan};
use crate::membership::reconcile::{follow_decision, run_membership_check};
use crate::own_metrics::EvaluationOutcome;
use crate::report::{report, report_generation};

/// The maximum number of attempts of one evaluation.
const ATTEMPTS: usize = 3;

/// Decides on a replica count, without changing it. Returns `None` if leadership ends first, which cancels `stop`.
async fn evaluate(
    context: &Context,
    autoscaler: &mut Autoscaler,
    is_retry: bool,
    stop: &CancellationToken,
) -> Option<Plan> {
    // 1. Observe the target's replicas. A missing target or an invalid spec blocks the evaluation.
    let seen = match steps::observe(context, autoscaler, is_retry, stop).await? {
        Ok(seen) => seen,
        Err(blocked) => return Some(blocked),
    };

    // 2. Read each metric, from Prometheus or a metrics API. Stop if another autoscaler scales the same target.
    let mut seen = steps::read(context, autoscaler, seen, stop).await?;
    if let Some(conflict) = seen.conflict.take() {
        return Some(Plan::conflicting(conflict, *seen, &mut autoscaler.memory));
    }

    // 3. Decide, with the HPA's formula, the stabilization windows and the cooldowns (`autoscaler_core::decide_with`).
    let decided = Decided::new(seen, autoscaler);
    // Before a change, probe whether the data is recent and complete, and decide again.
    let decided = steps::check_data(context, autoscaler, decided, stop).await?;
    let decided = steps::spare_busy_pods(context, autoscaler, decided, stop).await?;
    Some(Plan::decided(decided, autoscaler.has_members(), &mut autoscaler.memory))
}

/// Runs all five steps. A write that has begun is finished and reported, even if leadership ends.
async fn reconcile(context: &Context, autoscaler: &mut Autoscaler, stop: &CancellationToken) -> EvaluationOutcome {
    // The last evaluation has already reported any earlier write that it confirmed.
    autoscaler.memory.confirmed = None;
    for attempt in 1..=ATTEMPTS {
        // Steps 1 to 3 use the newest spec, and a permit that limits the concurrent queries.
        let permit = steps::permit(context, autoscaler).await;
        autoscaler.catch_up();
        let evaluation = Box::pin(evaluate(context, autoscaler, attempt > 1, stop));
        let all_listed = context.conflicts.completed();
        let Some(plan) = permit.hold(evaluation, all_listed).await else {
            return EvaluationOutcome::Abandoned;
        };

        // 4. Act: patch the target's scale subresource. Start again if the target or the spec has changed meanwhile.
        // Even after a slow query, the patch may wait for a fifth of the interval in the API request queue.
        let earliest_deadline = context.clock.boot().plus(autoscaler.interval() / 5);
        autoscaler.queue_entry.allow_until(earliest_deadline);
        let mut acted = act(context, autoscaler, plan).await;
        if matches!(acted.effect(), Effect::Superseded) && attempt < ATTEMPTS {
            continue;
        }
        // Optional: `spec.busyPods` marks the pods to remove next, and `spec.membership` scales in place of the patch.
        if autoscaler.busy_pods.is_some() {
            Box::pin(update_marks(context, autoscaler, &acted)).await;
        }
        follow_decision(context, autoscaler, &mut acted).await;

        // 5. Report: write the status, events, metrics and log.
        return report(context, autoscaler, acted).await;
    }
    unreachable!("the last attempt always returns")
}

/// The kind of work that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Turn {
    /// An evaluation.
    Evaluate,
    /// A membership check between two evaluations.
    CheckMembers,
    /// The delayed write of `status.observedGeneration`.
    ReportGeneration,
}

/// Does the work that is due. The worker boxes this future.
pub(crate) async fn take_turn(
    context: &Context,
    autoscaler: &mut Autoscaler,
    turn: Turn,
    stop: &CancellationToken,
) -> EvaluationOutcome {
    // With `spec.membership`, API requests bypass the queue, because the removal of a pod must not wait (M2).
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
        Turn::ReportGeneration => {
            Box::pin(report_generation(context, autoscaler)).await;
            EvaluationOutcome::Unchanged
        }
    }
}
