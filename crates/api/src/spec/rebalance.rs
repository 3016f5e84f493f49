//! The field `spec.rebalance`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::limits::MAX_CLIENTS_PER_SECOND;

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
