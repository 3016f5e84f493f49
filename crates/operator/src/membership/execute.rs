//! What follows from one look: an operation begins, goes on, or ends. What is intended is stored before it is done; a write
//! that is lost means that nothing is done. What is sent is guarded by what was true just before (M15); what is written, by what
//! must still be true (M3).

use std::time::Duration;

use autoscaler_api::conditions::{Status, reason};
use autoscaler_api::status::MAX_RECORD;
use autoscaler_api::{MetricAutoscalerStatus, OperationStatus};
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{
    AbortCause, Effect, Ended, Event, Idle, Leave, Operation, PROOF_LIFETIME, Reply, Then, Wait, Work, adopt,
    begin as core_begin, step,
};
use autoscaler_core::{Change, ChangeCause, Replicas};
use autoscaler_member_client::{ActRequest, Members};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::Api;
use kube::api::Patch;
use serde_json::Value;
use tokio_util::task::AbortOnDropHandle;

use super::live_target::{ApiError, LiveTarget, Reader};
use super::look::{Look, reader};
use super::{conditions, finalizer};
use crate::api_server::events::EventNote;
use crate::api_server::guard::CallError;
use crate::api_server::snapshot::Requests;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::membership::intent::Intent;
use crate::autoscaler::membership::{CurrentOperation, MembershipReport, MembershipState};
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::autoscaler::status::StoredStatus;
use crate::clock::BootTime;
use crate::context::Context;
use crate::metrics::ScaleWriteOutcome;
use crate::status_store::{store, store_as_asked};
use crate::workload::target::{compare_and_swap, only_at_version, patch_scale, replicas_of};

/// Where the next look only confirms what this one found.
const SOON: Duration = Duration::from_millis(100);

/// Which operation begins, if any.
pub(super) fn begin(
    context: &Context,
    requests: &Requests,
    membership: &mut MembershipState,
    look: &Look,
    intent: &Intent,
) -> MembershipReport {
    let now = look.now;
    let healthy = conditions::healthy(&look.world, None, look.undrained.as_deref(), &look.trouble);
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
    autoscaler: &mut Autoscaler,
    look: &Look,
    before: Operation,
) -> MembershipReport {
    let machine = look.profile.compiled.machine();
    let next = look.step(&before);
    let after = next.operation;
    let wait = match &next.then {
        Then::Wait(wait) => Some(wait.clone()),
        Then::Act(_) | Then::Look | Then::End(_) => None,
    };
    let (stable, doing) = conditions::under_way(&after, wait.as_ref(), &autoscaler.snapshot.requests);
    let healthy = conditions::healthy(&look.world, Some(&after), look.undrained.as_deref(), &look.trouble);
    let mut report = MembershipReport::new(healthy, stable);
    // What keeps a gate from being answered is no fault of a member's health.
    if matches!(wait, Some(Wait::Gate(_) | Wait::Agreement)) && !look.trouble.is_empty() {
        report.add(look.trouble.join("; "));
    }
    let is_join = matches!(after.work, Work::Join(_));
    let kept_back = look.live.kept_back(after.member.ordinal).filter(|_| is_join);
    let is_held = wait == Some(Wait::Agreement) && is_join;
    let lost = || {
        conditions::without_majority(&look.world, machine.quorum, autoscaler.membership.past.agreed).filter(|_| is_held)
    };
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
    let is_stuck = wait.as_ref().is_some_and(conditions::is_stalled);
    let was_stuck = std::mem::replace(&mut autoscaler.membership.is_stuck, is_stuck);
    if is_stuck && !was_stuck {
        context.metrics.operation_stalled();
    }
    match next.then {
        Then::Wait(_) => autoscaler.membership.current = CurrentOperation::Operation(Box::new(after)),
        Then::Look => {
            autoscaler.membership.current = CurrentOperation::Operation(Box::new(after));
            look_soon(context, &mut autoscaler.membership);
        }
        Then::End(ended) => end(context, autoscaler, &after, ended, look.now, &mut report).await,
        Then::Act(effect) => store_and_act(context, autoscaler, look, &after, effect, &mut report).await,
    }
    report
}

/// What is intended is stored, and then done.
pub(super) async fn store_and_act(
    context: &Context,
    autoscaler: &mut Autoscaler,
    look: &Look,
    intended: &Operation,
    effect: Effect,
    report: &mut MembershipReport,
) {
    let before = autoscaler.membership.operation().cloned();
    let ready = take_finalizer(context, autoscaler, intended).await;
    // It may be under way from now on: looking, and what came before this, took their time.
    let (stamped, stored_at) = (autoscaler.now(&context.clock), context.clock.boot());
    let intended = &intended.sent_at(stamped);
    let ready = match ready {
        Ok(()) => store_intent(context, autoscaler, before.as_ref(), intended, report).await,
        Err(why) => Err(why),
    };
    if let Err(why) = ready {
        // Nothing is intended, but what was seen counts, such as load that has come back (M5); unless somebody else's is held now.
        if let Some(before) = before.filter(|before| autoscaler.membership.operation() == Some(before)) {
            autoscaler.membership.current = CurrentOperation::Operation(Box::new(before.having_seen(intended)));
        }
        // What is told is what is held, which may still be taken back, and not what was intended.
        if let Some(current) = autoscaler.membership.operation() {
            let (stable, doing) = conditions::under_way(current, None, &autoscaler.snapshot.requests);
            (report.stable, report.doing) = (stable, Some(doing));
        }
        if let NotReady::Finalizer(ApiError::Forbidden(right)) = &why {
            report.healthy = (Status::False, reason::FORBIDDEN, right.to_string());
        }
        report.add(why);
        report.events.clear();
        return;
    }
    autoscaler.membership.current = CurrentOperation::Operation(Box::new(intended.clone()));
    let (from, to, written) = match effect {
        Effect::Drain(_) | Effect::Undo(_) | Effect::Forget => {
            autoscaler.membership.flight = send(context, look, intended, effect, stored_at).await;
            return;
        }
        Effect::Lower { from, to } => (from, to, lower(context, look, intended, from, to).await),
        Effect::Raise { from, to } => (from, to, raise(context, look, to).await),
    };
    if matches!(written, ScaleWrite::Written(_) | ScaleWrite::Unknown) {
        look_soon(context, &mut autoscaler.membership);
    }
    note_resize(autoscaler, look, intended, (from, to), written, report);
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
async fn take_finalizer(context: &Context, autoscaler: &mut Autoscaler, intended: &Operation) -> Result<(), NotReady> {
    let needs_finalizer = matches!(intended.work, Work::Leave(_) | Work::Forget);
    // What the watch has told may be of the operation before this one, whose finalizer is off again.
    let has_finalizer = autoscaler.membership.has_finalizer;
    let is_on = !needs_finalizer
        || has_finalizer
        || autoscaler.snapshot.terminating
        || finalizer::set(context, autoscaler, true).await?;
    is_on.then_some(()).ok_or(NotReady::Changed)
}

/// What is intended is stored: where a person could still call it off, only if nobody has.
async fn store_intent(
    context: &Context,
    autoscaler: &mut Autoscaler,
    before: Option<&Operation>,
    intended: &Operation,
    report: &MembershipReport,
) -> Result<(), NotReady> {
    let operation = Some(autoscaler.membership.status_of(intended, report.doing.clone()));
    let next = status_with(&autoscaler.status, &autoscaler.membership, operation);
    let intent = autoscaler.membership.intent.as_ref();
    let is_as_decided = intent.is_some_and(|intent| intent.is_of(&autoscaler.snapshot));
    let is_stored = if before.is_some_and(Operation::can_be_called_off) {
        is_as_decided && store_as_asked(context, autoscaler, &next).await
    } else {
        store(context, autoscaler, &next).await
    };
    is_stored.then_some(()).ok_or(NotReady::NotStored)
}

/// An operation is at its end.
async fn store_end(context: &Context, autoscaler: &mut Autoscaler) -> bool {
    let next = status_with(&autoscaler.status, &autoscaler.membership, None);
    store(context, autoscaler, &next).await
}

fn status_with(
    stored: &StoredStatus,
    membership: &MembershipState,
    operation: Option<OperationStatus>,
) -> MetricAutoscalerStatus {
    MetricAutoscalerStatus {
        operation,
        membership: membership.past.status(),
        ..stored.newest().clone()
    }
}

/// Remembers and reports what came of a write of the size.
fn note_resize(
    autoscaler: &mut Autoscaler,
    look: &Look,
    intended: &Operation,
    (from, to): (Replicas, Replicas),
    written: ScaleWrite,
    report: &mut MembershipReport,
) {
    let now = look.now;
    let refusals = &mut autoscaler.membership.refusals;
    *refusals = match &written {
        ScaleWrite::Refused(_) => refusals.saturating_add(1),
        ScaleWrite::Written(_) | ScaleWrite::NotSent | ScaleWrite::Unknown => 0,
    };
    let replied = step(
        intended,
        &Event::Replied(written.reply()),
        look.profile.compiled.machine(),
        now,
    );
    autoscaler.membership.current = CurrentOperation::Operation(Box::new(replied.operation));
    let why = explain::operation(intended);
    let line = format!("{}: {from} -> {to}: {why}", whole_seconds(now));
    match written {
        ScaleWrite::Written(stored) if stored != from => {
            // A change of ours is no change by somebody else (R14).
            let (to, at, cause) = (stored, now, ChangeCause::Ours);
            autoscaler.record_change(Change { from, to, at, cause });
            report.events.push(EventNote::rescaled(from, stored, &why));
            report.line = Some(line);
        }
        ScaleWrite::Unknown => {
            autoscaler.memory.unconfirmed = Some(ScaleAttempt {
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
            report.refused = (autoscaler.membership.refusals > 1).then_some(why);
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
async fn send(
    context: &Context,
    look: &Look,
    operation: &Operation,
    effect: Effect,
    intended: BootTime,
) -> Option<AbortOnDropHandle<Reply>> {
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
async fn lower(context: &Context, look: &Look, operation: &Operation, from: Replicas, to: Replicas) -> ScaleWrite {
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
async fn raise(context: &Context, look: &Look, to: Replicas) -> ScaleWrite {
    write(context, look, only_at_version(&look.live.resource_version, to), None).await
}

/// Writes the size, if that can be sent until then.
async fn write(context: &Context, look: &Look, patch: Patch<Value>, last: Option<BootTime>) -> ScaleWrite {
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

/// How long a deleted autoscaler is held where its profile is not known.
const LONGEST_HELD: SignedDuration = SignedDuration::from_hours(1);

/// One that is at its end.
async fn end(
    context: &Context,
    autoscaler: &mut Autoscaler,
    operation: &Operation,
    ended: Ended,
    now: Timestamp,
    report: &mut MembershipReport,
) {
    let generation = autoscaler.snapshot.generation;
    let before = autoscaler.membership.past.clone();
    let past = &mut autoscaler.membership.past;
    past.ends(operation, ended, generation, now);
    past.let_forget(&autoscaler.snapshot.requests.forget);
    autoscaler.membership.current = CurrentOperation::Operation(Box::new(operation.clone()));
    if !store_end(context, autoscaler).await {
        autoscaler.membership.past = before;
        report.add("its end could not be stored yet");
        return;
    }
    autoscaler.membership.rest();
    if ended == Ended::Aborted(AbortCause::ReplicasChanged) {
        // Somebody else has set the size: that is decided on before anything else begins (R20).
        autoscaler.membership.intent = Some(Intent::undecided(&autoscaler.snapshot, &autoscaler.spec));
    }
    context.metrics.operation_ended(operation, ended);
    let sentence = explain::ended(operation, ended);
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
    finalizer::release(context, autoscaler).await;
    look_soon(context, &mut autoscaler.membership);
}

/// The target is gone, and so is whatever was to be done about its members (M13).
pub(super) async fn end_without_target(
    context: &Context,
    autoscaler: &mut Autoscaler,
    now: Timestamp,
) -> MembershipReport {
    let mut report = MembershipReport::unknown("the StatefulSet does not exist any more");
    if let Some(operation) = autoscaler.membership.operation().cloned() {
        let gone = Ended::Aborted(AbortCause::TargetGoing);
        end(context, autoscaler, &operation, gone, now, &mut report).await;
    }
    report
}

/// An autoscaler that is being deleted is not held for ever: at a deadline it is let go whatever became of its operation
/// (M13).
pub(super) async fn overdue(
    context: &Context,
    autoscaler: &mut Autoscaler,
    now: Timestamp,
) -> Option<MembershipReport> {
    let deleted = autoscaler
        .snapshot
        .deleted
        .filter(|_| autoscaler.membership.is_busy())?;
    let profile = autoscaler.membership.own_profile();
    let total = profile.map_or(LONGEST_HELD, |profile| {
        profile.compiled.machine().times.total.duration()
    });
    let ends = deleted.saturating_add(total).ok()?;
    if now < ends {
        return None;
    }
    abandon(context, autoscaler).await;
    Some(MembershipReport::unknown(
        "the autoscaler is deleted, and its operation was given up at the deadline",
    ))
}

/// Gives an operation up, with an event on the target: the autoscaler will not be there to be asked.
async fn abandon(context: &Context, autoscaler: &mut Autoscaler) {
    let what = match &autoscaler.membership.current {
        CurrentOperation::Nothing => return,
        CurrentOperation::Operation(operation) => explain::operation(operation),
        CurrentOperation::Unreadable { why, .. } => why.clone(),
    };
    let note = format!(
        "the MetricAutoscaler {} was deleted while an operation was under way, which is given up: {what}; look whether every \
         pod is a member and every member has a pod",
        autoscaler.snapshot.name
    );
    let is_stored = store_end(context, autoscaler).await;
    // What is refused would be refused for ever, and the autoscaler is let go all the same; everything else is tried again.
    let is_refused = autoscaler.status.outdated_crd.is_some() || !autoscaler.status.may_be_tried(context.clock.boot());
    if !is_stored && !is_refused {
        return;
    }
    let now = autoscaler.now(&context.clock);
    let event_note = EventNote::operation(reason::OPERATION_ABANDONED, true, note);
    if let Some(reference) = autoscaler.membership.reference.clone() {
        let events = &context.events;
        events
            .send_on_target(&context.metrics, &autoscaler.snapshot, &reference, event_note, now)
            .await;
    }
    autoscaler.membership.rest();
    finalizer::release(context, autoscaler).await;
}
