//! Reports the result of an evaluation in the status, events, the operator's metrics and the log.

pub(crate) mod delivery;
mod grace;
pub(crate) mod status;

use std::time::Duration;

use autoscaler_api::Status;
use autoscaler_api::conditions::reason;
use autoscaler_api::status::Summary;
use autoscaler_core::decision::MetricStep;
use autoscaler_core::{Cause, Replicas, explain};
use futures::FutureExt;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use self::delivery::{deliver, keep_events, keep_status};
use crate::act::{Acted, Effect};
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::mode::effective_mode;
use crate::autoscaler::scale_attempt::{ScaleAttempt, log_scaled};
use crate::autoscaler::status::StoredStatus;
use crate::busy_pods::status::busy_pods_removed;
use crate::context::Context;
use crate::evaluate::decided::Decided;
use crate::membership::state::MembershipState;
use crate::own_metrics::{ConditionGauge, EvaluationOutcome, Gauges, ObjectName, OperationGauge, ReadingGauges};
use crate::workload::scale_target::OWNERSHIP_REMEDY;
use status::ConditionChange;

/// The time between a new generation's scale write and the status that reports the generation. Helm 4 watches both
/// objects, and fails a release if it finds the autoscaler current just before it sees the target's new replicas (R21).
const GENERATION_DELAY: Duration = Duration::from_secs(2);

/// Reports an evaluation and returns its outcome. Only the writes of the status and events are in the future, which does
/// not keep `acted`. That saves memory, because thousands of autoscalers may wait for the API server at once.
#[expect(clippy::needless_pass_by_value, reason = "the caller must not keep it either")]
pub(crate) fn report(
    context: &Context,
    autoscaler: &mut Autoscaler,
    acted: Acted,
) -> impl Future<Output = EvaluationOutcome> {
    let outcome = outcome(&acted);
    if grace::withhold(autoscaler, &acted) {
        gauge(context, autoscaler, &acted, &autoscaler.status.newest().conditions);
        note_membership_check(context, autoscaler);
    } else {
        note_evaluation(context, autoscaler, &acted);
    }
    deliver(context, autoscaler, acted.at()).map(move |()| outcome)
}

/// Reports a membership check that ran between two evaluations.
pub(crate) async fn report_membership_check(context: &Context, autoscaler: &mut Autoscaler) {
    let now = note_membership_check(context, autoscaler);
    deliver(context, autoscaler, now).await;
}

/// Reports the generation that has waited for [`GENERATION_DELAY`].
pub(crate) async fn report_generation(context: &Context, autoscaler: &mut Autoscaler) {
    let Some((generation, _)) = autoscaler.status.delayed_generation.take() else {
        return;
    };
    report_change(context, autoscaler, |next| next.observed_generation = Some(generation)).await;
}

/// Reports an edit of the annotation `allow-lowering-to`.
pub(crate) async fn report_exception(context: &Context, autoscaler: &mut Autoscaler) {
    let exception = autoscaler.exception.as_deref().cloned();
    report_change(context, autoscaler, |next| next.lowering_exception = exception).await;
}

/// Reports a change between evaluations.
async fn report_change(context: &Context, autoscaler: &mut Autoscaler, change: impl FnOnce(&mut Status)) {
    // A pending write may await the next evaluation's messages, so leave the change to that evaluation.
    if !autoscaler.status.is_flushed() {
        return;
    }
    let mut next = autoscaler.status.newest();
    change(&mut next);
    autoscaler.status.keep(&next);
    let now = autoscaler.now(&context.clock);
    deliver(context, autoscaler, now).await;
}

/// Logs an evaluation, updates the operator's metrics, and queues the status and events for delivery.
fn note_evaluation(context: &Context, autoscaler: &mut Autoscaler, acted: &Acted) {
    let mode = effective_mode(&autoscaler.snapshot, context.settings.max_mode, acted.at());
    let accepted = autoscaler.status.accepted();
    let unaccepted = autoscaler.status.unaccepted();
    let newest = unaccepted.as_ref().unwrap_or(&accepted);
    let generation = autoscaler.snapshot.generation;
    let delayed = &mut autoscaler.status.delayed_generation;
    delayed.take_if(|(waiting, _)| *waiting != generation);
    if matches!(acted.effect(), Effect::Scaled { .. }) && newest.observed_generation != Some(generation) {
        delayed.get_or_insert((generation, context.clock.boot().plus(GENERATION_DELAY)));
    }
    let next = status::after(autoscaler, newest, acted, mode, acted.at());
    // A membership check may already have stored the conditions, and a new summary alone would not be written.
    let is_blocked = |status: &Status| Summary::parse(status.summary.as_deref().unwrap_or_default()).is_blocked;
    if autoscaler.has_members() && is_blocked(&accepted) != is_blocked(&next) {
        autoscaler.status.mark_pending();
    }
    let changes = unreported_changes(&mut autoscaler.status, &accepted, &next);
    log(autoscaler, acted, &changes);
    gauge(context, autoscaler, acted, &next.conditions);
    note_events(context, autoscaler, acted, &changes);
    keep_status(context, &mut autoscaler.status, &accepted, &next, acted.at());
}

/// Logs a membership check, updates the operator's metrics, and queues the status and events. Returns the current time.
fn note_membership_check(context: &Context, autoscaler: &mut Autoscaler) -> Timestamp {
    let now = autoscaler.now(&context.clock);
    let accepted = autoscaler.status.accepted();
    let next = status::after_membership_check(autoscaler, now);
    let changes = unreported_changes(&mut autoscaler.status, &accepted, &next);
    log_changes(&autoscaler.snapshot, &autoscaler.membership, &changes);
    let conditions = next.conditions.iter().map(condition).collect();
    context.metrics.show_membership_check(
        &name(&autoscaler.snapshot),
        conditions,
        operation(&autoscaler.membership),
    );
    let events = events(&mut autoscaler.membership, &changes);
    keep_events(context, autoscaler, events, now);
    keep_status(context, &mut autoscaler.status, &accepted, &next, now);
    now
}

/// Returns the condition changes that have not been logged or sent as events yet, and marks them as reported. Each
/// change is reported once, even if the status write fails.
fn unreported_changes(stored: &mut StoredStatus, accepted: &Status, next: &Status) -> Vec<ConditionChange> {
    ConditionChange::between(&stored.report(&accepted.conditions, &next.conditions), &next.conditions)
}

fn outcome(acted: &Acted) -> EvaluationOutcome {
    match (acted.effect(), acted) {
        (Effect::Held, Acted::Blocked(_)) => EvaluationOutcome::Inert,
        (Effect::Held, Acted::Decided { .. }) => EvaluationOutcome::Unchanged,
        (Effect::Scaled { .. }, _) => EvaluationOutcome::Changed,
        (Effect::Queued, _) => EvaluationOutcome::Queued,
        (Effect::Superseded | Effect::Failed(_), _) => EvaluationOutcome::Failed,
    }
}

/// Logs one line for each scale write and each condition change. In a steady state it logs only at debug level.
fn log(autoscaler: &Autoscaler, acted: &Acted, changes: &[ConditionChange]) {
    let Snapshot { namespace, name, .. } = &*autoscaler.snapshot;
    if let Some(ScaleAttempt { from, to, why, .. }) = autoscaler.memory.confirmed.as_deref() {
        let why = format!("{why} (the API server had not responded to the write)");
        log_scaled(&autoscaler.snapshot, *from, *to, &why);
    }
    match (acted.effect(), acted.decided()) {
        (Effect::Held, Some(decided)) => {
            tracing::debug!(%namespace, %name, summary = %explain::summary(&decided.decision), "held");
        }
        (Effect::Scaled { from, to }, Some(decided)) => {
            log_scaled(&autoscaler.snapshot, *from, *to, &explain::why(&decided.decision, *to));
        }
        (Effect::Failed(error), _) => tracing::warn!(%namespace, %name, %error, "failed to scale"),
        (Effect::Held | Effect::Scaled { .. }, None) | (Effect::Queued | Effect::Superseded, _) => {}
    }
    log_changes(&autoscaler.snapshot, &autoscaler.membership, changes);
}

fn log_changes(snapshot: &Snapshot, membership: &MembershipState, changes: &[ConditionChange]) {
    let Snapshot { namespace, name, .. } = snapshot;
    for event in membership
        .report
        .as_deref()
        .into_iter()
        .flat_map(|report| &report.events)
    {
        tracing::info!(%namespace, %name, what = event.note(), "members");
    }
    for change in changes {
        let condition = change.condition;
        let reason = &change.reason;
        let detail = &change.message;
        match (change.good, change.causes_event) {
            (true, _) => tracing::info!(%namespace, %name, condition, %reason, "condition changed"),
            // Log at info level, because this is not a problem. Examples are a limit that varies with the load, and a
            // member that is joining.
            (false, false) => tracing::info!(%namespace, %name, condition, %reason, %detail, "condition changed"),
            (false, true) => tracing::warn!(%namespace, %name, condition, %reason, %detail, "condition changed"),
        }
    }
}

fn gauge(context: &Context, autoscaler: &Autoscaler, acted: &Acted, conditions: &[Condition]) {
    let decision = acted.decided().map(|decided| &decided.decision);
    if let Some(decision) = decision {
        context.metrics.decided(decision);
    }
    let gauges = Gauges {
        bounds: autoscaler.spec.as_ref().ok().map(|spec| spec.policy.bounds),
        current: decision.map(|decision| decision.current),
        desired: decision.map(|decision| decision.desired),
        readings: acted.decided().map_or_default(readings),
    };
    let conditions = conditions.iter().map(condition).collect();
    let name = name(&autoscaler.snapshot);
    let uid = &autoscaler.snapshot.uid;
    context
        .metrics
        .show(name, uid, gauges, conditions, operation(&autoscaler.membership));
}

pub(crate) fn name(snapshot: &Snapshot) -> ObjectName {
    ObjectName {
        namespace: snapshot.namespace.clone(),
        name: snapshot.name.clone(),
    }
}

fn operation(membership: &MembershipState) -> Option<OperationGauge> {
    membership.current.get().map(|operation| OperationGauge {
        kind: operation.work.kind(),
        phase: operation.work.phase(),
        began: operation.started,
    })
}

fn readings(Decided { decision, .. }: &Decided) -> Vec<ReadingGauges> {
    let reading = |step: &MetricStep| ReadingGauges {
        metric: step.metric.clone(),
        class: step.reading.class(),
        value: step.proposal.map(|proposal| proposal.compared.as_f64()),
        target: step.target.map(|target| target.amount().as_f64()),
        forecast: step.forecast.map(Box::new),
        queue: step.queue.clone(),
    };
    decision.metrics().map(reading).collect()
}

fn condition(condition: &Condition) -> ConditionGauge {
    ConditionGauge {
        condition: condition.type_.clone(),
        status: condition.status.clone(),
        reason: condition.reason.clone(),
    }
}

/// Queues the events of an evaluation: replica changes, important condition changes and membership events.
fn note_events(context: &Context, autoscaler: &mut Autoscaler, acted: &Acted, changes: &[ConditionChange]) {
    let mut events = events(&mut autoscaler.membership, changes);
    if let Some(decided) = acted.decided()
        && let Some(reset) = status::resets::warning(decided)
    {
        events.push(EventNote::condition(false, reason::REPLICAS_RESET.to_owned(), reset));
    }
    if let Some(ScaleAttempt { from, to, why, .. }) = autoscaler.memory.confirmed.as_deref() {
        events.push(EventNote::rescaled(*from, *to, why));
    }
    if let (Effect::Scaled { from, to }, Some(decided)) = (acted.effect(), acted.decided()) {
        events.push(EventNote::rescaled(*from, *to, &explain::why(&decided.decision, *to)));
        events.extend(busy_pods_removed(acted));
    }
    events.extend(taken_over(autoscaler, acted));
    events.extend(never_seen(acted));
    keep_events(context, autoscaler, events, acted.at());
}

/// Returns a warning event if a scale write has ended a tool's ownership of `spec.replicas` (R22).
fn taken_over(autoscaler: &Autoscaler, acted: &Acted) -> Option<EventNote> {
    let tool = match &autoscaler.memory.confirmed {
        Some(attempt) => attempt.taken_from.as_ref()?,
        None if matches!(acted.effect(), Effect::Scaled { .. }) => acted.decided()?.seen.target.applied_by.as_ref()?,
        None => return None,
    };
    let message = format!(
        "the operator took spec.replicas over from {tool}, whose next apply may fail with a conflict or reset the \
         replica count: {OWNERSHIP_REMEDY}"
    );
    Some(EventNote::condition(
        false,
        reason::REPLICAS_TAKEN_OVER.to_owned(),
        message,
    ))
}

/// Returns a warning event if the target scales to zero although a query has never had series. Such a query may be
/// wrong, and would then never wake it (R25).
fn never_seen(acted: &Acted) -> Option<EventNote> {
    if !matches!(acted.effect(), Effect::Scaled { to: Replicas::ZERO, .. }) {
        return None;
    }
    let mut causes = acted.decided()?.decision.causes();
    let found = causes.find(|cause| matches!(cause, Cause::NeverSeen { .. }))?;
    let reason = reason::METRIC_NEVER_SEEN.to_owned();
    Some(EventNote::condition(false, reason, explain::cause(found)))
}

/// Returns the pending membership events and removes them from `membership`. Adds an event for each important condition
/// change.
fn events(membership: &mut MembershipState, changes: &[ConditionChange]) -> Vec<EventNote> {
    let important = changes.iter().filter(|change| change.causes_event);
    let of_conditions =
        important.map(|change| EventNote::condition(change.good, change.reason.clone(), change.message.clone()));
    let for_members = membership
        .report
        .iter_mut()
        .flat_map(|report| std::mem::take(&mut report.events));
    for_members.chain(of_conditions).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use autoscaler_api::conditions::{ConditionType, Verdict, reason};
    use prometheus_client::encoding::text::encode;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::own_metrics::Metrics;

    #[tokio::test(start_paused = true)]
    async fn membership_check_exports_its_conditions_as_metrics() {
        let server = ScriptedServer::default();
        let context = server.context();
        let (metrics, registry) = Metrics::new(&context.clock);
        let context = Context {
            metrics: Arc::new(metrics),
            ..context
        };
        let (mut autoscaler, _newest) = server.create("web", &context.clock);
        let (name, uid) = (name(&autoscaler.snapshot), autoscaler.snapshot.uid.clone());
        context.metrics.show(name, &uid, Gauges::default(), Vec::new(), None);
        let verdict = Verdict::new(reason::READY_FOR_NEW_SCALE, "any message");
        let now = autoscaler.now(&context.clock);
        let mut status = Status::default();
        ConditionType::AbleToScale.set(&mut status.conditions, Some(verdict), 1, now);
        autoscaler.status.keep(&status);
        report_membership_check(&context, &mut autoscaler).await;
        let mut shown = String::new();
        encode(&mut shown, &registry).unwrap();
        let series = r#"metric_autoscaler_condition{namespace="default",name="web",type="AbleToScale",status="True""#;
        assert!(shown.contains(series), "{shown}");
    }
}
