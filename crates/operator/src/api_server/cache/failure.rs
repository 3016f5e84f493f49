//! Whether a watch keeps failing. A broken watch has an error at least every half minute, which is the longest back-off.
//! The cache drops the trouble when the watch delivers an event or stays open.

use std::fmt;
use std::time::Duration;

use autoscaler_core::explain;
use jiff::SignedDuration;
use tokio::time::Instant;

/// Without an error for so long a watch works: the longest pause, with time for an attempt that hangs.
const QUIET: Duration = Duration::from_secs(90);

/// A watch that has failed for so long is not trusted any more.
const LASTING: Duration = Duration::from_mins(1);

/// An API server that has just started forbids everything until it has read the roles, which takes less than this.
const STARTING: Duration = Duration::from_secs(5);

/// Errors of a watch without one that works in between.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WatchFailure {
    words: String,
    since: Instant,
    last: Instant,
    /// Since when every error has been a 403.
    forbidden_since: Option<Instant>,
}

impl WatchFailure {
    /// One more error, after those before.
    pub(super) fn after(before: Option<&Self>, words: String, is_forbidden: bool, now: Instant) -> Self {
        let before = before.filter(|before| !before.is_over(now));
        Self {
            words,
            since: before.map_or(now, |before| before.since),
            last: now,
            forbidden_since: is_forbidden.then(|| before.and_then(|before| before.forbidden_since).unwrap_or(now)),
        }
    }

    /// Whether it has been forbidden for so long that a right must be missing.
    pub(super) fn lacks_right(&self) -> bool {
        self.forbidden_since.is_some_and(|since| self.last - since >= STARTING)
    }

    /// Whether the watch must be working again.
    pub(super) fn is_over(&self, now: Instant) -> bool {
        now.duration_since(self.last) > QUIET
    }

    /// Whether it has lasted so long that what was seen before is not to be trusted.
    pub(crate) fn is_lasting(&self) -> bool {
        self.last.duration_since(self.since) >= LASTING
    }
}

/// As the end of a sentence.
impl fmt::Display for WatchFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lasts = SignedDuration::try_from(self.last.duration_since(self.since)).unwrap_or_default();
        let (words, lasts) = (&self.words, explain::span(lasts));
        write!(formatter, "it has been failing for {lasts}: {words}")
    }
}
