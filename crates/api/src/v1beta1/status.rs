//! The complete status of `v1beta1`, which later releases extend with new fields.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::RebalanceStatus;
use crate::status::time;
use crate::{MetricAutoscalerStatus, Mode};

/// The status of an [`Autoscaler`](super::Autoscaler), with every field that this release supports.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Default)]
#[serde(rename_all = "camelCase")]
pub struct Status {
    /// The fields of release 0.2.0. In JSON, they are at the top level of the status.
    #[serde(flatten)]
    pub base: MetricAutoscalerStatus,
    /// The mode in which the operator runs this autoscaler: spec.mode, unless the annotation
    /// metricautoscaler.dev/paused-until or the operator's flag --max-mode restricts it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_mode: Option<Mode>,
    /// The Lease of the operator that wrote this status, as NAMESPACE/NAME. If that Lease has no holder or has expired,
    /// the operator is not running, and this status is outdated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    // A namespace has at most 63 characters, and the name of a Lease 253.
    #[schemars(length(max = 317))]
    pub operator_lease: Option<String>,
    /// The digests of the queries that have had series, if a query can return a default value such as vector(0). That
    /// value causes no scale-down until a metric has had series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    // Eight metrics and five queries of a queue, each with eight digits and a space.
    #[schemars(length(max = 128))]
    pub queries_with_series: Option<String>,
    /// The replicas that turned unready, and their recent recoveries, in a compact format. They can block a
    /// scale-down, even after a restart of the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    // Two replica counts, and eight more with their times.
    #[schemars(length(max = 256))]
    pub readiness_loss: Option<String>,
    /// With spec.rebalance: the times of past rebalances.
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub rebalance: Option<RebalanceStatus>,
    /// The last time that another writer reset the replica count.
    #[serde(default, skip_serializing_if = "crate::omit::is_empty")]
    pub replicas_reset: Option<ReplicasReset>,
}

/// The last reset of the replica count by another writer.
#[derive(JsonSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct ReplicasReset {
    /// When the operator found the reset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub last_time: Option<Time>,
    /// The replica count that the other writer set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = i32::MAX))]
    pub replicas: Option<i32>,
    /// If the reset followed another one: when the condition ReplicasKept ends, unless the count is reset again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "time")]
    pub repeated_until: Option<Time>,
}

impl Status {
    /// Returns the digests in [`Self::queries_with_series`].
    pub fn digests_with_series(&self) -> Vec<String> {
        let digests = self.queries_with_series.iter().flat_map(|text| text.split_whitespace());
        digests.map(str::to_owned).collect()
    }
}

impl From<MetricAutoscalerStatus> for Status {
    fn from(base: MetricAutoscalerStatus) -> Self {
        Self {
            base,
            ..Self::default()
        }
    }
}
