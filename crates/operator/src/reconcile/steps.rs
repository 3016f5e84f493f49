//! The steps of an evaluation up to its decision. A result of `None` means that leadership has ended.

use std::pin::Pin;

use tokio_util::sync::CancellationToken;

use crate::autoscaler::Autoscaler;
use crate::busy_pods::evaluate::add_busy_pods;
use crate::context::Context;
use crate::evaluate::data_checks::empty_results::explain_empty_results;
use crate::evaluate::data_checks::probe::probe_metrics;
use crate::evaluate::data_checks::{asleep, empty_rates};
use crate::evaluate::decide::{Decided, Plan};
use crate::evaluate::histories::fetch_histories;
use crate::evaluate::latency;
use crate::evaluate::observe::{self, Input, Seen};
use crate::evaluate::read::read_all;
use crate::membership::reconcile::poll_members_while;
use crate::throttle::Permit;

/// Waits for a permit, which limits the number of concurrent evaluations. An autoscaler with `spec.membership` needs
/// none, because its membership checks must not be delayed (M2).
pub(super) async fn permit(context: &Context, autoscaler: &mut Autoscaler) -> Permit {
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

/// Reads the target and any conflicting autoscalers from the watches. `Err` has the plan of a blocked evaluation.
pub(super) async fn observe(
    context: &Context,
    autoscaler: &mut Autoscaler,
    is_retry: bool,
    stop: &CancellationToken,
) -> Option<Result<Box<Seen>, Plan>> {
    let now = autoscaler.now(&context.clock);
    autoscaler.choose_sources(&context.sources);
    let input = Input {
        context,
        snapshot: &autoscaler.snapshot,
        spec: &autoscaler.spec,
        outdated_crd: autoscaler.status.outdated_crd.as_deref(),
        has_members: autoscaler.has_members(),
        has_operation: autoscaler.membership.is_busy(),
        replicas_after_leave: autoscaler.membership.replicas_after_leave(),
        is_retry,
        now,
    };
    let observed = Box::pin(observe::observe(input, &mut autoscaler.memory, &mut autoscaler.pods));
    let observed = stop.run_until_cancelled(observed).await?;
    if stop.is_cancelled() {
        return None;
    }
    Some(observed.map_err(|blocked| Plan::blocked(blocked, autoscaler.spec.as_ref().ok(), &mut autoscaler.memory)))
}

/// Queries the metrics. Unless there is a conflict, it then confirms an unanswered scale write, and queries the history
/// of a forecast, the series of a sleeping target and the recent samples of a latency, if those are due.
pub(super) async fn read(
    context: &Context,
    autoscaler: &mut Autoscaler,
    seen: Box<Seen>,
    stop: &CancellationToken,
) -> Option<Box<Seen>> {
    let read = Box::pin(read_all(context, seen, autoscaler.memory.cap));
    let mut seen = wait_for(context, autoscaler, stop, read).await?;
    explain_empty_results(&mut seen, &mut autoscaler.data_checks.had_value);
    if seen.conflict.is_some() {
        return Some(seen);
    }
    fetch_histories(&seen, &mut autoscaler.forecasts);

    let found = seen.observation.replicas;
    if let Some(change) = autoscaler.memory.confirm(&seen.target.uid, found, seen.now) {
        autoscaler.record_change(change);
    }

    if let Some(since) = autoscaler.memory.history.sleep.since {
        let due = asleep::find_due(&seen, since, &mut autoscaler.data_checks.passed_sleep_check);
        if !due.is_empty() {
            let mut passed = Vec::new();
            let check = Box::pin(asleep::check(context, seen, since, due, &mut passed));
            seen = wait_for(context, autoscaler, stop, check).await?;
            autoscaler.data_checks.passed_sleep_check.extend(passed);
        }
    }

    let outdated = latency::find_outdated(&seen, &mut autoscaler.memory);
    if !outdated.is_empty() {
        let read = Box::pin(latency::read_recent(context, seen, outdated));
        seen = wait_for(context, autoscaler, stop, read).await?;
        latency::record_evidence(&seen.details.findings, &mut autoscaler.memory);
    }
    Some(seen)
}

/// Runs the data checks that a decision needs, and decides again on their results.
/// A steady target needs them only for a new empty or default result, or while its samples are late.
pub(super) async fn check_data(
    context: &Context,
    autoscaler: &mut Autoscaler,
    mut decided: Decided,
    stop: &CancellationToken,
) -> Option<Decided> {
    let due = empty_rates::find_due(&decided, &mut autoscaler.data_checks.checked_results);
    if !due.is_empty() {
        let mut outcomes = Vec::new();
        let check = Box::pin(empty_rates::check(context, decided, due, &mut outcomes));
        let mut seen = wait_for(context, autoscaler, stop, check).await?;
        empty_rates::apply(outcomes, &mut seen, autoscaler);
        decided = Decided::new(seen, autoscaler);
    }
    if decided.needs_probe() {
        let probe = Box::pin(probe_metrics(context, decided));
        let seen = wait_for(context, autoscaler, stop, probe).await?;
        autoscaler.memory.own_queues.clone_from(&seen.own_queues);
        decided = Decided::new(seen, autoscaler);
    }
    Some(decided)
}

/// With `spec.busyPods`, queries which pods are busy, and decides again.
pub(super) async fn spare_busy_pods(
    context: &Context,
    autoscaler: &mut Autoscaler,
    decided: Decided,
    stop: &CancellationToken,
) -> Option<Decided> {
    let Some(spec) = decided.seen.spec.busy_pods.clone() else {
        return Some(decided);
    };
    let seen = Box::pin(add_busy_pods(context, autoscaler, decided, &spec));
    let seen = stop.run_until_cancelled(seen).await?;
    Some(Decided::new(seen, autoscaler))
}

/// Waits for queries while membership checks go on. If an operation scales the target meanwhile, updates the replica count,
/// so that the decision does not attribute the change to another writer.
async fn wait_for(
    context: &Context,
    autoscaler: &mut Autoscaler,
    stop: &CancellationToken,
    queries: Pin<Box<impl Future<Output = Box<Seen>>>>,
) -> Option<Box<Seen>> {
    let (mut seen, resized) = poll_members_while(context, autoscaler, stop, queries).await?;
    if let Some((replicas, now)) = resized {
        seen.target.replicas = Some(replicas);
        seen.observation.replicas = replicas;
        seen.now = now;
    }
    Some(seen)
}
