//! The conditions, progress message and events that a membership check produces.

use autoscaler_api::conditions::Verdict;

use crate::api_server::events::EventNote;
use crate::autoscaler::scale_attempt::ScaleAttempt;

/// The output of one membership check for the status, the log and Kubernetes events. Only `steps/report.rs` builds it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MembershipReport {
    /// The condition `MembershipHealthy`.
    pub healthy: Verdict,
    /// The condition `MembershipStable`.
    pub stable: Verdict,
    /// The text of `status.operation.doing`: the current step, and the reason for any wait.
    pub doing: Option<String>,
    /// The events that have not been sent yet.
    pub events: Vec<EventNote>,
    /// The scale write, if the check changed the replicas.
    pub scaled: Option<Box<ScaleAttempt>>,
    /// The warnings about pod settings that `healthy` includes.
    pub pod_warnings: Vec<String>,
    /// The API server's error, if it has rejected the scale write at least twice in a row.
    pub refused: Option<String>,
}
