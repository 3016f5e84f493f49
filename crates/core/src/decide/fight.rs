//! Limits a decision while another writer keeps reverting the operator's changes (R22).
//!
//! Scale-ups go on, as the HPA's do, because many tools wait longer before each reset, and the added pods serve until
//! then. Scale-downs wait, because they would only restart pods.

use jiff::{SignedDuration, Timestamp};

use super::Pipeline;
use crate::history::CONTENTION_SPAN;
use crate::{Direction, Fight, Replicas};

/// The time within which a writer that fights the operator reverts a change. A later reset, such as that of the next
/// deployment, is corrected like any other external change.
const SOON: SignedDuration = SignedDuration::from_secs(30);

/// The time within which a writer reverts a change before the added pods are of any use.
const AT_ONCE: SignedDuration = SignedDuration::from_secs(10);

/// The number of changes that are reverted at once within ten minutes, before scale-ups slow down. Argo CD's self-heal
/// is that quick only for its first few resets. Such changes only restart pods, and would fill the history.
const FUTILE_CHANGES: usize = 8;

/// The time between two scale-ups once they have slowed down.
const RETRY_DELAY: SignedDuration = SignedDuration::from_mins(1);

impl Pipeline<'_> {
    /// Records the fight with another writer, if there is one, and returns until when the change has to wait for it. The
    /// fight overrides every other limit, and also the bounds, because the other writer would only revert a correction.
    pub(super) fn wait_in_fight(&mut self, desired: Replicas) -> Option<Timestamp> {
        // The operator notices a reverted change up to one interval late.
        let interval = self.policy.interval.duration();
        let mut contention = self.history.changes.contention_within(SOON + interval, self.now)?;
        // The fight outlasts the delay between scale-ups, so it ends only if the next scale-up is not reverted.
        let last_reversal = contention.until - CONTENTION_SPAN;
        contention.until = contention.until.min(last_reversal + RETRY_DELAY + interval * 2);
        if !self.history.acting || self.now >= contention.until {
            return None;
        }
        let wait = if desired < self.current || self.trail.removal.is_some() {
            Some((Direction::Down, contention.until))
        } else {
            let retry = self.next_retry(AT_ONCE + interval).filter(|_| desired > self.current);
            retry.map(|until| (Direction::Up, until))
        };
        let (delays, until) = wait.unzip();
        self.trail.fight = Some(Fight { contention, delays });
        let until = until?;
        self.history.sleep.last_replica = None;
        self.trail.corrected = None;
        self.trail.limits.clear();
        self.trail.removal = None;
        Some(until)
    }

    /// Returns until when a scale-up waits, if the last one and many before it were reverted within `at_once`.
    fn next_retry(&self, at_once: SignedDuration) -> Option<Timestamp> {
        let changes = &self.history.changes;
        let futile = changes.contention_within(at_once, self.now)?.reversals;
        let (last, _) = changes.reverted_within(at_once)?;
        let end = last + RETRY_DELAY;
        (futile >= FUTILE_CHANGES && self.now < end).then_some(end)
    }
}
