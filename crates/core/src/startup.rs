//! How far the target's replicas have started (R2, R8, R25).

use jiff::SignedDuration;

use crate::Replicas;

/// The replicas that have started, and the time that the others may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Startup {
    /// The replicas that are Ready, or have been.
    pub started: Replicas,
    /// The target's `progressDeadlineSeconds`.
    pub progress_deadline: SignedDuration,
    /// Whether a scale-down removes the unready pods first, as a ReplicaSet does. A StatefulSet may keep them.
    pub removes_unready_first: bool,
}

impl Startup {
    /// The default `progressDeadlineSeconds` of a Deployment. It is also used for kinds without that field.
    pub const PROGRESS_DEADLINE: SignedDuration = SignedDuration::from_mins(10);

    /// Creates a value from its fields.
    pub const fn new(started: Replicas, progress_deadline: SignedDuration, removes_unready_first: bool) -> Self {
        Self {
            started,
            progress_deadline,
            removes_unready_first,
        }
    }
}
