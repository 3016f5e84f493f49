//! What is left to do while another writer takes our changes back: nothing for the load, but never fewer replicas than the
//! minimum (R22).

use jiff::{SignedDuration, Timestamp};

use super::changes::CONTENTION_SPAN;
use super::{Change, ChangeCause, Contention, History, horizon};
use crate::replicas::Rescale;
use crate::{Policy, Replicas};

/// A minimum that others have left alone for so long is restored at once when it is gone again.
const STANDS: SignedDuration = SignedDuration::from_mins(1);

/// Else the pauses before it is restored double, from this one up.
const FIRST_PAUSE: SignedDuration = SignedDuration::from_mins(1);

/// The minimum of a target that has fewer replicas.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Restoration {
    /// From what is left to the minimum.
    pub change: Rescale,
    /// From when on that is to be written.
    pub at: Timestamp,
}

impl History {
    /// The fight over the replicas, if there is one, and when the minimum is restored, if there are fewer.
    pub fn stand_back(
        &mut self,
        policy: &Policy,
        replicas: Replicas,
        now: Timestamp,
    ) -> Option<(Contention, Option<Restoration>)> {
        self.changes.contention(now)?;
        let last = self.changes.as_slice().last().copied();
        if let Some(ours) = last.filter(|last| last.cause == ChangeCause::Ours && last.to != replicas) {
            let theirs = Change {
                from: ours.to,
                to: replicas,
                at: now,
                cause: ChangeCause::Foreign,
            };
            self.changes.record(theirs, horizon(policy));
        }
        let restoration = policy.bounds.shortfall(replicas).map(|change| Restoration {
            change,
            at: self.restored_from(policy).map_or(now, |from| from.max(now)),
        });
        Some((self.changes.contention(now)?, restoration))
    }

    /// From when on we may write once more, if our last change was taken back at once.
    fn restored_from(&self, policy: &Policy) -> Option<Timestamp> {
        let interval = policy.interval.duration();
        // That was seen up to an interval later.
        let (last, before) = self.changes.taken_back_within(STANDS + interval)?;
        let pause = before.map_or(FIRST_PAUSE, |before| last.duration_since(before) * 2);
        // The next is taken back before the fight is over: then all begins anew.
        let longest = CONTENTION_SPAN - interval;
        last.checked_add(pause.min(longest).max(FIRST_PAUSE)).ok()
    }
}
