//! Node-to-node messaging, as JSON over HTTP on one port. It replaces Erlang distribution and VerneMQ's message
//! channel.
//!
//! Host names are resolved from files, which stand in for a headless Service's DNS.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use autoscaler_testkit::hosts::Hosts;
use reqwest::Client;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::options::NodeOptions;
use crate::state::Metadata;
use crate::versioned::Members;

/// A message from one node to another.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Checks that the receiver is reachable. The response is false while it is stopping.
    Ping,
    /// Requests the receiver's readiness (`vmq_cluster:is_ready`).
    IsReady,
    /// Delivers a member list to merge.
    Members(Members),
    /// Requests the receiver's member list.
    SendMembers,
    /// Delivers metadata to merge.
    Metadata(Metadata),
    /// Requests all of the receiver's metadata.
    SendMetadata,
    /// Suspends the receiver's MQTT listeners.
    Suspend,
    /// Makes the receiver migrate its queues and leave the cluster.
    Leave {
        targets: Vec<String>,
        interval_seconds: f64,
        polls: u64,
    },
    /// Appends these messages to a client's queue.
    Enqueue { client: String, messages: Vec<String> },
    /// Takes over the queue of a client that has reconnected to the sender.
    Drain { client: String },
    /// Creates an empty queue to replace one that was lost with its node.
    ReplaceDeadQueue { client: String },
    /// Requests the receiver's part of `/status.json`.
    Status,
}

/// A message with its sender, so that the receiver can drop messages from partitioned nodes.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Envelope {
    pub(crate) from: String,
    pub(crate) message: Message,
}

/// The error for a node that does not respond.
#[derive(Debug, thiserror::Error)]
#[error("failed to reach {name}: {reason}")]
pub(crate) struct Unreachable {
    name: String,
    reason: String,
}

impl Unreachable {
    pub(crate) fn cut_off(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            reason: "cut off".to_owned(),
        }
    }
}

/// A client for the other nodes.
#[derive(Debug)]
pub(crate) struct Peers {
    name: String,
    hosts: Hosts,
    port: u16,
    timeout: Duration,
    client: Client,
    watched: Mutex<BTreeSet<String>>,
}

impl Peers {
    /// Marks a member as monitored. Returns false if it already was.
    pub(crate) fn start_watching(&self, name: &str) -> bool {
        self.watched().insert(name.to_owned())
    }

    pub(crate) fn stop_watching(&self, name: &str) {
        self.watched().remove(name);
    }

    fn watched(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.watched.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn new(options: &NodeOptions) -> io::Result<Self> {
        Ok(Self {
            name: options.name.clone(),
            hosts: Hosts::open(&options.hosts)?,
            port: options.peer_port,
            // `erpc:multicall` waits 5 s per node. The minimum allows for a busy machine.
            timeout: options.scaled(5.0).max(Duration::from_secs(10)),
            client: autoscaler_testkit::http::pooled_client(),
            watched: Mutex::default(),
        })
    }

    /// Returns the peer address of the named node, if its host name resolves.
    pub(crate) fn address(&self, name: &str) -> Option<SocketAddr> {
        let host = name.split_once('@').map_or(name, |(_, host)| host);
        // The name comes from a request, so prevent path traversal.
        let is_plain = !host.is_empty() && !host.contains('/') && !host.starts_with('.');
        let ip = is_plain.then(|| self.hosts.get(host)).flatten()?;
        Some((ip, self.port).into())
    }

    /// Returns the other hosts of the same Service, sorted. The real image gets them by listing pods.
    pub(crate) fn neighbours(&self) -> Vec<String> {
        let own = self.name.split_once('@').map_or("", |(_, host)| host);
        self.hosts.neighbours(own)
    }

    pub(crate) async fn call(&self, name: &str, message: &Message) -> Result<Value, Unreachable> {
        let failed = |reason: String| Unreachable {
            name: name.to_owned(),
            reason,
        };
        let address = self
            .address(name)
            .ok_or_else(|| failed("its host has no address".to_owned()))?;
        let envelope = Envelope {
            from: self.name.clone(),
            message: message.clone(),
        };
        let request = self
            .client
            .post(format!("http://{address}/peer"))
            .json(&envelope)
            .timeout(self.timeout(message));
        let body = autoscaler_testkit::http::answer(request).await.map_err(failed)?;
        serde_json::from_str(&body).map_err(|error| failed(error.to_string()))
    }

    /// Returns the timeout for a message. A leave is awaited practically forever, like a monitored Erlang process.
    fn timeout(&self, message: &Message) -> Duration {
        match message {
            Message::Leave { .. } => Duration::from_hours(1),
            Message::Ping
            | Message::IsReady
            | Message::Members(_)
            | Message::SendMembers
            | Message::Metadata(_)
            | Message::SendMetadata
            | Message::Suspend
            | Message::Enqueue { .. }
            | Message::Drain { .. }
            | Message::ReplaceDeadQueue { .. }
            | Message::Status => self.timeout,
        }
    }
}
