//! The working state of the operation in progress. Of it, only the profile is stored.

use std::sync::Arc;

use autoscaler_api::OperationStatus;
use autoscaler_api::conditions::clip;
use autoscaler_api::status::MAX_DOING;
use autoscaler_core::Seconds;
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{AbortCause, Event, Join, Leave, Operation, Work};
use autoscaler_member_client::Acted;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use tokio_util::task::AbortOnDropHandle;

use super::client_move::ClientMove;
use super::evaluation::{Explanation, UNKNOWN_CAUSE};
use super::operation::CurrentOperation;
use super::pod_start::FirstStart;
use crate::membership::profiles::{CheckedProfile, ProfileError};

/// The working state of the operation in progress. It is cleared when the operation finishes.
#[derive(Debug, Default)]
pub(crate) struct Execution {
    /// The profile that the operation began with (M9).
    pub profile: Option<Arc<CheckedProfile>>,
    /// The profile's JSON as read from the status. Status writes keep it unchanged until it is compiled into `profile`.
    stored_profile: Option<String>,
    /// The task that sends a drain, undo or forget request and waits for the response. Dropping it cancels
    /// the request.
    pub act_in_flight: Option<AbortOnDropHandle<Acted>>,
    /// The HTTP error with which a member responded to the last drain, undo or forget request.
    pub act_error: Option<String>,
    /// The message about the last gate that was found closed.
    pub gate_message: Option<Box<str>>,
    /// The largest recommendation of a metric, as of the last decision before any abort.
    pub recommendation: Option<Box<str>>,
    /// The number of consecutive scale writes that the API server has rejected.
    rejected_writes: u32,
    /// Whether the last check found the operation stalled.
    pub is_stalled: bool,
    pub client_move: Option<Box<ClientMove>>,
    /// The time until which a request of the previous leader may arrive (M15).
    takeover_until: Option<Timestamp>,
    /// A copy of the operation, which membership checks advance during that wait, and which then replaces it.
    pub lookahead: Option<Box<Operation>>,
    pub first_start: FirstStart,
    /// The explanation of the decision that began the operation. A new leader does not have it.
    pub explanation: Option<Box<Explanation>>,
}

impl Execution {
    pub(super) fn from_status(stored: Option<&OperationStatus>) -> Self {
        Self {
            stored_profile: stored.and_then(|operation| operation.profile.clone()),
            ..Self::default()
        }
    }

    /// Returns whether a request of the previous leader may still arrive, so that this leader must wait (M15). This
    /// leader's own scale write does not end the wait. When the wait has ended, the operation is replaced by the copy
    /// that was advanced in the meantime.
    pub(crate) fn wait_for_previous_leader(
        &mut self,
        current: &mut CurrentOperation,
        epoch: u64,
        in_flight: Seconds,
        now: Timestamp,
    ) -> bool {
        let inherited = current.get().filter(|operation| operation.epoch < epoch);
        if let Some(sent) = inherited.and_then(|operation| operation.sent) {
            self.takeover_until = sent.saturating_add(in_flight.duration()).ok();
        }
        let must_wait = self.takeover_until.is_some_and(|until| now < until);
        if !must_wait {
            self.takeover_until = None;
            if let Some(lookahead) = self.lookahead.take() {
                current.set(*lookahead);
            }
        }
        must_wait
    }

    /// Returns the profile that the operation began with. After a takeover, compiles it from the stored copy.
    pub(crate) fn load_profile(&mut self) -> Result<Arc<CheckedProfile>, ProfileError> {
        if let Some(profile) = &self.profile {
            return Ok(profile.clone());
        }
        let stored = self.stored_profile.as_deref().unwrap_or_default();
        let profile = Arc::new(CheckedProfile::stored(stored)?);
        self.profile = Some(profile.clone());
        Ok(profile)
    }

    /// Returns the state of the step `move`, and begins that step if necessary (M24).
    pub(crate) fn continue_client_move(&mut self) -> &mut ClientMove {
        let state = self.client_move.get_or_insert_default();
        state.is_inherited = self.stored_profile.is_some();
        state
    }

    /// Passes the member's reply to the state machine, if the running request has finished. Only a later membership
    /// check shows whether the request took effect.
    pub(crate) async fn collect_reply(&mut self, current: &mut CurrentOperation, now: Timestamp) {
        let Some(task) = self.act_in_flight.take_if(|task| task.is_finished()) else {
            return;
        };
        let (Ok(acted), Some(operation), Some(profile)) = (task.await, current.get(), &self.profile) else {
            return;
        };
        let event = Event::Replied(acted.reply);
        let next = profile.compiled.advance(operation, &event, None, now).operation;
        // A successful undo must not hide the error that caused the abort.
        if acted.error.is_some() || !matches!(next.work, Work::Leave(Leave::Aborting { .. })) {
            self.act_error = acted.error;
        }
        current.set(next);
    }

    /// Counts a scale write. Returns whether the API server has rejected the write repeatedly. A single rejection may
    /// only mean that the target had just changed.
    pub(crate) fn record_scale_write(&mut self, is_rejected: bool) -> bool {
        self.rejected_writes = if is_rejected {
            self.rejected_writes.saturating_add(1)
        } else {
            0
        };
        self.rejected_writes > 1
    }

    /// Describes the cause of an abort, with the closed gate or the metric's recommendation. A new leader
    /// knows neither.
    pub(crate) fn describe_cause(&self, cause: AbortCause) -> String {
        let text = explain::cause_of(cause);
        match (cause, &self.gate_message, &self.recommendation) {
            (AbortCause::Gate, Some(gate), _) => gate.to_string(),
            (AbortCause::Load, _, Some(recommendation)) => format!("{text} ({recommendation})"),
            _ => text,
        }
    }

    /// Describes an operation and its phase, with the details of an abort's cause.
    pub(crate) fn describe(&self, operation: &Operation) -> String {
        explain::operation_with(operation, |cause| self.describe_cause(cause))
    }

    /// Explains a scale write of `operation`: the decision that led to it, and what the member does. `latest`
    /// explains the latest decision.
    pub(crate) fn explain_scale_write(&self, operation: &Operation, latest: Option<&Explanation>) -> Explanation {
        // A withdrawal follows the latest decision, not the one that began the join.
        let explanation = match self.explanation.as_deref() {
            Some(explanation) if operation.work != Work::Join(Join::Withdrawing) => Some(explanation),
            // The latest decision saw the member stop, and may no longer call for its leave.
            None if matches!(operation.work, Work::Leave(_)) => None,
            Some(_) | None => latest,
        };
        let doing = explain::operation(operation);
        match explanation {
            Some(Explanation { text, cause }) => Explanation {
                text: format!("{text}; {doing}"),
                cause: cause.clone(),
            },
            None => Explanation {
                text: doing,
                cause: UNKNOWN_CAUSE.to_owned(),
            },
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
            profile: match &self.profile {
                Some(profile) => Some(profile.text.clone()),
                None => self.stored_profile.clone(),
            },
            record: operation.encode(),
            since: time(operation.since),
        }
    }
}
