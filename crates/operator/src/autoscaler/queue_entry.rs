//! The one entry of an autoscaler in the queue to the API server (R28). Pure.

use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::clock::BootTime;

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct QueueEntry {
    /// Since when it has wanted a place and not got one.
    pub since: Option<Instant>,
    /// The same of the evaluation before: a newer decision takes the age of the one that it replaces.
    pub inherited: Option<Instant>,
    /// When the present turn stops waiting, for the next evaluation is due.
    pub until: Option<BootTime>,
    /// How long the present turn has waited.
    pub waited: Duration,
    /// How much of that it has waited to begin (R31).
    pub throttled: Duration,
    /// Ends all waiting.
    pub stop: CancellationToken,
}

impl QueueEntry {
    /// For an evaluation that may wait until then.
    pub(crate) fn renew(&mut self, until: BootTime) {
        self.inherited = self.since.take();
        (self.until, self.waited, self.throttled) = (Some(until), Duration::ZERO, Duration::ZERO);
    }

    /// An evaluation that took long may still wait a little, or it would never get a place while others wait.
    pub(crate) fn allow_until(&mut self, earliest: BootTime) {
        self.until = self.until.map(|until| until.max(earliest));
    }

    /// The present turn has waited so much longer. The memory has times in milliseconds.
    pub(crate) fn add_wait(&mut self, wait: Duration) {
        self.waited += Duration::from_millis(wait.as_millis().try_into().unwrap_or(0));
    }

    /// Since when it waits, if it does.
    pub(crate) fn age(&self) -> Option<Instant> {
        self.since.or(self.inherited)
    }
}
