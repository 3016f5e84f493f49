//! Tracks the leader's progress for the `/readyz` and `/healthz` checks.
//!
//! A process that serves HTTP but no longer evaluates is unhealthy. However, a restart leaves a gap in the history of
//! every autoscaler (R16). So the liveness check fails only if most evaluations are overdue.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::api_server::snapshot::Key;
use crate::clock::{BootTime, Clock};

/// An evaluation counts as overdue once it is this many intervals late, and also at least [`MIN_OVERDUE_DELAY`] late.
const OVERDUE_AFTER_INTERVALS: u32 = 3;

/// The minimum delay before an evaluation counts as overdue. It is ample, because queries, probes and writes all time
/// out within seconds.
const MIN_OVERDUE_DELAY: Duration = Duration::from_mins(1);

/// How long the watch of autoscalers can keep failing before the leader reports that it is not ready. Without the
/// watch, the leader might miss edits such as `mode: Paused`.
const UNREADY_AFTER: Duration = Duration::from_mins(1);

/// Two watch errors that are this far apart do not belong to the same series. A failing watch restarts within a minute,
/// and can take 30 s to fail again (`client.rs`). The series cannot wait for an event to end it, because a recovered
/// watch might deliver none for hours.
const STREAK_GAP: Duration = Duration::from_mins(2);

/// The leader's progress: the state of the autoscaler watch, and the deadline of each autoscaler's next evaluation.
#[derive(Debug)]
pub(crate) struct Progress {
    clock: Clock,
    synced: AtomicBool,
    failing: Mutex<Option<FailureStreak>>,
    deadlines: Mutex<HashMap<Key, Arc<Deadline>>>,
}

/// The times of the first and last of a series of consecutive watch errors.
#[derive(Debug, Clone, Copy)]
struct FailureStreak {
    first: BootTime,
    last: BootTime,
}

impl Progress {
    /// Creates the tracker for a new leadership term.
    pub(crate) fn new(clock: Clock) -> Self {
        Self {
            clock,
            synced: AtomicBool::default(),
            failing: Mutex::default(),
            deadlines: Mutex::default(),
        }
    }

    /// Records that the initial list of autoscalers has arrived.
    pub(crate) fn note_synced(&self) {
        self.synced.store(true, Ordering::Relaxed);
    }

    /// Returns whether the initial list of autoscalers has arrived.
    pub(crate) fn is_synced(&self) -> bool {
        self.synced.load(Ordering::Relaxed)
    }

    /// Records that the autoscaler watch is healthy.
    pub(crate) fn note_watched(&self) {
        *lock(&self.failing) = None;
    }

    /// Records an error of the autoscaler watch.
    pub(crate) fn note_watch_failed(&self) {
        let last = self.clock.boot();
        let mut failing = lock(&self.failing);
        let first = failing
            .filter(|streak| last.since(streak.last) < STREAK_GAP)
            .map_or(last, |streak| streak.first);
        *failing = Some(FailureStreak { first, last });
    }

    /// Returns an error if the initial list has not arrived, or if the autoscaler watch keeps failing.
    pub(crate) fn readiness(&self) -> Result<(), String> {
        if !self.is_synced() {
            return Err("the first list of autoscalers has not arrived".to_owned());
        }
        let now = self.clock.boot();
        match *lock(&self.failing) {
            Some(streak) if now.since(streak.last) < STREAK_GAP && now.since(streak.first) >= UNREADY_AFTER => {
                Err(format!(
                    "the watch of autoscalers has been failing for {} s: edits may be missed",
                    now.since(streak.first).as_secs()
                ))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Returns an error if more than half of the autoscalers are overdue for evaluation.
    pub(crate) fn health(&self) -> Result<(), String> {
        let now = self.clock.boot();
        let deadlines = lock(&self.deadlines);
        let overdue = || {
            deadlines
                .iter()
                .filter(|(_, deadline)| !deadline.overdue(now).is_zero())
        };
        let count = overdue().count();
        let longest = overdue().max_by_key(|(_, deadline)| deadline.overdue(now));
        match longest {
            Some(((namespace, name), deadline)) if count * 2 > deadlines.len() => Err(format!(
                "{count} of {} evaluations are overdue; the longest delay is for {namespace}/{name}: {} s",
                deadlines.len(),
                deadline.overdue(now).as_secs()
            )),
            Some(_) | None => Ok(()),
        }
    }

    /// Starts tracking an autoscaler. Its first evaluation is overdue after [`MIN_OVERDUE_DELAY`].
    pub(crate) fn begin(&self, key: Key) -> Arc<Deadline> {
        let deadline = Arc::new(Deadline {
            latest: AtomicU64::new(milliseconds(self.clock.boot().plus(MIN_OVERDUE_DELAY))),
        });
        lock(&self.deadlines).insert(key, deadline.clone());
        deadline
    }

    /// Stops tracking an autoscaler.
    pub(crate) fn end(&self, key: &Key) {
        lock(&self.deadlines).remove(key);
    }
}

/// The time after which the next evaluation of one autoscaler counts as overdue.
#[derive(Debug)]
pub(crate) struct Deadline {
    latest: AtomicU64,
}

impl Deadline {
    /// Records that the next evaluation is scheduled for `at`.
    pub(crate) fn due(&self, at: BootTime, interval: Duration) {
        let latest = at.plus(MIN_OVERDUE_DELAY.max(interval.saturating_mul(OVERDUE_AFTER_INTERVALS)));
        self.latest.store(milliseconds(latest), Ordering::Relaxed);
    }

    fn overdue(&self, now: BootTime) -> Duration {
        Duration::from_millis(milliseconds(now).saturating_sub(self.latest.load(Ordering::Relaxed)))
    }
}

fn milliseconds(at: BootTime) -> u64 {
    u64::try_from(at.since(BootTime::default()).as_millis()).unwrap_or(u64::MAX)
}

/// Locks the mutex and ignores poisoning, because the protected data is consistent after every statement.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn pass(seconds: u64) {
        tokio::time::advance(Duration::from_secs(seconds)).await;
    }

    fn key(name: &str) -> Key {
        ("shop".to_owned(), name.to_owned())
    }

    #[tokio::test(start_paused = true)]
    async fn liveness_fails_only_if_most_evaluations_are_overdue() {
        let clock = Clock::simulated(0);
        let progress = Progress::new(clock.clone());
        let deadlines = ["a", "b", "c", "d"].map(|name| progress.begin(key(name)));
        pass(59).await;
        assert_eq!(progress.health(), Ok(()));
        for deadline in &deadlines[2..] {
            deadline.due(clock.boot().plus(Duration::from_mins(5)), Duration::from_secs(15));
        }
        pass(11).await;
        assert_eq!(progress.health(), Ok(()));
        progress.end(&key("d"));
        // Autoscalers `a` and `b` are equally late, so the message may name either.
        insta::assert_snapshot!(progress.health().unwrap_err().replace("shop/b", "shop/a"));
        deadlines[0].due(clock.boot(), Duration::from_secs(15));
        assert_eq!(progress.health(), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn readiness_fails_after_a_minute_of_watch_errors_until_they_stop() {
        let progress = Progress::new(Clock::simulated(0));
        assert!(progress.readiness().is_err());
        progress.note_synced();
        let fail_for_a_minute = async || {
            for _ in 0..2 {
                assert_eq!(progress.readiness(), Ok(()));
                progress.note_watch_failed();
                pass(30).await;
            }
        };
        fail_for_a_minute().await;
        insta::assert_snapshot!(progress.readiness().unwrap_err());
        progress.note_watched();
        fail_for_a_minute().await;
        assert!(progress.readiness().is_err());
        // The watch has restarted successfully, but has no events to deliver.
        pass(90).await;
        assert_eq!(progress.readiness(), Ok(()));
    }
}
