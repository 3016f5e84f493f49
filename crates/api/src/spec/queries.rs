//! The fields `spec.busyPods` and `spec.maxReplicasFrom`, whose queries limit scaling but recommend no replica count.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_DAY_SECONDS, MAX_QUERY};

/// Settings for removing idle pods first.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct BusyPods {
    /// A PromQL query that returns one series for each pod, with the labels namespace and pod. A pod is idle if its
    /// value is 0. A Ready pod without a series is busy. The query goes to the source of the queue, or else to that of
    /// the first metric query, or else to the default source. 1 to 4096 characters.
    ///
    /// Example: `sum by (namespace, pod) (worker_jobs_running{namespace="shop"})`
    #[schemars(length(min = 1, max = MAX_QUERY))]
    pub query: String,

    /// The longest time for which busy pods delay a scale-down: 0 to 86400 seconds. After it, the pods with the
    /// smallest values are removed. With 0, the operator only prefers idle pods.
    #[schemars(range(min = 0, max = MAX_DAY_SECONDS))]
    pub max_wait_seconds: i32,
}

/// A query whose result caps the recommendation.
#[derive(KubeSchema, Serialize, Deserialize, Clone, Debug, PartialEq, Eq, Default)]
#[serde(rename_all = "camelCase")]
pub struct MaxReplicasFrom {
    /// A PromQL query that returns one number, which is rounded down. An empty result means no cap. If the query fails,
    /// the last cap stays for five minutes. The query goes to the source of the queue, or else to that of the first
    /// metric query, or else to the default source. 1 to 4096 characters.
    ///
    /// Example: `max(kafka_topic_partitions{namespace="shop",topic="orders"})`
    #[schemars(length(min = 1, max = MAX_QUERY))]
    pub query: String,
}
