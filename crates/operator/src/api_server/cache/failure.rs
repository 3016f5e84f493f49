//! Tracks how long a watch has been failing. A broken watch produces an error at least every 30 seconds, which is the
//! longest back-off. The cache clears the failure when the watch delivers an event or stays open.

use std::fmt;
use std::time::Duration;

use autoscaler_core::explain;
use jiff::SignedDuration;
use tokio::time::Instant;

/// A watch counts as recovered after this long without an error. The time covers the longest back-off plus one attempt
/// that hangs.
const RECOVERED_AFTER: Duration = Duration::from_secs(90);

/// The cached data counts as stale once the watch has been failing for this long.
const STALE_AFTER: Duration = Duration::from_mins(1);

/// The grace period for HTTP 403. A starting API server denies every request until it has loaded the RBAC roles.
const FORBIDDEN_GRACE: Duration = Duration::from_secs(5);

/// A series of consecutive watch errors.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WatchFailure {
    message: String,
    since: Instant,
    last: Instant,
    /// The time of the first of the latest consecutive HTTP 403 errors. `None` if the latest error was not a 403.
    forbidden_since: Option<Instant>,
}

impl WatchFailure {
    /// Adds one error to the series `before` and returns the result. Starts a new series if `before` has ended.
    pub(super) fn after(before: Option<&Self>, message: String, is_forbidden: bool, now: Instant) -> Self {
        let before = before.filter(|before| !before.is_over(now));
        Self {
            message,
            since: before.map_or(now, |before| before.since),
            last: now,
            forbidden_since: is_forbidden.then(|| before.and_then(|before| before.forbidden_since).unwrap_or(now)),
        }
    }

    /// Returns whether the watch has been denied for so long that an RBAC permission must be missing.
    pub(super) fn lacks_permission(&self) -> bool {
        self.forbidden_since
            .is_some_and(|since| self.last - since >= FORBIDDEN_GRACE)
    }

    /// Returns whether the last error is so old that the watch must have recovered.
    pub(super) fn is_over(&self, now: Instant) -> bool {
        now.duration_since(self.last) > RECOVERED_AFTER
    }

    /// Returns whether the watch has been failing for so long that the cached data is stale.
    pub(crate) fn is_stale(&self) -> bool {
        self.last.duration_since(self.since) >= STALE_AFTER
    }
}

/// Formats the failure as a lowercase clause, which the caller appends to its own message.
impl fmt::Display for WatchFailure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lasts = SignedDuration::try_from(self.last.duration_since(self.since)).unwrap_or_default();
        let (message, lasts) = (&self.message, explain::span(lasts));
        write!(formatter, "the watch has been failing for {lasts}: {message}")
    }
}
