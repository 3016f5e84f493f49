//! A CLI for developers and the Makefile: builds the programs of a suite, or starts a cluster to explore.
#![expect(clippy::print_stdout, reason = "this CLI prints for the user and for make")]

use std::env;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::isolation;
use autoscaler_testkit::metrics_api::RealMetrics;
use autoscaler_testkit::node::{Cluster, Image, OPERATOR_IMAGE};
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use clap::{Parser, ValueEnum};
use tokio::sync::oneshot;

/// The local control plane of the tests and the demo.
#[derive(Debug, Parser)]
#[command(name = "testkit")]
enum Command {
    /// Find or build the programs that a suite needs beside the control plane, and print their paths.
    Binaries { suite: Suite },
    /// Run a command in isolation, so that its processes, mounts, network and cgroups end with it. Requires root.
    Isolated {
        /// The command with its arguments.
        #[arg(trailing_var_arg = true, required = true)]
        command: Vec<String>,
    },
    /// Start two real nodes, Prometheus and metrics-server, and run a command with kubectl pointed at them. Everything
    /// stops when the command exits. Must run inside `isolated`.
    Nodes {
        /// An archive of the operator's image, which the nodes import.
        #[arg(long)]
        image: Option<PathBuf>,
        /// The command with its arguments. Defaults to a shell.
        #[arg(trailing_var_arg = true)]
        command: Vec<String>,
    },
    /// Print how many tests to run at once. Unlike `nproc`, this follows a container's CPU limit. The number is at most
    /// 16, because the tests share one control plane.
    Threads { per_core: usize },
    /// Start Prometheus and a control plane whose pods become Ready. Runs until Ctrl-C or the end of standard input.
    Up,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Suite {
    /// prom-label-proxy.
    Extended,
    /// The programs of a real node.
    Node,
    /// The monitoring backends.
    Backends,
    /// KEDA, Flagger, Argo Rollouts, Argo CD and Valkey.
    Integrations,
    /// Argo CD and Valkey.
    ArgoCd,
}

fn main() -> anyhow::Result<ExitCode> {
    match Command::parse() {
        Command::Binaries { suite } => binaries(suite)?,
        Command::Isolated { command } => return Ok(isolation::run(&command)?),
        Command::Nodes { image, command } => {
            let runtime = tokio::runtime::Runtime::new().context("failed to start threads")?;
            return runtime.block_on(nodes(image, &command));
        }
        Command::Threads { per_core } => {
            let cores = std::thread::available_parallelism().map_or(1, usize::from);
            println!("{}", (per_core * cores).min(16));
        }
        Command::Up => tokio::runtime::Runtime::new()
            .context("failed to start threads")?
            .block_on(up())?,
    }
    Ok(ExitCode::SUCCESS)
}

fn binaries(suite: Suite) -> anyhow::Result<()> {
    let programs: &[Program] = match suite {
        Suite::Extended => &[Program::PromLabelProxy],
        Suite::Node => &Program::NODE,
        Suite::Backends => &Program::BACKENDS,
        Suite::Integrations => {
            binaries(Suite::ArgoCd)?;
            &Program::INTEGRATIONS
        }
        Suite::ArgoCd => {
            println!("valkey {}", autoscaler_testkit::queues::servers()?.display());
            println!("argocd {}", autoscaler_testkit::argo_cd::program()?.display());
            &[]
        }
    };
    Ok(Versions::default().print_paths(programs)?)
}

/// A scrape config for every pod with a port whose name ends in `metrics`, including the operator.
const EVERY_POD: &str = "- job_name: pods
  honor_labels: true
  fallback_scrape_protocol: PrometheusText0.0.4
  kubernetes_sd_configs:
  - role: pod
  relabel_configs:
  - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: .*metrics, action: keep}
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
";

async fn nodes(image: Option<PathBuf>, command: &[String]) -> anyhow::Result<ExitCode> {
    println!("starting two nodes (half a minute) ...");
    let mut images = vec![Image::python()?];
    images.extend(image.map(|archive| Image::from_archive(OPERATOR_IMAGE, archive)));
    let cluster = Box::pin(Cluster::start(&images)).await?;
    cluster.start_prometheus(EVERY_POD).await?;
    cluster.start_first_workload().await?;
    let _metrics = RealMetrics::start(&cluster).await?;
    println!(
        "# kubectl points at two real nodes on this machine, which stop with this shell. docs/quickstart.md works here."
    );
    println!("# Images to run: localhost/busybox:1, localhost/python:1, and what you push to registry.example.com.");
    println!("# Prometheus:    http://prometheus-operated.monitoring:9090; it scrapes every port named metrics.");
    println!("# To scale:      the Deployment web from the README's autoscaler, at 145 requests per second.");
    println!("# Logs:          {}", cluster.directory().display());
    let shell = [env::var("SHELL").unwrap_or_else(|_| "/bin/sh".to_owned())];
    let command = if command.is_empty() { &shell[..] } else { command };
    let status = tokio::process::Command::new(&command[0])
        .args(&command[1..])
        .envs(cluster.environment())
        .status()
        .await;
    let status = status.with_context(|| format!("failed to run {}", command[0]))?;
    let code = status.code().and_then(|code| u8::try_from(code).ok());
    Ok(code.map_or(ExitCode::FAILURE, ExitCode::from))
}

async fn up() -> anyhow::Result<()> {
    let plane = ControlPlane::start(PlaneOptions::default().with_ready_pods()).await?;
    let prometheus = Prometheus::start(PrometheusOptions::default()).await?;
    println!("export KUBECONFIG={}", plane.kubeconfig_path().display());
    println!("# API server: https://{}", plane.api_server_address());
    println!("# Prometheus: {}", prometheus.url());
    println!("# Logs:       {}", plane.directory().display());
    tokio::select! {
        interrupted = tokio::signal::ctrl_c() => interrupted.context("failed to listen for Ctrl-C"),
        _ = end_of_input() => Ok(()),
    }
}

/// Returns a receiver that fires at the end of standard input. Uses a detached thread, because the read cannot be
/// cancelled.
fn end_of_input() -> oneshot::Receiver<()> {
    let (ended, end) = oneshot::channel();
    std::thread::spawn(move || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        let _ = ended.send(());
    });
    end
}
