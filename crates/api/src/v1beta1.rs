//! `metricautoscaler.dev/v1beta1`, the version that users write. It accepts PromQL queries and every metric type of a
//! `HorizontalPodAutoscaler` (`autoscaling/v2`), so an HPA manifest only needs a new `apiVersion` and `kind`.
//!
//! Every valid `v1alpha1` object is also valid as `v1beta1`. The API server needs no conversion, and stores all objects
//! as `v1alpha1` ([`crate::schema`]).

pub(crate) mod crd;
mod metric;
mod names;
pub(crate) mod obsolete;
mod queries;
mod queue;
mod rebalance;
mod schedule;
pub(crate) mod source;
mod spec;
mod status;

use kube::ResourceExt;
use kube::core::DynamicObject;
use serde::de::DeserializeOwned;

pub(crate) use metric::SERIES_OR_PER_POD;
pub use metric::{DataChecks, Metric, MetricType, PrometheusMetric};
pub use names::digest;
pub use queries::{BusyPods, MaxReplicasFrom};
pub(crate) use queue::FORMS as QUEUE_FORMS;
pub use queue::Queue;
pub use rebalance::{Rebalance, RebalanceStatus};
pub use schedule::{Forecast, Schedule};
pub use source::{
    ContainerResourceMetric, ExternalMetric, HpaSource, HpaTarget, MetricIdentifier, ObjectMetric, ObjectReference,
    PodsMetric, ResourceMetric, TargetType,
};
pub use spec::{Autoscaler, OwnerCheck, ReadyPolicy, Spec};
pub use status::{ReplicasReset, Status};

use crate::SpecError;
use crate::parse::{Parsed, parse_as};

/// The name of this version.
pub const VERSION: &str = "v1beta1";

/// The annotation in which an HPA exported as `autoscaling/v1` keeps all metrics other than CPU.
const METRICS_OF_V1: &str = "autoscaling.alpha.kubernetes.io/metrics";

pub(crate) fn named_metrics(written: &[Metric]) -> Vec<(String, Metric)> {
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

pub(crate) fn parse_spec<S: DeserializeOwned>(object: &DynamicObject) -> Parsed<S> {
    let mut parsed = parse_as(object, &metric::SOURCES);
    let has_metrics = object.data.pointer("/spec/metrics/0").is_some() || object.data["spec"]["queue"].is_object();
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

#[cfg(test)]
mod tests;
