//! Tracks the status that the API server holds for an autoscaler, pending status writes, and their backoff.

use std::time::Duration;

use autoscaler_api::Status;
use autoscaler_core::Backoff;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::decompress_to_vec;

use super::outdated_crd::OutdatedCrd;
use crate::clock::BootTime;

/// The maximum backoff between status writes that the API server keeps rejecting.
const MAX_BACKOFF: Duration = Duration::from_mins(5);

/// The maximum number of status writes with an unknown outcome that are tracked.
const MAX_UNCONFIRMED: usize = 8;

/// The maximum number of logged causes of failed writes that are remembered.
const MAX_LOGGED: usize = 8;

/// The last accepted status of an autoscaler, and the state of pending writes.
#[derive(Debug)]
pub(crate) struct StoredStatus {
    /// The status that the API server last accepted.
    accepted: PackedStatus,
    /// The object's resourceVersion, for the next write.
    pub resource_version: String,
    /// A new generation that has caused a scale write, and the time at which `observedGeneration` will report it.
    pub delayed_generation: Option<(i64, BootTime)>,
    /// The start of the grace period in which a bad reading is neither reported nor stored in the history (R29).
    pub withheld_since: Option<Timestamp>,
    /// Whether the API server reported the autoscaler as not found. The worker does nothing until the watch catches up.
    pub is_gone: bool,
    /// A status that was rejected because the installed CRD lacks a field that scaling needs.
    pub outdated_crd: Option<Box<OutdatedCrd>>,
    /// The conditions last reported in the log and in events, if they differ from the accepted ones.
    reported: Option<ConditionStates>,
    /// A newer status that the API server has not accepted yet. It must be kept, because nothing else records the
    /// replica changes that it lists.
    unaccepted: Option<PackedStatus>,
    /// The history and operation of each status write whose outcome is unknown, since the last accepted write.
    unconfirmed: Vec<StoredState>,
    /// The causes of failed writes that were logged since the API server last accepted a whole status.
    logged: Vec<String>,
    is_write_pending: bool,
    refusals: u32,
    not_before: BootTime,
}

/// A status as compressed JSON. This takes less memory than the struct and its dozens of small strings, and it grows
/// little as decisions are added, because they repeat most of their text.
#[derive(Debug)]
struct PackedStatus(Box<[u8]>);

impl PackedStatus {
    fn new(status: &Status) -> Self {
        let json = serde_json::to_vec(status).expect("a status can be serialized");
        // Copy the bytes, because shrinking their buffer would fragment the heap.
        Self(compress_to_vec(&json, 6).as_slice().into())
    }

    fn unpack(&self) -> Status {
        let json = decompress_to_vec(&self.0).expect("a compressed status can be decompressed");
        serde_json::from_slice(&json).expect("a serialized status can be parsed")
    }
}

/// The type, status and reason of each condition. They are lines of one string to save memory, because thousands of
/// statuses can be waiting at once.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ConditionStates(Box<str>);

impl ConditionStates {
    pub(crate) fn new(conditions: &[Condition]) -> Self {
        let lines: Vec<String> = conditions.iter().map(Self::line).collect();
        Self(lines.join("\n").into())
    }

    /// Returns whether a condition has the same type, status and reason as this one.
    pub(crate) fn contains(&self, condition: &Condition) -> bool {
        let wanted = Self::line(condition);
        self.0.lines().any(|line| line == wanted)
    }

    fn line(condition: &Condition) -> String {
        [&*condition.type_, &condition.status, &condition.reason].join(" ")
    }
}

/// The fields of a status that hold the operator's state: the history, and the operation's record.
#[derive(Debug, Clone, PartialEq, Eq)]
struct StoredState {
    history: Option<String>,
    record: Option<String>,
}

impl StoredState {
    fn from_status(status: &Status) -> Self {
        Self {
            history: status.history.clone(),
            record: status.operation.as_ref().map(|operation| operation.record.clone()),
        }
    }
}

/// The outcome of a status write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(crate) enum StatusWrite {
    Accepted,
    NotAccepted,
    /// Not accepted, because another writer has changed the status. The history in memory may be incomplete (R16).
    Overwritten,
}

/// The reason why a status write failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteFailure {
    /// A transient failure: the resourceVersion was stale, or this replica could not be sure that it is still the
    /// leader.
    Missed,
    /// The outcome of the write is unknown.
    OutcomeUnknown,
    /// A rejection that a retry would repeat: an RBAC permission is missing, or an admission policy denies the write.
    Refused,
}

impl StoredStatus {
    /// Starts from a status that the API server holds.
    pub(crate) fn new(status: &Status, resource_version: String, is_write_pending: bool) -> Self {
        Self {
            delayed_generation: None,
            withheld_since: None,
            reported: None,
            accepted: PackedStatus::new(status),
            is_gone: false,
            outdated_crd: None,
            unaccepted: None,
            resource_version,
            unconfirmed: Vec::new(),
            logged: Vec::new(),
            is_write_pending,
            refusals: 0,
            not_before: BootTime::default(),
        }
    }

    /// Returns the status that the API server last accepted.
    pub(crate) fn accepted(&self) -> Status {
        self.accepted.unpack()
    }

    /// Returns the status that the API server has not accepted yet, if there is one.
    pub(crate) fn unaccepted(&self) -> Option<Status> {
        self.unaccepted.as_ref().map(PackedStatus::unpack)
    }

    /// Returns the newest status, accepted or not. The next status is built from it.
    pub(crate) fn newest(&self) -> Status {
        self.unaccepted().unwrap_or_else(|| self.accepted())
    }

    /// Records that these conditions were reported in the log and in events, and returns those reported before.
    /// `accepted` has the conditions of the accepted status.
    pub(crate) fn report(&mut self, accepted: &[Condition], conditions: &[Condition]) -> ConditionStates {
        let (accepted, reported) = (ConditionStates::new(accepted), ConditionStates::new(conditions));
        let before = self.reported.take();
        self.reported = (reported != accepted).then_some(reported);
        before.unwrap_or(accepted)
    }

    /// Records the cause of a failed write, and returns whether it has yet to be logged.
    pub(crate) fn record_error_if_new(&mut self, cause: &str) -> bool {
        if self.logged.iter().any(|logged| logged == cause) {
            return false;
        }
        self.logged.insert(0, cause.to_owned());
        self.logged.truncate(MAX_LOGGED);
        true
    }

    /// Forgets the causes of failed writes, so that one that returns is logged again.
    pub(crate) fn clear_logged_errors(&mut self) {
        self.logged = Vec::new();
    }

    /// Returns whether no write is pending.
    pub(crate) fn is_flushed(&self) -> bool {
        !self.is_write_pending
    }

    /// Returns whether a write is pending and its backoff has ended.
    pub(crate) fn is_due(&self, now: BootTime) -> bool {
        self.is_write_pending && now >= self.not_before
    }

    /// Marks the autoscaler as deleted, and drops the pending write.
    pub(crate) fn mark_gone(&mut self) {
        (self.is_gone, self.is_write_pending, self.unaccepted) = (true, false, None);
    }

    /// Returns whether the history and the operation in `found` match a status that this leader wrote, or may have
    /// written. For a status without a history, only the operation is compared.
    pub(crate) fn is_ours(&self, found: Option<&Status>) -> bool {
        let found = found.map(StoredState::from_status);
        let stored = StoredState::from_status(&self.accepted());
        match &found {
            None => stored.record.is_none(),
            Some(StoredState { history: None, record }) => *record == stored.record,
            Some(found) => stored == *found || self.unconfirmed.contains(found),
        }
    }

    /// Returns whether a write may be attempted: the CRD is up to date, and no backoff is running.
    pub(crate) fn may_store(&self, now: BootTime) -> bool {
        self.outdated_crd.is_none() && now >= self.not_before
    }

    /// Records that the API server holds a status from another writer.
    pub(crate) fn overwritten_by(&mut self, found: Option<&Status>) -> StatusWrite {
        let before = self.accepted();
        self.accepted = PackedStatus::new(&found.cloned().unwrap_or_default());
        self.reported.get_or_insert(ConditionStates::new(&before.conditions));
        StatusWrite::Overwritten
    }

    /// Records that the API server accepted `status`.
    pub(crate) fn accept(&mut self, status: &Status, resource_version: String) {
        let reported = self
            .reported
            .take()
            .unwrap_or_else(|| ConditionStates::new(&self.accepted().conditions));
        self.reported = (reported != ConditionStates::new(&status.conditions)).then_some(reported);
        self.accepted = PackedStatus::new(status);
        self.resource_version = resource_version;
        self.is_gone = false;
        self.unaccepted = None;
        self.unconfirmed = Vec::new();
        self.is_write_pending = false;
        self.refusals = 0;
        self.not_before = BootTime::default();
    }

    /// Keeps `status` as the pending write. The next status is built from it.
    pub(crate) fn keep(&mut self, status: &Status) {
        self.is_write_pending = true;
        self.unaccepted = Some(PackedStatus::new(status));
    }

    /// Marks a status write as pending.
    pub(crate) fn mark_pending(&mut self) {
        self.is_write_pending = true;
    }

    /// Records a failed status write. A rejected write is retried with exponential backoff: each delay is about as long
    /// as the rejections have lasted so far. Any other failed write is retried at the next evaluation.
    pub(crate) fn record_failure(&mut self, setback: WriteFailure, status: &Status, interval: Duration, now: BootTime) {
        self.keep(status);
        match setback {
            WriteFailure::Missed => {}
            WriteFailure::OutcomeUnknown => {
                self.unconfirmed.push(StoredState::from_status(status));
                if self.unconfirmed.len() > MAX_UNCONFIRMED {
                    self.unconfirmed.remove(0);
                }
            }
            WriteFailure::Refused => {
                self.refusals = self.refusals.saturating_add(1);
                let pause = Backoff::new(interval, MAX_BACKOFF).delay(self.refusals);
                // End the backoff half an interval early. Otherwise an evaluation that runs just before its end would
                // postpone the retry by a whole interval.
                self.not_before = now.plus(pause.saturating_sub(interval / 2));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use autoscaler_api::OperationStatus;

    use super::*;

    const INTERVAL: Duration = Duration::from_secs(15);

    fn at(seconds: u64) -> BootTime {
        BootTime::default().plus(Duration::from_secs(seconds))
    }

    fn stored() -> StoredStatus {
        let status = Status {
            history: Some("accepted".to_owned()),
            ..Status::default()
        };
        StoredStatus::new(&status, "1".to_owned(), false)
    }

    #[test]
    fn r21_failed_status_write_stays_pending_until_one_is_accepted() {
        for setback in [WriteFailure::Missed, WriteFailure::OutcomeUnknown] {
            let mut stored = stored();
            assert!(!stored.is_due(at(1)));
            stored.record_failure(setback, &Status::default(), INTERVAL, at(1));
            assert!(stored.is_due(at(1)) && !stored.is_flushed(), "{setback:?}");
            stored.accept(&Status::default(), "2".to_owned());
            assert!(!stored.is_due(at(2)) && stored.is_flushed(), "{setback:?}");
        }
    }

    #[test]
    fn rejected_write_is_retried_with_exponential_backoff() {
        let mut stored = stored();
        let mut attempts = Vec::new();
        for evaluation in 0..100 {
            let now = evaluation * INTERVAL.as_secs();
            stored.mark_pending();
            if stored.is_due(at(now)) {
                attempts.push(now);
                stored.record_failure(WriteFailure::Refused, &Status::default(), INTERVAL, at(now));
            }
        }
        assert_eq!(attempts, [0, 15, 45, 105, 225, 465, 765, 1_065, 1_365]);
        stored.accept(&Status::default(), "2".to_owned());
        stored.mark_pending();
        assert!(stored.is_due(at(1_366)));
    }

    fn with(history: &str, record: Option<&str>) -> Status {
        let operation = record.map(|record| OperationStatus {
            record: record.to_owned(),
            ..OperationStatus::default()
        });
        Status {
            history: Some(history.to_owned()),
            operation,
            ..Status::default()
        }
    }

    /// Nothing but the unaccepted status records its entry in the list of decisions and its last scale time.
    #[test]
    fn r21_next_status_is_built_from_the_one_that_was_not_accepted() {
        for setback in [
            WriteFailure::Missed,
            WriteFailure::OutcomeUnknown,
            WriteFailure::Refused,
        ] {
            let mut stored = stored();
            stored.record_failure(setback, &with("pending", None), INTERVAL, at(1));
            assert_eq!(stored.newest(), with("pending", None), "{setback:?}");
            stored.keep(&with("pending in a pause", None));
            assert_eq!(stored.newest(), with("pending in a pause", None), "{setback:?}");
            stored.accept(&with("accepted later", None), "2".to_owned());
            assert_eq!(stored.newest(), with("accepted later", None), "{setback:?}");
        }
    }

    #[test]
    fn leader_recognizes_the_history_from_its_own_unanswered_status_write() {
        let mut stored = stored();
        for history in ["lost", "lost as well"] {
            stored.record_failure(WriteFailure::OutcomeUnknown, &with(history, None), INTERVAL, at(1));
        }
        assert!(stored.is_ours(None));
        for history in ["accepted", "lost", "lost as well"] {
            assert!(stored.is_ours(Some(&with(history, None))), "{history:?}");
        }
        assert!(!stored.is_ours(Some(&with("foreign", None))));
    }

    #[test]
    fn m15_operation_changed_or_removed_by_another_writer_is_detected() {
        let mut stored = StoredStatus::new(&with("same", Some("gating")), "1".to_owned(), false);
        assert!(stored.is_ours(Some(&with("same", Some("gating")))));
        assert!(!stored.is_ours(Some(&with("same", Some("draining")))));
        assert!(!stored.is_ours(Some(&with("same", None))) && !stored.is_ours(None));
        stored.record_failure(
            WriteFailure::OutcomeUnknown,
            &with("same", Some("draining")),
            INTERVAL,
            at(1),
        );
        assert!(stored.is_ours(Some(&with("same", Some("draining")))));
    }
}
