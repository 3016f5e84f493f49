//! The state that carries over from one decision to the next.
//!
//! The HPA keeps its stabilization windows and recent changes in process memory, so a restart resets them. This
//! operator stores them in the autoscaler's status, as a short text of bounded length ([`History::encode`]). Decisions
//! use exactly what is stored (R13). So a restart or a change of leader never makes a scale-down earlier or a change
//! larger (R16).
//!
//! An *interruption* is a time in which evaluations may have been missed, such as after a crash. If recommendations
//! were missed, the replica count is held with the reason `HistoryUncertain`.
//!
//! For three kinds of events, only the time is unknown after a restart. They are dated to the restart, and reported as
//! usual:
//!
//! - an unrecorded replica change (R15)
//! - the end of the newest [`Run`] of recommendations
//! - the end of an observed data gap

mod changes;
mod codec;
mod contention;
mod readiness;
mod runs;
mod sleep;

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

pub(crate) use changes::CONTENTION_SPAN;
pub use changes::{Change, ChangeCause, Changes, Contention};
pub use codec::DecodeHistoryError;
pub use readiness::{Readiness, ReadinessLoss, ReadyReplicas};
pub use runs::{Run, Runs};
pub use sleep::{LastReplica, Sleep};

use crate::schedule::Scheduled;
use crate::{Direction, Policy, Replicas, Seconds};

/// The history of one autoscaler. It is valid for one target, identified by its UID.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each belongs to another rule")]
pub struct History {
    /// The replica count at the last evaluation. A different count now means an external change (R14, R15).
    pub last_replicas: Option<Replicas>,
    /// Whether the autoscaler was active at the last decision. Activation restarts the window and cooldown (R14).
    pub acting: bool,
    /// The recommendations in the scale-down stabilization window.
    pub shrink: Runs,
    /// The recommendations in the scale-up stabilization window.
    pub growth: Runs,
    /// Recent replica changes, by the operator and by other writers.
    pub changes: Changes,
    /// The time since which no metric has been readable. The fallback delay starts then.
    pub unread_since: Option<Timestamp>,
    /// For each metric that is not Fresh, the time when that began.
    pub not_fresh_since: BTreeMap<String, Timestamp>,
    /// For each metric with a data gap: when the gap began, or until when it blocks scaling down (R2).
    pub gaps: BTreeMap<String, Gap>,
    /// The replicas that were Ready and no longer are. They are stored in a separate status field.
    pub readiness: Readiness,
    /// For each metric that lacks the load of some pods, the time when that began (R2). It is stored in a separate
    /// status field.
    pub estimated_since: BTreeMap<String, Timestamp>,
    /// The time since which no evaluation has had complete data, if one of them had an estimate (R14). It is not stored.
    pub(crate) incomplete_since: Option<Timestamp>,
    /// Whether the lock for unready replicas has applied without a break since an outage (R2). It is not stored.
    pub had_outage: bool,
    /// Whether the next result is probably too low, and needs a probe even if it recommends no change. A decision sets
    /// this if it has corrected for late samples, and the caller if samples are late or too few. It is not stored.
    pub has_late_samples: bool,
    /// The scale-to-zero state. It is stored in a separate status field.
    pub sleep: Sleep,
    /// The time when the history was found to be incomplete. Cleared when the windows have filled again (R16).
    pub uncertain_since: Option<Timestamp>,
    /// Whether the next decision must fill the stabilization windows with substitutes for missed recommendations. It is
    /// not stored.
    pub(crate) refill: bool,
}

/// A gap in the data of one metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Gap {
    /// The series has been missing since this time.
    Since(Timestamp),
    /// The series may have been missing since this time, because the operator could not observe it (R16).
    Suspected(Timestamp),
    /// The series is back, but scaling down stays blocked because a rate over the gap is still too low.
    LocksUntil {
        /// The time until which scaling down is blocked.
        until: Timestamp,
        /// Whether the gap was only suspected.
        suspected: bool,
    },
}

/// The stored history that the operator finds after a restart or a change of leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stored<'a> {
    /// The autoscaler is new and has no history yet.
    Nothing,
    /// `status.history` and `status.lastReplicas`.
    Memory {
        /// The value of `status.history`.
        text: &'a str,
        /// The value of `status.lastReplicas`.
        last_replicas: Option<Replicas>,
    },
    /// A history was stored, but cannot be read.
    Lost,
}

/// Whether evaluations may have been missed between the stored history and now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Continuity {
    /// The previous leader handed over cleanly, less than one interval ago.
    Unbroken,
    /// The previous leader crashed or lost its connection, or the history could not be read.
    Broken,
}

impl History {
    /// Restores the history after a restart or a change of leader.
    ///
    /// If a stored time is at most `allowed_skew` after `now`, decisions continue from that time
    /// ([`History::not_before`]). A later time means that the previous leader's clock was wrong, so no stored time is
    /// trusted (R17). The times cannot be shifted back instead, because the history does not say which clock wrote
    /// each. A clock that was behind goes unnoticed, so a cooldown can end early by its error.
    pub fn resume(stored: Stored<'_>, continuity: Continuity, now: Timestamp, allowed_skew: SignedDuration) -> Self {
        let (decoded, last_replicas) = match stored {
            Stored::Nothing => return Self::default(),
            Stored::Memory { text, last_replicas } => (Self::decode(text).ok(), last_replicas),
            Stored::Lost => (None, None),
        };
        let mut complete = continuity == Continuity::Unbroken && decoded.is_some();
        let mut history = decoded.unwrap_or_else(|| Self::lost(now));
        history.last_replicas = last_replicas;
        if history.not_before(now).duration_since(now) > allowed_skew {
            history.distrust_times(now);
            complete = false;
        }
        history.shrink.extend_open_to(now);
        history.growth.extend_open_to(now);
        if !complete {
            history.uncertain_since = Some(now);
            history.refill = true;
        }
        history
    }

    /// Returns the time to use for a decision: `now`, or the newest stored time if that is later (R17).
    pub fn not_before(&self, now: Timestamp) -> Timestamp {
        self.newest_time().map_or(now, |newest| newest.max(now))
    }

    /// Returns the replacement for a lost history. It assumes an active autoscaler whose replicas changed just now.
    fn lost(now: Timestamp) -> Self {
        let mut lost = Self {
            acting: true,
            ..Self::default()
        };
        lost.changes.forget_all(now);
        lost
    }

    /// Clamps stored times to `now`. Also assumes a replica change just now, which restarts all cooldowns and rate
    /// policy periods.
    fn distrust_times(&mut self, now: Timestamp) {
        self.shrink.cut_at(now);
        self.growth.cut_at(now);
        self.changes.forget_all(now);
        self.unread_since = self.unread_since.map(|since| since.min(now));
        for since in self.not_fresh_since.values_mut() {
            *since = now.min(*since);
        }
        for gap in self.gaps.values_mut() {
            match gap {
                Gap::Since(since) | Gap::Suspected(since) => *since = now.min(*since),
                // This end time needs no clamping, because `suspect_gaps` replaces it when the windows are refilled.
                Gap::LocksUntil { .. } => {}
            }
        }
    }

    /// Returns the newest stored time.
    pub fn newest_time(&self) -> Option<Timestamp> {
        let gaps = self.gaps.values().filter_map(|gap| match gap {
            Gap::Since(at) | Gap::Suspected(at) => Some(*at),
            Gap::LocksUntil { .. } => None,
        });
        [
            self.shrink.newest(),
            self.growth.newest(),
            self.changes.newest(),
            self.unread_since,
            self.uncertain_since,
        ]
        .into_iter()
        .flatten()
        .chain(self.not_fresh_since.values().copied())
        .chain(gaps)
        .max()
    }

    /// Records a replica change that has been made.
    pub fn record_change(&mut self, change: Change, policy: &Policy) {
        self.last_replicas = Some(change.to);
        self.sleep.since = None;
        if change.to == Replicas::ZERO && change.cause == ChangeCause::Ours {
            self.sleep = Sleep::beginning(change.at);
        }
        self.changes.record(change, horizon(policy));
    }

    /// Records an evaluation in which an active autoscaler could not decide.
    ///
    /// The current count enters the scale-down window as its recommendation (R14). Cooldowns do not restart.
    pub fn record_hold(&mut self, policy: &Policy, now: Timestamp) {
        self.sleep.idle_since = None;
        if let Some(present) = self.last_replicas {
            // Refill the windows now. After a clean handover, the next leader would not know that recommendations were
            // missed.
            self.fill_if_lost(present, policy, now);
            self.shrink.record(present, now, policy.scale_down.window);
        }
    }

    /// Makes up for missed evaluations, once after each interruption: fills the stabilization windows, and assumes that
    /// each metric may have had a data gap (R16).
    pub(crate) fn fill_if_lost(&mut self, present: Replicas, policy: &Policy, now: Timestamp) {
        if std::mem::take(&mut self.refill) {
            // A failure that this evaluation finds may have begun during the interruption.
            self.uncertain_since = Some(now);
            self.fill_windows(present, policy, now);
            self.suspect_gaps(policy, now);
        }
    }

    /// Marks every metric as possibly having had a data gap that the operator did not observe. The next probed reading
    /// of a metric clears the mark (R2).
    pub(crate) fn suspect_gaps(&mut self, policy: &Policy, now: Timestamp) {
        let suspected = policy.brief_gap_cutoff(now);
        for metric in &policy.metrics {
            let gap = match self.gaps.get(&metric.name) {
                Some(Gap::Since(since)) if *since <= suspected => Gap::Since(*since),
                Some(Gap::Suspected(since)) => Gap::Suspected(suspected.min(*since)),
                Some(Gap::Since(_) | Gap::LocksUntil { .. }) | None => Gap::Suspected(suspected),
            };
            self.gaps.insert(metric.name.clone(), gap);
        }
    }

    /// Fills both stabilization windows after an interruption, so that the count stays at `present` for one window.
    ///
    /// The missed recommendations are unknown, so each window gets a safe substitute. For the scale-down window, that
    /// is `present`: the count can rise later only through a newer recommendation or an external change, and the window
    /// records both. For the scale-up window, only 0 is safe, because another writer may lower the count below a missed
    /// recommendation.
    fn fill_windows(&mut self, present: Replicas, policy: &Policy, now: Timestamp) {
        self.shrink.hold(present, now, policy.scale_down.window);
        self.growth.hold(Replicas::ZERO, now, policy.scale_up.window);
    }
}

/// Returns how long a replica change must stay in the history.
pub(crate) fn horizon(policy: &Policy) -> SignedDuration {
    let look_backs = policy.metrics.iter().map(|metric| metric.look_back);
    let settle = look_backs.max().unwrap_or_default().duration() + policy.growth_settle.duration();
    policy
        .periods(Direction::Up)
        .chain(policy.periods(Direction::Down))
        .map(Seconds::duration)
        .chain([settle, CONTENTION_SPAN * 3])
        .max()
        .unwrap_or(settle)
}

impl Scheduled {
    /// Returns whether a target at 0 may come from a backup that was taken while a schedule had switched it off.
    pub fn may_be_restored(&self, history: &History) -> bool {
        self.has_recurring_zero && history.last_replicas.is_none()
    }
}

#[cfg(test)]
mod tests;
