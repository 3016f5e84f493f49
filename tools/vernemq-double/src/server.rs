//! The handlers of a node's two ports: VerneMQ's HTTP API, and the peer port, which also serves test clients and knobs.

use std::sync::Arc;

use autoscaler_testkit::http_server::{Reply, full, respond};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::{Method, Request, Response, StatusCode};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::clients;
use crate::command::Command;
use crate::commands::{Outcome, ValidCommand, text};
use crate::leave::{spawn, suspend_here};
use crate::membership::receive_members;
use crate::node::Node;
use crate::options::AuthMode;
use crate::peers::{Envelope, Message};
use crate::status;

const JSON: &str = "application/json";
const API: &str = "/api/v1/";

/// Handles an API request. Closes the connection instead of replying if the reply is too slow or `loses_replies` is
/// set.
pub(crate) async fn api(node: Arc<Node>, request: Request<Incoming>) -> Reply {
    let timeout = {
        let seconds = node.state().knobs.reply_cut_seconds;
        node.options.scaled(seconds)
    };
    let reply = tokio::time::timeout(timeout, route(&node, &request)).await;
    let loses = request.uri().path().starts_with(API) && node.state().knobs.loses_replies;
    match reply {
        Ok(reply) if !loses => reply,
        Ok(_) | Err(_) => Reply::HangUp,
    }
}

async fn route(node: &Arc<Node>, request: &Request<Incoming>) -> Reply {
    let path = request.uri().path();
    if let Some(command) = path.strip_prefix(API) {
        return management(node, request, command).await;
    }
    if let Some((status, body)) = status::health(node, path) {
        return respond(status, JSON, body.to_string());
    }
    match path {
        "/metrics" => respond(StatusCode::OK, "text/plain", status::metrics(node)),
        "/status.json" if node.state().knobs.status_fails => empty(StatusCode::INTERNAL_SERVER_ERROR),
        "/status.json" => respond(StatusCode::OK, JSON, status::status_json(node).await.to_string()),
        _ => empty(StatusCode::NOT_FOUND),
    }
}

/// Handles a management request. As in cowboy's REST handlers, it checks the method, then the syntax, then the key.
async fn management(node: &Arc<Node>, request: &Request<Incoming>, path: &str) -> Reply {
    if request.method() == Method::OPTIONS {
        return empty(StatusCode::OK);
    }
    if request.method() != Method::GET && request.method() != Method::HEAD {
        return empty(StatusCode::METHOD_NOT_ALLOWED);
    }
    let query = request.uri().query().unwrap_or_default();
    let known = Command::from_url(path, query).and_then(|command| ValidCommand::read(&command));
    let Ok(known) = known else {
        return empty(StatusCode::BAD_REQUEST);
    };
    if !is_authorized(node, request) {
        return unauthorized();
    }
    match known.run(node).await {
        Outcome::Output(body) => respond(StatusCode::OK, JSON, body.to_string()),
        Outcome::Crashed => empty(StatusCode::INTERNAL_SERVER_ERROR),
    }
}

/// Checks the API key, which is the basic auth user or the header `x-api-key` (`vmq_auth_apikey.erl:119-137`).
fn is_authorized(node: &Node, request: &Request<Incoming>) -> bool {
    if node.options.auth_mode == AuthMode::Noauth {
        return true;
    }
    let header = |name: &str| request.headers().get(name)?.to_str().ok().map(str::to_owned);
    let key = match header("authorization") {
        Some(basic) => basic.strip_prefix("Basic ").and_then(user_of),
        None => header("x-api-key"),
    };
    key.is_some_and(|key| node.state().keys().get(&key).is_some_and(|scope| scope == "mgmt"))
}

/// Extracts the user from `base64(user:password)`.
fn user_of(credentials: &str) -> Option<String> {
    let alphabet = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let digits = credentials.trim().trim_end_matches('=').bytes();
    let digits: Option<Vec<usize>> = digits
        .map(|byte| alphabet.iter().position(|letter| *letter == byte))
        .collect();
    let mut bytes = Vec::new();
    for four in digits?.chunks(4) {
        let bits = four.iter().fold(0, |bits, digit| bits << 6 | digit) << (6 * (4 - four.len()));
        let three = [bits >> 16, bits >> 8, bits].map(|byte| u8::try_from(byte & 0xff).unwrap_or_default());
        bytes.extend(&three[..four.len() - 1]);
    }
    let text = String::from_utf8(bytes).ok()?;
    text.split_once(':').map(|(user, _)| user.to_owned())
}

fn unauthorized() -> Reply {
    let response = Response::builder()
        .status(StatusCode::UNAUTHORIZED)
        .header("www-authenticate", r#"Authorization realm="VerneMQ""#);
    Reply::Send(response.body(full("")).expect("constant headers"))
}

fn empty(status: StatusCode) -> Reply {
    respond(status, JSON, "")
}

/// Handles the peer port: `/peer` for other nodes, `/admin` for the command line, and all other paths for tests.
pub(crate) async fn inside(node: Arc<Node>, request: Request<Incoming>) -> Reply {
    let path = request.uri().path().to_owned();
    let body = match request.into_body().collect().await {
        Ok(body) => body.to_bytes(),
        Err(error) => return to_reply(Err(error.to_string())),
    };
    to_reply(match path.as_str() {
        "/peer" => match parse(&body) {
            Ok(letter) => handle_message(&node, letter).await,
            Err(error) => Err(error),
        },
        "/admin" => match parse(&body) {
            Ok(tokens) => admin(&node, tokens).await,
            Err(error) => Err(error),
        },
        "/knobs" => parse(&body).and_then(|change| set_knobs(&node, change)),
        "/state" => Ok(dump_state(&node)),
        _ => simulate_client(&node, &path, &body).await,
    })
}

fn parse<T: DeserializeOwned>(body: &[u8]) -> Result<T, String> {
    serde_json::from_slice(body).map_err(|error| error.to_string())
}

fn to_reply(outcome: Result<Value, String>) -> Reply {
    match outcome {
        Ok(value) => respond(StatusCode::OK, JSON, value.to_string()),
        Err(error) => respond(StatusCode::CONFLICT, "text/plain", error),
    }
}

async fn handle_message(node: &Arc<Node>, Envelope { from, message }: Envelope) -> Result<Value, String> {
    if node.state().knobs.unreachable.contains(&from) {
        return Err("cut off".to_owned());
    }
    Ok(match message {
        Message::Ping => json!(!node.state().is_stopping),
        Message::IsReady => json!(node.state().is_ready()),
        Message::Members(members) => {
            receive_members(node, members).await;
            Value::Null
        }
        Message::SendMembers => json!(node.state().members),
        Message::Metadata(delta) => {
            node.merge_metadata(delta);
            Value::Null
        }
        Message::SendMetadata => json!(node.state().metadata),
        Message::Suspend => {
            suspend_here(node);
            Value::Null
        }
        order @ Message::Leave { .. } => json!(spawn(node, order).await.map_err(|error| error.to_string())?),
        Message::Enqueue { client, messages } => {
            node.change_queue(&client, |state| state.enqueue(&client, messages));
            Value::Null
        }
        Message::Drain { client } => {
            let queue = node.change_queue(&client, |state| state.queues.remove(&client));
            json!(queue.unwrap_or_default().messages)
        }
        Message::ReplaceDeadQueue { client } => {
            node.change_queue(&client, |state| state.enqueue(&client, Vec::new()));
            Value::Null
        }
        Message::Status => status::own_status(node),
    })
}

/// Executes a `vmq-admin` command. It times out after 60 s without cancelling the work (`files/nodetool:20-26`).
async fn admin(node: &Arc<Node>, tokens: Vec<String>) -> Result<Value, String> {
    let known = Command::from_tokens(&tokens).and_then(|command| ValidCommand::read(&command));
    let known = known.map_err(|error| error.to_string())?;
    let running = Arc::clone(node);
    let run = tokio::spawn(async move { known.run(&running).await });
    match tokio::time::timeout(node.options.scaled(60.0), run).await {
        Ok(Ok(Outcome::Output(output))) => Ok(output),
        Ok(Ok(Outcome::Crashed) | Err(_)) => Err("RPC to the node failed: crashed".to_owned()),
        Err(_) => Err("RPC to the node failed: timeout".to_owned()),
    }
}

fn set_knobs(node: &Node, change: Value) -> Result<Value, String> {
    let mut state = node.state();
    state.knobs = state.knobs.changed(change).map_err(|error| error.to_string())?;
    Ok(json!(state.knobs))
}

/// Returns the node's internal state for tests. A real broker has no such endpoint.
fn dump_state(node: &Node) -> Value {
    let state = node.state();
    json!({
        "name": node.name(),
        "members": state.readiness.members,
        "has_history": state.has_history,
        "queues": state.queues.iter().map(|(client, queue)| {
            json!({"client": client, "is_online": queue.is_online, "messages": queue.messages})
        }).collect::<Vec<_>>(),
        "listeners": state.listeners.iter().map(|row| row.row(state.online())).collect::<Vec<_>>(),
        "is_stopping": state.is_stopping,
    })
}

/// The request body of a simulated client's action.
#[derive(Debug, Deserialize)]
struct ClientAction {
    client: String,
    #[serde(default)]
    is_clean: bool,
    #[serde(default)]
    messages: Vec<String>,
}

async fn simulate_client(node: &Arc<Node>, path: &str, body: &[u8]) -> Result<Value, String> {
    let ClientAction {
        client,
        is_clean,
        messages,
    } = parse(body)?;
    let refused = |refusal: clients::Refusal| refusal.to_string();
    match path {
        "/connect" => clients::connect(node, &client, is_clean)
            .await
            .map(|present| json!(present))
            .map_err(refused),
        "/disconnect" => {
            clients::disconnect(node, &client).await;
            Ok(text("Done"))
        }
        "/publish" => clients::publish(node, &client, messages)
            .await
            .map(|()| Value::Null)
            .map_err(refused),
        "/receive" => clients::receive(node, &client)
            .map(|messages| json!(messages))
            .map_err(refused),
        _ => Err(format!("unknown path: {path}")),
    }
}
