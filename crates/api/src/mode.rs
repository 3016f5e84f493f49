//! The mode of an autoscaler, which both its spec and its status have.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What the operator does with its decisions.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Mode {
    /// The operator scales the target.
    #[default]
    Active,
    /// The operator reports the desired replicas, but never writes to the target.
    DryRun,
    /// The operator reads no metrics and makes no decisions.
    Paused,
}
