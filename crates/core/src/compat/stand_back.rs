//! The handling of a conflict up to version 0.7.0, in which the operator only restored `minReplicas`.

#![expect(deprecated, reason = "the helper is as deprecated as its caller")]

use jiff::{SignedDuration, Timestamp};

use crate::fight::SOON;
use crate::history::{CONTENTION_SPAN, Contention, Restoration};
use crate::{Backoff, History, Policy, Replicas};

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
        let restoration = policy.bounds.shortfall(replicas).map(|change| Restoration {
            change,
            at: restored_from(self, soon, policy).map_or(now, |from| from.max(now)),
        });
        Some((contention, restoration))
    }
}

/// Returns the earliest time to restore `minReplicas` again, if the operator's last change was reverted quickly.
fn restored_from(history: &History, soon: SignedDuration, policy: &Policy) -> Option<Timestamp> {
    let (last, before) = history.changes.reverted_within(soon)?;
    // Retry before the conflict expires. Otherwise normal scaling would resume and start the conflict again.
    let longest = CONTENTION_SPAN - policy.interval.duration();
    let first = SignedDuration::from_mins(1).unsigned_abs();
    let backoff = Backoff::new(first, longest.try_into().unwrap_or_default());
    let previous = before.and_then(|before| last.duration_since(before).try_into().ok());
    last.checked_add(backoff.after(previous)).ok()
}
