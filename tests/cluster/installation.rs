//! The fixture that all tests share: two nodes, a Prometheus pod, and the operator, installed with the commands of
//! `config/README.md`.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use acceptance::docs::marked;
pub(crate) use acceptance::repository;
use autoscaler_testkit::audit::AuditLog;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::node::{Cluster, Image, OPERATOR_IMAGE, PROGRAM_ADDRESS};
use autoscaler_testkit::wait::eventually;
use tokio::sync::OnceCell;

use crate::reader::Reader;

/// The timeout of each wait. It is generous, because the machine may be busy.
pub(crate) const DEADLINE: Duration = Duration::from_mins(5);

/// The image of the previous release.
pub(crate) const PREVIOUS: &str = "localhost/metric-autoscaler:previous";

/// The image that the Dockerfile has built from the sources.
pub(crate) const FROM_DOCKERFILE: &str = "localhost/metric-autoscaler:dockerfile";

/// The release's image archive.
pub(crate) const INDEX: &str = concat!("dist/metric-autoscaler-", env!("CARGO_PKG_VERSION"), ".oci.tar");
pub(crate) const CHART: &str = concat!("dist/metric-autoscaler-", env!("CARGO_PKG_VERSION"), ".tgz");

/// The running cluster with the operator installed.
pub(crate) struct Installation {
    pub(crate) cluster: Cluster,
    /// Exports the load of most tests, from outside the cluster.
    pub(crate) exporter: Exporter,
    pub(crate) audit: AuditLog,
    /// The shell that runs the guides' commands.
    pub(crate) reader: Reader,
}

static INSTALLATION: OnceCell<Installation> = OnceCell::const_new();
static WAS_TRIED: AtomicBool = AtomicBool::new(false);

/// Returns the installation, and creates it on first use. A failed attempt is not repeated, because it leaves state
/// behind.
pub(crate) async fn installation() -> &'static Installation {
    let is_first = !WAS_TRIED.swap(true, Ordering::Relaxed);
    assert!(
        is_first || installed().is_some(),
        "there is no installation: see the first test that failed"
    );
    INSTALLATION.get_or_init(|| Box::pin(Installation::make())).await
}

/// Returns the installation, if it has been created.
pub(crate) fn installed() -> Option<&'static Installation> {
    INSTALLATION.get()
}

impl Installation {
    async fn make() -> Self {
        let images = [
            Image::from_archive(PREVIOUS, built("dist/previous/image.tar")),
            Image::from_archive(OPERATOR_IMAGE, built(INDEX)),
            Image::from_archive(FROM_DOCKERFILE, built("dist/dockerfile.tar")),
            Image::python().unwrap(),
            Image::curl(),
            etcd(),
        ];
        let cluster = Box::pin(Cluster::start(&images)).await.unwrap();
        let installation = Self {
            exporter: Exporter::start_at(PROGRAM_ADDRESS.parse().unwrap()),
            audit: AuditLog::new(cluster.plane.audit_log_path()),
            reader: Reader::new(&cluster, "clone"),
            cluster,
        };
        installation.start_prometheus("").await;
        installation.reader.follow(&marked("kustomize-image")).await;
        installation.install().await;
        installation
    }

    /// Starts Prometheus with the scrape jobs of the guide, the examples and the test exporter, and with `more`.
    async fn start_prometheus(&self, more: &str) {
        let exported = format!(
            "- job_name: exporter\n  honor_labels: true\n  static_configs:\n  - targets: ['{}']\n",
            self.exporter.address()
        );
        let examples = ["fake-load", "etcd", "queue", "long-jobs", "llm-server"]
            .map(examples_job)
            .concat();
        let jobs = [guides_job(), examples, exported, POD_JOB.to_owned(), more.to_owned()].concat();
        self.cluster.start_prometheus(&jobs).await.unwrap();
    }

    /// Replaces Prometheus with one that has no history, and also has these scrape jobs.
    pub(crate) async fn restart_prometheus(&self, more: &str) {
        self.start_prometheus(more).await;
        self.kubectl(&["rollout", "restart", "deployment/prometheus", "-n", "monitoring"])
            .await;
        self.cluster
            .wait_rollout("monitoring", "deployment/prometheus")
            .await
            .unwrap();
    }

    /// Installs the operator with kustomize. This is idempotent.
    pub(crate) async fn install(&self) {
        self.reader.follow(&marked("kustomize-overlay")).await;
    }

    /// Removes the kustomize installation, for a test that installs in another way.
    pub(crate) async fn uninstall(&self) {
        self.reader.run("kubectl delete -k mine").await;
    }

    /// Uninstalls the Helm release, and waits until its pods are gone.
    ///
    /// The default way to wait, in Helm 4.2, may stop before its watches have listed anything, and then fails on what is still there.
    pub(crate) async fn uninstall_chart(&self) {
        let command = "helm uninstall metric-autoscaler -n metric-autoscaler --wait=legacy --cascade foreground
            kubectl delete clusterrole metric-autoscaler --ignore-not-found";
        self.reader.run(command).await;
    }

    /// Upgrades the Helm release with additional values files.
    pub(crate) async fn set_values(&self, files: impl IntoIterator<Item = String>) {
        let mut command = format!("helm upgrade metric-autoscaler {CHART} -n metric-autoscaler --reuse-values --wait");
        for (number, values) in files.into_iter().enumerate() {
            let name = format!("values-{number}.yaml");
            self.reader.write(&name, &format!("{values}\n")).await;
            command = format!("{command} -f {name}");
        }
        self.reader.run(&command).await;
    }

    /// Runs `kubectl apply -k`.
    pub(crate) async fn apply_directory(&self, directory: &Path) {
        self.kubectl(&["apply", "--kustomize", &directory.display().to_string()])
            .await;
    }

    /// Runs `kubectl apply -f -`, and fails on a warning too.
    pub(crate) async fn apply(&self, yaml: &str) {
        let output = self
            .cluster
            .plane
            .kubectl_with_input(&["apply", "--filename", "-"], yaml)
            .await
            .unwrap();
        assert!(output.success, "{}", output.stderr);
        assert_eq!(output.stderr, "", "a warning");
    }

    /// Runs kubectl and returns its output. Panics if kubectl fails.
    pub(crate) async fn kubectl(&self, arguments: &[&str]) -> String {
        let output = self.cluster.plane.kubectl(arguments).await.unwrap();
        assert!(output.success, "kubectl {}: {}", arguments.join(" "), output.stderr);
        output.stdout
    }

    /// Returns the address of the Prometheus Service, which is reachable from outside the cluster too.
    pub(crate) async fn prometheus_address(&self) -> SocketAddr {
        let service = self.object("Service", "monitoring", "prometheus").await.unwrap();
        let address: IpAddr = service["spec"]["clusterIP"].as_str().unwrap().parse().unwrap();
        (address, 9090).into()
    }

    /// Sends an instant query to Prometheus, and returns the first value.
    pub(crate) async fn query_value(&self, query: &str) -> Result<f64, String> {
        let url = format!("http://{}/api/v1/query", self.prometheus_address().await);
        let client = reqwest::Client::builder()
            .no_proxy()
            .timeout(Duration::from_secs(10))
            .build()
            .unwrap();
        let answer = client
            .get(url)
            .query(&[("query", query)])
            .send()
            .await
            .map_err(|error| error.to_string())?;
        let answer: serde_json::Value = answer.json().await.map_err(|error| error.to_string())?;
        let number = answer["data"]["result"][0]["value"][1]
            .as_str()
            .and_then(|text| text.parse().ok());
        number.ok_or_else(|| answer.to_string())
    }

    /// Waits until the query's result satisfies `fits`.
    pub(crate) async fn wait_result(&self, query: &str, fits: impl Fn(f64) -> bool) {
        eventually(query, DEADLINE, || async {
            let number = self.query_value(query).await?;
            if fits(number) { Ok(()) } else { Err(number.to_string()) }
        })
        .await;
    }
}

/// The scrape job for per-pod metrics. It selects pods by the names of their ports.
const POD_JOB: &str = "- job_name: pods
  # The static file server sends no content type, which Prometheus 3 requires.
  fallback_scrape_protocol: PrometheusText0.0.4
  kubernetes_sd_configs:
  - role: pod
  relabel_configs:
  - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: own-load|web-metrics, action: keep}
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
";

/// Returns the scrape job that the guide shows.
fn guides_job() -> String {
    marked("scrape-job").concat()
}

/// Returns an example's scrape job, with an interval of one second.
fn examples_job(example: &str) -> String {
    let file = repository()
        .join("examples")
        .join(example)
        .join("extras/scrape-config.yaml");
    let text = fs::read_to_string(file).unwrap();
    let (_, job) = text.split_once("scrape_configs:\n").unwrap();
    let (before, after) = job.split_once("scrape_interval: ").unwrap();
    let (_, after) = after.split_once('\n').unwrap();
    format!("{before}scrape_interval: 1s\n{after}")
}

/// Builds an etcd image from the control plane's binary, at the same path as in the official image.
fn etcd() -> Image {
    let program = Versions::Tested.locate(Program::Etcd).unwrap();
    let target = program.display().to_string();
    Image::from_program("localhost/etcd", program).with_link("/usr/local/bin/etcd", &target)
}

/// Returns the path of a file that `make` has built.
pub(crate) fn built(file: &str) -> PathBuf {
    let path = repository().join(file);
    assert!(path.exists(), "{} is missing: run `make test-cluster`", path.display());
    path
}
