//! HPA-style metrics (R26). A simulator serves the metrics APIs here, so that tests can choose values and faults.
//! `tests/cluster/metrics.rs` uses metrics-server and a real adapter.

mod adapters;
mod faults;
mod handover;
mod idle;
mod many;
mod owners;
mod pasted;
mod resources;

use std::time::Duration;

use autoscaler_testkit::metrics_api::PodUsage;
use autoscaler_testkit::rights::Right;
use serde_json::{Value, json};

use crate::test_env::TestEnv;

impl TestEnv {
    /// Returns an environment on the control plane with the metrics APIs. Its operators have no Prometheus URL.
    pub(crate) async fn with_metrics_apis(name: &str) -> Self {
        let mut env = Self::on_second_plane(name).await;
        env.wait_for_rights(&[Right::new("metrics.k8s.io", "pods", "list")])
            .await;
        env.source = None;
        env
    }

    /// Creates a `StatefulSet`, so that the pod names are known. Each container requests 1 CPU and 1G of memory.
    pub(crate) async fn create_set_with_requests(&self, name: &str, replicas: u32, containers: &[&str]) {
        let mut set: Value = serde_saphyr::from_str(&self.workload_manifest("StatefulSet", name, replicas)).unwrap();
        let container =
            |name| json!({"name": name, "image": "none", "resources": {"requests": {"cpu": 1, "memory": "1G"}}});
        set["spec"]["template"]["spec"]["containers"] = containers.iter().map(container).collect();
        set["spec"]["podManagementPolicy"] = json!("Parallel");
        self.create(&set.to_string()).await;
    }
}

/// Returns usage samples for the first `pods` pods of a StatefulSet, in which each container uses `cpu` and `memory`.
pub(crate) fn pod_usage(set: &str, pods: u32, containers: &[&str], [cpu, memory]: [&str; 2]) -> Vec<PodUsage> {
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
