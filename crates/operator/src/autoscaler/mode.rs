//! Finds the mode in which an autoscaler runs.

use autoscaler_api::Mode;
use jiff::Timestamp;

use crate::api_server::snapshot::Snapshot;
use crate::args::MaxMode;

/// Returns the more restrictive of `spec.mode` and `--max-mode`.
pub(crate) fn limited_mode(mode: Mode, most: MaxMode) -> Mode {
    match (mode, most) {
        (Mode::Paused, _) | (_, MaxMode::Paused) => Mode::Paused,
        (Mode::DryRun, _) | (_, MaxMode::DryRun) => Mode::DryRun,
        (Mode::Active, MaxMode::Active) => Mode::Active,
    }
}

/// Returns the mode in which the autoscaler runs at `now`, or `None` if its spec cannot be parsed.
pub(crate) fn effective_mode(snapshot: &Snapshot, most: MaxMode, now: Timestamp) -> Option<Mode> {
    if snapshot.requests.pause_end(now).is_some() {
        return Some(Mode::Paused);
    }
    Some(limited_mode(snapshot.spec()?.mode, most))
}
