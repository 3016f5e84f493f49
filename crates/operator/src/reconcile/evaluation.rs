//! Runs [`Evaluation`] on an observed target, with the steps that only the operator has.

use std::collections::HashMap;
use std::pin::Pin;

use autoscaler_api::Mode;
use autoscaler_api::conditions::reason;
use autoscaler_core::forecast::Forecast;
use autoscaler_core::{Fight, History, MetricPolicy, Reading, explain};
use autoscaler_evaluation::{Evaluation, Host, Memory, Target};
use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use crate::autoscaler::Autoscaler;
use crate::autoscaler::queue_entry::HELD_UP;
use crate::busy_pods::evaluate::find_busy_pods;
use crate::context::Context;
use crate::evaluate::blocked::Blocked;
use crate::evaluate::decided::Decided;
use crate::evaluate::observe::contended_with_members;
use crate::evaluate::queries::QueryBackend;
use crate::evaluate::query_deadline::QueryDeadline;
use crate::evaluate::seen::Seen;
use crate::forecasts::{Request, Unavailable};
use crate::membership::reconcile::poll_members_while;

/// Reads the metrics and decides on a replica count, without changing it. Returns `None` if leadership ends first, which
/// cancels `stop`.
pub(super) async fn evaluate(
    context: &Context,
    backend: &impl QueryBackend,
    autoscaler: &mut Autoscaler,
    mut seen: Box<Seen>,
    stop: &CancellationToken,
) -> Option<Result<Box<Decided>, Blocked>> {
    let mut host = OperatorHost {
        context,
        backend,
        autoscaler,
        seen: &seen,
        stop,
        missing_forecasts: Vec::new(),
    };
    let known_types = host.autoscaler.memory.evaluation.is_counter.clone();
    let mut evaluation = Evaluation::read(&seen.spec, Box::new(seen.evaluation_target()), &mut host).await?;
    let has_new_types = host.autoscaler.memory.evaluation.is_counter != known_types;
    if has_new_types {
        host.autoscaler.apply_declared_types();
    }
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

    let mut tentative = evaluation.decide(&mut host).await?;
    let mut owned_pods = HashMap::new();
    if let Some(spec) = &seen.spec.busy_pods {
        let find = find_busy_pods(
            context,
            backend,
            host.autoscaler,
            &seen,
            spec,
            &evaluation,
            &tentative.decision,
        );
        let (pods, owned) = stop.run_until_cancelled(Box::pin(find)).await?;
        tentative = evaluation.decide_with_pods(pods, &mut host);
        owned_pods = owned;
    }
    let (replicas, now) = (evaluation.target().observation.replicas, evaluation.target().now);
    let outcome = evaluation.finish(tentative, &mut host);
    let missing_forecasts = host.missing_forecasts;

    // A membership operation may have scaled the target while the queries ran.
    if replicas != seen.target.replicas.unwrap_or_default() {
        seen.target.replicas = Some(replicas);
    }
    seen.now = now;
    if has_new_types && let Ok(spec) = &autoscaler.spec {
        seen.spec.has_likely_mistake = spec.has_likely_mistake;
        seen.spec.flaws.clone_from(&spec.flaws);
        seen.spec
            .flaws
            .extend(autoscaler.snapshot.requests.invalid_pause_message());
    }
    if autoscaler.queue_entry.is_held_up(seen.spec.interval) {
        seen.spec.notes.push(HELD_UP.to_owned());
    }
    let fight = match check_fight(outcome.decision.trail.fight, &seen, autoscaler) {
        Ok(fight) => fight,
        Err(blocked) => return Some(Err(blocked)),
    };
    Some(Ok(Box::new(Decided {
        decision: outcome.decision,
        free: outcome.free,
        fight,
        observation: outcome.observation,
        cap: outcome.cap,
        missing_forecasts,
        owned_pods,
        seen,
    })))
}

/// Returns the message about a fight, which names the writer that reverts the operator's changes. With
/// `spec.membership`, such a writer blocks the decision instead (R22).
fn check_fight(fight: Option<Fight>, seen: &Seen, autoscaler: &mut Autoscaler) -> Result<Option<String>, Blocked> {
    let has_members = autoscaler.has_members();
    let memory = &mut autoscaler.memory;
    if has_members
        && seen.mode == Mode::Active
        && let Some(message) = contended_with_members(memory, &seen.spec.policy, &seen.target, seen.now)
    {
        memory.history.acting = false;
        return Err(Blocked::new(reason::CONTENDED, message, seen.now).with_target(&seen.target));
    }
    // Keep the name between a tool's late resets.
    if fight.is_none() && memory.history.changes.contention(seen.now).is_none() {
        memory.reverter = None;
    }
    Ok(fight.map(|fight| explain::fight(fight, memory.note_reverter(&seen.target))))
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

/// The operator, as the host of one evaluation. It keeps checking the members while a query waits.
struct OperatorHost<'a, B> {
    context: &'a Context,
    backend: &'a B,
    autoscaler: &'a mut Autoscaler,
    seen: &'a Seen,
    /// The token that the end of leadership cancels.
    stop: &'a CancellationToken,
    /// The metrics that could have had a forecast at the last decision but had none, with the reason.
    missing_forecasts: Vec<(String, Unavailable)>,
}

impl<'a, B: QueryBackend> Host for OperatorHost<'a, B> {
    type Source = B::Source<'a>;

    fn source(&self) -> Self::Source {
        let timeout = QueryDeadline::begin(self.context, self.seen.spec.interval);
        self.backend.source(self.seen, timeout)
    }

    async fn wait<T>(&mut self, target: &mut Target, answers: Pin<Box<impl Future<Output = T>>>) -> Option<T> {
        let (answers, resized) = poll_members_while(self.context, self.autoscaler, self.stop, answers).await?;
        // Otherwise the decision would attribute an operation's scale write to another writer.
        if let Some((replicas, now)) = resized {
            target.observation.replicas = replicas;
            target.now = now;
        }
        let (membership, name) = (&self.autoscaler.membership, &self.seen.reference.name);
        target.observation.leaver = membership.current.leaver(name);
        target.has_member_goal = membership.goal().is_some();
        Some(answers)
    }

    fn state(&mut self) -> (&mut History, &mut Memory) {
        let memory = &mut self.autoscaler.memory;
        (&mut memory.history, &mut memory.evaluation)
    }

    fn forecast(&mut self, metric: &MetricPolicy, reading: &Reading, now: Timestamp) -> Option<Forecast> {
        let forecast = self.autoscaler.forecasts.forecast(metric, reading, now)?;
        self.missing_forecasts.retain(|(name, _)| *name != metric.name);
        if let Err(why) = &forecast {
            self.missing_forecasts.push((metric.name.clone(), why.clone()));
        }
        forecast.ok()
    }
}
