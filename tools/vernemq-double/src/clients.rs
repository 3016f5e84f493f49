//! Simulates MQTT clients that connect, publish and receive, and the broker's handling of them.
//!
//! A message counts as acknowledged (PUBACK) when [`publish`] returns `Ok`.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::node::Node;
use crate::peers::Message;

/// The reason why a broker rejected a client's action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// No MQTT listener is running.
    #[error("connection refused")]
    NoListener,
    /// A member is down (CONNACK code 3, or no acknowledgement).
    #[error("server unavailable")]
    NotReady,
    /// The client is not connected to this node.
    #[error("not connected")]
    NotConnected,
}

/// Connects a client to this node, and moves its queue here. Returns whether the client resumed a session.
pub(crate) async fn connect(node: &Arc<Node>, client: &str, is_clean: bool) -> Result<bool, Refusal> {
    let holder = {
        let mut state = node.state();
        let listens = state.listeners.iter().any(|row| row.kind == "mqtt" && row.is_running);
        if !listens {
            return Err(Refusal::NoListener);
        }
        if !state.is_ready() && !state.knobs.allow_during_netsplit {
            state.counters.refused += 1;
            return Err(Refusal::NotReady);
        }
        state.metadata.subscribers.get(client).cloned()
    };
    let is_known = holder.is_some();
    if let Some(holder) = holder.filter(|holder| holder != node.name()) {
        // If the old node is unreachable, its stored messages stay there.
        let message = Message::Drain {
            client: client.to_owned(),
        };
        let drained = node.call(&holder, &message).await.ok();
        let messages = drained.and_then(|messages| serde_json::from_value(messages).ok());
        node.change_queue(client, |state| state.enqueue(client, messages.unwrap_or_default()));
    }
    node.change_queue(client, |state| {
        state.counters.opened += 1;
        let queue = state.queues.entry(client.to_owned()).or_default();
        (queue.is_online, queue.is_clean) = (true, is_clean);
        if is_clean {
            queue.messages.clear();
        }
    });
    node.remap(client, Some(node.name())).await;
    Ok(is_known && !is_clean)
}

/// Disconnects a client, and removes its subscription if the session was clean.
pub(crate) async fn disconnect(node: &Arc<Node>, client: &str) {
    let is_gone = node.change_queue(client, |state| {
        state.disconnect(client) && !state.queues.contains_key(client)
    });
    if is_gone {
        node.remap(client, None).await;
    }
}

/// Publishes messages at this node for a subscriber on any node. `Ok` means only that the broker accepted them: they
/// are dropped if the subscriber's node is unreachable.
pub(crate) async fn publish(node: &Arc<Node>, client: &str, messages: Vec<String>) -> Result<(), Refusal> {
    let holder = {
        let mut state = node.state();
        if !state.is_ready() && !state.knobs.allow_during_netsplit {
            state.counters.refused += 1;
            return Err(Refusal::NotReady);
        }
        state.counters.published += messages.len() as u64;
        state.metadata.subscribers.get(client).cloned()
    };
    let count = messages.len() as u64;
    let arrived = match holder {
        Some(holder) if holder != node.name() => {
            let message = Message::Enqueue {
                client: client.to_owned(),
                messages,
            };
            node.call(&holder, &message).await.is_ok()
        }
        Some(_) => {
            node.change_queue(client, |state| state.enqueue(client, messages));
            true
        }
        None => false,
    };
    if !arrived {
        node.state().counters.dropped += count;
    }
    Ok(())
}

/// Returns and acknowledges all messages that wait for a connected client.
pub(crate) fn receive(node: &Node, client: &str) -> Result<Vec<String>, Refusal> {
    node.change_queue(client, |state| {
        let queue = state.queues.get_mut(client).filter(|queue| queue.is_online);
        let messages = std::mem::take(&mut queue.ok_or(Refusal::NotConnected)?.messages);
        state.counters.delivered += messages.len() as u64;
        Ok(messages)
    })
}
