//! The clients, caches and settings that all evaluations share during one leadership term.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use kube::Client;
use tokio::sync::Mutex;

use crate::api_server::events::Events;
use crate::api_server::guard::ApiGuard;
use crate::args::MaxMode;
use crate::clock::Clock;
use crate::membership::member_client::MemberClient;
use crate::membership::profiles::Profiles;
use crate::metrics_api::MetricsApi;
use crate::own_metrics::Metrics;
use crate::scrape_phases::ScrapePhases;
use crate::sources::Sources;
use crate::throttle::Throttle;
use crate::workload::conflicts::Conflicts;
use crate::workload::pods::Pods;
use crate::workload::scale_target::Targets;

/// The settings from the command-line flags that evaluations need.
#[derive(Debug, Clone)]
pub(crate) struct Settings {
    /// The minimum interval between evaluations.
    pub min_interval: Duration,
    /// The timeout for one query.
    pub query_timeout: Duration,
    /// The upper limit for the `mode` of all autoscalers.
    pub max_mode: MaxMode,
    /// The operator's Lease, as `NAMESPACE/NAME`.
    pub lease: String,
    /// The only namespace to watch, or `None` for all namespaces.
    pub namespace: Option<String>,
    /// The directory with the credentials for cluster members.
    pub credentials_dir: Option<PathBuf>,
    /// The DNS domain of the Kubernetes cluster.
    pub cluster_domain: String,
}

/// The clients, caches and settings that all evaluations share during one leadership term.
#[derive(Clone)]
pub(crate) struct Context {
    /// The API server client. Every call except watches must go through `guard`.
    pub client: Client,
    /// The wrapper that applies the request queue, timeouts and the fence to API server calls.
    pub guard: ApiGuard,
    pub clock: Clock,
    pub settings: Arc<Settings>,
    /// The configured Prometheus servers.
    pub sources: Arc<Sources>,
    /// The limit on how many evaluations start at once (R31).
    pub throttle: Arc<Throttle>,
    /// The times at which the queries' samples are scraped (R37).
    pub phases: Arc<ScrapePhases>,
    /// The client for the resource, custom and external metrics APIs.
    pub metrics_api: Arc<MetricsApi>,
    /// The cache of scale targets.
    pub targets: Arc<Targets>,
    /// The cache of the targets' pods.
    pub pods: Arc<Pods>,
    /// The index of conflicting autoscalers, such as HPAs with the same target.
    pub conflicts: Arc<Conflicts>,
    /// The operator's own Prometheus metrics.
    pub metrics: Arc<Metrics>,
    /// The sender of Kubernetes events.
    pub events: Arc<Events>,
    /// The client for requests to cluster members.
    pub members: Arc<dyn MemberClient>,
    /// The membership profiles, which define the requests sent to members.
    pub profiles: Profiles,
    /// The lock that lets one autoscaler be labeled at a time. An operator for one namespace labels none.
    pub label_turn: Option<Arc<Mutex<()>>>,
    /// The number of this leadership term (M15).
    pub epoch: u64,
}

impl Context {
    /// Returns a copy of this context whose API calls use `guard`.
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
