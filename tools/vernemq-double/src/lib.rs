//! A VerneMQ simulator with the parts that an operator sees: the HTTP API, the membership, and the sessions and
//! messages that can be lost.
//!
//! No package registry has VerneMQ, so the simulator replaces it in CI and in fault tests. Each pod runs one
//! `vernemq-double` process with its own data directory. The processes share no state: they gossip, lose contact and
//! disagree as real nodes do. `contract.yaml` lists their responses, each with its place in VerneMQ's source (2.2.0,
//! commit 90ebd3e). `make test-vernemq` runs the verified rows against real brokers.
//!
//! Not simulated: the MQTT protocol (clients are driven over HTTP), TLS, plugins, retained messages, and API key scopes
//! other than `mgmt`. Tests start and call nodes with [`autoscaler_testkit::vernemq`].

mod clients;
mod command;
mod commands;
pub mod contract;
mod leave;
mod membership;
mod node;
mod options;
mod peers;
mod server;
mod state;
mod status;
mod store;
mod versioned;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_testkit::http_server::serve_on;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::{sleep, timeout};

use node::Node;

pub use clients::Refusal;
pub use options::{AuthMode, Knobs, NodeOptions};

/// The reason why a node's process exits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// The node left the cluster or received `node stop`. The exit code is 0.
    ByItself,
    /// The node received SIGTERM. The image's script then exits with 143 without leaving the cluster (docker-vernemq,
    /// bin/vernemq.sh:383-417).
    Terminated,
}

/// Runs a node until it ends.
pub async fn run(options: NodeOptions) -> io::Result<End> {
    let node = Node::open(options)?;
    let inside = Arc::clone(&node);
    let _inside = serve_on(node.options.peer_address(), move |request| {
        Box::pin(server::inside(Arc::clone(&inside), request))
    })?;
    let api = Arc::clone(&node);
    let _api = serve_on(node.options.api_address(), move |request| {
        Box::pin(server::api(Arc::clone(&api), request))
    })?;
    membership::run(&node);
    add_key_later(&node);
    tokio::spawn(accept_probes(Arc::clone(&node)));
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        () = node.stop.notified() => Ok(End::ByItself),
        _ = terminate.recv() => Ok(End::Terminated),
    }
}

/// Keeps the MQTT port open while its listener runs, for TCP probes.
async fn accept_probes(node: Arc<Node>) {
    const TICK: Duration = Duration::from_millis(200);
    let listens = || {
        node.state()
            .listeners
            .iter()
            .any(|row| row.kind == "mqtt" && row.is_running)
    };
    loop {
        // Another broker on this machine may hold the port, which must not fail the tests without such a probe.
        if listens()
            && let Ok(listener) = TcpListener::bind((node.options.api_address().ip(), 1883)).await
        {
            while listens() {
                drop(timeout(TICK, listener.accept()).await);
            }
        }
        sleep(TICK).await;
    }
}

/// Adds the API key a minute after the start, whether or not the node has joined by then (bin/vernemq.sh:371).
fn add_key_later(node: &Arc<Node>) {
    let node = Arc::clone(node);
    if let Some(key) = node.options.api_key.clone() {
        tokio::spawn(async move {
            node.sleep(60.0).await;
            commands::ValidCommand::KeyAdd {
                key: Some(key),
                scope: "mgmt".to_owned(),
            }
            .run(&node)
            .await;
        });
    }
}
