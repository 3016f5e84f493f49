//! Step 1: what the world looks like. Reads the watches and Prometheus, and the API server only where a watch cannot
//! tell. Changes nothing; but members that are on their way are looked after while Prometheus is asked.

mod patience;
mod readings;
mod sole_writer;

use autoscaler_api::ScaleTargetRef;
use autoscaler_api::conditions::reason;
use autoscaler_core::history::{Readiness, Restoration, Sleep};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Details, Observation, Replicas, Rollout, Standing, Target, TargetKind};
use autoscaler_promql::PodNames;
use jiff::{SignedDuration, Timestamp};

use crate::context::Context;
use crate::membership::meanwhile;
use crate::pods::OwnPod;
use crate::prepared::{EffectiveMode, Prepared};
use crate::rivals::{Contender, Rivalry};
use crate::shortage;
use crate::sources::Chosen;
use crate::subject::Subject;
use crate::target::{KindError, TargetError, TargetView, deadline_of, last_progress};
pub(super) use patience::Patience;
use readings::{pods, read_all};
pub(super) use sole_writer::contended;
use sole_writer::sole_writer;

/// What was found.
#[derive(Debug)]
pub(crate) enum Observed {
    /// Everything that a decision needs.
    Seen(Box<Seen>),
    /// Something that stands in the way of any decision.
    Blocked(Box<Blocked>),
}

/// Everything that a decision needs.
#[derive(Debug)]
pub(crate) struct Seen {
    /// For the core.
    pub observation: Observation,
    /// Likewise.
    pub details: Details,
    /// Names and addresses of the target's pods, if they had to be known.
    pub addresses: Vec<String>,
    /// Where the queries went.
    pub sources: Chosen,
    /// The target as found.
    pub target: TargetView,
    /// What the target is called.
    pub reference: ScaleTargetRef,
    /// Where it is.
    pub namespace: String,
    /// What is prepared of the spec.
    pub prepared: Prepared,
    /// What may be done.
    pub mode: EffectiveMode,
    /// When.
    pub now: Timestamp,
}

impl Seen {
    /// While something was asked, an operation on a member may have changed the size that was known: that is a change of ours.
    pub(super) fn follow(&mut self, context: &Context, subject: &mut Subject, known: Option<Replicas>) {
        let changed = subject
            .history
            .last_replicas
            .filter(|replicas| Some(*replicas) != known);
        if let Some(replicas) = changed {
            (self.target.replicas, self.observation.replicas) = (Some(replicas), replicas);
            self.now = subject.now(&context.clock);
        }
    }
}

/// Why nothing can be decided.
#[derive(Debug, Clone)]
pub(crate) struct Blocked {
    /// A reason of the table.
    pub reason: &'static str,
    /// With names and numbers.
    pub message: String,
    /// The target, if it was found.
    pub target: Option<TargetView>,
    /// It may be over at the next evaluation, without anybody doing anything.
    pub is_passing: bool,
    /// The minimum, which is restored all the same (R22).
    pub restoration: Option<Restoration>,
    /// When.
    pub now: Timestamp,
}

impl Blocked {
    /// Without a target, until somebody does something about it.
    pub(crate) fn new(reason: &'static str, message: String, now: Timestamp) -> Self {
        Self {
            reason,
            message,
            target: None,
            is_passing: false,
            restoration: None,
            now,
        }
    }
}

/// Observes. `is_anew`: a write has just found another target than the watch had told of, which may still be behind.
pub(crate) async fn observe(context: &Context, subject: &mut Subject, is_anew: bool) -> Observed {
    let now = subject.now(&context.clock);
    match seen(context, subject, now, is_anew).await {
        Ok(seen) => Observed::Seen(Box::new(seen)),
        Err(obstacle) => {
            let is_passing = obstacle.is_passing();
            if !is_passing {
                // Nothing asks about them any more.
                subject.pods = None;
            }
            let Obstacle {
                reason,
                message,
                target,
                restoration,
            } = obstacle;
            Observed::Blocked(Box::new(Blocked {
                target: target.map(|target| *target),
                is_passing,
                restoration,
                ..Blocked::new(reason, message, now)
            }))
        }
    }
}

/// What stands in the way of any decision.
#[derive(Debug)]
struct Obstacle {
    reason: &'static str,
    message: String,
    target: Option<Box<TargetView>>,
    restoration: Option<Restoration>,
}

impl Obstacle {
    fn new(reason: &'static str, message: String) -> Self {
        Self {
            reason,
            message,
            target: None,
            restoration: None,
        }
    }

    /// Whether it may be over at the next evaluation, without anybody doing anything.
    fn is_passing(&self) -> bool {
        [
            reason::WAITING_FOR_CACHE,
            reason::FAILED_GET_SCALE,
            reason::RIVALS_UNKNOWN,
        ]
        .contains(&self.reason)
    }

    fn to(self, target: &TargetView) -> Self {
        Self {
            target: Some(Box::new(target.clone())),
            ..self
        }
    }
}

async fn seen(context: &Context, subject: &mut Subject, now: Timestamp, is_anew: bool) -> Result<Seen, Obstacle> {
    let (mut prepared, mode, reference) = intention(context, subject)?;
    let target = target(context, subject, &reference, is_anew)
        .await
        .map_err(Obstacle::from)?;
    subject.belongs_to(&target.uid);
    let sources = context.sources.choose(prepared.sources(), &subject.snapshot.namespace);
    subject.asks(sources.clone());
    prepared.notes.extend(sources.note.map(str::to_owned));
    note_sleep(context, subject, &prepared, &reference, &target, now).await;
    // Who merely reports need not be alone.
    if mode == EffectiveMode::Active {
        let alone = sole_writer(context, subject, &mut prepared, &reference, &target, now).await;
        alone.map_err(|obstacle| obstacle.to(&target))?;
    }
    note_readiness(subject, &prepared, &target, now);
    let rollout = rollout(subject, &target, now);
    let namespace = subject.snapshot.namespace.clone();
    let shortage = shortage::told(
        context,
        &mut subject.shortage,
        (&namespace, &reference.name),
        &target,
        subject.rollout_since.map(|(went_on, _)| went_on),
        now,
    );
    prepared.notes.extend(shortage.await);
    let are_needed = prepared.needs_pods() || PodNames::may_be_shared(&reference.name);
    let pods = pods(context, subject, are_needed, &target).await;
    let known = subject.history.last_replicas;
    let asked = read_all(context, &prepared, &sources, &namespace, &target, &pods, now);
    let (readings, details) = meanwhile(context, subject, asked).await;
    let pods = pods.ok().flatten();
    let addresses = pods.iter().flatten().flat_map(OwnPod::addresses).collect();
    let observation = Observation {
        replicas: target.replicas.unwrap_or(Replicas::ZERO),
        ready: target.ready,
        pods: pods.map(|pods| pods.into_iter().map(|own| own.pod).collect()),
        rollout,
        readings,
        clock_skew: clock_skew(context, &prepared),
        standing: match mode {
            EffectiveMode::Active => Standing::Acts,
            EffectiveMode::DryRun | EffectiveMode::Paused => Standing::Reports,
        },
    };
    let mut seen = Seen {
        observation,
        details,
        addresses,
        sources,
        target,
        reference,
        namespace,
        prepared,
        mode,
        now,
    };
    seen.follow(context, subject, known);
    Ok(seen)
}

/// What is wanted of us, if anything is and it makes sense.
fn intention(context: &Context, subject: &Subject) -> Result<(Prepared, EffectiveMode, ScaleTargetRef), Obstacle> {
    let prepared = subject.prepared.clone();
    let prepared = prepared.map_err(|error| Obstacle::new(reason::INVALID_SPEC, error.to_string()))?;
    if let Some(refused) = &subject.refused {
        return Err(Obstacle::new(reason::OUTDATED_DEFINITION, refused.to_string()));
    }
    let mode = subject.mode(context.settings.max_mode);
    if mode == EffectiveMode::Paused {
        return Err(Obstacle::new(reason::PAUSED, paused(context)));
    }
    let spec = subject.snapshot.spec().expect("what is prepared was parsed");
    Ok((prepared, mode, spec.scale_target_ref.clone()))
}

/// Whose a zero is, whether or not anything may be decided (R25): one that was there before this autoscaler, or that another one has
/// written, is no pause. Else whoever takes a sleeping target over from KEDA would never wake it.
async fn note_sleep(
    context: &Context,
    subject: &mut Subject,
    prepared: &Prepared,
    reference: &ScaleTargetRef,
    target: &TargetView,
    now: Timestamp,
) {
    let history = &mut subject.history;
    if target.replicas != Some(Replicas::ZERO) {
        history.sleep.since = None;
        return;
    }
    let is_known = history.sleep.is_asleep() || history.last_replicas == target.replicas;
    if is_known || prepared.policy.bounds.sleeps_after().is_none() {
        return;
    }
    let me = Contender::of(&subject.snapshot, reference);
    let (rivals, namespace) = (&context.rivals, &subject.snapshot.namespace);
    let is_a_rivals =
        async { matches!(rivals.of(namespace, &me).await, Rivalry::Rival(_)) && rivals.may_write_zero(namespace, &me) };
    if history.last_replicas.is_none() || is_a_rivals.await {
        history.sleep = Sleep::beginning(now);
    }
}

/// Whoever was Ready once is not starting (R8). Only a `value` target asks.
fn note_readiness(subject: &mut Subject, prepared: &Prepared, target: &TargetView, now: Timestamp) {
    let kinds = prepared.policy.metrics.iter().filter_map(|metric| metric.target);
    let is_asked = kinds.map(Target::kind).any(|kind| kind == TargetKind::Value);
    let readiness = &mut subject.history.readiness;
    match (&target.template, target.ready, target.replicas) {
        (Some(template), Some(ready), Some(replicas)) if is_asked => readiness.observe(template, ready, replicas, now),
        _ => *readiness = Readiness::default(),
    }
}

fn rollout(subject: &mut Subject, target: &TargetView, now: Timestamp) -> Option<Rollout> {
    let Some(rollout) = target.rollout else {
        subject.rollout_since = None;
        return None;
    };
    let went_on = last_progress(rollout, subject.rollout_since, now);
    subject.rollout_since = Some(went_on);
    Some(deadline_of(rollout, went_on.0))
}

/// The target from the watch; live if the watch contradicts what we know, for it may lag behind a write of ours.
async fn target(
    context: &Context,
    subject: &Subject,
    reference: &ScaleTargetRef,
    is_anew: bool,
) -> Result<TargetView, TargetError> {
    let namespace = &subject.snapshot.namespace;
    if is_anew {
        return context.targets.live(reference, namespace).await;
    }
    let watched = context.targets.watched(reference, namespace).await?;
    let same = subject.target_uid.as_deref().is_none_or(|uid| uid == watched.uid);
    if same
        && subject
            .history
            .last_replicas
            .is_none_or(|known| watched.replicas == Some(known))
    {
        return Ok(watched);
    }
    context.targets.live(reference, namespace).await
}

impl From<TargetError> for Obstacle {
    fn from(error: TargetError) -> Self {
        let reason = match &error {
            TargetError::NotFound { .. } => reason::TARGET_NOT_FOUND,
            TargetError::Kind(
                KindError::Unknown { .. } | KindError::NoScale { .. } | KindError::NotNamespaced { .. },
            ) => reason::TARGET_HAS_NO_SCALE,
            TargetError::Forbidden(_) => reason::FORBIDDEN,
            TargetError::NotSynced { .. } => reason::WAITING_FOR_CACHE,
            TargetError::Kind(KindError::Undiscovered { .. })
            | TargetError::SleepNotStored
            | TargetError::Call(_)
            | TargetError::Unanswered(_)
            | TargetError::Undone { .. }
            | TargetError::Unsettled { .. } => reason::FAILED_GET_SCALE,
        };
        Self::new(reason, error.to_string())
    }
}

fn paused(context: &Context) -> String {
    match context.settings.max_mode {
        crate::args::MaxMode::Paused => "the operator runs with --max-mode=paused: nothing is measured".to_owned(),
        crate::args::MaxMode::Active | crate::args::MaxMode::DryRun => {
            "mode is Paused: nothing is measured or decided".to_owned()
        }
    }
}

fn clock_skew(context: &Context, prepared: &Prepared) -> Option<SignedDuration> {
    let skew = context.clock.skew();
    (skew.abs() > allowed_skew(prepared.policy.interval)).then_some(skew)
}

#[cfg(test)]
mod tests;
