//! The fields with which a profile moves clients, for `spec.rebalance` and during a leave.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HttpRequest, Question};
use crate::limits::{
    MAX_CLIENTS_PER_SECOND, MAX_EXPRESSION, MAX_METRIC_NAME, MAX_MOVE_WAIT_SECONDS, MAX_SESSION_MILLISECONDS,
    MAX_STEPS, MAX_TEMPLATE,
};

/// The requests that count, list and disconnect a member's clients.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
pub struct RebalanceRequests {
    /// The query for a member's number of client connections. It returns a list of whole numbers, such as one for each
    /// listener, and the operator adds them up.
    pub connections: ListQuery,
    /// The query for the IDs of clients that are connected to this member. It returns at most 500 texts. The operator
    /// skips an ID with characters other than ASCII letters, digits and `-_.:/@+=`. The member should leave those out,
    /// because they would fill the list.
    pub clients: ListQuery,
    /// The query that is used if `clients` returns no ID, for versions of the application that lack the filter of
    /// that query. Default: none.
    #[serde(rename = "fallbackClients", default, skip_serializing_if = "Option::is_none")]
    pub fallback_clients: Option<ListQuery>,
    /// The request that closes one client's connection, and keeps its session. The variable item is the client's ID.
    pub disconnect: HttpRequest,
}

/// A query to a member that returns a list.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
pub struct ListQuery {
    /// The request to the member.
    pub http: HttpRequest,
    /// The CEL expression that returns the list. It can use the variables json, status and member.
    #[schemars(length(min = 1, max = MAX_EXPRESSION))]
    pub expr: String,
}

/// The step of a leave that disconnects the member's clients a few at a time.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct MoveClients {
    /// Name of the drain step that follows. An earlier step must make the member refuse new clients, and no earlier
    /// step may commit.
    #[schemars(length(min = 1, max = MAX_METRIC_NAME))]
    pub before: String,
    /// The largest number of clients that the operator disconnects in a second: 1 to 32.
    #[schemars(range(min = 1, max = MAX_CLIENTS_PER_SECOND))]
    pub clients_per_second: i32,
    /// The step ends when the member's connections have not fallen for this many seconds: 1 to 240. It should be longer
    /// than a client takes to reconnect.
    #[schemars(range(min = 1, max = MAX_MOVE_WAIT_SECONDS))]
    pub wait_seconds: i32,
    /// The probes that fail while the member refuses new clients. No leave begins unless the readiness probe is one of
    /// them, and the liveness probe is not. Default: none, so the probes are not checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "FailingProbes")]
    pub failing_probes: Option<FailingProbes>,
    /// The queries from which the operator estimates how many messages to offline sessions the commit would lose. No
    /// leave begins above 0.1. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Backlog")]
    pub backlog: Option<Backlog>,
}

/// The queries for the messages that wait on a member, and for its offline sessions.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Backlog {
    /// The query for the number of messages that the member has queued since its start.
    pub added: Question,
    /// The queries for the numbers of those messages that it has delivered or discarded: 1 to 8.
    #[schemars(length(min = 1, max = MAX_STEPS))]
    pub removed: Vec<Question>,
    /// The query for the number of the member's offline sessions. Default: none, so the commit is assumed to take 3
    /// seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Question")]
    pub sessions: Option<Question>,
    /// Milliseconds that the commit takes for each of those sessions: 1 to 60000, default 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "i32", range(min = 1, max = MAX_SESSION_MILLISECONDS))]
    pub milliseconds_per_session: Option<i32>,
}

impl Backlog {
    /// Returns the time that the commit takes for each offline session.
    pub fn per_session(&self) -> Duration {
        Duration::from_millis(self.milliseconds_per_session.unwrap_or(10).unsigned_abs().into())
    }
}

/// The probes that fail while a member refuses new clients.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct FailingProbes {
    /// The whole paths of failing HTTP requests, in httpGet or in a URL of an exec command. Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = 16), inner(length(min = 1, max = MAX_TEMPLATE)))]
    pub paths: Vec<String>,
    /// The names or numbers of the container ports that close, as strings. A number also matches in an exec command.
    /// Default: none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(deserialize_with = "crate::omit::empty_if_null")]
    #[schemars(length(max = 16), inner(length(min = 1, max = 15)))]
    pub ports: Vec<String>,
    /// An HTTP path that keeps succeeding, which the warning suggests. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", length(min = 1, max = MAX_TEMPLATE))]
    pub safe_path: Option<String>,
}
