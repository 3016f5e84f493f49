//! What was done becomes status, events, metrics and one line of log.

mod grace;
mod status;

use std::time::Duration;

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::reason;
use autoscaler_core::decision::MetricStep;
use autoscaler_core::{Decision, Replicas, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use self::status::is_worth_writing;
use crate::act::{Acted, Effect};
use crate::api_server::events::{BURST, EventNote};
use crate::api_server::queue::Priority;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::membership::MembershipState;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::autoscaler::status::StoredStatus;
use crate::autoscaler::ticket::Ticket;
use crate::context::Context;
use crate::evaluate::observe::Blocked;
use crate::metrics::{
    ConditionGauge, EvaluationOutcome, EventOutcome, Gauges, ObjectName, OperationGauge, ReadingGauges,
};
use crate::queueing;
use crate::status_store;
use status::ConditionChange;

/// How long events may still wait for a place when the term ends: the next leader would not send them.
const LAST_EVENTS: Duration = Duration::from_secs(2);

/// Reports.
pub(crate) async fn report(context: &Context, autoscaler: &mut Autoscaler, acted: Acted) -> EvaluationOutcome {
    if grace::withhold(autoscaler, &acted) {
        gauge(context, autoscaler, &acted, &autoscaler.status.newest().conditions);
        Box::pin(report_look(context, autoscaler)).await;
        return outcome(&acted);
    }
    let now = acted.at();
    let next = status::after(autoscaler, &acted, now);
    let changes = news(&mut autoscaler.status, &next);
    log(autoscaler, &acted, &changes);
    gauge(context, autoscaler, &acted, &next.conditions);
    note_events(context, autoscaler, &acted, &changes);
    let outcome = outcome(&acted);
    // Thousands may wait at once, and none of them needs this any more.
    drop((acted, changes));
    deliver(context, autoscaler, next, now).await;
    outcome
}

/// Reports a look at the members between two evaluations.
pub(crate) async fn report_look(context: &Context, autoscaler: &mut Autoscaler) {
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
    deliver(context, autoscaler, next, now).await;
}

/// At the end of a term: stores what was withheld or has waited, so that the next leader can go on at once.
pub(crate) async fn flush(context: &Context, autoscaler: &mut Autoscaler) {
    let now = autoscaler.now(&context.clock);
    let (stored, next) = (&autoscaler.status, status::after_look(autoscaler, now));
    // A memory that was found incomplete since then is whole only after another decision (R16).
    let is_unsent = if stored.is_flushed() {
        stored.withheld_since.is_some()
    } else {
        autoscaler.ticket.age().is_some() && next.history == stored.newest().history
    };
    if autoscaler.is_deleted() {
        return;
    }
    if is_unsent {
        send(context, autoscaler, &next).await;
    }
    autoscaler.ticket = Ticket::default();
    autoscaler.ticket.renew(context.clock.boot().plus(LAST_EVENTS));
    send_events(context, autoscaler).await;
}

/// First what is to be remembered, then the events. What finds no place in time is kept for the next turn.
async fn deliver(context: &Context, autoscaler: &mut Autoscaler, next: MetricAutoscalerStatus, now: Timestamp) {
    let news = is_news(&autoscaler.status, &next, now);
    if autoscaler.status.is_due(news, context.clock.boot()) {
        let Some(placed) = queueing::wait(context, autoscaler, Priority::Status).await else {
            return autoscaler.status.keep(&next);
        };
        if let Some(Unsaid) = Box::pin(write(&placed, autoscaler, &next)).await {
            Box::pin(say_refused(&placed, autoscaler, now)).await;
        }
    } else if news {
        autoscaler.status.keep(&next);
    }
    drop(next);
    send_events(context, autoscaler).await;
}

async fn send_events(context: &Context, autoscaler: &mut Autoscaler) {
    while !autoscaler.events.is_empty()
        && let Some(placed) = queueing::wait(context, autoscaler, Priority::Event).await
        && let Some((event, at)) = autoscaler.events.pop_front()
    {
        Box::pin(context.events.send(&placed.guard, &autoscaler.snapshot, event, at)).await;
    }
    autoscaler.events.shrink_to_fit();
}

/// While a bad reading is withheld, so is its trace in the memory.
fn is_news(stored: &StoredStatus, next: &MetricAutoscalerStatus, now: Timestamp) -> bool {
    let accepted = &stored.accepted;
    if stored.withheld_since.is_none() {
        return is_worth_writing(accepted, next, now);
    }
    let without_it = MetricAutoscalerStatus {
        history: accepted.history.clone(),
        idle_since: accepted.idle_since.clone(),
        ..next.clone()
    };
    is_worth_writing(accepted, &without_it, now)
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
    }
    keep_events(context, autoscaler, events, acted.at());
}

/// Conditions that people wait for, and what happened to members, each once.
fn events(membership: &mut MembershipState, changes: &[ConditionChange]) -> Vec<EventNote> {
    let news = changes.iter().filter(|change| change.is_news);
    let of_conditions =
        news.map(|change| EventNote::condition(change.good, change.reason.clone(), change.message.clone()));
    let of_members = membership.take_events();
    of_members.into_iter().chain(of_conditions).collect()
}

/// No more of them than may be sent at once: the oldest go.
fn keep_events(context: &Context, autoscaler: &mut Autoscaler, events: Vec<EventNote>, now: Timestamp) {
    autoscaler.events.extend(events.into_iter().map(|event| (event, now)));
    while autoscaler.events.len() > BURST as usize {
        autoscaler.events.pop_front();
        context.metrics.event(EventOutcome::Dropped);
    }
}

/// A status was refused for what the definition lacks, and nobody has been told yet.
struct Unsaid;

/// Writes the status, or what a definition that is too old takes of it.
async fn write(context: &Context, autoscaler: &mut Autoscaler, next: &MetricAutoscalerStatus) -> Option<Unsaid> {
    let Some(refused) = autoscaler.status.outdated_crd.take() else {
        send(context, autoscaler, next).await;
        return autoscaler.status.outdated_crd.is_some().then_some(Unsaid);
    };
    // The definition may have been updated meanwhile.
    if send(context, autoscaler, &refused.again(next)).await {
        return None;
    }
    autoscaler.status.outdated_crd = Some(refused);
    let said = ConditionChange::between(&autoscaler.status.accepted.conditions, &next.conditions).is_empty();
    (!said).then_some(Unsaid)
}

/// Returns whether it was accepted.
pub(crate) async fn send(context: &Context, autoscaler: &mut Autoscaler, next: &MetricAutoscalerStatus) -> bool {
    let written = status_store::send(context, &autoscaler.snapshot, &mut autoscaler.status, next).await;
    autoscaler.note_write(written)
}

/// Says that the status was refused, with what was accepted before.
async fn say_refused(context: &Context, autoscaler: &mut Autoscaler, now: Timestamp) {
    let message = autoscaler
        .status
        .outdated_crd
        .as_ref()
        .map(ToString::to_string)
        .unwrap_or_default();
    let acted = Acted::blocked(Blocked::new(reason::OUTDATED_DEFINITION, message, now));
    let accepted = MetricAutoscalerStatus {
        conditions: status::after(autoscaler, &acted, now).conditions,
        ..autoscaler.status.accepted.clone()
    };
    let changes = news(&mut autoscaler.status, &accepted);
    log(autoscaler, &acted, &changes);
    send(context, autoscaler, &accepted).await;
    // What matters is still to be stored.
    autoscaler.status.owe();
    note_events(context, autoscaler, &acted, &changes);
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use autoscaler_api::conditions::{ConditionType, Status, Verdict, set_condition};
    use prometheus_client::encoding::text::encode;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::metrics::Metrics;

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
