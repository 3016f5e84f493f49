//! Runs one term as leader. Each term creates its own caches, watches and workers and drops them when it ends, so that
//! nothing from an earlier term can still act.

use std::sync::Arc;

use autoscaler_member_client::Members;
use kube::Client;
use tokio_util::sync::CancellationToken;

use crate::api_server::events::Events;
use crate::api_server::guard::ApiGuard;
use crate::args::Args;
use crate::clock::Clock;
use crate::context::{Context, Settings};
use crate::controller::liveness::Progress;
use crate::controller::supervisor::Supervisor;
use crate::health::Checks;
use crate::leader::Term;
use crate::leader::terms::Stopped;
use crate::membership::profiles::Profiles;
use crate::metrics_api::MetricsApi;
use crate::own_metrics::Metrics;
use crate::scrape_phases::ScrapePhases;
use crate::sources::Sources;
use crate::workload::conflicts::Conflicts;
use crate::workload::pods::Pods;
use crate::workload::scale_target::Targets;

/// The state that lives as long as the process and is shared by all leadership terms.
#[derive(Clone)]
pub(crate) struct Process {
    pub args: Arc<Args>,
    /// The API server client for everything except the Lease.
    pub client: Client,
    pub clock: Clock,
    /// The wrapper that applies the request queue, timeouts and the fence to API server calls.
    pub guard: ApiGuard,
    pub metrics: Metrics,
    /// The configured Prometheus servers.
    pub sources: Arc<Sources>,
    /// The client for requests to cluster members.
    pub members: Arc<Members>,
    /// The liveness checks served at `/healthz`.
    pub health: Checks,
    /// The readiness checks served at `/readyz`.
    pub ready: Checks,
}

impl std::fmt::Debug for Process {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Process")
            .field("args", &self.args)
            .finish_non_exhaustive()
    }
}

/// Runs all autoscalers until `stop` is cancelled. Dropping the future also stops all workers and watches.
pub(crate) async fn lead(process: Process, term: Term, stop: CancellationToken) -> Stopped {
    // Watches run in their own tasks. The drop guard cancels them, no matter how this future ends.
    let watches = CancellationToken::new();
    let _end_watches = watches.clone().drop_guard();
    let progress = Arc::new(Progress::new(process.clock.clone()));
    let (readiness, health) = (progress.clone(), progress.clone());
    let _ready = process.ready.add("autoscalers", move || readiness.readiness());
    let _healthy = process.health.add("evaluations", move || health.health());
    let context = context(process, &term, &watches);
    let flushed = Supervisor::new(context, term.handover, progress, stop).run().await;
    Stopped { flushed }
}

fn context(process: Process, term: &Term, watches: &CancellationToken) -> Context {
    let Process {
        args,
        client,
        clock,
        guard,
        metrics,
        sources,
        members,
        ..
    } = process;
    let namespace = args.namespace.clone();
    let conflicts = Conflicts::watch(&client, &guard, namespace.as_deref(), watches);
    let targets = Targets::new(client.clone(), guard.clone(), clock.clone(), namespace, watches.clone());
    let pods = Pods::new(client.clone(), guard.clone(), clock.clone(), watches.clone());
    let events = Events::new(client.clone(), metrics.clone(), clock.clone(), instance(&args));
    let profiles = if args.built_in_profiles_only {
        Profiles::only_built_in()
    } else {
        Profiles::watch(&client, &guard, &clock, watches)
    };
    let metrics_api = MetricsApi::new(&client, &guard, &sources.budget, &args);
    Context {
        settings: Arc::new(settings(&args)),
        sources,
        throttle: Arc::default(),
        phases: ScrapePhases::new(clock.clone(), watches.clone()),
        metrics_api: Arc::new(metrics_api),
        targets: Arc::new(targets),
        pods: Arc::new(pods),
        conflicts,
        events: Arc::new(events),
        members,
        profiles,
        label_turn: args.namespace.is_none().then(Arc::default),
        epoch: u64::try_from(term.epoch).unwrap_or(0),
        metrics: Arc::new(metrics),
        client,
        guard,
        clock,
    }
}

fn settings(args: &Args) -> Settings {
    Settings {
        min_interval: args.min_interval,
        query_timeout: args.query_timeout,
        max_mode: args.max_mode,
        lease: format!("{}/{}", args.lease_namespace, args.lease_name),
        namespace: args.namespace.clone(),
        credentials_dir: args.credentials_dir.clone(),
        cluster_domain: args.cluster_domain.clone(),
    }
}

/// Returns the name of this replica, as reported in events.
fn instance(args: &Args) -> String {
    args.identity
        .clone()
        .unwrap_or_else(|| env!("CARGO_PKG_NAME").to_owned())
}
