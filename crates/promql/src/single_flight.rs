//! Deduplicates identical requests ("single flight"), and caches their responses briefly.
//!
//! A caller reuses a request in flight, or a cached response, if it is recent enough for that caller. Age counts from
//! when the request was sent, so no caller gets older data than it allows. Callers may cancel at any time. The request
//! continues while at least one caller waits. Otherwise it is cancelled, which releases its concurrency permit.

use std::collections::HashMap;
use std::fmt;
use std::future::{self, Future};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared, WeakShared};
use tokio::time::Instant;

/// The default number of entries above which responses are no longer cached. Requests in flight are limited only by the
/// number of callers.
const MAX_ENTRIES: usize = 1024;
/// The smallest cache size at which expired entries are removed.
const SMALLEST_SWEEP: usize = 64;
/// The interval after which the next request removes expired entries even from a small cache, because one response can
/// take megabytes.
const LATEST_SWEEP: Duration = Duration::from_secs(5);

/// A future that several callers wait for.
type Flight<A> = Shared<BoxFuture<'static, A>>;

/// The requests in flight and the cached responses, by request key.
#[derive(Debug)]
pub struct SingleFlight<A: Clone>(Mutex<Cache<A>>);

#[derive(Debug)]
struct Cache<A: Clone> {
    entries: HashMap<Arc<str>, Entry<A>>,
    max_entries: usize,
    /// The cache size at which expired entries are removed next. It is twice the size after the last cleanup, so the
    /// amortized cost per request is constant.
    sweep_at: usize,
    swept: Instant,
}

#[derive(Debug)]
struct Entry<A: Clone> {
    sent: Sent,
    state: State<A>,
}

enum State<A: Clone> {
    InFlight(WeakShared<BoxFuture<'static, A>>),
    Answered { answer: A, until: Instant },
}

/// The time when a request was sent. It is unset while the request waits for a concurrency permit.
#[derive(Debug, Clone, Default)]
pub struct Sent(Arc<OnceLock<Instant>>);

/// A caller's limits on reusing the requests and responses of other callers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sharing {
    /// The maximum age of a cached response. With `None`, the caller only reuses requests in flight, and caches
    /// nothing.
    pub answered: Option<Duration>,
    /// The maximum age of a request in flight that the caller may reuse.
    pub under_way: Duration,
    /// The earliest send time of a request or response that the caller reuses.
    pub not_before: Option<Instant>,
}

/// A pending response, which may come from another caller's request.
pub struct Pending<A: Clone> {
    /// The future that resolves to the response.
    pub answer: Flight<A>,
    /// Whether the caller reuses another caller's request or response.
    pub joined: bool,
    /// When the request was sent.
    pub sent: Sent,
}

impl<A: Clone> fmt::Debug for Pending<A> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Pending")
            .field("joined", &self.joined)
            .finish_non_exhaustive()
    }
}

impl<A: Clone + Send + Sync + 'static> SingleFlight<A> {
    /// Creates an empty cache.
    pub fn new() -> Arc<Self> {
        Self::with_max_entries(MAX_ENTRIES)
    }

    /// Creates an empty cache that keeps at most this many responses.
    pub(crate) fn with_max_entries(max_entries: usize) -> Arc<Self> {
        Arc::new(Self(Mutex::new(Cache {
            entries: HashMap::new(),
            max_entries,
            sweep_at: SMALLEST_SWEEP,
            swept: Instant::now(),
        })))
    }

    /// Starts a request, or reuses one with the same key. `work` runs only while a caller polls it. `keep` decides
    /// whether a response may be cached.
    pub fn ask<W>(
        self: &Arc<Self>,
        key: &Arc<str>,
        sharing: Sharing,
        keep: fn(&A) -> bool,
        work: impl FnOnce(Sent) -> W,
    ) -> Pending<A>
    where
        W: Future<Output = A> + Send + 'static,
    {
        let mut cache = self.lock();
        if let Some(entry) = cache.entries.get(key)
            && let Some(answer) = entry.usable(sharing)
        {
            let sent = entry.sent.clone();
            return Pending {
                answer,
                joined: true,
                sent,
            };
        }
        let sent = Sent::default();
        let answer = self.flight(key, &sent, sharing, keep, work(sent.clone()));
        cache.sweep();
        if let Some(under_way) = answer.downgrade() {
            cache.entries.insert(
                Arc::clone(key),
                Entry {
                    sent: sent.clone(),
                    state: State::InFlight(under_way),
                },
            );
        }
        Pending {
            answer,
            joined: false,
            sent,
        }
    }

    /// Removes expired responses, if that is due.
    pub(crate) fn sweep(&self) {
        self.lock().sweep();
    }

    /// Returns when the request with this key was last sent, if it is still in flight or cached.
    pub fn sent(&self, key: &str) -> Option<Instant> {
        self.lock().entries.get(key)?.sent.time()
    }

    fn flight(
        self: &Arc<Self>,
        key: &Arc<str>,
        sent: &Sent,
        sharing: Sharing,
        keep: fn(&A) -> bool,
        work: impl Future<Output = A> + Send + 'static,
    ) -> Flight<A> {
        let (share, key, sent) = (Arc::clone(self), Arc::clone(key), sent.clone());
        let request = async move {
            let answer = work.await;
            let cache = keep(&answer).then(|| answer.clone()).zip(sharing.answered);
            share.lock().complete(&key, &sent, cache);
            answer
        };
        request.boxed().shared()
    }

    fn lock(&self) -> MutexGuard<'_, Cache<A>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<A: Clone + Send + Sync + 'static> Cache<A> {
    /// Caches a response until its maximum age. Removes the entry if there is nothing to cache, or the cache is full.
    fn complete(&mut self, key: &Arc<str>, sent: &Sent, answer: Option<(A, Duration)>) {
        let room = self.entries.len() <= self.max_entries;
        let Some(entry) = self.entries.get_mut(key).filter(|entry| entry.sent.is(sent)) else {
            return;
        };
        match answer.filter(|_| room) {
            Some((answer, age)) => {
                entry.state = State::Answered {
                    answer,
                    until: sent.now() + age,
                }
            }
            None => drop(self.entries.remove(key)),
        }
    }

    /// Removes expired responses and cancelled requests, if a sweep is due.
    fn sweep(&mut self) {
        let now = Instant::now();
        if self.entries.len() >= self.sweep_at || now >= self.swept + LATEST_SWEEP {
            self.swept = now;
            self.entries.retain(|_, entry| entry.is_alive(now));
            self.sweep_at = (2 * self.entries.len()).max(SMALLEST_SWEEP);
        }
    }
}

impl<A: Clone + Send + Sync + 'static> Entry<A> {
    fn usable(&self, sharing: Sharing) -> Option<Flight<A>> {
        if self.sent.0.get().is_some_and(|sent| Some(*sent) < sharing.not_before) {
            return None;
        }
        match &self.state {
            State::InFlight(flight) if self.sent.is_within(sharing.under_way) => flight.upgrade(),
            State::Answered { answer, until: _ } if self.sent.is_within(sharing.answered?) => {
                Some(future::ready(answer.clone()).boxed().shared())
            }
            State::InFlight(_) | State::Answered { .. } => None,
        }
    }

    fn is_alive(&self, now: Instant) -> bool {
        match &self.state {
            State::InFlight(flight) => flight.upgrade().is_some(),
            State::Answered { answer: _, until } => now <= *until,
        }
    }
}

impl Sent {
    /// Records the current time as the send time, unless one is set already, and returns the send time.
    pub fn now(&self) -> Instant {
        *self.0.get_or_init(Instant::now)
    }

    /// Returns the send time, if the request has been sent.
    pub(crate) fn time(&self) -> Option<Instant> {
        self.0.get().copied()
    }

    fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    fn is_within(&self, age: Duration) -> bool {
        self.0.get().is_none_or(|sent| sent.elapsed() <= age)
    }
}

impl<A: Clone> fmt::Debug for State<A> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::InFlight(_) => "InFlight",
            Self::Answered { .. } => "Answered",
        })
    }
}

#[cfg(test)]
mod tests;
