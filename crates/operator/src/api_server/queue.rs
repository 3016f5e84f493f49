//! Who may send to the API server next (R28): a fixed number of places, given by priority, and every tenth by age.
//!
//! Knows nothing of requests or deadlines. Whoever stops waiting drops the future, and has left the queue.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

/// Requests in flight at once, each on a connection of its own. A thousand at once take longer than 16 at a time.
pub(crate) const PLACES: usize = 16;

/// Events take so many at most: if they hang, they leave the others to what changes sizes.
const PLACES_FOR_EVENTS: usize = 4;

/// One place of so many goes to whoever has waited longest, so that nobody waits for ever.
const BY_AGE: u64 = 10;

/// So many changes of size within so long are a surge. A status costs the API server several times as much as one of them, so statuses
/// and events wait for its end.
const SURGE: (usize, Duration) = (100, Duration::from_secs(2));

/// One that lasts longer is the normal state, and nobody waits for its end.
const LONGEST_SURGE: Duration = Duration::from_mins(1);

/// The longest `Retry-After` of API Priority and Fairness (`k8s.io/apiserver/pkg/util/flowcontrol/dropped_requests_tracker.go`).
const LONGEST_PAUSE: Duration = Duration::from_secs(32);

/// What is to be sent, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    /// A target wakes, or has fewer replicas than its minimum.
    Restore,
    /// What a decision waits for, which may be any of the following.
    Read,
    /// By this factor, in thousandths.
    ScaleUp(Reverse<u64>),
    ScaleDown,
    Status,
    Event,
}

impl Priority {
    /// Of each, in their order.
    pub(crate) const NAMES: [&str; 6] = ["restore", "read", "scale_up", "scale_down", "status", "event"];

    const fn changes_a_size(self) -> bool {
        matches!(self, Self::Restore | Self::ScaleUp(_) | Self::ScaleDown)
    }

    const fn yields(self) -> bool {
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

/// What waits at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Backlog {
    /// How many, in the order of [`Priority::NAMES`].
    pub waiting: [usize; 6],
    /// For how long the oldest has.
    pub longest: Duration,
    /// Places given since the start.
    pub given: u64,
}

/// See the module. Clones are the same queue.
#[derive(Debug, Clone, Default)]
pub(crate) struct Queue {
    state: Arc<Mutex<State>>,
    /// Held by the one who looks for the end of a surge.
    lookout: Arc<tokio::sync::Mutex<()>>,
}

/// Since when somebody waits, and a number that nobody else has.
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
    /// When the last changes of size were given their places, the newest first.
    changes: VecDeque<Instant>,
    /// When there last began to be so many.
    began: Option<Instant>,
}

impl Surge {
    fn note_change(&mut self) {
        if !self.are_many() {
            self.began = Some(Instant::now());
        }
        self.changes.push_front(Instant::now());
        self.changes.truncate(SURGE.0);
    }

    fn are_many(&self) -> bool {
        self.changes.get(SURGE.0 - 1).is_some_and(|at| at.elapsed() < SURGE.1)
    }

    fn lasts(&self) -> bool {
        self.are_many() && self.began.is_some_and(|at| at.elapsed() < LONGEST_SURGE)
    }
}

/// The right to have one request in flight; until it is given, the entry that waits for it.
#[derive(Debug)]
pub(crate) struct Place {
    queue: Queue,
    priority: Priority,
    age: Age,
}

impl Queue {
    /// Waits for a place. `since` is earlier than now for whoever comes back with a newer decision.
    pub(crate) async fn enter(&self, priority: Priority, since: Instant) -> Place {
        let (give, given) = oneshot::channel();
        let place = Place {
            age: self.lock().enter(priority, since, give),
            queue: self.clone(),
            priority,
        };
        tokio::select! {
            biased;
            _ = given => {}
            () = self.look_out(), if priority.yields() => {}
        }
        while let Some(until) = self.paused_until() {
            tokio::time::sleep_until(until).await;
        }
        place
    }

    /// The end of a surge is no event, so one of those who yield looks for it, for all. Never returns.
    async fn look_out(&self) {
        let _alone = self.lookout.lock().await;
        loop {
            self.lock().give_places();
            sleep(SURGE.1).await;
        }
    }

    /// Nothing is sent for so long. The API server sees one client, so everybody waits.
    pub(crate) fn pause(&self, duration: Duration) {
        let mut state = self.lock();
        let until = Instant::now() + duration.min(LONGEST_PAUSE);
        state.paused_until = state.paused_until.max(Some(until));
    }

    pub(crate) fn backlog(&self) -> Backlog {
        let state = self.lock();
        let oldest = state.by_age.keys().next();
        let mut backlog = Backlog {
            longest: oldest.map(|(since, _)| since.elapsed()).unwrap_or_default(),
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
        self.give_places();
        age
    }

    fn remove(&mut self, priority: Priority, age: Age) -> Option<oneshot::Sender<()>> {
        self.by_age.remove(&age);
        self.by_priority.remove(&(priority, age))
    }

    fn give_places(&mut self) {
        while let Some((priority, age)) = self.next()
            && let Some(give) = self.remove(priority, age)
        {
            (self.taken, self.given) = (self.taken + 1, self.given + 1);
            self.taken_by_events += usize::from(priority == Priority::Event);
            if priority.changes_a_size() {
                self.surge.note_change();
            }
            // Whoever has just stopped waiting gives it back.
            let _ = give.send(());
        }
    }

    /// Whose turn it is, if a place is free.
    fn next(&self) -> Option<(Priority, Age)> {
        let is_by_age = (self.given + 1).is_multiple_of(BY_AGE);
        let oldest = self.by_age.first_key_value().filter(|_| is_by_age);
        let oldest = oldest.map(|(age, priority)| (*priority, *age));
        let may_go = |(priority, _): &(Priority, Age)| {
            self.taken < PLACES
                && (*priority != Priority::Event || self.taken_by_events < PLACES_FOR_EVENTS)
                && !(priority.yields() && self.surge.lasts())
        };
        oldest
            .into_iter()
            .chain(self.by_priority.keys().next().copied())
            .find(may_go)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut state = self.queue.lock();
        if state.remove(self.priority, self.age).is_none() {
            state.taken -= 1;
            state.taken_by_events -= usize::from(self.priority == Priority::Event);
            state.give_places();
        }
    }
}

#[cfg(test)]
mod tests;
