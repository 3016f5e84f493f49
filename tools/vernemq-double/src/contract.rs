//! The simulator's contract. Each row of `contract.yaml` has a starting state, a request, its response and its effects.
//!
//! Each row cites the source of VerneMQ 2.2.0 (commit 90ebd3e), clique, or docker-vernemq (84855d5). The simulator is
//! checked against every row, and a real release against the rows that are `verified`.

mod real;

use std::collections::BTreeMap;
use std::time::Duration;

use autoscaler_testkit::shape::fits;
use autoscaler_testkit::vernemq::release::Release;
use autoscaler_testkit::vernemq::{Answer, Broker, Nodes, NodesError};
use autoscaler_testkit::wait::within;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Map, Value};

use real::Clients;

const TABLE: &str = include_str!("contract.yaml");
const SOON: Duration = Duration::from_mins(1);

/// One row of the contract.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Row {
    /// The behaviour that the row describes, as a sentence.
    pub name: String,
    /// The places in the upstream source that implement this behaviour.
    pub source: Vec<String>,
    /// Whether real brokers have passed this row.
    pub verified: bool,
    /// The number of nodes in the cluster, which are named a, b, c and so on.
    #[serde(default = "one")]
    nodes: u8,
    /// The flags for all nodes.
    #[serde(default)]
    flags: Vec<String>,
    /// The steps that set up the starting state.
    #[serde(default)]
    given: Vec<Step>,
    /// The request under test, with its expected response.
    ask: Ask,
    /// The steps that follow the request, in order. Each must eventually succeed.
    #[serde(default)]
    later: Vec<Step>,
}

fn one() -> u8 {
    1
}

/// A request and its expected response.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Ask {
    /// The node that receives the request.
    #[serde(default = "first")]
    of: String,
    /// The HTTP method. Defaults to `GET`.
    #[serde(default)]
    method: Option<String>,
    /// The path and query string. `{a}` stands for the name of node a.
    path: String,
    /// The API key to send.
    #[serde(default)]
    key: Option<String>,
    /// The expected HTTP status.
    #[serde(default)]
    status: Option<u16>,
    /// The pattern that the JSON body must match.
    #[serde(default)]
    json: Option<Value>,
    /// The substrings that the body must contain.
    #[serde(default)]
    contains: Vec<String>,
    /// Whether the connection is expected to close without a response. If `status` is set too, either outcome passes.
    #[serde(default)]
    cut: bool,
}

fn first() -> String {
    "a".to_owned()
}

/// An action to perform, or a condition to wait for.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
enum Step {
    /// Connects a client to a node and disconnects it, which leaves its queue there.
    Session { at: String, client: String },
    /// Connects a client to a node and keeps it connected.
    Online { at: String, client: String },
    /// Publishes messages at a node, and expects an acknowledgement.
    Publish {
        at: String,
        client: String,
        messages: Vec<String>,
    },
    /// Publishes at a node, and expects a rejection.
    PublishRefused { at: String, client: String },
    /// Kills a node.
    Kill(String),
    /// Sends SIGTERM to a node, and expects this exit code.
    Terminate { node: String, code: i32 },
    /// Starts a stopped node on its existing data.
    Start(String),
    /// Removes the data of a stopped node.
    Wipe(String),
    /// Changes a node's knobs.
    Turn { node: String, knobs: Value },
    /// Sends a request without waiting for the response.
    Send { of: String, path: String },
    /// Repeats a request until the response matches.
    Ask(Ask),
    /// Waits for a node to exit by itself with this code.
    Exits { node: String, code: i32 },
    /// Expects exactly these messages on the running nodes.
    Messages(Vec<String>),
    /// Expects that at least one of these messages is on no running node.
    Lost(Vec<String>),
    /// Runs `vmq-admin` on a node.
    Admin { of: String, words: String },
    /// Expects the running nodes to list exactly each other as members.
    Agree,
}

/// The reason why a row failed.
#[derive(Debug, thiserror::Error)]
pub enum Broken {
    /// The nodes could not be started.
    #[error(transparent)]
    Nodes(#[from] NodesError),
    /// A step before or after the request failed.
    #[error("failed at {step}: {seen}")]
    Step {
        /// The step that failed.
        step: String,
        /// The actual observation.
        seen: String,
    },
    /// The response did not match the contract.
    #[error("the response does not match the contract: {0}")]
    Answer(String),
}

/// Returns all rows of the contract.
///
/// # Panics
///
/// Panics if the embedded `contract.yaml` cannot be parsed.
pub fn rows() -> Vec<Row> {
    serde_saphyr::from_str(TABLE).unwrap_or_else(|error| panic!("contract.yaml: {error}"))
}

/// Checks a row against newly started simulated nodes.
pub async fn check(row: &Row, nodes: Nodes) -> Result<(), Broken> {
    run(row, nodes, None).await
}

/// Checks a row against real brokers that are started for it.
pub async fn check_release(row: &Row, release: &Release) -> Result<(), Broken> {
    run(row, Nodes::real(release)?, Some(&Clients::new(release))).await
}

async fn run(row: &Row, mut nodes: Nodes, real: Option<&Clients<'_>>) -> Result<(), Broken> {
    let flags: Vec<&str> = row.flags.iter().map(String::as_str).collect();
    nodes = nodes.with_flags(&flags);
    nodes.form(row.nodes).await?;
    for step in &row.given {
        run_step(step, &mut nodes, real).await?;
    }
    check_response(&row.ask, &nodes.broker(&row.ask.of), &all_names())
        .await
        .map_err(Broken::Answer)?;
    for step in &row.later {
        run_step(step, &mut nodes, real).await?;
    }
    Ok(())
}

async fn check_response(ask: &Ask, broker: &Broker, names: &BTreeMap<String, String>) -> Result<(), String> {
    let method = ask
        .method
        .as_deref()
        .unwrap_or("GET")
        .parse::<Method>()
        .map_err(|error| error.to_string())?;
    let broker = match &ask.key {
        Some(key) => broker.clone().with_key(key),
        None => broker.clone(),
    };
    let answer = broker.request(method, &filled(&ask.path, names)).await;
    match answer {
        Err(_) if ask.cut => Ok(()),
        Err(error) => Err(error),
        Ok(answer) if ask.cut && ask.status.is_none() => {
            Err(format!("expected a closed connection, but got {answer:?}"))
        }
        Ok(answer) => compare(ask, &answer, names),
    }
}

fn compare(ask: &Ask, answer: &Answer, names: &BTreeMap<String, String>) -> Result<(), String> {
    let seen = || format!("{} {}", answer.status, answer.text);
    let status_fits = ask.status.is_none_or(|status| status == answer.status);
    let shape = ask.json.as_ref().map(|shape| filled_value(shape, names));
    let shape_fits = shape.is_none_or(|shape| fits(&shape, &answer.json));
    let text_fits = ask
        .contains
        .iter()
        .all(|part| answer.text.contains(&filled(part, names)));
    (status_fits && shape_fits && text_fits).then_some(()).ok_or_else(seen)
}

async fn run_step(step: &Step, nodes: &mut Nodes, real: Option<&Clients<'_>>) -> Result<(), Broken> {
    let outcome = match step {
        Step::Kill(node) => {
            nodes.kill(node);
            Ok(())
        }
        Step::Terminate { node, code } => same(&nodes.terminate(node).await, &Some(*code)),
        Step::Exits { node, code } => same(&nodes.exited(node).await, &Some(*code)),
        Step::Start(node) => nodes.start(node).await.map_err(|error| error.to_string()),
        Step::Wipe(node) => nodes.wipe(node).map_err(|error| error.to_string()),
        _ => within(SOON, || attempt(step, nodes, real)).await,
    };
    outcome.map_err(|seen| Broken::Step {
        step: format!("{step:?}"),
        seen,
    })
}

/// Makes one attempt at a step that can be retried.
async fn attempt(step: &Step, nodes: &Nodes, real: Option<&Clients<'_>>) -> Result<(), String> {
    if let Some(clients) = real
        && let Some(outcome) = clients.attempt(step, nodes).await
    {
        return outcome;
    }
    match step {
        Step::Session { at, client } => {
            nodes.broker(at).connect(client).await?;
            nodes.broker(at).disconnect(client).await
        }
        Step::Online { at, client } => nodes.broker(at).connect(client).await.map(|_| ()),
        Step::Publish { at, client, messages } => nodes.broker(at).publish(client, messages).await,
        Step::PublishRefused { at, client } => match nodes.broker(at).publish(client, &[]).await {
            Ok(()) => Err("it was acknowledged".to_owned()),
            Err(_) => Ok(()),
        },
        Step::Turn { node, knobs } => {
            let names = all_names();
            nodes.turn(node, filled_value(knobs, &names)).await
        }
        Step::Send { of, path } => {
            let (broker, path) = (nodes.broker(of), filled(path, &all_names()));
            tokio::spawn(async move { broker.get(&path).await });
            Ok(())
        }
        Step::Ask(ask) => check_response(ask, &nodes.broker(&ask.of), &all_names()).await,
        Step::Messages(expected) => same(&nodes.messages().await?, expected),
        Step::Lost(published) => {
            let kept = nodes.messages().await?;
            let is_lost = published.iter().any(|message| !kept.contains(message));
            is_lost.then_some(()).ok_or_else(|| "no message was lost".to_owned())
        }
        Step::Admin { of, words } => {
            let words: Vec<String> = words.split(' ').map(str::to_owned).collect();
            nodes.broker(of).vmq_admin(&words).await.map(|_| ())
        }
        Step::Agree => nodes.agree().await.map_err(|error| error.to_string()),
        Step::Kill(_) | Step::Terminate { .. } | Step::Start(_) | Step::Wipe(_) | Step::Exits { .. } => {
            Err("this step cannot be retried".to_owned())
        }
    }
}

fn same<T: PartialEq + std::fmt::Debug>(seen: &T, expected: &T) -> Result<(), String> {
    if seen == expected {
        Ok(())
    } else {
        Err(format!("{seen:?}"))
    }
}

fn all_names() -> BTreeMap<String, String> {
    ('a'..='e')
        .map(|name| (name.to_string(), Nodes::node(&name.to_string())))
        .collect()
}

/// Replaces placeholders such as `{a}` with the nodes' names.
fn filled(text: &str, names: &BTreeMap<String, String>) -> String {
    let replace = |text: String, (short, name): (&String, &String)| text.replace(&format!("{{{short}}}"), name);
    names.iter().fold(text.to_owned(), replace)
}

fn filled_value(value: &Value, names: &BTreeMap<String, String>) -> Value {
    match value {
        Value::String(text) => Value::String(filled(text, names)),
        Value::Array(all) => all.iter().map(|value| filled_value(value, names)).collect(),
        Value::Object(all) => {
            let pairs = all
                .iter()
                .map(|(key, value)| (filled(key, names), filled_value(value, names)));
            Value::Object(pairs.collect::<Map<_, _>>())
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_contract_case_cites_a_source_and_has_a_unique_name() {
        let rows = rows();
        let names: std::collections::BTreeSet<_> = rows.iter().map(|row| row.name.clone()).collect();
        assert_eq!(names.len(), rows.len());
        for row in &rows {
            let is_place = |source: &String| source.contains(':');
            assert!(
                !row.source.is_empty() && row.source.iter().all(is_place),
                "{}",
                row.name
            );
        }
    }
}
