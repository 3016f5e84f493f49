//! What the API server is known to hold of an autoscaler's status, what is still owed to it, and when to try again. Pure.

use std::time::Duration;

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::Status;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;

use super::outdated_crd::OutdatedCrd;
use crate::clock::BootTime;

/// Longest pause between attempts to write what the API server keeps refusing.
const LONGEST_PAUSE: Duration = Duration::from_mins(5);

/// At most so many statuses without an answer are kept in mind.
const MOST_UNANSWERED: usize = 8;

/// See the module.
#[derive(Debug)]
pub(crate) struct StoredStatus {
    /// The status that the API server last accepted.
    pub accepted: MetricAutoscalerStatus,
    /// The version of the object that it was accepted at.
    pub resource_version: String,
    /// Since when a bad reading is not told, and what the memory has of it not stored (R29).
    pub withheld_since: Option<Timestamp>,
    /// The API server does not know the autoscaler any more: nothing is done until the watch says what became of it.
    pub is_gone: bool,
    /// A status that the definition installed has no room for.
    pub outdated_crd: Option<Box<OutdatedCrd>>,
    /// The conditions as log and events last had them, if they are not those accepted.
    reported: Option<Vec<Condition>>,
    /// A later one that has not been accepted: what it says of changes is said nowhere else.
    unaccepted: Option<Box<MetricAutoscalerStatus>>,
    /// What is remembered by in statuses whose fate nobody told us, since the last one that was accepted.
    unanswered: Vec<Remembered>,
    owed: bool,
    refusals: u32,
    not_before: BootTime,
}

/// What a status remembers by: the history of decisions, and the operation on a member.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Remembered {
    history: Option<String>,
    record: Option<String>,
}

impl Remembered {
    fn of(status: &MetricAutoscalerStatus) -> Self {
        Self {
            history: status.history.clone(),
            record: status.operation.as_ref().map(|operation| operation.record.clone()),
        }
    }
}

/// What came of a write of the status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(crate) enum StatusWrite {
    Accepted,
    NotAccepted,
    /// Nor was this one, for somebody else has written the status: what we remember may not be all (R16).
    Overwritten,
}

/// Why a status was not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Setback {
    /// It was not stored, and the next one may well be: the version was old, or the lease in doubt.
    Missed,
    /// Nobody knows whether it was stored.
    Unanswered,
    /// The API server does not want it: the right is missing, or a policy denies it. It would say so again.
    Refused,
}

impl StoredStatus {
    /// What a watch delivered. Something is owed if more is known of it than it says.
    pub(crate) fn found(status: MetricAutoscalerStatus, resource_version: String, owed: bool) -> Self {
        Self {
            withheld_since: None,
            reported: None,
            accepted: status,
            is_gone: false,
            outdated_crd: None,
            unaccepted: None,
            resource_version,
            unanswered: Vec::new(),
            owed,
            refusals: 0,
            not_before: BootTime::default(),
        }
    }

    /// The last status that was told, accepted or not: the next one goes on from it.
    pub(crate) fn newest(&self) -> &MetricAutoscalerStatus {
        self.unaccepted.as_deref().unwrap_or(&self.accepted)
    }

    /// The conditions as log and events last had them.
    pub(crate) fn reported(&self) -> &[Condition] {
        self.reported.as_deref().unwrap_or(&self.accepted.conditions)
    }

    /// Log and events have these now.
    pub(crate) fn report(&mut self, conditions: &[Condition]) {
        self.reported = (!are_alike(conditions, &self.accepted.conditions)).then(|| conditions.to_vec());
    }

    /// Everything that was to be written has been accepted.
    pub(crate) fn is_flushed(&self) -> bool {
        !self.owed
    }

    /// Whether to write now: something is owed, and no pause lasts.
    pub(crate) fn is_due(&self, now: BootTime) -> bool {
        self.owed && now >= self.not_before
    }

    /// The autoscaler is gone, and nothing is owed to what does not exist.
    pub(crate) fn give_up(&mut self) {
        (self.is_gone, self.owed, self.unaccepted) = (true, false, None);
    }

    /// Whether what is found on the API server remembers by what we wrote, or may have written. One without any history was
    /// never written.
    pub(crate) fn is_ours(&self, found: Option<&MetricAutoscalerStatus>) -> bool {
        let found = found.map(Remembered::of);
        let stored = Some(Remembered::of(&self.accepted));
        match &found {
            None => self.accepted.operation.is_none(),
            Some(Remembered { history: None, record }) => *record == stored.and_then(|stored| stored.record),
            Some(found) => stored.as_ref() == Some(found) || self.unanswered.contains(found),
        }
    }

    /// Whether an attempt may be made at all: what was refused is not sent again before its pause is over.
    pub(crate) fn may_store(&self, now: BootTime) -> bool {
        self.outdated_crd.is_none() && now >= self.not_before
    }

    /// The API server holds one that is not ours.
    pub(crate) fn overwritten_by(&mut self, found: Option<&MetricAutoscalerStatus>) -> StatusWrite {
        let before = std::mem::replace(&mut self.accepted, found.cloned().unwrap_or_default());
        self.reported.get_or_insert(before.conditions);
        StatusWrite::Overwritten
    }

    /// The API server holds it.
    pub(crate) fn accept(&mut self, status: MetricAutoscalerStatus, resource_version: String) {
        let reported = self.reported.take();
        let reported = reported.unwrap_or_else(|| std::mem::take(&mut self.accepted.conditions));
        *self = Self {
            reported: (!are_alike(&reported, &status.conditions)).then_some(reported),
            withheld_since: self.withheld_since,
            outdated_crd: self.outdated_crd.take(),
            ..Self::found(status, resource_version, false)
        };
    }

    /// This status is to be written, and has not been accepted: the next one goes on from it.
    pub(crate) fn keep(&mut self, status: MetricAutoscalerStatus) {
        self.owed = true;
        self.unaccepted = Some(Box::new(status));
    }

    /// There is more to be written than what was accepted.
    pub(crate) fn owe(&mut self) {
        self.owed = true;
    }

    /// This status was not accepted. What is refused is tried again after pauses that double, but never
    /// exceed the time that the trouble has lasted by much; everything else at the next evaluation.
    pub(crate) fn set_back(
        &mut self,
        setback: Setback,
        status: &MetricAutoscalerStatus,
        interval: Duration,
        now: BootTime,
    ) {
        self.keep(status.clone());
        match setback {
            Setback::Missed => {}
            Setback::Unanswered => {
                self.unanswered.push(Remembered::of(status));
                if self.unanswered.len() > MOST_UNANSWERED {
                    self.unanswered.remove(0);
                }
            }
            Setback::Refused => {
                let pause = interval.saturating_mul(1 << self.refusals.min(16)).min(LONGEST_PAUSE);
                // A little less, so that the evaluation that falls on the end of the pause does not miss it.
                self.not_before = now.plus(pause.saturating_sub(interval / 2));
                self.refusals = self.refusals.saturating_add(1);
            }
        }
    }
}

/// Whether they differ in their messages and times at most.
fn are_alike(these: &[Condition], others: &[Condition]) -> bool {
    fn gist(of: &Condition) -> [&str; 3] {
        [&of.type_, &of.status, &of.reason]
    }
    these.iter().map(gist).eq(others.iter().map(gist))
}

/// Status, reason and message of one condition.
pub(crate) type Finding = (Status, &'static str, String);

#[cfg(test)]
mod tests {
    use autoscaler_api::OperationStatus;

    use super::*;

    const INTERVAL: Duration = Duration::from_secs(15);

    fn at(seconds: u64) -> BootTime {
        BootTime::default().plus(Duration::from_secs(seconds))
    }

    fn stored() -> StoredStatus {
        let status = MetricAutoscalerStatus {
            history: Some("accepted".to_owned()),
            ..MetricAutoscalerStatus::default()
        };
        StoredStatus::found(status, "1".to_owned(), false)
    }

    #[test]
    fn r21_what_was_not_accepted_is_owed_even_when_there_is_no_news() {
        for setback in [Setback::Missed, Setback::Unanswered] {
            let mut stored = stored();
            assert!(!stored.is_due(at(1)));
            stored.set_back(setback, &MetricAutoscalerStatus::default(), INTERVAL, at(1));
            assert!(stored.is_due(at(1)) && !stored.is_flushed(), "{setback:?}");
            stored.accept(MetricAutoscalerStatus::default(), "2".to_owned());
            assert!(!stored.is_due(at(2)) && stored.is_flushed(), "{setback:?}");
        }
    }

    #[test]
    fn what_is_refused_is_tried_again_ever_more_seldom() {
        let mut stored = stored();
        let mut attempts = Vec::new();
        for evaluation in 0..100 {
            let now = evaluation * INTERVAL.as_secs();
            stored.owe();
            if stored.is_due(at(now)) {
                attempts.push(now);
                stored.set_back(Setback::Refused, &MetricAutoscalerStatus::default(), INTERVAL, at(now));
            }
        }
        assert_eq!(attempts, [0, 15, 45, 105, 225, 465, 765, 1_065, 1_365]);
        stored.accept(MetricAutoscalerStatus::default(), "2".to_owned());
        stored.owe();
        assert!(stored.is_due(at(1_366)));
    }

    fn with(history: &str, record: Option<&str>) -> MetricAutoscalerStatus {
        let operation = record.map(|record| OperationStatus {
            record: record.to_owned(),
            ..OperationStatus::default()
        });
        MetricAutoscalerStatus {
            history: Some(history.to_owned()),
            operation,
            ..MetricAutoscalerStatus::default()
        }
    }

    /// Its line of decisions and the time of the last change stand in no other.
    #[test]
    fn r21_the_next_status_goes_on_from_one_that_was_not_accepted() {
        for setback in [Setback::Missed, Setback::Unanswered, Setback::Refused] {
            let mut stored = stored();
            stored.set_back(setback, &with("told", None), INTERVAL, at(1));
            assert_eq!(stored.newest(), &with("told", None), "{setback:?}");
            stored.keep(with("told in a pause", None));
            assert_eq!(stored.newest(), &with("told in a pause", None), "{setback:?}");
            stored.accept(with("accepted later", None), "2".to_owned());
            assert_eq!(stored.newest(), &with("accepted later", None), "{setback:?}");
        }
    }

    #[test]
    fn a_history_whose_answer_was_lost_is_known_again() {
        let mut stored = stored();
        for history in ["lost", "lost as well"] {
            stored.set_back(Setback::Unanswered, &with(history, None), INTERVAL, at(1));
        }
        assert!(stored.is_ours(None));
        for history in ["accepted", "lost", "lost as well"] {
            assert!(stored.is_ours(Some(&with(history, None))), "{history:?}");
        }
        assert!(!stored.is_ours(Some(&with("foreign", None))));
    }

    #[test]
    fn m15_an_operation_that_somebody_else_has_stored_or_taken_away_is_noticed() {
        let mut stored = StoredStatus::found(with("same", Some("gating")), "1".to_owned(), false);
        assert!(stored.is_ours(Some(&with("same", Some("gating")))));
        assert!(!stored.is_ours(Some(&with("same", Some("draining")))));
        assert!(!stored.is_ours(Some(&with("same", None))) && !stored.is_ours(None));
        stored.set_back(Setback::Unanswered, &with("same", Some("draining")), INTERVAL, at(1));
        assert!(stored.is_ours(Some(&with("same", Some("draining")))));
    }
}
