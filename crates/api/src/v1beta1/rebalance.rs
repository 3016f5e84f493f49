//! The fields `spec.rebalance` and `status.rebalance`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::limits::MAX_CLIENTS_PER_SECOND;
use crate::status::time;

/// Settings for moving connected clients to emptier members.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq)]
#[serde(rename_all = "camelCase")]
pub struct Rebalance {
    /// The largest number of clients that the operator disconnects in a second: 1 to 32. Default 10.
    #[serde(default = "ten")]
    #[schemars(range(min = 1, max = MAX_CLIENTS_PER_SECOND))]
    pub clients_per_second: i32,
}

fn ten() -> i32 {
    10
}

/// The times of past rebalances, from which the operator tells whether another one is due.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct RebalanceStatus {
    /// When the last rebalance began, if it has ended and no leave was aborted since. Another one is due if this field
    /// is missing, or if a member has started since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub last_time: Option<Time>,
    /// When the last rebalance began that a member's restart had caused. Restarts cause at most one an hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub last_time_after_restart: Option<Time>,
}
