//! What all evaluations of one term of leadership share.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kube::Client;

use crate::api_server::events::Events;
use crate::api_server::guard::ApiGuard;
use crate::args::MaxMode;
use crate::clock::Clock;
use crate::member_client::MemberClient;
use crate::metrics_api::MetricsApi;
use crate::own_metrics::Metrics;
use crate::profiles::Profiles;
use crate::sources::Sources;
use crate::throttle::Throttle;
use crate::workload::conflicts::Conflicts;
use crate::workload::pods::Pods;
use crate::workload::scale_target::Targets;

/// What the operator was told by its flags.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    /// Shortest interval between evaluations.
    pub min_interval: Duration,
    /// Longest time for one query.
    pub query_timeout: Duration,
    /// The most that any autoscaler may do.
    pub max_mode: MaxMode,
    /// Watch autoscalers of this namespace only.
    pub namespace: Option<String>,
    /// Where credentials for members are.
    pub credentials_dir: Option<PathBuf>,
    /// The DNS domain of the cluster.
    pub cluster_domain: String,
}

/// See the module.
#[derive(Clone)]
pub(crate) struct Context {
    /// For calls to the API server; every one of them but the watches passes the guard.
    pub client: Client,
    /// See [`ApiGuard`].
    pub guard: ApiGuard,
    /// See [`Clock`].
    pub clock: Clock,
    /// Flags.
    pub settings: Arc<Settings>,
    /// Where queries go.
    pub sources: Arc<Sources>,
    /// See [`Throttle`].
    pub throttle: Arc<Throttle>,
    /// CPU and memory, and the metrics of adapters.
    pub metrics_api: Arc<MetricsApi>,
    /// The workloads.
    pub targets: Arc<Targets>,
    /// Their pods.
    pub pods: Arc<Pods>,
    /// Who else scales them.
    pub conflicts: Arc<Conflicts>,
    /// Our own metrics.
    pub metrics: Arc<Metrics>,
    /// Kubernetes events.
    pub events: Arc<Events>,
    /// The members of clusters.
    pub members: Arc<dyn MemberClient>,
    /// How they are asked.
    pub profiles: Profiles,
    /// The number of this term (M15).
    pub epoch: u64,
}

impl Context {
    /// The same, with calls that pass another guard.
    pub(crate) fn through(&self, guard: ApiGuard) -> Box<Self> {
        Box::new(Self { guard, ..self.clone() })
    }
}

impl std::fmt::Debug for Context {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Context")
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}
