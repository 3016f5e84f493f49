//! Answers: where is a usable `kube-apiserver`, `prometheus`, …, and if there is none, how does one get it?
//!
//! In this order: the directory `KUBEBUILDER_ASSETS`, what was built into our cache, the PATH, a package of conda-forge or Debian,
//! and at last a build from pinned Go modules (`tools/*/go.mod` of this crate). Installs nothing, and never touches `target/`.

pub(crate) mod build;
mod ready_built;
mod search;

use std::io;
use std::path::PathBuf;
use std::process::ExitStatus;

use crate::cache;
use search::Wanted;

/// A program of the local control plane, or of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Program {
    /// The store behind the API server.
    Etcd,
    /// The API server.
    KubeApiserver,
    /// The controllers of Deployments, the HPA and so on.
    KubeControllerManager,
    /// Puts pods on the fake node.
    KubeScheduler,
    /// What a person types.
    Kubectl,
    /// Plays the kubelet: makes pods on the fake node Ready.
    Kwok,
    /// The monitoring server.
    Prometheus,
    /// Prometheus' tool: checks rules and writes blocks of past samples.
    Promtool,
    /// Confines queries to a tenant.
    PromLabelProxy,
    /// Runs pods on a real node.
    Kubelet,
    /// Makes the addresses of Services lead to pods.
    KubeProxy,
    /// The names of Services.
    Coredns,
    /// Where nodes pull from.
    Registry,
    /// Serves what kubelets measure as `metrics.k8s.io`.
    MetricsServer,
    /// Serves custom and external metrics, by the library that adapters are made of.
    TestAdapter,
    /// Tells Prometheus of objects: replicas, owners, requests.
    KubeStateMetrics,
    /// Makes an HPA of each `ScaledObject`, and asks Prometheus for it.
    KedaOperator,
    /// Serves its numbers as `external.metrics.k8s.io`.
    KedaAdapter,
    /// Serves series of a Prometheus as custom and external metrics.
    PrometheusAdapter,
    /// Thanos Query and its sidecar.
    Thanos,
}

/// Which versions of a program will do.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Versions {
    /// Those that the tests are meant for: they compare messages word by word.
    #[default]
    Tested,
    /// All that the operator works with.
    Supported,
}

impl Program {
    /// Those of the local control plane, in the order in which a first build is quickest to give something usable.
    pub const PLANE: [Self; 9] = [
        Self::Etcd,
        Self::KubeApiserver,
        Self::KubeControllerManager,
        Self::KubeScheduler,
        Self::Kubectl,
        Self::Kwok,
        Self::Prometheus,
        Self::Promtool,
        Self::PromLabelProxy,
    ];

    /// Those that a real node needs besides.
    pub const NODE: [Self; 7] = [
        Self::Kubelet,
        Self::KubeProxy,
        Self::Coredns,
        Self::Registry,
        Self::MetricsServer,
        Self::TestAdapter,
        Self::KubeStateMetrics,
    ];

    /// The Go programs that only `make test-backends` needs.
    pub const BACKENDS: [Self; 2] = [Self::PrometheusAdapter, Self::Thanos];

    /// The name of its binary.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::KubeApiserver => "kube-apiserver",
            Self::KubeControllerManager => "kube-controller-manager",
            Self::KubeScheduler => "kube-scheduler",
            Self::Kubectl => "kubectl",
            Self::Kwok => "kwok",
            Self::Prometheus => "prometheus",
            Self::Promtool => "promtool",
            Self::PromLabelProxy => "prom-label-proxy",
            Self::Kubelet => "kubelet",
            Self::KubeProxy => "kube-proxy",
            Self::Coredns => "coredns",
            // By a name of ours: another `registry` on the PATH has other flags.
            Self::Registry => "testkit-registry",
            Self::MetricsServer => "metrics-server",
            Self::TestAdapter => "testkit-adapter",
            Self::KubeStateMetrics => "kube-state-metrics",
            Self::KedaOperator => "testkit-keda-operator",
            Self::KedaAdapter => "testkit-keda-adapter",
            Self::PrometheusAdapter => "testkit-prometheus-adapter",
            Self::Thanos => "thanos",
        }
    }

    /// The versions that will do. Others that are found are passed over.
    const fn wanted(self, versions: Versions) -> Wanted {
        match (self, versions) {
            // Refusals name the value and not its type, and an HPA has a tolerance; what a later one says nobody knows yet.
            (
                Self::KubeApiserver
                | Self::KubeControllerManager
                | Self::KubeScheduler
                | Self::Kubelet
                | Self::KubeProxy,
                Versions::Tested,
            ) => Wanted::only(1, 36),
            // CEL rules as in our schema, and what README promises.
            (
                Self::KubeApiserver
                | Self::KubeControllerManager
                | Self::KubeScheduler
                | Self::Kubelet
                | Self::KubeProxy
                | Self::Kubectl,
                _,
            ) => Wanted::from(1, 30),
            // API servers ask it how far its watches are, which 3.4 does not know: with it a pod waits for its volume for a minute.
            (Self::Etcd, _) => Wanted::from(3, 5),
            // Stages with `steps`.
            (Self::Kwok, _) => Wanted::from(0, 7),
            // PromQL of 3.x: left-open ranges, `infos` beside `warnings`.
            (Self::Prometheus | Self::Promtool, Versions::Tested) => Wanted::from(3, 0),
            (Self::Prometheus | Self::Promtool, Versions::Supported) => Wanted::from(2, 42),
            (Self::PromLabelProxy, _) => Wanted::from(0, 16),
            (Self::Coredns, _) => Wanted::from(1, 8),
            (Self::Registry, _) => Wanted::from(0, 20),
            (Self::MetricsServer, _) => Wanted::from(0, 8),
            (Self::TestAdapter, _) => Wanted::from(1, 36),
            (Self::KubeStateMetrics, _) => Wanted::from(2, 13),
            (Self::KedaOperator | Self::KedaAdapter, _) => Wanted::from(2, 20),
            (Self::PrometheusAdapter, _) => Wanted::from(0, 12),
            (Self::Thanos, _) => Wanted::from(0, 42),
        }
    }
}

/// Why a program is not there.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BinaryError {
    /// It would have to be built, and there is no Go.
    #[error(
        "{program} {wanted} is missing: install Go >= 1.26.4 and it is built once, or put it on the PATH, or set \
         KUBEBUILDER_ASSETS to a directory that has it"
    )]
    NoGo {
        /// What is missing.
        program: &'static str,
        /// What would do.
        wanted: String,
    },
    /// None of the variables that could name a cache directory is set.
    #[error("no place for built programs: set METRICAUTOSCALER_CACHE, XDG_CACHE_HOME or HOME")]
    NoCache,
    /// The cache could not be written.
    #[error("failed to write to the cache {}", path.display())]
    Cache {
        /// Which file or directory.
        path: PathBuf,
        /// Why.
        #[source]
        source: io::Error,
    },
    /// The build failed.
    #[error("failed to build {program} from Go modules ({status}): {output}")]
    Build {
        /// What was built.
        program: &'static str,
        /// How the compiler ended.
        status: ExitStatus,
        /// The end of what it printed.
        output: String,
    },
}

impl Versions {
    /// Why the program in `KUBEBUILDER_ASSETS` will not do, if there is one that will not.
    pub fn why_passed_over(self, program: Program) -> Option<String> {
        let (path, found) = search::unfit_in_assets(program, self)?;
        let (path, wanted) = (path.display(), program.wanted(self));
        Some(format!("{path} is passed over: it is {found}, and {wanted} is needed"))
    }

    /// Finds `program`, or gets it, which takes minutes the first time and is announced on standard error. Blocks.
    pub fn locate(self, program: Program) -> Result<PathBuf, BinaryError> {
        if let Some(path) = search::in_assets(program, self) {
            return Ok(path);
        }
        let go_build = build::GoBuild::of(program);
        let cache = cache::directory().ok_or(BinaryError::NoCache)?;
        let cached = go_build.cached(&cache);
        if cached.is_file() {
            return Ok(cached);
        }
        if let Some(path) = search::on_path(program, self) {
            return Ok(path);
        }
        if let Some(path) = ready_built::locate(program, self, &cache) {
            return Ok(path);
        }
        go_build.build(&cached, self)?;
        Ok(cached)
    }

    /// [`Versions::locate`] for several programs, away from the caller's runtime.
    pub async fn locate_all<const N: usize>(self, programs: [Program; N]) -> Result<[PathBuf; N], BinaryError> {
        let located = tokio::task::spawn_blocking(move || {
            let mut paths = [const { PathBuf::new() }; N];
            for (path, program) in paths.iter_mut().zip(programs) {
                *path = self.locate(program)?;
            }
            Ok(paths)
        });
        located.await.expect("looking for binaries does not panic")
    }
}
