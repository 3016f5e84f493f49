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
mod spec;

use autoscaler_core::{Policy, Seconds};
use kube::core::DynamicObject;
use kube::{CustomResource, ResourceExt};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(crate) use metric::SERIES_OR_PER_POD;
pub use metric::{DataChecks, Metric, MetricType, PrometheusMetric};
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

/// Where an export of `autoscaling/v1` has all metrics but CPU.
const METRICS_OF_V1: &str = "autoscaling.alpha.kubernetes.io/metrics";

/// The workload to scale, the limits, and the metrics that decide: the fields of release 0.1.0. Newer fields are only in
/// [`Spec`].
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
    names::of(&metrics).into_iter().zip(metrics).collect()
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
    // No rule of a definition sees annotations, and the default would take the place of these metrics in silence.
    if object.annotations().contains_key(METRICS_OF_V1) && parsed.spec.is_ok() && !has_metrics {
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
    Spec::from(spec.clone()).policy(look_back)
}

#[cfg(test)]
mod tests;
