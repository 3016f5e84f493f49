//! A semaphore whose capacity can change, and which serves its queues in turn.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;
use tokio::time::Instant;

/// The position of a request within its queue: the time since which it has waited, or `None` for the front.
pub(super) type Place = Option<Instant>;

/// The queue, the place and the arrival number of a request.
type Key = (u64, Place, u64);

/// A limit on concurrent requests.
#[derive(Debug)]
pub(super) struct Gate(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    capacity: usize,
    admitted: usize,
    waiting: BTreeMap<Key, oneshot::Sender<()>>,
    arrivals: u64,
    /// The first queue that may have the next turn.
    next_queue: u64,
}

/// A request that waits or has been admitted. Dropping it gives up its place or its permit.
#[derive(Debug)]
pub(super) struct Pass<'a> {
    gate: &'a Gate,
    key: Key,
}

impl Gate {
    pub(super) fn new(capacity: usize) -> Self {
        Self(Mutex::new(State {
            capacity,
            ..State::default()
        }))
    }

    /// Waits for a permit.
    pub(super) async fn enter(&self, queue: u64, place: Place) -> Pass<'_> {
        let (admit, admitted) = oneshot::channel();
        let pass = {
            let mut state = self.lock();
            state.arrivals += 1;
            let key = (queue, place, state.arrivals);
            state.waiting.insert(key, admit);
            state.admit();
            Pass { gate: self, key }
        };
        admitted.await.expect("only the pass removes an entry without a signal");
        pass
    }

    /// Changes the capacity. Requests that were admitted keep their permits.
    pub(super) fn resize(&self, capacity: usize) {
        let mut state = self.lock();
        state.capacity = capacity;
        state.admit();
    }

    pub(super) fn admitted(&self) -> usize {
        self.lock().admitted
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn admit(&mut self) {
        while self.admitted < self.capacity {
            let mut keys = self.waiting.range((self.next_queue, None, 0)..).chain(&self.waiting);
            let Some((&key, _)) = keys.next() else { return };
            self.next_queue = key.0.wrapping_add(1);
            self.admitted += 1;
            if let Some(admit) = self.waiting.remove(&key) {
                // If the request is being cancelled, its pass returns the permit.
                let _ = admit.send(());
            }
        }
    }
}

impl Drop for Pass<'_> {
    fn drop(&mut self) {
        let mut state = self.gate.lock();
        if state.waiting.remove(&self.key).is_none() {
            state.admitted -= 1;
            state.admit();
        }
    }
}
