//! Starts the processes of a contender.

use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::metrics_api::{Answer, Keda, MetricsApi, Subject};
use autoscaler_testkit::operator::Operator;
use autoscaler_testkit::process::{Process, ProcessSpec};

use crate::cluster::{Cluster, OPERATOR, Service};
use crate::contender::Contender;
use crate::run::{LATENCY, Workload};

/// The metrics adapter that a contender reads from.
#[derive(Debug)]
pub(crate) enum Adapter {
    /// A simulated metrics API. Its CPU and memory are not counted, while a real adapter would add to the HPA's
    /// figures.
    Simulated(MetricsApi),
    Keda(Box<Keda>),
}

impl Adapter {
    pub(crate) async fn start(cluster: &Cluster) -> Result<Self> {
        if cluster.run.contender == Contender::Keda {
            return Ok(Self::Keda(Box::new(
                Keda::start(&cluster.plane, &cluster.kubeconfig()).await?,
            )));
        }
        let (exporter, pods) = (Arc::clone(&cluster.exporter), Arc::clone(&cluster.pod_names));
        let is_remote = cluster.run.workload == Workload::Remote;
        let double = MetricsApi::start(&cluster.plane, move |asked| {
            if let Subject::Usage { selector } = &asked.subject {
                return pods.usage(&exporter, &asked.namespace, selector);
            }
            let load = exporter.value(&Service::series(&asked.namespace, &asked.metric));
            let answer = Answer::value(format!("{:.0}", load.unwrap_or_default()));
            if is_remote {
                Answer::Delayed(LATENCY, Box::new(answer))
            } else {
                answer
            }
        });
        Ok(Self::Simulated(double.await?))
    }

    pub(crate) fn pids(&self) -> Vec<u32> {
        match self {
            Self::Simulated(_) => Vec::new(),
            Self::Keda(keda) => vec![keda.operator.pid(), keda.adapter.pid()],
        }
    }
}

/// Starts kube-controller-manager with only the HPA controller.
pub(crate) fn hpa_controller(cluster: &Cluster) -> Result<Process> {
    let program = Versions::Tested.locate(Program::KubeControllerManager)?;
    let raised = ["--kube-api-qps=5000", "--kube-api-burst=5000"];
    let spec = ProcessSpec::new("hpa", program, cluster.file("hpa.log"))
        .arg(format!("--kubeconfig={}", cluster.kubeconfig().display()))
        .args([
            "--controllers=horizontalpodautoscaling",
            "--leader-elect=false",
            "--secure-port=0",
        ])
        .args(
            raised
                .into_iter()
                .filter(|_| cluster.run.contender == Contender::HpaRaised),
        );
    Ok(Process::spawn(&spec)?)
}

/// Starts one operator replica.
pub(crate) fn operator(cluster: &Cluster, program: &Path, identity: &str) -> Result<Operator> {
    let spec = operator_spec(program, identity, &cluster.kubeconfig(), &cluster.source_url());
    Ok(Operator::spawn(spec)?)
}

/// Describes an operator with one worker thread, as the shipped limit of one CPU would give it.
pub(crate) fn operator_spec(program: &Path, identity: &str, kubeconfig: &Path, source: &str) -> ProcessSpec {
    ProcessSpec::new(identity, program, kubeconfig.with_file_name(format!("{identity}.log")))
        .arg(format!("--kubeconfig={}", kubeconfig.display()))
        .args(["--prometheus-url", source])
        .args(["--lease-namespace", OPERATOR, "--identity", identity])
        .env("EXPORT_VALUES", "true")
        .env("TOKIO_WORKER_THREADS", "1")
}
