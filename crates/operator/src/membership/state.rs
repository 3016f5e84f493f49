//! An autoscaler's state for membership operations, and the transitions of that state. This module does no I/O.

pub(crate) mod client_move;
pub(crate) mod intent;
pub(crate) mod leftovers;
pub(crate) mod newcomers;
mod operation;
pub(crate) mod parts;
pub(crate) mod past;
pub(crate) mod pod_start;
pub(crate) mod rebalance;
mod report;

use std::time::Duration;

use autoscaler_api::{RebalanceStatus, ScaleTargetRef, Status};
use autoscaler_core::membership::World;
use autoscaler_core::{Replicas, Seconds};
use autoscaler_member_client::Pod;
use jiff::Timestamp;

use self::intent::Intent;
use self::leftovers::{Leftovers, Settled};
use self::newcomers::Newcomers;
pub(crate) use self::operation::CurrentOperation;
use self::operation::Execution;
use self::past::PastOperations;
pub(crate) use self::report::MembershipReport;
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Snapshot;
use crate::clock::BootTime;

/// The interval between membership checks in steady state (M14b).
const STEADY_STATE_INTERVAL: Duration = Duration::from_mins(5);

/// An autoscaler's knowledge of its target's members, and its operation in progress.
///
/// # The life of a leave
///
/// The steps do the I/O, and call these methods in this order:
///
/// 1. [`record_evaluation`](Self::record_evaluation) receives a decision for fewer replicas, so
///    [`is_check_due`](Self::is_check_due) becomes true. Every check ends with [`record_check`](Self::record_check).
/// 2. [`begin_operation`](Self::begin_operation) starts the leave in the phase `Gating`. From then on, a check runs
///    about once a second, and [`update_operation`](Self::update_operation) keeps the state machine's new state.
/// 3. The finalizer is added before the first act ([`record_finalizer`](Self::record_finalizer)).
/// 4. Each drain step (`Draining`) is stored in the status and then sent ([`record_act`](Self::record_act)). A later
///    turn picks up the response ([`collect_reply`](Self::collect_reply)). Until the commit, the leave can still be
///    aborted (`Aborting`), which sends the undo of each step in the same way.
/// 5. When a check proves that the member has left (`Drained`), the replicas are lowered (`Patched`,
///    [`record_scale_write`](Self::record_scale_write)).
/// 6. When the pod is gone and the survivors agree (`Gone`, `Verifying`), [`record_result`](Self::record_result) adds
///    the result to the past operations. Once the status has stored that, [`finish_operation`](Self::finish_operation)
///    clears the operation, and the finalizer is removed.
///
/// A new leader restores the operation with [`from_status`](Self::from_status), and continues it when
/// [`wait_for_previous_leader`](Self::wait_for_previous_leader) returns `false`.
#[derive(Debug)]
pub(crate) struct MembershipState {
    /// The operation in progress, which is stored in `status.operation`.
    current: CurrentOperation,
    /// The state between operations, which is stored in `status.membership`.
    past: PastOperations,
    /// The times of past rebalances, which are stored in `status.rebalance`.
    pub rebalances: Option<Box<RebalanceStatus>>,
    execution: Execution,
    evaluation: LastEvaluation,
    pods: KnownPods,
    /// The time of the next membership check, if one is scheduled between evaluations.
    due: Option<BootTime>,
    /// The last membership check. If `None`, a new check is due.
    last_check: Option<LastCheck>,
    /// Boxed, because most autoscalers have no members.
    report: Option<Box<MembershipReport>>,
    /// Whether this leader has set the finalizer. The snapshot has that information too, but may be out of date.
    has_finalizer: bool,
    /// The time of the last check of the RBAC permissions in which no request was forbidden.
    permissions_checked_at: Option<BootTime>,
    /// The time when the leader found that the status was lost (M13).
    status_lost_at: Option<BootTime>,
}

/// The input that membership checks get from the last evaluation.
#[derive(Debug, Default)]
struct LastEvaluation {
    intent: Option<Intent>,
    /// The explanation of the decision, with the metric's value. It is not part of `intent`, because a new value alone
    /// needs no check.
    explanation: Option<Box<str>>,
    /// Whether no membership check has seen `intent` yet. Checks run more often than evaluations, and each decision
    /// must be counted only once.
    is_new: bool,
    /// The last decision for which a membership check found nothing to do, for example because the profile does not
    /// allow the desired member count.
    satisfied: Option<Intent>,
    /// The target from the last readable spec.
    reference: Option<ScaleTargetRef>,
}

/// The facts about the target's pods that accumulate over several checks.
#[derive(Debug)]
pub(crate) struct KnownPods {
    pub leftovers: Leftovers,
    pub settled: Settled,
    pub newcomers: Newcomers,
}

/// The results of a membership check that determine when the next one is due.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastCheck {
    pub at: BootTime,
    pub replicas: Replicas,
    pub is_healthy: bool,
}

/// Transitions when a leader starts, or finds that the status or the clock has changed.
impl MembershipState {
    /// Restores the state from a stored status.
    pub(crate) fn from_status(status: &Status) -> Self {
        let operation = status.operation.as_ref();
        Self {
            current: CurrentOperation::from_status(operation),
            past: PastOperations::from_status(status.membership.as_ref()),
            rebalances: status.rebalance.clone().map(Box::new),
            execution: Execution::from_status(operation),
            evaluation: LastEvaluation::default(),
            pods: KnownPods {
                leftovers: Leftovers::default(),
                settled: Settled::new(status.last_replicas.map(Replicas::from)),
                newcomers: Newcomers::default(),
            },
            due: None,
            last_check: None,
            report: None,
            has_finalizer: false,
            permissions_checked_at: None,
            status_lost_at: None,
        }
    }

    /// Marks a restored operation as belonging to an earlier leader term than `epoch`. The stored term may be higher,
    /// because a recreated Lease counts terms from one again. Lowering it is safe, because a former leader can no
    /// longer write.
    pub(crate) fn begin_term(&mut self, epoch: u64) {
        if let CurrentOperation::Operation(operation) = &mut self.current {
            operation.epoch = operation.epoch.min(epoch.saturating_sub(1));
        }
    }

    /// Records that the status was lost. A member may then be leaving although no operation is stored (M13).
    pub(crate) fn record_status_loss(&mut self, now: BootTime) {
        (self.status_lost_at, self.pods.settled) = (Some(now), Settled::NONE);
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
        (self.last_check, self.pods.leftovers) = (None, Leftovers::default());
    }

    /// Moves stored timestamps that lie in the future back to `now`, so that a wrong clock does not prolong any wait
    /// (`docs/decisions.md`, Wrong clocks).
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
}

/// Transitions caused by evaluations and membership checks.
impl MembershipState {
    /// Records the result of a new evaluation, and applies the annotations `retry` and `forget`.
    pub(crate) fn record_evaluation(&mut self, snapshot: &Snapshot, intent: Intent, explanation: Option<String>) {
        self.evaluation.explanation = explanation.map(Into::into);
        if intent.is_stopped() && !self.is_busy() {
            // Cooldowns and stabilization windows restart when scaling resumes (R14). Drop the goal of earlier
            // operations, because continuing toward it would bypass them (M20).
            self.past.goal = None;
        }
        self.set_intent_and_target(snapshot, intent);
        self.evaluation.is_new = true;
        self.past
            .apply_retry(snapshot.generation, snapshot.requests.retry.as_deref());
        self.past.prune_forgotten(&snapshot.requests.forget);
    }

    /// Sets the evaluation result that checks use, without counting it as a new decision. Also updates the target, if
    /// the spec names one.
    pub(crate) fn set_intent_and_target(&mut self, snapshot: &Snapshot, intent: Intent) {
        self.replace_intent(intent);
        if let Some(reference) = &snapshot.reference {
            self.evaluation.reference = Some(reference.clone());
        }
    }

    /// Replaces the evaluation result that checks use, until the next evaluation.
    pub(crate) fn replace_intent(&mut self, intent: Intent) {
        self.evaluation.intent = Some(intent);
    }

    /// Clears the scheduled check and the last check's entry for the list of decisions. Each run of `reconcile_members`
    /// (a turn) begins with this.
    pub(crate) fn begin_turn(&mut self) {
        self.due = None;
        if let Some(report) = &mut self.report {
            report.line = None;
        }
    }

    /// Schedules a check that does not wait for the next evaluation.
    pub(crate) fn schedule_check(&mut self, at: BootTime) {
        self.due = Some(at);
    }

    /// Returns whether the members must be checked now. In steady state, a check is due every five minutes (M14b). It
    /// is due at once if the cluster is unhealthy, if some pods were not searched for leftover drain effects yet, or if
    /// the replica count has changed or should change.
    pub(crate) fn is_check_due(&self, last_replicas: Option<Replicas>, now: BootTime) -> bool {
        let (Some(last), CurrentOperation::Nothing) = (&self.last_check, &self.current) else {
            return true;
        };
        let LastEvaluation { intent, satisfied, .. } = &self.evaluation;
        let actionable = intent.as_ref().filter(|intent| intent.may_begin());
        let desired = actionable.map(|intent| intent.desired(last.replicas, self.past.goal));
        !last.is_healthy
            || actionable.is_some() && self.pods.leftovers != Leftovers::None
            // Count from the permission check, so that other checks do not postpone it.
            || now.since(self.permissions_checked_at.unwrap_or(last.at)) >= STEADY_STATE_INTERVAL
            || last_replicas.is_some_and(|replicas| replicas != last.replicas)
            || desired.is_some_and(|desired| desired != last.replicas) && satisfied != intent
    }

    /// Records a completed membership check: the member count that all members agree on, which pods are still new, and
    /// the data that determines when the next check is due.
    pub(crate) fn record_check(&mut self, check: LastCheck, world: &World, pods: &[Pod], now: Timestamp) {
        if !self.is_busy() && world.is_whole() && world.is_agreed().is_yes() {
            self.past.agreed = Some(world.target.replicas);
        }
        let leaving = self.leaving().map(|member| member.ordinal);
        self.pods.newcomers.record(pods, world, leaving, now);
        self.last_check = Some(check);
    }

    /// Records that the pod `checked` has no leftover effects of a drain (M13). Returns whether another pod must be
    /// checked.
    ///
    /// Leftover effects would have started an operation. So the pod counts as clean only if an operation was allowed to
    /// start and none did.
    pub(crate) fn advance_leftover_search(&mut self, checked: u32, world: &World) -> bool {
        if self.is_busy() || !self.intent().is_some_and(Intent::may_begin) {
            return false;
        }
        let pods = &mut self.pods;
        pods.leftovers = pods.leftovers.without(checked, &world.target, pods.settled);
        if pods.leftovers == Leftovers::None {
            pods.settled = pods.settled.after(world);
        }
        pods.leftovers != Leftovers::None
    }

    /// Records a check of the RBAC permissions in which no request was forbidden.
    pub(crate) fn record_permission_check(&mut self, at: BootTime) {
        self.permissions_checked_at = Some(at);
    }

    /// Records that a membership check could not run, so that another one is due at once.
    pub(crate) fn record_failed_check(&mut self) {
        self.last_check = None;
    }

    /// Keeps the report of a check, completed or failed, and marks the last decision as seen.
    pub(crate) fn finish_check(&mut self, report: MembershipReport) {
        self.evaluation.is_new = false;
        self.report = Some(Box::new(report));
    }

    /// Replaces the report when no membership check has run.
    pub(crate) fn set_report(&mut self, report: Option<MembershipReport>) {
        self.report = report.map(Box::new);
    }

    /// Records that the decision `intent` needs no further operation, and clears the goal of earlier operations.
    pub(crate) fn record_satisfied(&mut self, intent: &Intent) {
        self.past.goal = None;
        self.evaluation.satisfied = Some(intent.clone());
    }

    /// Takes the events that have not been sent yet.
    pub(crate) fn take_events(&mut self) -> Vec<EventNote> {
        let report = self.report.as_mut();
        report
            .map(|report| std::mem::take(&mut report.events))
            .unwrap_or_default()
    }
}

/// Read-only access.
impl MembershipState {
    /// Returns whether the RBAC permissions for a leave must be checked again (M14b).
    pub(crate) fn is_permission_check_due(&self, now: BootTime) -> bool {
        self.permissions_checked_at
            .is_none_or(|at| now.since(at) >= STEADY_STATE_INTERVAL)
    }

    pub(crate) fn past(&self) -> &PastOperations {
        &self.past
    }

    pub(crate) fn pods(&self) -> &KnownPods {
        &self.pods
    }

    pub(crate) fn intent(&self) -> Option<&Intent> {
        self.evaluation.intent.as_ref()
    }

    /// Returns whether no membership check has seen the last evaluation's result yet.
    pub(crate) fn is_intent_new(&self) -> bool {
        self.evaluation.is_new
    }

    /// Returns the target from the last readable spec.
    pub(crate) fn target(&self) -> Option<&ScaleTargetRef> {
        self.evaluation.reference.as_ref()
    }

    /// Returns whether this leader has set the finalizer.
    pub(crate) fn has_finalizer(&self) -> bool {
        self.has_finalizer
    }

    /// Returns whether the status was lost so recently that a request of a lost operation may still reach a member.
    pub(crate) fn is_record_lost(&self, in_flight: Seconds, now: BootTime) -> bool {
        let in_flight = Duration::from_secs(in_flight.get().into());
        self.status_lost_at.is_some_and(|lost| now.since(lost) < in_flight)
    }

    /// Returns the time of the next check that does not wait for an evaluation.
    pub(crate) fn due(&self) -> Option<BootTime> {
        self.due
    }

    /// Returns the report of the last check. An autoscaler without `spec.membership` has none.
    pub(crate) fn report(&self) -> Option<&MembershipReport> {
        self.report.as_deref()
    }
}
