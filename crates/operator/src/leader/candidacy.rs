//! Decides the next step of a standby replica from its observations of the Lease. Reads no clock and sends no requests.
//!
//! A standby acquires the Lease immediately only if no replica can still be writing: the Lease was released, or was
//! never held. Otherwise the Lease must stay unchanged for a whole lease duration. The takeover carries the observed
//! `resourceVersion`, so a concurrent renewal makes it fail.
//!
//! The holder's timestamps are never used to decide that the Lease has expired, because the holder's clock might be
//! wrong. A standby also waits if the Lease contains its own name, because a user might have written that name.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;

use super::record::{self, Holder};
use crate::clock::BootTime;

/// How the previous leadership term ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Handover {
    /// The previous leader finished its writes and released the Lease.
    Released {
        /// The time of the release, by the previous leader's clock.
        at: Timestamp,
    },
    /// The Lease has never been held.
    First,
    /// The previous leader stopped renewing, or the Lease was deleted or cleared. Evaluations were missed.
    TakenOver,
}

/// The next step of a standby replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Wait until this time, or until the Lease changes.
    Wait(BootTime),
    /// Create the Lease without a holder. A takeover must first see that the `resourceVersion` stays unchanged, and
    /// only an existing Lease has one.
    Create,
    /// Acquire the Lease, with the observed `resourceVersion` as a precondition.
    Take(Handover),
}

/// The last observed state of the Lease, and what earlier observations imply for a takeover.
#[derive(Debug, Clone)]
pub(super) struct LeaseObservation {
    lease: Option<Lease>,
    /// The local time since which the Lease has been unchanged.
    since: BootTime,
    /// How long the Lease must stay unchanged before a takeover.
    takeover_delay: Duration,
    /// Whether a replica may still act as leader, even if the Lease now looks as if it had never been held.
    may_have_leader: bool,
    /// The highest leadership term number (epoch) observed. It is remembered so that no number is reused after the
    /// Lease is deleted.
    epoch: i32,
}

impl LeaseObservation {
    /// Creates the state from the first observation of the Lease.
    pub(super) fn first(lease: Option<Lease>, own_duration: Duration, now: BootTime) -> Self {
        let initial = Self {
            lease: None,
            since: now,
            takeover_delay: own_duration,
            may_have_leader: false,
            epoch: 0,
        };
        initial.next(lease, own_duration, now)
    }

    /// Adds a later observation. Observing the same version of the Lease again changes nothing.
    pub(super) fn then(self, lease: Option<Lease>, own_duration: Duration, now: BootTime) -> Self {
        if self.lease.as_ref().map(record::version) == lease.as_ref().map(record::version) {
            return self;
        }
        self.next(lease, own_duration, now)
    }

    fn next(self, lease: Option<Lease>, own_duration: Duration, now: BootTime) -> Self {
        let (before, after) = (self.holder(), lease.as_ref().map(record::holder));
        let declared = lease.as_ref().and_then(record::duration).unwrap_or(own_duration);
        let is_new_holder = matches!(&after, Some(named @ Holder::Named(_)) if before.as_ref() != Some(named));
        // Keep the longest lease duration seen for this holder. If a user shortens the duration, the holder does not
        // notice and keeps relying on the longer one.
        let remembered = if is_new_holder {
            own_duration
        } else {
            self.takeover_delay
        };
        Self {
            since: now,
            takeover_delay: declared.max(own_duration).max(remembered),
            may_have_leader: match after {
                Some(Holder::Released { .. }) => false,
                None | Some(Holder::Unknown | Holder::Named(_)) => true,
                Some(Holder::Never) => self.may_have_leader,
            },
            epoch: self.epoch.max(lease.as_ref().map_or(0, record::epoch)),
            lease,
        }
    }

    /// Returns the last observed Lease, or `None` if it does not exist.
    pub(super) fn lease(&self) -> Option<&Lease> {
        self.lease.as_ref()
    }

    /// Returns the highest leadership term number (epoch) observed.
    pub(super) fn epoch(&self) -> i32 {
        self.epoch
    }

    /// Returns the step to take at time `now`.
    pub(super) fn step(&self, now: BootTime) -> Step {
        let takeover_at = self.since.plus(self.takeover_delay);
        match self.holder() {
            None => Step::Create,
            Some(Holder::Released { at }) => Step::Take(Handover::Released { at }),
            Some(Holder::Never) if !self.may_have_leader => Step::Take(Handover::First),
            Some(Holder::Never | Holder::Unknown | Holder::Named(_)) if now < takeover_at => Step::Wait(takeover_at),
            Some(Holder::Never | Holder::Unknown | Holder::Named(_)) => Step::Take(Handover::TakenOver),
        }
    }

    fn holder(&self) -> Option<Holder> {
        self.lease.as_ref().map(record::holder)
    }
}

#[cfg(test)]
mod tests;
