//! What follows from one look: an operation begins, goes on, or ends. What is intended is stored before it is done; a write
//! that is lost means that nothing is done. What is sent is guarded by what was true just before (M15); what is written, by what
//! must still be true (M3).

use std::time::Duration;

use autoscaler_api::conditions::{ConditionType, Status, clip, reason};
use autoscaler_api::status::{MAX_CONDITION_MESSAGE, MAX_DOING, MAX_RECORD};
use autoscaler_api::{MetricAutoscalerStatus, OperationStatus};
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{
    AbortCause, Effect, Ended, Event, Idle, Leave, Operation, PROOF_LIFETIME, Reply, Then, Wait, Work, adopt,
    begin as core_begin, step,
};
use autoscaler_core::{Change, ChangeCause, Replicas};
use autoscaler_member_client::{ActRequest, Acted, Members};
use jiff::Timestamp;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::Api;
use kube::api::Patch;
use serde_json::Value;
use tokio_util::task::AbortOnDropHandle;

use super::live_target::{ApiError, LiveTarget, Reader};
use super::member_check::{MemberCheck, reader};
use super::{conditions, finalizer, waits};
use crate::api_server::events::EventNote;
use crate::api_server::guard::CallError;
use crate::autoscaler::membership::intent::Intent;
use crate::autoscaler::membership::{CurrentOperation, MembershipReport, MembershipState};
use crate::autoscaler::membership_parts::MembershipParts;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::clock::BootTime;
use crate::context::Context;
use crate::own_metrics::ScaleWriteOutcome;
use crate::status_store::{store, store_as_asked};
use crate::workload::scale_target::{compare_and_swap, only_at_version, patch_scale, replicas_of};

/// Where the next look only confirms what this one found.
const SOON: Duration = Duration::from_millis(100);

/// Which operation begins, if any.
pub(super) fn begin(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    look: &MemberCheck,
    intent: &Intent,
) -> MembershipReport {
    let (now, requests, membership) = (look.now, &parts.snapshot.requests, &mut *parts.membership);
    let healthy = conditions::healthy(look, None);
    let machine = look.profile.compiled.machine();
    let name = |ordinal| Members::name(&look.profile.compiled, &look.live.cluster, ordinal);
    let replicas = look.world.target.replicas;
    let wanted = look.world.wish.desired;
    let id = id_of(replicas, now);
    let retry = membership.past.retry(intent.cooldown, now);
    let at_rest = |past: &_, idle: &_| conditions::at_rest(idle, past, retry, wanted < replicas, requests);
    if !intent.may_begin() {
        let idle = intent.idle();
        return MembershipReport::new(healthy, at_rest(&membership.past, &idle));
    }
    let adopted = adopt(&look.world, machine, look.about, name, &id, now);
    let begun = adopted.map_or_else(|| core_begin(&look.world, machine, name, &id, now), Ok);
    let operation = match begun {
        Ok(operation) => look.profile.compiled.outliving().begun(operation, &look.world),
        Err(idle) => {
            if matches!(idle, Idle::AtGoal | Idle::Held) {
                membership.past.goal = None;
                membership.satisfied = Some(intent.clone());
            }
            return MembershipReport::new(healthy, at_rest(&membership.past, &idle));
        }
    };
    let is_shrink = operation.work == Work::Leave(Leave::Gating);
    if is_shrink && retry != autoscaler_core::membership::Retry::Now {
        return MembershipReport::new(healthy, at_rest(&membership.past, &Idle::AtGoal));
    }
    if operation.encode().len() > MAX_RECORD {
        let why = "the cluster has more members than can be remembered, so no operation begins";
        return MembershipReport::new(healthy, (Status::Unknown, reason::NOT_PROBED, why.to_owned()));
    }
    membership.past.begins(&operation);
    membership.profile = Some(look.profile.clone());
    let (stable, doing) = conditions::under_way(&operation, None, requests);
    let mut report = MembershipReport::new(healthy, stable);
    report
        .events
        .push(EventNote::operation(reason::OPERATION_BEGUN, false, doing.clone()));
    report.doing = Some(doing);
    membership.current = CurrentOperation::Operation(Box::new(operation));
    look_soon(context, membership);
    report
}

/// The size, and the time in milliseconds: unique, and short enough for an annotation.
fn id_of(replicas: Replicas, now: Timestamp) -> String {
    format!("at-{replicas}-{:x}", now.as_millisecond())
}

/// An operation goes on.
pub(super) async fn advance(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    look: &MemberCheck,
    before: Operation,
) -> MembershipReport {
    let machine = look.profile.compiled.machine();
    let next = look.step(&before);
    let after = next.operation;
    let wait = match &next.then {
        Then::Wait(wait) => Some(wait.clone()),
        Then::Act(_) | Then::Look | Then::End(_) => None,
    };
    let described = wait.as_ref().map(|wait| waits::describe(&after, wait, look));
    let (stable, doing) = conditions::under_way(&after, described, &parts.snapshot.requests);
    let mut report = MembershipReport::new(conditions::healthy(look, Some(&after)), stable);
    if let Some(error) = parts.membership.act_error.as_ref().filter(|_| wait.is_some()) {
        report.add(format!("the last request failed: {error}"));
    }
    let is_join = matches!(after.work, Work::Join(_));
    let kept_back = look.live.kept_back(after.member.ordinal).filter(|_| is_join);
    let is_held = wait == Some(Wait::Agreement) && is_join;
    let lost =
        || conditions::without_majority(&look.world, machine.quorum, parts.membership.past.agreed).filter(|_| is_held);
    if let Some(why) = kept_back.or_else(lost) {
        report.add(&why);
        report.doing = Some(format!("{doing}; {why}"));
    } else {
        report.doing = Some(doing);
    }
    if let Some(right) = &look.lacks {
        report.healthy = (Status::False, reason::FORBIDDEN, right.to_string());
    }
    report.events.extend(conditions::advanced(&before, &after));
    let is_stuck = wait.as_ref().is_some_and(waits::is_stalled);
    let was_stuck = std::mem::replace(&mut parts.membership.is_stuck, is_stuck);
    if is_stuck && !was_stuck {
        context.metrics.operation_stalled();
    }
    match next.then {
        Then::Wait(_) => parts.membership.current = CurrentOperation::Operation(Box::new(after)),
        Then::Look => {
            parts.membership.current = CurrentOperation::Operation(Box::new(after));
            look_soon(context, parts.membership);
        }
        Then::End(ended) => end(context, parts, &after, ended, &mut report).await,
        Then::Act(effect) => store_and_act(context, parts, Act::new(look, after, effect), &mut report).await,
    }
    report
}

/// What is to be done on the strength of a look.
pub(super) struct Act<'a> {
    look: &'a MemberCheck,
    /// As it is once this is intended.
    operation: Operation,
    effect: Effect,
}

impl<'a> Act<'a> {
    pub(super) fn new(look: &'a MemberCheck, operation: Operation, effect: Effect) -> Self {
        Self {
            look,
            operation,
            effect,
        }
    }
}

/// What is intended is stored, and then done.
pub(super) async fn store_and_act(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    mut act: Act<'_>,
    report: &mut MembershipReport,
) {
    let before = parts.membership.operation().cloned();
    let ready = take_finalizer(context, parts, &act.operation).await;
    // It may be under way from now on: looking, and what came before this, took their time.
    let (stamped, stored_at) = (parts.now(&context.clock), context.clock.boot());
    act.operation = act.operation.sent_at(stamped);
    let intended = &act.operation;
    let ready = match ready {
        Ok(()) => store_intent(context, parts, intended, report).await,
        Err(why) => Err(why),
    };
    if let Err(why) = ready {
        // Nothing is intended, but what was seen counts, such as load that has come back (M5); unless somebody else's is held now.
        if let Some(before) = before.filter(|before| parts.membership.operation() == Some(before)) {
            parts.membership.current = CurrentOperation::Operation(Box::new(before.having_seen(intended)));
        }
        // What is told is what is held, which may still be taken back, and not what was intended.
        if let Some(current) = parts.membership.operation() {
            let (stable, doing) = conditions::under_way(current, None, &parts.snapshot.requests);
            (report.stable, report.doing) = (stable, Some(doing));
        }
        if let NotReady::Finalizer(ApiError::Forbidden(right)) = &why {
            report.healthy = (Status::False, reason::FORBIDDEN, right.to_string());
        }
        report.add(why);
        report.events.clear();
        return;
    }
    parts.membership.current = CurrentOperation::Operation(Box::new(intended.clone()));
    let (from, to, written) = match act.effect {
        Effect::Drain(_) | Effect::Undo(_) | Effect::Forget => {
            parts.membership.flight = send(context, act, stored_at).await;
            return;
        }
        Effect::Lower { from, to } => (from, to, lower(context, &act, from, to).await),
        Effect::Raise { from, to } => (from, to, raise(context, act.look, to).await),
    };
    if matches!(written, ScaleWrite::Written(_) | ScaleWrite::Unknown) {
        look_soon(context, parts.membership);
    }
    note_resize(parts, &act, (from, to), written, report);
}

/// Why an act is not done yet.
#[derive(Debug, thiserror::Error)]
enum NotReady {
    /// Our finalizer could not be put on.
    #[error(transparent)]
    Finalizer(#[from] ApiError),
    /// Somebody else wrote the status.
    #[error("the autoscaler was changed by somebody else meanwhile, and is looked at anew")]
    Changed,
    /// What is intended is not stored, or nobody knows.
    #[error(
        "what is intended could not be stored yet, or somebody has just asked for something else, so nothing was done"
    )]
    NotStored,
}

/// Our finalizer is on before an act.
async fn take_finalizer(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    intended: &Operation,
) -> Result<(), NotReady> {
    let needs_finalizer = matches!(intended.work, Work::Leave(_) | Work::Forget);
    // What the watch has told may be of the operation before this one, whose finalizer is off again.
    let has_finalizer = parts.membership.has_finalizer;
    let is_on =
        !needs_finalizer || has_finalizer || parts.snapshot.terminating || finalizer::set(context, parts, true).await?;
    is_on.then_some(()).ok_or(NotReady::Changed)
}

/// What is intended is stored: where a person could still call it off, only if nobody has.
async fn store_intent(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    intended: &Operation,
    report: &MembershipReport,
) -> Result<(), NotReady> {
    let operation = Some(parts.membership.status_of(intended, report.doing.clone()));
    let mut next = status_with(parts, operation);
    refresh_stable_condition(&mut next, report);
    let intent = parts.membership.intent.as_ref();
    let is_as_decided = intent.is_some_and(|intent| intent.is_of(parts.snapshot));
    let written = match parts.membership.operation().filter(|before| before.can_be_called_off()) {
        Some(_) if !is_as_decided => return Err(NotReady::NotStored),
        Some(_) => store_as_asked(context, parts.snapshot, parts.status, &next).await,
        None => store(context, parts.snapshot, parts.status, &next).await,
    };
    parts.note_write(written).then_some(()).ok_or(NotReady::NotStored)
}

/// Updates `MembershipStable` in the write that stores an act, so that the status does not offer `abort` after the commit.
fn refresh_stable_condition(status: &mut MetricAutoscalerStatus, report: &MembershipReport) {
    let (_, reason, message) = &report.stable;
    let mut conditions = status.conditions.iter_mut();
    let stable = conditions.find(|it| it.type_ == ConditionType::MembershipStable.as_str() && it.status == "False");
    if let Some(stable) = stable {
        (stable.reason, stable.message) = ((*reason).to_owned(), clip(message.clone(), MAX_CONDITION_MESSAGE));
    }
}

/// An operation is at its end.
pub(super) async fn store_end(context: &Context, parts: &mut MembershipParts<'_>) -> bool {
    let next = status_with(parts, None);
    let written = store(context, parts.snapshot, parts.status, &next).await;
    parts.note_write(written)
}

fn status_with(parts: &MembershipParts<'_>, operation: Option<OperationStatus>) -> MetricAutoscalerStatus {
    MetricAutoscalerStatus {
        operation,
        membership: parts.membership.past.status(),
        ..parts.status.newest().clone()
    }
}

/// Remembers and reports what came of a write of the size.
fn note_resize(
    parts: &mut MembershipParts<'_>,
    Act { look, operation, .. }: &Act<'_>,
    (from, to): (Replicas, Replicas),
    written: ScaleWrite,
    report: &mut MembershipReport,
) {
    let now = look.now;
    let refusals = &mut parts.membership.refusals;
    *refusals = match &written {
        ScaleWrite::Refused(_) => refusals.saturating_add(1),
        ScaleWrite::Written(_) | ScaleWrite::NotSent | ScaleWrite::Unknown => 0,
    };
    let machine = look.profile.compiled.machine();
    let replied = step(operation, &Event::Replied(written.reply()), machine, now);
    parts.membership.current = CurrentOperation::Operation(Box::new(replied.operation));
    let why = explain::operation(operation);
    let line = format!("{}: {from} -> {to}: {why}", whole_seconds(now));
    match written {
        ScaleWrite::Written(stored) if stored != from => {
            // A change of ours is no change by somebody else (R14).
            let (to, at, cause) = (stored, now, ChangeCause::Ours);
            parts.outcome.change = Some(Change { from, to, at, cause });
            report.events.push(EventNote::rescaled(from, stored, &why));
            report.line = Some(line);
        }
        ScaleWrite::Unknown => {
            parts.outcome.unconfirmed = Some(ScaleAttempt {
                target_uid: look.live.target.uid.clone(),
                from,
                to,
                at: now,
                why,
                line,
            });
        }
        // Told, and tried again at the usual pace: what refuses it is not gone in a moment.
        ScaleWrite::Refused(why) => {
            report.add(&why);
            report.doing = report.doing.take().map(|doing| format!("{doing}; {why}"));
            report.refused = (parts.membership.refusals > 1).then_some(why);
        }
        ScaleWrite::NotSent => {
            report.add("what was seen was too old to change the replicas on it: somebody answers slowly");
        }
        ScaleWrite::Written(_) => {}
    }
}

/// When the next look is due that only confirms what this one found.
pub(super) fn look_soon(context: &Context, membership: &mut MembershipState) {
    membership.due = Some(context.clock.boot().plus(SOON));
}

/// What came of a write of the size.
#[derive(Debug, PartialEq, Eq)]
enum ScaleWrite {
    /// The size was written.
    Written(Replicas),
    /// It certainly was not: something is not as it was, or the API server does not let us, and this is what it says.
    Refused(String),
    /// Not sent: what it rests on is too old (M2), or this replica leads no more.
    NotSent,
    /// Nobody knows.
    Unknown,
}

impl ScaleWrite {
    /// For the machine.
    fn reply(&self) -> Reply {
        match self {
            Self::Written(_) => Reply::Expected,
            Self::Refused(_) => Reply::Refused,
            Self::NotSent | Self::Unknown => Reply::Unclear,
        }
    }
}

/// Sends an act to members. It goes on beside the looks, which alone tell what came of it: a reply may take minutes. None if
/// it was not sent, for the pod is not the one any more that was looked at. It was intended at that time, and may be under way
/// for as long as the profile says from then on.
///
/// A member may give up what it began when whoever asked goes away: VerneMQ does, as long as it waits for the others to be
/// ready. Then the member is found to be back, and told once more, which is no second commit.
async fn send(context: &Context, act: Act<'_>, intended: BootTime) -> Option<AbortOnDropHandle<Acted>> {
    let (look, operation, effect) = (act.look, &act.operation, act.effect);
    let reader = &reader(context, &look.live.cluster.namespace, &look.live.cluster.target);
    let is_as_seen = match effect {
        _ if look.profile.compiled.outliving().is_undone_by(operation, effect) => true,
        Effect::Drain(_) | Effect::Undo(_) => is_same_pod(reader, &look.live, operation).await,
        // Whoever has a pod again is a member.
        Effect::Forget => is_gone(reader, operation).await,
        Effect::Lower { .. } | Effect::Raise { .. } => true,
    };
    if !is_as_seen {
        return None;
    }
    let (members, profile, guard) = (context.members.clone(), look.profile.clone(), context.guard.clone());
    let (cluster, operation) = (look.live.cluster.clone(), operation.clone());
    let in_flight = Duration::from_secs(profile.compiled.machine().times.in_flight.get().into());
    let clock = context.clock.clone();
    // What nobody waits for any more must not be on its way.
    let is_in_time = move |timeout| clock.boot().since(intended) + timeout <= in_flight;
    let may_send = Box::new(move |timeout| guard.may_write() && is_in_time(timeout));
    Some(AbortOnDropHandle::new(tokio::spawn(async move {
        let request = ActRequest {
            profile: &profile.compiled,
            cluster: &cluster,
            operation: &operation,
            effect,
        };
        members.act(request, may_send).await
    })))
}

/// Whether there is no pod of the member.
async fn is_gone(reader: &Reader<'_>, operation: &Operation) -> bool {
    let pod = format!("{}-{}", reader.name, operation.member.ordinal);
    matches!(reader.live_pod(&pod).await, Ok(None))
}

/// Whether the pod is still the one that was looked at: its UID, and the address that the act goes to.
async fn is_same_pod(reader: &Reader<'_>, live: &LiveTarget, operation: &Operation) -> bool {
    let ordinal = operation.member.ordinal;
    let Some(seen) = live.cluster.pods.iter().find(|pod| pod.ordinal == ordinal) else {
        return false;
    };
    let Ok(Some(live)) = reader.live_pod(&seen.name).await else {
        return false;
    };
    let ip = live
        .status
        .and_then(|status| status.pod_ip)
        .and_then(|ip| ip.parse().ok());
    live.metadata.uid.as_ref() == Some(&seen.uid) && ip == seen.ip && live.metadata.uid == operation.member.uid
}

/// Lowers the replicas by one, on a proof that is not too old.
async fn lower(context: &Context, Act { look, operation, .. }: &Act<'_>, from: Replicas, to: Replicas) -> ScaleWrite {
    let is_leave = matches!(operation.work, Work::Leave(_));
    let has_committed = is_leave && operation.plan.steps.iter().any(|step| step.commits);
    let patch = if has_committed {
        // The leaver's own exit bumps the version between proof and patch (M3).
        compare_and_swap(&look.live.target.uid, from, to)
    } else {
        only_at_version(&look.live.resource_version, to)
    };
    let last = look.at.plus(Duration::try_from(PROOF_LIFETIME).unwrap_or_default());
    let written = write(context, look, patch, Some(last)).await;
    if matches!(written, ScaleWrite::Written(_)) {
        context.metrics.proof_to_patch(context.clock.boot().since(look.at));
    }
    written
}

/// Raises the replicas by one, if nothing of the target has changed since it was read.
async fn raise(context: &Context, look: &MemberCheck, to: Replicas) -> ScaleWrite {
    write(context, look, only_at_version(&look.live.resource_version, to), None).await
}

/// Writes the size, if that can be sent until then.
async fn write(context: &Context, look: &MemberCheck, patch: Patch<Value>, last: Option<BootTime>) -> ScaleWrite {
    let cluster = &look.live.cluster;
    let api: Api<StatefulSet> = Api::namespaced(context.client.clone(), &cluster.namespace);
    let written = patch_scale(&context.guard, &api, &cluster.target, &patch, last).await;
    let written = match written {
        Ok(scale) => ScaleWrite::Written(replicas_of(&scale)),
        Err(CallError::NotLeader { .. } | CallError::TooLate { .. }) => ScaleWrite::NotSent,
        Err(error) if error.is_unknown() => ScaleWrite::Unknown,
        Err(error) => {
            let (namespace, target) = (&cluster.namespace, &cluster.target);
            tracing::warn!(%namespace, %target, %error, "failed to write the size");
            ScaleWrite::Refused(error.to_string())
        }
    };
    context.metrics.scale_write(match &written {
        ScaleWrite::Written(_) => ScaleWriteOutcome::Written,
        ScaleWrite::NotSent => ScaleWriteOutcome::Superseded,
        ScaleWrite::Refused(_) | ScaleWrite::Unknown => ScaleWriteOutcome::Failed,
    });
    written
}

/// One that is at its end.
pub(super) async fn end(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    operation: &Operation,
    ended: Ended,
    report: &mut MembershipReport,
) {
    let generation = parts.snapshot.generation;
    let before = parts.membership.past.clone();
    let past = &mut parts.membership.past;
    past.ends(operation, ended, generation, parts.began);
    let error = parts
        .membership
        .act_error
        .as_ref()
        .filter(|_| matches!(ended, Ended::Aborted(_)));
    let error = error.map(|error| format!(" ({error})")).unwrap_or_default();
    past.last_result = past.last_result.take().map(|result| clip(result + &error, MAX_DOING));
    past.let_forget(&parts.snapshot.requests.forget);
    parts.membership.current = CurrentOperation::Operation(Box::new(operation.clone()));
    if !store_end(context, parts).await {
        parts.membership.past = before;
        report.add("its end could not be stored yet");
        return;
    }
    parts.membership.rest();
    if ended == Ended::Aborted(AbortCause::ReplicasChanged) {
        // Somebody else has set the size: that is decided on before anything else begins (R20).
        parts.membership.intent = Some(Intent::undecided(parts.snapshot, parts.spec));
    }
    context.metrics.operation_ended(operation, ended);
    let sentence = explain::ended(operation, ended) + &error;
    let (reason, is_warning) = match ended {
        Ended::Done => (reason::OPERATION_DONE, false),
        Ended::Aborted(_) => (reason::OPERATION_ABORTED, true),
        Ended::Withdrawn | Ended::Overtaken => (reason::OPERATION_DONE, true),
    };
    report
        .events
        .push(EventNote::operation(reason, is_warning, sentence.clone()));
    report.doing = None;
    report.stable = (Status::True, reason::STABLE, sentence);
    finalizer::release(context, parts).await;
    look_soon(context, parts.membership);
}
