//! A typical monitoring setup: a Prometheus that scrapes kube-state-metrics and each kubelet's cAdvisor.

use serde_json::json;

use super::machine::KUBELET_PORT;
use super::{Cluster, NodeError, PROGRAM_ADDRESS};
use crate::binaries::{Program, Versions};
use crate::component::{Component, Probe};
use crate::http::client;
use crate::ports::free_address;
use crate::process::ProcessSpec;
use crate::prometheus::{Prometheus, PrometheusOptions};

/// Prometheus and kube-state-metrics, running outside the nodes. Dropping this stops both.
#[derive(Debug)]
pub struct Monitoring {
    /// The Prometheus server, which scrapes every two seconds.
    pub prometheus: Prometheus,
    /// Its scrape jobs as YAML. They also work for a Prometheus in a pod.
    pub jobs: String,
    _kube_state_metrics: Component,
}

impl Monitoring {
    /// Starts kube-state-metrics and Prometheus, and waits until both are ready.
    pub async fn start(Cluster { plane, machines, .. }: &Cluster) -> Result<Self, NodeError> {
        let program = Versions::Tested.locate(Program::KubeStateMetrics)?;
        let (port, name) = (free_address().port(), Program::KubeStateMetrics.name());
        let address = format!("{PROGRAM_ADDRESS}:{port}");
        let spec = ProcessSpec::new(name, program, plane.directory().join(format!("{name}.log"))).args([
            format!("--kubeconfig={}", plane.kubeconfig_path().display()),
            "--resources=deployments,horizontalpodautoscalers,nodes,pods,replicasets,statefulsets".to_owned(),
            format!("--host={PROGRAM_ADDRESS}"),
            format!("--port={port}"),
            format!("--telemetry-host={PROGRAM_ADDRESS}"),
            format!("--telemetry-port={}", free_address().port()),
        ]);
        let probe = Probe {
            request: client(None).get(format!("http://{address}/metrics")),
            contains: "kube_pod_owner{".to_owned(),
        };
        let kube_state_metrics = Component::spawn(spec, probe)?;
        kube_state_metrics.wait_ready().await?;
        let kubelets = machines
            .each_ref()
            .map(|machine| format!("{}:{KUBELET_PORT}", machine.address));
        let jobs = [
            json!({"job_name": name, "honor_labels": true, "static_configs": [{"targets": [address]}]}),
            json!({
                "job_name": "cadvisor", "scheme": "https", "metrics_path": "/metrics/cadvisor",
                "tls_config": {"insecure_skip_verify": true}, "static_configs": [{"targets": kubelets}],
            }),
        ];
        let configuration = json!({"global": {"scrape_interval": "2s"}, "scrape_configs": jobs});
        Ok(Self {
            jobs: jobs.map(|job| format!("- {job}\n")).concat(),
            prometheus: Prometheus::start(PrometheusOptions::default().with_configuration(configuration.to_string()))
                .await?,
            _kube_state_metrics: kube_state_metrics,
        })
    }
}
