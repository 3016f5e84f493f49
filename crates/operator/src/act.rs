//! Writes the target's replica count. With `spec.membership`, [`crate::membership`] writes it instead.

use std::cmp::Reverse;
use std::time::Duration;

use autoscaler_api::Mode;
use autoscaler_core::{Change, ChangeCause, Decision, Replicas, explain};
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::api_server::queue::Priority;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::context::Context;
use crate::evaluate::blocked::Blocked;
use crate::evaluate::decided::Decided;
use crate::own_metrics::ScaleWriteOutcome;
use crate::queueing;
use crate::status_store::store;
use crate::workload::conflicts::{Conflict, Contender};
use crate::workload::scale_target::{ScaleOutcome, TargetError, TargetView};

/// The result of an evaluation, and of carrying it out.
#[derive(Debug)]
pub(crate) enum Acted {
    /// The evaluation made a decision.
    Decided {
        /// The decision.
        decided: Box<Decided>,
        /// The result of carrying out the decision.
        effect: Effect,
    },
    /// The evaluation could not make a decision.
    Blocked(Blocked),
}

/// The result of a scale write, or the reason why there was none.
#[derive(Debug)]
pub(crate) enum Effect {
    /// No write was needed, or the autoscaler is not allowed to write.
    Held,
    /// The replica count was written.
    Scaled {
        /// The previous replica count.
        from: Replicas,
        /// The new replica count, as stored by the API server.
        to: Replicas,
    },
    /// The write waited too long in the API request queue, and was not sent. The next evaluation decides again (R28).
    Queued,
    /// The target or the spec changed after the decision, or a conflict appeared. The evaluation must restart.
    Superseded,
    /// The write failed.
    Failed(TargetError),
}

impl Acted {
    /// Returns the time of the evaluation.
    pub(crate) fn at(&self) -> Timestamp {
        match self {
            Self::Decided { decided, .. } => decided.seen.now,
            Self::Blocked(blocked) => blocked.now,
        }
    }

    /// Returns the result of the scale write.
    pub(crate) fn effect(&self) -> &Effect {
        match self {
            Self::Decided { effect, .. } => effect,
            Self::Blocked(_) => &Effect::Held,
        }
    }

    /// Returns the decision, if there is one.
    pub(crate) fn decided(&self) -> Option<&Decided> {
        match self {
            Self::Decided { decided, .. } => Some(decided),
            Self::Blocked(_) => None,
        }
    }
}

/// Writes the desired replica count, if the evaluation has decided on a change.
pub(crate) async fn act(
    context: &Context,
    autoscaler: &mut Autoscaler,
    evaluated: Result<Box<Decided>, Blocked>,
) -> Acted {
    // Even after a slow query, the writes may wait for a fifth of the interval in the API request queue.
    let earliest_deadline = context.clock.boot().plus(autoscaler.interval() / 5);
    autoscaler.queue_entry.allow_until(earliest_deadline);
    let mut decided = match evaluated {
        Ok(decided) => decided,
        Err(blocked) => return Acted::Blocked(blocked),
    };
    let effect = match decided.decision.change() {
        Some(change) if decided.seen.mode == Mode::Active => write(context, autoscaler, &decided, change).await,
        Some(_) | None => Effect::Held,
    };
    if matches!(effect, Effect::Scaled { .. }) {
        // The write has ended the tool's ownership. `target.applied_by` stays, because the Warning names it.
        decided.seen.tool_ownership = None;
    }
    Acted::Decided { decided, effect }
}

/// Returns how long a write may wait in the request queue before the evaluation must restart. A scale-down that spares
/// busy pods must not rest on an old query result (R34).
fn max_queue_wait(decision: &Decision) -> Duration {
    let spares_pods = decision.trail.removal.as_ref().is_some_and(|it| it.until.is_some());
    if spares_pods && decision.trail.corrected.is_none() {
        Duration::from_secs(5)
    } else {
        Duration::MAX
    }
}

fn attempt(Decided { decision, seen, .. }: &Decided, (from, to): (Replicas, Replicas), at: Timestamp) -> ScaleAttempt {
    ScaleAttempt {
        target_uid: seen.target.uid.clone(),
        taken_from: seen.target.applied_by.clone(),
        from,
        to,
        at,
        why: explain::why(decision, to),
        line: explain::change(decision, to),
        cause: explain::decider(decision),
    }
}

/// Waits in the API request queue, and then writes the replica count.
///
/// Writes nothing with `spec.membership`, because members must join and leave one at a time. Also writes nothing while
/// the autoscaler is being deleted, because other autoscalers of the target no longer see it as a conflict (R22).
async fn write(
    context: &Context,
    autoscaler: &mut Autoscaler,
    decided: &Decided,
    (from, to): (Replicas, Replicas),
) -> Effect {
    if autoscaler.has_members() || autoscaler.snapshot.is_terminating() {
        return Effect::Held;
    }
    let retries = &context.targets.retries;
    if let Err(denied) = autoscaler.memory.denied_write.check(&to, retries) {
        return Effect::Failed(denied);
    }
    let priority = priority(autoscaler, from, to);
    let before = autoscaler.queue_entry.waited;
    let Some(placed) = queueing::wait(context, autoscaler, priority).await else {
        return Effect::Queued;
    };
    let waited = autoscaler.queue_entry.waited.saturating_sub(before);
    if waited > max_queue_wait(&decided.decision) {
        return Effect::Superseded;
    }
    if !waited.is_zero() && Box::pin(has_conflict(context, &autoscaler.snapshot)).await {
        return Effect::Superseded;
    }
    // Add the time spent in the queue, because cooldowns and policy periods start at the write, not at the decision.
    let attempt = attempt(decided, (from, to), decided.seen.now + waited);
    Box::pin(send(&placed, autoscaler, &decided.seen.target, attempt)).await
}

/// Returns whether another autoscaler scales the target. One may have appeared while the write was queued (R22).
async fn has_conflict(context: &Context, snapshot: &Snapshot) -> bool {
    let spec = snapshot.spec().expect("a decision requires a parsed spec");
    let me = Contender::new(snapshot, &spec.scale_target_ref);
    matches!(
        context.conflicts.check(&snapshot.namespace, &me).await,
        Conflict::Writer(_)
    )
}

fn priority(autoscaler: &Autoscaler, from: Replicas, to: Replicas) -> Priority {
    if to < from {
        return Priority::ScaleDown;
    }
    let is_below_minimum = |spec: &CompiledSpec| spec.policy.bounds.shortfall(from).is_some();
    if from == Replicas::ZERO || autoscaler.spec.as_ref().is_ok_and(is_below_minimum) {
        return Priority::Restore;
    }
    // The scale-up with the largest factor goes first.
    let thousandths = 1_000 * u64::from(to.get()) / u64::from(from.get());
    Priority::ScaleUp(Reverse(thousandths))
}

async fn send(context: &Context, autoscaler: &mut Autoscaler, target: &TargetView, attempt: ScaleAttempt) -> Effect {
    let ScaleAttempt { from, to, at, .. } = attempt;
    if to == Replicas::ZERO {
        // Store `asleepSince` first, so that the next leader can distinguish a scale to zero from a manual pause (R25).
        let mut asleep = autoscaler.status.newest();
        asleep.asleep_since = Some(Time(explain::whole_seconds(at)));
        let written = store(context, &autoscaler.snapshot, &mut autoscaler.status, &asleep).await;
        if !autoscaler.note_write(written) {
            return Effect::Failed(TargetError::SleepNotStored);
        }
    }
    let mut written = compare_and_write(context, autoscaler, target, to).await;
    if let Ok(ScaleOutcome::Written { replicas: stored, .. }) = written {
        autoscaler.memory.unconfirmed = None;
        if stored == from {
            written = Err(TargetError::Undone { wanted: to, stored });
        }
    }
    // A superseded write may not have been sent, so it does not show that the write is allowed.
    if !matches!(written, Ok(ScaleOutcome::Superseded)) {
        let retries = &context.targets.retries;
        autoscaler.memory.denied_write.record(to, &written, retries);
    }
    let (outcome, effect) = match written {
        Ok(ScaleOutcome::Written { replicas: stored, .. }) => {
            autoscaler.record_change(Change {
                from,
                to: stored,
                at,
                cause: ChangeCause::Ours,
            });
            (ScaleWriteOutcome::Written, Effect::Scaled { from, to: stored })
        }
        Ok(ScaleOutcome::Superseded) => (ScaleWriteOutcome::Superseded, Effect::Superseded),
        Err(error) => {
            if let TargetError::OutcomeUnknown(_) = error {
                autoscaler.memory.unconfirmed = Some(Box::new(attempt));
                // The write may have removed the last replica, so record the target as asleep. If the write did not
                // take effect, the next evaluation clears this.
                if to == Replicas::ZERO {
                    autoscaler.memory.history.sleep.since = Some(at);
                }
            }
            (ScaleWriteOutcome::Failed, Effect::Failed(error))
        }
    };
    context.metrics.scale_write(outcome);
    effect
}

/// Writes the replica count only if the target and the spec are unchanged since the decision (R20).
async fn compare_and_write(
    context: &Context,
    autoscaler: &Autoscaler,
    seen: &TargetView,
    to: Replicas,
) -> Result<ScaleOutcome, TargetError> {
    let spec = autoscaler.snapshot.spec().expect("a decision requires a parsed spec");
    let reference = &spec.scale_target_ref;
    let namespace = &autoscaler.snapshot.namespace;
    let target = context.targets.through(&context.guard, reference, namespace).await?;
    // A rollout that began after the decision blocks a scale-down (R18).
    let is_locked =
        |present: &TargetView| Some(to) < seen.replicas && present.rollout.is_some() && seen.rollout.is_none();
    match target.unchanged(seen).await? {
        Some(present) if !autoscaler.is_outdated() && !is_locked(&present) => target.scale(&present, to).await,
        Some(_) | None => Ok(ScaleOutcome::Superseded),
    }
}
