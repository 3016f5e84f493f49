//! Writes the size of a target, unless its pods are members of a cluster: then [`crate::membership`] does.

use autoscaler_core::history::Restoration;
use autoscaler_core::{Change, ChangeCause, Replicas, explain};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::autoscaler::Autoscaler;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::autoscaler::spec::EffectiveMode;
use crate::context::Context;
use crate::evaluate::decide::{Decided, Plan};
use crate::evaluate::observe::Blocked;
use crate::metrics::ScaleWriteOutcome;
use crate::status_store::store;
use crate::workload::target::{ScaleOutcome, TargetError, TargetView};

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

/// Reads the target live, and writes only if it is still what was decided on (R20).
async fn compare_and_write(
    context: &Context,
    autoscaler: &Autoscaler,
    seen: &TargetView,
    to: Replicas,
) -> Result<ScaleOutcome, TargetError> {
    let spec = autoscaler.snapshot.spec().expect("what is decided was parsed");
    let (reference, namespace) = (&spec.scale_target_ref, &autoscaler.snapshot.namespace);
    let live = context.targets.live(reference, namespace).await?;
    let same = live.uid == seen.uid
        && live.replicas == seen.replicas
        && live.owner == seen.owner
        && live.applied_by == seen.applied_by
        && !live.terminating;
    if !same || autoscaler.is_outdated() {
        return Ok(ScaleOutcome::Superseded);
    }
    context.targets.scale(reference, namespace, &live, to).await
}
