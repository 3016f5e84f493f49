//! Computes the conditions. The reasons come from the table in `autoscaler-api`.
//!
//! Each message has its own subject, so that `kubectl describe` is easy to scan:
//! - `Ready`: whether the autoscaler works and, if not, the cause and the remedy. Events and GitOps tools show this
//!   message alone.
//! - `ScalingActive`: which metrics are usable. If none is and `Ready` stays True, the cause and the remedy.
//! - `AbleToScale`: the stabilization window, or the result of the last scale write.
//! - `ScalingLimited`: the limit that applies.
//!
//! The full explanation of a decision is in `status.summary`.

use autoscaler_api::Mode;
use autoscaler_api::conditions::{ConditionStatus, ConditionType, Verdict, needs_attention, reason, reason_of_reading};
use autoscaler_api::status::{MAX_SUMMARY, QUERY_LOOKS_WRONG, Summary};
use autoscaler_core::decision::{Asked, MetricStep, Rescale};
use autoscaler_core::removal::Delay;
use autoscaler_core::{Decision, Direction, Limit, LimitCause, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::applied_zero;
use crate::act::{Acted, Effect};
use crate::autoscaler::Autoscaler;
use crate::autoscaler::status::ConditionStates;
use crate::evaluate::blocked::Blocked;
use crate::evaluate::decided::Decided;
use crate::membership::state::MembershipState;
use crate::workload::scale_target::TargetError;

/// The reasons of `ScalingLimited` that cause a warning event.
pub(crate) const LIMITED_BY_METRIC: [&str; 2] = [
    reason::SCALE_DOWN_BLOCKED_BY_METRIC,
    reason::SCALE_DOWN_LIMITED_BY_METRIC,
];

/// A condition whose status or reason has changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConditionChange {
    /// The condition's type.
    pub condition: &'static str,
    /// The new reason.
    pub reason: String,
    /// The new message.
    pub message: String,
    /// Whether the new status is the healthy one for this type, and no gate holds a scale-down.
    pub good: bool,
    /// Whether the change causes an event.
    pub causes_event: bool,
}

impl ConditionChange {
    /// Returns the conditions in `after` whose status or reason differs from `before`.
    pub(crate) fn between(before: &ConditionStates, after: &[Condition]) -> Vec<Self> {
        let ready = ConditionType::Ready.find(after);
        // `ScalingActive` reports the cause of `NoUsableMetric`, even if another problem of `Ready` has hidden it so far.
        let lacks_metrics = ready.is_some_and(|it| it.reason == reason::NO_USABLE_METRIC && !before.contains(it));
        let change = |condition: &Condition| {
            let of: ConditionType = condition.type_.parse().ok()?;
            let is_changed = !before.contains(condition) || lacks_metrics && of == ConditionType::ScalingActive;
            is_changed.then(|| Self {
                condition: of.as_str(),
                reason: condition.reason.clone(),
                message: condition.message.clone(),
                good: condition.status == of.good().as_str() && condition.reason != reason::SHRINK_HELD,
                causes_event: causes_event(of, condition, ready),
            })
        };
        after.iter().filter_map(change).collect()
    }
}

/// Returns whether a change to this condition causes an event. Events are sent for any change of `Ready`, for a failed
/// scale write, for a manifest's 0, for a missing `membership`, and for a metric that blocks scaling down while `Ready` is True. A successful scale
/// write has its own event. Other limits cause none, because they vary with the load.
fn causes_event(of: ConditionType, condition: &Condition, ready: Option<&Condition>) -> bool {
    match of {
        ConditionType::Ready => condition.reason != reason::NO_USABLE_METRIC,
        // The reason `NotProbed` causes no event, because it usually ends at the next membership check.
        ConditionType::MembershipHealthy => condition.reason != reason::NOT_PROBED,
        ConditionType::AbleToScale => condition.reason == reason::FAILED_UPDATE_SCALE,
        ConditionType::ScalingLimited
            if [reason::ZERO_REPLICAS_APPLIED, reason::SHRINK_HELD].contains(&condition.reason.as_str()) =>
        {
            true
        }
        ConditionType::ScalingLimited => {
            ready.is_some_and(|ready| ready.status == ConditionStatus::True.as_str())
                && LIMITED_BY_METRIC.contains(&condition.reason.as_str())
        }
        // `Ready` is True without a usable metric, so this warning takes the place of its event.
        ConditionType::ScalingActive => ready.is_some_and(|ready| ready.reason == reason::NO_USABLE_METRIC),
        // The phases of an operation have their own events.
        ConditionType::MembershipStable => needs_attention(&condition.reason),
        ConditionType::SchedulesValid
        | ConditionType::ForecastAvailable
        | ConditionType::AbleToSelectPods
        | ConditionType::ReplicaCapAvailable
        | ConditionType::AbleToRebalance
        | ConditionType::ReplicasKept => condition.status != ConditionStatus::Unknown.as_str(),
    }
}

/// Sets the four conditions that every autoscaler has.
pub(super) fn update(
    conditions: &mut Vec<Condition>,
    autoscaler: &Autoscaler,
    acted: &Acted,
    summary: &Summary,
    now: Timestamp,
) {
    let verdicts = match acted {
        Acted::Blocked(blocked) => ConditionType::OF_ALL.map(|condition| while_blocked(condition, blocked)),
        Acted::Decided { decided, effect } => {
            let limited = scaling_limited(decided);
            let able = able_to_scale(conditions, &autoscaler.membership, decided, effect, &limited);
            [ready(decided, summary), scaling_active(decided), able, limited]
        }
    };
    for (condition, verdict) in ConditionType::OF_ALL.into_iter().zip(verdicts) {
        condition.set(conditions, Some(verdict), autoscaler.snapshot.generation, now);
    }
}

/// The message of `ScalingLimited` when the autoscaler is blocked or paused.
const NO_DECISION: &str = "no decision was made, so no limit applies";

/// Returns a condition of a blocked autoscaler. `Ready` has the cause, and the others state its consequence.
fn while_blocked(condition: ConditionType, blocked: &Blocked) -> Verdict {
    let status = reason::status_of(condition, blocked.reason);
    let message = match (condition, status) {
        (ConditionType::Ready, _) => blocked.message.as_str(),
        (ConditionType::ScalingActive, _) => "the metrics are not used; see the Ready condition",
        (ConditionType::AbleToScale, Some(ConditionStatus::False)) => {
            "the operator cannot scale the target; see the Ready condition"
        }
        (ConditionType::AbleToScale, _) => "the operator has not tried to scale the target",
        _ => NO_DECISION,
    };
    Verdict::new(status.map_or(reason::NOT_EVALUATED, |_| blocked.reason), message)
}

fn ready(decided: &Decided, summary: &Summary) -> Verdict {
    if let Some(message) = &decided.fight {
        return Verdict::new(reason::CONTENDED, message.clone());
    }
    let decision = &decided.decision;
    let unless_flawed = |reason, message| {
        if decided.seen.spec.has_likely_mistake {
            return Verdict::new(reason, QUERY_LOOKS_WRONG);
        }
        if let Some(profile) = &decided.seen.missing_membership {
            return Verdict::new(reason, explain::membership::missing(profile));
        }
        Verdict::new(reason, message)
    };
    let mut verdict = match unreadable(decision) {
        _ if decision.is_disabled() => Verdict::new(
            reason::SCALING_DISABLED,
            "the autoscaler is paused; scale the target to 1 or more to resume",
        ),
        Some(_) if decided.seen.spec.is_ready_without_metrics => Verdict::new(
            reason::NO_USABLE_METRIC,
            "the autoscaler waits for a usable metric; see the ScalingActive condition",
        ),
        Some(reason) => Verdict::new(reason, no_usable_metric(decided)),
        None if decided.seen.mode == Mode::DryRun => unless_flawed(
            reason::DRY_RUN,
            "the autoscaler works, but does not change the replicas in a dry run",
        ),
        None if decision.metrics().len() == 0 => Verdict::new(working_reason(decision), NO_METRIC_USED),
        None if decision.stays_asleep() => {
            unless_flawed(reason::ASLEEP, "the autoscaler works, and the target is scaled to zero")
        }
        None => unless_flawed(reason::VALID_METRIC_FOUND, "the autoscaler works"),
    };
    // `status.summary` clips a long explanation. A condition has more room, so `Ready` keeps the full text.
    let summary = summary.explanation();
    if summary.chars().count() > MAX_SUMMARY {
        verdict.message = summary;
    }
    verdict
}

/// The message for a decision that has used no metric.
const NO_METRIC_USED: &str = "a minimum or a schedule determines the replicas, so the metrics are not used";

/// Returns the reason of `Ready` and `ScalingActive` for an active autoscaler without a problem.
fn working_reason(decision: &Decision) -> &'static str {
    if decision.stays_asleep() {
        reason::ASLEEP
    } else if decision.metrics().len() == 0 && decision.trail.schedule.is_some() {
        reason::SCHEDULED
    } else {
        reason::VALID_METRIC_FOUND
    }
}

/// Explains why each metric is unusable. Mistakes in the queries come first, because they are the likely cause.
fn no_usable_metric(Decided { decision, seen, .. }: &Decided) -> String {
    let consequence = if decision.stays_asleep() && !decision.has_arrivals() && !decision.wakes_without_series() {
        ", so the target cannot wake"
    } else {
        ""
    };
    let metrics = explain::metrics(decision);
    let cause = if decision.metrics().len() == 1 {
        format!("{metrics}{consequence}")
    } else {
        format!("no metric is usable{consequence}: {metrics}")
    };
    let parts: Vec<&str> = seen.spec.flaws.iter().chain([&cause]).map(String::as_str).collect();
    parts.join("; ")
}

fn scaling_active(decided: &Decided) -> Verdict {
    let decision = &decided.decision;
    if decision.is_disabled() {
        let message = "the metrics are not used while the autoscaler is paused";
        return Verdict::new(reason::SCALING_DISABLED, message);
    }
    let usable = usable_metrics(decision);
    if let Some(reason) = unreadable(decision) {
        if decided.seen.spec.is_ready_without_metrics {
            return Verdict::new(reason, no_usable_metric(decided));
        }
        return Verdict::new(reason, usable);
    }
    if decided.seen.mode == Mode::DryRun {
        // Include every metric's value. A dry run never scales, so only a change to this message causes its status to
        // be written again (R24).
        let message = format!("{usable}; {}", explain::metrics(decision));
        return Verdict::new(reason::DRY_RUN, message);
    }
    // Add the metrics that neither the summary nor `ScalingLimited` describes.
    let summary = explain::summary(decision);
    let message = decision
        .metrics()
        .filter(|step| step.blocks_since().is_none())
        .map(|step| explain::metric_of(decision, step))
        .filter(|description| !summary.contains(description))
        .fold(usable, |message, description| message + "; " + &description);
    Verdict::new(working_reason(decision), message)
}

/// Lists the metrics by name, such as "usable metrics: load; unusable metrics: queue (Failed)".
fn usable_metrics(decision: &Decision) -> String {
    let is_unread = matches!(decision.trail.asked, Asked::Unread { .. });
    let is_usable = |step: &MetricStep| !is_unread && step.proposal.is_some();
    let label = |step: &MetricStep| match step.blocks_since() {
        _ if !is_usable(step) => format!("{} ({})", step.metric, step.reading.class().as_str()),
        Some(_) => format!("{} (scale-up only)", step.metric),
        None => step.metric.clone(),
    };
    let list = |(title, usable): (&str, bool)| {
        let labels: Vec<String> = decision
            .metrics()
            .filter(|step| is_usable(step) == usable)
            .map(label)
            .collect();
        (!labels.is_empty()).then(|| format!("{title} metrics: {}", labels.join(", ")))
    };
    let lists: Vec<String> = [("usable", true), ("unusable", false)]
        .into_iter()
        .filter_map(list)
        .collect();
    if lists.is_empty() {
        return NO_METRIC_USED.to_owned();
    }
    lists.join("; ")
}

/// If no metric is usable, returns the condition reason for the first metric that blocks scaling.
fn unreadable(decision: &Decision) -> Option<&'static str> {
    match decision.trail.asked {
        Asked::Unread { .. } => {
            // A metric with `whenMissing: Ignore` is not the cause.
            let mut blocking = decision.metrics().filter(|step| step.blocks_since().is_some());
            blocking.find_map(|step| reason_of_reading(&step.reading))
        }
        Asked::Merged { .. } | Asked::Nothing | Asked::Disabled => None,
    }
}

fn able_to_scale(
    stored: &[Condition],
    membership: &MembershipState,
    decided: &Decided,
    effect: &Effect,
    limited: &Verdict,
) -> Verdict {
    let decision = &decided.decision;
    // With `spec.membership`, a membership operation writes the replicas, so a failed write is in its report.
    if let Some(why) = membership.report.as_deref().and_then(|report| report.refused.clone()) {
        return Verdict::new(reason::FAILED_UPDATE_SCALE, why);
    }
    match effect {
        Effect::Scaled { from: _, to } => {
            return Verdict::new(reason::SUCCEEDED_RESCALE, explain::rescaled(decision, *to));
        }
        Effect::Failed(error @ TargetError::Forbidden(_)) => {
            return Verdict::new(reason::FORBIDDEN, error.to_string());
        }
        Effect::Failed(error) => return Verdict::new(reason::FAILED_UPDATE_SCALE, error.to_string()),
        Effect::Superseded => {
            let message = "the target kept changing during the evaluation; the operator retries at the next evaluation";
            return Verdict::new(reason::FAILED_UPDATE_SCALE, message);
        }
        Effect::Held | Effect::Queued => {}
    }
    let window = decision.limits().find_map(|limit| match limit.cause {
        LimitCause::Window { direction, .. } => Some((direction, limit)),
        _ => None,
    });
    match window {
        Some((Direction::Down, limit)) => Verdict::new(reason::SCALE_DOWN_STABILIZED, window_message(limit, limited)),
        Some((Direction::Up, limit)) => Verdict::new(reason::SCALE_UP_STABILIZED, window_message(limit, limited)),
        // Keep the message of the last successful scale write until the condition gets another reason.
        None => match rescaled(stored) {
            Some(message) => Verdict::new(reason::SUCCEEDED_RESCALE, message),
            None => Verdict::new(
                reason::READY_FOR_NEW_SCALE,
                "the replicas can be changed, and no stabilization window holds them",
            ),
        },
    }
}

/// Describes a stabilization window. Omits that the history is uncertain if `ScalingLimited` already reports that.
fn window_message(window: &Limit, limited: &Verdict) -> String {
    let mut window = window.clone();
    let is_repeated = explain::limit(&window) == limited.message;
    if let LimitCause::Window { uncertain, .. } = &mut window.cause {
        *uncertain &= !is_repeated;
    }
    explain::limit(&window)
}

/// Returns the stored message of `AbleToScale` if its reason is `SucceededRescale`.
fn rescaled(stored: &[Condition]) -> Option<String> {
    let last = ConditionType::AbleToScale.find(stored)?;
    (last.reason == reason::SUCCEEDED_RESCALE).then(|| last.message.clone())
}

/// Busy pods come first, because they are the last limit. A cap is always reported, because it hides the real demand.
fn scaling_limited(decided: &Decided) -> Verdict {
    if let Some(message) = applied_zero(decided) {
        return Verdict::new(reason::ZERO_REPLICAS_APPLIED, message);
    }
    if let Some(direction) = decided.decision.trail.fight.and_then(|fight| fight.delays) {
        let reason = match direction {
            Direction::Up => reason::SCALE_UP_LIMIT,
            Direction::Down => reason::SCALE_DOWN_LIMIT,
        };
        let why = "the change waits, because another writer reverts the operator's changes; see the Ready condition";
        return Verdict::new(reason, why);
    }
    let decision = &decided.decision;
    let delay = decision.trail.removal.as_ref().and_then(|removal| removal.delay);
    let verdict = match delay.zip(explain::pod_delay(decision)) {
        Some((Delay::Marking | Delay::PreviousStep, why)) => Verdict::new(reason::SELECTING_PODS, why),
        Some((_, why)) => Verdict::new(reason::WAITING_FOR_BUSY_PODS, why),
        None => other_limit(decision),
    };
    match explain::cap(decision) {
        Some(cap) if verdict.reason == reason::DESIRED_WITHIN_RANGE => Verdict::new(reason::CAPPED_BY_QUERY, cap),
        Some(cap) => Verdict::new(verdict.reason, format!("{}; {cap}", verdict.message)),
        None => verdict,
    }
}

fn other_limit(decision: &Decision) -> Verdict {
    if decision.is_disabled() {
        return Verdict::new(reason::NOT_EVALUATED, NO_DECISION);
    }
    let is_unread = matches!(decision.trail.asked, Asked::Unread { .. });
    let has_other_limit =
        decision.limits().any(|limit| limit_reason(limit).is_some()) || explain::blocking(decision).is_some();
    if let Some(schedule) = explain::scheduled(decision).filter(|_| is_unread || !has_other_limit) {
        return Verdict::new(reason::SCHEDULED, schedule);
    }
    if let Some(floor) = decision.floor() {
        let message = format!("fallback.minReplicas ({floor}) applies, because no metric is usable");
        return Verdict::new(reason::FALLBACK_ACTIVE, message);
    }
    if is_unread {
        // A replica count outside the bounds is corrected even without a usable metric.
        let unread = || Verdict::new(reason::NO_USABLE_METRIC, explain::unread(decision));
        return corrected(decision).unwrap_or_else(unread);
    }
    // Do not report `minReplicas` or `maxReplicas` while a stabilization window keeps the replica count from reaching
    // that bound.
    let is_stabilized = decision.limits().any(|limit| limit.cause.is_stabilization());
    let applies = |limit: &&Limit| !(is_stabilized && limit.cause.is_bound());
    let mut limits = decision.limits().filter(applies).rev();
    let limit = limits.find_map(|limit| Some((limit_reason(limit)?, explain::limit(limit))));
    let if_faulty = |reason| {
        if decision.has_data_fault() {
            reason
        } else {
            reason::AWAITING_SAMPLES
        }
    };
    // `maxReplicas` comes before a metric that blocks scaling down, because a shortage of replicas is more urgent.
    match (limit, explain::blocking(decision)) {
        (Some((reason::TOO_MANY_REPLICAS, limit)), Some(blocking)) => {
            return Verdict::new(reason::TOO_MANY_REPLICAS, format!("{limit}; {blocking}"));
        }
        (_, Some(blocking)) => {
            return Verdict::new(if_faulty(reason::SCALE_DOWN_BLOCKED_BY_METRIC), blocking);
        }
        (Some((reason, limit)), None) => return Verdict::new(reason, limit),
        (None, None) => {}
    }
    if let Some(estimated) = explain::estimated(decision) {
        return Verdict::new(if_faulty(reason::SCALE_DOWN_LIMITED_BY_METRIC), estimated);
    }
    if let Some(verdict) = corrected(decision) {
        return verdict;
    }
    if let Some(why) = explain::last_replica(decision).filter(|_| decision.desired.get() == 1) {
        return Verdict::new(reason::LAST_REPLICA_STAYS, why);
    }
    if let Some(step) = decision.metrics().find(|step| step.awaits_replicas()) {
        return Verdict::new(reason::AWAITING_REPLICAS, explain::metric(step));
    }
    if let Some(step) = decision.limited_latency() {
        return Verdict::new(reason::AWAITING_SAMPLES, explain::metric_of(decision, step));
    }
    Verdict::new(reason::DESIRED_WITHIN_RANGE, explain::asked(decision))
}

fn corrected(decision: &Decision) -> Option<Verdict> {
    let Rescale { from, to } = decision.trail.corrected?;
    let reason = if from > to {
        reason::TOO_MANY_REPLICAS
    } else {
        reason::TOO_FEW_REPLICAS
    };
    Some(Verdict::new(reason, explain::reason(decision).unwrap_or_default()))
}

/// Returns the `ScalingLimited` reason for a limit. Returns `None` for a stabilization window, which `AbleToScale`
/// reports, unless the window restarted because the history is uncertain.
fn limit_reason(limit: &Limit) -> Option<&'static str> {
    match &limit.cause {
        LimitCause::MetricNotFresh { .. } => Some(reason::SCALE_DOWN_BLOCKED_BY_METRIC),
        LimitCause::Window { uncertain: true, .. } | LimitCause::DataGap { uncertain: true, .. } => {
            Some(reason::HISTORY_UNCERTAIN)
        }
        LimitCause::Window { uncertain: false, .. } => None,
        LimitCause::Rate { direction } | LimitCause::Disabled { direction } => Some(match direction {
            Direction::Up => reason::SCALE_UP_LIMIT,
            Direction::Down => reason::SCALE_DOWN_LIMIT,
        }),
        LimitCause::Cooldown { .. } => Some(reason::COOLING_DOWN),
        LimitCause::Rollout(_) => Some(reason::ROLLOUT_IN_PROGRESS),
        LimitCause::ClockSkew { .. } => Some(reason::CLOCK_SKEW),
        LimitCause::InvalidPause => Some(reason::SCALE_DOWN_LIMIT),
        LimitCause::MissingMembership { .. } => Some(reason::SHRINK_HELD),
        LimitCause::DataGap { uncertain: false, .. } => Some(reason::DATA_GAP),
        LimitCause::AwaitsSamples { .. } => Some(reason::AWAITING_SAMPLES),
        LimitCause::Min => Some(reason::TOO_FEW_REPLICAS),
        LimitCause::Max => Some(reason::TOO_MANY_REPLICAS),
    }
}
