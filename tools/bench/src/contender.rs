//! The autoscalers under test (contenders), their fleet sizes and their manifests. No I/O.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cluster::{PER_REPLICA, Service};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Contender {
    /// This operator, with a separate query for each autoscaler.
    #[default]
    Plain,
    /// This operator, with one shared query and `prometheus.series`.
    Series,
    /// The HPA controller with its default settings.
    Hpa,
    /// The HPA controller with an API rate limit that it never reaches.
    HpaRaised,
    /// KEDA and the HPA controller that it needs, with default settings.
    Keda,
}

impl Contender {
    /// Returns every contender and fleet size that `make bench` measures.
    pub(crate) fn runs() -> impl Iterator<Item = (Self, u32)> {
        let runs_of = |contender: &'static Self| contender.sizes().iter().map(|size| (*contender, *size));
        Self::value_variants().iter().flat_map(runs_of)
    }

    const fn sizes(self) -> &'static [u32] {
        match self {
            Self::Plain => &[200, 1_000, 5_000, 10_000],
            Self::Series => &[5_000, 10_000],
            Self::Hpa | Self::HpaRaised => &[200, 1_000, 5_000],
            Self::Keda => &[200],
        }
    }

    pub(crate) const fn title(self) -> &'static str {
        match self {
            Self::Plain => "ours",
            Self::Series => "ours, series",
            Self::Hpa => "HPA",
            Self::HpaRaised => "HPA, raised",
            Self::Keda => "KEDA",
        }
    }

    pub(crate) const fn is_this_operator(self) -> bool {
        matches!(self, Self::Plain | Self::Series)
    }

    /// Returns whether the contender queries Prometheus. Otherwise it reads the load from the simulated metrics API.
    pub(crate) const fn queries_prometheus(self) -> bool {
        !matches!(self, Self::Hpa | Self::HpaRaised)
    }

    /// Returns the API path for creating a service's autoscaler, and a manifest that uses defaults wherever possible.
    pub(crate) fn autoscaler(self, Service { namespace, name }: &Service, prometheus: &str) -> (String, Value) {
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": name});
        let query = format!(r#"sum(load{{namespace="{namespace}",service="{name}"}})"#);
        let (api_version, kind, spec) = match self {
            Self::Plain | Self::Series => {
                let series = json!({"namespace": namespace, "service": name});
                let prometheus = match self {
                    Self::Series => json!({"query": "sum by (namespace, service) (load)", "series": series}),
                    _ => json!({"query": query}),
                };
                let metric = json!({"name": "load", "prometheus": prometheus, "target": {"averageValue": PER_REPLICA}});
                let spec = json!({"scaleTargetRef": target, "maxReplicas": 10, "metrics": [metric]});
                ("metricautoscaler.dev/v1beta1", "MetricAutoscaler", spec)
            }
            Self::Hpa | Self::HpaRaised => {
                let amount = json!({"type": "AverageValue", "averageValue": PER_REPLICA});
                let metric = json!({"type": "External", "external": {"metric": {"name": name}, "target": amount}});
                let spec = json!({"scaleTargetRef": target, "maxReplicas": 10, "metrics": [metric]});
                ("autoscaling/v2", "HorizontalPodAutoscaler", spec)
            }
            Self::Keda => {
                let metadata =
                    json!({"serverAddress": prometheus, "query": query, "threshold": PER_REPLICA.to_string()});
                let triggers = json!([{"type": "prometheus", "metadata": metadata}]);
                let spec = json!({"scaleTargetRef": target, "minReplicaCount": 1, "maxReplicaCount": 10, "triggers": triggers});
                ("keda.sh/v1alpha1", "ScaledObject", spec)
            }
        };
        let path = format!("/apis/{api_version}/namespaces/{namespace}/{}s", kind.to_lowercase());
        (
            path,
            json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}),
        )
    }
}
