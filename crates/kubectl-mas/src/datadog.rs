//! Recognizes external metrics of Datadog's Cluster Agent. By default the agent refreshes a metric only while an HPA
//! uses it, so the metric fails once a `MetricAutoscaler` has replaced the HPA.

use crate::manifest::Manifest;

const ALWAYS_ACTIVE: &str = "external-metrics.datadoghq.com/always-active";

/// A reference to a `DatadogMetric` object.
#[derive(Debug)]
pub(crate) struct DatadogMetric {
    namespace: String,
    name: String,
}

impl DatadogMetric {
    /// Parses the name of an external metric: `datadogmetric@NAMESPACE:NAME`, in any case.
    pub(crate) fn named_by(metric: &str) -> Option<Self> {
        let metric = metric.to_lowercase();
        let (namespace, name) = metric.strip_prefix("datadogmetric@")?.split_once(':')?;
        let (namespace, name) = (namespace.to_owned(), name.to_owned());
        Some(Self { namespace, name })
    }

    /// Returns whether `manifests` contains this `DatadogMetric` with the annotation that makes Datadog always refresh
    /// it.
    pub(crate) fn is_always_active(&self, manifests: &[Manifest]) -> bool {
        manifests.iter().any(|manifest| {
            manifest.identity() == [self.namespace.as_str(), "DatadogMetric", self.name.as_str()]
                && manifest.object["metadata"]["annotations"][ALWAYS_ACTIVE] == "true"
        })
    }

    pub(crate) fn warning(&self) -> String {
        let Self { namespace, name } = self;
        format!(
            "DatadogMetric {namespace}/{name} needs the annotation {ALWAYS_ACTIVE}: \"true\", or Datadog's Cluster Agent \
             refreshes it only while an HPA uses it"
        )
    }
}
