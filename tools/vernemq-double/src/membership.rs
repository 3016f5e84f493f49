//! Maintains the member list, and propagates changes to the other nodes.
//!
//! As in VerneMQ, a change is multicast at once, and gossiped to one random member every 15 s
//! (`vmq_swc_peer_service_gossip.erl:27`, `:100`). Two survivors can therefore disagree for a while.

use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Instant;

use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;

use crate::node::Node;
use crate::peers::Message;
use crate::state::Metadata;
use crate::versioned::Members;

/// The gossip interval in seconds (`vmq_swc_peer_service_gossip.erl:27`).
const GOSSIP: f64 = 15.0;
/// The seconds between checks that all members are running. The shorter interval below applies while one is down.
const RECHECK: f64 = 10.0;
const RECHECK_WHILE_NOT_READY: f64 = 2.0;
/// The seconds between join attempts, which never stop (docker-vernemq, `bin/join_cluster.sh`).
const JOIN_RETRY: f64 = 2.0;
/// The seconds that a node sleeps after multicasting a removal (`vmq_swc_plugin.erl:96-98`).
const MULTICAST: f64 = 1.0;

/// The reason why a join failed (`vmq_swc_peer_service.erl:47-79`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum JoinError {
    #[error("self_join")]
    SelfJoin,
    #[error("non_empty_node")]
    NonEmptyNode,
    #[error("not_reachable")]
    NotReachable,
}

/// The result of removing a member (`vmq_swc_plugin.erl:76`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Removal {
    Removed,
    NotPresent,
}

/// Joins the cluster of `discovery` by merging its state, and sends the result to all members. Does not wait for them
/// to converge.
pub(crate) async fn join(node: &Arc<Node>, discovery: &str) -> Result<(), JoinError> {
    if discovery == node.name() {
        return Err(JoinError::SelfJoin);
    }
    let (has_history, mut members) = {
        let state = node.state();
        (state.has_history, state.members.clone())
    };
    if has_history {
        return Err(JoinError::NonEmptyNode);
    }
    let theirs: Members = fetch(node, discovery, &Message::SendMembers).await?;
    let metadata: Metadata = fetch(node, discovery, &Message::SendMetadata).await?;
    members.merge(theirs);
    let delay = node.options.scaled(node.state().knobs.hears_keys_after_seconds);
    node.state().keys_arrive = Some(Instant::now() + delay);
    // A node that was removed earlier adds itself again.
    if !members.contains(node.name()) {
        members.put(node.name(), true);
    }
    let all = members.keys();
    node.broadcast(&all, &Message::Members(members.clone())).await;
    receive_members(node, members).await;
    node.merge_metadata(metadata);
    let merged = node.state().metadata.clone();
    node.broadcast(&all, &Message::Metadata(merged)).await;
    Ok(())
}

async fn fetch<T: serde::de::DeserializeOwned>(node: &Node, name: &str, message: &Message) -> Result<T, JoinError> {
    let response = node.call(name, message).await.map_err(|_| JoinError::NotReachable)?;
    serde_json::from_value(response).map_err(|_| JoinError::NotReachable)
}

/// Removes a member as `vmq_swc_plugin.erl:72-91` does: multicasts the change, sleeps a second, and then deletes *this*
/// node's state file, whichever node left.
pub(crate) async fn remove(node: &Arc<Node>, name: &str) -> Removal {
    let (recipients, members) = {
        let state = node.state();
        if !state.members.contains(name) {
            return Removal::NotPresent;
        }
        let recipients = state.members.keys();
        let mut members = state.members.clone();
        members.remove(name);
        (recipients, members)
    };
    node.broadcast(&recipients, &Message::Members(members.clone())).await;
    merge_members(node, members).await;
    node.sleep(MULTICAST).await;
    node.forget_members_on_disk();
    Removal::Removed
}

/// Merges a member list from another node, after the delay in the knob `hears_after_seconds`.
pub(crate) async fn receive_members(node: &Arc<Node>, members: Members) {
    let late = node.state().knobs.hears_after_seconds;
    if late > 0.0 {
        let node = Arc::clone(node);
        tokio::spawn(async move {
            node.sleep(late).await;
            merge_members(&node, members).await;
        });
    } else {
        merge_members(node, members).await;
    }
}

async fn merge_members(node: &Arc<Node>, members: Members) {
    let changed = node.change_members(|state| {
        let changed = state.members.merge(members);
        if changed {
            // Stop monitoring nodes that are no longer members (`vmq_cluster.erl:199-217`).
            let listed = state.members.clone();
            state.readiness.members.retain(|name, _| listed.contains(name));
        }
        changed
    });
    if changed {
        watch_members(node);
        node.check_ready().await;
    }
}

/// Spawns the node's background tasks.
pub(crate) fn run(node: &Arc<Node>) {
    watch_members(node);
    tokio::spawn(gossip(Arc::clone(node)));
    tokio::spawn(recheck(Arc::clone(node)));
    if node.options.discover {
        tokio::spawn(join_for_ever(Arc::clone(node)));
    }
}

async fn gossip(node: Arc<Node>) {
    loop {
        node.rest(GOSSIP).await;
        let (members, metadata) = {
            let state = node.state();
            (state.members.clone(), state.metadata.clone())
        };
        let others: Vec<_> = members.keys().into_iter().filter(|name| name != node.name()).collect();
        if let Some(one) = any(&others) {
            let one = [one.clone()];
            node.broadcast(&one, &Message::Members(members)).await;
            node.broadcast(&one, &Message::Metadata(metadata)).await;
        }
    }
}

async fn recheck(node: Arc<Node>) {
    loop {
        node.check_ready().await;
        let is_ready = node.state().readiness.is_ready;
        node.rest(if is_ready { RECHECK } else { RECHECK_WHILE_NOT_READY })
            .await;
    }
}

/// Keeps trying to join the first other pod, which is chosen only once (bin/vernemq.sh:173-188).
async fn join_for_ever(node: Arc<Node>) {
    let Some(host) = node.peers.neighbours().into_iter().next() else {
        return;
    };
    let discovery = format!("VerneMQ@{host}");
    loop {
        // Ignore the result, which the real image only logs.
        let _ = join(&node, &discovery).await;
        node.rest(JOIN_RETRY).await;
    }
}

/// Simulates Erlang's `nodedown`: keeps a connection to each member, and rechecks readiness as soon as one closes.
fn watch_members(node: &Arc<Node>) {
    for name in node.members() {
        if name != node.name() && node.peers.start_watching(&name) {
            tokio::spawn(watch(Arc::clone(node), name));
        }
    }
}

async fn watch(node: Arc<Node>, name: String) {
    while node.state().members.contains(&name) {
        if let Some(address) = node.peers.address(&name)
            && let Ok(mut stream) = TcpStream::connect(address).await
        {
            node.check_ready().await;
            // No data is ever sent, so the read returns only when the connection closes.
            let _ = stream.read(&mut [0]).await;
            node.check_ready().await;
        }
        node.rest(RECHECK_WHILE_NOT_READY).await;
    }
    node.peers.stop_watching(&name);
}

/// Returns a random element.
pub(crate) fn any<T>(of: &[T]) -> Option<&T> {
    let length = u64::try_from(of.len()).ok().filter(|length| *length > 0)?;
    let drawn = RandomState::new().hash_one(0) % length;
    of.get(usize::try_from(drawn).ok()?)
}
