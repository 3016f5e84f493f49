//! Shares one pod watch among the targets in a namespace whose selectors require values of the same labels. The watch
//! caches only pods that match their selectors.
//!
//! A watch has a fixed set of selectors, so a new selector needs a new watch and a new list request. New selectors are
//! batched: new targets wait until the previous watch has completed its list, and then one watch starts for all
//! selectors. A thousand autoscalers thus cause only a few lists. Existing targets keep reading the previous watch
//! until the new one is ready.
//!
//! A watch with selectors that are no longer used is replaced in the same way. That is less urgent, because such a
//! watch only wastes memory. These targets have at most two watches, and both stop when the last target is gone.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use kube::Client;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::PodsError;
use super::cached_pod::CachedPod;
use super::selectors::{PodSelector, Selectors};
use super::watch::PodWatch;

/// How long an evaluation waits for the initial list of pods before it continues without pods.
const INITIAL_LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// The minimum time between the starts of two watches, so that targets that appear together share one new watch.
const BATCH_WINDOW: Duration = Duration::from_secs(2);

/// The interval at which the watch is checked for selectors that are no longer used.
const CLEANUP_INTERVAL: Duration = Duration::from_mins(1);

/// The pod watches for one set of label names in a namespace, and the selectors that use these labels.
pub(super) struct WatchGroup {
    name: String,
    client: Client,
    end: CancellationToken,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    /// The watch that targets read from.
    current: Option<Arc<PodWatch>>,
    /// The watch that replaces `current` as soon as it has completed its initial list.
    next: Option<Arc<PodWatch>>,
    /// The selectors in use, keyed by their text.
    subscriptions: HashMap<String, Weak<PodSelector>>,
    reviewed: Instant,
}

/// One target's handle to the pods that match its selector.
#[derive(Debug)]
pub(super) struct Subscriber {
    group: Arc<WatchGroup>,
    /// The selector, shared by all targets that have the same text.
    subscription: Arc<PodSelector>,
}

/// The next step of a target that wants to read its pods.
enum Step {
    Read(Arc<PodWatch>),
    /// This watch does not cover the target's selector. Wait until the next watch may start.
    Wait(Arc<PodWatch>),
}

impl fmt::Debug for WatchGroup {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("WatchGroup")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl WatchGroup {
    /// Creates the state without a watch. Watches start on demand, and stop when `end` is cancelled.
    pub(super) fn new(name: &str, client: Client, end: CancellationToken) -> Self {
        Self {
            name: name.to_owned(),
            client,
            end,
            state: Mutex::new(State {
                current: None,
                next: None,
                subscriptions: HashMap::new(),
                reviewed: Instant::now(),
            }),
        }
    }

    /// Registers a target's selector, and returns its handle.
    pub(super) fn subscribe(self: Arc<Self>, selector: PodSelector) -> Subscriber {
        let subscription = self.edit(|state| {
            let same = state.subscriptions.get(&selector.text).and_then(Weak::upgrade);
            same.unwrap_or_else(|| {
                let subscription = Arc::new(selector);
                state
                    .subscriptions
                    .insert(subscription.text.clone(), Arc::downgrade(&subscription));
                subscription
            })
        });
        Subscriber {
            group: self,
            subscription,
        }
    }

    fn edit<T>(&self, edit: impl FnOnce(&mut State) -> T) -> T {
        edit(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Starts a watch that covers all selectors in use.
    fn start_watch(&self, state: &mut State) -> Arc<PodWatch> {
        state
            .subscriptions
            .retain(|_, subscription| subscription.strong_count() > 0);
        let subscriptions = state.subscriptions.values().filter_map(Weak::upgrade);
        let selectors = Selectors::new(subscriptions.map(Arc::unwrap_or_clone).collect());
        state.reviewed = Instant::now();
        let end = self.end.child_token();
        Arc::new(PodWatch::begin(&self.client, &self.name, selectors, end))
    }

    fn next_step(&self, selector: &PodSelector) -> Step {
        self.edit(|state| {
            state.promote_next();
            let Some(current) = state.current.clone() else {
                let first = self.start_watch(state);
                return Step::Read(state.current.insert(first).clone());
            };
            if current.selectors.contains(selector) {
                if state.next.is_none() && state.has_unused_selectors(&current) {
                    state.next = Some(self.start_watch(state));
                }
                return Step::Read(current);
            }
            match state.next.clone() {
                Some(next) if next.selectors.contains(selector) => Step::Read(next),
                Some(next) => Step::Wait(next),
                None if current.may_be_replaced() => {
                    let next = self.start_watch(state);
                    Step::Read(state.next.insert(next).clone())
                }
                None => Step::Wait(current),
            }
        })
    }
}

impl State {
    /// Replaces the current watch with the next one, if that has completed its initial list.
    fn promote_next(&mut self) {
        if let Some(next) = self.next.take_if(|next| next.has_listed()) {
            self.current = Some(next);
        }
    }

    /// Returns whether the watch has selectors that are no longer used. Checks at most once per [`CLEANUP_INTERVAL`].
    fn has_unused_selectors(&mut self, watch: &PodWatch) -> bool {
        let now = Instant::now();
        if now < self.reviewed + CLEANUP_INTERVAL || !watch.has_listed() {
            return false;
        }
        self.reviewed = now;
        let is_used = |text: &str| {
            self.subscriptions
                .get(text)
                .is_some_and(|subscription| subscription.strong_count() > 0)
        };
        watch.selectors.iter().any(|selector| !is_used(&selector.text))
    }
}

impl PodWatch {
    /// Returns whether a replacement for this watch may start. This watch must have completed its initial list, and
    /// [`BATCH_WINDOW`] must have passed since it started.
    fn may_be_replaced(&self) -> bool {
        self.has_listed() && Instant::now() >= self.started_at() + BATCH_WINDOW
    }
}

impl Subscriber {
    /// Returns the selector as text.
    pub(super) fn selector(&self) -> &str {
        &self.subscription.text
    }

    /// Returns the name of the namespace.
    pub(super) fn namespace(&self) -> &str {
        &self.group.name
    }

    /// Returns the selector of the current watch, if it covers this target's pods.
    pub(super) fn combined_selector(&self) -> Option<Arc<str>> {
        let selectors = self
            .group
            .edit(|state| Some(state.current.as_ref()?.selectors.clone()))?;
        selectors
            .contains(&self.subscription)
            .then(|| selectors.combined.clone())
    }

    /// Returns the pods that match the selector.
    pub(super) async fn find(&self) -> Result<Vec<CachedPod>, PodsError> {
        let deadline = Instant::now() + INITIAL_LIST_TIMEOUT;
        loop {
            match self.group.next_step(&self.subscription) {
                Step::Read(watch) => {
                    let found = watch.find(&self.subscription, deadline).await;
                    // Switch to the new watch and drop the old one now, because the next evaluation in this namespace
                    // might be an hour away.
                    self.group.edit(State::promote_next);
                    return found;
                }
                Step::Wait(before) => {
                    before.listed(deadline).await?;
                    tokio::time::sleep_until(before.started_at() + BATCH_WINDOW).await;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
