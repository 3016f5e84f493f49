//! Handles a conflict with another writer that reverts the operator's changes. The operator stops scaling on load, and
//! only restores `minReplicas` (R22).

use jiff::{SignedDuration, Timestamp};

use super::changes::CONTENTION_SPAN;
use super::{Change, ChangeCause, Contention, History, horizon};
use crate::replicas::Rescale;
use crate::{Backoff, Policy, Replicas};

/// The time within which a writer that fights the operator reverts a change. A later reset, such as that of the next
/// deployment, is corrected like any other external change.
const FIGHT: SignedDuration = SignedDuration::from_secs(30);

/// The first delay before restoring `minReplicas` again, if the other writer reverted it quickly. Each further delay
/// doubles.
const FIRST_DELAY: SignedDuration = SignedDuration::from_mins(1);

/// A pending scale-up to `minReplicas` during a conflict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Restoration {
    /// The change from the current count to the minimum.
    pub change: Rescale,
    /// The earliest time to write the change.
    pub at: Timestamp,
}

impl History {
    /// Returns the current conflict with another writer, if any. If the target is below `minReplicas`, also returns the
    /// plan to restore that minimum.
    pub fn stand_back(
        &mut self,
        policy: &Policy,
        replicas: Replicas,
        now: Timestamp,
    ) -> Option<(Contention, Option<Restoration>)> {
        // The operator notices a reverted change up to one interval late.
        let soon = FIGHT + policy.interval.duration();
        let contention = self.observe_contention(soon, policy, replicas, now)?;
        let restoration = policy.bounds.shortfall(replicas).map(|change| Restoration {
            change,
            at: self.restored_from(soon, policy).map_or(now, |from| from.max(now)),
        });
        Some((contention, restoration))
    }

    /// Returns the current conflict over a target with `spec.membership`, if any. Even a late reset counts, because it
    /// can remove members without a drain.
    pub fn stand_back_with_members(
        &mut self,
        policy: &Policy,
        replicas: Replicas,
        now: Timestamp,
    ) -> Option<Contention> {
        self.observe_contention(SignedDuration::MAX, policy, replicas, now)
    }

    /// Returns the current conflict, if any. During one, no decision records external changes, so this does.
    fn observe_contention(
        &mut self,
        soon: SignedDuration,
        policy: &Policy,
        replicas: Replicas,
        now: Timestamp,
    ) -> Option<Contention> {
        self.changes.contention_within(soon, now)?;
        let last = self.changes.as_slice().last().copied();
        if let Some(ours) = last.filter(|last| last.cause == ChangeCause::Ours && last.to != replicas) {
            let external = Change {
                from: ours.to,
                to: replicas,
                at: now,
                cause: ChangeCause::Foreign,
            };
            self.changes.record(external, horizon(policy));
        }
        self.changes.contention_within(soon, now)
    }

    /// Returns the earliest time to restore `minReplicas` again, if the operator's last change was reverted quickly.
    fn restored_from(&self, soon: SignedDuration, policy: &Policy) -> Option<Timestamp> {
        let (last, before) = self.changes.reverted_within(soon)?;
        // Retry before the conflict expires. Otherwise normal scaling would resume and start the conflict again.
        let longest = CONTENTION_SPAN - policy.interval.duration();
        let backoff = Backoff::new(FIRST_DELAY.unsigned_abs(), longest.try_into().unwrap_or_default());
        let previous = before.and_then(|before| last.duration_since(before).try_into().ok());
        last.checked_add(backoff.after(previous)).ok()
    }
}
