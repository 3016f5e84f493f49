//! The priority queue for API server requests (R28). A request needs one of a fixed number of concurrency permits,
//! called *slots*. Nine of every ten permits go to the most urgent request, and the tenth goes to the oldest request.
//! [`crate::queueing`] explains how autoscalers use the queue.
//!
//! The queue only hands out permits. It does not send requests or apply timeouts. A caller leaves the queue by dropping
//! its future.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

/// The maximum number of concurrent requests, each on its own connection. Sending 1,000 requests at once takes longer
/// than sending them 16 at a time.
pub(crate) const SLOTS: usize = 16;

/// The maximum number of concurrent requests that create events. The limit keeps hanging event requests from blocking
/// scale writes.
const EVENT_SLOTS: usize = 4;

/// One in this many permits goes to the oldest waiting request, regardless of its priority. This prevents starvation.
const BY_AGE: u64 = 10;

/// A surge is this many scale writes within this duration. Status writes and events wait until the surge ends, because
/// a status write costs the API server several times as much as a scale write.
const SURGE: (usize, Duration) = (100, Duration::from_secs(2));

/// The longest time for which a surge of scale writes delays status writes and events. A longer surge counts as normal
/// load.
const LONGEST_SURGE: Duration = Duration::from_mins(1);

/// The longest pause of the queue, which equals the longest `Retry-After` of API Priority and Fairness
/// (`k8s.io/apiserver/pkg/util/flowcontrol/dropped_requests_tracker.go`).
const LONGEST_PAUSE: Duration = Duration::from_secs(32);

/// The priority of a request, most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    /// A scale-up from zero, or from below `minReplicas`.
    Restore,
    /// A read that a scaling decision depends on. It has a high priority, because it can lead to a write of any lower
    /// priority.
    Read,
    /// A scale-up, with the factor by which the replica count grows, in thousandths. Larger factors go first.
    ScaleUp(Reverse<u64>),
    ScaleDown,
    Status,
    Event,
}

impl Priority {
    /// The metric label of each priority, most urgent first.
    pub(crate) const NAMES: [&str; 6] = ["restore", "read", "scale_up", "scale_down", "status", "event"];

    const fn is_scale_write(self) -> bool {
        matches!(self, Self::Restore | Self::ScaleUp(_) | Self::ScaleDown)
    }

    const fn yields_to_surge(self) -> bool {
        matches!(self, Self::Status | Self::Event)
    }

    const fn index(self) -> usize {
        match self {
            Self::Restore => 0,
            Self::Read => 1,
            Self::ScaleUp(_) => 2,
            Self::ScaleDown => 3,
            Self::Status => 4,
            Self::Event => 5,
        }
    }
}

/// A snapshot of the requests that are waiting in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Backlog {
    /// The number of waiting requests per priority, in the order of [`Priority::NAMES`].
    pub waiting: [usize; 6],
    /// The wait time of the oldest request.
    pub longest: Duration,
    /// The total number of permits granted since the queue was created.
    pub given: u64,
}

/// The priority queue for API server requests. Clones share the same queue.
#[derive(Debug, Clone, Default)]
pub(crate) struct Queue {
    state: Arc<Mutex<State>>,
    /// The lock that lets only one waiting request at a time poll for the end of a surge of scale writes.
    surge_poller: Arc<tokio::sync::Mutex<()>>,
}

/// The time at which an entry started waiting, and a unique sequence number that breaks ties.
type Age = (Instant, u64);

#[derive(Debug, Default)]
struct State {
    by_priority: BTreeMap<(Priority, Age), oneshot::Sender<()>>,
    by_age: BTreeMap<Age, Priority>,
    taken: usize,
    taken_by_events: usize,
    entered: u64,
    given: u64,
    paused_until: Option<Instant>,
    surge: Surge,
}

#[derive(Debug, Default)]
struct Surge {
    /// The times at which the latest scale writes got their permits, newest first.
    changes: VecDeque<Instant>,
    /// The time at which the latest surge of scale writes began.
    began: Option<Instant>,
}

impl Surge {
    fn note_change(&mut self) {
        if !self.exceeds_threshold() {
            self.began = Some(Instant::now());
        }
        self.changes.push_front(Instant::now());
        self.changes.truncate(SURGE.0);
    }

    fn exceeds_threshold(&self) -> bool {
        self.changes.get(SURGE.0 - 1).is_some_and(|at| at.elapsed() < SURGE.1)
    }

    fn is_active(&self) -> bool {
        self.exceeds_threshold() && self.began.is_some_and(|at| at.elapsed() < LONGEST_SURGE)
    }
}

/// A concurrency permit for one request. Before the permit is granted, this value holds the request's place in the
/// queue.
#[derive(Debug)]
pub(crate) struct Slot {
    queue: Queue,
    priority: Priority,
    age: Age,
}

impl Queue {
    /// Waits for a concurrency permit. `since` is the time at which the caller began to wait. A caller that queues
    /// again with a newer decision passes the original time, so that it keeps its place.
    pub(crate) async fn enter(&self, priority: Priority, since: Instant) -> Slot {
        let (give, given) = oneshot::channel();
        let slot = Slot {
            age: self.lock().enter(priority, since, give),
            queue: self.clone(),
            priority,
        };
        tokio::select! {
            biased;
            _ = given => {}
            () = self.poll_for_surge_end(), if priority.yields_to_surge() => {}
        }
        while let Some(until) = self.paused_until() {
            tokio::time::sleep_until(until).await;
        }
        slot
    }

    /// Periodically tries to grant permits to waiting status writes and events, because nothing else wakes them when a
    /// surge of scale writes ends. Only one waiting request polls at a time. Never returns.
    async fn poll_for_surge_end(&self) {
        let _alone = self.surge_poller.lock().await;
        loop {
            self.lock().grant_slots();
            sleep(SURGE.1).await;
        }
    }

    /// Delays all queued requests for `duration`. The pause applies to every autoscaler, because the API server
    /// throttles the operator as one client.
    pub(crate) fn pause(&self, duration: Duration) {
        let mut state = self.lock();
        let until = Instant::now() + duration.min(LONGEST_PAUSE);
        state.paused_until = state.paused_until.max(Some(until));
    }

    /// Returns the wait time of the oldest request.
    pub(crate) fn longest_wait(&self) -> Duration {
        let oldest = self.lock().by_age.keys().next().copied();
        oldest.map_or_default(|(since, _)| since.elapsed())
    }

    pub(crate) fn backlog(&self) -> Backlog {
        let longest = self.longest_wait();
        let state = self.lock();
        let mut backlog = Backlog {
            longest,
            given: state.given,
            ..Backlog::default()
        };
        for priority in state.by_age.values() {
            backlog.waiting[priority.index()] += 1;
        }
        backlog
    }

    fn paused_until(&self) -> Option<Instant> {
        self.lock().paused_until.filter(|until| Instant::now() < *until)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn enter(&mut self, priority: Priority, since: Instant, give: oneshot::Sender<()>) -> Age {
        self.entered += 1;
        let age = (since, self.entered);
        self.by_priority.insert((priority, age), give);
        self.by_age.insert(age, priority);
        self.grant_slots();
        age
    }

    fn remove(&mut self, priority: Priority, age: Age) -> Option<oneshot::Sender<()>> {
        self.by_age.remove(&age);
        self.by_priority.remove(&(priority, age))
    }

    fn grant_slots(&mut self) {
        while let Some((priority, age)) = self.next()
            && let Some(give) = self.remove(priority, age)
        {
            (self.taken, self.given) = (self.taken + 1, self.given + 1);
            self.taken_by_events += usize::from(priority == Priority::Event);
            if priority.is_scale_write() {
                self.surge.note_change();
            }
            // Sending fails if the request has just stopped waiting. Dropping its `Slot` then releases the permit.
            let _ = give.send(());
        }
    }

    /// Returns the waiting request that gets the next permit, or `None` if no request may start now.
    fn next(&self) -> Option<(Priority, Age)> {
        let is_by_age = (self.given + 1).is_multiple_of(BY_AGE);
        let oldest = self.by_age.first_key_value().filter(|_| is_by_age);
        let oldest = oldest.map(|(age, priority)| (*priority, *age));
        let may_go = |(priority, _): &(Priority, Age)| {
            self.taken < SLOTS
                && (*priority != Priority::Event || self.taken_by_events < EVENT_SLOTS)
                && !(priority.yields_to_surge() && self.surge.is_active())
        };
        oldest
            .into_iter()
            .chain(self.by_priority.keys().next().copied())
            .find(may_go)
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut state = self.queue.lock();
        if state.remove(self.priority, self.age).is_none() {
            state.taken -= 1;
            state.taken_by_events -= usize::from(self.priority == Priority::Event);
            state.grant_slots();
        }
    }
}

#[cfg(test)]
mod tests;
