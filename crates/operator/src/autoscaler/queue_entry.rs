//! An autoscaler's entry in the queue to the API server (R28).

use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::clock::BootTime;

/// The note in the summary while evaluations wait to start for longer than their interval. Their queries do not time out,
/// so nothing else in the status shows that the source is saturated (R31).
pub(crate) const HELD_UP: &str = "evaluations have to wait for others for more than an interval, because the source is \
    saturated or the operator is short of CPU; add capacity, or raise intervalSeconds";

/// The waiting times and the deadline of an autoscaler in the queue to the API server.
#[derive(Debug, Default)]
pub(crate) struct QueueEntry {
    /// The time when the autoscaler began to wait for its turn to send a request, if it is still waiting.
    pub since: Option<Instant>,
    /// The value of `since` from the previous evaluation. A new decision keeps the place in the queue of the decision
    /// that it replaces.
    pub inherited: Option<Instant>,
    /// The deadline for waiting, which is when the next evaluation is due.
    pub until: Option<BootTime>,
    /// The total time that the current evaluation has waited.
    pub waited: Duration,
    /// The part of `waited` that was spent waiting for permission to start the evaluation (R31).
    pub throttled: Duration,
    /// The same for the evaluation before.
    throttled_before: Duration,
    /// The token that cancels this autoscaler's waits in the API request queue.
    pub stop: CancellationToken,
}

impl QueueEntry {
    /// Resets the entry for a new evaluation that may wait until `until`.
    pub(crate) fn renew(&mut self, until: BootTime) {
        (self.inherited, self.throttled_before) = (self.since.take(), self.throttled);
        (self.until, self.waited, self.throttled) = (Some(until), Duration::ZERO, Duration::ZERO);
    }

    /// Extends the deadline to at least `earliest`. Otherwise a slow evaluation would have no time left to wait, and
    /// would never reach the API server while the queue is busy.
    pub(crate) fn allow_until(&mut self, earliest: BootTime) {
        self.until = self.until.map(|until| until.max(earliest));
    }

    /// Adds to the waiting time, in whole milliseconds like the history's timestamps.
    pub(crate) fn add_wait(&mut self, wait: Duration) {
        self.waited += Duration::from_millis(wait.as_millis().try_into().unwrap_or(0));
    }

    /// Returns whether two evaluations in a row have waited longer than `interval` to start. A single wait is normal
    /// after a leader starts.
    pub(crate) fn is_held_up(&self, interval: Duration) -> bool {
        self.throttled.min(self.throttled_before) > interval
    }

    /// Returns the time when the autoscaler began to wait, if it is waiting.
    pub(crate) fn age(&self) -> Option<Instant> {
        self.since.or(self.inherited)
    }
}
