//! The control plane, Prometheus and the operator, and how the examples get into them.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Error, Result, bail, ensure};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::plane::{Component, ControlPlane, PlaneOptions};
use autoscaler_testkit::process::{Process, ProcessSpec};
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::wait::within;
use autoscaler_testkit::{http, ports};
use serde_json::{Deserializer, Value, json};

use crate::screen::{Tone, say, step};

pub(crate) const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// How long a step may take: generous, since the machine may be busy.
pub(crate) const DEADLINE: Duration = Duration::from_secs(90);
/// How long the API server may fail to answer.
pub(crate) const PATIENCE: Duration = Duration::from_secs(15);
/// Its program, its namespace and its service account.
const OPERATOR: &str = "metric-autoscaler";

/// Gets what is not on the machine yet. Returns the operator's program.
pub(crate) async fn find_programs() -> Result<PathBuf> {
    use Program::{Etcd, KubeApiserver, KubeControllerManager, KubeScheduler, Kubectl, Kwok, Prometheus};
    let operator = std::env::current_exe()?.with_file_name(OPERATOR);
    if !operator.exists() {
        bail!("{} is missing: run `make demo`, which builds it", operator.display());
    }
    let programs = [
        KubeApiserver,
        KubeControllerManager,
        KubeScheduler,
        Kubectl,
        Etcd,
        Prometheus,
        Kwok,
    ];
    Versions::Supported.locate_all(programs).await?;
    Ok(operator)
}

pub(crate) struct Cluster {
    pub(crate) began: Instant,
    pub(crate) plane: ControlPlane,
    pub(crate) prometheus: Prometheus,
    /// For the pods of `metrics-app`, and for those of `vernemq`.
    pub(crate) exporters: [Exporter; 2],
}

impl Cluster {
    pub(crate) async fn start(began: Instant) -> Result<Self> {
        say(Tone::Title, "Setting up");
        let options = PlaneOptions::default().with_versions(Versions::Supported);
        let what = "etcd, kube-apiserver, kube-controller-manager, kube-scheduler, and kwok as the node";
        let plane = step(began, what, Box::pin(ControlPlane::start(options.with_ready_pods()))).await?;
        let start = Prometheus::start(PrometheusOptions::default().with_versions(Versions::Supported));
        let prometheus = step(began, "Prometheus, and the exporters for the pods", start).await?;
        let exporters = [Exporter::start(), Exporter::start()];
        for (job, exporter) in ["metrics-app", "vernemq"].into_iter().zip(&exporters) {
            prometheus.add_target(job, exporter.address(), &[("namespace", "default")])?;
        }
        Ok(Self {
            began,
            plane,
            prometheus,
            exporters,
        })
    }

    /// Installs the operator as a person would. Returns it with the address of its metrics.
    pub(crate) async fn install_operator(&self, program: &Path) -> Result<(Process, SocketAddr)> {
        let [crd, rbac] = ["crd", "rbac"].map(|name| format!("{REPOSITORY}/config/{name}"));
        let define = async {
            self.kubectl(&["apply", "-k", &crd]).await?;
            // Established comes a moment before it is served.
            let served = within(DEADLINE, || self.kubectl(&["get", "mas", "-A"]));
            served.await.map_err(Error::msg)
        };
        let what = format!(
            "{:74}  # the kind MetricAutoscaler (mas)",
            "kubectl apply -k config/crd"
        );
        step(self.began, &what, define).await?;
        let grant = async {
            self.kubectl(&["create", "namespace", OPERATOR]).await?;
            self.kubectl(&["apply", "-k", &rbac]).await
        };
        let what =
            format!("kubectl create namespace {OPERATOR} && kubectl apply -k config/rbac  # the operator's rights");
        step(self.began, &what, grant).await?;
        let what = format!("{OPERATOR:74}  # the operator starts");
        step(self.began, &what, self.start_operator(program)).await
    }

    async fn start_operator(&self, program: &Path) -> Result<(Process, SocketAddr)> {
        let lifetime = Duration::from_hours(24);
        let token = self.plane.service_account_token(OPERATOR, OPERATOR, lifetime).await?;
        let kubeconfig = self.plane.directory().join("operator.kubeconfig");
        self.plane.write_kubeconfig(&kubeconfig, &token)?;
        let spec = ProcessSpec::new(OPERATOR, program, self.operator_log())
            .args(["--kubeconfig", &kubeconfig.display().to_string()])
            .args(["--prometheus-url", &self.prometheus.url(), "--min-interval", "1"]);
        // Every flag is also an environment variable: those of the caller are not meant for this operator.
        let spec = std::env::vars_os().fold(spec, |spec, (name, _)| spec.without_env(name.to_string_lossy()));
        let mut attempt = 1;
        loop {
            let address = ports::free_address();
            let process = Process::spawn(&spec.clone().arg(format!("--listen-address={address}")))?;
            let probe = || http::answer(http::client_of_a_process().get(format!("http://{address}/readyz")));
            match process.wait_ready(DEADLINE, || async { probe().await.map(drop) }).await {
                Err(error) if error.is_port_taken() && attempt < 3 => attempt += 1,
                ready => return Ok(ready.map(|()| (process, address))?),
            }
        }
    }

    /// Applies a file of `examples`, with the differences that the introduction names.
    pub(crate) async fn apply(&self, file: &str) -> Result<()> {
        let path = format!("--filename={REPOSITORY}/examples/{file}");
        let text = self.kubectl(&["create", "--dry-run=client", "-ojson", &path]).await?;
        let mut objects: Vec<Value> = Deserializer::from_str(&text).into_iter().collect::<Result<_, _>>()?;
        objects.retain(|object| object["metadata"]["name"] != "nginx");
        objects.iter_mut().for_each(speed_up);
        let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
        Ok(self
            .plane
            .apply(&list.to_string().replace("[1m]", "[4s]"))
            .await
            .map(drop)?)
    }

    pub(crate) async fn kubectl(&self, words: &[&str]) -> Result<String> {
        let output = self.plane.kubectl(words).await?;
        ensure!(output.success, "kubectl {}: {}", words.join(" "), output.stderr.trim());
        Ok(output.stdout)
    }

    /// Fails when a process has ended, which none should.
    pub(crate) async fn supervise(&self, operator: &Process) -> Result<()> {
        loop {
            if let Some(ended) = self.servers().find(|server| !server.is_running()) {
                bail!("a server has ended by itself; its log: {}", ended.log_path().display());
            }
            if let Some(status) = operator.exit_status() {
                let tail = operator.log_tail(12);
                bail!("the operator has ended by itself ({status}); its last lines:\n{tail}");
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }

    /// Copies the logs to where they stay.
    pub(crate) fn keep_logs(&self) -> Result<PathBuf> {
        let kept = tempfile::TempDir::with_prefix("metric-autoscaler-demo-")?.keep();
        let logs = self.servers().map(Component::log_path).chain([self.operator_log()]);
        for log in logs.filter(|log| log.exists()) {
            std::fs::copy(&log, kept.join(log.file_name().unwrap_or_default()))?;
        }
        Ok(kept)
    }

    pub(crate) fn operator_log(&self) -> PathBuf {
        self.plane.directory().join("metric-autoscaler.log")
    }

    fn servers(&self) -> impl Iterator<Item = &Component> {
        let (plane, prometheus) = (&self.plane, &self.prometheus.server);
        let always = [&plane.etcd, &plane.api_server, &plane.controller_manager, prometheus];
        always.into_iter().chain(&plane.scheduler).chain(&plane.kwok)
    }
}

/// A fifteenth of each duration, defaults included: the default interval becomes the shortest that the schema allows.
fn speed_up(object: &mut Value) {
    if let Some(period) = object.pointer_mut("/data/periodSeconds") {
        *period = json!("40");
    }
    if object["kind"] == "MetricAutoscaler" {
        let spec = &mut object["spec"];
        let policy = |kind, value| json!({"type": kind, "value": value, "periodSeconds": 1});
        let window = spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"].as_u64();
        spec["intervalSeconds"] = json!(1);
        spec["behavior"] = json!({
            "scaleUp": {"policies": [policy("Pods", 4), policy("Percent", 100)]},
            "scaleDown": {"policies": [policy("Percent", 100)], "stabilizationWindowSeconds": window.unwrap_or(300) / 15},
        });
        if let Some(cooldown) = spec.get_mut("cooldown") {
            *cooldown = json!({"scaleUpSeconds": 2, "scaleDownSeconds": 20});
        }
        spec.as_object_mut().and_then(|spec| spec.remove("membership"));
    }
}
