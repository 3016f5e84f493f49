//! Stores the replica changes of the last three days in about six characters each.
//!
//! An entry such as `60b7` says: 60 seconds after the previous entry, the second cause changed the replicas to 7. The
//! first entry counts its seconds from the Unix epoch. If the previous entry did not end at the old count, that count
//! precedes the new one, as in `60b5>7`.

use std::fmt::Write as _;

use autoscaler_core::Replicas;
use jiff::{SignedDuration, Timestamp};
use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The letters that stand for the causes, in their order.
const LETTERS: &str = "abcdefghijklmnopqrstuvwxyz";
/// The maximum length of a cause in characters.
const MAX_CAUSE: usize = 100;
/// The maximum length of `entries` in characters: a day with a change every two minutes.
const MAX_ENTRIES: usize = 5120;
/// A new change removes those that are older than this.
const RETENTION: SignedDuration = SignedDuration::from_hours(72);

/// The replica changes of the last three days, in a compact format.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
pub struct ChangeLog {
    /// The causes that the entries refer to by the letters a to z.
    #[schemars(length(max = LETTERS.len()), inner(length(max = MAX_CAUSE)))]
    causes: Vec<String>,
    /// The time, the cause and the replica counts of each change. The newest is the last.
    #[schemars(length(max = MAX_ENTRIES))]
    entries: String,
}

/// One change of the replica count.
#[derive(Serialize, Clone, Debug, PartialEq, Eq)]
pub struct LoggedChange {
    /// When the count changed. The log keeps whole seconds.
    pub time: Timestamp,
    /// The count before the change.
    pub from: u32,
    /// The count after the change.
    pub to: u32,
    /// The deciding metric, schedule, bound or writer.
    pub cause: String,
}

impl LoggedChange {
    /// Creates a change as the log stores it.
    pub fn new(at: Timestamp, from: Replicas, to: Replicas, mut cause: String) -> Self {
        cause.truncate(cause.char_indices().nth(MAX_CAUSE).map_or(cause.len(), |(end, _)| end));
        Self {
            time: autoscaler_core::explain::whole_seconds(at),
            from: from.get(),
            to: to.get(),
            cause,
        }
    }
}

impl ChangeLog {
    /// Returns the changes, the oldest first. A malformed entry ends them, because each entry builds on the last.
    pub fn changes(&self) -> Vec<LoggedChange> {
        let (mut second, mut last) = (0_i64, 0);
        let parse = |entry: &str| {
            let (elapsed, counts) = entry.split_once(|it| LETTERS.contains(it))?;
            let cause = self.causes.get(LETTERS.find(&entry[elapsed.len()..=elapsed.len()])?)?;
            let (from, to) = match counts.split_once('>') {
                Some((from, to)) => (from.parse().ok()?, to.parse().ok()?),
                None => (last, counts.parse().ok()?),
            };
            (second, last) = (second.checked_add(elapsed.parse().ok()?)?, to);
            let (time, cause) = (Timestamp::from_second(second).ok()?, cause.clone());
            Some(LoggedChange { time, from, to, cause })
        };
        self.entries.split(' ').map_while(parse).collect()
    }

    /// Adds a change, unless it is already the newest. Removes the oldest ones that no longer fit.
    pub fn record(&mut self, change: LoggedChange) {
        let mut changes = self.changes();
        if changes.last() == Some(&change) {
            return;
        }
        changes.retain(|old| change.time.duration_since(old.time) <= RETENTION);
        changes.push(change);
        let mut suffixes = (0..changes.len()).map(|dropped| &changes[dropped..]);
        *self = suffixes.find_map(Self::from_changes).unwrap_or_default();
    }

    /// Returns `None` if the changes do not fit.
    fn from_changes(changes: &[LoggedChange]) -> Option<Self> {
        let mut log = Self::default();
        let (mut second, mut last) = (0, 0);
        for change in changes {
            let index = log.causes.iter().position(|known| *known == change.cause);
            let index = index.unwrap_or_else(|| {
                log.causes.push(change.cause.clone());
                log.causes.len() - 1
            });
            let letter = LETTERS.get(index..=index)?;
            write!(log.entries, "{}{letter}", change.time.as_second() - second).ok()?;
            if change.from != last {
                write!(log.entries, "{}>", change.from).ok()?;
            }
            write!(log.entries, "{} ", change.to).ok()?;
            (second, last) = (change.time.as_second(), change.to);
        }
        log.entries.pop();
        (log.entries.len() <= MAX_ENTRIES).then_some(log)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    fn change(second: i64, from: u32, to: u32, cause: &str) -> LoggedChange {
        let at = Timestamp::from_second(1_795_348_800 + second).unwrap();
        LoggedChange::new(at, Replicas::new(from), Replicas::new(to), cause.to_owned())
    }

    fn log_of(changes: &[LoggedChange]) -> ChangeLog {
        let mut log = ChangeLog::default();
        for change in changes {
            log.record(change.clone());
        }
        log
    }

    #[test]
    fn stored_format_survives_a_gap_in_the_counts_a_clock_that_goes_back_and_any_cause() {
        let changes = [
            change(0, 2, 5, "metric requests"),
            change(60, 5, 0, "another writer (ü 1a2>3)"),
            change(50, 0, 1, "metric requests"),
            change(900, 4, 3, "metric requests"),
        ];
        let log = log_of(&changes);
        assert_eq!(log.entries, "1795348800a2>5 60b0 -10a1 850a4>3");
        assert_eq!(log.changes(), changes);
    }

    #[test]
    fn day_with_a_change_every_two_minutes_is_kept_whole() {
        let step = |index: u32| change(i64::from(index) * 120, 10 + index % 10, 10 + (index + 1) % 10, "queue");
        let steps: Vec<_> = (0..1000).map(step).collect();
        let log = log_of(&steps);
        let kept = log.changes();
        assert!(kept.len() > 720 && steps.ends_with(&kept), "{}", kept.len());
        assert!(log.entries.len() <= MAX_ENTRIES);
    }

    #[test]
    fn new_change_removes_those_older_than_three_days_and_is_recorded_once() {
        let [old, recent, new] = [0, 1, 72 * 3600 + 1].map(|second| change(second, 1, 2, &second.to_string()));
        let log = log_of(&[old, recent.clone(), new.clone(), new.clone()]);
        assert_eq!((log.changes(), log.causes.len()), (vec![recent, new], 2));
    }

    #[test]
    fn causes_stay_within_their_bounds() {
        let verbose = |index: i64| change(index, 1, 2, &format!("{index}{}", "é".repeat(200)));
        let changes: Vec<_> = (0..40).map(verbose).collect();
        let log = log_of(&changes);
        assert_eq!(log.changes(), changes[14..]);
        assert!(log.causes.iter().all(|cause| cause.chars().count() == MAX_CAUSE));
    }

    #[rstest]
    fn malformed_entry_ends_the_changes(
        #[values("", "5", "5z1", "5a", "é5a1", "5aé", "5a1>", "9223372036854775807a1")] entry: &str,
    ) {
        let mut log = log_of(&[change(0, 1, 2, "queue")]);
        log.entries = format!("{} {entry} 5a3", log.entries);
        assert_eq!(log.changes(), [change(0, 1, 2, "queue")]);
    }
}
