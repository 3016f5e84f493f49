//! Reads the target, and checks that the operator may scale it. Uses the watch caches, and
//! calls the API server only if a cache may be stale or lacks the data.

mod readiness;
mod sole_writer;

use std::collections::HashMap;

use autoscaler_api::Mode;
use autoscaler_api::annotations::PAUSED_UNTIL;
use autoscaler_api::conditions::reason;
use autoscaler_api::{ScaleTargetRef, SpecError};
use autoscaler_core::history::{ReadinessLoss, Sleep};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Details, History, Observation, Reading, Replicas, Rollout, Standing, Startup, explain};
use autoscaler_promql::PodNames;
use jiff::{SignedDuration, Timestamp};

use crate::api_server::snapshot::{CachedSpec, Snapshot};
use crate::args::MaxMode;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::outdated_crd::OutdatedCrd;
use crate::autoscaler::spec::{CompiledSpec, QueryMetric, limited_mode};
use crate::context::Context;
use crate::forecasts::Unavailable;
use crate::sources::ResolvedSources;
use crate::workload::conflicts::{Conflict, Contender};
use crate::workload::pods::{OwnedPod, PodsError, TargetPod, TargetPods};
use crate::workload::scale_target::{KindError, Shape, TargetError, TargetView, last_progress, with_default_deadline};
use crate::workload::shortage::{self, Subject};

pub(super) use sole_writer::contended_with_members;
use sole_writer::{sole_writer, tool_ownership};

/// The inputs of [`observe`].
pub(crate) struct Input<'a> {
    pub context: &'a Context,
    pub snapshot: &'a Snapshot,
    pub spec: &'a Result<CompiledSpec, SpecError>,
    pub outdated_crd: Option<&'a OutdatedCrd>,
    pub has_members: bool,
    /// Whether a member is leaving or joining.
    pub has_operation: bool,
    /// The replicas that remain once the member that is being drained has left.
    pub replicas_after_leave: Option<Replicas>,
    /// Whether the evaluation restarted because a write found the target changed. The watch cache may still be stale.
    pub is_retry: bool,
    pub now: Timestamp,
}

impl Input<'_> {
    /// Returns the parsed spec. Panics if the spec did not compile.
    fn parsed(&self) -> &CachedSpec {
        self.snapshot.spec().expect("a compiled spec has been parsed")
    }

    fn contender(&self) -> Contender {
        Contender::new(self.snapshot, &self.parsed().scale_target_ref)
    }
}

/// The inputs of a decision. The read step adds the readings.
///
/// It is passed in a box, because an async function keeps a copy of every variable that it was moved to.
#[derive(Debug)]
pub(crate) struct Seen {
    /// The state of the target, as `autoscaler-core` needs it for a decision.
    pub observation: Observation,
    /// Further inputs of the decision, such as the findings of the data checks.
    pub details: Details,
    /// The metrics that could have a forecast but have none, with the reason.
    pub missing_forecasts: Vec<(String, Unavailable)>,
    /// The reading of the `maxReplicasFrom` query, if the spec has one.
    pub cap_reading: Option<Reading>,
    /// With `spec.busyPods`, the pods that the operator may mark.
    pub owned_pods: HashMap<String, OwnedPod>,
    /// The pods whose metrics count, if a metric needs them. Never write to these pods, because they might not belong
    /// to the target (R10).
    pub pods: Result<Option<Vec<TargetPod>>, PodsError>,
    /// The history before this evaluation. Set only if the data checks of a query need it at every evaluation.
    pub history: Option<Box<History>>,
    /// The replicas that turned unready.
    pub readiness_loss: ReadinessLoss,
    /// The metrics that add up queues of the target's pods, as of the last probes.
    pub own_queues: Vec<String>,
    /// The metric sources that the queries are sent to.
    pub sources: ResolvedSources,
    /// The observed target.
    pub target: TargetView,
    /// The `scaleTargetRef` of the spec.
    pub reference: ScaleTargetRef,
    /// The namespace of the autoscaler and its target.
    pub namespace: String,
    /// The compiled spec.
    pub spec: CompiledSpec,
    /// The mode, limited by `--max-mode`.
    pub mode: Mode,
    /// The message about a conflicting autoscaler, if there is one. The metrics are then read only to report those that
    /// are unusable, before the user deletes the other autoscaler.
    pub conflict: Option<String>,
    /// The message about a tool that is the sole owner of `spec.replicas`, until a write ends that ownership (R22).
    pub tool_ownership: Option<String>,
    /// The time of the observation.
    pub now: Timestamp,
}

impl Seen {
    /// Returns the kind of workload whose rules the target's pods follow. Those of an Argo Rollout belong to
    /// ReplicaSets that are named like a Deployment's.
    pub(crate) fn shape_of_pods(&self) -> Shape {
        let ScaleTargetRef { api_version, kind, .. } = &self.reference;
        if api_version.starts_with("argoproj.io/") && kind == "Rollout" {
            return Shape::Deployment;
        }
        self.target.shape
    }

    /// Returns how far the target's replicas have started, if that is known.
    pub(crate) fn startup(&self) -> Option<Startup> {
        let started = self.readiness_loss.started()?;
        let removes_unready_first = matches!(self.shape_of_pods(), Shape::Deployment | Shape::ReplicaSet);
        Some(Startup::new(
            started,
            self.target.progress_deadline,
            removes_unready_first,
        ))
    }
}

/// The reason why an evaluation cannot make a decision.
#[derive(Debug, Clone)]
pub(crate) struct Blocked {
    /// The condition reason, from the table in `autoscaler-api`.
    pub reason: &'static str,
    /// The message of the `Ready` condition: the cause and the remedy.
    pub message: String,
    /// The target, if it was found.
    pub target: Option<TargetView>,
    /// Whether the cause may be gone at the next evaluation without user action.
    pub is_transient: bool,
    /// The time of the evaluation.
    pub now: Timestamp,
}

impl Blocked {
    /// Creates a `Blocked` without a target, for a cause that lasts until the user acts.
    pub(crate) fn new(reason: &'static str, message: String, now: Timestamp) -> Self {
        Self {
            reason,
            message,
            target: None,
            is_transient: false,
            now,
        }
    }
}

/// Collects all inputs of a decision except the metrics.
pub(crate) async fn observe(
    input: Input<'_>,
    memory: &mut Memory,
    watch: &mut Option<TargetPods>,
) -> Result<Box<Seen>, Box<Blocked>> {
    seen(&input, memory, watch).await.map_err(|obstacle| {
        let is_transient = obstacle.is_transient();
        if !is_transient {
            // Stop watching the pods, because a blocked autoscaler does not need them.
            *watch = None;
        }
        Box::new(Blocked {
            target: obstacle.target.map(|target| *target),
            is_transient,
            ..Blocked::new(obstacle.reason, obstacle.message, input.now)
        })
    })
}

/// An error that prevents a decision. [`observe`] converts it to [`Blocked`].
#[derive(Debug)]
struct Obstacle {
    reason: &'static str,
    message: String,
    target: Option<Box<TargetView>>,
}

impl Obstacle {
    fn new(reason: &'static str, message: String) -> Self {
        Self {
            reason,
            message,
            target: None,
        }
    }

    /// Returns whether the cause may be gone at the next evaluation without user action.
    fn is_transient(&self) -> bool {
        [
            reason::WAITING_FOR_CACHE,
            reason::FAILED_GET_SCALE,
            reason::RIVALS_UNKNOWN,
        ]
        .contains(&self.reason)
    }

    fn with_target(self, target: &TargetView) -> Self {
        Self {
            target: Some(Box::new(target.clone())),
            ..self
        }
    }
}

async fn seen(input: &Input<'_>, memory: &mut Memory, watch: &mut Option<TargetPods>) -> Result<Box<Seen>, Obstacle> {
    let active = active_spec(input);
    if active.is_err() {
        memory.target_kind = None;
    }
    let (mut spec, mode, reference) = active?;
    let context = input.context;
    memory.target_kind = Some(context.targets.subscribe(&reference));
    let namespace = input.snapshot.namespace.clone();
    let now = input.now;
    memory.denied_read.check(&(), &context.targets.retries)?;
    let target = target(input, memory, &reference).await;
    memory.denied_read.record((), &target, &context.targets.retries);
    if matches!(target, Err(TargetError::NotFound { .. })) && input.snapshot.terminating && input.snapshot.has_finalizer
    {
        return Err(Obstacle::new(
            reason::TARGET_NOT_FOUND,
            input.snapshot.finalizer_advice(),
        ));
    }
    let mut target = target?;
    spec.flaws.extend(input.snapshot.requests.invalid_pause_message());
    memory.belongs_to(&target.uid);
    spec.notes.extend(memory.sources.note.map(str::to_owned));
    note_sleep(input, memory, &spec, &target).await;
    // A dry run writes nothing, so it cannot conflict with another writer.
    let mut conflict = None;
    if mode == Mode::Active {
        match sole_writer(input, memory, &mut spec, &target).await {
            Ok(()) => {}
            // An operation must be aborted at once, without a wait for queries (M12).
            Err(found) if found.reason == reason::TARGET_CONFLICT && !input.has_operation => {
                conflict = Some(found.message);
            }
            Err(obstacle) => return Err(obstacle.with_target(&target)),
        }
    }
    let rollout = rollout(memory, &target, now);
    let counts_pods = readiness::must_count_pods(memory, &spec, &target);
    let pods = if counts_pods || spec.needs_pods() || PodNames::may_be_shared(&reference.name) {
        Box::pin(watch_pods(context, watch, &namespace, &reference, &target))
            .await
            .map(Some)
    } else {
        *watch = None;
        Ok(None)
    };
    readiness::note(memory, &spec, &mut target, &pods, now);
    let own = pods.as_ref().ok().and_then(Option::as_ref);
    let went_on = memory.rollout_since.map(|(at, _)| at);
    // A leaving member is expected to be unready.
    if input
        .replicas_after_leave
        .is_some_and(|remaining| target.ready >= Some(remaining))
    {
        memory.shortage = None;
    } else if let Some(shortage) = shortage::observe(&mut memory.shortage, &target, went_on, now) {
        let subject = Subject {
            namespace: &namespace,
            name: &reference.name,
            target: &target,
            pods: own.map(Vec::as_slice),
        };
        let mut note = shortage.describe(&context.targets, subject, now);
        // Report at once that a pod turned unready. A pod that is starting is reported only after a delay.
        if note.is_none() && memory.readiness_loss.unready() > Replicas::ZERO {
            note = shortage::ready_count(&target);
        }
        spec.notes.extend(note);
    }
    let observation = Observation {
        replicas: target.replicas.unwrap_or(Replicas::ZERO),
        ready: target.ready,
        pods: own.map(|pods| pods.iter().map(|own| own.pod.clone()).collect()),
        rollout,
        readings: Vec::new(),
        clock_skew: clock_skew(context, &spec),
        standing: match mode {
            Mode::Active => Standing::Acts,
            Mode::DryRun | Mode::Paused => Standing::Reports,
        },
    };
    let needs_history =
        spec.limiting_queries().next().is_some() || spec.queries().any(QueryMetric::needs_target_in_steady_state);
    Ok(Box::new(Seen {
        observation,
        details: Details::default(),
        missing_forecasts: Vec::new(),
        cap_reading: None,
        owned_pods: HashMap::new(),
        pods,
        history: needs_history.then(|| Box::new(memory.history.clone())),
        readiness_loss: memory.readiness_loss.clone(),
        own_queues: memory.own_queues.clone(),
        sources: memory.sources.clone(),
        tool_ownership: tool_ownership(input, &target),
        target,
        reference,
        namespace,
        spec,
        mode,
        conflict,
        now,
    }))
}

/// Returns the target's pods. Starts a watch on them if necessary, which lasts until an evaluation no longer needs
/// pods.
async fn watch_pods(
    context: &Context,
    watch: &mut Option<TargetPods>,
    namespace: &str,
    reference: &ScaleTargetRef,
    target: &TargetView,
) -> Result<Vec<TargetPod>, PodsError> {
    // Keep the old handle until the new one exists, so that a shared watch is not closed and reopened.
    let mut before = watch.take();
    let selector = target.selector.as_ref().ok_or(PodsError::NoSelector)?;
    let pods = match before.take_if(|pods| pods.is_for(&target.uid, selector)) {
        Some(pods) => pods,
        None => context.pods.track_target(namespace, reference, &target.uid, selector)?,
    };
    drop(before);
    let replicas = target.replicas.unwrap_or(Replicas::ZERO);
    context.pods.for_metrics(watch.insert(pods), replicas).await
}

/// Returns the spec, the mode and the target reference. Fails if the spec is invalid, the CRD is outdated, or the
/// autoscaler is paused.
fn active_spec(input: &Input<'_>) -> Result<(CompiledSpec, Mode, ScaleTargetRef), Obstacle> {
    let spec = input.spec.clone();
    let spec = spec.map_err(|error| Obstacle::new(reason::INVALID_SPEC, error.to_string()))?;
    if let Some(outdated) = input.outdated_crd {
        return Err(Obstacle::new(reason::OUTDATED_DEFINITION, outdated.to_string()));
    }
    if let Some(cause) = pause_cause(input) {
        let message = format!("{cause}: no metrics are read, and no decisions are made");
        return Err(Obstacle::new(reason::PAUSED, message));
    }
    let parsed = input.parsed();
    let mode = limited_mode(parsed.mode, input.context.settings.max_mode);
    Ok((spec, mode, parsed.scale_target_ref.clone()))
}

/// Returns why the autoscaler is paused, if it is.
fn pause_cause(input: &Input<'_>) -> Option<String> {
    if input.context.settings.max_mode == MaxMode::Paused {
        return Some("the operator runs with --max-mode=paused".to_owned());
    }
    if input.parsed().mode == Mode::Paused {
        return Some("mode is Paused".to_owned());
    }
    let until = explain::time(input.snapshot.requests.pause_end(input.now)?);
    Some(format!(
        "the annotation {PAUSED_UNTIL} pauses the autoscaler until {until}"
    ))
}

/// Records whether a target with zero replicas is asleep or paused by a user (R25). This happens even if the evaluation
/// is blocked later.
///
/// The target counts as asleep if it was at zero before this autoscaler existed, or if another autoscaler scaled it to
/// zero. Otherwise a target that KEDA had scaled to zero would never wake after a migration.
async fn note_sleep(input: &Input<'_>, memory: &mut Memory, spec: &CompiledSpec, target: &TargetView) {
    let history = &mut memory.history;
    if target.replicas != Some(Replicas::ZERO) {
        history.sleep.since = None;
        return;
    }
    let is_known = history.sleep.is_asleep() || history.last_replicas == target.replicas;
    let is_scheduled = || {
        let scheduled = spec.scheduled(input.now);
        scheduled.is_off() || scheduled.may_be_restored(history)
    };
    if is_known || spec.policy.bounds.sleeps_after().is_none() && !is_scheduled() {
        return;
    }
    let me = input.contender();
    let conflicts = &input.context.conflicts;
    let namespace = &input.snapshot.namespace;
    let is_from_other_autoscaler = async {
        matches!(conflicts.check(namespace, &me).await, Conflict::Writer(_)) && conflicts.may_write_zero(namespace, &me)
    };
    if history.last_replicas.is_none() || is_from_other_autoscaler.await {
        history.sleep = Sleep::beginning(input.now);
    }
}

fn rollout(memory: &mut Memory, target: &TargetView, now: Timestamp) -> Option<Rollout> {
    let Some(rollout) = target.rollout else {
        memory.rollout_since = None;
        return None;
    };
    let went_on = last_progress(rollout, memory.rollout_since, now);
    memory.rollout_since = Some(went_on);
    Some(with_default_deadline(rollout, went_on.0))
}

/// Returns the target from the watch cache. If the cached UID or replica count is not the last known one, reads the
/// target from the API server instead, because the cache may lag behind the operator's own write.
async fn target(input: &Input<'_>, memory: &Memory, reference: &ScaleTargetRef) -> Result<TargetView, TargetError> {
    let context = input.context;
    let namespace = &input.snapshot.namespace;
    let live = || Box::pin(context.targets.live(&context.guard, reference, namespace));
    if input.is_retry {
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
                KindError::Unknown { .. }
                | KindError::WrongCase { .. }
                | KindError::NoScale { .. }
                | KindError::NotNamespaced { .. },
            ) => reason::TARGET_HAS_NO_SCALE,
            TargetError::Forbidden(_) => reason::FORBIDDEN,
            TargetError::NotSynced { .. } => reason::WAITING_FOR_CACHE,
            TargetError::Kind(KindError::Undiscovered { .. })
            | TargetError::SleepNotStored
            | TargetError::Rejected(_)
            | TargetError::Call(_)
            | TargetError::OutcomeUnknown(_)
            | TargetError::Undone { .. }
            | TargetError::Unsettled { .. } => reason::FAILED_GET_SCALE,
        };
        Self::new(reason, error.to_string())
    }
}

fn clock_skew(context: &Context, spec: &CompiledSpec) -> Option<SignedDuration> {
    let skew = context.clock.skew();
    (skew.abs() > allowed_skew(spec.policy.interval)).then_some(skew)
}

#[cfg(test)]
mod tests;
