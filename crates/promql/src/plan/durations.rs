//! Converts the ranges and offsets of a parsed query to bounded durations.

use std::time::Duration;

use jiff::SignedDuration;
use promql_parser::parser::Offset;

use super::{MAX_LOOK_BACK, PlanError};

/// Converts an `offset` modifier to a duration. A positive duration shifts into the past.
pub(super) fn offset_of(offset: Option<&Offset>) -> Result<SignedDuration, PlanError> {
    match offset {
        None => Ok(SignedDuration::ZERO),
        Some(Offset::Pos(offset)) => duration(offset),
        Some(Offset::Neg(offset)) => duration(offset).map(|offset| -offset),
    }
}

/// Converts a duration to whole milliseconds, which is Prometheus' resolution. The result is at least 1 ms.
pub(super) fn duration(duration: &Duration) -> Result<SignedDuration, PlanError> {
    let millis = i64::try_from(duration.as_millis()).map_err(|_| PlanError::LooksBackTooFar)?;
    bounded(SignedDuration::ZERO, SignedDuration::from_millis(millis.max(1)))
}

/// Adds two durations. Fails if the sum exceeds [`MAX_LOOK_BACK`].
pub(super) fn bounded(a: SignedDuration, b: SignedDuration) -> Result<SignedDuration, PlanError> {
    a.checked_add(b)
        .filter(|sum| sum.abs() <= MAX_LOOK_BACK)
        .ok_or(PlanError::LooksBackTooFar)
}
