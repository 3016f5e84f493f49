//! A rollout of a new pod template, which blocks scaling down (R18).

use jiff::Timestamp;

use crate::Replicas;

/// The reason why the target counts as being in a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rollout {
    /// The target's controller has not observed the newest generation yet.
    GenerationLags,
    /// Some replicas do not run the newest revision yet.
    Updating {
        /// The number of replicas on the newest revision.
        updated: Replicas,
        /// The number of replicas that should be updated.
        replicas: Replicas,
        /// The time after which a stuck rollout is ignored (`progressDeadlineSeconds`), if there is such a deadline.
        until: Option<Timestamp>,
    },
}

impl Rollout {
    /// Returns whether the rollout still counts. A stuck rollout is ignored after its progress deadline.
    pub fn is_in_progress(&self, now: Timestamp) -> bool {
        match self {
            Self::GenerationLags => true,
            Self::Updating { until, .. } => until.is_none_or(|until| now < until),
        }
    }
}
