//! Finds a conflict with another writer over a target with `spec.membership`, which the operator then does not scale
//! (R22).

use jiff::{SignedDuration, Timestamp};

use super::{Change, ChangeCause, Contention, History, horizon};
use crate::replicas::Rescale;
use crate::{Policy, Replicas};

/// A pending scale-up to `minReplicas` during a conflict, as the deprecated [`History::stand_back`] plans it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Restoration {
    /// The change from the current count to the minimum.
    pub change: Rescale,
    /// The earliest time to write the change.
    pub at: Timestamp,
}

impl History {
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

    /// Returns the current conflict, if any, for a caller that makes no decision during one. Records external changes in
    /// place of that decision.
    pub(crate) fn observe_contention(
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
}
