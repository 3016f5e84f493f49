//! An autoscaler's state for membership operations, and the transitions of that state. This module does no I/O.

pub(crate) mod client_move;
pub(crate) mod intent;
pub(crate) mod leftovers;
pub(crate) mod newcomers;
pub(crate) mod parts;
pub(crate) mod past;
pub(crate) mod pod_start;
pub(crate) mod rebalance;
mod report;

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::clip;
use autoscaler_api::status::MAX_DOING;
use autoscaler_api::{MembershipStatus, MetricAutoscalerStatus, OperationStatus, ScaleTargetRef};
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{Ended, Event, Join, Leave, Member, Operation, Work, World};
use autoscaler_core::{Replicas, Seconds};
use autoscaler_member_client::{Acted, Pod};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use tokio_util::task::AbortOnDropHandle;

use self::client_move::ClientMove;
use self::intent::Intent;
use self::leftovers::{Leftovers, Settled};
use self::newcomers::Newcomers;
use self::past::PastOperations;
use self::pod_start::{FirstStart, PodStart};
pub(crate) use self::report::MembershipReport;
use crate::api_server::events::EventNote;
use crate::api_server::snapshot::Snapshot;
use crate::clock::BootTime;
use crate::membership::profiles::{CheckedProfile, ProfileError};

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

/// The operation in memory, which is at least as new as the one in the status.
#[derive(Debug)]
pub(crate) enum CurrentOperation {
    /// No operation is in progress.
    Nothing,
    /// An operation is in progress.
    Operation(Box<Operation>),
    /// A stored operation that this version cannot parse. The operator leaves it unchanged and does not continue it
    /// (M9).
    Unreadable {
        /// The operation as it is stored.
        status: Box<OperationStatus>,
        /// The parse error.
        why: String,
    },
}

/// The working state of the operation in progress. It is cleared when the operation finishes.
#[derive(Debug, Default)]
struct Execution {
    /// The profile that the operation began with (M9).
    profile: Option<Arc<CheckedProfile>>,
    /// The profile's JSON as read from the status. Status writes keep it unchanged until it is compiled into `profile`.
    stored_profile: Option<String>,
    /// The task that sends a drain, undo or forget request and waits for the response.
    act_in_flight: Option<AbortOnDropHandle<Acted>>,
    /// The HTTP error with which a member responded to the last drain, undo or forget request.
    act_error: Option<String>,
    /// The name of the last gate that was found closed.
    closed_gate: Option<Box<str>>,
    /// The largest recommendation of a metric, as of the last decision before any abort.
    recommendation: Option<Box<str>>,
    /// The number of consecutive scale writes that the API server has rejected.
    rejected_writes: u32,
    /// Whether the last check found the operation stalled.
    is_stalled: bool,
    client_move: Option<Box<ClientMove>>,
    takeover: Takeover,
    first_start: FirstStart,
    /// The explanation of the decision that began the operation. A new leader does not have it.
    explanation: Option<Box<str>>,
}

/// The state of a new leader that has inherited an operation, while it waits for the previous leader's request (M15).
#[derive(Debug, Default)]
struct Takeover {
    /// The time until which a request of the previous leader may arrive.
    until: Option<Timestamp>,
    /// A copy of the operation, which membership checks advance during the wait. It replaces the operation when the
    /// wait ends. Boxed, because every autoscaler has this field.
    lookahead: Option<Box<Operation>>,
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
    pub(crate) fn from_status(status: &MetricAutoscalerStatus) -> Self {
        let operation = status.operation.as_ref();
        Self {
            current: CurrentOperation::from_status(operation),
            past: PastOperations::from_status(status.membership.as_ref()),
            execution: Execution {
                stored_profile: operation.and_then(|operation| operation.profile.clone()),
                ..Execution::default()
            },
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
    pub(crate) fn merge_foreign_status(&mut self, present: &MetricAutoscalerStatus) {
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

    /// Returns whether a request of the previous leader may still arrive, so that this leader must wait (M15). This
    /// leader's own scale write does not end the wait. When the wait has ended, the operation is replaced by the copy
    /// that was advanced in the meantime.
    pub(crate) fn wait_for_previous_leader(&mut self, epoch: u64, in_flight: Seconds, now: Timestamp) -> bool {
        let inherited = self.operation().filter(|operation| operation.epoch < epoch);
        if let Some(sent) = inherited.and_then(|operation| operation.sent) {
            self.execution.takeover.until = sent.saturating_add(in_flight.duration()).ok();
        }
        let must_wait = self.execution.takeover.until.is_some_and(|until| now < until);
        if !must_wait && let Some(lookahead) = std::mem::take(&mut self.execution.takeover).lookahead {
            self.update_operation(*lookahead);
        }
        must_wait
    }

    /// Takes the copy of the operation that is advanced while this leader waits for the previous leader's request.
    pub(crate) fn take_lookahead(&mut self) -> Option<Operation> {
        self.execution.takeover.lookahead.take().map(|operation| *operation)
    }

    /// Keeps the advanced copy of the operation, so that the next membership check can continue from it.
    pub(crate) fn record_lookahead(&mut self, operation: Operation) {
        self.execution.takeover.lookahead = Some(Box::new(operation));
    }

    /// Clears the state after `spec.membership` was removed. Keeps track of the finalizer, which may still be set.
    pub(crate) fn reset(&mut self) {
        *self = Self {
            has_finalizer: self.has_finalizer,
            ..Self::from_status(&MetricAutoscalerStatus::default())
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

/// Transitions of an operation, in the order in which they occur.
impl MembershipState {
    /// Starts an operation, which keeps `profile` until it ends (M9).
    pub(crate) fn begin_operation(&mut self, operation: Operation, profile: Arc<CheckedProfile>) {
        self.past.record_begin(&operation);
        self.execution.explanation.clone_from(&self.evaluation.explanation);
        self.set_profile(profile);
        self.update_operation(operation);
    }

    /// Returns the profile that the operation began with. After a takeover, compiles it from the stored copy.
    pub(crate) fn load_profile(&mut self) -> Result<Arc<CheckedProfile>, ProfileError> {
        if let Some(profile) = &self.execution.profile {
            return Ok(profile.clone());
        }
        let stored = self.execution.stored_profile.as_deref().unwrap_or_default();
        let profile = Arc::new(CheckedProfile::stored(stored)?);
        self.set_profile(profile.clone());
        Ok(profile)
    }

    /// Sets the profile that the operation uses from now on.
    pub(crate) fn set_profile(&mut self, profile: Arc<CheckedProfile>) {
        self.execution.profile = Some(profile);
    }

    /// Replaces the operation in memory with its next state. The caller is responsible for storing it.
    pub(crate) fn update_operation(&mut self, operation: Operation) {
        self.current = CurrentOperation::Operation(Box::new(operation));
    }

    /// Records the start time of the examined member's pod. Returns the time from which it has `stallSeconds`
    /// to join (M8).
    pub(crate) fn record_pod_start(&mut self, uid: &str, found: PodStart, now: Timestamp) -> Timestamp {
        self.execution.first_start.record(uid, found, now)
    }

    /// Returns the state of the step `move`, and begins that step if necessary (M24).
    pub(crate) fn continue_client_move(&mut self) -> &mut ClientMove {
        let state = self.execution.client_move.get_or_insert_default();
        state.is_inherited = self.execution.stored_profile.is_some();
        state
    }

    /// Ends the step `move`, and returns its state if it had begun.
    pub(crate) fn end_client_move(&mut self) -> Option<Box<ClientMove>> {
        self.execution.client_move.take()
    }

    pub(crate) fn record_closed_gate(&mut self, name: &str) {
        self.execution.closed_gate = Some(name.into());
    }

    /// Records a decision's largest recommendation. An abort keeps the one that it began with.
    pub(crate) fn record_recommendation(&mut self, recommendation: String) {
        if !self.is_aborting() {
            self.execution.recommendation = Some(recommendation.into());
        }
    }

    /// Records whether the operation is stalled. Returns `true` only when a stall begins.
    pub(crate) fn record_stall(&mut self, is_stalled: bool) -> bool {
        let was_stalled = std::mem::replace(&mut self.execution.is_stalled, is_stalled);
        is_stalled && !was_stalled
    }

    /// Records that the finalizer was added or removed.
    pub(crate) fn record_finalizer(&mut self, is_set: bool) {
        self.has_finalizer = is_set;
    }

    /// Keeps the task that sends a request to a member. `task` is `None` if the request was not sent. Cancels the task
    /// of an earlier request.
    pub(crate) fn record_act(&mut self, task: Option<AbortOnDropHandle<Acted>>) {
        self.execution.act_in_flight = task;
    }

    /// Passes the member's reply to the state machine, if the running request has finished. Only a later membership
    /// check shows whether the request took effect.
    pub(crate) async fn collect_reply(&mut self, now: Timestamp) {
        let Some(task) = self.execution.act_in_flight.take_if(|task| task.is_finished()) else {
            return;
        };
        let (Ok(acted), Some(operation), Some(profile)) = (task.await, self.operation(), &self.execution.profile)
        else {
            return;
        };
        let event = Event::Replied(acted.reply);
        let next = profile.compiled.advance(operation, &event, None, now).operation;
        // A successful undo must not hide the error that caused the abort.
        if acted.error.is_some() || !matches!(next.work, Work::Leave(Leave::Aborting { .. })) {
            self.execution.act_error = acted.error;
        }
        self.update_operation(next);
    }

    /// Records the operation's state after a scale write. Returns whether the API server has rejected the write
    /// repeatedly. A single rejection may only mean that the target had just changed.
    pub(crate) fn record_scale_write(&mut self, operation: Operation, is_rejected: bool) -> bool {
        self.update_operation(operation);
        let count = &mut self.execution.rejected_writes;
        *count = if is_rejected { count.saturating_add(1) } else { 0 };
        *count > 1
    }

    /// Adds the operation's result to the past operations, with its `message`. Returns the past
    /// operations as they were before, for [`revert_result`](Self::revert_result).
    pub(crate) fn record_result(
        &mut self,
        operation: &Operation,
        ended: Ended,
        message: &str,
        snapshot: &Snapshot,
        now: Timestamp,
    ) -> PastOperations {
        let before = self.past.clone();
        let past = &mut self.past;
        past.record_end(operation, ended, snapshot.generation, now);
        let mut result = format!("{}: {message}", whole_seconds(now));
        // Returning load often starts a join just after an abort, whose cause must stay readable.
        if past.aborts == before.aborts
            && let Some(abort) = before.status().as_ref().and_then(MembershipStatus::last_abort)
        {
            result = format!("{result}; before that, {abort}");
        }
        past.last_result = Some(clip(result, MAX_DOING));
        past.prune_forgotten(&snapshot.requests.forget);
        self.update_operation(operation.clone());
        before
    }

    /// Reverts [`record_result`](Self::record_result) after the status write failed. The operation stays in progress.
    pub(crate) fn revert_result(&mut self, before: PastOperations) {
        self.past = before;
    }

    /// Clears the operation, cancels its running request to a member, and makes a new membership check due.
    pub(crate) fn finish_operation(&mut self) {
        (self.current, self.execution, self.last_check) = (CurrentOperation::Nothing, Execution::default(), None);
    }
}

/// Read-only access.
impl MembershipState {
    pub(crate) fn current(&self) -> &CurrentOperation {
        &self.current
    }

    /// Returns the operation in progress, if it is readable.
    pub(crate) fn operation(&self) -> Option<&Operation> {
        match &self.current {
            CurrentOperation::Operation(operation) => Some(operation),
            CurrentOperation::Nothing | CurrentOperation::Unreadable { .. } => None,
        }
    }

    /// Returns whether an operation is in progress, readable or not. Only that operation may write the replicas.
    pub(crate) fn is_busy(&self) -> bool {
        !matches!(self.current, CurrentOperation::Nothing)
    }

    /// Returns the member that is leaving, once its leave has passed the gates.
    pub(crate) fn leaving(&self) -> Option<&Member> {
        let has_begun = |operation: &&Operation| matches!(operation.work, Work::Leave(at) if at != Leave::Gating);
        self.operation().filter(has_begun).map(|operation| &operation.member)
    }

    /// Returns the replicas that remain after a leave that has passed its gates.
    pub(crate) fn replicas_after_leave(&self) -> Option<Replicas> {
        self.leaving()?;
        Some(self.operation()?.to)
    }

    /// Returns the replica count that a series of operations is moving toward. The rate limits allowed that count when
    /// the first operation began (M20).
    pub(crate) fn goal(&self) -> Option<Replicas> {
        self.operation().map(|operation| operation.goal).or(self.past.goal)
    }

    /// Returns the replica change (from, to) that the operation may already have written. If the target shows that
    /// change, the operator made it, not another writer (R14).
    pub(crate) fn unfinished_change(&self) -> Option<(Replicas, Replicas)> {
        let operation = self.operation()?;
        let Operation { from, to, .. } = *operation;
        match operation.work {
            Work::Leave(Leave::Patched) | Work::Join(Join::Patched) => Some((from, to)),
            Work::Join(Join::Withdrawing) => Some((to, from)),
            Work::Leave(_) | Work::Join(_) | Work::Forget => None,
        }
    }

    /// Returns the HTTP error with which a member responded to the last drain, undo or forget request.
    pub(crate) fn act_error(&self) -> Option<&str> {
        self.execution.act_error.as_deref()
    }

    pub(crate) fn is_aborting(&self) -> bool {
        let work = self.operation().map(|operation| operation.work);
        matches!(work, Some(Work::Leave(Leave::Aborting { .. })))
    }

    pub(crate) fn recommendation(&self) -> Option<&str> {
        self.execution.recommendation.as_deref()
    }

    pub(crate) fn closed_gate(&self) -> Option<&str> {
        self.execution.closed_gate.as_deref()
    }

    /// Returns whether the last check found the operation stalled.
    pub(crate) fn is_stalled(&self) -> bool {
        self.execution.is_stalled
    }

    /// Explains a scale write of `operation`: the decision that led to it, and what the member does.
    pub(crate) fn explain_scale_write(&self, operation: &Operation) -> String {
        // A withdrawal follows the latest decision, not the one that began the join.
        let explanation = match &self.execution.explanation {
            Some(explanation) if operation.work != Work::Join(Join::Withdrawing) => Some(explanation),
            // The latest decision saw the member stop, and may no longer call for its leave.
            None if matches!(operation.work, Work::Leave(_)) => None,
            Some(_) | None => self.evaluation.explanation.as_ref(),
        };
        let doing = explain::operation(operation);
        match explanation {
            Some(explanation) => format!("{explanation}; {doing}"),
            None => doing,
        }
    }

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

    /// Returns the value of `status.operation`.
    pub(crate) fn operation_status(&self) -> Option<OperationStatus> {
        match &self.current {
            CurrentOperation::Nothing => None,
            CurrentOperation::Unreadable { status, .. } => Some(OperationStatus::clone(status)),
            CurrentOperation::Operation(operation) => {
                let doing = self.report().and_then(|report| report.doing.clone());
                Some(self.status_of(operation, doing))
            }
        }
    }

    /// Builds `status.operation` for an operation that is about to be stored.
    pub(crate) fn status_of(&self, operation: &Operation, doing: Option<String>) -> OperationStatus {
        let time = |at| Some(Time(whole_seconds(at)));
        OperationStatus {
            began: time(operation.started),
            doing: doing.map(|doing| clip(doing, MAX_DOING)),
            id: operation.id.clone(),
            kind: operation.work.kind().to_owned(),
            member: operation.member.name.clone(),
            phase: operation.work.phase().to_owned(),
            profile: match &self.execution.profile {
                Some(profile) => Some(profile.text.clone()),
                None => self.execution.stored_profile.clone(),
            },
            record: operation.encode(),
            since: time(operation.since),
        }
    }
}

impl CurrentOperation {
    fn from_status(stored: Option<&OperationStatus>) -> Self {
        let Some(stored) = stored else {
            return Self::Nothing;
        };
        match Operation::decode(&stored.record) {
            Ok(operation) => Self::Operation(Box::new(operation)),
            Err(error) => Self::Unreadable {
                status: Box::new(stored.clone()),
                why: error.to_string(),
            },
        }
    }
}
