//! The `v1beta1` spec and resource of release 0.1.0, which cannot gain fields.

use kube::CustomResource;
use serde::{Deserialize, Serialize};

use super::{Metric, named_metrics};
use crate::autoscaler::{fifteen, one};
use crate::{Behavior, Cooldown, Fallback, Membership, MetricAutoscalerStatus, Mode, ScaleTargetRef};

/// The `v1beta1` spec as of release 0.1.0. Newer fields are only in [`Spec`](super::Spec).
#[derive(CustomResource, Serialize, Deserialize, Clone, Debug, PartialEq)]
#[kube(
    group = "metricautoscaler.dev",
    version = "v1beta1",
    kind = "MetricAutoscaler",
    plural = "metricautoscalers",
    singular = "metricautoscaler",
    shortname = "mas",
    namespaced,
    status = "MetricAutoscalerStatus",
    derive = "PartialEq",
    schema = "disabled",
    doc = "An autoscaler with only the spec fields of release 0.1.0.",
    attr = "deprecated(since = \"0.3.0\", note = \"a get and replace deletes the newer spec fields: use `Autoscaler`\")"
)]
#[serde(rename_all = "camelCase")]
pub struct MetricAutoscalerSpec {
    /// The workload to scale.
    pub scale_target_ref: ScaleTargetRef,
    /// The minimum number of replicas. With 0, the target is scaled to zero while there is no work.
    #[serde(default = "one")]
    pub min_replicas: i32,
    /// The maximum number of replicas.
    pub max_replicas: i32,
    /// Seconds from one evaluation to the next.
    #[serde(default = "fifteen")]
    pub interval_seconds: i32,
    /// What the operator does with its decisions.
    #[serde(default)]
    pub mode: Mode,
    /// The metrics to scale on. If empty, the autoscaler aims at 80 percent CPU utilization, like a
    /// `HorizontalPodAutoscaler`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    /// Limits on how fast the replica count may change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behavior: Option<Behavior>,
    /// How long to wait after each change of the replica count.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cooldown: Option<Cooldown>,
    /// A minimum replica count that applies when no metric has been readable for some time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<Fallback>,
    /// Settings for scaling a clustered application by one member at a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Membership>,
}

impl MetricAutoscalerSpec {
    /// Returns each metric with its name. A metric without a name gets one derived from its source.
    pub fn named_metrics(&self) -> Vec<(String, Metric)> {
        named_metrics(&self.metrics)
    }
}

impl From<crate::MetricAutoscalerSpec> for MetricAutoscalerSpec {
    fn from(older: crate::MetricAutoscalerSpec) -> Self {
        let crate::MetricAutoscalerSpec {
            scale_target_ref,
            min_replicas,
            max_replicas,
            interval_seconds,
            mode,
            metrics,
            behavior,
            cooldown,
            fallback,
            membership,
        } = older;
        Self {
            scale_target_ref,
            min_replicas,
            max_replicas,
            interval_seconds,
            mode,
            metrics: metrics.into_iter().map(Metric::from).collect(),
            behavior,
            cooldown,
            fallback,
            membership,
        }
    }
}
