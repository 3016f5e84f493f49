//! The operation in progress.

use autoscaler_api::OperationStatus;
use autoscaler_api::status::Summary;
use autoscaler_core::Replicas;
use autoscaler_core::explain::{membership as explain, whole_seconds};
use autoscaler_core::membership::{Join, Leave, Member, Operation, Work};
use autoscaler_core::observation::Leaver;
use jiff::Timestamp;

use super::evaluation::UNKNOWN_CAUSE;
use crate::autoscaler::scale_attempt::ScaleAttempt;

/// The operation in memory, which is at least as new as the one in the status.
#[derive(Debug)]
pub(crate) enum CurrentOperation {
    /// No operation is in progress.
    Nothing,
    /// An operation is in progress.
    Operation(Box<Operation>),
    /// A stored operation that this version cannot parse. The operator leaves it unchanged and does not continue it
    /// (M9).
    Unreadable {
        /// The operation as it is stored.
        status: Box<OperationStatus>,
        /// The parse error.
        why: String,
    },
}

impl CurrentOperation {
    pub(super) fn from_status(stored: Option<&OperationStatus>) -> Self {
        let Some(stored) = stored else {
            return Self::Nothing;
        };
        match Operation::decode(&stored.record) {
            Ok(operation) => Self::Operation(Box::new(operation)),
            Err(error) => Self::Unreadable {
                status: Box::new(stored.clone()),
                why: error.to_string(),
            },
        }
    }

    /// Marks a restored operation as belonging to an earlier leader term than `epoch`. The stored term may be higher,
    /// because a recreated Lease counts terms from one again. Lowering it is safe, because a former leader can no
    /// longer write.
    pub(crate) fn begin_term(&mut self, epoch: u64) {
        if let Self::Operation(operation) = self {
            operation.epoch = operation.epoch.min(epoch.saturating_sub(1));
        }
    }

    /// Replaces the operation with its next state. The caller is responsible for storing it.
    pub(crate) fn set(&mut self, operation: Operation) {
        *self = Self::Operation(Box::new(operation));
    }

    /// Returns the operation in progress, if it is readable.
    pub(crate) fn get(&self) -> Option<&Operation> {
        match self {
            Self::Operation(operation) => Some(operation),
            Self::Nothing | Self::Unreadable { .. } => None,
        }
    }

    /// Returns whether an operation is in progress, readable or not. Only that operation may write the replicas.
    pub(crate) fn is_busy(&self) -> bool {
        !matches!(self, Self::Nothing)
    }

    /// Returns the member that is leaving, once its leave has passed the gates.
    pub(crate) fn leaving(&self) -> Option<&Member> {
        let has_begun = |operation: &&Operation| matches!(operation.work, Work::Leave(at) if at != Leave::Gating);
        self.get().filter(has_begun).map(|operation| &operation.member)
    }

    /// Returns the leaving pod and the replica count that remains. `target` is the name of the `StatefulSet`.
    pub(crate) fn leaver(&self, target: &str) -> Option<Leaver> {
        let (member, operation) = (self.leaving()?, self.get()?);
        Some(Leaver {
            pod: format!("{target}-{}", member.ordinal),
            remaining: if self.is_aborting() {
                operation.from
            } else {
                operation.to
            },
        })
    }

    /// Returns the replicas that remain after a leave that has passed its gates.
    pub(crate) fn replicas_after_leave(&self) -> Option<Replicas> {
        self.leaving()?;
        Some(self.get()?.to)
    }

    pub(crate) fn is_aborting(&self) -> bool {
        let work = self.get().map(|operation| operation.work);
        matches!(work, Some(Work::Leave(Leave::Aborting { .. })))
    }

    /// Returns the scale write that the previous leader may have sent for the operation, if its result was never
    /// recorded. If the target shows that change, the operator made it, not another writer (R14). `stored` is that
    /// leader's summary.
    pub(crate) fn unconfirmed_write(&self, stored: &Summary, now: Timestamp) -> Option<ScaleAttempt> {
        let operation = self.get()?;
        let (from, to) = match operation.work {
            Work::Leave(Leave::Patched) | Work::Join(Join::Patched) => (operation.from, operation.to),
            Work::Join(Join::Withdrawing) => (operation.to, operation.from),
            Work::Leave(_) | Work::Join(_) | Work::Forget => return None,
        };
        let mut why = explain::operation(operation);
        if let Some(reason) = stored.reason_of_change(from, to) {
            why = format!("{reason}; {why}");
        }
        Some(ScaleAttempt {
            target_uid: operation.target.clone(),
            taken_from: None,
            from,
            to,
            at: now,
            line: format!("{}: {from} -> {to}: {why}", whole_seconds(now)),
            why,
            cause: UNKNOWN_CAUSE.to_owned(),
        })
    }
}
