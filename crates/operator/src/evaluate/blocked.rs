//! An evaluation that cannot make a decision.

use autoscaler_api::conditions::reason;
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;

use crate::autoscaler::memory::Memory;
use crate::workload::scale_target::{KindError, TargetError, TargetView};

/// The reason why an evaluation cannot make a decision.
#[derive(Debug, Clone)]
pub(crate) struct Blocked {
    /// The condition reason, from the table in `autoscaler-api`.
    pub reason: &'static str,
    /// The message of the `Ready` condition: the cause and the remedy.
    pub message: String,
    /// The target, if it was found.
    pub target: Option<Box<TargetView>>,
    /// The time of the evaluation.
    pub now: Timestamp,
}

impl Blocked {
    /// Creates a `Blocked` without a target.
    pub(crate) fn new(reason: &'static str, message: String, now: Timestamp) -> Self {
        Self {
            reason,
            message,
            target: None,
            now,
        }
    }

    /// Describes a failure to read the target.
    pub(crate) fn from_error(error: &TargetError, now: Timestamp) -> Self {
        let reason = match error {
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
        Self::new(reason, error.to_string(), now)
    }

    pub(crate) fn with_target(mut self, target: &TargetView) -> Self {
        self.target = Some(Box::new(target.clone()));
        self
    }

    /// Returns whether the cause may be gone at the next evaluation without user action.
    pub(crate) fn is_transient(&self) -> bool {
        [
            reason::WAITING_FOR_CACHE,
            reason::FAILED_GET_SCALE,
            reason::RIVALS_UNKNOWN,
        ]
        .contains(&self.reason)
    }

    /// Updates the history after this evaluation.
    pub(crate) fn record(&self, spec: Option<&CompiledSpec>, memory: &mut Memory) {
        // Forget a write with an unknown outcome once it can no longer take effect. A later change of the replica count
        // may come from another writer.
        memory.unconfirmed.take_if(|attempt| attempt.is_over(self.now));
        let history = &mut memory.history;
        history.estimated_since.clear();
        if !(self.is_transient() && history.acting) {
            // The operator stops scaling this target. All timers restart when it resumes (R14), so it need not record
            // the changes that other writers make in the meantime.
            history.acting = false;
            if let Some(target) = &self.target {
                history.last_replicas = target.replicas;
            }
        } else if let Some(spec) = spec {
            history.record_hold(&spec.policy, self.now);
        }
    }
}
