//! What all tests share: a cluster of two nodes, a Prometheus in a pod, and the operator, installed by the words of
//! `config/README.md`.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use autoscaler_testkit::audit::AuditLog;
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::node::{Cluster, Image, OPERATOR_IMAGE, PROGRAM_ADDRESS};
use autoscaler_testkit::wait::eventually;
use tokio::sync::OnceCell;

use crate::page::{Content, blocks, section};
use crate::reader::Reader;

/// How long anything may take before the test gives up: generous, since the machine may be busy.
pub(crate) const DEADLINE: Duration = Duration::from_mins(5);

/// The image of the version before this one.
pub(crate) const PREVIOUS: &str = "localhost/metric-autoscaler:previous";

/// Of the release.
pub(crate) const INDEX: &str = concat!("dist/metric-autoscaler-", env!("CARGO_PKG_VERSION"), ".oci.tar");
pub(crate) const CHART: &str = concat!("dist/metric-autoscaler-", env!("CARGO_PKG_VERSION"), ".tgz");

/// What is followed.
pub(crate) const GUIDE: &str = "docs/guide/install.md";
const KUSTOMIZE: &str = "config/README.md";

/// See the module.
pub(crate) struct Installation {
    pub(crate) cluster: Cluster,
    /// What the pods of no test export: the load of most tests.
    pub(crate) exporter: Exporter,
    pub(crate) audit: AuditLog,
    /// Who has installed it.
    pub(crate) reader: Reader,
}

static INSTALLATION: OnceCell<Installation> = OnceCell::const_new();
static WAS_TRIED: AtomicBool = AtomicBool::new(false);

/// The installation, made by whoever asks first. What a failed attempt leaves is in the way of a second one.
pub(crate) async fn installation() -> &'static Installation {
    let is_first = !WAS_TRIED.swap(true, Ordering::Relaxed);
    assert!(
        is_first || installed().is_some(),
        "there is no installation: the first test that failed tells why"
    );
    INSTALLATION.get_or_init(|| Box::pin(Installation::make())).await
}

/// The installation, if it could be made.
pub(crate) fn installed() -> Option<&'static Installation> {
    INSTALLATION.get()
}

impl Installation {
    async fn make() -> Self {
        let images = [
            Image::of_archive(PREVIOUS, built("dist/previous/image.tar")),
            Image::of_archive(OPERATOR_IMAGE, built(INDEX)),
            Image::python().unwrap(),
            Image::curl(),
            etcd().await,
        ];
        let cluster = Box::pin(Cluster::start(&images)).await.unwrap();
        let installation = Self {
            exporter: Exporter::start_at(PROGRAM_ADDRESS.parse().unwrap()),
            audit: AuditLog::new(cluster.plane.audit_log_path()),
            reader: Reader::new(&cluster, "clone"),
            cluster,
        };
        installation.start_prometheus().await;
        installation.reader.follow(&section(KUSTOMIZE, "Your own image")).await;
        installation.install().await;
        installation
    }

    /// With the scrape job of the guide, those of examples, and one for what tests export.
    async fn start_prometheus(&self) {
        let exported = format!(
            "- job_name: exporter\n  honor_labels: true\n  static_configs:\n  - targets: ['{}']\n",
            self.exporter.address()
        );
        let examples = ["fake-load", "etcd", "queue"].map(examples_job).concat();
        let jobs = [guides_job(), examples, exported, POD_JOB.to_owned()].concat();
        self.cluster.start_prometheus(&jobs).await.unwrap();
    }

    /// Once more changes nothing.
    pub(crate) async fn install(&self) {
        self.reader.follow(&section(KUSTOMIZE, "Your own overlay")).await;
    }

    /// For a test that installs in another way.
    pub(crate) async fn uninstall(&self) {
        self.reader.run("kubectl delete -k mine").await;
    }

    /// Takes the release of the chart away, and waits until its pods are gone.
    ///
    /// The default way to wait, in Helm 4.2, may stop before its watches have listed anything, and then fails on what is still there.
    pub(crate) async fn uninstall_chart(&self) {
        let command = "helm uninstall metric-autoscaler -n metric-autoscaler --wait=legacy --cascade foreground";
        self.reader.run(command).await;
    }

    /// Further files of values for the release of the chart.
    pub(crate) async fn set_values(&self, files: impl IntoIterator<Item = String>) {
        let mut command = format!("helm upgrade metric-autoscaler {CHART} -n metric-autoscaler --reuse-values --wait");
        for (number, values) in files.into_iter().enumerate() {
            let name = format!("values-{number}.yaml");
            self.reader.write(&name, false, &format!("{values}\n")).await;
            command = format!("{command} -f {name}");
        }
        self.reader.run(&command).await;
    }

    /// `kubectl apply -k`.
    pub(crate) async fn apply_directory(&self, directory: &Path) {
        self.kubectl(&["apply", "--kustomize", &directory.display().to_string()])
            .await;
    }

    /// `kubectl apply -f -`, without a word of complaint.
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

    /// What kubectl prints; fails where it does.
    pub(crate) async fn kubectl(&self, arguments: &[&str]) -> String {
        let output = self.cluster.plane.kubectl(arguments).await.unwrap();
        assert!(output.success, "kubectl {}: {}", arguments.join(" "), output.stderr);
        output.stdout
    }

    /// Where the Prometheus in its pod is, from outside of the cluster too: the address of its Service.
    pub(crate) async fn prometheus_address(&self) -> SocketAddr {
        let service = self.object("Service", "monitoring", "prometheus").await.unwrap();
        let address: IpAddr = service["spec"]["clusterIP"].as_str().unwrap().parse().unwrap();
        (address, 9090).into()
    }

    /// The number that the Prometheus in its pod answers with, by way of its Service.
    pub(crate) async fn ask(&self, query: &str) -> Result<f64, String> {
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

    /// Waits until Prometheus answers so.
    pub(crate) async fn wait_answer(&self, query: &str, fits: impl Fn(f64) -> bool) {
        eventually(query, DEADLINE, || async {
            let number = self.ask(query).await?;
            if fits(number) { Ok(()) } else { Err(number.to_string()) }
        })
        .await;
    }
}

/// Every pod that has a port of this name: what a metric of every pod is made of.
const POD_JOB: &str = "- job_name: pods
  # A web server of files does not say what they are, and Prometheus 3 does not guess.
  fallback_scrape_protocol: PrometheusText0.0.4
  kubernetes_sd_configs:
  - role: pod
  relabel_configs:
  - {source_labels: [__meta_kubernetes_pod_container_port_name], regex: own-load|web-metrics, action: keep}
  - {source_labels: [__meta_kubernetes_namespace], target_label: namespace}
  - {source_labels: [__meta_kubernetes_pod_name], target_label: pod}
";

/// The guide's own scrape job.
fn guides_job() -> String {
    let all = blocks(GUIDE).into_iter().map(|block| block.content);
    let mut jobs = all.filter_map(|content| match content {
        Content::File { name, text, .. } if name == "prometheus.yml" => Some(text),
        Content::File { .. } | Content::Commands(_) => None,
    });
    jobs.next().expect("the guide has a scrape job")
}

/// That of an example, every second.
fn examples_job(example: &str) -> String {
    let file = repository().join("examples").join(example).join("scrape-config.yaml");
    let text = fs::read_to_string(file).unwrap();
    let (_, job) = text.split_once("scrape_configs:\n").unwrap();
    let (before, after) = job.split_once("scrape_interval: ").unwrap();
    let (_, after) = after.split_once('\n').unwrap();
    format!("{before}scrape_interval: 1s\n{after}")
}

/// The etcd that the control plane has as well, where the image of its project has it.
async fn etcd() -> Image {
    let [program] = Versions::Tested.locate_all([Program::Etcd]).await.unwrap();
    let target = program.display().to_string();
    Image::of_program("localhost/etcd", program).with_link("/usr/local/bin/etcd", &target)
}

/// What `make` has made.
pub(crate) fn built(file: &str) -> PathBuf {
    let path = repository().join(file);
    assert!(path.exists(), "{} is missing: run `make test-cluster`", path.display());
    path
}

/// The root of the repository.
pub(crate) fn repository() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}
