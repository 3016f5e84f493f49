//! The named checks behind `/healthz` and `/readyz`.
//!
//! A check stays registered until its guard is dropped, so the checks of a leadership term disappear when the term
//! ends. Liveness checks measure progress: a loop that still runs but achieves nothing must fail its check.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::clock::{BootTime, Clock};

type CheckFn = dyn Fn() -> Result<(), String> + Send + Sync;

/// A set of named checks. Clones share the same set.
#[derive(Clone, Default)]
pub(crate) struct Checks {
    entries: Arc<Mutex<Entries>>,
}

#[derive(Default)]
struct Entries {
    next: u64,
    present: BTreeMap<u64, (String, Arc<CheckFn>)>,
}

impl Checks {
    /// Adds a check. The function returns `Ok` if the check passes, or else a description of the problem.
    pub(crate) fn add(
        &self,
        name: impl Into<String>,
        check_fn: impl Fn() -> Result<(), String> + Send + Sync + 'static,
    ) -> Check {
        let mut entries = self.lock();
        let key = entries.next;
        entries.next += 1;
        entries.present.insert(key, (name.into(), Arc::new(check_fn)));
        Check {
            checks: self.clone(),
            key,
        }
    }

    /// Adds a check that fails when a loop has made no progress for longer than `allowed`.
    pub(crate) fn heartbeat(&self, clock: &Clock, name: impl Into<String>, allowed: Duration) -> Heartbeat {
        let last = Arc::new(Mutex::new(clock.boot()));
        let (last_beat, check_clock) = (Arc::clone(&last), clock.clone());
        let check = self.add(name, move || {
            let silent = check_clock.boot().since(*lock(&last_beat));
            if silent <= allowed {
                return Ok(());
            }
            Err(format!(
                "no progress for {} s (limit: {} s)",
                silent.as_secs(),
                allowed.as_secs()
            ))
        });
        Heartbeat {
            clock: clock.clone(),
            last,
            _check: check,
        }
    }

    /// Runs all checks, and returns one line for each failure.
    pub(crate) fn failures(&self) -> Vec<String> {
        // Run the checks outside the lock, because a check may be slow or may drop another check.
        let present: Vec<_> = self.lock().present.values().cloned().collect();
        let failing = |(name, check_fn): (String, Arc<CheckFn>)| check_fn().err().map(|why| format!("{name}: {why}"));
        present.into_iter().filter_map(failing).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Entries> {
        lock(&self.entries)
    }
}

impl fmt::Debug for Checks {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self.lock().present.values().map(|(name, _)| name.clone()).collect();
        formatter.debug_tuple("Checks").field(&names).finish()
    }
}

/// A guard that keeps a check registered until it is dropped.
#[derive(Debug)]
#[must_use = "the check ends when this is dropped"]
pub(crate) struct Check {
    checks: Checks,
    key: u64,
}

impl Drop for Check {
    fn drop(&mut self) {
        self.checks.lock().present.remove(&self.key);
    }
}

/// A handle with which a loop reports progress. Dropping it removes the loop's check.
#[derive(Debug)]
pub(crate) struct Heartbeat {
    clock: Clock,
    last: Arc<Mutex<BootTime>>,
    _check: Check,
}

impl Heartbeat {
    /// Records that the loop has made progress.
    pub(crate) fn beat(&self) {
        *lock(&self.last) = self.clock.boot();
    }
}

/// Locks the mutex and ignores poisoning, because the protected data is consistent after every statement.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_is_removed_when_its_guard_is_dropped() {
        let checks = Checks::default();
        let watch = checks.add("watch", || Err("not synced".to_owned()));
        let _fine = checks.add("fine", || Ok(()));
        assert_eq!(checks.failures(), ["watch: not synced"]);
        drop(watch);
        assert_eq!(checks.failures(), Vec::<String>::new());
    }

    #[tokio::test(start_paused = true)]
    async fn heartbeat_check_fails_after_its_limit_and_recovers_on_a_beat() {
        let (checks, clock) = (Checks::default(), Clock::simulated(0));
        let heartbeat = checks.heartbeat(&clock, "loop", Duration::from_secs(10));
        tokio::time::advance(Duration::from_secs(10)).await;
        assert_eq!(checks.failures(), Vec::<String>::new());
        tokio::time::advance(Duration::from_secs(2)).await;
        insta::assert_snapshot!(checks.failures().join("\n"));
        heartbeat.beat();
        assert_eq!(checks.failures(), Vec::<String>::new());
    }
}
