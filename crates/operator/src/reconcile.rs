//! Runs one evaluation of an autoscaler: observe, evaluate, act and report. The autoscaler's task calls
//! `take_turn`, which calls `reconcile`.

mod evaluation;
#[cfg(test)]
mod scenario_tests;

use tokio_util::sync::CancellationToken;

use self::evaluation::evaluate;
use crate::act::{Effect, act};
use crate::autoscaler::Autoscaler;
use crate::busy_pods::marks::update_marks;
use crate::context::Context;
use crate::evaluate::observe::observe;
use crate::evaluate::queries::QueryBackend;
use crate::lowering::{follow_exception, label_without_members};
use crate::membership::reconcile::{follow_decision, run_membership_check};
use crate::own_metrics::EvaluationOutcome;
use crate::report::{report, report_exception, report_generation};
use crate::throttle::Permit;

/// The maximum number of attempts of one evaluation.
const ATTEMPTS: usize = 3;

/// Runs all four steps. A write that has begun is finished and reported, even if leadership ends.
async fn reconcile(
    context: &Context,
    backend: &impl QueryBackend,
    autoscaler: &mut Autoscaler,
    first: Permit,
    stop: &CancellationToken,
) -> EvaluationOutcome {
    let mut first = Some(first);
    // The last evaluation has already reported any earlier write that it confirmed.
    autoscaler.memory.confirmed = None;
    for attempt in 1..=ATTEMPTS {
        // Steps 1 and 2 use the newest spec, and a permit that limits the concurrent queries.
        let permit = match first.take() {
            Some(first) => first,
            None => permit(context, autoscaler).await,
        };
        autoscaler.catch_up();
        let steps = Box::pin(async {
            // 1. Observe the target's replicas. A missing target or an invalid spec blocks the evaluation.
            let observed = Box::pin(observe(context, autoscaler, attempt > 1));
            let observed = stop.run_until_cancelled(observed).await?;
            if stop.is_cancelled() {
                return None;
            }
            match observed {
                Err(blocked) => {
                    blocked.record(autoscaler.spec.as_ref().ok(), &mut autoscaler.memory);
                    Some(Err(blocked))
                }
                // 2. Evaluate: read the metrics, decide, and check the data before a change.
                Ok(seen) => evaluate(context, backend, autoscaler, seen, stop).await,
            }
        });
        let Some(evaluated) = permit.hold(steps, Box::pin(context.conflicts.completed())).await else {
            return EvaluationOutcome::Abandoned;
        };

        // 3. Act: patch the target's scale subresource. Start again if the target or the spec has changed meanwhile.
        let mut acted = act(context, autoscaler, evaluated).await;
        if matches!(acted.effect(), Effect::Superseded) && attempt < ATTEMPTS {
            continue;
        }
        // Optional: `spec.busyPods` marks the pods to remove next, and `spec.membership` scales in place of the patch.
        if autoscaler.busy_pods.is_some() {
            Box::pin(update_marks(context, autoscaler, &acted)).await;
        }
        follow_decision(context, autoscaler, &mut acted).await;
        follow_exception(context, autoscaler).await;

        // 4. Report: write the status, events, metrics and log.
        return report(context, autoscaler, acted).await;
    }
    unreachable!("the last attempt always returns")
}

/// Waits for a permit, which limits the number of concurrent evaluations. An autoscaler with `spec.membership` needs
/// none, because its membership checks must not be delayed (M2).
pub(crate) async fn permit(context: &Context, autoscaler: &mut Autoscaler) -> Permit {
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

/// The kind of work that is due.
#[derive(Debug)]
pub(crate) enum Turn {
    /// An evaluation, with its permit. Thousands can wait for one, so they do that before their future is allocated.
    Evaluate(Permit),
    /// A membership check between two evaluations.
    CheckMembers,
    /// The delayed write of `status.observedGeneration`.
    ReportGeneration,
    /// An edit of the annotation `allow-lowering-to`, which a scale-down by hand may follow at once (M12).
    RecordException,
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
        Turn::Evaluate(permit) => {
            let outcome = reconcile(context, context, autoscaler, permit, stop).await;
            label_without_members(context, autoscaler);
            outcome
        }
        Turn::RecordException => {
            follow_exception(context, autoscaler).await;
            Box::pin(report_exception(context, autoscaler)).await;
            EvaluationOutcome::Unchanged
        }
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::autoscaler::queue_entry::HELD_UP;

    #[tokio::test(start_paused = true)]
    async fn r31_stored_summary_reports_evaluations_that_keep_waiting_for_a_permit() {
        let server = ScriptedServer::default();
        let context = server.context_with_watches(&CancellationToken::new());
        let metadata = json!({"name": "web", "namespace": "default", "uid": "1", "resourceVersion": "1"});
        let target = json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata,
            "spec": {"replicas": 1}, "status": {"readyReplicas": 1},
        });
        server.serve_kinds("apps/v1", &[("deployments", "Deployment")]);
        server.serve_list("/apis/apps/v1/deployments", &[target]);
        server.put("web", "Deployment", &json!({"mode": "DryRun"}));
        let (mut autoscaler, _newest) = server.resume("web", 1, &context.clock);
        let mut reported = Vec::new();
        for seconds in [50, 0, 10, 50, 50, 50, 10] {
            tokio::time::sleep(Duration::from_mins(2)).await;
            let until = context.clock.boot().plus(autoscaler.interval());
            autoscaler.queue_entry.renew(until);
            autoscaler.queue_entry.throttled = Duration::from_secs(seconds);
            let turn = Turn::Evaluate(Permit::default());
            take_turn(&context, &mut autoscaler, turn, &CancellationToken::new()).await;
            let summary = server.object("web")["status"]["summary"].to_string();
            reported.push(summary.contains(HELD_UP));
        }
        assert_eq!(reported, [false, false, false, false, true, true, false]);
    }
}
