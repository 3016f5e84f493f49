//! The metrics of a `HorizontalPodAutoscaler` (R26). Here a double serves them, for numbers and faults to order; metrics-server and a
//! real adapter are in `tests/cluster/metrics.rs`.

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

use autoscaler_testkit::metrics_api::{Answer, Asked, MetricsApi, PodUsage};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::rights::Right;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::shared::install;
use crate::test_env::TestEnv;

type Source = Box<dyn Fn(&Asked) -> Answer + Send>;

/// By namespace.
static SOURCES: Mutex<BTreeMap<String, Source>> = Mutex::new(BTreeMap::new());

/// A plane with the metrics APIs, whose HPA controller has no window of its own and may go to zero.
async fn start() -> (ControlPlane, MetricsApi) {
    let options = PlaneOptions::default()
        .with_ready_pods()
        .with_api_server_arg("--feature-gates=HPAScaleToZero=true")
        .with_controller_manager_arg("--feature-gates=HPAScaleToZero=true")
        .with_controller_manager_arg("--horizontal-pod-autoscaler-downscale-stabilization=0s");
    let plane = ControlPlane::start(options).await.unwrap();
    install(&plane).await;
    let answer = |asked: &Asked| {
        let sources = SOURCES.lock().unwrap();
        sources
            .get(&asked.namespace)
            .map_or(Answer::Values(Vec::new()), |source| source(asked))
    };
    let metrics = MetricsApi::start(&plane, answer).await.unwrap();
    (plane, metrics)
}

impl TestEnv {
    /// One on a plane with the metrics APIs, and without a Prometheus.
    async fn measured(name: &str) -> Self {
        static PLANE: OnceCell<(ControlPlane, MetricsApi)> = OnceCell::const_new();
        let (plane, _) = PLANE.get_or_init(|| Box::pin(start())).await;
        let mut env = Self::on(plane, name).await;
        env.wait_for_rights(&[Right::new("metrics.k8s.io", "pods", "list")])
            .await;
        env.source = None;
        env
    }

    /// What the APIs answer in this namespace from now on.
    fn serve(&self, source: impl Fn(&Asked) -> Answer + Send + 'static) {
        SOURCES.lock().unwrap().insert(self.namespace.clone(), Box::new(source));
    }

    /// A `StatefulSet`, whose pods have known names. Each of its containers requests a core and a gigabyte.
    async fn requesting(&self, name: &str, replicas: u32, containers: &[&str]) {
        let mut set: Value = serde_saphyr::from_str(&self.workload_manifest("StatefulSet", name, replicas)).unwrap();
        let container =
            |name| json!({"name": name, "image": "none", "resources": {"requests": {"cpu": 1, "memory": "1G"}}});
        set["spec"]["template"]["spec"]["containers"] = containers.iter().map(container).collect();
        set["spec"]["podManagementPolicy"] = json!("Parallel");
        self.create(&set.to_string()).await;
    }
}

/// The first pods of a set, each of whose containers uses so much CPU and memory.
fn using(set: &str, pods: u32, containers: &[&str], [cpu, memory]: [&str; 2]) -> Vec<PodUsage> {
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

/// Half of what the pods request.
fn cpu() -> Value {
    json!({"metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 50}}}]})
}
