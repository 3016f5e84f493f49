//! Describes a metric of the resource, custom or external metrics API, and builds the parts of its request URL.

use std::fmt;

use autoscaler_api::v1beta1::{HpaSource, MetricIdentifier, ObjectReference};
use jiff::SignedDuration;
use kube::core::Selector;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};

use super::resource::Resource;

/// One of the three metrics APIs. It is displayed as its API group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Api {
    Resources,
    Custom,
    External,
}

/// A metric that is read from a Kubernetes metrics API instead of Prometheus.
#[derive(Debug, Clone)]
pub(crate) enum ApiMetric {
    /// The CPU or memory usage of the target's pods.
    Resource(Resource),
    /// A custom metric with one value for each of the target's pods.
    Pods(Identifier),
    /// A custom metric of one Kubernetes object.
    Object(ObjectReference, Identifier),
    /// A metric of something outside the cluster.
    External(Identifier),
}

/// A metric's name, and its label selector in string form.
#[derive(Debug, Clone)]
pub(crate) struct Identifier {
    pub(super) name: String,
    pub(super) selector: String,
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
    pub(crate) fn adapter_name(&self) -> Option<&str> {
        match self {
            Self::Pods(metric) | Self::Object(_, metric) | Self::External(metric) => Some(&metric.name),
            Self::Resource(_) => None,
        }
    }

    pub(super) fn api(&self) -> Api {
        match self {
            Self::Resource(_) => Api::Resources,
            Self::Pods(_) | Self::Object(..) => Api::Custom,
            Self::External(_) => Api::External,
        }
    }

    /// Returns whether the metric has one value for each pod.
    pub(crate) fn is_per_pod(&self) -> bool {
        matches!(self, Self::Resource(_) | Self::Pods(_))
    }

    /// Returns a key that is equal for all metrics in a namespace that can share one request. Returns `None` for a
    /// metric of type `pods`, because its request contains the selector of one target.
    pub(crate) fn request_key(&self) -> Option<[&str; 2]> {
        match self {
            Self::Resource(_) => Some(["", ""]),
            Self::Pods(_) => None,
            Self::Object(_, metric) | Self::External(metric) => Some([&metric.name, &metric.selector]),
        }
    }

    /// Returns the default for the field `maxSampleAgeSeconds`. The defaults are long, because metrics-server scrapes
    /// once a minute by default, and metrics from cloud providers arrive minutes late.
    pub(crate) fn max_sample_age(&self) -> SignedDuration {
        match self.api() {
            Api::Resources => SignedDuration::from_mins(3),
            Api::Custom | Api::External => SignedDuration::from_mins(10),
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

    pub(super) fn to_lowercase(&self) -> Self {
        Self {
            name: self.name.to_lowercase(),
            selector: self.selector.clone(),
        }
    }
}

/// Returns a URL query string, including the leading `?`. Parameters with an empty value are left out.
pub(super) fn query(parameters: &[(&str, &str)]) -> String {
    let set = parameters.iter().filter(|(_, value)| !value.is_empty());
    let set: Vec<_> = set.map(|(name, value)| format!("{name}={}", escaped(value))).collect();
    if set.is_empty() {
        String::new()
    } else {
        format!("?{}", set.join("&"))
    }
}

/// Percent-encodes a path segment or query value.
pub(super) fn escaped(text: &str) -> PercentEncode<'_> {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(text, RESERVED)
}

impl fmt::Display for Api {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Resources => "metrics.k8s.io",
            Self::Custom => "custom.metrics.k8s.io",
            Self::External => "external.metrics.k8s.io",
        })
    }
}
