//! Exponential back-off after an aborted leave (M6). A drain makes clients reconnect, which can raise the metric and
//! abort the next leave too.

use std::time::Duration;

use jiff::Timestamp;

use super::operation::{AbortCause, Ended, Operation, Work};
use crate::{Backoff, Seconds};

const BACKOFF: Backoff = Backoff::new(Duration::from_mins(5), Duration::from_hours(24));

/// The consecutive aborts since the last completed leave, or since the user last edited the autoscaler.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Aborts {
    /// The number of consecutive aborts.
    pub count: u32,
    /// The time when the last abort ended.
    pub last: Option<Timestamp>,
}

impl Aborts {
    /// Returns the abort count after an operation has ended. A completed leave resets the count, and an aborted leave
    /// raises it.
    #[must_use]
    pub fn after(self, operation: &Operation, ended: Ended, now: Timestamp) -> Self {
        match ended {
            Ended::Done if matches!(operation.work, Work::Leave(_)) => Self::default(),
            Ended::Aborted(cause) if triggers_back_off(operation, cause) => self.and_another(now),
            Ended::Done | Ended::Aborted(_) | Ended::Withdrawn | Ended::Overtaken => self,
        }
    }

    /// Returns the state after one more abort at `now`.
    #[must_use]
    pub fn and_another(self, now: Timestamp) -> Self {
        Self {
            count: self.count.saturating_add(1),
            last: Some(now),
        }
    }

    /// Returns until when the next leave must wait, if it must. The wait is at least the scale-down `cooldown`.
    pub fn retry(self, cooldown: Seconds, now: Timestamp) -> Option<Timestamp> {
        let delay = BACKOFF.delay(self.count).max(cooldown.duration().unsigned_abs());
        let end = self.last?.saturating_add(delay).unwrap_or(Timestamp::MAX);
        (now < end).then_some(end)
    }
}

/// Returns whether an abort triggers the back-off. It does if the user aborted a leave, or if the leave had already
/// sent a drain step.
fn triggers_back_off(operation: &Operation, cause: AbortCause) -> bool {
    let is_leave = matches!(operation.work, Work::Leave(_));
    match cause {
        AbortCause::Person => is_leave,
        AbortCause::TargetGoing | AbortCause::Leftover => false,
        AbortCause::Load
        | AbortCause::Gate
        | AbortCause::Deadline
        | AbortCause::Refused
        | AbortCause::PodReplaced
        | AbortCause::Bounds
        | AbortCause::ReplicasChanged
        | AbortCause::TargetChanged
        | AbortCause::Stop(_) => is_leave && operation.reached > 0,
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;

    use super::*;
    use crate::membership::Join;

    fn at(minutes: i64) -> Timestamp {
        Timestamp::UNIX_EPOCH + SignedDuration::from_mins(minutes)
    }

    #[test]
    fn m6_back_off_doubles_up_to_a_day_and_ends_by_itself() {
        let mut aborts = Aborts::default();
        assert_eq!(aborts.retry(Seconds::new(600), at(0)), None);
        for minutes in [5, 10, 20, 40, 80, 160, 320, 640, 1280, 1440, 1440] {
            aborts = aborts.and_another(at(0));
            assert_eq!(aborts.retry(Seconds::ZERO, at(minutes - 1)), Some(at(minutes)));
            assert_eq!(aborts.retry(Seconds::ZERO, at(minutes)), None);
            assert_eq!(aborts.retry(Seconds::new(600), at(0)), Some(at(minutes.max(10))));
        }
    }

    #[test]
    fn m6_only_a_completed_leave_resets_the_abort_count() {
        let one = Aborts::default().and_another(at(0));
        let leave = crate::membership::tests::a_leave();
        let join = Operation {
            work: Work::Join(Join::Settling),
            ..leave.clone()
        };
        assert_eq!(one.after(&join, Ended::Done, at(1)), one);
        assert_eq!(one.after(&leave, Ended::Done, at(1)), Aborts::default());
    }

    #[test]
    fn m6_abort_triggers_the_back_off_only_after_a_drain_step_or_on_user_request() {
        for reached in [0, 1] {
            let operation = Operation {
                reached,
                ..crate::membership::tests::a_leave()
            };
            assert_eq!(triggers_back_off(&operation, AbortCause::Load), reached > 0);
            assert!(triggers_back_off(&operation, AbortCause::Person));
        }
    }
}
