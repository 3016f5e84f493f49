//! Limits a decision while another writer keeps reverting the operator's changes (R22).
//!
//! Scale-ups go on, as the HPA's do, because many tools wait longer before each reset, and the added pods serve until
//! then. Scale-downs wait, because they would only restart pods.

use jiff::{SignedDuration, Timestamp};

use crate::history::{CONTENTION_SPAN, Contention};
use crate::{Decision, Direction, Policy};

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

/// A conflict with a writer that quickly reverts the operator's changes, and its effect on one decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Fight {
    /// The number of reverted changes, and the time at which the conflict ends unless there is another.
    pub contention: Contention,
    /// The direction of the change that has to wait, if any.
    pub delays: Option<Direction>,
}

impl Decision {
    /// Returns the fight with another writer, if there is one, and takes back a change that has to wait because of it.
    /// It overrides every other limit, and also the bounds, because the other writer would only revert a correction.
    ///
    /// It is not a step of the decision, because the released `Decision` cannot gain a field for the result.
    pub fn limit_in_fight(&mut self, policy: &Policy) -> Option<Fight> {
        // The operator notices a reverted change up to one interval late.
        let interval = policy.interval.duration();
        let mut contention = self.history.changes.contention_within(SOON + interval, self.at)?;
        // The fight outlasts the delay between scale-ups, so it ends only if the next scale-up is not reverted.
        let last_reversal = contention.until - CONTENTION_SPAN;
        contention.until = contention.until.min(last_reversal + RETRY_DELAY + interval * 2);
        if !self.history.acting || self.at >= contention.until {
            return None;
        }
        let (direction, until) = if self.desired < self.current || self.trail.removal.is_some() {
            (Direction::Down, contention.until)
        } else if self.desired > self.current
            && let Some(until) = self.next_retry(AT_ONCE + interval)
        {
            (Direction::Up, until)
        } else {
            return Some(Fight {
                contention,
                delays: None,
            });
        };
        self.desired = self.current;
        self.next_change = Some(until);
        self.history.sleep.last_replica = None;
        self.trail.corrected = None;
        self.trail.limits.clear();
        self.trail.removal = None;
        let delays = Some(direction);
        Some(Fight { contention, delays })
    }

    /// Returns until when a scale-up waits, if the last one and many before it were reverted within `at_once`.
    fn next_retry(&self, at_once: SignedDuration) -> Option<Timestamp> {
        let changes = &self.history.changes;
        let futile = changes.contention_within(at_once, self.at)?.reversals;
        let (last, _) = changes.reverted_within(at_once)?;
        let end = last + RETRY_DELAY;
        (futile >= FUTILE_CHANGES && self.at < end).then_some(end)
    }
}
