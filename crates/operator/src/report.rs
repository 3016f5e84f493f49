//! What was done becomes status, events, metrics and one line of log.

pub(crate) mod delivery;
mod grace;
mod status;

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::reason;
use autoscaler_core::decision::MetricStep;
use autoscaler_core::{Cause, Decision, Replicas, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use self::delivery::{deliver, keep_events, keep_status};
use crate::act::{Acted, Effect};
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::membership::MembershipState;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::autoscaler::status::StoredStatus;
use crate::context::Context;
use crate::own_metrics::{ConditionGauge, EvaluationOutcome, Gauges, ObjectName, OperationGauge, ReadingGauges};
use status::ConditionChange;

/// Reports. Thousands may wait for the API server at once, so what was done is dropped before.
pub(crate) async fn report(context: &Context, autoscaler: &mut Autoscaler, acted: Acted) -> EvaluationOutcome {
    let (outcome, now) = (outcome(&acted), acted.at());
    if grace::withhold(autoscaler, &acted) {
        gauge(context, autoscaler, &acted, &autoscaler.status.newest().conditions);
        note_look(context, autoscaler);
    } else {
        note_evaluation(context, autoscaler, &acted);
    }
    drop(acted);
    deliver(context, autoscaler, now).await;
    outcome
}

/// Reports a look at the members between two evaluations.
pub(crate) async fn report_look(context: &Context, autoscaler: &mut Autoscaler) {
    let now = note_look(context, autoscaler);
    deliver(context, autoscaler, now).await;
}

/// Log and metrics; and status and events, which are still to be delivered.
fn note_evaluation(context: &Context, autoscaler: &mut Autoscaler, acted: &Acted) {
    let next = status::after(autoscaler, acted, acted.at());
    let changes = news(&mut autoscaler.status, &next);
    log(autoscaler, acted, &changes);
    gauge(context, autoscaler, acted, &next.conditions);
    note_events(context, autoscaler, acted, &changes);
    keep_status(&mut autoscaler.status, next, acted.at());
}

/// The same of a look. Returns its time.
fn note_look(context: &Context, autoscaler: &mut Autoscaler) -> Timestamp {
    let now = autoscaler.now(&context.clock);
    let next = status::after_look(autoscaler, now);
    let changes = news(&mut autoscaler.status, &next);
    log_changes(&autoscaler.snapshot, &autoscaler.membership, &changes);
    let conditions = next.conditions.iter().map(condition).collect();
    context.metrics.show_look(
        &name(&autoscaler.snapshot),
        conditions,
        operation(&autoscaler.membership),
    );
    let events = events(&mut autoscaler.membership, &changes);
    keep_events(context, autoscaler, events, now);
    keep_status(&mut autoscaler.status, next, now);
    now
}

/// What is to be told in log and events: each change once, whether or not the status can be written.
fn news(stored: &mut StoredStatus, next: &MetricAutoscalerStatus) -> Vec<ConditionChange> {
    let changes = ConditionChange::between(stored.reported(), &next.conditions);
    stored.report(&next.conditions);
    changes
}

fn outcome(acted: &Acted) -> EvaluationOutcome {
    match (acted.effect(), acted) {
        (Effect::Held, Acted::Blocked { .. }) => EvaluationOutcome::Inert,
        (Effect::Held, Acted::Decided { .. }) => EvaluationOutcome::Unchanged,
        (Effect::Scaled { .. }, _) => EvaluationOutcome::Changed,
        (Effect::Queued, _) => EvaluationOutcome::Queued,
        (Effect::Superseded | Effect::Failed(_), _) => EvaluationOutcome::Failed,
    }
}

/// Why the size is what was written, or was to be.
fn why(acted: &Acted, to: Replicas) -> String {
    match acted {
        Acted::Decided { decided, .. } => explain::why(&decided.decision, to),
        Acted::Blocked { blocked, .. } => {
            let restored = blocked.restoration.map(|due| explain::corrected(due.change));
            restored.unwrap_or_default()
        }
    }
}

/// One line for every act and every change of a condition; nothing at rest.
fn log(autoscaler: &Autoscaler, acted: &Acted, changes: &[ConditionChange]) {
    let (namespace, name) = (&autoscaler.snapshot.namespace, &autoscaler.snapshot.name);
    if let Some(ScaleAttempt { from, to, why, .. }) = &autoscaler.memory.confirmed {
        tracing::info!(%namespace, %name, %from, %to, %why, "scaled, although no answer had come");
    }
    match (acted.effect(), acted.decided()) {
        (Effect::Held, Some(decided)) => {
            tracing::debug!(%namespace, %name, summary = %explain::summary(&decided.decision), "held");
        }
        (Effect::Scaled { from, to }, _) => {
            tracing::info!(%namespace, %name, %from, %to, why = %why(acted, *to), "scaled");
        }
        (Effect::Failed(error), _) => tracing::warn!(%namespace, %name, %error, "failed to scale"),
        (Effect::Held, None) | (Effect::Queued | Effect::Superseded, _) => {}
    }
    log_changes(&autoscaler.snapshot, &autoscaler.membership, changes);
}

fn log_changes(snapshot: &Snapshot, membership: &MembershipState, changes: &[ConditionChange]) {
    let (namespace, name) = (&snapshot.namespace, &snapshot.name);
    for event in membership.report().into_iter().flat_map(|report| &report.events) {
        tracing::info!(%namespace, %name, what = event.note(), "members");
    }
    for change in changes {
        let (condition, reason, detail) = (change.condition.as_str(), &change.reason, &change.message);
        match (change.good, change.is_news) {
            (true, _) => tracing::info!(%namespace, %name, condition, %reason, "condition changed"),
            // A limit that comes and goes with the load, a member that is on its way: no trouble.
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
        readings: decision.into_iter().flat_map(Decision::metrics).map(reading).collect(),
        conditions: conditions.iter().map(condition).collect(),
    };
    let (name, uid) = (name(&autoscaler.snapshot), &autoscaler.snapshot.uid);
    context
        .metrics
        .show(name, uid, gauges, operation(&autoscaler.membership));
}

pub(crate) fn name(snapshot: &Snapshot) -> ObjectName {
    ObjectName {
        namespace: snapshot.namespace.clone(),
        name: snapshot.name.clone(),
    }
}

fn operation(membership: &MembershipState) -> Option<OperationGauge> {
    membership.operation().map(|operation| OperationGauge {
        kind: operation.work.kind(),
        phase: operation.work.phase(),
        began: operation.started,
    })
}

fn reading(step: &MetricStep) -> ReadingGauges {
    ReadingGauges {
        metric: step.metric.clone(),
        class: step.reading.class(),
        value: step.proposal.map(|proposal| proposal.compared.as_f64()),
        target: step.target.map(|target| target.amount().as_f64()),
    }
}

fn condition(of: &Condition) -> ConditionGauge {
    ConditionGauge {
        condition: of.type_.clone(),
        status: of.status.clone(),
        reason: of.reason.clone(),
    }
}

/// Events for a change of size, and for conditions that people wait for.
fn note_events(context: &Context, autoscaler: &mut Autoscaler, acted: &Acted, changes: &[ConditionChange]) {
    let mut events = events(&mut autoscaler.membership, changes);
    if let Some(ScaleAttempt { from, to, why, .. }) = &autoscaler.memory.confirmed {
        events.push(EventNote::rescaled(*from, *to, why));
    }
    if let Effect::Scaled { from, to } = acted.effect() {
        events.push(EventNote::rescaled(*from, *to, &why(acted, *to)));
        events.extend(never_seen(acted));
    }
    keep_events(context, autoscaler, events, acted.at());
}

/// Returns the warning that goes with a scale to zero on a query that may be wrong (R25).
fn never_seen(acted: &Acted) -> Option<EventNote> {
    let decision = acted.decided().map(|decided| &decided.decision);
    let mut findings = decision
        .filter(|it| it.desired == Replicas::ZERO)?
        .trail
        .findings
        .iter();
    let found = findings.find(|finding| matches!(finding.cause, Cause::NeverSeen { .. }))?;
    let reason = reason::METRIC_NEVER_SEEN.to_owned();
    Some(EventNote::condition(false, reason, explain::cause(&found.cause)))
}

/// Conditions that people wait for, and what happened to members, each once.
fn events(membership: &mut MembershipState, changes: &[ConditionChange]) -> Vec<EventNote> {
    let news = changes.iter().filter(|change| change.is_news);
    let of_conditions =
        news.map(|change| EventNote::condition(change.good, change.reason.clone(), change.message.clone()));
    let of_members = membership.take_events();
    of_members.into_iter().chain(of_conditions).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use autoscaler_api::conditions::{ConditionType, Status, Verdict, reason, set_condition};
    use prometheus_client::encoding::text::encode;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::own_metrics::Metrics;

    #[tokio::test(start_paused = true)]
    async fn a_look_between_two_evaluations_shows_the_conditions_that_it_writes() {
        let server = ScriptedServer::default();
        let context = server.context();
        let (metrics, registry) = Metrics::new(&context.clock);
        let context = Context {
            metrics: Arc::new(metrics),
            ..context
        };
        let (mut autoscaler, _newest) = server.create("web", &context.clock);
        let (name, uid) = (name(&autoscaler.snapshot), autoscaler.snapshot.uid.clone());
        context.metrics.show(name, &uid, Gauges::default(), None);
        let verdict = Verdict {
            condition: ConditionType::AbleToScale,
            status: Status::True,
            reason: reason::READY_FOR_NEW_SCALE,
            message: "it is".to_owned(),
            observed_generation: None,
        };
        let now = autoscaler.now(&context.clock);
        set_condition(&mut autoscaler.status.accepted.conditions, verdict, now);
        report_look(&context, &mut autoscaler).await;
        let mut shown = String::new();
        encode(&mut shown, &registry).unwrap();
        let series = r#"metric_autoscaler_condition{namespace="default",name="web",type="AbleToScale",status="True""#;
        assert!(shown.contains(series), "{shown}");
    }
}
