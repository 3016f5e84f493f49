//! For people and the Makefile: builds the programs of the local control plane, or runs one to play with.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "it talks to a person and to make"
)]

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
use autoscaler_testkit::victoria_metrics::VictoriaMetrics;
use clap::Parser;
use tokio::sync::oneshot;

/// The local control plane of the tests and the demo.
#[derive(Debug, Parser)]
#[command(name = "testkit")]
enum Command {
    /// Find or build every program and print where it is.
    Binaries {
        /// Those of a real node too.
        #[arg(long)]
        node: bool,
        /// Also the monitoring backends.
        #[arg(long)]
        backends: bool,
    },
    /// Run a command so that nothing it starts or sets up outlasts it: processes, mounts, the network, cgroups. Needs root.
    Isolated {
        /// The command with its arguments.
        #[arg(trailing_var_arg = true, required = true)]
        command: Vec<String>,
    },
    /// Start two real nodes, a Prometheus and metrics-server, and run a command for which kubectl means them; all of it ends with the command.
    /// Only within `isolated`.
    Nodes {
        /// An archive with the image of the operator, for the nodes to import.
        #[arg(long)]
        image: Option<PathBuf>,
        /// The command with its arguments; without it a shell.
        #[arg(trailing_var_arg = true)]
        command: Vec<String>,
    },
    /// Start a control plane whose pods become Ready, and a Prometheus, and stay until Ctrl-C or the end of standard input.
    Up,
}

fn main() -> anyhow::Result<ExitCode> {
    match Command::parse() {
        Command::Binaries { node, backends } => binaries(node, backends)?,
        Command::Isolated { command } => return Ok(isolation::run(&command)?),
        Command::Nodes { image, command } => {
            let runtime = tokio::runtime::Runtime::new().context("failed to start threads")?;
            return runtime.block_on(nodes(image, &command));
        }
        Command::Up => tokio::runtime::Runtime::new()
            .context("failed to start threads")?
            .block_on(up())?,
    }
    Ok(ExitCode::SUCCESS)
}

fn binaries(node: bool, backends: bool) -> anyhow::Result<()> {
    let mut programs = Program::PLANE.to_vec();
    if node {
        programs.extend(Program::NODE);
    }
    if backends {
        programs.extend(Program::BACKENDS);
        println!("victoria-metrics {}", VictoriaMetrics::locate()?.display());
    }
    for program in &programs {
        if let Some(why) = Versions::Tested.why_passed_over(*program) {
            eprintln!("{why}");
        }
        println!("{} {}", program.name(), Versions::Tested.locate(*program)?.display());
    }
    Ok(())
}

/// Whatever pod has a port for it, the operator's too.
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
    images.extend(image.map(|archive| Image::of_archive(OPERATOR_IMAGE, archive)));
    let cluster = Box::pin(Cluster::start(&images)).await?;
    cluster.start_prometheus(EVERY_POD).await?;
    cluster.start_first_workload().await?;
    let _metrics = RealMetrics::start(&cluster).await?;
    println!(
        "# kubectl means two real nodes on this machine; all of it ends with this shell. docs/guide/install.md works here."
    );
    println!("# Images to run: localhost/busybox:1, localhost/python:1, and what you push to registry.example.com.");
    println!(
        "# Prometheus:    http://prometheus-operated.monitoring:9090; it scrapes every port that is called metrics."
    );
    println!("# To scale:      the Deployment web, of the README's first autoscaler; it has 145 requests a second.");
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

/// On a thread that nobody waits for: a read of standard input cannot be abandoned.
fn end_of_input() -> oneshot::Receiver<()> {
    let (ended, end) = oneshot::channel();
    std::thread::spawn(move || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        let _ = ended.send(());
    });
    end
}
