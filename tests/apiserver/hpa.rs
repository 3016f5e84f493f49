//! HPA-style metrics (R26). A simulator serves the metrics APIs here, so that tests can choose values and faults.
//! `tests/cluster/metrics.rs` uses metrics-server and a real adapter.

mod adapters;
mod corpus;
mod faults;
mod handover;
mod many;
mod owners;
mod pasted;
mod resources;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use autoscaler_testkit::metrics_api::{Answer, MetricRequest, MetricsApi, PodUsage};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::rights::Right;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::shared::install;
use crate::test_env::TestEnv;

type Source = Box<dyn Fn(&MetricRequest) -> Answer + Send>;

/// The function that responds to metrics API requests, for each namespace.
static SOURCES: Mutex<BTreeMap<String, Source>> = Mutex::new(BTreeMap::new());

/// Starts a control plane with the simulated metrics APIs. Its HPA controller has no default stabilization window, and
/// can scale to zero.
async fn start() -> (ControlPlane, MetricsApi) {
    let options = PlaneOptions::default()
        .with_ready_pods()
        .with_api_server_arg("--feature-gates=HPAScaleToZero=true")
        .with_controller_manager_arg("--feature-gates=HPAScaleToZero=true")
        .with_controller_manager_arg("--horizontal-pod-autoscaler-downscale-stabilization=0s");
    let plane = ControlPlane::start(options).await.unwrap();
    install(&plane).await;
    let answer = |asked: &MetricRequest| {
        let sources = SOURCES.lock().unwrap();
        sources
            .get(&asked.namespace)
            .map_or(Answer::Values(Vec::new()), |source| source(asked))
    };
    let metrics = MetricsApi::start(&plane, answer).await.unwrap();
    (plane, metrics)
}

impl TestEnv {
    /// Returns an environment on the control plane with the metrics APIs. Its operators have no Prometheus URL.
    async fn with_metrics_apis(name: &str) -> Self {
        static PLANE: OnceCell<(ControlPlane, MetricsApi)> = OnceCell::const_new();
        let (plane, _) = PLANE.get_or_init(|| Box::pin(start())).await;
        let mut env = Self::on(plane, name).await;
        env.wait_for_rights(&[Right::new("metrics.k8s.io", "pods", "list")])
            .await;
        env.source = None;
        env
    }

    /// Sets the responses of the metrics APIs for this namespace.
    fn serve(&self, source: impl Fn(&MetricRequest) -> Answer + Send + 'static) {
        SOURCES.lock().unwrap().insert(self.namespace.clone(), Box::new(source));
    }

    /// Creates a `StatefulSet`, so that the pod names are known. Each container requests 1 CPU and 1G of memory.
    async fn create_set_with_requests(&self, name: &str, replicas: u32, containers: &[&str]) {
        let mut set: Value = serde_saphyr::from_str(&self.workload_manifest("StatefulSet", name, replicas)).unwrap();
        let container =
            |name| json!({"name": name, "image": "none", "resources": {"requests": {"cpu": 1, "memory": "1G"}}});
        set["spec"]["template"]["spec"]["containers"] = containers.iter().map(container).collect();
        set["spec"]["podManagementPolicy"] = json!("Parallel");
        self.create(&set.to_string()).await;
    }
}

/// Returns usage samples for the first `pods` pods of a StatefulSet, in which each container uses `cpu` and `memory`.
fn pod_usage(set: &str, pods: u32, containers: &[&str], [cpu, memory]: [&str; 2]) -> Vec<PodUsage> {
    let usage = |ordinal| PodUsage {
        name: format!("{set}-{ordinal}"),
        containers: containers
            .iter()
            .map(|name| [name, cpu, memory].map(str::to_owned))
            .collect(),
        age: Duration::ZERO,
    };
    (0..pods).map(usage).collect()
}

/// Returns the spec fields for a CPU utilization target of 50%.
fn cpu() -> Value {
    json!({"metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}]})
}
