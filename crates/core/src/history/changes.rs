//! The log of replica changes, used for rate limits, cooldowns and detecting conflicts with other writers.

use jiff::{SignedDuration, Timestamp};

use crate::probe::ReplicasBefore;
use crate::{Direction, Replicas, Seconds};

/// The maximum number of changes to keep.
const CAPACITY: usize = 64;

/// If another writer reverts two of the operator's changes within this time, that is a conflict. With
/// `spec.membership`, the operator then stops scaling for the same time (R22).
pub(crate) const CONTENTION_SPAN: SignedDuration = SignedDuration::from_mins(10);

/// One change of the replica count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Change {
    /// The replica count before the change.
    pub from: Replicas,
    /// The replica count after the change.
    pub to: Replicas,
    /// The time of the change, or the time when the operator first saw it.
    pub at: Timestamp,
    /// The origin of the change.
    pub cause: ChangeCause,
}

/// The origin of a replica change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeCause {
    /// The operator made the change.
    Ours,
    /// Another writer made the change (`kubectl scale`, GitOps, a rollout tool), or the operator made it and crashed
    /// before recording it.
    Foreign,
    /// The autoscaler became active. Any change of the count happened while it was inactive, so it is not a sign of a
    /// conflict.
    Activation,
}

/// A conflict with another writer that keeps reverting the operator's replica changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Contention {
    /// The number of reverted changes within the last ten minutes.
    pub reversals: usize,
    /// The time at which the conflict ends, unless another change is reverted.
    pub until: Timestamp,
}

/// The time for which a removed pod may still be scraped: twice the default termination grace period.
const TERMINATION: SignedDuration = SignedDuration::from_secs(60);

/// The recent replica changes, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Changes {
    changes: Vec<Change>,
    /// The time of the newest change that was dropped from the log. A rate policy whose period includes this time
    /// allows no change.
    forgotten: Option<Timestamp>,
}

impl Changes {
    /// Creates the log from decoded parts.
    pub(super) const fn from_parts(changes: Vec<Change>, forgotten: Option<Timestamp>) -> Self {
        Self { changes, forgotten }
    }

    /// Returns the stored changes, oldest first.
    pub fn as_slice(&self) -> &[Change] {
        &self.changes
    }

    /// Returns the time of the newest change that was dropped from the log.
    pub const fn forgotten(&self) -> Option<Timestamp> {
        self.forgotten
    }

    /// Records a change and drops those older than `horizon`.
    pub fn record(&mut self, change: Change, horizon: SignedDuration) {
        self.changes.retain(|old| change.at.duration_since(old.at) < horizon);
        self.forgotten = self.forgotten.filter(|at| change.at.duration_since(*at) < horizon);
        self.changes.push(change);
        while self.changes.len() > CAPACITY {
            self.make_room();
        }
    }

    /// Frees one entry of the log by merging two old changes (R13). They must be consecutive changes by the operator in
    /// the same direction. If there is no such pair, the oldest change is dropped.
    ///
    /// The merged change has the later time, so it counts for longer. Part of it is older than that time. So it counts
    /// against the rate policies of its own direction, but never allows a larger change in the other.
    fn make_room(&mut self) {
        let can_merge = |pair: &[Change]| {
            let (one, next) = (&pair[0], &pair[1]);
            let by_operator = one.cause != ChangeCause::Foreign && next.cause != ChangeCause::Foreign;
            by_operator && one.to == next.from && one.direction() == next.direction()
        };
        match self.changes[..CAPACITY / 2].windows(2).position(can_merge) {
            Some(index) => {
                let one = self.changes.remove(index);
                self.changes[index].from = one.from;
                self.changes[index].cause = ChangeCause::Activation;
            }
            None => self.forgotten = Some(self.changes.remove(0).at),
        }
    }

    /// Returns the replicas added and removed within the last `period`, or `None` if the log has dropped changes from
    /// that period.
    pub fn within(&self, now: Timestamp, period: Seconds) -> Option<Moved> {
        let period = period.duration();
        if self.forgotten.is_some_and(|at| now.duration_since(at) < period) {
            return None;
        }
        let recent = self
            .changes
            .iter()
            .filter(|change| now.duration_since(change.at) < period);
        Some(recent.fold(Moved::default(), Moved::and))
    }

    /// Returns the earliest time at which a change within the last `period` drops out of it.
    pub fn next_to_leave(&self, now: Timestamp, period: Seconds) -> Option<Timestamp> {
        let moved = self.changes.iter().filter(|change| change.from != change.to);
        moved
            .map(|change| change.at)
            .chain(self.forgotten)
            .filter(|at| now.duration_since(*at) < period.duration())
            .min()
            .and_then(|at| at.checked_add(period.duration()).ok())
    }

    /// Returns the time of the last change in either direction.
    pub fn last(&self) -> Option<Timestamp> {
        self.changes.last().map(|change| change.at).or(self.forgotten)
    }

    /// Returns the time of the last scale-up, or of a dropped change that may have been one.
    pub fn last_growth(&self) -> Option<Timestamp> {
        self.last_where(|change| change.direction() == Some(Direction::Up))
    }

    /// Returns whether replicas may have been added within the query's lookback.
    pub fn have_replicas_come(&self, look_back: SignedDuration, now: Timestamp) -> bool {
        self.last_growth().is_some_and(|at| now.duration_since(at) < look_back)
    }

    /// Returns the last time at which replicas may have been removed.
    ///
    /// Only the net effect of external changes is known (R15). An external change from 1 to 4 may have been a scale-up
    /// to 5 followed by a scale-down, so it counts as a removal.
    pub fn last_removal(&self) -> Option<Timestamp> {
        self.last_where(|change| match change.direction() {
            Some(Direction::Down) => true,
            Some(Direction::Up) => change.cause != ChangeCause::Ours,
            None => false,
        })
    }

    fn last_where(&self, is_one: impl Fn(&Change) -> bool) -> Option<Timestamp> {
        let mut changes = self.changes.iter().rev();
        changes
            .find(|change| is_one(change))
            .map(|change| change.at)
            .or(self.forgotten)
    }

    /// Drops all changes, and assumes that the last one happened at `now`.
    pub(super) fn forget_all(&mut self, now: Timestamp) {
        self.changes.clear();
        self.forgotten = Some(now);
    }

    /// Returns the highest recent replica counts. If the count is lower now, a query with this lookback is expected to
    /// have lost series.
    pub fn replicas_before(&self, look_back: SignedDuration, now: Timestamp, present: Replicas) -> ReplicasBefore {
        let largest_within = |span: SignedDuration| {
            let since = now.checked_sub(span).unwrap_or(Timestamp::MIN);
            let recent = self.changes.iter().filter(|change| change.at >= since);
            recent
                .flat_map(|change| [change.from, change.to])
                .fold(present, Replicas::max)
        };
        ReplicasBefore {
            // Pods that were terminating one lookback ago were still scraped.
            with_series: largest_within(look_back + TERMINATION),
            with_targets: largest_within(look_back.max(TERMINATION)),
        }
    }

    /// Returns the current conflict with another writer, if any, however late that writer reverts a change (R22).
    pub fn contention(&self, now: Timestamp) -> Option<Contention> {
        self.contention_within(SignedDuration::MAX, now)
    }

    /// Returns whether a change was reverted at `now`, and another within the ten minutes before (R22).
    pub fn is_reverted_again(&self, now: Timestamp) -> bool {
        // A conflict ends `CONTENTION_SPAN` after its last reversal.
        self.contention(now)
            .is_some_and(|found| found.until.duration_since(now) == CONTENTION_SPAN)
    }

    /// Returns the current conflict with another writer, if any (R22).
    ///
    /// A *reversal* is an external change that reverts a change of the operator, and is noticed at most `soon` after
    /// it. A conflict begins with two reversals within ten minutes, and ends ten minutes after the last one.
    pub(crate) fn contention_within(&self, soon: SignedDuration, now: Timestamp) -> Option<Contention> {
        let reversals: Vec<Timestamp> = (0..self.changes.len())
            .filter(|index| self.is_reversal(*index, soon))
            .map(|index| self.changes[index].at)
            .collect();
        let close = |pair: &&[Timestamp]| pair[1].duration_since(pair[0]) < CONTENTION_SPAN;
        let last = reversals.windows(2).rfind(close)?[1];
        let until = last.checked_add(CONTENTION_SPAN).ok()?;
        // No reversal is later than `last`, unless `until` has already passed.
        let recent = reversals
            .iter()
            .filter(|at| last.duration_since(**at) < CONTENTION_SPAN);
        (now < until).then(|| Contention {
            reversals: recent.count(),
            until,
        })
    }

    /// Returns the time of the operator's last change, if another writer reverted it within `soon`. Also returns the
    /// time of the operator's previous change to the same count.
    pub(crate) fn reverted_within(&self, soon: SignedDuration) -> Option<(Timestamp, Option<Timestamp>)> {
        let is_ours = |change: &Change| change.cause == ChangeCause::Ours;
        let index = self.changes.iter().rposition(is_ours)?;
        let before = self.changes[..index]
            .iter()
            .rfind(|change| is_ours(change) && change.to == self.changes[index].to);
        let is_reverted = (index + 1..self.changes.len()).any(|index| self.is_reversal(index, soon));
        is_reverted.then(|| (self.changes[index].at, before.map(|change| change.at)))
    }

    /// Returns whether the change at `index` is a reversal: an external change back to, or past, a count that the
    /// operator had moved away from at most `soon` earlier.
    ///
    /// All of the operator's preceding changes are checked, because a tool that reapplies its own count can undo
    /// several at once.
    fn is_reversal(&self, index: usize, soon: SignedDuration) -> bool {
        let (before, external) = (&self.changes[..index], &self.changes[index]);
        let (ChangeCause::Foreign, Some(direction)) = (external.cause, external.direction()) else {
            return false;
        };
        let mut ours = before
            .iter()
            .rev()
            .filter(|change| change.direction().is_some())
            .take_while(|change| change.cause == ChangeCause::Ours && external.at.duration_since(change.at) <= soon);
        ours.any(|change| {
            let left = change.from;
            Direction::between(external.from, left) == Some(direction)
                && Direction::between(external.to, left) != Some(direction)
        })
    }

    /// Returns the time of the newest change.
    pub(super) fn newest(&self) -> Option<Timestamp> {
        self.last()
    }
}

impl Change {
    /// Returns the direction of the change, or `None` if the count stayed the same.
    pub fn direction(&self) -> Option<Direction> {
        Direction::between(self.from, self.to)
    }
}

/// The replicas added and removed within a period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Moved {
    /// The sum of all scale-ups.
    pub added: i128,
    /// The sum of all scale-downs.
    pub removed: i128,
    /// The part of `added` that is not recorded as the operator's own change.
    pub added_by_others: i128,
    /// The part of `removed` that is not recorded as the operator's own change.
    pub removed_by_others: i128,
}

impl Moved {
    fn and(self, change: &Change) -> Self {
        let by_others = change.cause != ChangeCause::Ours;
        let moved = change.to.as_i128() - change.from.as_i128();
        let (added, removed) = (moved.max(0), (-moved).max(0));
        Self {
            added: self.added + added,
            removed: self.removed + removed,
            added_by_others: self.added_by_others + if by_others { added } else { 0 },
            removed_by_others: self.removed_by_others + if by_others { removed } else { 0 },
        }
    }

    /// Returns the net change since the start of the period, as the rate policies of `direction` count it.
    ///
    /// The operator's own changes count in both directions, as in the HPA's
    /// `pkg/controller/podautoscaler/horizontal.go`. An external change counts against the policies of its own
    /// direction, but never allows a larger change in the other (R14, R16).
    ///
    /// So after a `kubectl scale` from 5 to 20, the operator cannot go straight back to 5. And a scale-down that is
    /// found after a restart does not allow a larger scale-up. Two external changes do not cancel out, because one of
    /// them may be an unrecorded change of the operator.
    pub fn since_start(&self, direction: Direction) -> i128 {
        match direction {
            Direction::Up => self.added - (self.removed - self.removed_by_others),
            Direction::Down => (self.added - self.added_by_others) - self.removed,
        }
    }
}
