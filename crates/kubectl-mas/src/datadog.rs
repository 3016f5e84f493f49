//! Recognizes external metrics of Datadog's Cluster Agent. By default the agent refreshes a metric only while an HPA
//! uses it, so the metric fails once a `MetricAutoscaler` has replaced the HPA.

use std::collections::HashSet;

use crate::manifest::{DATADOG_METRIC, Manifest};

const ALWAYS_ACTIVE: &str = "external-metrics.datadoghq.com/always-active";

/// A reference to a `DatadogMetric` object.
#[derive(Debug, PartialEq, Eq, Hash)]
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

    /// Returns those among `manifests` that have the annotation that makes Datadog always refresh them.
    pub(crate) fn always_active(manifests: &[Manifest]) -> HashSet<Self> {
        let is_active = |it: &&Manifest| {
            it.kind() == DATADOG_METRIC && it.object["metadata"]["annotations"][ALWAYS_ACTIVE] == "true"
        };
        let reference = |manifest: &Manifest| {
            let [namespace, _, name] = manifest.identity().map(str::to_owned);
            Self { namespace, name }
        };
        manifests.iter().filter(is_active).map(reference).collect()
    }

    pub(crate) fn warning(&self) -> String {
        let Self { namespace, name } = self;
        format!(
            "DatadogMetric {namespace}/{name} needs the annotation {ALWAYS_ACTIVE}: \"true\", or Datadog's Cluster Agent \
             refreshes it only while an HPA uses it"
        )
    }
}
