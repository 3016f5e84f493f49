//! Finds when a delayed change can happen, and the limit that ends last (R24).

use jiff::Timestamp;

use super::Pipeline;
use crate::decision::LimitCause;
use crate::{Direction, Limit};

impl Pipeline<'_> {
    /// Returns the blocking limit that ends last, if that is known.
    ///
    /// This includes limits that take effect only once the stabilization window has passed. Otherwise the reported time
    /// would move when the window ends.
    pub(super) fn last_limit(&self) -> Option<Limit> {
        let applied = || self.trail.limits.iter().filter(|limit| !limit.cause.is_bound());
        let wanted = applied().next()?.wanted;
        let direction = self.direction_to(wanted)?;
        let hold = |cause, until| Limit {
            wanted,
            allowed: self.base,
            cause,
            until,
        };
        let length = self.cooldown(direction);
        let cooldown = self
            .cooldown_end(direction)
            .map(|end| hold(LimitCause::Cooldown { direction, length }, Some(end)));
        let lock = match direction {
            Direction::Up => None,
            Direction::Down => self.scale_down_lock().map(|(cause, until)| hold(cause, until)),
        };
        // A limit that only makes the change smaller does not delay it.
        let blocking = applied().filter(|limit| limit.allowed == self.base);
        // An unknown end counts as the latest, and makes the result unknown.
        let all = cooldown.iter().chain(&lock).chain(blocking);
        let last = all.max_by_key(|limit| limit.until.unwrap_or(Timestamp::MAX))?;
        let until = self.budget_available_at(direction, last.until?);
        Some(if until == last.until {
            last.clone()
        } else {
            hold(self.rate_cause(direction), until)
        })
    }
}
