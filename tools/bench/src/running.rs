//! The processes of a contender.

use std::path::Path;
use std::sync::Arc;

use anyhow::Result;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::metrics_api::{Answer, Keda, MetricsApi};
use autoscaler_testkit::operator::Operator;
use autoscaler_testkit::process::{Process, ProcessSpec};

use crate::cluster::{Cluster, OPERATOR, Service};
use crate::contender::Contender;

/// Where the HPA controller gets its numbers.
#[derive(Debug)]
pub(crate) enum Adapter {
    /// What it uses is not counted, and a real adapter would add to the HPA's figures.
    Double(MetricsApi),
    Keda(Box<Keda>),
}

impl Adapter {
    pub(crate) async fn start(cluster: &Cluster) -> Result<Self> {
        if cluster.contender == Contender::Keda {
            return Ok(Self::Keda(Box::new(
                Keda::start(&cluster.plane, &cluster.kubeconfig()).await?,
            )));
        }
        let exporter = Arc::clone(&cluster.exporter);
        let double = MetricsApi::start(&cluster.plane, move |asked| {
            let load = exporter.value(&Service::series(&asked.namespace, &asked.metric));
            Answer::value(format!("{:.0}", load.unwrap_or_default()))
        });
        Ok(Self::Double(double.await?))
    }

    pub(crate) fn pids(&self) -> Vec<u32> {
        match self {
            Self::Double(_) => Vec::new(),
            Self::Keda(keda) => vec![keda.operator.pid(), keda.adapter.pid()],
        }
    }
}

/// kube-controller-manager with this one controller.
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
        .args(raised.into_iter().filter(|_| cluster.contender == Contender::HpaRaised));
    Ok(Process::spawn(&spec)?)
}

/// One replica of ours, with the one thread that the shipped limit of one CPU gives it.
pub(crate) fn operator(cluster: &Cluster, program: &Path, identity: &str) -> Result<Operator> {
    let spec = ProcessSpec::new(identity, program, cluster.file(&format!("{identity}.log")))
        .arg(format!("--kubeconfig={}", cluster.kubeconfig().display()))
        .args(["--prometheus-url", &cluster.prometheus.url()])
        .args(["--lease-namespace", OPERATOR, "--identity", identity]);
    // Every flag is also an environment variable: those of the caller are not meant for this operator.
    let spec = std::env::vars_os().fold(spec, |spec, (name, _)| spec.without_env(name.to_string_lossy()));
    Ok(Operator::spawn(spec.env("TOKIO_WORKER_THREADS", "1"))?)
}
