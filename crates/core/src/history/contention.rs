//! Finds a conflict with another writer over a target with `spec.membership`, which the operator then does not scale
//! (R22).

use jiff::Timestamp;

use super::{Change, ChangeCause, Contention, History, horizon};
use crate::{Policy, Replicas};

impl History {
    /// Returns the current conflict over a target with `spec.membership`, if any. Even a late reset counts, because it
    /// can remove members without a drain. The caller makes no decision during a conflict, so this records external
    /// changes in its place.
    pub fn stand_back_with_members(
        &mut self,
        policy: &Policy,
        replicas: Replicas,
        now: Timestamp,
    ) -> Option<Contention> {
        self.changes.contention(now)?;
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
        self.changes.contention(now)
    }
}
