//! Writes the size of a target, unless its pods are members of a cluster: then [`crate::membership`] does.

use std::cmp::Reverse;

use autoscaler_core::history::Restoration;
use autoscaler_core::{Change, ChangeCause, Replicas, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::api_server::queue::Priority;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::autoscaler::spec::{CompiledSpec, EffectiveMode};
use crate::context::Context;
use crate::evaluate::decide::{Decided, Plan};
use crate::evaluate::observe::Blocked;
use crate::own_metrics::ScaleWriteOutcome;
use crate::queueing;
use crate::status_store::store;
use crate::workload::conflicts::{Conflict, Contender};
use crate::workload::scale_target::{ScaleOutcome, TargetError, TargetView};

/// What was done.
#[derive(Debug)]
pub(crate) enum Acted {
    /// A decision was made.
    Decided {
        /// The decision.
        decided: Box<Decided>,
        /// What came of it.
        effect: Effect,
    },
    /// Nothing could be decided.
    Blocked {
        /// Why.
        blocked: Box<Blocked>,
        /// What came of restoring the minimum, if that was due.
        effect: Effect,
    },
}

/// What came of a change that was due.
#[derive(Debug)]
pub(crate) enum Effect {
    /// Nothing was to be done, or we merely report.
    Held,
    /// The size was written.
    Scaled {
        /// The size before.
        from: Replicas,
        /// The size after, as the API server has stored it.
        to: Replicas,
    },
    /// No place was free before the next evaluation, which decides anew (R28).
    Queued,
    /// The target is no longer what was decided on: observe again.
    Superseded,
    /// The size could not be written.
    Failed(TargetError),
}

impl Acted {
    /// Nothing was decided or done.
    pub(crate) fn blocked(blocked: Blocked) -> Self {
        Self::Blocked {
            blocked: Box::new(blocked),
            effect: Effect::Held,
        }
    }

    /// The time of the evaluation.
    pub(crate) fn at(&self) -> Timestamp {
        match self {
            Self::Decided { decided, .. } => decided.seen.now,
            Self::Blocked { blocked, .. } => blocked.now,
        }
    }

    /// What came of it.
    pub(crate) fn effect(&self) -> &Effect {
        match self {
            Self::Decided { effect, .. } | Self::Blocked { effect, .. } => effect,
        }
    }

    /// The decision, if there is one.
    pub(crate) fn decided(&self) -> Option<&Decided> {
        match self {
            Self::Decided { decided, .. } => Some(decided),
            Self::Blocked { .. } => None,
        }
    }
}

/// Carries the plan out.
pub(crate) async fn act(context: &Context, autoscaler: &mut Autoscaler, plan: Plan) -> Acted {
    match plan {
        Plan::Follow(decided) => {
            let change = decided.decision.change();
            let effect = match change.filter(|_| decided.seen.mode == EffectiveMode::Active) {
                Some(change) => write(context, autoscaler, &decided.seen.target, of_decision(&decided, change)).await,
                None => Effect::Held,
            };
            Acted::Decided { decided, effect }
        }
        Plan::Blocked(blocked) => {
            let due = blocked.restoration.filter(|due| due.at <= blocked.now);
            let effect = match blocked.target.as_ref().zip(due) {
                Some((target, due)) => write(context, autoscaler, target, of_restoration(target, due)).await,
                None => Effect::Held,
            };
            Acted::Blocked { blocked, effect }
        }
    }
}

fn of_decision(Decided { decision, seen, .. }: &Decided, (from, to): (Replicas, Replicas)) -> ScaleAttempt {
    ScaleAttempt {
        target_uid: seen.target.uid.clone(),
        from,
        to,
        at: seen.now,
        why: explain::why(decision, to),
        line: explain::change(decision, to),
    }
}

fn of_restoration(target: &TargetView, Restoration { change, at }: Restoration) -> ScaleAttempt {
    let why = explain::corrected(change);
    ScaleAttempt {
        target_uid: target.uid.clone(),
        from: change.from,
        to: change.to,
        at,
        line: explain::line(change, at, "", &why),
        why,
    }
}

/// Writes the size, unless the pods are members of a cluster, which go and come one at a time; and unless the autoscaler is being deleted:
/// whoever shares its target does not see it any more (R22).
async fn write(context: &Context, autoscaler: &mut Autoscaler, target: &TargetView, attempt: ScaleAttempt) -> Effect {
    if autoscaler.has_members() || autoscaler.snapshot.terminating {
        return Effect::Held;
    }
    let (priority, before) = (priority(autoscaler, &attempt), autoscaler.ticket.waited);
    let Some(placed) = queueing::wait(context, autoscaler, priority).await else {
        return Effect::Queued;
    };
    let waited = autoscaler.ticket.waited.saturating_sub(before);
    if !waited.is_zero() && Box::pin(has_a_rival(context, &autoscaler.snapshot)).await {
        return Effect::Superseded;
    }
    // Cooldowns and policies count from the write.
    let at = attempt.at + waited;
    Box::pin(send(&placed, autoscaler, target, ScaleAttempt { at, ..attempt })).await
}

/// One may have come while the change waited (R22).
async fn has_a_rival(context: &Context, snapshot: &Snapshot) -> bool {
    let spec = snapshot.spec().expect("what is decided was parsed");
    let me = Contender::of(snapshot, &spec.scale_target_ref);
    matches!(
        context.conflicts.of(&snapshot.namespace, &me).await,
        Conflict::Writer(_)
    )
}

fn priority(autoscaler: &Autoscaler, &ScaleAttempt { from, to, .. }: &ScaleAttempt) -> Priority {
    let is_short = |spec: &CompiledSpec| spec.policy.bounds.shortfall(from).is_some();
    match (1_000 * u64::from(to.get())).checked_div(from.get().into()) {
        _ if to < from => Priority::ScaleDown,
        Some(factor) if !autoscaler.spec.as_ref().is_ok_and(is_short) => Priority::ScaleUp(Reverse(factor)),
        Some(_) | None => Priority::Restore,
    }
}

async fn send(context: &Context, autoscaler: &mut Autoscaler, target: &TargetView, attempt: ScaleAttempt) -> Effect {
    let ScaleAttempt { from, to, at, .. } = attempt;
    if to == Replicas::ZERO {
        // Whoever finds no replica then knows that it is no pause (R25).
        let mut asleep = autoscaler.status.newest().clone();
        asleep.asleep_since = Some(Time(explain::whole_seconds(at)));
        let written = store(context, &autoscaler.snapshot, &mut autoscaler.status, &asleep).await;
        if !autoscaler.note_write(written) {
            return Effect::Failed(TargetError::SleepNotStored);
        }
    }
    let (outcome, effect) = match compare_and_write(context, autoscaler, target, to).await {
        Ok(ScaleOutcome::Written { replicas: stored, .. }) => {
            autoscaler.memory.unconfirmed = None;
            if stored == from {
                let undone = TargetError::Undone { wanted: to, stored };
                (ScaleWriteOutcome::Failed, Effect::Failed(undone))
            } else {
                autoscaler.record_change(Change {
                    from,
                    to: stored,
                    at,
                    cause: ChangeCause::Ours,
                });
                (ScaleWriteOutcome::Written, Effect::Scaled { from, to: stored })
            }
        }
        Ok(ScaleOutcome::Superseded) => (ScaleWriteOutcome::Superseded, Effect::Superseded),
        Err(error) => {
            if let TargetError::Unanswered(_) = error {
                autoscaler.memory.unconfirmed = Some(attempt);
                // It may have taken the last replica. If not, the next look at the target forgets this.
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

/// Writes only if the target and the spec are still what was decided on (R20).
async fn compare_and_write(
    context: &Context,
    autoscaler: &Autoscaler,
    seen: &TargetView,
    to: Replicas,
) -> Result<ScaleOutcome, TargetError> {
    let spec = autoscaler.snapshot.spec().expect("what is decided was parsed");
    let (reference, namespace) = (&spec.scale_target_ref, &autoscaler.snapshot.namespace);
    let target = context.targets.through(&context.guard, reference, namespace).await?;
    // A rollout that has begun since the decision holds a scale down (R18).
    let is_locked =
        |present: &TargetView| Some(to) < seen.replicas && present.rollout.is_some() && seen.rollout.is_none();
    match target.unchanged(seen).await? {
        Some(present) if !autoscaler.is_outdated() && !is_locked(&present) => target.scale(&present, to).await,
        Some(_) | None => Ok(ScaleOutcome::Superseded),
    }
}
