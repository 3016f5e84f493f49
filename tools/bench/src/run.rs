//! The runs of the benchmark, and the manifests of their autoscalers. No I/O.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context, Error, Result};
use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::cluster::{PER_REPLICA, Service};
use crate::contender::Contender::{self, Hpa, HpaRaised, Keda, Plain, Series};

/// Runs of up to this size use little CPU, and mostly wait.
const SMALL: u32 = 200;

/// The number of autoscalers that must fit in the shipped memory limit, including during a relist.
pub(crate) const LARGEST: u32 = 10_000;

/// The latency of a managed Prometheus.
pub(crate) const LATENCY: Duration = Duration::from_millis(200);

/// The state of the Deployments, and what they are scaled on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
pub(crate) enum Workload {
    /// Deployments without pods, which report all replicas as Ready. The load is a gauge.
    #[default]
    Ready,
    /// Like `Ready`, but each response of the source takes [`LATENCY`] longer.
    Remote,
    /// Deployments in one namespace, each with one pod that cannot be scheduled.
    Unready,
    /// Deployments that are scaled to zero.
    Asleep,
    /// Like `Ready`, with a forecast for each autoscaler.
    Forecast,
    /// Deployments with pods on the fake node, which are scaled on CPU.
    Cpu,
}

/// One contender with a number of autoscalers. It is written as `plain:5000` or `plain:5000:unready`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) contender: Contender,
    pub(crate) size: u32,
    pub(crate) workload: Workload,
}

impl Run {
    /// The runs of `make bench`.
    pub(crate) const ALL: [Self; 15] = [
        Self::ready(Plain, 200),
        Self::ready(Hpa, 200),
        Self::ready(Keda, 200),
        Self::new(Plain, 60, Workload::Asleep),
        Self::new(Keda, 60, Workload::Asleep),
        Self::ready(Plain, 5_000),
        Self::ready(Series, 5_000),
        Self::ready(Hpa, 5_000),
        Self::ready(HpaRaised, 5_000),
        Self::new(Plain, 5_000, Workload::Remote),
        Self::new(HpaRaised, 5_000, Workload::Remote),
        Self::new(Plain, 5_000, Workload::Unready),
        Self::new(Plain, 1_000, Workload::Cpu),
        Self::new(HpaRaised, 1_000, Workload::Cpu),
        Self::new(Plain, 10_000, Workload::Forecast),
    ];

    pub(crate) const fn new(contender: Contender, size: u32, workload: Workload) -> Self {
        Self {
            contender,
            size,
            workload,
        }
    }

    pub(crate) const fn ready(contender: Contender, size: u32) -> Self {
        Self::new(contender, size, Workload::Ready)
    }

    /// Returns the number of load steps. Large runs get fewer, because their statuses take long to write. The largest
    /// gets as many as a status lists decisions, because memory grows with that list.
    pub(crate) const fn steps(self) -> u32 {
        match self.size {
            ..=SMALL => 3,
            LARGEST.. => 5,
            _ => 2,
        }
    }

    /// Returns whether two runs are measured at the same time.
    pub(crate) fn is_concurrent_with(self, other: Self) -> bool {
        self.size.max(other.size) <= SMALL
    }

    /// Returns whether the run measures a load that fluctuates.
    pub(crate) fn has_moving_load(self) -> bool {
        self.size >= LARGEST || (self.size <= SMALL && self.workload == Workload::Ready)
    }

    /// Returns whether this operator runs with one query for each Ready Deployment. Only such runs measure a leader
    /// change and failed scrapes, to keep the benchmark short.
    pub(crate) fn is_baseline(self) -> bool {
        self == Self::ready(Plain, self.size)
    }

    /// Returns whether the contender queries Prometheus. Otherwise it reads the load from the simulated metrics API.
    pub(crate) fn queries_prometheus(self) -> bool {
        !matches!(self.contender, Hpa | HpaRaised) && self.workload != Workload::Cpu
    }

    /// Returns the API path for creating a service's autoscaler, and a manifest that uses defaults wherever possible.
    pub(crate) fn autoscaler(self, service: &Service, prometheus: &str) -> (String, Value) {
        let Service { namespace, name } = service;
        let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": name});
        let min = u32::from(self.workload != Workload::Asleep);
        let mut spec =
            json!({"scaleTargetRef": target, "minReplicas": min, "maxReplicas": 10, "metrics": [self.metric(service)]});
        if self.workload == Workload::Forecast {
            spec["forecast"] = json!({"readyAfterSeconds": 60});
        }
        let (api_version, kind) = match self.contender {
            Plain | Series => ("metricautoscaler.dev/v1beta1", "MetricAutoscaler"),
            Hpa | HpaRaised => ("autoscaling/v2", "HorizontalPodAutoscaler"),
            Keda => {
                let metadata = json!({"serverAddress": prometheus, "query": service.query(), "threshold": PER_REPLICA.to_string()});
                let triggers = json!([{"type": "prometheus", "metadata": metadata}]);
                spec = json!({"scaleTargetRef": target, "minReplicaCount": min, "maxReplicaCount": 10, "triggers": triggers});
                ("keda.sh/v1alpha1", "ScaledObject")
            }
        };
        let path = format!("/apis/{api_version}/namespaces/{namespace}/{}s", kind.to_lowercase());
        (
            path,
            json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, "spec": spec}),
        )
    }

    fn metric(self, service: &Service) -> Value {
        let Service { namespace, name } = service;
        let from_prometheus =
            |query: Value| json!({"name": "load", "prometheus": query, "target": {"averageValue": PER_REPLICA}});
        match self.contender {
            _ if self.workload == Workload::Cpu => {
                let target = json!({"type": "Utilization", "averageUtilization": 100});
                json!({"type": "Resource", "resource": {"name": "cpu", "target": target}})
            }
            Plain | Keda => from_prometheus(json!({"query": service.query()})),
            Series => {
                let series = json!({"namespace": namespace, "service": name});
                from_prometheus(json!({"query": "sum by (namespace, service) (load)", "series": series}))
            }
            Hpa | HpaRaised => {
                let target = json!({"type": "AverageValue", "averageValue": PER_REPLICA});
                json!({"type": "External", "external": {"metric": {"name": name}, "target": target}})
            }
        }
    }
}

impl FromStr for Run {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let (contender, rest) = text
            .split_once(':')
            .context("expected CONTENDER:SIZE or CONTENDER:SIZE:WORKLOAD")?;
        let (size, workload) = rest.split_once(':').unwrap_or((rest, "ready"));
        Ok(Self {
            contender: ValueEnum::from_str(contender, true).map_err(Error::msg)?,
            size: size.parse()?,
            workload: ValueEnum::from_str(workload, true).map_err(Error::msg)?,
        })
    }
}

/// Formats the contender and the workload, without the size.
impl fmt::Display for Run {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let workload = match self.workload {
            Workload::Ready => "",
            Workload::Remote => ", remote",
            Workload::Unready => ", no Ready pod",
            Workload::Asleep => ", from zero",
            Workload::Forecast => ", forecasts",
            Workload::Cpu => ", CPU",
        };
        write!(formatter, "{}{workload}", self.contender.title())
    }
}
