//! Applies the cooldowns (R19). The scale-up cooldown starts at the last scale-up. The scale-down cooldown starts at
//! the last change in either direction, including a manual one.

use jiff::Timestamp;

use super::Pipeline;
use crate::decision::LimitCause;
use crate::{Direction, Limit, Replicas, Seconds};

impl Pipeline<'_> {
    pub(super) fn cool_down(&mut self, wanted: Replicas) -> Replicas {
        let Some(direction) = self.direction_to(wanted) else {
            return wanted;
        };
        let length = self.cooldown(direction);
        match self.cooldown_end(direction) {
            Some(ends) => self.limited(Limit {
                wanted,
                allowed: self.base,
                cause: LimitCause::Cooldown { direction, length },
                until: Some(ends),
            }),
            None => wanted,
        }
    }

    /// Returns when the cooldown of `direction` ends, or `None` if it is over.
    pub(super) fn cooldown_end(&self, direction: Direction) -> Option<Timestamp> {
        let began = match direction {
            Direction::Up => self.history.changes.last_growth(),
            Direction::Down => self.history.changes.last(),
        };
        let ends = began?.checked_add(self.cooldown(direction).duration()).ok()?;
        (self.now < ends).then_some(ends)
    }

    pub(super) const fn cooldown(&self, direction: Direction) -> Seconds {
        match direction {
            Direction::Up => self.policy.cooldown.up,
            Direction::Down => self.policy.cooldown.down,
        }
    }
}
