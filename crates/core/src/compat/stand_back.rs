//! The handling of a conflict up to version 0.7.0, in which the operator only restored `minReplicas`.

use jiff::Timestamp;

use crate::fight::{RETRY_DELAY, SOON};
use crate::history::{Contention, Restoration};
use crate::{History, Policy, Replicas};

impl History {
    /// Returns the current conflict with another writer, if any. If the target is below `minReplicas`, also returns the
    /// plan to restore that minimum.
    #[deprecated(note = "this leaves a workload overloaded during the conflict: use Decision::limit_in_fight")]
    pub fn stand_back(
        &mut self,
        policy: &Policy,
        replicas: Replicas,
        now: Timestamp,
    ) -> Option<(Contention, Option<Restoration>)> {
        let soon = SOON + policy.interval.duration();
        let contention = self.observe_contention(soon, policy, replicas, now)?;
        let reverted = self.changes.reverted_within(soon);
        let restoration = policy.bounds.shortfall(replicas).map(|change| Restoration {
            change,
            at: reverted.map_or(now, |at| now.max(at + RETRY_DELAY)),
        });
        Some((contention, restoration))
    }
}
