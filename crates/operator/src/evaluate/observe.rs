//! Step 1: what the target looks like, and whether it is ours to scale. Reads the watches, and the API server only where a watch cannot
//! tell.

mod sole_writer;

use autoscaler_api::conditions::reason;
use autoscaler_api::{ScaleTargetRef, SpecError};
use autoscaler_core::history::{Readiness, Restoration, Sleep};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Details, History, Observation, Replicas, Rollout, Standing, Target, TargetKind};
use autoscaler_promql::PodNames;
use jiff::{SignedDuration, Timestamp};

use crate::api_server::snapshot::{KeptSpec, Snapshot};
use crate::autoscaler::memory::Memory;
use crate::autoscaler::outdated_crd::OutdatedCrd;
use crate::autoscaler::spec::{CompiledSpec, EffectiveMode};
use crate::context::Context;
use crate::sources::Chosen;
use crate::workload::conflicts::{Conflict, Contender};
use crate::workload::pods::{OwnPod, PodsError, TargetPods};
use crate::workload::scale_target::{KindError, TargetError, TargetView, deadline_of, last_progress};
use crate::workload::shortage;

pub(super) use sole_writer::contended;
use sole_writer::sole_writer;

/// What an evaluation reads.
pub(crate) struct Input<'a> {
    pub context: &'a Context,
    pub snapshot: &'a Snapshot,
    pub spec: &'a Result<CompiledSpec, SpecError>,
    pub outdated_crd: Option<&'a OutdatedCrd>,
    pub has_members: bool,
    /// A write has just found another target than the watch had told of, which may still be behind.
    pub is_anew: bool,
    pub now: Timestamp,
}

impl Input<'_> {
    /// For a spec that has compiled.
    fn parsed(&self) -> &KeptSpec {
        self.snapshot.spec().expect("what is compiled was parsed")
    }

    fn contender(&self) -> Contender {
        Contender::of(self.snapshot, &self.parsed().scale_target_ref)
    }
}

/// Everything that a decision needs, once the readings are added.
#[derive(Debug)]
pub(crate) struct Seen {
    /// For the core.
    pub observation: Observation,
    /// Likewise.
    pub details: Details,
    /// The pods whose metrics count, if a metric needs them. The target may not own them: never write to them (R10).
    pub pods: Result<Option<Vec<OwnPod>>, PodsError>,
    /// The history before this evaluation, if a query needs it at every evaluation.
    pub history: Option<Box<History>>,
    /// Where the queries went.
    pub sources: Chosen,
    /// The target as found.
    pub target: TargetView,
    /// What the target is called.
    pub reference: ScaleTargetRef,
    /// Where it is.
    pub namespace: String,
    /// The compiled spec.
    pub spec: CompiledSpec,
    /// What may be done.
    pub mode: EffectiveMode,
    /// When.
    pub now: Timestamp,
}

impl Seen {
    /// While something was asked, an operation on a member may have changed the size: that is a change of ours.
    pub(crate) fn resized(mut self, resized: Option<(Replicas, Timestamp)>) -> Self {
        if let Some((replicas, now)) = resized {
            (self.target.replicas, self.observation.replicas, self.now) = (Some(replicas), replicas, now);
        }
        self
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

/// Observes all but the metrics.
pub(crate) async fn observe(
    input: Input<'_>,
    memory: &mut Memory,
    watch: &mut Option<TargetPods>,
) -> Result<Seen, Box<Blocked>> {
    seen(&input, memory, watch).await.map_err(|obstacle| {
        let is_passing = obstacle.is_passing();
        if !is_passing {
            // Nothing asks about the pods any more.
            *watch = None;
        }
        Box::new(Blocked {
            target: obstacle.target.map(|target| *target),
            is_passing,
            restoration: obstacle.restoration,
            ..Blocked::new(obstacle.reason, obstacle.message, input.now)
        })
    })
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

async fn seen(input: &Input<'_>, memory: &mut Memory, watch: &mut Option<TargetPods>) -> Result<Seen, Obstacle> {
    let (mut spec, mode, reference) = intention(input)?;
    let (context, namespace, now) = (input.context, input.snapshot.namespace.clone(), input.now);
    let target = target(input, memory, &reference).await?;
    memory.belongs_to(&target.uid);
    spec.notes.extend(memory.sources.note.map(str::to_owned));
    note_sleep(input, memory, &spec, &target).await;
    // Who merely reports need not be alone.
    if mode == EffectiveMode::Active {
        let alone = sole_writer(input, memory, &mut spec, &target).await;
        alone.map_err(|obstacle| obstacle.to(&target))?;
    }
    note_readiness(memory, &spec, &target, now);
    let rollout = rollout(memory, &target, now);
    let went_on = memory.rollout_since.map(|(at, _)| at);
    if let Some(lasting) = shortage::observe(&mut memory.shortage, &target, went_on, now) {
        let note = lasting.describe(&context.targets, &namespace, &reference.name, &target);
        spec.notes.extend(Box::pin(note).await);
    }
    let pods = if spec.needs_pods() || PodNames::may_be_shared(&reference.name) {
        Box::pin(watch_pods(context, watch, &namespace, &reference, &target))
            .await
            .map(Some)
    } else {
        *watch = None;
        Ok(None)
    };
    let own = pods.as_ref().ok().and_then(Option::as_ref);
    let observation = Observation {
        replicas: target.replicas.unwrap_or(Replicas::ZERO),
        ready: target.ready,
        pods: own.map(|pods| pods.iter().map(|own| own.pod.clone()).collect()),
        rollout,
        readings: Vec::new(),
        clock_skew: clock_skew(context, &spec),
        standing: match mode {
            EffectiveMode::Active => Standing::Acts,
            EffectiveMode::DryRun | EffectiveMode::Paused => Standing::Reports,
        },
    };
    let needs_history = spec.queries().any(|metric| metric.checks.needs_target_at_rest());
    Ok(Seen {
        observation,
        details: Details::default(),
        pods,
        history: needs_history.then(|| Box::new(memory.history.clone())),
        sources: memory.sources.clone(),
        target,
        reference,
        namespace,
        spec,
        mode,
        now,
    })
}

/// The target's own pods, watched from the first evaluation that needs them to the first that does not.
async fn watch_pods(
    context: &Context,
    watch: &mut Option<TargetPods>,
    namespace: &str,
    reference: &ScaleTargetRef,
    target: &TargetView,
) -> Result<Vec<OwnPod>, PodsError> {
    // They hold the watch until there are others.
    let mut before = watch.take();
    let selector = target.selector.as_ref().ok_or(PodsError::NoSelector)?;
    let pods = match before.take_if(|pods| pods.are_of(&target.uid, selector)) {
        Some(pods) => pods,
        None => context.pods.of_target(namespace, reference, &target.uid, selector)?,
    };
    drop(before);
    let replicas = target.replicas.unwrap_or(Replicas::ZERO);
    context.pods.for_metrics(watch.insert(pods), replicas).await
}

/// What is wanted of us, if anything is and it makes sense.
fn intention(input: &Input<'_>) -> Result<(CompiledSpec, EffectiveMode, ScaleTargetRef), Obstacle> {
    let spec = input.spec.clone();
    let spec = spec.map_err(|error| Obstacle::new(reason::INVALID_SPEC, error.to_string()))?;
    if let Some(refused) = input.outdated_crd {
        return Err(Obstacle::new(reason::OUTDATED_DEFINITION, refused.to_string()));
    }
    let parsed = input.parsed();
    let mode = EffectiveMode::of(parsed.mode, input.context.settings.max_mode);
    if mode == EffectiveMode::Paused {
        return Err(Obstacle::new(reason::PAUSED, paused(input.context)));
    }
    Ok((spec, mode, parsed.scale_target_ref.clone()))
}

/// Whose a zero is, whether or not anything may be decided (R25): one that was there before this autoscaler, or that another one has
/// written, is no pause. Else whoever takes a sleeping target over from KEDA would never wake it.
async fn note_sleep(input: &Input<'_>, memory: &mut Memory, spec: &CompiledSpec, target: &TargetView) {
    let history = &mut memory.history;
    if target.replicas != Some(Replicas::ZERO) {
        history.sleep.since = None;
        return;
    }
    let is_known = history.sleep.is_asleep() || history.last_replicas == target.replicas;
    if is_known || spec.policy.bounds.sleeps_after().is_none() {
        return;
    }
    let me = input.contender();
    let (conflicts, namespace) = (&input.context.conflicts, &input.snapshot.namespace);
    let is_a_rivals = async {
        matches!(conflicts.of(namespace, &me).await, Conflict::Writer(_)) && conflicts.may_write_zero(namespace, &me)
    };
    if history.last_replicas.is_none() || is_a_rivals.await {
        history.sleep = Sleep::beginning(input.now);
    }
}

/// Tracks replicas that were Ready and are not: a `value` target needs them (R8), and so do the data checks (R2).
fn note_readiness(memory: &mut Memory, spec: &CompiledSpec, target: &TargetView, now: Timestamp) {
    let kinds = spec.policy.metrics.iter().filter_map(|metric| metric.target);
    let has_value_target = kinds.map(Target::kind).any(|kind| kind == TargetKind::Value);
    let is_needed = has_value_target || spec.queries().any(|metric| metric.checks.is_checked);
    let readiness = &mut memory.history.readiness;
    match (&target.template, target.ready, target.replicas) {
        (Some(template), Some(ready), Some(replicas)) if is_needed => readiness.observe(template, ready, replicas, now),
        _ => *readiness = Readiness::default(),
    }
    // Otherwise every pod that becomes Ready would cause a status write.
    let matters = spec
        .queries()
        .any(|it| readiness.turned_unready(it.query.look_back(), now).is_some());
    memory.stores_readiness = has_value_target || matters;
}

fn rollout(memory: &mut Memory, target: &TargetView, now: Timestamp) -> Option<Rollout> {
    let Some(rollout) = target.rollout else {
        memory.rollout_since = None;
        return None;
    };
    let went_on = last_progress(rollout, memory.rollout_since, now);
    memory.rollout_since = Some(went_on);
    Some(deadline_of(rollout, went_on.0))
}

/// The target from the watch; live if the watch contradicts what we know, for it may lag behind a write of ours.
async fn target(input: &Input<'_>, memory: &Memory, reference: &ScaleTargetRef) -> Result<TargetView, TargetError> {
    let (context, namespace) = (input.context, &input.snapshot.namespace);
    let live = || Box::pin(context.targets.live(&context.guard, reference, namespace));
    if input.is_anew {
        return live().await;
    }
    let watched = context.targets.watched(&context.guard, reference, namespace).await?;
    let same = memory.target_uid.as_deref().is_none_or(|uid| uid == watched.uid);
    if same
        && memory
            .history
            .last_replicas
            .is_none_or(|known| watched.replicas == Some(known))
    {
        return Ok(watched);
    }
    live().await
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

fn clock_skew(context: &Context, spec: &CompiledSpec) -> Option<SignedDuration> {
    let skew = context.clock.skew();
    (skew.abs() > allowed_skew(spec.policy.interval)).then_some(skew)
}

#[cfg(test)]
mod tests;
