//! Describes a metric of the resource, custom or external metrics API.

use autoscaler_api::{HpaSource, MetricIdentifier, ObjectReference};
use jiff::SignedDuration;
use kube::core::Selector;

/// A metric that is read from a Kubernetes metrics API instead of Prometheus.
#[derive(Debug, Clone)]
pub enum ApiMetric {
    /// The CPU or memory usage of the target's pods.
    Resource(Resource),
    /// A custom metric with one value for each of the target's pods.
    Pods(Identifier),
    /// A custom metric of one Kubernetes object.
    Object(ObjectReference, Identifier),
    /// A metric of something outside the cluster.
    External(Identifier),
}

/// A resource metric: CPU or memory.
#[derive(Debug, Clone)]
pub struct Resource {
    /// The name of the resource.
    pub name: String,
    /// The only container to count, or `None` for all containers.
    pub container: Option<String>,
}

/// The identity of a metric that an adapter serves.
#[derive(Debug, Clone)]
pub struct Identifier {
    /// The name of the metric.
    pub name: String,
    /// Its label selector, in string form.
    pub selector: String,
}

impl From<HpaSource<'_>> for ApiMetric {
    fn from(source: HpaSource<'_>) -> Self {
        match source {
            HpaSource::Resource(metric_source) => Self::Resource(Resource {
                name: metric_source.name.clone(),
                container: None,
            }),
            HpaSource::ContainerResource(metric_source) => Self::Resource(Resource {
                name: metric_source.name.clone(),
                container: Some(metric_source.container.clone()),
            }),
            HpaSource::Pods(metric_source) => Self::Pods(Identifier::new(&metric_source.metric)),
            HpaSource::Object(metric_source) => Self::Object(
                metric_source.described_object.clone(),
                Identifier::new(&metric_source.metric),
            ),
            HpaSource::External(metric_source) => Self::External(Identifier::new(&metric_source.metric)),
        }
    }
}

impl ApiMetric {
    /// Returns the name under which a metrics adapter serves the metric. CPU and memory have none.
    pub(super) fn adapter_name(&self) -> Option<&str> {
        match self {
            Self::Pods(metric) | Self::Object(_, metric) | Self::External(metric) => Some(&metric.name),
            Self::Resource(_) => None,
        }
    }

    /// Returns whether the metric has one value for each pod.
    pub fn is_per_pod(&self) -> bool {
        matches!(self, Self::Resource(_) | Self::Pods(_))
    }

    /// Returns a key that is equal for all metrics in a namespace that can share one request. Returns `None` for a
    /// metric of type `pods`, because its request contains the selector of one target.
    pub fn request_key(&self) -> Option<[&str; 2]> {
        match self {
            Self::Resource(_) => Some(["", ""]),
            Self::Pods(_) => None,
            Self::Object(_, metric) | Self::External(metric) => Some([&metric.name, &metric.selector]),
        }
    }

    /// Returns the default for the field `maxSampleAgeSeconds`. The defaults are long, because metrics-server scrapes
    /// once a minute by default, and metrics from cloud providers arrive minutes late.
    pub fn max_sample_age(&self) -> SignedDuration {
        match self {
            Self::Resource(_) => SignedDuration::from_mins(3),
            Self::Pods(_) | Self::Object(..) | Self::External(_) => SignedDuration::from_mins(10),
        }
    }
}

impl Identifier {
    fn new(metric: &MetricIdentifier) -> Self {
        // An invalid selector can be ignored here, because it makes the whole spec invalid and no request is sent.
        let selector = Selector::try_from(metric.selector.clone().unwrap_or_default());
        Self {
            name: metric.name.clone(),
            selector: selector.unwrap_or_default().to_string(),
        }
    }
}
