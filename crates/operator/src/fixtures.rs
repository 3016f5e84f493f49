//! Test fixtures that create a `Context` and autoscalers on the scripted API server.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::Continuity;
use autoscaler_member_client::Members;
use kube::core::DynamicObject;
use serde_json::json;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::api_server::events::Events;
use crate::api_server::guard::{ApiGuard, Fence};
use crate::api_server::scripted::ScriptedServer;
use crate::api_server::snapshot::Snapshot;
use crate::args::MaxMode;
use crate::autoscaler::Autoscaler;
use crate::clock::Clock;
use crate::context::{Context, Settings};
use crate::membership::member_client::MemberClient;
use crate::membership::profiles::Profiles;
use crate::metrics_api::MetricsApi;
use crate::own_metrics::Metrics;
use crate::scrape_phases::ScrapePhases;
use crate::sources::Sources;
use crate::workload::conflicts::Conflicts;
use crate::workload::pods::Pods;
use crate::workload::scale_target::Targets;

impl ScriptedServer {
    /// Returns the context of a leader. Must be called inside a tokio runtime.
    pub(crate) fn context(&self) -> Context {
        self.context_with(Arc::new(Members::new().unwrap()), 1)
    }

    /// Returns the context of a leader with the given member client and term number.
    pub(crate) fn context_with(&self, members: Arc<dyn MemberClient>, epoch: u64) -> Context {
        // Cancel the token immediately, so that no watches run.
        let watches = CancellationToken::new();
        watches.cancel();
        Context {
            members,
            epoch,
            ..self.context_with_watches(&watches)
        }
    }

    /// Returns the context of a leader whose watches run until `watches` is cancelled.
    pub(crate) fn context_with_watches(&self, watches: &CancellationToken) -> Context {
        const LONG: Duration = Duration::from_hours(24);
        let (client, clock) = (self.client(), self.clock());
        let fence = Fence::closed(clock.clone());
        fence.open_until(clock.boot().plus(LONG));
        let guard = ApiGuard::new(Duration::from_secs(5), fence);
        let targets = Targets::new(client.clone(), guard.clone(), clock.clone(), None, watches.clone());
        let pods = Pods::new(client.clone(), guard.clone(), clock.clone(), watches.clone());
        let args = Arc::new(crate::args::Args::from_flags(["operator"]).unwrap());
        let sources = Sources::open(args.clone(), Metrics::new(&Clock::start()).0).unwrap();
        Context {
            throttle: Arc::default(),
            phases: ScrapePhases::new(clock.clone(), watches.clone()),
            settings: Arc::new(Settings {
                min_interval: Duration::from_secs(5),
                query_timeout: Duration::from_secs(5),
                max_mode: MaxMode::Active,
                lease: "metric-autoscaler/metric-autoscaler".to_owned(),
                namespace: None,
                credentials_dir: None,
                cluster_domain: "cluster.local".to_owned(),
            }),
            metrics_api: Arc::new(MetricsApi::new(&client, &guard, &sources.budget, &args)),
            sources: Arc::new(sources),
            targets: Arc::new(targets),
            pods: Arc::new(pods),
            conflicts: Conflicts::watch(&client, &guard, None, watches),
            metrics: Arc::new(Metrics::new(&clock).0),
            members: Arc::new(Members::new().unwrap()),
            profiles: Profiles::only_built_in(),
            label_turn: None,
            epoch: 1,
            events: Arc::new(Events::new(
                client.clone(),
                Metrics::new(&clock).0,
                clock.clone(),
                "test".to_owned(),
            )),
            client,
            guard,
            clock,
        }
    }

    /// Creates an autoscaler. Also returns the sender through which a test delivers new snapshots to it.
    pub(crate) fn create(&self, name: &str, clock: &Clock) -> (Autoscaler, watch::Sender<Arc<Snapshot>>) {
        self.put(name, "Deployment", &json!({}));
        self.resume(name, 1, clock)
    }

    /// Returns the context of a former leader, whose fence is closed.
    pub(crate) fn deposed(&self, members: Arc<dyn MemberClient>) -> Context {
        let context = self.context_with(members, 1);
        let guard = ApiGuard::new(Duration::from_secs(5), Fence::closed(context.clock.clone()));
        Context { guard, ..context }
    }

    /// Loads a stored autoscaler, as a new leader does after a clean handover.
    pub(crate) fn resume(&self, name: &str, epoch: u64, clock: &Clock) -> (Autoscaler, watch::Sender<Arc<Snapshot>>) {
        self.resume_after(Continuity::Unbroken, name, epoch, clock)
    }

    /// Loads a stored autoscaler. `continuity` states whether the previous leader released the Lease or was killed.
    pub(crate) fn resume_after(
        &self,
        continuity: Continuity,
        name: &str,
        epoch: u64,
        clock: &Clock,
    ) -> (Autoscaler, watch::Sender<Arc<Snapshot>>) {
        let typed: DynamicObject = serde_json::from_value(self.object(name)).unwrap();
        let mut snapshot = Snapshot::from_object(&typed).unwrap();
        let status = snapshot.take_status();
        let (newest, receiver) = watch::channel(Arc::new(snapshot));
        let autoscaler = Autoscaler::resume(receiver, &status, Duration::from_secs(5), continuity, epoch, clock);
        (autoscaler, newest)
    }
}
