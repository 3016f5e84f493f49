//! Limits the concurrent requests to a source. Each request needs a slot, which is a concurrency permit.
//!
//! A query whose last request timed out is called a laggard, until it gets a response or five minutes pass. All
//! laggards together may use only half of the slots. So even twenty hanging queries can block the others only once,
//! until their first timeout.
//!
//! Namespaces are served in turn. Each has a [`Queue`], and only the first request of a queue waits for a slot.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::{self, Semaphore, SemaphorePermit};
use tokio::time::Instant;

/// The minimum time that a request must have waited for its query to count as slow. A request that is cancelled sooner
/// might still have been fast.
const MIN_SLOW_TIME: Duration = Duration::from_millis(500);
/// How long after a timeout a query is restricted to half of the concurrency permits.
const LAGGARD_EXPIRY: Duration = Duration::from_mins(5);
/// The maximum number of concurrent range queries. Each reads up to a day of samples.
const MAX_RANGE_QUERIES: usize = 2;
/// The smallest number of timed-out queries at which expired entries are removed.
const SMALLEST_SWEEP: usize = 64;

/// The concurrency permits for the requests to one source.
#[derive(Debug)]
pub(crate) struct Slots {
    all: Semaphore,
    /// An additional limit for queries that recently timed out: together they get at most half of all permits.
    for_laggards: Semaphore,
    /// A separate limit for range queries, so that they never delay an evaluation.
    for_ranges: Semaphore,
    laggards: Mutex<Laggards>,
    hasher: RandomState,
}

/// The hashes of the queries that recently timed out, with their expiry times. A hash collision is harmless: it only
/// restricts a second query as well.
#[derive(Debug, Default)]
struct Laggards {
    until: HashMap<u64, Instant>,
    sweep_at: usize,
}

/// The waiting requests of one namespace. Tokio's locks and semaphores are granted in order of arrival.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    all: sync::Mutex<()>,
    laggards: sync::Mutex<()>,
    ranges: sync::Mutex<()>,
}

impl Queue {
    /// Waits until the namespace fetches no other history.
    pub(crate) async fn first_for_ranges(&self) -> sync::MutexGuard<'_, ()> {
        self.ranges.lock().await
    }
}

/// A permit to have one request in flight.
#[derive(Debug)]
pub(crate) struct Slot<'a> {
    _among_laggards: Option<SemaphorePermit<'a>>,
    _among_all: SemaphorePermit<'a>,
}

impl Slots {
    pub(crate) fn new(count: usize) -> Self {
        let count = count.clamp(1, Semaphore::MAX_PERMITS);
        Self {
            all: Semaphore::new(count),
            for_laggards: Semaphore::new((count / 2).max(1)),
            for_ranges: Semaphore::new(MAX_RANGE_QUERIES),
            laggards: Mutex::default(),
            hasher: RandomState::new(),
        }
    }

    /// Waits for a permit to send this query.
    pub(crate) async fn acquire(&self, queue: &Queue, text: &str) -> Slot<'_> {
        let among_laggards = if self.lags(text) {
            Some(in_turn(&queue.laggards, &self.for_laggards).await)
        } else {
            None
        };
        Slot {
            _among_laggards: among_laggards,
            _among_all: in_turn(&queue.all, &self.all).await,
        }
    }

    /// Waits for a permit to send a range query.
    pub(crate) async fn acquire_for_range(&self) -> SemaphorePermit<'_> {
        acquire(&self.for_ranges).await
    }

    /// Records that the source has responded to this query. This lifts the restriction from an earlier timeout.
    pub(crate) fn responded(&self, text: &str) {
        let hash = self.hasher.hash_one(text);
        self.lock().until.remove(&hash);
    }

    /// Records that this query got no response within `after`. For a while, it may then use only half of the permits.
    pub(crate) fn timed_out(&self, text: &str, after: Duration) {
        if after < MIN_SLOW_TIME {
            return;
        }
        let (hash, now) = (self.hasher.hash_one(text), Instant::now());
        let mut laggards = self.lock();
        laggards.sweep(now);
        laggards.until.insert(hash, now + LAGGARD_EXPIRY);
    }

    fn lags(&self, text: &str) -> bool {
        let hash = self.hasher.hash_one(text);
        self.lock()
            .until
            .get(&hash)
            .is_some_and(|until| Instant::now() < *until)
    }

    fn lock(&self) -> MutexGuard<'_, Laggards> {
        self.laggards.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Laggards {
    fn sweep(&mut self, now: Instant) {
        if self.until.len() >= self.sweep_at.max(SMALLEST_SWEEP) {
            self.until.retain(|_, until| now < *until);
            self.sweep_at = 2 * self.until.len();
        }
    }
}

/// Waits to be first in the queue, and then for a permit.
async fn in_turn<'a>(queue: &sync::Mutex<()>, slots: &'a Semaphore) -> SemaphorePermit<'a> {
    let _first = queue.lock().await;
    acquire(slots).await
}

async fn acquire(slots: &Semaphore) -> SemaphorePermit<'_> {
    slots.acquire().await.expect("the semaphore is never closed")
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    const LONG: Duration = Duration::from_secs(10);

    #[test]
    fn timed_out_queries_get_only_half_of_the_concurrency_permits() {
        let slots = Slots::new(4);
        for text in ["a", "b", "c"] {
            slots.timed_out(text, LONG);
        }
        let held: Vec<_> = ["a", "b"]
            .map(|text| slots.acquire(&Queue::default(), text).now_or_never())
            .into();
        assert!(held.iter().all(Option::is_some));
        assert!(slots.acquire(&Queue::default(), "c").now_or_never().is_none());
        let others: Vec<_> = ["x", "y"]
            .map(|text| slots.acquire(&Queue::default(), text).now_or_never())
            .into();
        assert!(others.iter().all(Option::is_some));
        assert!(slots.acquire(&Queue::default(), "z").now_or_never().is_none());
    }

    #[test]
    fn timed_out_query_is_unrestricted_again_after_a_response() {
        let slots = Slots::new(2);
        for text in ["a", "b"] {
            slots.timed_out(text, LONG);
        }
        let _held = slots.acquire(&Queue::default(), "a").now_or_never().unwrap();
        assert!(slots.acquire(&Queue::default(), "b").now_or_never().is_none());
        slots.responded("b");
        assert!(slots.acquire(&Queue::default(), "b").now_or_never().is_some());
    }

    #[test]
    fn request_cancelled_within_500_ms_does_not_count_as_slow() {
        let slots = Slots::new(2);
        slots.timed_out("a", Duration::from_millis(499));
        assert!(!slots.lags("a"));
        slots.timed_out("a", MIN_SLOW_TIME);
        assert!(slots.lags("a"));
    }

    #[tokio::test(start_paused = true)]
    async fn timed_out_query_is_unrestricted_again_after_five_minutes() {
        let slots = Slots::new(2);
        slots.timed_out("a", LONG);
        tokio::time::advance(Duration::from_secs(299)).await;
        assert!(slots.lags("a"));
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(!slots.lags("a"));
    }

    #[tokio::test(start_paused = true)]
    async fn expired_records_of_timed_out_queries_are_removed() {
        let slots = Slots::new(2);
        for round in 0..100 {
            for text in 0..10 {
                slots.timed_out(&format!("{round} {text}"), LONG);
            }
            tokio::time::advance(LAGGARD_EXPIRY).await;
        }
        assert!(slots.lock().until.len() <= SMALLEST_SWEEP);
    }

    #[tokio::test(start_paused = true)]
    async fn r27_namespaces_get_free_slots_in_turn_and_one_alone_gets_all() {
        let (slots, start) = (Slots::new(4), Instant::now());
        let [busy, neighbor] = [(); 2].map(|()| Queue::default());
        let sent_at = async |queue| {
            let _slot = slots.acquire(queue, "slow").await;
            let sent = start.elapsed().as_secs();
            tokio::time::sleep(Duration::from_secs(3)).await;
            sent
        };
        let queues = [&busy; 20].into_iter().chain([&neighbor; 2]);
        let seconds = futures::future::join_all(queues.map(sent_at)).await;
        assert_eq!(seconds[..4], [0; 4]);
        assert_eq!(seconds[20], 3);
        assert!(seconds[21] <= 6, "{seconds:?}");
        assert_eq!(start.elapsed().as_secs(), 18, "no slot stays unused");
    }

    #[test]
    fn timed_out_query_can_still_run_if_the_concurrency_limit_is_one() {
        let slots = Slots::new(1);
        slots.timed_out("a", LONG);
        assert!(slots.acquire(&Queue::default(), "a").now_or_never().is_some());
    }
}
