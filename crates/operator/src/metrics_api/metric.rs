//! Names the resource, custom and external metrics APIs, and builds the parts of their request URLs.

use std::fmt;

use autoscaler_evaluation::spec::ApiMetric;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, PercentEncode, utf8_percent_encode};

/// One of the three metrics APIs. It is displayed as its API group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Api {
    Resources,
    Custom,
    External,
}

impl Api {
    /// Returns the API that serves a metric.
    pub(super) const fn of(metric: &ApiMetric) -> Self {
        match metric {
            ApiMetric::Resource(_) => Self::Resources,
            ApiMetric::Pods(_) | ApiMetric::Object(..) => Self::Custom,
            ApiMetric::External(_) => Self::External,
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
