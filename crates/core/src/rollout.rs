//! A change of the pod template that is under way, which holds scaling down (R18).

use jiff::Timestamp;

use crate::Replicas;

/// Why the target is in a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rollout {
    /// The controller of the target has not seen its newest generation yet.
    GenerationLags,
    /// Fewer replicas than wanted run the newest revision.
    Updating {
        /// Replicas on the newest revision.
        updated: Replicas,
        /// Replicas wanted.
        replicas: Replicas,
        /// When a stuck rollout stops counting (`progressDeadlineSeconds`), if the kind has such a deadline.
        until: Option<Timestamp>,
    },
}
