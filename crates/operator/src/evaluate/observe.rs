//! Reads the target, and checks that the operator may scale it. Uses the watch caches, and
//! calls the API server only if a cache may be stale or lacks the data.

mod readiness;
mod sole_writer;

use autoscaler_api::annotations::PAUSED_UNTIL;
use autoscaler_api::conditions::reason;
use autoscaler_api::gates::BuiltInGate;
use autoscaler_api::{Mode, ScaleTargetRef, SpecError};
use autoscaler_core::history::Sleep;
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Replicas, Rollout, explain};
use autoscaler_evaluation::spec::CompiledSpec;
use autoscaler_promql::PodNames;
use jiff::{SignedDuration, Timestamp};

use super::blocked::Blocked;
use super::seen::Seen;
use crate::api_server::snapshot::{CachedSpec, Snapshot};
use crate::args::MaxMode;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::mode::limited_mode;
use crate::autoscaler::outdated_crd::OutdatedCrd;
use crate::context::Context;
use crate::workload::conflicts::{Conflict, Contender};
use crate::workload::pods::{PodsError, TargetPod, TargetPods};
use crate::workload::scale_target::{TargetError, TargetView, last_progress, with_default_deadline};
use crate::workload::shortage::{self, Subject};

pub(crate) use sole_writer::contended_with_members;
use sole_writer::{sole_writer, tool_ownership};

/// The parts of the autoscaler that an observation only reads.
struct Input<'a> {
    context: &'a Context,
    snapshot: &'a Snapshot,
    spec: &'a Result<CompiledSpec, SpecError>,
    outdated_crd: Option<&'a OutdatedCrd>,
    has_members: bool,
    /// Whether a member is leaving or joining.
    has_operation: bool,
    /// The replicas that remain once the member that is being drained has left.
    replicas_after_leave: Option<Replicas>,
    /// Whether the evaluation restarted because a write found the target changed. The watch cache may still be stale.
    is_retry: bool,
    now: Timestamp,
}

impl Input<'_> {
    /// Returns the parsed spec. Panics if the spec did not compile.
    fn parsed(&self) -> &CachedSpec {
        self.snapshot.spec().expect("a compiled spec has been parsed")
    }

    fn blocked(&self, reason: &'static str, message: String) -> Blocked {
        Blocked::new(reason, message, self.now)
    }

    fn contender(&self) -> Contender {
        Contender::new(self.snapshot, &self.parsed().scale_target_ref)
    }
}

/// Reads the target and any conflicting autoscalers from the watches.
pub(crate) async fn observe(
    context: &Context,
    autoscaler: &mut Autoscaler,
    is_retry: bool,
) -> Result<Box<Seen>, Blocked> {
    let now = autoscaler.now(&context.clock);
    autoscaler.choose_sources(&context.sources);
    let input = Input {
        context,
        snapshot: &autoscaler.snapshot,
        spec: &autoscaler.spec,
        outdated_crd: autoscaler.status.outdated_crd.as_deref(),
        has_members: autoscaler.has_members(),
        has_operation: autoscaler.membership.current.is_busy(),
        replicas_after_leave: autoscaler.membership.current.replicas_after_leave(),
        is_retry,
        now,
    };
    let observed = seen(&input, &mut autoscaler.memory, &mut autoscaler.pods).await;
    if observed.as_ref().is_err_and(|blocked| !blocked.is_transient()) {
        // Stop watching the pods, because a blocked autoscaler does not need them.
        autoscaler.pods = None;
    }
    observed
}

async fn seen(
    input: &Input<'_>,
    memory: &mut Memory,
    watch: &mut Option<Box<TargetPods>>,
) -> Result<Box<Seen>, Blocked> {
    let active = active_spec(input);
    if active.is_err() {
        memory.target_kind = None;
    }
    let (mut spec, mode, reference) = active?;
    let context = input.context;
    memory.target_kind = Some(context.targets.subscribe(&reference));
    let namespace = input.snapshot.namespace.clone();
    let now = input.now;
    let unreadable = |error| Blocked::from_error(&error, now);
    memory
        .denied_read
        .check(&(), &context.targets.retries)
        .map_err(unreadable)?;
    let target = target(input, memory, &reference).await;
    memory.denied_read.record((), &target, &context.targets.retries);
    if matches!(target, Err(TargetError::NotFound { .. }))
        && input.snapshot.is_terminating()
        && input.snapshot.has_finalizer
    {
        return Err(input.blocked(reason::TARGET_NOT_FOUND, input.snapshot.finalizer_advice()));
    }
    let mut target = target.map_err(unreadable)?;
    let invalid_pause = input.snapshot.requests.invalid_pause_message();
    spec.has_invalid_pause = invalid_pause.is_some();
    spec.flaws.extend(invalid_pause);
    spec.notes
        .extend(BuiltInGate::misspelling(&input.snapshot.requests.ignore_gates));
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
            Err(blocked) => return Err(blocked.with_target(&target)),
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
    let went_on = memory.rollout_progress.map(|(at, _)| at);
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
    Ok(Box::new(Seen {
        pods,
        combined_selector: watch.as_deref().and_then(TargetPods::combined_selector),
        rollout,
        rollouts_since: memory.rollouts_since,
        clock_skew: clock_skew(context, &spec),
        readiness_loss: memory.readiness_loss.clone(),
        sources: memory.sources.clone(),
        tool_ownership: tool_ownership(input, &target),
        missing_membership: missing_membership(input, &target).await,
        target,
        reference,
        namespace,
        spec,
        mode,
        conflict,
        now,
    }))
}

/// Returns the profile that `spec.membership` should name, if a scale-down without it would lose data (M25).
async fn missing_membership(input: &Input<'_>, target: &TargetView) -> Option<String> {
    let workload = target.workload.as_ref()?;
    // A single member that keeps its claim only stops, as in a restart.
    let only_stops = workload.keeps_claims && target.replicas <= Some(Replicas::new(1));
    if input.has_members || only_stops || input.snapshot.requests.ignores(BuiltInGate::Membership) {
        return None;
    }
    input.context.profiles.needed_by(workload).await
}

/// Returns the target's pods. Starts a watch on them if necessary, which lasts until an evaluation no longer needs
/// pods.
async fn watch_pods(
    context: &Context,
    watch: &mut Option<Box<TargetPods>>,
    namespace: &str,
    reference: &ScaleTargetRef,
    target: &TargetView,
) -> Result<Vec<TargetPod>, PodsError> {
    // Keep the old handle until the new one exists, so that a shared watch is not closed and reopened.
    let mut before = watch.take();
    let selector = target.selector.as_ref().ok_or(PodsError::NoSelector)?;
    let pods = match before.take_if(|pods| pods.is_for(&target.uid, selector)) {
        Some(pods) => pods,
        None => Box::new(context.pods.track_target(namespace, reference, &target.uid, selector)?),
    };
    drop(before);
    let replicas = target.replicas.unwrap_or(Replicas::ZERO);
    context.pods.for_metrics(watch.insert(pods), replicas).await
}

/// Returns the spec, the mode and the target reference. Fails if the spec is invalid, the CRD is outdated, or the
/// autoscaler is paused.
fn active_spec(input: &Input<'_>) -> Result<(CompiledSpec, Mode, ScaleTargetRef), Blocked> {
    let spec = input.spec.clone();
    let spec = spec.map_err(|error| input.blocked(reason::INVALID_SPEC, error.to_string()))?;
    if let Some(outdated) = input.outdated_crd {
        return Err(input.blocked(reason::OUTDATED_DEFINITION, outdated.to_string()));
    }
    if let Some(cause) = pause_cause(input) {
        let message = format!("{cause}: no metrics are read, and no decisions are made");
        return Err(input.blocked(reason::PAUSED, message));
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
        memory.rollout_progress = None;
        memory.rollouts_since = None;
        return None;
    };
    memory.rollouts_since.get_or_insert(now);
    let went_on = last_progress(rollout, memory.rollout_progress, now);
    memory.rollout_progress = Some(went_on);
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

fn clock_skew(context: &Context, spec: &CompiledSpec) -> Option<SignedDuration> {
    let skew = context.clock.skew();
    (skew.abs() > allowed_skew(spec.policy.interval)).then_some(skew)
}

#[cfg(test)]
mod tests;
