//! Runs [`Evaluation`] on an observed target, with the steps that only the operator has.

use std::collections::HashMap;

use autoscaler_api::conditions::reason;
use autoscaler_core::explain;
use autoscaler_evaluation::Evaluation;
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use super::host::OperatorHost;
use crate::autoscaler::Autoscaler;
use crate::busy_pods::evaluate::find_busy_pods;
use crate::context::Context;
use crate::evaluate::blocked::Blocked;
use crate::evaluate::decided::{Decided, check_fight};
use crate::evaluate::seen::Seen;
use crate::forecasts::Request;

/// Reads the metrics and decides on a replica count, without changing it. Returns `None` if leadership ends first, which
/// cancels `stop`.
pub(super) async fn evaluate(
    context: &Context,
    autoscaler: &mut Autoscaler,
    mut seen: Box<Seen>,
    stop: &CancellationToken,
) -> Option<Result<Box<Decided>, Blocked>> {
    let mut host = OperatorHost {
        context,
        autoscaler,
        seen: &seen,
        stop,
        missing_forecasts: Vec::new(),
    };
    let mut evaluation = Evaluation::read(&seen.spec, seen.evaluation_target(), &mut host).await?;
    let (found, now) = (evaluation.target().observation.replicas, evaluation.target().now);
    if let Some(conflict) = &seen.conflict {
        let memory = &mut host.autoscaler.memory;
        let message = match explain::unusable_metrics(&evaluation.into_explanation(&memory.history)) {
            Some(unusable) => format!("{conflict}; before this autoscaler can take over, also correct {unusable}"),
            None => conflict.clone(),
        };
        let blocked = Blocked::new(reason::TARGET_CONFLICT, message, now).with_target(&seen.target);
        blocked.record(None, memory);
        return Some(Err(blocked));
    }
    fetch_histories(host.autoscaler, &seen, now);
    if let Some(change) = host.autoscaler.memory.confirm(&seen.target.uid, found, now) {
        host.autoscaler.record_change(change);
    }

    let mut decided = evaluation.decide(&mut host).await?;
    let mut owned_pods = HashMap::new();
    if let Some(spec) = &seen.spec.busy_pods {
        let find = find_busy_pods(context, host.autoscaler, &seen, spec, &evaluation, &decided.decision);
        let (pods, owned) = stop.run_until_cancelled(Box::pin(find)).await?;
        decided = evaluation.decide_with_pods(pods, &mut host);
        owned_pods = owned;
    }
    let (replicas, now) = (evaluation.target().observation.replicas, evaluation.target().now);
    let outcome = evaluation.finish(decided, &mut host);
    let missing_forecasts = host.missing_forecasts;

    // A membership operation may have scaled the target while the queries ran.
    if replicas != seen.target.replicas.unwrap_or_default() {
        seen.target.replicas = Some(replicas);
    }
    seen.now = now;
    let fight = check_fight(outcome.fight, &seen, autoscaler.has_members(), &mut autoscaler.memory);
    Some(fight.map(|fight| {
        Box::new(Decided {
            decision: outcome.decision,
            free: outcome.free,
            fight,
            details: outcome.details,
            cap_reading: outcome.cap_reading,
            own_queues: outcome.own_queues,
            missing_forecasts,
            owned_pods,
            seen,
        })
    }))
}

/// Starts the forecasts' range queries that are due, and collects those that have finished (R33).
fn fetch_histories(autoscaler: &mut Autoscaler, seen: &Seen, now: Timestamp) {
    let metrics = seen.spec.metrics.iter().zip(&seen.spec.policy.metrics);
    let requests = metrics.filter_map(|(metric, policy)| {
        let metric = metric.as_query()?;
        let planning = seen.spec.planning.as_deref()?;
        let horizon = planning.calendar.horizon(metric.query.spans())?;
        planning.obstacle(&policy.name).is_none().then(|| Request {
            policy,
            query: &metric.query,
            horizon,
            client: seen.sources.client(&metric.source),
        })
    });
    autoscaler.forecasts.update(requests, &seen.sources.identities, now);
}
