//! Who is measured, with how many autoscalers, and what one of them looks like. Pure.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cluster::{PER_REPLICA, Service};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Contender {
    /// Ours, each with a query of its own.
    #[default]
    Plain,
    /// Ours, all with one query and `prometheus.series`.
    Series,
    /// The HPA controller as it comes.
    Hpa,
    /// The same with a rate limit that it never reaches.
    HpaRaised,
    /// KEDA, and the HPA controller that it needs, as they come.
    Keda,
}

impl Contender {
    /// All that `make bench` measures.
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

    pub(crate) const fn is_ours(self) -> bool {
        matches!(self, Self::Plain | Self::Series)
    }

    /// Else the double of the metrics API knows the load.
    pub(crate) const fn asks_prometheus(self) -> bool {
        !matches!(self, Self::Hpa | Self::HpaRaised)
    }

    /// The autoscaler of a service, with defaults wherever there are any, and the path where it is created.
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
