//! The requests with which a profile supports `spec.rebalance`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::HttpRequest;
use crate::limits::MAX_EXPRESSION;

/// The requests that count, list and disconnect a member's clients.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RebalanceRequests {
    /// The query for a member's number of client connections. It returns a list of whole numbers, such as one for each
    /// listener, and the operator adds them up.
    pub connections: ListQuery,
    /// The query for the IDs of clients that are connected to this member. It returns at most 500 texts. The operator
    /// skips an ID with characters other than ASCII letters, digits and `-_.:/@`.
    pub clients: ListQuery,
    /// The request that closes one client's connection, and keeps its session. The variable item is the client's ID.
    pub disconnect: HttpRequest,
}

/// A query to a member that returns a list.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListQuery {
    /// The request to the member.
    pub http: HttpRequest,
    /// The CEL expression that returns the list. It can use the variables json, status and member.
    #[schemars(length(min = 1, max = MAX_EXPRESSION))]
    pub expr: String,
}
