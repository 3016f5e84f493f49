//! An autoscaler's state for membership operations. Each part has its own file, and this one has the transitions that
//! span several parts. This module does no I/O.

pub(crate) mod backlog;
pub(crate) mod client_move;
mod evaluation;
mod execution;
pub(crate) mod intent;
pub(crate) mod leftovers;
pub(crate) mod loss;
pub(crate) mod newcomers;
mod operation;
pub(crate) mod parts;
pub(crate) mod past;
pub(crate) mod pod_start;
mod pods;
pub(crate) mod rebalance;
mod report;
mod schedule;

use std::sync::Arc;

use autoscaler_api::{OperationStatus, RebalanceStatus, Status};
use autoscaler_core::Replicas;
use autoscaler_core::membership::{Operation, World};
use autoscaler_member_client::Pod;
use jiff::Timestamp;

pub(crate) use self::evaluation::Explanation;
use self::evaluation::LastEvaluation;
pub(crate) use self::execution::Execution;
use self::intent::Intent;
use self::leftovers::Leftovers;
pub(crate) use self::operation::CurrentOperation;
use self::past::PastOperations;
use self::pods::KnownPods;
pub(crate) use self::report::MembershipReport;
use self::schedule::CheckSchedule;
pub(crate) use self::schedule::LastCheck;
use crate::api_server::snapshot::Snapshot;
use crate::clock::BootTime;
use crate::membership::profiles::CheckedProfile;

/// An autoscaler's knowledge of its target's members, and its operation in progress.
///
/// # The life of a leave
///
/// 1. [`record_evaluation`](Self::record_evaluation) receives a decision for fewer replicas, so
///    [`is_check_due`](Self::is_check_due) becomes true. Every check ends with [`record_check`](Self::record_check).
/// 2. [`begin_operation`](Self::begin_operation) starts the leave in the phase `Gating`. From then on, a check runs
///    about once a second, and `current` keeps the state machine's new state.
/// 3. The finalizer is added before the first act.
/// 4. Each drain step (`Draining`) is stored in the status and then sent. A later turn picks up the response
///    ([`Execution::collect_reply`]). Until the commit, the leave can still be aborted (`Aborting`), which sends the
///    undo of each step in the same way.
/// 5. When a check proves that the member has left (`Drained`), the replicas are lowered (`Patched`).
/// 6. When the pod is gone and the survivors agree (`Gone`, `Verifying`), `past` gets the result. Once the status has
///    stored that, [`finish_operation`](Self::finish_operation) clears the operation, and the finalizer is removed.
///
/// A new leader restores the operation with [`from_status`](Self::from_status), and continues it when
/// [`Execution::wait_for_previous_leader`] returns `false`.
#[derive(Debug)]
pub(crate) struct MembershipState {
    /// The operation in progress, which is stored in `status.operation`.
    pub current: CurrentOperation,
    pub execution: Execution,
    /// The state between operations, which is stored in `status.membership`.
    pub past: PastOperations,
    /// The times of past rebalances, which are stored in `status.rebalance`.
    pub rebalances: Option<Box<RebalanceStatus>>,
    pub evaluation: LastEvaluation,
    pub pods: KnownPods,
    pub checks: CheckSchedule,
    /// The report of the last check. Boxed, because most autoscalers have no members.
    pub report: Option<Box<MembershipReport>>,
    /// Whether this leader has set the finalizer. The snapshot has that information too, but may be out of date.
    pub has_finalizer: bool,
}

impl MembershipState {
    /// Restores the state from a stored status.
    pub(crate) fn from_status(status: &Status) -> Self {
        let operation = status.operation.as_ref();
        Self {
            current: CurrentOperation::from_status(operation),
            execution: Execution::from_status(operation),
            past: PastOperations::from_status(status.membership.as_ref()),
            rebalances: status.rebalance.clone().map(Box::new),
            evaluation: LastEvaluation::default(),
            pods: KnownPods::new(status.last_replicas.map(Replicas::from)),
            checks: CheckSchedule::default(),
            report: None,
            has_finalizer: false,
        }
    }

    /// Handles a status that another writer has stored. If an operation is in memory, it is kept, unless a newer leader
    /// has continued it (M15). If none is in memory, the stored operation is adopted.
    pub(crate) fn merge_foreign_status(&mut self, present: &Status) {
        let other = CurrentOperation::from_status(present.operation.as_ref());
        let is_newer = match (&self.current, &other) {
            (CurrentOperation::Operation(ours), CurrentOperation::Operation(theirs)) => theirs.epoch > ours.epoch,
            (
                CurrentOperation::Nothing | CurrentOperation::Unreadable { .. },
                CurrentOperation::Operation(_) | CurrentOperation::Unreadable { .. },
            ) => true,
            (_, CurrentOperation::Nothing) | (CurrentOperation::Operation(_), CurrentOperation::Unreadable { .. }) => {
                false
            }
        };
        if is_newer {
            *self = Self::from_status(present);
        }
        // The other writer may have erased an operation from the status, so search the pods again for effects of
        // unrecorded drain steps (M13).
        (self.checks.last, self.pods.leftovers) = (None, Leftovers::default());
    }

    /// Moves stored timestamps that lie in the future back to `now`, so that a wrong clock prolongs no wait (R17).
    pub(crate) fn clamp_timestamps(&mut self, now: Timestamp) {
        if let CurrentOperation::Operation(operation) = &mut self.current {
            operation.timestamps_mut().for_each(|at| *at = now.min(*at));
        }
        let last = &mut self.past.aborts.last;
        *last = last.map(|at| at.min(now));
    }

    /// Clears the state after `spec.membership` was removed. Keeps track of the finalizer, which may still be set.
    pub(crate) fn reset(&mut self) {
        *self = Self {
            has_finalizer: self.has_finalizer,
            ..Self::from_status(&Status::default())
        };
    }

    /// Records the result of a new evaluation, and applies the annotations `retry` and `forget`.
    pub(crate) fn record_evaluation(&mut self, snapshot: &Snapshot, intent: Intent, explanation: Option<Explanation>) {
        self.evaluation.explanation = explanation.map(Box::new);
        if intent.is_stopped() && !self.current.is_busy() {
            // Cooldowns and stabilization windows restart when scaling resumes (R14). Drop the goal of earlier
            // operations, because continuing toward it would bypass them (M20).
            self.past.goal = None;
        }
        self.evaluation.set(snapshot, intent);
        self.evaluation.is_new = true;
        self.past
            .apply_retry(snapshot.generation, snapshot.requests.retry.as_deref());
        self.past.prune_forgotten(&snapshot.requests.forget);
    }

    /// Returns whether the members must be checked now. In steady state, a check is due every five minutes (M14b). It
    /// is due at once if the cluster is unhealthy, if some pods were not searched for leftover drain effects yet, or if
    /// the replica count has changed or should change. It is also due when a scale-down is no longer desired, because the
    /// status may still say why none begins.
    pub(crate) fn is_check_due(&self, last_replicas: Option<Replicas>, now: BootTime) -> bool {
        let (Some(last), CurrentOperation::Nothing) = (&self.checks.last, &self.current) else {
            return true;
        };
        let LastEvaluation { intent, satisfied, .. } = &self.evaluation;
        let actionable = intent.as_ref().filter(|intent| intent.may_begin());
        let desired = actionable.map(|intent| intent.desired(last.replicas, self.past.goal));
        !last.is_healthy
            || actionable.is_some() && self.pods.leftovers != Leftovers::None
            || self.checks.is_periodic_check_due(now)
            || last_replicas.is_some_and(|replicas| replicas != last.replicas)
            || last.wants_fewer && desired.is_none_or(|desired| desired >= last.replicas)
            || desired.is_some_and(|desired| desired != last.replicas) && satisfied.as_deref() != intent.as_ref()
    }

    /// Records a completed membership check: the member count that all members agree on, which pods are still new, and
    /// the data that determines when the next check is due.
    pub(crate) fn record_check(&mut self, check: LastCheck, world: &World, pods: &[Pod], now: Timestamp) {
        if !self.current.is_busy() && world.is_whole() && world.is_agreed().is_yes() {
            self.past.agreed = Some(world.target.replicas);
        }
        // Once its pod has joined, the PVCs of a withdrawn join are a member's.
        let has_joined = |ordinal: &mut u32| world.pod(*ordinal).is_some() && world.is_in_order();
        self.past.withdrawn.take_if(has_joined);
        let leaving = self.current.leaving().map(|member| member.ordinal);
        self.pods.newcomers.record(pods, world, leaving, now);
        self.checks.last = Some(check);
    }

    /// Starts an operation, which keeps `profile` until it ends (M9).
    pub(crate) fn begin_operation(&mut self, operation: Operation, profile: Arc<CheckedProfile>) {
        self.past.record_begin(&operation);
        self.execution.explanation.clone_from(&self.evaluation.explanation);
        self.execution.profile = Some(profile);
        self.current.set(operation);
    }

    /// Clears the operation, cancels its running request to a member, and makes a new membership check due.
    pub(crate) fn finish_operation(&mut self) {
        (self.current, self.execution, self.checks.last) = (CurrentOperation::Nothing, Execution::default(), None);
    }

    /// Returns the replica count that a series of operations is moving toward. The rate limits allowed that count when
    /// the first operation began (M20).
    pub(crate) fn goal(&self) -> Option<Replicas> {
        self.current.get().map(|operation| operation.goal).or(self.past.goal)
    }

    /// Returns the value of `status.operation`.
    pub(crate) fn operation_status(&self) -> Option<OperationStatus> {
        match &self.current {
            CurrentOperation::Nothing => None,
            CurrentOperation::Unreadable { status, .. } => Some(OperationStatus::clone(status)),
            CurrentOperation::Operation(operation) => {
                let doing = self.report.as_ref().and_then(|report| report.doing.clone());
                Some(self.execution.status_of(operation, doing))
            }
        }
    }
}
