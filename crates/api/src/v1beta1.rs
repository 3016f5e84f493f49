//! `metricautoscaler.dev/v1beta1`, the version that users write. It accepts PromQL queries and every metric type of a
//! `HorizontalPodAutoscaler` (`autoscaling/v2`), so an HPA manifest only needs a new `apiVersion` and `kind`.
//!
//! Every valid `v1alpha1` object is also valid as `v1beta1`. The API server needs no conversion, and stores all objects
//! as `v1alpha1` ([`crate::schema`]).

pub(crate) mod crd;
mod metric;
mod names;
mod obsolete;
mod queries;
mod schedule;
pub(crate) mod source;
mod spec;

use autoscaler_core::{Policy, Seconds};
use kube::core::DynamicObject;
use kube::{CustomResource, ResourceExt};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(crate) use metric::SERIES_OR_PER_POD;
pub use metric::{DataChecks, Metric, MetricType, PrometheusMetric};
pub use queries::{BusyPods, MaxReplicasFrom};
pub use schedule::{Forecast, Schedule};
pub use source::{
    ContainerResourceMetric, ExternalMetric, HpaSource, HpaTarget, MetricIdentifier, ObjectMetric, ObjectReference,
    PodsMetric, ResourceMetric, TargetType,
};
pub use spec::Spec;

use crate::autoscaler::{fifteen, one};
use crate::parse::{Parsed, parse_as};
use crate::{Behavior, Cooldown, Fallback, Membership, MetricAutoscalerStatus, Mode, ScaleTargetRef, SpecError};

/// The name of this version.
pub const VERSION: &str = "v1beta1";

/// The annotation in which an HPA exported as `autoscaling/v1` keeps all metrics other than CPU.
const METRICS_OF_V1: &str = "autoscaling.alpha.kubernetes.io/metrics";

/// The `v1beta1` spec as of release 0.1.0. Newer fields are only in [`Spec`].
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
    schema = "disabled"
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

fn named_metrics(written: &[Metric]) -> Vec<(String, Metric)> {
    let mut metrics: Vec<Metric> = Vec::new();
    for metric in written {
        // A HorizontalPodAutoscaler may list the same metric twice.
        if metric.name.is_some() || !metrics.contains(metric) {
            metrics.push(metric.clone());
        }
    }
    if metrics.is_empty() {
        metrics.push(Metric::default_cpu());
    }
    names::generate(&metrics).into_iter().zip(metrics).collect()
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

/// Parses one object of either version. [`Spec::parse`] also reads the fields that are newer than release 0.1.0.
pub fn parse(object: &DynamicObject) -> Parsed<MetricAutoscalerSpec> {
    parse_spec(object)
}

fn parse_spec<S: DeserializeOwned>(object: &DynamicObject) -> Parsed<S> {
    let mut parsed = parse_as(object, &metric::SOURCES);
    let has_metrics = object.data.pointer("/spec/metrics/0").is_some();
    // Reject an HPA that was exported as `autoscaling/v1` with its metrics in an annotation. Otherwise the default CPU
    // metric would silently replace them. The CRD cannot check this, because CEL rules cannot read annotations.
    if object.annotations().contains_key(METRICS_OF_V1) && parsed.spec.is_ok() && !has_metrics {
        let why = format!(
            "is empty, and the metrics in the annotation {METRICS_OF_V1} are not supported: export the HPA again with \
             kubectl get hpa.v2.autoscaling"
        );
        parsed.spec = Err(SpecError::new("spec.metrics", why));
    }
    parsed
}

/// Converts a spec to a policy. `look_back` returns the lookback of the named metric's query; the caller supplies it
/// because this crate has no PromQL parser.
pub fn policy(spec: &MetricAutoscalerSpec, look_back: impl Fn(&str) -> Seconds) -> Result<Policy, SpecError> {
    Spec::from(spec.clone()).policy(look_back)
}

#[cfg(test)]
mod tests;
