//! Simulates `cluster leave` (`vmq_server_cli.erl:324-457`), which does one of three things:
//!
//! - If the leaving node is unreachable, it is removed and its stored messages are lost.
//! - Otherwise, without `--kill_sessions`, its MQTT listeners are suspended.
//! - With `--kill_sessions`, it migrates its queues, leaves the cluster and stops.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::Value;
use tokio::sync::oneshot;

use crate::membership::{Removal, any, remove};
use crate::node::Node;
use crate::peers::Message;

/// The seconds before retrying a queue migration whose target is unreachable.
const MIGRATION_RETRY: f64 = 1.0;
/// The seconds between two rounds of `migrate` (`vmq_server_cli.erl:476`).
const ROUND: f64 = 0.1;
/// The seconds between two readiness checks of a member that is not ready (`vmq_server_cli.erl:495`).
const READINESS_RETRY: f64 = 1.0;

/// The flags of `cluster leave`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Flags {
    pub(crate) kill: bool,
    pub(crate) interval_seconds: u64,
    pub(crate) timeout_seconds: u64,
}

impl Default for Flags {
    fn default() -> Self {
        Self {
            kill: false,
            interval_seconds: 5,
            timeout_seconds: 60,
        }
    }
}

/// A crash of the Erlang process that executes a command. HTTP clients see a 500, and the command line a stack trace.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("crashed: {0}")]
pub(crate) struct Crash(pub(crate) &'static str);

/// Executes `cluster leave`, and returns its response text. Dropping the future cancels the request handler's part, but
/// not the work spawned on the leaving node.
pub(crate) async fn leave(node: &Arc<Node>, name: &str, flags: Flags) -> Result<String, Crash> {
    let mut targets = node.members();
    targets.retain(|target| target != name);
    if !node.pings(name).await {
        return forget(node, name, &targets).await;
    }
    if !flags.kill {
        suspend(node, name).await;
        return Ok("Done! Use -k to teardown and migrate existing sessions!".to_owned());
    }
    // A second call is not rejected, because the guard at :423 checks a process name that is never registered.
    until_consistent(node, &targets).await?;
    let polls = (flags.timeout_seconds / flags.interval_seconds).max(1);
    let order = Message::Leave {
        targets,
        interval_seconds: precise(flags.interval_seconds),
        polls,
    };
    if name == node.name() {
        return Ok(spawn(node, order).await.unwrap_or_else(|_| unknown("killed")));
    }
    match node.call(name, &order).await {
        Ok(Value::String(text)) => Ok(text),
        Ok(_) | Err(_) => Ok(unknown("noconnection")),
    }
}

/// Removes an unreachable member, and replaces its queues with empty ones on the survivors.
async fn forget(node: &Arc<Node>, name: &str, targets: &[String]) -> Result<String, Crash> {
    match remove(node, name).await {
        // VerneMQ ignores the result (:384), so removing an unknown name succeeds too.
        Removal::Removed | Removal::NotPresent => {}
    }
    until_consistent(node, targets).await?;
    if targets.is_empty() {
        return Err(Crash("no_target_available"));
    }
    let dead: Vec<String> = {
        let state = node.state();
        let subscribers = state.metadata.subscribers.iter();
        subscribers
            .filter(|(_, holder)| *holder == name)
            .map(|(client, _)| client.clone())
            .collect()
    };
    // Assign new, empty queues to the survivors round-robin (`vmq_reg.erl:934`).
    for (client, target) in dead.into_iter().zip(targets.iter().cycle()) {
        throttle(node).await;
        let message = Message::ReplaceDeadQueue { client: client.clone() };
        if target == node.name() {
            node.change_queue(&client, |state| state.enqueue(&client, Vec::new()));
        } else if node.call(target, &message).await.is_err() {
            continue;
        }
        node.remap(&client, Some(target)).await;
    }
    Ok("Done".to_owned())
}

async fn suspend(node: &Arc<Node>, name: &str) {
    if name == node.name() {
        suspend_here(node);
    } else {
        // VerneMQ ignores the result of this call (:439).
        let _ = node.call(name, &Message::Suspend).await;
    }
}

pub(crate) fn suspend_here(node: &Node) {
    let mut state = node.state();
    for row in state.listeners.iter_mut().filter(|row| row.is_mqtt()) {
        row.is_running = false;
    }
}

/// Waits until every target is ready. As in VerneMQ, the wait has no limit, because the clause that gives up is
/// unreachable (:490-501). An unreachable target crashes the caller.
async fn until_consistent(node: &Arc<Node>, targets: &[String]) -> Result<(), Crash> {
    for target in targets {
        loop {
            let is_ready = if target == node.name() {
                Value::Bool(node.state().is_ready())
            } else {
                let response = node.call(target, &Message::IsReady).await;
                response.map_err(|_| Crash("badrpc, nodedown"))?
            };
            if is_ready == true {
                break;
            }
            node.sleep(READINESS_RETRY).await;
        }
    }
    Ok(())
}

/// Spawns the work of `LeaveFun` (:395-421). It runs on the leaving node, unlinked from the caller.
pub(crate) fn spawn(node: &Arc<Node>, order: Message) -> oneshot::Receiver<String> {
    let (sender, done) = oneshot::channel();
    let node = Arc::clone(node);
    tokio::spawn(async move {
        let Message::Leave {
            targets,
            interval_seconds,
            polls,
        } = order
        else {
            return;
        };
        node.state().cut_clients();
        save_all_queues(&node);
        if !until_offline(&node, interval_seconds, polls).await {
            let _ = sender.send("error, still online queues, check the logs, and retry!".to_owned());
            return;
        }
        if targets.is_empty() {
            let _ = sender.send(unknown("no_target_available"));
            return;
        }
        migrate(&node, &targets).await;
        let own = node.name().to_owned();
        remove(&node, &own).await;
        let _ = sender.send("Done".to_owned());
        if !node.state().knobs.lingers {
            node.begin_stop();
        }
    });
    done
}

async fn until_offline(node: &Node, interval_seconds: f64, polls: u64) -> bool {
    for _ in 0..polls {
        if node.state().online() == 0 {
            return true;
        }
        node.sleep(interval_seconds).await;
    }
    false
}

/// Moves each current queue to a random one of `targets` (`vmq_reg.erl:803-827`). Queues that arrive later, such as
/// from another leaving node, are missed.
async fn migrate(node: &Arc<Node>, targets: &[String]) {
    let candidates: Vec<String> = node.state().queues.keys().cloned().collect();
    for client in candidates {
        throttle(node).await;
        let Some(target) = any(targets) else {
            return;
        };
        move_queue(node, &client, target).await;
    }
    node.sleep(ROUND).await;
}

/// Waits until the knob `queues_per_second` allows the next queue to move. The knob may change during the wait.
async fn throttle(node: &Node) {
    let began = Instant::now();
    let has_come = |rate: f64| began.elapsed().as_secs_f64() * rate >= 1.0;
    while !node.state().knobs.queues_per_second.is_none_or(has_come) {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Moves the subscription and then the messages (`vmq_reg.erl:894-909`). Retries while the target is unreachable.
async fn move_queue(node: &Arc<Node>, client: &str, target: &str) {
    node.remap(client, Some(target)).await;
    loop {
        // The queue may have followed its client to another node.
        let Some(queue) = node.state().queues.get(client).cloned() else {
            return;
        };
        let moved = queue.messages.len();
        let message = Message::Enqueue {
            client: client.to_owned(),
            messages: queue.messages,
        };
        if node.call(target, &message).await.is_err() {
            node.sleep(MIGRATION_RETRY).await;
            continue;
        }
        let is_empty = node.change_queue(client, |state| {
            let Some(queue) = state.queues.get_mut(client) else {
                return true;
            };
            // Messages that arrived in the meantime are sent in the next round.
            queue.messages.drain(..moved.min(queue.messages.len()));
            let is_empty = queue.messages.is_empty();
            if is_empty {
                state.queues.remove(client);
            }
            is_empty
        });
        if is_empty {
            return;
        }
    }
}

fn save_all_queues(node: &Node) {
    let clients: Vec<String> = node.state().metadata.subscribers.keys();
    for client in clients {
        node.change_queue(&client, |_| ());
    }
}

fn unknown(reason: &str) -> String {
    format!("Unknown error: {reason}")
}

fn precise(seconds: u64) -> f64 {
    u32::try_from(seconds).map_or(f64::from(u32::MAX), f64::from)
}
