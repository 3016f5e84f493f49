//! Exponential backoff.

use std::time::Duration;

/// A delay that doubles with each failure, up to a limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
}

impl Backoff {
    /// Creates a backoff from its first delay and its longest.
    pub const fn new(first: Duration, longest: Duration) -> Self {
        Self { first, longest }
    }

    /// Returns the delay after this many consecutive failures, counted from 1. It never exceeds the longest delay.
    pub fn delay(self, failures: u32) -> Duration {
        let factor = 2_u32.saturating_pow(failures.saturating_sub(1));
        self.first.saturating_mul(factor).min(self.longest)
    }

    /// Returns the delay that follows the previous one, which may come from another backoff. It is at least the first.
    pub fn after(self, previous: Option<Duration>) -> Duration {
        let doubled = previous.unwrap_or_default().saturating_mul(2);
        doubled.min(self.longest).max(self.first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_doubles_up_to_the_limit() {
        let backoff = Backoff::new(Duration::from_secs(5), Duration::from_secs(30));
        assert_eq!(
            [1, 2, 3, 4, u32::MAX].map(|failures| backoff.delay(failures).as_secs()),
            [5, 10, 20, 30, 30]
        );
        let after = [None, Some(1), Some(5), Some(20)]
            .map(|previous| backoff.after(previous.map(Duration::from_secs)).as_secs());
        assert_eq!(after, [5, 5, 10, 30]);
    }
}
