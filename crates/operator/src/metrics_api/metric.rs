//! A metric of one of the three APIs, ready to be asked for. Pure.

use std::fmt;

use autoscaler_api::v1beta1::{HpaSource, MetricIdentifier, ObjectReference};
use jiff::SignedDuration;
use kube::core::Selector;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};

use super::resource::Resource;

/// One of the APIs; shown as its group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Api {
    Resources,
    Custom,
    External,
}

/// See the module.
#[derive(Debug, Clone)]
pub(crate) enum ApiMetric {
    /// What the pods use.
    Resource(Resource),
    /// A metric of each pod.
    Pods(Identifier),
    /// A metric of one object.
    Object(ObjectReference, Identifier),
    /// A metric of something outside the cluster.
    External(Identifier),
}

/// A name, and a selector of series as text.
#[derive(Debug, Clone)]
pub(crate) struct Identifier {
    pub(super) name: String,
    pub(super) selector: String,
}

impl From<HpaSource<'_>> for ApiMetric {
    fn from(source: HpaSource<'_>) -> Self {
        match source {
            HpaSource::Resource(of) => Self::Resource(Resource {
                name: of.name.clone(),
                container: None,
            }),
            HpaSource::ContainerResource(of) => Self::Resource(Resource {
                name: of.name.clone(),
                container: Some(of.container.clone()),
            }),
            HpaSource::Pods(of) => Self::Pods(Identifier::of(&of.metric)),
            HpaSource::Object(of) => Self::Object(of.described_object.clone(), Identifier::of(&of.metric)),
            HpaSource::External(of) => Self::External(Identifier::of(&of.metric)),
        }
    }
}

impl ApiMetric {
    pub(super) fn api(&self) -> Api {
        match self {
            Self::Resource(_) => Api::Resources,
            Self::Pods(_) | Self::Object(..) => Api::Custom,
            Self::External(_) => Api::External,
        }
    }

    /// Whether it has one number for each pod.
    pub(crate) fn is_of_pods(&self) -> bool {
        matches!(self, Self::Resource(_) | Self::Pods(_))
    }

    /// Returns a key that is equal for the metrics of a namespace that can share a request. A `pods` metric has none,
    /// because its request has the selector of one target.
    pub(crate) fn request_key(&self) -> Option<[&str; 2]> {
        match self {
            Self::Resource(_) => Some(["", ""]),
            Self::Pods(_) => None,
            Self::Object(_, metric) | Self::External(metric) => Some([&metric.name, &metric.selector]),
        }
    }

    /// The default of `maxSampleAgeSeconds`. metrics-server scrapes once a minute unless told otherwise; what clouds measure comes
    /// minutes late.
    pub(crate) fn max_sample_age(&self) -> SignedDuration {
        match self.api() {
            Api::Resources => SignedDuration::from_mins(3),
            Api::Custom | Api::External => SignedDuration::from_mins(10),
        }
    }
}

impl Identifier {
    fn of(metric: &MetricIdentifier) -> Self {
        // A spec with a selector that cannot be read has no policy, and nothing is asked for it.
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

/// Returns the query string of the parameters that are not empty, with its `?`.
pub(super) fn query(parameters: &[(&str, &str)]) -> String {
    let set = parameters.iter().filter(|(_, value)| !value.is_empty());
    let set: Vec<_> = set.map(|(name, value)| format!("{name}={}", escaped(value))).collect();
    if set.is_empty() {
        String::new()
    } else {
        format!("?{}", set.join("&"))
    }
}

/// A text as one part of a path or a query.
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
