//! `metricautoscaler.dev/v1beta1`, the version to write: every metric of a `HorizontalPodAutoscaler` (`autoscaling/v2`) in its
//! own shape, beside PromQL queries. Whoever changes `apiVersion` and `kind` of one has a `MetricAutoscaler`.
//!
//! An object of `v1alpha1` is one of `v1beta1` too, word for word: the API server converts nothing, and stores all of them as
//! `v1alpha1` ([`crate::schema`]).

pub(crate) mod definition;
mod metric;
mod names;
mod renamed;
pub(crate) mod source;

use autoscaler_core::{Policy, Seconds};
use kube::core::DynamicObject;
use kube::{CustomResource, ResourceExt};
use serde::{Deserialize, Serialize};

pub(crate) use metric::SERIES_OR_PER_POD;
pub use metric::{Metric, MetricType, PrometheusMetric};
pub use source::{
    ContainerResourceMetric, ExternalMetric, HpaSource, HpaTarget, MetricIdentifier, ObjectMetric, ObjectReference,
    PodsMetric, ResourceMetric, TargetType,
};

use crate::autoscaler::{fifteen, one};
use crate::parse::{Parsed, parse_as};
use crate::{
    Behavior, Cooldown, Fallback, Membership, MetricAutoscalerStatus, Mode, ScaleTargetRef, SpecError, convert,
};

/// The name of this version.
pub const VERSION: &str = "v1beta1";

/// Where an export of `autoscaling/v1` has all metrics but CPU.
const METRICS_OF_V1: &str = "autoscaling.alpha.kubernetes.io/metrics";

/// The workload to scale, the limits, and the metrics that decide.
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
    /// The lowest number of replicas. With 0 the target sleeps while there is nothing to do.
    #[serde(default = "one")]
    pub min_replicas: i32,
    /// The highest number of replicas.
    pub max_replicas: i32,
    /// Seconds from one evaluation to the next.
    #[serde(default = "fifteen")]
    pub interval_seconds: i32,
    /// What the operator does with its decisions.
    #[serde(default)]
    pub mode: Mode,
    /// The metrics that decide; none: 80 percent of the CPU that the pods request, as with a `HorizontalPodAutoscaler`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metrics: Vec<Metric>,
    /// How fast the replicas may change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behavior: Option<Behavior>,
    /// A waiting time after each change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cooldown: Option<Cooldown>,
    /// A floor for when no metric could be read for a while.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fallback: Option<Fallback>,
    /// How members of a cluster leave and join.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Membership>,
}

impl MetricAutoscalerSpec {
    /// The metrics with their names: those given, and those made from the source.
    pub fn named_metrics(&self) -> Vec<(String, Metric)> {
        let mut metrics: Vec<Metric> = Vec::new();
        for metric in &self.metrics {
            // A HorizontalPodAutoscaler may say the same twice.
            if metric.name.is_some() || !metrics.contains(metric) {
                metrics.push(metric.clone());
            }
        }
        if metrics.is_empty() {
            metrics.push(Metric::default_cpu());
        }
        names::of(&metrics).into_iter().zip(metrics).collect()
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

/// Parses one object of either version.
pub fn parse(object: &DynamicObject) -> Parsed<MetricAutoscalerSpec> {
    let mut parsed = parse_as::<MetricAutoscalerSpec>(object, &metric::SOURCES);
    // No rule of a definition sees annotations, and the default would take the place of these metrics in silence.
    if object.annotations().contains_key(METRICS_OF_V1)
        && parsed.spec.as_ref().is_ok_and(|spec| spec.metrics.is_empty())
    {
        let why = format!(
            "is empty, and the annotation {METRICS_OF_V1} is not read: export the HPA by kubectl get hpa.v2.autoscaling"
        );
        parsed.spec = Err(SpecError::new("spec.metrics", why));
    }
    parsed
}

/// The policy of a spec. `look_back` tells how far the query of a metric looks back: that needs a parser of PromQL, which this
/// crate is not.
pub fn policy(spec: &MetricAutoscalerSpec, look_back: impl Fn(&str) -> Seconds) -> Result<Policy, SpecError> {
    convert::policy_of(spec, look_back)
}

#[cfg(test)]
mod tests;
