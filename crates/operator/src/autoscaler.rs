//! The state of one autoscaler, in parts by who changes them. Evaluating borrows `memory` and `pods`, storing borrows `status`, and
//! looking after members borrows [`MembershipParts`]. Nothing here talks to anybody.

pub(crate) mod membership;
pub(crate) mod membership_parts;
pub(crate) mod memory;
pub(crate) mod outdated_crd;
pub(crate) mod queue_entry;
pub(crate) mod scale_attempt;
pub(crate) mod spec;
pub(crate) mod status;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::SpecError;
use autoscaler_core::observation::allowed_skew;
use autoscaler_core::{Change, Continuity, Seconds, explain};
use jiff::{SignedDuration, Timestamp};
use tokio::sync::watch;

use self::membership::MembershipState;
use self::membership_parts::{CheckOutcome, MembershipParts};
use self::memory::{Memory, Resumption};
use self::queue_entry::QueueEntry;
use self::scale_attempt::ScaleAttempt;
use self::spec::CompiledSpec;
use self::status::{StatusWrite, StoredStatus};
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Snapshot;
use crate::clock::{Clock, Correction};
use crate::sources::Sources;
use crate::workload::pods::TargetPods;

/// An autoscaler that is older has a status, or has lost it.
const YOUNG: SignedDuration = SignedDuration::from_mins(1);

/// See the module.
#[derive(Debug)]
pub(crate) struct Autoscaler {
    /// Its newest version: people change it.
    pub snapshot: Arc<Snapshot>,
    /// What its spec comes down to.
    pub spec: Result<CompiledSpec, SpecError>,
    /// Evaluations change it.
    pub memory: Memory,
    /// The watch of the target's pods, while evaluations need it.
    pub pods: Option<TargetPods>,
    /// Looks at the members of the target change it.
    pub membership: MembershipState,
    /// Whoever stores the status changes it.
    pub status: StoredStatus,
    /// What has happened and when, until the API server has time for events.
    pub events: VecDeque<(EventNote, Timestamp)>,
    /// Waiting for the API server changes it.
    pub ticket: QueueEntry,
    min_interval: Duration,
    newest: watch::Receiver<Arc<Snapshot>>,
    correction: Correction,
    latest: Timestamp,
}

impl Autoscaler {
    /// Takes an autoscaler up in the term of this number: at its creation, or with what its status remembers.
    pub(crate) fn resume(
        mut newest: watch::Receiver<Arc<Snapshot>>,
        min_interval: Duration,
        continuity: Continuity,
        epoch: u64,
        clock: &Clock,
    ) -> Self {
        let snapshot = newest.borrow_and_update().clone();
        let spec = compile(&snapshot, min_interval);
        let allowed = skew_allowed(&spec);
        let mut correction = Correction::default();
        correction.follow(clock.skew(), allowed);
        let now = correction.apply(clock.now());
        let status = snapshot.status().cloned().unwrap_or_default();
        let lost = snapshot.is_status_lost;
        let mut memory = Memory::resume(
            &status,
            lost,
            Resumption {
                continuity,
                now,
                allowed_skew: allowed,
            },
        );
        // What is found to be missing must be stored before the lease may be given up: the next leader would know nothing
        // of it (R16).
        let owed = memory.history.uncertain_since == Some(now);
        let mut membership = MembershipState::found(&status);
        membership.inherit(epoch);
        let has_no_status = lost || status.observed_generation.is_none();
        if has_no_status && !membership.is_busy() && now.duration_since(snapshot.created) > YOUNG {
            membership.lose(clock.boot());
        }
        memory.unconfirmed = unfinished(&membership, now);
        Self {
            spec,
            memory,
            pods: None,
            membership,
            status: StoredStatus::found(status, snapshot.resource_version.clone(), owed),
            events: VecDeque::new(),
            ticket: QueueEntry::default(),
            min_interval,
            newest,
            snapshot,
            correction,
            latest: now,
        }
    }

    /// The time to decide at: our clock's, set right by the API server's where they differ by more than is allowed (R17).
    ///
    /// It does not go backwards. Where it would have to by more than that, the API server's clock was set back, and what
    /// was stamped before cannot be trusted any more than what a leader with a wrong clock leaves behind
    /// (`docs/decisions.md`, Wrong clocks).
    pub(crate) fn now(&mut self, clock: &Clock) -> Timestamp {
        let allowed = skew_allowed(&self.spec);
        self.correction.follow(clock.skew(), allowed);
        let now = self.correction.apply(clock.now());
        let latest = self.memory.history.not_before(self.latest);
        self.latest = if latest.duration_since(now) > allowed {
            self.remember_anew(Continuity::Unbroken, now);
            self.memory.rollout_since = None;
            now
        } else {
            latest.max(now)
        };
        self.latest
    }

    /// Waits for a newer version that asks for an evaluation: our own writes of status do not. None if the autoscaler
    /// is gone.
    pub(crate) async fn edited(&mut self) -> Option<()> {
        loop {
            self.newest.changed().await.ok()?;
            if self.catch_up() {
                return Some(());
            }
        }
    }

    /// The same without taking it up.
    pub(crate) async fn superseded(&self) {
        let mut newest = self.newest.clone();
        drop(newest.wait_for(|newest| !newest.asks_as(&self.snapshot)).await);
    }

    /// Whether the spec was edited since it was last taken up, or the object deleted: what is decided now would be on the old one.
    pub(crate) fn is_outdated(&self) -> bool {
        self.is_deleted() || self.newest.borrow().generation != self.snapshot.generation
    }

    /// Whether the watch has told of its end.
    pub(crate) fn is_deleted(&self) -> bool {
        self.newest.has_changed().is_err()
    }

    /// Takes the newest version up. Returns whether it asks for an evaluation.
    pub(crate) fn catch_up(&mut self) -> bool {
        let snapshot = self.newest.borrow_and_update().clone();
        let changed = self.status.is_gone || !snapshot.asks_as(&self.snapshot);
        if changed || self.spec.as_ref().is_ok_and(CompiledSpec::is_unfinished) {
            self.spec = compile(&snapshot, self.min_interval);
        }
        if snapshot.generation != self.snapshot.generation {
            // Somebody else wrote the object: its version is newer than the one that our last write returned.
            self.status.resource_version.clone_from(&snapshot.resource_version);
        }
        if snapshot.version != self.snapshot.version {
            self.status.owe();
        }
        self.snapshot = snapshot;
        self.status.is_gone = false;
        changed
    }

    /// What a write of the status means for the other parts. Returns whether it was accepted.
    pub(crate) fn note_write(&mut self, written: StatusWrite) -> bool {
        if written == StatusWrite::Overwritten {
            self.remember_anew(Continuity::Broken, self.latest);
            self.membership.compare(&self.status.accepted);
        }
        self.pods.take_if(|_| self.status.is_gone);
        written == StatusWrite::Accepted
    }

    /// For a look at the members, from now on.
    pub(crate) fn membership_parts(&mut self, clock: &Clock) -> MembershipParts<'_> {
        MembershipParts {
            began: self.now(clock),
            correction: self.correction,
            snapshot: &self.snapshot,
            spec: &self.spec,
            memory: &self.memory,
            membership: &mut self.membership,
            status: &mut self.status,
            outcome: CheckOutcome::default(),
        }
    }

    /// What a look at the members means for the memory.
    pub(crate) fn note_look(&mut self, outcome: CheckOutcome) {
        if outcome.is_overwritten {
            self.remember_anew(Continuity::Broken, self.latest);
        }
        if let Some(change) = outcome.change {
            self.record_change(change);
        }
        self.memory.unconfirmed = outcome.unconfirmed.or(self.memory.unconfirmed.take());
    }

    /// Chooses the sources for an evaluation. What others have recommended says nothing of these: a change is an interruption (R27).
    pub(crate) fn choose_sources(&mut self, sources: &Sources) {
        let Ok(spec) = &self.spec else { return };
        let chosen = sources.choose(spec.sources(), &self.snapshot.namespace);
        if chosen.identities != self.memory.sources.identities && self.memory.history.last_replicas.is_some() {
            self.remember_anew(Continuity::Broken, self.latest);
        }
        self.memory.sources = chosen;
    }

    fn remember_anew(&mut self, continuity: Continuity, now: Timestamp) {
        let allowed_skew = skew_allowed(&self.spec);
        self.memory.resume_again(Resumption {
            continuity,
            now,
            allowed_skew,
        });
        self.status.owe();
    }

    /// Remembers a change of size that has happened.
    pub(crate) fn record_change(&mut self, change: Change) {
        if let Ok(spec) = &self.spec {
            self.memory.history.record_change(change, &spec.policy);
        }
    }

    /// How often it is evaluated.
    pub(crate) fn interval(&self) -> Duration {
        const UNUSABLE: Duration = Duration::from_mins(1);
        self.spec.as_ref().map_or(UNUSABLE, |spec| spec.interval)
    }

    /// Whether the size is not written at once: the pods are members of a cluster, or one of them is on its way.
    pub(crate) fn has_members(&self) -> bool {
        let spec = self.snapshot.spec();
        spec.is_some_and(|spec| spec.membership.is_some()) || self.membership.is_busy()
    }
}

/// The last term may have changed the size for an operation and not lived to remember it.
fn unfinished(membership: &MembershipState, now: Timestamp) -> Option<ScaleAttempt> {
    let (from, to) = membership.unfinished_change()?;
    let operation = membership.operation()?;
    let why = explain::membership::operation(operation);
    Some(ScaleAttempt {
        target_uid: operation.target.clone(),
        from,
        to,
        at: now,
        line: format!("{}: {from} -> {to}: {why}", explain::whole_seconds(now)),
        why,
    })
}

/// How far a stored time may be ahead of our clock (R17).
fn skew_allowed(spec: &Result<CompiledSpec, SpecError>) -> SignedDuration {
    let interval = spec.as_ref().map_or(Seconds::ZERO, |spec| spec.policy.interval);
    allowed_skew(interval)
}

fn compile(snapshot: &Snapshot, min_interval: Duration) -> Result<CompiledSpec, SpecError> {
    match &snapshot.parsed {
        Ok(spec) => CompiledSpec::of(&spec.whole()?, min_interval),
        Err(error) => Err(error.clone()),
    }
}

#[cfg(test)]
mod tests;
