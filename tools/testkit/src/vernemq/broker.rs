//! A client for one VerneMQ node: its management API, and the simulator's control port for MQTT clients and faults.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use reqwest::{Client, Method};
use serde::Deserialize;
use serde_json::{Value, json};

/// A response from a node's management API.
#[derive(Debug, Clone, PartialEq)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// The body parsed as JSON, or null if it is not JSON.
    pub json: Value,
    /// The body as text.
    pub text: String,
}

/// The internal state of a simulated node.
#[derive(Debug, Clone, Deserialize)]
pub struct Inside {
    /// The node's name.
    pub name: String,
    /// The members in this node's view, and whether each is running.
    pub members: BTreeMap<String, bool>,
    /// Whether the node has belonged to a cluster, which prevents it from joining another.
    pub has_history: bool,
    /// The clients' queues on this node.
    pub queues: Vec<InsideQueue>,
    /// The listeners, as rows of `listener show`.
    pub listeners: Vec<Value>,
    /// Whether the node is shutting down.
    pub is_stopping: bool,
}

/// One client's queue on a simulated node.
#[derive(Debug, Clone, Deserialize)]
pub struct InsideQueue {
    /// The client ID.
    pub client: String,
    /// Whether the client is connected.
    pub is_online: bool,
    /// The messages waiting for the client.
    pub messages: Vec<String>,
}

/// The `User-Agent` of test calls, which distinguishes them from the operator's calls.
pub const TEST: &str = "testkit";

/// A client for the node at one address.
#[derive(Debug, Clone)]
pub struct Broker {
    api: SocketAddr,
    inside: SocketAddr,
    key: Option<String>,
    client: Client,
}

impl Broker {
    /// Returns a client for a node on the default ports.
    pub fn at(address: IpAddr) -> Self {
        Self::new((address, 8888).into(), (address, 44053).into())
    }

    /// Returns a client with explicit addresses for the management API and the simulator's control port.
    pub fn new(api: SocketAddr, inside: SocketAddr) -> Self {
        Self {
            api,
            inside,
            key: None,
            client: crate::http::client(None),
        }
    }

    /// Sets the API key to send with requests.
    #[must_use]
    pub fn with_key(mut self, key: &str) -> Self {
        self.key = Some(key.to_owned());
        self
    }

    /// Sends a GET to a management API path such as `/api/v1/cluster/show`. Fails only if there is no response.
    pub async fn get(&self, path: &str) -> Result<Answer, String> {
        self.request(Method::GET, path).await
    }

    /// Sends a request with any method to the management API.
    pub async fn request(&self, method: Method, path: &str) -> Result<Answer, String> {
        let mut request = self.client.request(method, format!("http://{}{path}", self.api));
        request = request.header("user-agent", TEST);
        if let Some(key) = &self.key {
            request = request.header("x-api-key", key);
        }
        // The timeout must cover a whole `cluster leave`.
        let answer = request
            .timeout(Duration::from_mins(2))
            .send()
            .await
            .map_err(|error| error.to_string())?;
        let status = answer.status().as_u16();
        let text = answer.text().await.map_err(|error| error.to_string())?;
        let json = serde_json::from_str(&text).unwrap_or(Value::Null);
        Ok(Answer { status, json, text })
    }

    /// Returns the members from `cluster show`, and whether each is running. Fails if the response is not a table.
    pub async fn members(&self) -> Result<BTreeMap<String, bool>, String> {
        let answer = self.get("/api/v1/cluster/show").await?;
        let rows = answer.json["table"]
            .as_array()
            .ok_or_else(|| format!("{}: {}", answer.status, answer.text))?;
        let row = |row: &Value| Some((row["Node"].as_str()?.to_owned(), row["Running"].as_bool()?));
        Ok(rows.iter().filter_map(row).collect())
    }

    /// Returns the members and whether each runs, from `/status.json`, which needs no API key.
    pub async fn listed(&self) -> Result<BTreeMap<String, bool>, String> {
        let answer = self.get("/status.json").await?;
        let nodes = answer.json[0].as_object().ok_or(answer.text.clone())?;
        // The response has the list of every node that this one reaches.
        let mut lists: Vec<_> = nodes.values().map(|node| &node["mystatus"][0]).collect();
        lists.dedup();
        match lists.as_slice() {
            [agreed] => serde_json::from_value((*agreed).clone()).map_err(|error| error.to_string()),
            _ => Err(format!("the nodes disagree: {lists:?}")),
        }
    }

    /// Runs `cluster leave` with `--kill_sessions`, which removes the node permanently.
    pub async fn leave(&self, name: &str) -> Result<Answer, String> {
        let flags = "--kill_sessions&--summary-interval=1&--timeout=120";
        self.get(&format!("/api/v1/cluster/leave?node={name}&{flags}")).await
    }

    /// Sets the simulator's fault and timing settings (`Knobs` in `tools/vernemq-double`).
    pub async fn turn(&self, knobs: Value) -> Result<Value, String> {
        self.control("knobs", &knobs).await
    }

    /// Returns the simulated node's internal state.
    pub async fn inside(&self) -> Result<Inside, String> {
        let response = self.control("state", &Value::Null).await?;
        serde_json::from_value(response).map_err(|error| error.to_string())
    }

    /// Connects a simulated client, and returns whether it already had a session.
    pub async fn connect(&self, client: &str) -> Result<bool, String> {
        let response = self.control("connect", &json!({"client": client})).await?;
        Ok(response == true)
    }

    /// Disconnects a simulated client.
    pub async fn disconnect(&self, client: &str) -> Result<(), String> {
        self.control("disconnect", &json!({"client": client})).await.map(|_| ())
    }

    /// Publishes messages for the subscriber `client` through this node. `Ok` means that they were acknowledged.
    pub async fn publish(&self, client: &str, messages: &[String]) -> Result<(), String> {
        self.control("publish", &json!({"client": client, "messages": messages}))
            .await
            .map(|_| ())
    }

    /// Receives and acknowledges the messages waiting for a connected client.
    pub async fn receive(&self, client: &str) -> Result<Vec<String>, String> {
        let response = self.control("receive", &json!({"client": client})).await?;
        serde_json::from_value(response).map_err(|error| error.to_string())
    }

    /// Runs a `vmq-admin` command on the simulated node.
    pub async fn vmq_admin(&self, words: &[String]) -> Result<Value, String> {
        self.control("admin", &json!(words)).await
    }

    async fn control(&self, what: &str, body: &Value) -> Result<Value, String> {
        let request = self.client.post(format!("http://{}/{what}", self.inside)).json(body);
        let body = crate::http::answer(request.timeout(Duration::from_mins(2))).await?;
        serde_json::from_str(&body).map_err(|error| error.to_string())
    }
}
