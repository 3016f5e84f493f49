//! One simulated node: its locked state, its data directory and its connections to other members.
//!
//! All changes to persistent state go through this module, and are written to disk before other nodes are notified.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use serde_json::Value;
use tokio::sync::Notify;

use crate::options::NodeOptions;
use crate::peers::{Message, Peers, Unreachable};
use crate::state::{Metadata, State};
use crate::store::{Persisted, Store};

/// The state shared by all handlers and tasks of one node.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) options: NodeOptions,
    pub(crate) peers: Peers,
    state: Mutex<State>,
    store: Store,
    /// A notification that the process should exit.
    pub(crate) stop: Notify,
}

impl Node {
    /// Restores a node from its data directory.
    pub(crate) fn open(options: NodeOptions) -> io::Result<Arc<Self>> {
        let store = Store::open(&options.data_directory)?;
        let mut state = State::new(&options);
        match store.members()? {
            Some(members) => state.members = members,
            None => store.save_members(&state.members)?,
        }
        let Persisted { has_history, metadata } = store.kept()?;
        (state.has_history, state.metadata) = (has_history, metadata);
        state.queues = store.queues()?;
        let peers = Peers::new(&options)?;
        Ok(Arc::new(Self {
            options,
            peers,
            state: Mutex::new(state),
            store,
            stop: Notify::new(),
        }))
    }

    pub(crate) fn name(&self) -> &str {
        &self.options.name
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sleeps for one of VerneMQ's durations, scaled by `--time-scale`.
    pub(crate) async fn sleep(&self, seconds: f64) {
        tokio::time::sleep(self.options.scaled(seconds)).await;
    }

    /// Sleeps between two rounds of a background task. There is a minimum, because many nodes share one machine.
    pub(crate) async fn rest(&self, seconds: f64) {
        const LEAST: Duration = Duration::from_millis(400);
        tokio::time::sleep(self.options.scaled(seconds).max(LEAST)).await;
    }

    pub(crate) fn members(&self) -> Vec<String> {
        self.state().members.keys()
    }

    /// Returns whether the named node is reachable. A node can always reach itself.
    pub(crate) async fn pings(&self, name: &str) -> bool {
        name == self.name() || self.call(name, &Message::Ping).await.is_ok()
    }

    /// Returns whether the named node is reachable and not stopping.
    async fn runs(&self, name: &str) -> bool {
        if name == self.name() {
            return !self.state().is_stopping;
        }
        self.call(name, &Message::Ping).await.is_ok_and(|runs| runs == true)
    }

    /// Sends a message to another node, and returns its response.
    pub(crate) async fn call(&self, name: &str, message: &Message) -> Result<Value, Unreachable> {
        let cut_off = self.state().knobs.unreachable.contains(name);
        if cut_off {
            return Err(Unreachable::cut_off(name));
        }
        self.peers.call(name, message).await
    }

    /// Sends a message to the other nodes in `names`, and ignores failures.
    pub(crate) async fn broadcast(&self, names: &[String], message: &Message) {
        let others = names.iter().filter(|name| *name != self.name());
        join_all(others.map(|name| self.call(name, message))).await;
    }

    /// Changes the member list, and persists it.
    pub(crate) fn change_members<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state();
        let changed = change(&mut state);
        self.kept(self.store.save_members(&state.members));
        changed
    }

    /// Deletes the persisted member list. This process keeps its members, but the next start is that of a lone node.
    pub(crate) fn forget_members_on_disk(&self) {
        self.kept(self.store.forget_members());
    }

    /// Changes the metadata, persists it, and sends the delta that `change` returns to all members.
    pub(crate) async fn write_metadata(&self, change: impl FnOnce(&mut Metadata) -> Metadata) {
        let (delta, members) = {
            let mut state = self.state();
            state.has_history = true;
            let delta = change(&mut state.metadata);
            self.save_metadata(&state);
            (delta, state.members.keys())
        };
        self.broadcast(&members, &Message::Metadata(delta)).await;
    }

    /// Records which node holds this client's queue, or with `None` that no node does.
    pub(crate) async fn remap(&self, client: &str, to: Option<&str>) {
        self.write_metadata(|metadata| {
            match to {
                Some(node) => metadata.subscribers.put(client, node.to_owned()),
                None => metadata.subscribers.remove(client),
            }
            Metadata {
                subscribers: metadata.subscribers.delta(client),
                ..Metadata::default()
            }
        })
        .await;
    }

    /// Merges and persists metadata from another node.
    pub(crate) fn merge_metadata(&self, delta: Metadata) {
        let mut state = self.state();
        state.metadata.merge(delta);
        state.has_history = true;
        self.save_metadata(&state);
    }

    /// Changes one client's queue, and persists it.
    pub(crate) fn change_queue<T>(&self, client: &str, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state();
        let changed = change(&mut state);
        self.kept(self.store.save_queue(client, state.queues.get(client)));
        changed
    }

    /// Checks whether every member is running, as `vmq_cluster:check_ready` does.
    pub(crate) async fn check_ready(&self) {
        let members = self.members();
        let found = members.into_iter().map(|name| async move {
            let runs = self.runs(&name).await;
            (name, runs)
        });
        let found: BTreeMap<String, bool> = join_all(found).await.into_iter().collect();
        let mut state = self.state();
        // Ignore members that left during the check.
        let found = found
            .into_iter()
            .filter(|(name, _)| state.members.contains(name))
            .collect();
        state.record_check(found);
    }

    fn save_metadata(&self, state: &State) {
        let kept = Persisted {
            has_history: state.has_history,
            metadata: state.metadata.clone(),
        };
        self.kept(self.store.keep(&kept));
    }

    /// Panics if a write failed, so that the node does not continue with unsaved state.
    fn kept(&self, outcome: io::Result<()>) {
        if let Err(error) = outcome {
            panic!("failed to write to {}: {error}", self.options.data_directory.display());
        }
    }

    /// Makes this process exit after the duration of a graceful stop.
    pub(crate) fn begin_stop(self: &Arc<Self>) {
        let node = Arc::clone(self);
        let seconds = {
            let mut state = node.state();
            state.is_stopping = true;
            state.knobs.stop_seconds
        };
        let delay = self.options.scaled(seconds).max(Duration::from_millis(20));
        tokio::spawn(async move {
            tokio::time::sleep(delay).await;
            node.stop.notify_one();
        });
    }
}
