//! The times of an autoscaler's membership checks (M14b).

use std::time::Duration;

use autoscaler_core::Replicas;

use crate::clock::BootTime;

/// The interval between membership checks in steady state.
const STEADY_STATE_INTERVAL: Duration = Duration::from_mins(5);

/// The last membership check, and the next one.
#[derive(Debug, Default)]
pub(crate) struct CheckSchedule {
    /// The time of the next check, if it does not wait for an evaluation.
    pub due: Option<BootTime>,
    /// The last check. If `None`, a new check is due.
    pub last: Option<LastCheck>,
    /// The time of the last check of the RBAC permissions in which no request was forbidden.
    pub permissions_checked_at: Option<BootTime>,
    /// Whether the operator had the permission to delete PVCs when it last asked.
    pub may_delete_claims: bool,
}

/// The results of a membership check that determine when the next one is due.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastCheck {
    pub at: BootTime,
    pub replicas: Replicas,
    pub is_healthy: bool,
    /// Whether a scale-down was desired, and could begin.
    pub wants_fewer: bool,
}

impl CheckSchedule {
    /// Returns whether the periodic check is due. It counts from the permission check, so that other checks do not
    /// postpone it.
    pub(crate) fn is_periodic_check_due(&self, now: BootTime) -> bool {
        let last = self.permissions_checked_at.or(self.last.as_ref().map(|last| last.at));
        last.is_none_or(|at| now.since(at) >= STEADY_STATE_INTERVAL)
    }

    /// Returns whether the RBAC permissions for a leave must be checked again.
    pub(crate) fn is_permission_check_due(&self, now: BootTime) -> bool {
        self.permissions_checked_at.is_none() || self.is_periodic_check_due(now)
    }
}
