//! Limits the concurrent requests to a source (R27). Each request needs a slot, which is a concurrency permit. The number
//! of slots follows what the source can take (`limit`).
//!
//! Namespaces are served in turn. Within one, probes go first, because they complete an evaluation that has begun. A
//! query keeps its place from one evaluation to the next until it has had its turn, so none starves.
//!
//! A query whose last request timed out is called a laggard. All laggards together may use only half of the lowest
//! number of slots. So hanging queries can block the others only once, until their first timeout.

mod gate;
mod limit;

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use autoscaler_core::{Failure, FailureClass};
use tokio::time::{Instant, timeout_at};

use self::gate::{Gate, Pass};
use self::limit::{Demand, Limit};
use crate::single_flight::Pending;

/// The minimum time that a request must have been in flight for its query to count as slow. A request that is cancelled
/// sooner might still have been fast.
const MIN_SLOW_TIME: Duration = Duration::from_millis(500);
/// How long an unanswered query is remembered after its last attempt. It is longer than the longest interval.
const EXPIRY: Duration = Duration::from_mins(65);
/// The smallest number of unanswered queries at which expired entries are removed.
const SMALLEST_SWEEP: usize = 64;

/// The concurrency permits for the requests to one source.
#[derive(Debug)]
pub struct Slots {
    all: Gate,
    for_laggards: Gate,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    limit: Limit,
    /// The queries without a response, by their hashes. A collision is harmless: it only moves a query in its queue.
    unanswered: HashMap<u64, Unanswered>,
    sweep_at: usize,
}

#[derive(Debug, Clone, Copy)]
struct Unanswered {
    since: Instant,
    last_attempt: Instant,
    /// How its last request failed, if it has had one.
    failure: Option<Ending>,
}

/// A permit to have one request in flight. Dropping it without [`Slot::end`] counts as a timeout.
#[derive(Debug)]
pub struct Slot<'a> {
    slots: &'a Slots,
    query: u64,
    queued: Instant,
    sent: Instant,
    ending: Ending,
    has_failed_before: bool,
    _among_laggards: Option<Pass<'a>>,
    _among_all: Pass<'a>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ending {
    Response,
    Timeout,
    Rejection { is_quota: bool },
}

impl Slots {
    /// Creates the slots for requests with this timeout. Their number stays within `range`.
    pub fn new(range: &RangeInclusive<u32>, timeout: Duration) -> Self {
        let limit = Limit::new(range, timeout);
        Self {
            all: Gate::new(limit.value()),
            for_laggards: Gate::new(limit.value().div_ceil(2)),
            state: Mutex::new(State {
                limit,
                unanswered: HashMap::new(),
                sweep_at: SMALLEST_SWEEP,
            }),
        }
    }

    /// Waits for a permit to send a query of this namespace.
    pub async fn acquire(&self, namespace: &str, query: impl Hash, is_probe: bool) -> Slot<'_> {
        let hasher = BuildHasherDefault::<DefaultHasher>::new();
        let (queue, query) = (hasher.hash_one(namespace), hasher.hash_one(query));
        let Unanswered { since, failure, .. } = self.lock().attempt(query);
        let place = (!is_probe).then_some(since);
        let among_laggards = if failure == Some(Ending::Timeout) {
            Some(self.for_laggards.enter(queue, place).await)
        } else {
            None
        };
        Slot {
            queued: Instant::now(),
            _among_all: self.all.enter(queue, place).await,
            _among_laggards: among_laggards,
            has_failed_before: failure.is_some(),
            slots: self,
            query,
            sent: Instant::now(),
            ending: Ending::Timeout,
        }
    }

    /// Waits until `deadline` for a request that needs one of these slots.
    ///
    /// Gives up earlier if the request has no slot while a response could still arrive in time. Otherwise a saturated
    /// source would get each request just before it is cancelled, and would respond to none.
    pub async fn wait<T: Clone>(&self, pending: Pending<Result<T, Failure>>, deadline: Instant) -> Result<T, Failure> {
        let Pending { mut answer, sent, .. } = pending;
        let latency = self.lock().limit.latency();
        let began = Instant::now();
        let length = deadline - began;
        let margin = (2 * latency).min(length * 3 / 4);
        let mut response = timeout_at(deadline - margin, &mut answer).await;
        if response.is_err() && sent.time().is_some() {
            response = timeout_at(deadline, answer).await;
        }
        response.unwrap_or_else(|_| {
            let timeout = Failure::of(FailureClass::Timeout);
            if sent
                .time()
                .is_some_and(|sent| sent < began + MIN_SLOW_TIME.max(length / 2))
            {
                return Err(timeout);
            }
            Err(timeout.because(
                "the query had to wait for others and timed out, because the source is saturated or does not \
                 respond; give the source more capacity, or raise intervalSeconds",
            ))
        })
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Records an attempt to send a query, and returns what is known about it.
    fn attempt(&mut self, query: u64) -> Unanswered {
        let now = Instant::now();
        if self.unanswered.len() >= self.sweep_at {
            self.unanswered.retain(|_, known| now < known.last_attempt + EXPIRY);
            self.sweep_at = SMALLEST_SWEEP.max(2 * self.unanswered.len());
        }
        let known = self.unanswered.entry(query).or_insert(Unanswered {
            since: now,
            last_attempt: now,
            failure: None,
        });
        known.last_attempt = now;
        *known
    }
}

impl Slot<'_> {
    /// Releases the permit of a request that has ended, with its failure if it has one.
    pub fn end(mut self, failure: Option<&Failure>) {
        self.ending = match failure {
            Some(failure) if failure.class == FailureClass::Timeout => Ending::Timeout,
            Some(failure) if failure.class.is_absence() => Ending::Rejection {
                is_quota: failure.status == Some(429),
            },
            Some(_) | None => Ending::Response,
        };
    }
}

impl Drop for Slot<'_> {
    fn drop(&mut self) {
        let demand = Demand {
            in_flight: self.slots.all.admitted(),
            wait: self.sent - self.queued,
        };
        let mut state = self.slots.lock();
        match self.ending {
            Ending::Timeout if self.sent.elapsed() < MIN_SLOW_TIME => return,
            Ending::Response => state.limit.responded(self.sent, demand),
            // A query that fails every time says nothing about the source.
            _ if self.has_failed_before => {}
            Ending::Timeout => state.limit.timed_out(self.sent, demand),
            Ending::Rejection { is_quota } => state.limit.rejected(self.sent, is_quota),
        }
        if self.ending == Ending::Response {
            state.unanswered.remove(&self.query);
        } else if let Some(known) = state.unanswered.get_mut(&self.query) {
            // It has had its turn.
            (known.since, known.failure) = (Instant::now(), Some(self.ending));
        }
        self.slots.all.resize(state.limit.value());
    }
}

#[cfg(test)]
mod tests;
