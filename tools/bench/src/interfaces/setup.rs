//! The servers of the benchmark of interfaces, and the measurement of one command.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::environment::clean_command;
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::prometheus::Prometheus;
use http::Method;
use serde_json::json;

use super::inputs::{self, REPLICAS, Service};
use super::table::Cost;
use crate::cluster::{install, send};
use crate::contender::Contender;

/// Runs a command, and appends its peak memory in KiB and its CPU seconds to standard error. It uses both timers, because
/// GNU time reports only hundredths of a second, and that of Bash reports no memory.
const TIMED: &str = r#"TIMEFORMAT='%3U %3S'; time command time --quiet --format=%M "$@""#;

#[derive(Debug)]
pub(super) struct Setup {
    pub(super) plane: ControlPlane,
    pub(super) prometheus: Prometheus,
    pub(super) operator: PathBuf,
    plugin: PathBuf,
}

impl Setup {
    pub(super) async fn start(plugin: &Path, operator: &Path) -> Result<Self> {
        // Only the StatefulSets get pods.
        let options = PlaneOptions::default().with_scheduler().with_controller_manager_arg(
            "--controllers=clusterrole-aggregation,nodelifecycle,serviceaccount,statefulset",
        );
        let setup = Self {
            plane: Box::pin(ControlPlane::start(options)).await?,
            prometheus: Prometheus::start(inputs::history()).await?,
            operator: operator.canonicalize()?,
            plugin: plugin.canonicalize()?,
        };
        fs::create_dir_all(setup.directory())?;
        let token = install(&setup.plane, Contender::Plain).await?;
        setup.plane.write_kubeconfig(&setup.operator_kubeconfig(), &token)?;
        Ok(setup)
    }

    /// Returns the working directory of the commands.
    pub(super) fn directory(&self) -> PathBuf {
        self.plane.directory().join("interfaces")
    }

    pub(super) fn operator_kubeconfig(&self) -> PathBuf {
        self.directory().join("operator.kubeconfig")
    }

    /// Creates the namespaces, the Deployments and the autoscalers of these services.
    pub(super) async fn create(&self, services: impl Iterator<Item = Service>) -> Result<()> {
        let services: Vec<_> = services.collect();
        let namespaces: BTreeSet<_> = services.iter().map(|it| &it.namespace).collect();
        let namespace = |name| ("/api/v1/namespaces".to_owned(), json!({"metadata": {"name": name}}));
        send(&self.plane, Method::POST, namespaces.into_iter().map(namespace)).await?;
        let deployments = |it: &Service| format!("/apis/apps/v1/namespaces/{}/deployments", it.namespace);
        let objects = services.iter().flat_map(|service| {
            let mut deployment = service.deployment();
            deployment["spec"]["replicas"] = REPLICAS.into();
            let autoscalers = format!(
                "/apis/metricautoscaler.dev/v1beta1/namespaces/{}/metricautoscalers",
                service.namespace
            );
            [(deployments(service), deployment), (autoscalers, service.autoscaler())]
        });
        send(&self.plane, Method::POST, objects).await?;
        let status = json!({"status": {
            "observedGeneration": 1_000, "replicas": REPLICAS, "readyReplicas": REPLICAS, "updatedReplicas": REPLICAS,
        }});
        let ready = |it: &Service| (format!("{}/{}/status", deployments(it), it.name), status.clone());
        send(&self.plane, Method::PATCH, services.iter().map(ready)).await
    }

    /// Measures the plugin. Fails unless it succeeds, and its output contains `prints`.
    pub(super) async fn plugin(&self, arguments: &str, prints: &str) -> Result<Cost> {
        self.run(&self.plugin, arguments, prints).await
    }

    pub(super) async fn kubectl(&self, arguments: &str) -> Result<Cost> {
        let kubectl = Versions::default().locate(Program::Kubectl)?;
        self.run(&kubectl, arguments, "service-0").await
    }

    async fn run(&self, program: &Path, arguments: &str, prints: &str) -> Result<Cost> {
        let mut command = clean_command("bash", self.directory());
        command
            .args(["-c", TIMED, "bash"])
            .arg(program)
            .args(arguments.split(' '));
        command
            .env("KUBECONFIG", self.plane.kubeconfig_path())
            .env("LC_ALL", "C");
        let output = command.current_dir(self.directory()).output().await?;
        let [printed, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        ensure!(
            output.status.success() && printed.contains(prints),
            "{} {arguments} has failed, or has not printed {prints:?}:\n{printed:.2000}\n{errors:.2000}",
            program.display()
        );
        let figures: Option<Vec<f64>> = errors
            .split_whitespace()
            .rev()
            .take(3)
            .map(|it| it.parse().ok())
            .collect();
        let figures = figures.and_then(|figures| <[f64; 3]>::try_from(figures).ok());
        let [system, user, kibibytes] = figures.with_context(|| format!("time has printed no figures: {errors}"))?;
        Ok(Cost {
            cpu_seconds: user + system,
            peak_mebibytes: kibibytes / 1024.0,
        })
    }
}
