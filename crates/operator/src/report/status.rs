//! Builds the status from the result of an evaluation, and decides whether it is worth a write. Does no I/O.
//!
//! The status has no heartbeat, which would be a write in a steady state (R24). It names the operator's Lease instead,
//! so the plugin can tell whether that operator runs, whatever its namespace and however many are installed.

mod cap;
mod change;
mod conditions;
mod planning;
pub(super) mod resets;

use autoscaler_api::conditions::{clip, reason};
use autoscaler_api::status::{LoggedChange, MAX_DECISION, MAX_DECISIONS, MAX_METRIC_REASON, MAX_TARGETS, Summary};
use autoscaler_api::{MetricStatus, Mode, Status};
use autoscaler_core::decision::{MetricStep, Part};
use autoscaler_core::history::Readiness;
use autoscaler_core::queue::{self, QueuePart};
use autoscaler_core::{Cause, Reading, Replicas, TargetKind, explain};
use autoscaler_evaluation::spec::{CompiledSpec, QueryMetric};
use autoscaler_promql::Pick;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::act::{Acted, Effect};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::busy_pods::status::set_busy_pods;
use crate::evaluate::blocked::Blocked;
use crate::evaluate::decided::Decided;
use crate::evaluate::seen::Seen;
use crate::membership::status::{correct_for_members, describe_members, set_membership};
use crate::workload::pods::PodsError;
pub(crate) use change::{is_worth_writing, refresh_before};
pub(crate) use conditions::{ConditionChange, LIMITED_BY_METRIC};

/// Builds the status after an evaluation. `stored` is the newest status before it, and `mode` the effective mode.
pub(crate) fn after(
    autoscaler: &Autoscaler,
    stored: &Status,
    acted: &Acted,
    mode: Option<Mode>,
    now: Timestamp,
) -> Status {
    let (mut status, mut summary) = match acted {
        Acted::Blocked(blocked) => (
            blocked_status(stored, blocked),
            Summary::from_obstacle(&blocked.message),
        ),
        Acted::Decided { decided, effect } => (
            decided_status(&autoscaler.memory, stored, decided, effect),
            summary(decided, &autoscaler.memory),
        ),
    };
    conditions::update(&mut status.conditions, autoscaler, acted, &summary, now);
    planning::update(&mut status, autoscaler, acted, now);
    set_busy_pods(&mut status, autoscaler, acted, now);
    cap::update(&mut status, autoscaler, acted, now);
    if let Some(decided) = acted.decided() {
        correct_for_members(&mut status.conditions, &mut summary, &autoscaler.membership, decided);
    }
    add_members(&mut status, Some(summary), autoscaler, now);
    status.effective_mode = mode;
    let memory = &autoscaler.memory;
    let is_same_target = stored.target_uid == memory.target_uid;
    status.replicas_reset = if is_same_target {
        stored.replicas_reset.clone()
    } else {
        None
    };
    resets::update(&mut status, autoscaler, acted, now);
    status.observed_generation = match autoscaler.status.delayed_generation {
        // Flux would call a status without this field current. -1 is the CRD's default.
        Some(_) => stored.observed_generation.or(Some(-1)),
        None => Some(autoscaler.snapshot.generation),
    };
    status.observed_at = Some(time(now));
    remember(&mut status, memory);
    status.readiness_loss = memory.readiness_loss.encode();
    let with_series = &memory.evaluation.queries_with_series;
    status.queries_with_series = (!with_series.is_empty()).then(|| with_series.join(" "));
    status.target_uid.clone_from(&memory.target_uid);
    status
}

/// Builds the status after a membership check between two evaluations. Updates only membership and history fields.
pub(crate) fn after_membership_check(autoscaler: &Autoscaler, now: Timestamp) -> Status {
    let mut status = autoscaler.status.newest();
    let summary = status.summary.as_deref().map(Summary::parse);
    add_members(&mut status, summary, autoscaler, now);
    remember(&mut status, &autoscaler.memory);
    status
}

/// Copies the state that the next leader needs into the status.
fn remember(status: &mut Status, memory: &Memory) {
    let history = &memory.history;
    status.history = Some(history.encode());
    // A scale write that got no response may still have removed the last replica.
    let unanswered = memory
        .unconfirmed
        .as_ref()
        .filter(|attempt| attempt.to == Replicas::ZERO);
    status.asleep_since = history.sleep.since.or(unanswered.map(|attempt| attempt.at)).map(time);
    status.idle_since = history.sleep.idle_since.map(time);
    status.sources.clone_from(&memory.sources.identities);
    status.last_replicas = history.last_replicas.map(Replicas::as_i32);
    status.readiness = (history.readiness != Readiness::default()).then(|| history.readiness.encode());
}

/// Adds the result of the last membership check to the status, and renders the summary.
fn add_members(status: &mut Status, summary: Option<Summary>, autoscaler: &Autoscaler, now: Timestamp) {
    set_membership(status, autoscaler, now);
    status.lowering_exception = autoscaler.exception.as_deref().cloned();
    let report = autoscaler.membership.report.as_deref();
    if let Some(write) = report.and_then(|report| report.scaled.as_deref()) {
        record_write(status, write);
        status.last_scale_time = Some(time(now));
        status.current_replicas = autoscaler.memory.history.last_replicas.map(Replicas::as_i32);
    }
    if let Some(mut summary) = summary {
        summary.members = describe_members(status, summary.is_blocked).map(str::to_owned);
        status.summary = Some(summary.render());
    }
}

fn decided_status(memory: &Memory, stored: &Status, decided: &Decided, effect: &Effect) -> Status {
    let decision = &decided.decision;
    let scaled = matches!(effect, Effect::Scaled { .. }) || memory.confirmed.is_some();
    let mut status = Status {
        change_log: stored.change_log.clone(),
        conditions: stored.conditions.clone(),
        current_metrics: decision.metrics().map(|step| metric(decided, step)).collect(),
        current_replicas: Some(decision.current.as_i32()),
        decisions: stored.decisions.clone(),
        desired_replicas: Some(decision.desired.as_i32()),
        last_scale_time: if scaled {
            Some(time(decision.at))
        } else {
            stored.last_scale_time.clone()
        },
        next_change_time: decision.next_change.map(time),
        not_ready_since: memory
            .shortage
            .as_ref()
            .and_then(|short| short.lasting(decision.at))
            .map(time),
        targets: Some(clip(explain::targets(decision), MAX_TARGETS)),
        ..Status::default()
    };
    record_changes(&mut status, memory, stored, decided, effect);
    status
}

/// Builds the status when no decision is possible. Keeps past decisions, and clears the metrics. A paused autoscaler
/// does not read its target, so its replica count is cleared too.
fn blocked_status(stored: &Status, blocked: &Blocked) -> Status {
    let mut status = Status {
        current_metrics: Vec::new(),
        desired_replicas: None,
        next_change_time: None,
        not_ready_since: None,
        targets: None,
        ..stored.clone()
    };
    if let Some(replicas) = blocked.target.as_ref().and_then(|target| target.replicas) {
        status.current_replicas = Some(replicas.as_i32());
    } else if blocked.reason == reason::PAUSED {
        status.current_replicas = None;
    }
    status
}

/// Returns the full explanation of a decision, with the warnings and notes about the spec.
fn summary(decided: &Decided, memory: &Memory) -> Summary {
    let text = match decided.seen.mode {
        Mode::DryRun => explain::dry_run(&decided.decision),
        Mode::Active | Mode::Paused => explain::summary(&decided.decision),
    };
    let CompiledSpec { flaws, notes, .. } = &decided.seen.spec;
    let zero = applied_zero(decided);
    let fight = decided.fight.as_ref();
    let other_writer = fight.or(zero.as_ref()).or(decided.seen.tool_ownership.as_ref());
    let mut queues = memory.evaluation.own_queues.iter();
    let copies = queues.find_map(|metric| explain::copies_of_a_queue(&decided.decision, metric));
    let usage = memory.evaluation.steady_usage.as_ref().map(ToString::to_string);
    let notes = copies.iter().chain(&usage).chain(other_writer).chain(notes);
    Summary::new(flaws.clone(), text, notes.cloned().collect())
}

/// Describes a pause that is probably a mistake, because its 0 did not come through the scale subresource (R25).
fn applied_zero(Decided { decision, seen, .. }: &Decided) -> Option<String> {
    if !decision.is_disabled() || seen.target.is_set_through_scale {
        return None;
    }
    Some(format!(
        "{} set spec.replicas to 0, so the target stays stopped whatever its load: while it is at 0, remove replicas \
         from the manifest and apply it, which starts one replica; if it runs again by then, do not just remove the \
         field, but follow docs/guide/gitops.md",
        seen.target.last_set_by.as_ref()?
    ))
}

fn metric(decided: &Decided, step: &MetricStep) -> MetricStatus {
    let Decided { decision, seen, .. } = decided;
    let (messages, since) = match step.part {
        Part::Counts => {
            let mut findings = step.findings();
            let findings = findings.find(|finding| !matches!(finding.cause, Cause::CannotWake { .. }));
            let estimated_since = decision.history.estimated_since.get(&step.metric);
            let is_explained = findings.is_some() || step.queue.is_some();
            (
                is_explained.then(|| explain::metric_of(decision, step)),
                estimated_since.copied().map(time),
            )
        }
        Part::AssumedZero | Part::Ignored => (Some(explain::metric_of(decision, step)), None),
        Part::BlocksShrink { since } => (Some(explain::reading_in(decision, step)), Some(time(since))),
    };
    let notes = [
        unprobeable(seen, step),
        lock_is_off(seen, step),
        not_picked(seen, step),
        planning::no_forecast(decided, &step.metric),
    ];
    let messages: Vec<String> = messages.into_iter().chain(notes.into_iter().flatten()).collect();
    let reason = (!messages.is_empty()).then(|| clip(messages.join("; "), MAX_METRIC_REASON));
    MetricStatus {
        name: step.metric.clone(),
        prediction: step.forecast.map(|forecast| forecast.total().to_string()),
        prediction_error: step.forecast.map(|forecast| forecast.margin.to_string()),
        proposal: step.proposal.map(|proposal| proposal.replicas.as_i32()),
        reading: step.reading.class().as_str().to_owned(),
        reason,
        since,
        target: step.target.map(|target| explain::amount(target, target.amount())),
        target_type: step.target.map(|target| match target.kind() {
            TargetKind::Value => "Value".to_owned(),
            TargetKind::AverageValue => "AverageValue".to_owned(),
            TargetKind::Utilization => "Utilization".to_owned(),
        }),
        value: step
            .target
            .zip(step.proposal)
            .map(|(target, proposal)| explain::amount(target, proposal.compared)),
    }
}

/// Returns a note that lists the labels in the field `prometheus.series`, if they do not select exactly one series.
fn not_picked(seen: &Seen, step: &MetricStep) -> Option<String> {
    let metric = seen.spec.query(&step.metric)?;
    let Pick(labels) = metric.query.pick()?;
    matches!(step.reading, Reading::Missing { .. } | Reading::TooMany { .. }).then(|| {
        let labels: Vec<_> = labels.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
        format!(
            "only series with {} are used, as set in prometheus.series",
            labels.join(", ")
        )
    })
}

/// Returns the query of a metric, or the queries of the queue.
fn queries_of<'a>(seen: &'a Seen, step: &'a MetricStep) -> impl Iterator<Item = &'a QueryMetric> {
    let is_own = |name: &str| name == step.metric || step.metric == queue::NAME && QueuePart::from_name(name).is_some();
    seen.spec.queries().filter(move |it| is_own(&it.name))
}

/// Returns a note on why the lock for unready replicas cannot work, if their number is unknown (R2).
fn lock_is_off(seen: &Seen, step: &MetricStep) -> Option<String> {
    let has_lock = queries_of(seen, step).any(|it| it.checks.has_lock);
    if !has_lock || seen.target.ready.is_some() || seen.target.replicas.unwrap_or_default() == Replicas::ZERO {
        return None;
    }
    let why = match &seen.pods {
        Err(error @ (PodsError::NotListed(_) | PodsError::Stale(_))) => error.to_string(),
        // The target has had Ready replicas, so now it has none.
        _ if seen.readiness_loss.started().is_some() => return None,
        Err(error) => error.to_string(),
        Ok(_) => "no pod matches its selector".to_owned(),
    };
    Some(format!(
        "unready pods do not block scaling down, because the target has no status.readyReplicas, and {why}"
    ))
}

/// Returns a note on why the data checks cannot probe a query, if they cannot. The only protection is then to block
/// scaling down for one lookback after a data gap (R2).
fn unprobeable(seen: &Seen, step: &MetricStep) -> Option<String> {
    /// The maximum length of the cause, which can contain a selector of any length.
    const MAX_SENTENCE: usize = 256;
    let metric = queries_of(seen, step).find(|it| it.checks.is_checked && it.query.plan().is_err())?;
    let query = &metric.query;
    let why = clip(query.plan().err()?.to_string(), MAX_SENTENCE);
    match step.reading {
        // The failure already explains why the query was not sent.
        Reading::Failed(_) => None,
        Reading::Fresh { .. } => Some(format!(
            "after a gap, scaling down is blocked for {}, because the query cannot be probed: {why}",
            explain::span(query.look_back())
        )),
        _ => {
            let wants_zero = metric.checks.counts_as_zero(&step.reading);
            let remedy =
                wants_zero.then_some("; so whenMissing: Zero and whenNaN: Zero apply only with dataChecks: Disabled");
            Some(format!(
                "the query cannot be probed: {why}{}",
                remedy.unwrap_or_default()
            ))
        }
    }
}

/// Records the changes of the replica count that an evaluation has found or made.
fn record_changes(status: &mut Status, memory: &Memory, stored: &Status, decided: &Decided, effect: &Effect) {
    let decision = &decided.decision;
    let change = |from, to, cause| LoggedChange::new(decision.at, from, to, cause);
    if let Some(foreign) = decision.trail.foreign_change {
        let by = decided.seen.target.last_set_by.as_deref();
        let line = match resets::warning(decided) {
            Some(why) => explain::line(foreign, decision.at, " by another writer", &why),
            None => explain::foreign_change(foreign, decision.at, by),
        };
        record(
            status,
            line,
            change(foreign.from, foreign.to, explain::another_writer(by)),
        );
    }
    if let Some(write) = &memory.confirmed {
        record_write(status, write);
    }
    if decided.seen.mode == Mode::DryRun
        && let Some((from, to)) = decision.change()
        && stored.desired_replicas != Some(to.as_i32())
    {
        let cause = format!("{} (dry run)", explain::decider(decision));
        record(status, explain::change_of_dry_run(decision), change(from, to, cause));
    }
    if let Effect::Scaled { from, to } = *effect {
        let cause = explain::decider(decision);
        record(status, explain::change(decision, to), change(from, to, cause));
    }
}

fn record_write(status: &mut Status, write: &ScaleAttempt) {
    let change = LoggedChange::new(write.at, write.from, write.to, write.cause.clone());
    record(status, write.line.clone(), change);
}

/// Adds a change to `status.changeLog`, and its `line` to `status.decisions`, within the limits of the schema.
fn record(status: &mut Status, line: String, change: LoggedChange) {
    status.change_log.get_or_insert_default().record(change);
    status.decisions.push(clip(line, MAX_DECISION));
    let surplus = status.decisions.len().saturating_sub(MAX_DECISIONS);
    status.decisions.drain(..surplus);
}

fn time(at: Timestamp) -> Time {
    Time(explain::whole_seconds(at))
}

#[cfg(test)]
mod tests;
