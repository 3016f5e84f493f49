//! Executes commands, and renders their results in clique's JSON format (`vmq_cli_json_writer.erl:56-135`).

use std::sync::Arc;

use serde_json::{Value, json};

use crate::command::{Command, Malformed};
use crate::leave::{Crash, Flags, leave};
use crate::membership::{JoinError, join};
use crate::node::Node;
use crate::state::{ListenerRow, Metadata};

/// The result of executing a command.
#[derive(Debug, PartialEq)]
pub(crate) enum Outcome {
    Output(Value),
    /// The Erlang process that executed the command crashed.
    Crashed,
}

impl From<Crash> for Outcome {
    fn from(_: Crash) -> Self {
        Self::Crashed
    }
}

/// A validated command that has not been executed yet. Validation is a separate step because VerneMQ returns 400 for an
/// invalid command before it checks the API key.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum ValidCommand {
    ClusterShow,
    ClusterLeave {
        node: Vec<String>,
        flags: Result<Flags, ()>,
    },
    ClusterJoin {
        discovery: Vec<String>,
    },
    NodeStatus,
    NodeHistory,
    NodeStop,
    ListenerShow,
    Listener {
        verb: Verb,
        at: Option<(String, u16)>,
        kind: &'static str,
        kill: bool,
    },
    SessionShow {
        is_only_online: bool,
        /// The regular expression of `--client_id=~PATTERN`.
        pattern: String,
        limit: usize,
    },
    SessionDisconnect {
        client: Option<String>,
    },
    KeyAdd {
        key: Option<String>,
        scope: String,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Start,
    Stop,
    Restart,
    Delete,
}

const LEAVE: [(&str, char); 3] = [("kill_sessions", 'k'), ("summary-interval", 'i'), ("timeout", 't')];
const NONE: char = '\0';

impl ValidCommand {
    pub(crate) fn read(command: &Command) -> Result<Self, Malformed> {
        let plain = |known| command.only(&[], &[]).map(|()| known);
        let all = |key: &str| {
            let values = command.arguments.iter().filter(|(name, _)| name == key);
            values.map(|(_, value)| value.clone()).collect::<Vec<_>>()
        };
        match command.words().as_slice() {
            ["cluster", "show"] => plain(Self::ClusterShow),
            ["node", "status"] => plain(Self::NodeStatus),
            ["node", "history"] => plain(Self::NodeHistory),
            ["node", "stop"] => plain(Self::NodeStop),
            ["cluster", "leave"] => {
                command.only(&["node"], &LEAVE)?;
                let (node, flags) = (all("node"), leave_flags(command)?);
                Ok(Self::ClusterLeave { node, flags })
            }
            ["cluster", "join"] => {
                command.only(&["discovery-node"], &[])?;
                let discovery = all("discovery-node");
                Ok(Self::ClusterJoin { discovery })
            }
            ["listener", "show"] => command
                .only(&[], &[("tls", 't'), ("mqtt", 'm')])
                .map(|()| Self::ListenerShow),
            ["listener", verb] => listener(command, verb),
            ["session", "show"] => {
                let flags = ["limit", "client_id", "mountpoint", "statename", "node"];
                command.only(&[], &flags.map(|flag| (flag, NONE)))?;
                let limit = command.value_of("limit", NONE).and_then(|limit| limit.parse().ok());
                let pattern = command.value_of("client_id", NONE).and_then(|id| id.strip_prefix('~'));
                Ok(Self::SessionShow {
                    pattern: pattern.unwrap_or_default().to_owned(),
                    is_only_online: command.value_of("statename", NONE) == Some("online"),
                    limit: limit.unwrap_or(100),
                })
            }
            ["session", "disconnect"] => {
                command.only(&["client-id"], &[("cleanup", 'c')])?;
                let client = all("client-id").pop();
                Ok(Self::SessionDisconnect { client })
            }
            ["api-key", "add"] => {
                command.only(&["key", "scope", "expires"], &[])?;
                let scope = all("scope").pop().unwrap_or_else(|| "mgmt".to_owned());
                let key = all("key").pop();
                Ok(Self::KeyAdd { key, scope })
            }
            words => Err(Malformed(format!("no such command: {}", words.join(" ")))),
        }
    }

    pub(crate) async fn run(self, node: &Arc<Node>) -> Outcome {
        match self {
            Self::ClusterShow => Outcome::Output(cluster_show(node)),
            Self::ClusterLeave { node: names, flags } => run_leave(node, &names, flags).await,
            Self::ClusterJoin { discovery } => run_join(node, &discovery).await,
            Self::NodeStatus => {
                let status = crate::status::node_status(&node.state());
                let rows = status.iter().map(|(key, value)| json!({"Status": key, "Value": value}));
                Outcome::Output(table(rows))
            }
            Self::NodeHistory => Outcome::Output(text("existing_state")),
            Self::NodeStop => {
                node.begin_stop();
                Outcome::Output(text("Done"))
            }
            Self::ListenerShow => {
                let state = node.state();
                let online = state.online();
                Outcome::Output(table(state.listeners.iter().map(|row| row.row(online))))
            }
            Self::Listener { verb, at, kind, kill } => change_listener(node, verb, at, kind, kill),
            Self::SessionShow {
                is_only_online,
                pattern,
                limit,
            } => Outcome::Output(session_show(node, is_only_online, &pattern, limit)),
            Self::SessionDisconnect { client } => match client {
                Some(client) => {
                    crate::clients::disconnect(node, &client).await;
                    Outcome::Output(text("Done"))
                }
                None => Outcome::Output(alert("You have to provide a client-id")),
            },
            Self::KeyAdd { key, scope } => add_key(node, key, &scope).await,
        }
    }
}

/// Parses the flags of `cluster leave`. The inner error is a non-numeric interval, which passes VerneMQ's validation
/// and then crashes a division (`vmq_server_cli.erl:350`).
fn leave_flags(command: &Command) -> Result<Result<Flags, ()>, Malformed> {
    let defaults = Flags::default();
    let seconds = |value: &str| value.parse::<u64>().ok().filter(|seconds| *seconds > 0);
    let timeout_seconds = match command.value_of("timeout", 't') {
        None => defaults.timeout_seconds,
        Some(value) => seconds(value).ok_or_else(|| Malformed(format!("Invalid value: {value}")))?,
    };
    let interval = match command.value_of("summary-interval", 'i') {
        None => Some(defaults.interval_seconds),
        Some(value) => seconds(value),
    };
    let kill = command.has("kill_sessions", 'k');
    Ok(interval.ok_or(()).map(|interval_seconds| Flags {
        kill,
        interval_seconds,
        timeout_seconds,
    }))
}

fn listener(command: &Command, verb: &str) -> Result<ValidCommand, Malformed> {
    let (verb, flags): (Verb, &[(&str, char)]) = match verb {
        "start" => (
            Verb::Start,
            &[
                ("websocket", 'w'),
                ("ssl", NONE),
                ("http", NONE),
                ("mountpoint", 'm'),
                ("max_connections", NONE),
            ],
        ),
        "stop" => (Verb::Stop, &[("kill_sessions", 'k')]),
        "restart" => (Verb::Restart, &[]),
        "delete" => (Verb::Delete, &[]),
        _ => return Err(Malformed(format!("no such command: listener {verb}"))),
    };
    command.only(&["address", "port"], flags)?;
    let value = |key: &str| {
        command
            .arguments
            .iter()
            .find(|(name, _)| name == key)
            .map(|(_, value)| value)
    };
    let port = value("port").map(|port| {
        port.parse::<u16>()
            .map_err(|_| Malformed(format!("Invalid argument: {port}")))
    });
    let at = value("address").cloned().zip(port.transpose()?);
    let (websocket, tls) = (command.has("websocket", 'w'), command.has("ssl", NONE));
    let kind = match (websocket, tls) {
        (false, false) => "mqtt",
        (false, true) => "mqtts",
        (true, false) => "mqttws",
        (true, true) => "mqttwss",
    };
    let kill = command.has("kill_sessions", 'k');
    Ok(ValidCommand::Listener { verb, at, kind, kill })
}

/// Renders the member table in reverse, because VerneMQ guarantees no order.
fn cluster_show(node: &Node) -> Value {
    let state = node.state();
    let rows = state.readiness.members.iter().rev();
    table(rows.map(|(name, runs)| json!({"Node": name, "Running": runs})))
}

async fn run_leave(node: &Arc<Node>, names: &[String], flags: Result<Flags, ()>) -> Outcome {
    match (names, flags) {
        ([], _) => Outcome::Output(alert("You have to provide a node")),
        ([name], Ok(flags)) => match leave(node, name, flags).await {
            Ok(message) => Outcome::Output(text(&message)),
            Err(crash) => crash.into(),
        },
        (_, _) => Outcome::Crashed,
    }
}

/// Executes `cluster join`. A failed join crashes, because the JSON writer has no clause for its error term
/// (`vmq_server_cli.erl:544`, `clique_status.erl`).
async fn run_join(node: &Arc<Node>, discovery: &[String]) -> Outcome {
    match discovery {
        [] => Outcome::Output(alert(
            "You have to provide a discovery node (example discovery-node=vernemq1@127.0.0.1)",
        )),
        [discovery] => match join(node, discovery).await {
            Ok(()) => Outcome::Output(text("Done")),
            Err(JoinError::SelfJoin | JoinError::NonEmptyNode | JoinError::NotReachable) => Outcome::Crashed,
        },
        _ => Outcome::Crashed,
    }
}

fn change_listener(node: &Node, verb: Verb, at: Option<(String, u16)>, kind: &'static str, kill: bool) -> Outcome {
    let Some((address, port)) = at else {
        return Outcome::Output(alert("Usage: vmq-admin listener <sub-command>"));
    };
    let mut state = node.state();
    let found = state
        .listeners
        .iter()
        .position(|row| row.address == address && row.port == port);
    match (verb, found) {
        (Verb::Start, Some(_)) => return Outcome::Output(alert("can't start listener due to 'eaddrinuse'")),
        (Verb::Start, None) => state.listeners.push(ListenerRow {
            kind,
            address,
            port,
            is_running: true,
        }),
        (Verb::Delete, None) => {}
        // In VerneMQ the supervisor has no such child, which crashes the caller.
        (Verb::Stop | Verb::Restart, None) => return Outcome::Crashed,
        (Verb::Stop, Some(at)) if !kill => state.listeners[at].is_running = false,
        (Verb::Restart, Some(at)) => state.listeners[at].is_running = true,
        (Verb::Stop | Verb::Delete, Some(at)) => {
            let gone = state.listeners.remove(at);
            if gone.kind == "mqtt" {
                for client in state.queues.keys().cloned().collect::<Vec<_>>() {
                    state.disconnect(&client);
                }
            }
        }
    }
    Outcome::Output(text("Done"))
}

/// Renders this node's sessions. VerneMQ lists those of all nodes, unless `--node` names one.
fn session_show(node: &Node, is_only_online: bool, pattern: &str, limit: usize) -> Value {
    let pattern = regex_lite::Regex::new(pattern);
    let state = node.state();
    let queues = state
        .queues
        .iter()
        .filter(|(_, queue)| queue.is_online || !is_only_online)
        .filter(|(client, _)| pattern.as_ref().is_ok_and(|pattern| pattern.is_match(client)));
    let rows = queues.take(limit).map(|(client, queue)| {
        json!({"client_id": client, "is_online": queue.is_online, "mountpoint": "", "peer_host": null, "peer_port": null, "user": null})
    });
    table(rows)
}

async fn add_key(node: &Arc<Node>, key: Option<String>, scope: &str) -> Outcome {
    let Some(key) = key else {
        return Outcome::Output(alert("You have to provide a key"));
    };
    node.write_metadata(|metadata| {
        metadata.keys.put(&key, scope.to_owned());
        Metadata {
            keys: metadata.keys.delta(&key),
            ..Metadata::default()
        }
    })
    .await;
    let mut state = node.state();
    state.cached_keys = Some(state.metadata.keys.clone());
    Outcome::Output(text("Done"))
}

pub(crate) fn text(text: &str) -> Value {
    json!({"type": "text", "text": text})
}

fn alert(message: &str) -> Value {
    json!({"type": "alert", "alert": [text(message)]})
}

fn table(rows: impl Iterator<Item = Value>) -> Value {
    json!({"type": "table", "table": rows.collect::<Vec<_>>()})
}
