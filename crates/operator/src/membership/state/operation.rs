//! The operation in progress: its working state, its transitions, and its form in the status.

use std::sync::Arc;

use autoscaler_api::conditions::clip;
use autoscaler_api::status::{MAX_DOING, Summary};
use autoscaler_api::{MembershipStatus, OperationStatus};
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{AbortCause, Ended, Event, Join, Leave, Member, Operation, Work};
use autoscaler_core::{Replicas, Seconds};
use autoscaler_member_client::Acted;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use tokio_util::task::AbortOnDropHandle;

use super::MembershipState;
use super::client_move::ClientMove;
use super::past::PastOperations;
use super::pod_start::{FirstStart, PodStart};
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::membership::profiles::{CheckedProfile, ProfileError};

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
pub(super) struct Execution {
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

/// Transitions of an operation, in the order in which they occur.
impl MembershipState {
    /// Starts an operation, which keeps `profile` until it ends (M9).
    pub(crate) fn begin_operation(&mut self, operation: Operation, profile: Arc<CheckedProfile>) {
        self.past.record_begin(&operation);
        self.execution.explanation.clone_from(&self.evaluation.explanation);
        self.set_profile(profile);
        self.update_operation(operation);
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

    /// Returns the scale write that the previous leader may have sent for the operation, if its result was never
    /// recorded. If the target shows that change, the operator made it, not another writer (R14). `stored` is that
    /// leader's summary.
    pub(crate) fn unconfirmed_write(&self, stored: &Summary, now: Timestamp) -> Option<ScaleAttempt> {
        let operation = self.operation()?;
        let (from, to) = match operation.work {
            Work::Leave(Leave::Patched) | Work::Join(Join::Patched) => (operation.from, operation.to),
            Work::Join(Join::Withdrawing) => (operation.to, operation.from),
            Work::Leave(_) | Work::Join(_) | Work::Forget => return None,
        };
        let mut why = explain::operation(operation);
        if let Some(reason) = stored.reason_of_change(from, to) {
            why = format!("{reason}; {why}");
        }
        Some(ScaleAttempt {
            target_uid: operation.target.clone(),
            taken_from: None,
            from,
            to,
            at: now,
            line: format!("{}: {from} -> {to}: {why}", whole_seconds(now)),
            why,
        })
    }

    /// Returns the HTTP error with which a member responded to the last drain, undo or forget request.
    pub(crate) fn act_error(&self) -> Option<&str> {
        self.execution.act_error.as_deref()
    }

    pub(crate) fn is_aborting(&self) -> bool {
        let work = self.operation().map(|operation| operation.work);
        matches!(work, Some(Work::Leave(Leave::Aborting { .. })))
    }

    /// Describes the cause of an abort, with the name of the closed gate or the metric's recommendation. A new leader
    /// knows neither.
    pub(crate) fn describe_cause(&self, cause: AbortCause) -> String {
        let text = explain::cause_of(cause);
        match (cause, &self.execution.closed_gate, &self.execution.recommendation) {
            (AbortCause::Gate, Some(gate), _) => format!("the gate {gate} closed"),
            (AbortCause::Load, _, Some(recommendation)) => format!("{text} ({recommendation})"),
            _ => text,
        }
    }

    /// Describes an operation and its phase, with the details of an abort's cause.
    pub(crate) fn describe(&self, operation: &Operation) -> String {
        explain::operation_with(operation, |cause| self.describe_cause(cause))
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
    pub(super) fn from_status(stored: Option<&OperationStatus>) -> Self {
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

impl Execution {
    pub(super) fn from_status(stored: Option<&OperationStatus>) -> Self {
        Self {
            stored_profile: stored.and_then(|operation| operation.profile.clone()),
            ..Self::default()
        }
    }
}
