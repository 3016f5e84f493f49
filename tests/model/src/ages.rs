//! Relative time. `now` is constant and each tick ages the stored timestamps, which keeps the state space finite.

use autoscaler_core::membership::{Leave, Operation, Work};
use jiff::{SignedDuration, Timestamp};

const TICK: SignedDuration = SignedDuration::from_secs(1);
/// The age at which timestamps stop aging. It exceeds every time in the profile.
const OLDEST: i64 = 6;

pub fn now() -> Timestamp {
    Timestamp::UNIX_EPOCH + SignedDuration::from_secs(1_000)
}

/// Returns the operation with all timestamps one tick earlier.
pub(crate) fn older(operation: &Operation) -> Operation {
    let mut older = operation.clone();
    for at in older.timestamps_mut() {
        *at = (*at - TICK).max(now() - SignedDuration::from_secs(OLDEST));
    }
    older
}

/// Caps the counters that only increase and that no decision depends on, to keep the state space finite.
pub(crate) fn bounded(mut operation: Operation) -> Operation {
    if let Some(attempt) = &mut operation.attempt {
        attempt.number = attempt.number.min(2);
    }
    if let Work::Leave(Leave::Aborting { .. }) = operation.work {
        operation.looks.turned = 0;
    }
    operation
}
