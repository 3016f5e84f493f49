//! The parts of an autoscaler's state that a membership check borrows, and the outcome that the check returns.

use autoscaler_api::SpecError;
use autoscaler_core::Change;
use autoscaler_evaluation::spec::CompiledSpec;
use jiff::Timestamp;

use super::MembershipState;
use super::rebalance::RebalanceState;
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::memory::Memory;
use crate::autoscaler::scale_attempt::ScaleAttempt;
use crate::autoscaler::status::{StatusWrite, StoredStatus};
use crate::clock::{Clock, Correction};

pub(crate) struct MembershipParts<'a> {
    pub snapshot: &'a Snapshot,
    pub spec: &'a Result<CompiledSpec, SpecError>,
    pub memory: &'a Memory,
    pub membership: &'a mut MembershipState,
    pub rebalance: &'a mut RebalanceState,
    pub status: &'a mut StoredStatus,
    pub outcome: CheckOutcome,
    /// The time at which the check began. The state machine uses it as the current time.
    pub began: Timestamp,
    pub correction: Correction,
}

/// The results of a membership check that affect the autoscaler's history.
#[derive(Default)]
#[must_use]
pub(crate) struct CheckOutcome {
    /// A change of the replica count that the API server confirmed.
    pub change: Option<Change>,
    /// A scale write whose outcome is unknown.
    pub unconfirmed: Option<ScaleAttempt>,
    pub is_overwritten: bool,
}

impl MembershipParts<'_> {
    pub(crate) fn now(&self, clock: &Clock) -> Timestamp {
        self.correction.apply(clock.now()).max(self.began)
    }

    /// Applies the outcome of a status write to the membership state. Returns whether the write was accepted.
    pub(crate) fn note_write(&mut self, written: StatusWrite) -> bool {
        if written == StatusWrite::Overwritten {
            self.outcome.is_overwritten = true;
            self.membership.merge_foreign_status(&self.status.accepted());
        }
        written == StatusWrite::Accepted
    }
}
