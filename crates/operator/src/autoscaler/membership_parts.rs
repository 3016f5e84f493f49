//! What looking after members borrows of an autoscaler, and what it hands back.

use autoscaler_api::SpecError;
use autoscaler_core::Change;
use jiff::Timestamp;

use super::membership::MembershipState;
use super::memory::Memory;
use super::scale_attempt::ScaleAttempt;
use super::spec::CompiledSpec;
use super::status::{StatusWrite, StoredStatus};
use crate::api_server::snapshot::Snapshot;
use crate::clock::{Clock, Correction};

pub(crate) struct MembershipParts<'a> {
    pub snapshot: &'a Snapshot,
    pub spec: &'a Result<CompiledSpec, SpecError>,
    pub memory: &'a Memory,
    pub membership: &'a mut MembershipState,
    pub status: &'a mut StoredStatus,
    pub outcome: CheckOutcome,
    /// The time that the look decides at.
    pub began: Timestamp,
    pub(super) correction: Correction,
}

/// What the evaluations have to remember of a look.
#[derive(Default)]
#[must_use]
pub(crate) struct CheckOutcome {
    /// It has changed the size.
    pub change: Option<Change>,
    /// It may have.
    pub unconfirmed: Option<ScaleAttempt>,
    pub(super) is_overwritten: bool,
}

impl MembershipParts<'_> {
    pub(crate) fn now(&self, clock: &Clock) -> Timestamp {
        self.correction.apply(clock.now()).max(self.began)
    }

    /// What a write of the status means for the operation. Returns whether it was accepted.
    pub(crate) fn note_write(&mut self, written: StatusWrite) -> bool {
        if written == StatusWrite::Overwritten {
            self.outcome.is_overwritten = true;
            self.membership.compare(&self.status.accepted);
        }
        written == StatusWrite::Accepted
    }
}
