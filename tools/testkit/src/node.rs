//! A cluster with two real kubelets on this machine, for tests in which pods really start, run, crash and stop.
//!
//! Each node has its own containerd, kubelet, pod subnet and cgroup. The cluster also has kube-proxy, DNS, volumes and
//! a registry. It has no outside network, so images are built locally or pushed to that registry. Everything lives in
//! the namespaces of [`crate::isolation`] and a temporary directory, and is removed with them, so this module has no
//! teardown.
//!
//! Limits: the nodes share one kernel and network stack, so no packets are lost between them. Network policies are
//! accepted but not enforced. Debian's CNI plugins do not enforce them, and agents that do (kube-router,
//! kube-network-policies) need a network namespace per node.

mod images;
mod machine;
mod monitoring;
mod network;
mod registry;
mod state;
mod volumes;

use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::time::Duration;

use crate::binaries::{BinaryError, Program, Versions};
use crate::certificates::NODE_ADDRESS;
use crate::component::Component;
use crate::environment::{helm, path_with};
use crate::isolation::{IsolationError, cgroup};
use crate::plane::{ControlPlane, PlaneError, PlaneOptions};
use crate::process::ProcessError;
use crate::prometheus::PrometheusError;
use crate::scratch::Scratch;
use registry::Registry;

pub use images::{Image, ImageError};
pub use machine::Machine;
pub use monitoring::Monitoring;

/// The first node's address. Programs outside the cluster listen on it so that pods can reach them.
pub const PROGRAM_ADDRESS: &str = NODE_ADDRESS;

/// The name of the operator's image when it is imported directly, without a registry.
pub const OPERATOR_IMAGE: &str = concat!("localhost/metric-autoscaler:", env!("CARGO_PKG_VERSION"));

/// The names of the nodes.
pub const NODES: [&str; 2] = ["node-a", "node-b"];

const COREDNS: &str = include_str!("node/manifests/coredns.yaml");

const PROMETHEUS: &str = include_str!("node/manifests/prometheus.yaml");
const FIRST_WORKLOAD: &str = include_str!("node/manifests/first.yaml");

/// The timeout for a pod to be scheduled, unpacked and Ready on a busy machine.
const READY: Duration = Duration::from_mins(5);

/// The reason why the nodes could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// The process does not run in isolation.
    #[error(transparent)]
    Isolation(#[from] IsolationError),
    /// A program is missing.
    #[error(transparent)]
    Binary(#[from] BinaryError),
    /// The control plane did not start.
    #[error(transparent)]
    Plane(#[from] PlaneError),
    /// One of the node's programs did not start.
    #[error(transparent)]
    Process(#[from] ProcessError),
    /// The Prometheus outside the nodes did not start.
    #[error(transparent)]
    Prometheus(#[from] PrometheusError),
    /// An image could not be built or imported.
    #[error(transparent)]
    Image(#[from] ImageError),
    /// A file or cgroup of the node could not be written.
    #[error("failed to set up a node")]
    File(#[from] io::Error),
    /// A system command is missing or failed.
    #[error("failed to run `{command}`: {stderr}")]
    Command {
        /// The command line.
        command: String,
        /// The command's error output.
        stderr: String,
    },
}

/// A running cluster of two real nodes.
#[derive(Debug)]
pub struct Cluster {
    /// The control plane.
    pub plane: ControlPlane,
    /// The two nodes.
    pub machines: [Machine; 2],
    _proxy: Component,
    _registry: Registry,
    scratch: Scratch,
}

impl Cluster {
    /// Starts a cluster whose nodes have these images, and waits until its DNS is ready.
    pub async fn start(images: &[Image]) -> Result<Self, NodeError> {
        let cgroup = cgroup()?;
        let scratch = Scratch::new("testkit-nodes-")?;
        let [first, second] = network::set_up(scratch.path()).await?;
        let plane = ControlPlane::start(PlaneOptions::default().with_real_nodes(NODE_ADDRESS)).await?;
        let programs = [
            Program::Prometheus,
            Program::Kubelet,
            Program::KubeProxy,
            Program::Coredns,
        ];
        let [prometheus, kubelet, proxy, coredns] = Versions::Tested.locate_all(programs)?;
        let registry = Versions::Tested.locate(Program::Registry)?;

        let prometheus = Image::from_program("localhost/prometheus", prometheus);
        let base = [
            Image::busybox(),
            Image::from_program("localhost/coredns", coredns),
            prometheus.clone(),
            // Stand-ins for the public images of `examples/quickstart`, because no registry is reachable.
            prometheus.with_name("quay.io/prometheus/prometheus:v3.13.5"),
            Image::python()?.with_name("docker.io/library/python:3.15-alpine"),
        ];
        let archives = images::archives(base.iter().chain(images), scratch.path()).await?;
        let registry = Registry::start(registry, scratch.path()).await?;
        fs::create_dir(scratch.path().join("bin"))?;
        symlink(plane.kubectl_path(), scratch.path().join("bin/kubectl"))?;
        let proxy = network::proxy(proxy, &plane.kubelet_kubeconfig_path(), scratch.path())?;
        let machines = futures::try_join!(
            Machine::start(first, &kubelet, &plane, &cgroup, &archives),
            Machine::start(second, &kubelet, &plane, &cgroup, &archives),
        )?;
        proxy.wait_ready().await?;
        let cluster = Self {
            plane,
            machines: machines.into(),
            _proxy: proxy,
            _registry: registry,
            scratch,
        };
        let volumes = volumes::make(cluster.directory())?;
        cluster.plane.apply(&volumes.to_string()).await?;
        cluster.plane.apply(COREDNS).await?;
        cluster.wait_rollout("kube-system", "deployment/coredns").await?;
        Ok(cluster)
    }

    /// Starts Prometheus in a pod with these scrape jobs, behind the Service `prometheus` in the namespace
    /// `monitoring`.
    pub async fn start_prometheus(&self, jobs: &str) -> Result<(), NodeError> {
        let indented: Vec<String> = jobs.lines().map(|line| format!("    {line}")).collect();
        let manifest = PROMETHEUS.replace("    # JOBS", &indented.join("\n"));
        self.plane.apply(&manifest).await?;
        self.wait_rollout("monitoring", "deployment/prometheus").await
    }

    /// Starts the target of the README's first autoscaler, and the pod that counts its requests on the port
    /// `web-metrics`.
    pub async fn start_first_workload(&self) -> Result<(), NodeError> {
        // Create the Service first, because the second pod gets the Service's address when it starts.
        let (workload, requests) = FIRST_WORKLOAD.rsplit_once("---\n").unwrap_or_default();
        self.plane.apply(workload).await?;
        self.wait_rollout("default", "deployment/web").await?;
        self.plane.apply(requests).await?;
        Ok(())
    }

    /// Returns the environment variables that point a shell's kubectl and Helm at this cluster.
    pub fn environment(&self) -> [(&'static str, OsString); 4] {
        [
            ("KUBECONFIG", self.plane.kubeconfig_path().into()),
            ("KUBECACHEDIR", self.directory().join("kubectl-cache").into()),
            ("KUBERC", "off".into()),
            ("PATH", path_with(&[self.directory().join("bin/kubectl"), helm()])),
        ]
    }

    /// Waits for a workload's rollout with `kubectl rollout status`.
    pub async fn wait_rollout(&self, namespace: &str, workload: &str) -> Result<(), NodeError> {
        let timeout = format!("--timeout={}s", READY.as_secs());
        let arguments = ["rollout", "status", workload, "--namespace", namespace, &timeout];
        let output = self.plane.kubectl(&arguments).await?;
        if output.success {
            return Ok(());
        }
        Err(NodeError::Command {
            command: format!("kubectl {}", arguments.join(" ")),
            stderr: output.stderr,
        })
    }

    /// Saves the cluster's objects, events, pod logs and program logs under `directory`.
    pub async fn keep_state(&self, directory: &Path) -> io::Result<()> {
        state::keep_objects(self, directory).await?;
        keep_logs(directory)
    }

    /// Returns the directory with the nodes' logs and files.
    pub fn directory(&self) -> &Path {
        self.scratch.path()
    }
}

/// Saves the logs of all programs and pods under `directory`. Works even if the cluster failed to start.
pub fn keep_logs(directory: &Path) -> io::Result<()> {
    state::keep_logs(directory)
}

/// Runs a system command to completion, and returns its standard output.
async fn run(program: &str, arguments: &[&str]) -> Result<String, NodeError> {
    let failed = |stderr| NodeError::Command {
        command: format!("{program} {}", arguments.join(" ")),
        stderr,
    };
    let output = tokio::process::Command::new(program)
        .args(arguments)
        .kill_on_drop(true)
        .output()
        .await;
    let output = output.map_err(|error| failed(format!("{error} (make node-packages)")))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    Err(failed(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
}
