//! The in-memory state of one autoscaler, split by the code that changes it. This module does no I/O.
//!
//! An evaluation borrows `memory` and `pods`, a status write borrows `status`, and a membership check borrows
//! [`MembershipParts`].

pub(crate) mod memory;
pub(crate) mod mode;
pub(crate) mod outdated_crd;
pub(crate) mod queue_entry;
pub(crate) mod scale_attempt;
pub(crate) mod status;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_api::status::{LoweringException, Summary};
use autoscaler_api::{SpecError, Status};
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Change, Continuity, Seconds};
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;

use self::memory::{Memory, Resumption};
use self::queue_entry::QueueEntry;
use self::status::{StatusWrite, StoredStatus};
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Snapshot;
use crate::busy_pods::state::BusyPodsState;
use crate::clock::{Clock, Correction};
use crate::forecasts::Forecasts;
use crate::membership::state::MembershipState;
use crate::membership::state::parts::{CheckOutcome, MembershipParts};
use crate::membership::state::rebalance::RebalanceState;
use crate::sources::Sources;
use crate::workload::pods::TargetPods;

/// The age up to which an autoscaler without a status counts as new. An older one is assumed to have lost its status.
const MAX_AGE_WITHOUT_STATUS: SignedDuration = SignedDuration::from_mins(1);

/// The state of one MetricAutoscaler, owned by its worker task. Large parts that most autoscalers lack are boxed.
#[derive(Debug)]
pub(crate) struct Autoscaler {
    /// The version of the object that the worker currently acts on.
    pub snapshot: Arc<Snapshot>,
    /// The compiled spec, or the reason why the spec is invalid.
    pub spec: Result<CompiledSpec, SpecError>,
    /// The history and other state that one evaluation passes to the next.
    pub memory: Memory,
    /// The watch of the target's pods, while evaluations need it.
    pub pods: Option<Box<TargetPods>>,
    /// The forecasts of the metrics, and their range queries in progress.
    pub forecasts: Forecasts,
    /// The marks and the wait of `spec.busyPods`.
    pub busy_pods: Option<Box<BusyPodsState>>,
    /// The state of the target's members, and the operation in progress.
    pub membership: MembershipState,
    /// The state of `spec.rebalance`.
    pub rebalance: RebalanceState,
    /// The state of the annotation `allow-lowering-to`.
    pub exception: Option<Box<LoweringException>>,
    /// The task that sets the label `no-members`.
    pub labeling: Option<AbortOnDropHandle<()>>,
    /// The stored status, and the state of pending status writes.
    pub status: StoredStatus,
    /// Kubernetes events with their times, queued until the API server has capacity for them.
    pub events: VecDeque<(EventNote, Timestamp)>,
    /// The autoscaler's entry in the queue to the API server.
    pub queue_entry: QueueEntry,
    min_interval: Duration,
    newest: watch::Receiver<Arc<Snapshot>>,
    correction: Correction,
    latest: Timestamp,
}

impl Autoscaler {
    /// Builds the state from the object and its stored status. `epoch` is the number of the leader's term.
    pub(crate) fn resume(
        mut newest: watch::Receiver<Arc<Snapshot>>,
        status: &Status,
        min_interval: Duration,
        continuity: Continuity,
        epoch: u64,
        clock: &Clock,
    ) -> Self {
        let snapshot = newest.borrow_and_update().clone();
        let spec = compile(&snapshot, min_interval, &BTreeMap::new());
        let allowed = skew_allowed(&spec);
        let mut correction = Correction::default();
        correction.follow(clock.skew(), allowed);
        let now = correction.apply(clock.now());
        let lost = snapshot.is_status_lost;
        let mut memory = Memory::resume(
            status,
            lost,
            Resumption {
                continuity,
                now,
                allowed_skew: allowed,
            },
        );
        // A newly detected gap in the history must be stored before the Lease is released. Otherwise the next leader
        // would not know about the gap (R16).
        let is_write_pending = memory.history.uncertain_since == Some(now);
        let mut membership = MembershipState::from_status(status);
        membership.current.begin_term(epoch);
        let has_no_status = lost || status.observed_generation.is_none();
        if has_no_status
            && !membership.current.is_busy()
            && now.duration_since(snapshot.created) > MAX_AGE_WITHOUT_STATUS
        {
            membership.pods.record_status_loss(clock.boot());
        }
        let summary = Summary::parse(status.summary.as_deref().unwrap_or_default());
        // A leader releases the Lease only after all its writes have ended.
        if continuity == Continuity::Broken {
            memory.unconfirmed = membership.current.unconfirmed_write(&summary, now).map(Box::new);
        }
        let mut events: VecDeque<_> = annotation_warning(&snapshot, now).into_iter().collect();
        if status.evaluated_generation() != Some(snapshot.generation) {
            events.extend(mistake_warning(&spec, now));
        }
        Self {
            busy_pods: BusyPodsState::from_status(status, now).map(Box::new),
            spec,
            memory,
            pods: None,
            forecasts: Forecasts::default(),
            membership,
            rebalance: RebalanceState::from_status(status, now),
            exception: inherited_exception(&snapshot, status).map(Box::new),
            labeling: None,
            status: StoredStatus::new(status, snapshot.resource_version.clone(), is_write_pending),
            events,
            queue_entry: QueueEntry::default(),
            min_interval,
            newest,
            snapshot,
            correction,
            latest: now,
        }
    }

    /// Returns the time to use for decisions. It is the local time, unless the clock skew exceeds the limit. Then it is
    /// the API server's time (R17).
    ///
    /// If the time jumps back slightly, the result stays at its previous value. A jump beyond the skew limit means that
    /// the API server's clock was set back. The history's timestamps are then unreliable, so the history is reloaded as
    /// after a leader with a wrong clock. Its times cannot be shifted instead, because it does not say which clock
    /// wrote them.
    pub(crate) fn now(&mut self, clock: &Clock) -> Timestamp {
        let allowed = skew_allowed(&self.spec);
        self.correction.follow(clock.skew(), allowed);
        let now = self.correction.apply(clock.now());
        let latest = self.memory.history.not_before(self.latest);
        self.latest = if latest.duration_since(now) > allowed {
            self.reload_history(Continuity::Unbroken, now);
            self.memory.rollout_progress = None;
            self.memory.rollouts_since = None;
            now
        } else {
            latest.max(now)
        };
        self.latest
    }

    /// Waits for a change of the object that requires an evaluation. The operator's own status writes do not count.
    /// Returns `None` if the autoscaler was deleted.
    pub(crate) async fn edited(&mut self) -> Option<()> {
        loop {
            self.newest.changed().await.ok()?;
            if self.catch_up() {
                return Some(());
            }
        }
    }

    /// Waits until the object is changed or deleted, like [`Self::edited`], but keeps using the current snapshot.
    pub(crate) async fn superseded(&self) {
        let mut newest = self.newest.clone();
        drop(
            newest
                .wait_for(|newest| !newest.has_same_requests(&self.snapshot))
                .await,
        );
    }

    /// Returns whether the spec or the temporary pause was edited, or the object deleted, since `snapshot` was taken. A
    /// decision based on that snapshot is then stale.
    pub(crate) fn is_outdated(&self) -> bool {
        let newest = self.newest.borrow().clone();
        self.is_deleted()
            || newest.generation != self.snapshot.generation
            || newest.requests.paused_until != self.snapshot.requests.paused_until
    }

    /// Returns whether the watch has reported the autoscaler's deletion.
    pub(crate) fn is_deleted(&self) -> bool {
        self.newest.has_changed().is_err()
    }

    /// Adopts the newest version from the watch. Returns whether the change requires an evaluation.
    pub(crate) fn catch_up(&mut self) -> bool {
        let snapshot = self.newest.borrow_and_update().clone();
        let changed = self.status.is_gone || !snapshot.has_same_requests(&self.snapshot);
        if changed || self.spec.as_ref().is_ok_and(CompiledSpec::is_unfinished) {
            self.spec = compile(&snapshot, self.min_interval, &self.memory.evaluation.is_counter);
        }
        if snapshot.generation != self.snapshot.generation {
            // The spec was edited, so the snapshot's resourceVersion is newer than the one from the last status write.
            self.status.resource_version.clone_from(&snapshot.resource_version);
            self.events.extend(mistake_warning(&self.spec, self.latest));
        } else if snapshot.requests.lint_ignore != self.snapshot.requests.lint_ignore {
            self.events.extend(mistake_warning(&self.spec, self.latest));
            self.status.mark_pending();
        }
        if snapshot.has_no_members_label != self.snapshot.has_no_members_label {
            // The next status write would otherwise conflict with the write of the label.
            self.status.resource_version.clone_from(&snapshot.resource_version);
        }
        if snapshot.requests.paused_until != self.snapshot.requests.paused_until {
            self.events.extend(annotation_warning(&snapshot, self.latest));
            // The summary names the end of the pause, and a new summary alone would be written late.
            self.status.mark_pending();
        }
        if snapshot.requests.ignore_gates != self.snapshot.requests.ignore_gates {
            // The summary names a misspelled gate.
            self.status.mark_pending();
        }
        self.snapshot = snapshot;
        self.status.is_gone = false;
        changed
    }

    /// Looks for mistakes again, now that the declared type of a metric is known (R45). Warns of a new one, unless an
    /// earlier leader has done so.
    pub(crate) fn apply_declared_types(&mut self) {
        let spec = compile(&self.snapshot, self.min_interval, &self.memory.evaluation.is_counter);
        let earlier = std::mem::replace(&mut self.spec, spec);
        let Ok(CompiledSpec { flaws, .. }) = &self.spec else {
            return;
        };
        let summary = self.status.newest().summary.unwrap_or_default();
        if flaws.first().is_some_and(|flaw| !summary.starts_with(flaw)) && earlier.is_ok_and(|it| it.flaws != *flaws) {
            self.events.extend(mistake_warning(&self.spec, self.latest));
            self.status.mark_pending();
        }
    }

    /// Applies the outcome of a status write to the rest of the state. Returns whether the write was accepted.
    pub(crate) fn note_write(&mut self, written: StatusWrite) -> bool {
        if written == StatusWrite::Overwritten {
            self.reload_history(Continuity::Broken, self.latest);
            self.membership.merge_foreign_status(&self.status.accepted());
        }
        self.pods.take_if(|_| self.status.is_gone);
        written == StatusWrite::Accepted
    }

    /// Borrows the state that a membership check needs, and records the check's start time.
    pub(crate) fn membership_parts(&mut self, clock: &Clock) -> MembershipParts<'_> {
        MembershipParts {
            began: self.now(clock),
            correction: self.correction,
            snapshot: &self.snapshot,
            spec: &self.spec,
            memory: &self.memory,
            membership: &mut self.membership,
            rebalance: &mut self.rebalance,
            status: &mut self.status,
            outcome: CheckOutcome::default(),
        }
    }

    /// Applies the outcome of a membership check to the history.
    pub(crate) fn apply_check_outcome(&mut self, outcome: CheckOutcome) {
        if outcome.is_overwritten {
            self.reload_history(Continuity::Broken, self.latest);
        }
        if let Some(change) = outcome.change {
            self.record_change(change);
        }
        self.memory.unconfirmed = outcome.unconfirmed.map(Box::new).or(self.memory.unconfirmed.take());
    }

    /// Chooses the sources for an evaluation. A change of sources counts as a gap in the history, because the earlier
    /// recommendations and series came from other data (R27).
    pub(crate) fn choose_sources(&mut self, sources: &Sources) {
        let Ok(spec) = &self.spec else { return };
        let chosen = sources.choose(spec.sources(), &self.snapshot.namespace);
        if chosen.identities != self.memory.sources.identities && self.memory.history.last_replicas.is_some() {
            self.reload_history(Continuity::Broken, self.latest);
            if chosen.replaces_one_of(&self.memory.sources) {
                self.memory.evaluation.queries_with_series.clear();
            }
        }
        self.memory.sources = chosen;
    }

    fn reload_history(&mut self, continuity: Continuity, now: Timestamp) {
        let allowed_skew = skew_allowed(&self.spec);
        self.memory.resume_again(Resumption {
            continuity,
            now,
            allowed_skew,
        });
        self.status.mark_pending();
    }

    /// Adds a completed change of the replica count to the history.
    pub(crate) fn record_change(&mut self, change: Change) {
        if let Ok(spec) = &self.spec {
            self.memory.history.record_change(change, &spec.policy);
        }
    }

    /// Returns the evaluation interval, or one minute if the spec is invalid.
    pub(crate) fn interval(&self) -> Duration {
        const UNUSABLE: Duration = Duration::from_mins(1);
        self.spec.as_ref().map_or(UNUSABLE, |spec| spec.interval)
    }

    /// Returns whether the annotation `allow-lowering-to` was set, changed or removed since `exception` was updated.
    pub(crate) fn is_exception_edited(&self) -> bool {
        self.exception.as_ref().and_then(|it| it.value.as_ref()) != self.snapshot.requests.allow_lowering_to.as_ref()
    }

    /// Returns whether scaling goes through membership operations: `spec.membership` is set, or an operation is in
    /// progress.
    pub(crate) fn has_members(&self) -> bool {
        let spec = self.snapshot.spec();
        spec.is_some_and(|spec| spec.membership.is_some()) || self.membership.current.is_busy()
    }
}

/// Returns the state of an exception that is older than the worker. If the status does not have it, it counts as
/// expired, because it may have been used long ago (M12).
fn inherited_exception(snapshot: &Snapshot, status: &Status) -> Option<LoweringException> {
    let expired = LoweringException {
        expired: true,
        value: Some(snapshot.requests.allow_lowering_to.clone()?),
        ..LoweringException::default()
    };
    let stored = status.lowering_exception.clone();
    Some(stored.filter(|it| it.value == expired.value).unwrap_or(expired))
}

/// Returns the event for a malformed annotation (R38).
fn annotation_warning(snapshot: &Snapshot, now: Timestamp) -> Option<(EventNote, Timestamp)> {
    let reason = reason::INVALID_ANNOTATION.to_owned();
    Some((
        EventNote::condition(false, reason, snapshot.requests.invalid_pause_message()?),
        now,
    ))
}

/// Returns the event for the likely mistakes in the spec's queries (R45).
fn mistake_warning(spec: &Result<CompiledSpec, SpecError>, now: Timestamp) -> Option<(EventNote, Timestamp)> {
    let spec = spec.as_ref().ok().filter(|spec| spec.has_likely_mistake)?;
    let reason = reason::SUSPICIOUS_QUERY.to_owned();
    Some((EventNote::condition(false, reason, spec.flaws.first()?.clone()), now))
}

/// Returns how far a stored timestamp may be ahead of the local clock (R17).
fn skew_allowed(spec: &Result<CompiledSpec, SpecError>) -> SignedDuration {
    let interval = spec.as_ref().map_or(Seconds::ZERO, |spec| spec.policy.interval);
    allowed_skew(interval)
}

fn compile(
    snapshot: &Snapshot,
    min_interval: Duration,
    is_counter: &BTreeMap<Arc<str>, Option<bool>>,
) -> Result<CompiledSpec, SpecError> {
    let spec = snapshot.parsed.as_ref().map_err(Clone::clone)?.whole()?;
    Ok(CompiledSpec::new(&spec, min_interval)?.with_mistakes(&snapshot.requests.lint_ignore, is_counter))
}

#[cfg(test)]
mod tests;
