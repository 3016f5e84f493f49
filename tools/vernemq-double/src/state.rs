//! The in-memory state of one node. This module does no I/O and never waits.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::options::{Knobs, NodeOptions};
use crate::versioned::{Members, Versioned};

/// A client's session and its undelivered messages.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Queue {
    /// Whether the client is connected. Always false after a restart.
    #[serde(skip)]
    pub(crate) is_online: bool,
    /// Whether the session ends with the connection.
    pub(crate) is_clean: bool,
    /// The message IDs, oldest first.
    pub(crate) messages: Vec<String>,
}

/// A row of `listener show`. A deleted listener has no row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ListenerRow {
    pub(crate) kind: &'static str,
    pub(crate) address: String,
    pub(crate) port: u16,
    pub(crate) is_running: bool,
}

impl ListenerRow {
    pub(crate) fn is_mqtt(&self) -> bool {
        self.kind.starts_with("mqtt")
    }

    /// Renders the row as `vmq_listener_cli.erl:435` does, with the port as a string and the limits as numbers.
    pub(crate) fn row(&self, connections: usize) -> Value {
        let connections = if self.kind == "mqtt" { connections } else { 0 };
        json!({
            "type": self.kind, "status": self.status(), "address": self.address, "port": self.port.to_string(),
            "mountpoint": "", "max_conns": 10_000, "active_conns": connections, "all_conns": connections,
        })
    }

    pub(crate) fn status(&self) -> &'static str {
        if self.is_running { "running" } else { "suspended" }
    }
}

/// The metadata that is replicated to every member.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Metadata {
    /// The node that holds each client's queue.
    pub(crate) subscribers: Versioned<String>,
    /// The API keys, with their scopes.
    pub(crate) keys: Versioned<String>,
}

impl Metadata {
    pub(crate) fn merge(&mut self, other: Self) {
        self.subscribers.merge(other.subscribers);
        self.keys.merge(other.keys);
    }
}

/// The result of the last check of all members, which backs the netsplit counters and `/health`
/// (`vmq_cluster.erl:221`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Readiness {
    pub(crate) members: BTreeMap<String, bool>,
    pub(crate) is_ready: bool,
    pub(crate) netsplits_detected: u64,
    pub(crate) netsplits_resolved: u64,
}

/// The node's counters since its start.
#[derive(Debug, Clone, Default)]
pub(crate) struct Counters {
    pub(crate) published: u64,
    pub(crate) delivered: u64,
    pub(crate) queued: u64,
    pub(crate) dropped: u64,
    pub(crate) refused: u64,
    pub(crate) opened: u64,
    pub(crate) closed: u64,
}

/// The complete state of a node.
#[derive(Debug, Clone)]
pub(crate) struct State {
    pub(crate) members: Members,
    pub(crate) metadata: Metadata,
    /// Whether the node has ever written or received metadata. If so, it cannot join another cluster.
    pub(crate) has_history: bool,
    /// The time at which the API keys of a newly joined cluster become visible.
    pub(crate) keys_arrive: Option<Instant>,
    /// The API keys as first read. Only adding a key at this node refreshes them (`get_env` in `vmq_config.erl`).
    pub(crate) cached_keys: Option<Versioned<String>>,
    pub(crate) queues: BTreeMap<String, Queue>,
    pub(crate) listeners: Vec<ListenerRow>,
    pub(crate) readiness: Readiness,
    pub(crate) counters: Counters,
    pub(crate) knobs: Knobs,
    pub(crate) is_stopping: bool,
}

impl State {
    pub(crate) fn new(options: &NodeOptions) -> Self {
        let mut members = Versioned::default();
        members.put(&options.name, true);
        Self {
            members,
            metadata: Metadata::default(),
            has_history: false,
            keys_arrive: None,
            cached_keys: None,
            queues: BTreeMap::new(),
            listeners: listeners(options),
            readiness: Readiness {
                members: BTreeMap::from([(options.name.clone(), true)]),
                is_ready: true,
                netsplits_detected: 0,
                netsplits_resolved: 0,
            },
            counters: Counters::default(),
            knobs: options.knobs.clone(),
            is_stopping: false,
        }
    }

    /// Returns the keys that the API accepts, and caches them at the first call.
    pub(crate) fn keys(&mut self) -> &Versioned<String> {
        let have_arrived = self.keys_arrive.is_none_or(|at| at <= Instant::now());
        let stored = || {
            if have_arrived {
                self.metadata.keys.clone()
            } else {
                Versioned::default()
            }
        };
        self.cached_keys.get_or_insert_with(stored)
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.readiness.is_ready && !self.knobs.not_ready
    }

    pub(crate) fn online(&self) -> usize {
        self.queues.values().filter(|queue| queue.is_online).count()
    }

    /// Records the result of a check of all members, exactly as `vmq_cluster.erl:247-262` does.
    pub(crate) fn record_check(&mut self, found: BTreeMap<String, bool>) {
        let was_ready = self.readiness.is_ready;
        let is_ready = found.values().all(|ready| *ready);
        self.readiness.netsplits_detected += u64::from(was_ready && !is_ready);
        self.readiness.netsplits_resolved += u64::from(!was_ready && is_ready);
        self.readiness.is_ready = is_ready;
        self.readiness.members = found;
    }

    /// Deletes all MQTT listeners, and disconnects every client except those in the knob `stuck`.
    pub(crate) fn cut_clients(&mut self) {
        self.listeners.retain(|row| !row.is_mqtt());
        let stuck = self.knobs.stuck.clone();
        for client in self.queues.keys().cloned().collect::<Vec<_>>() {
            if !stuck.contains(&client) {
                self.disconnect(&client);
            }
        }
    }

    /// Disconnects a client, and returns whether it was connected.
    pub(crate) fn disconnect(&mut self, client: &str) -> bool {
        let Some(queue) = self.queues.get_mut(client).filter(|queue| queue.is_online) else {
            return false;
        };
        queue.is_online = false;
        self.counters.closed += 1;
        if queue.is_clean {
            self.queues.remove(client);
            self.metadata.subscribers.remove(client);
        }
        true
    }

    /// Appends messages to a client's queue, creating the queue if necessary.
    pub(crate) fn enqueue(&mut self, client: &str, messages: Vec<String>) {
        self.counters.queued += messages.len() as u64;
        let queue = self.queues.entry(client.to_owned()).or_default();
        let known: BTreeSet<String> = queue.messages.iter().cloned().collect();
        queue
            .messages
            .extend(messages.into_iter().filter(|message| !known.contains(message)));
    }
}

/// Returns the listeners that the image configures (docker-vernemq, bin/vernemq.sh:316-331).
fn listeners(options: &NodeOptions) -> Vec<ListenerRow> {
    let row = |kind, port| ListenerRow {
        kind,
        address: options.address.to_string(),
        port,
        is_running: true,
    };
    vec![
        row("http", options.api_port),
        row("vmq", options.peer_port),
        row("mqttws", 8080),
        row("mqtt", 1883),
    ]
}
