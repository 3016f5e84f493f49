//! The conditions, progress message and events that a membership check produces.

use std::fmt::Display;

use autoscaler_api::conditions::{ConditionStatus, reason};

use crate::api_server::events::EventNote;
use crate::autoscaler::status::Finding;

/// The output of one membership check for the status, the log and Kubernetes events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MembershipReport {
    /// The condition `MembershipHealthy`.
    pub healthy: Finding,
    /// The condition `MembershipStable`.
    pub stable: Finding,
    /// The text of `status.operation.doing`: the current step, and the reason for any wait.
    pub doing: Option<String>,
    /// The events that have not been sent yet.
    pub events: Vec<EventNote>,
    /// The entry for the list of decisions, if the check changed the replicas.
    pub line: Option<String>,
    /// The warnings about pod settings that `healthy` includes.
    pub pod_warnings: Vec<String>,
    /// The API server's error, if it has rejected the scale write at least twice in a row.
    pub refused: Option<String>,
}

impl MembershipReport {
    /// Creates a report with only the two conditions.
    pub(crate) fn new(healthy: Finding, stable: Finding) -> Self {
        Self {
            healthy,
            stable,
            doing: None,
            events: Vec::new(),
            line: None,
            pod_warnings: Vec::new(),
            refused: None,
        }
    }

    /// Creates a report in which both conditions are `Unknown`, because the members were not queried.
    pub(crate) fn unknown(why: &str) -> Self {
        let finding = (ConditionStatus::Unknown, reason::NOT_PROBED, why.to_owned());
        Self::new(finding.clone(), finding)
    }

    /// Sets `MembershipHealthy` to `False`, and adds to its message that a member rejected the credential. The
    /// message about silent members already lists the check's `trouble`.
    pub(crate) fn name_rejection(&mut self, rejection: &str, trouble: &[String]) {
        match &mut self.healthy {
            (ConditionStatus::False, reason::MEMBER_SILENT, _) if trouble.iter().any(|it| it == rejection) => {}
            (ConditionStatus::False, _, message) => *message = format!("{message}; {rejection}"),
            other => *other = (ConditionStatus::False, reason::MEMBER_SILENT, rejection.to_owned()),
        }
    }

    /// Appends a detail to the message of `MembershipStable`, and to the description of the current step.
    pub(crate) fn add(&mut self, why: impl Display) {
        if let Some(doing) = &mut self.doing {
            *doing = format!("{doing}; {why}");
        }
        self.stable.2 = format!("{}; {why}", self.stable.2);
    }
}
