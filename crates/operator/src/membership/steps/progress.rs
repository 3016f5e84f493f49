//! The values with which the steps say what they have done. `report.rs` turns them into conditions and events.

use std::fmt::Display;

use autoscaler_api::conditions::Verdict;
use autoscaler_core::membership::{Ended, Operation, Wait};

use super::live_target::ApiError;
use crate::api_server::events::EventNote;
use crate::autoscaler::scale_attempt::ScaleAttempt;

/// What one membership check has led to.
pub(super) struct Progress {
    pub stage: Stage,
    pub activity: Activity,
    /// The event for an operation that has begun, or has reached another phase.
    pub event: Option<EventNote>,
    /// The result of the act or the end that the state machine has asked for, if it has.
    pub outcome: Option<Outcome>,
    /// The event for clients that remain after the step `move`, or for the estimated loss of the commit.
    pub after_move: Option<EventNote>,
}

impl Progress {
    /// Creates the progress of a check without an act or an event.
    pub(super) fn new(stage: Stage, activity: Activity) -> Self {
        Self {
            stage,
            activity,
            event: None,
            outcome: None,
            after_move: None,
        }
    }
}

/// The operation that a check has examined.
pub(super) enum Stage {
    /// The check began without an operation.
    Idle {
        /// Whether another writer has added the examined pod.
        is_pod_added: bool,
    },
    /// The operation's next step is postponed, while clients move or the previous leader's request may arrive.
    Postponed(Operation),
    /// The state machine has stepped the operation to this state, in which it may wait.
    Stepped(Operation, Option<Wait>),
}

/// What the operator is doing with the members, or why it does nothing.
pub(super) struct Activity {
    /// The condition `MembershipStable`.
    pub stable: Verdict,
    /// The text of `status.operation.doing`.
    pub doing: Option<String>,
}

impl Activity {
    /// Creates the activity while no operation is in progress.
    pub(super) fn idle(stable: Verdict) -> Self {
        Self { stable, doing: None }
    }

    /// Appends a detail to both texts.
    #[must_use]
    pub(super) fn and(mut self, detail: impl Display) -> Self {
        self.doing = self.doing.map(|doing| format!("{doing}; {detail}"));
        self.stable.message = format!("{}; {detail}", self.stable.message);
        self
    }
}

/// The result of an act, or of the end of an operation.
pub(super) enum Outcome {
    /// The act was not performed.
    NotStarted(NotReady),
    /// The request or the scale write was sent, and only a later check shows its effect.
    Sent,
    /// The target was scaled.
    Scaled(ScaleAttempt),
    /// The PersistentVolumeClaims with these names were deleted.
    Deleted(Vec<String>),
    /// The API server has rejected the deletion of the claims.
    DeletionRefused,
    /// The API server has rejected the scale write.
    Refused { why: String, is_repeated: bool },
    /// The scale write was not sent, because its proof is too old.
    TooLate,
    /// The operation has ended, as this sentence describes.
    Ended(Ended, String),
    /// The end could not be stored, so the operation stays in progress.
    EndNotStored,
}

/// The reason why a member request or scale write was not performed.
#[derive(Debug, thiserror::Error)]
pub(super) enum NotReady {
    /// The finalizer could not be added.
    #[error(transparent)]
    Finalizer(#[from] ApiError),
    /// Another writer changed the status.
    #[error("the step has not started: another writer changed the autoscaler; retrying")]
    Changed,
    /// The act was not stored, or the outcome of the status write is unknown.
    #[error("the step has not started: the status could not be saved, or the autoscaler was just edited; retrying")]
    NotStored,
}
