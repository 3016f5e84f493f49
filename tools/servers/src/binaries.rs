//! Locates the programs that tests run (`kube-apiserver`, `prometheus`, …), and obtains those that are missing.
//!
//! The search order is the directory `KUBEBUILDER_ASSETS`, the cache, and the PATH. A program that is in none of them
//! comes from a package, from its official release, or from pinned Go modules: see `source.rs`. kubectl is never taken
//! from the PATH.

pub mod build;
mod prebuilt;
mod release;
mod search;
mod source;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use crate::cache::{self, print_progress};
use crate::packages::PackageError;
use search::Wanted;
use source::Source;

/// A program of the local control plane, or of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Program {
    /// The store behind the API server.
    Etcd,
    /// The API server.
    KubeApiserver,
    /// The built-in controllers: Deployment, HPA and others.
    KubeControllerManager,
    /// The scheduler, which binds pods to the fake node.
    KubeScheduler,
    /// The Kubernetes command-line client.
    Kubectl,
    /// The monitoring server.
    Prometheus,
    /// The Prometheus CLI, which checks rules and backfills past samples.
    Promtool,
    /// A proxy that restricts queries to one tenant.
    PromLabelProxy,
    /// The node agent that runs pods on a real node.
    Kubelet,
    /// The proxy that routes Service addresses to pods.
    KubeProxy,
    /// The cluster's DNS server.
    Coredns,
    /// The image registry that nodes pull from.
    Registry,
    /// The server of `metrics.k8s.io`, which reports the kubelets' measurements.
    MetricsServer,
    /// The sample adapter of custom-metrics-apiserver, which serves custom and external metrics.
    TestAdapter,
    /// The exporter of Kubernetes object state: replicas, owners and resource requests.
    KubeStateMetrics,
    /// KEDA's operator, which creates an HPA for each `ScaledObject` and queries Prometheus for it.
    KedaOperator,
    /// KEDA's adapter, which serves KEDA's metrics as `external.metrics.k8s.io`.
    KedaAdapter,
    /// The adapter that serves Prometheus series as custom and external metrics.
    PrometheusAdapter,
    /// Thanos Query and its sidecar.
    Thanos,
    /// The single-node server of VictoriaMetrics.
    VictoriaMetrics,
    /// The controller of Flagger.
    Flagger,
    /// The controller of Argo Rollouts.
    ArgoRollouts,
}

/// The versions of a program that the caller accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Versions {
    /// Only the newest versions that the project is tested with.
    Tested,
    /// Every version that the operator supports, and that the tests work with.
    Supported,
}

impl Default for Versions {
    /// Returns `Tested` if `TESTKIT_SERVERS` is `newest`, and otherwise `Supported`.
    fn default() -> Self {
        match std::env::var("TESTKIT_SERVERS").as_deref() {
            Ok("prebuilt") | Err(_) => Self::Supported,
            Ok("newest") => Self::Tested,
            Ok(other) => panic!("SERVERS must be `prebuilt` or `newest`, not `{other}`"),
        }
    }
}

impl Program {
    /// The programs of the local control plane.
    pub const PLANE: [Self; 7] = [
        Self::KubeApiserver,
        Self::KubeControllerManager,
        Self::KubeScheduler,
        Self::Kubectl,
        Self::Prometheus,
        Self::Promtool,
        Self::Etcd,
    ];

    /// The programs that the demo runs.
    pub const DEMO: [Self; 6] = [
        Self::KubeApiserver,
        Self::KubeControllerManager,
        Self::KubeScheduler,
        Self::Kubectl,
        Self::Prometheus,
        Self::Etcd,
    ];

    /// The additional programs that a real node needs.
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
    pub const BACKENDS: [Self; 3] = [Self::PrometheusAdapter, Self::Thanos, Self::VictoriaMetrics];

    /// The Go programs that only `make test-integrations` needs.
    pub const INTEGRATIONS: [Self; 4] = [Self::KedaOperator, Self::KedaAdapter, Self::Flagger, Self::ArgoRollouts];

    /// Returns the file name of the program's binary.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::KubeApiserver => "kube-apiserver",
            Self::KubeControllerManager => "kube-controller-manager",
            Self::KubeScheduler => "kube-scheduler",
            Self::Kubectl => "kubectl",
            Self::Prometheus => "prometheus",
            Self::Promtool => "promtool",
            Self::PromLabelProxy => "prom-label-proxy",
            Self::Kubelet => "kubelet",
            Self::KubeProxy => "kube-proxy",
            Self::Coredns => "coredns",
            // Prefixed, because an unrelated `registry` on the PATH would have different flags.
            Self::Registry => "testkit-registry",
            Self::MetricsServer => "metrics-server",
            Self::TestAdapter => "testkit-adapter",
            Self::KubeStateMetrics => "kube-state-metrics",
            Self::KedaOperator => "testkit-keda-operator",
            Self::KedaAdapter => "testkit-keda-adapter",
            Self::PrometheusAdapter => "testkit-prometheus-adapter",
            Self::Thanos => "thanos",
            Self::VictoriaMetrics => "testkit-victoria-metrics",
            Self::Flagger => "testkit-flagger",
            Self::ArgoRollouts => "testkit-argo-rollouts",
        }
    }

    /// Returns the acceptable versions of this program. The search skips any other version.
    const fn wanted(self, versions: Versions) -> Wanted {
        match (self, versions) {
            // In 1.36, validation errors name the value instead of its type, and an HPA has a tolerance field. The
            // messages of later versions are unknown.
            (
                Self::KubeApiserver
                | Self::KubeControllerManager
                | Self::KubeScheduler
                | Self::Kubelet
                | Self::KubeProxy,
                Versions::Tested,
            ) => Wanted::only(1, 36),
            // 1.30 supports the CRD's CEL rules, and is the minimum that the README states.
            (
                Self::KubeApiserver
                | Self::KubeControllerManager
                | Self::KubeScheduler
                | Self::Kubelet
                | Self::KubeProxy
                | Self::Kubectl,
                _,
            ) => Wanted::from(1, 30),
            // The API server's streaming lists need watch progress requests, which etcd 3.4 lacks.
            (Self::Etcd, Versions::Tested) => Wanted::from(3, 5),
            (Self::Etcd, Versions::Supported) => Wanted::from(3, 4),
            // Tests rely on the PromQL of 3.x: left-open ranges, and `infos` in addition to `warnings`.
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
            (Self::VictoriaMetrics, _) => Wanted::from(1, 151),
            (Self::Flagger, _) => Wanted::from(1, 44),
            (Self::ArgoRollouts, _) => Wanted::from(1, 10),
        }
    }
}

/// The reason why a program could not be obtained.
#[derive(Debug, thiserror::Error)]
pub enum BinaryError {
    /// No source provided the program.
    #[error(
        "{program} {wanted} is missing, and could not be obtained:\n  {}\nFix one of these causes, or put {program} \
         into the directory KUBEBUILDER_ASSETS",
        causes.join("\n  ")
    )]
    Missing {
        /// The name of the missing program.
        program: &'static str,
        /// The acceptable versions.
        wanted: String,
        /// Each source, with the cause of its failure.
        causes: Vec<String>,
    },
    /// No environment variable names a cache directory.
    #[error("no cache directory for built programs: set METRICAUTOSCALER_CACHE, XDG_CACHE_HOME or HOME")]
    NoCache,
}

impl Versions {
    /// Returns a warning if `KUBEBUILDER_ASSETS` contains `program` in an unacceptable version.
    fn skip_warning(self, program: Program) -> Option<String> {
        let (path, found) = search::unfit_in_assets(program, self)?;
        let (path, wanted) = (path.display(), program.wanted(self));
        Some(format!(
            "skipping {path}: its version is {found}, but {wanted} is required"
        ))
    }

    /// Returns the path of `program`, and obtains it first if necessary.
    ///
    /// Blocks the thread. A first build takes minutes and reports its progress on standard error.
    pub fn locate(self, program: Program) -> Result<PathBuf, BinaryError> {
        // A search runs the program to read its version, which is too slow to repeat in every test.
        static FOUND: Mutex<BTreeMap<(Program, Versions), PathBuf>> = Mutex::new(BTreeMap::new());
        let found = || FOUND.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(path) = found().get(&(program, self)) {
            return Ok(path.clone());
        }
        let path = self.find_or_fetch(program)?;
        found().insert((program, self), path.clone());
        Ok(path)
    }

    fn find_or_fetch(self, program: Program) -> Result<PathBuf, BinaryError> {
        if let Some(path) = search::in_assets(program, self) {
            return Ok(path);
        }
        let cache = cache::directory().ok_or(BinaryError::NoCache)?;
        let sources = Source::all(program, self);
        if let Some(path) = sources.iter().find_map(|source| source.cached(program, self, &cache)) {
            return Ok(path);
        }
        // The kubectl on the PATH may be a wrapper that ignores KUBECONFIG, and uses the user's own cluster.
        if program != Program::Kubectl
            && let Some(path) = search::on_path(program, self)
        {
            return Ok(path);
        }
        let mut causes = Vec::new();
        for source in sources {
            let fetched = source.fetch(&cache);
            if let Some(path) = source.cached(program, self, &cache) {
                return Ok(path);
            }
            let cause = match &fetched {
                Ok(()) => format!(
                    "{} has no usable {} {}",
                    source.name(),
                    program.name(),
                    program.wanted(self)
                ),
                Err(error) => format!("{}: {error}", source.name()),
            };
            if !matches!(fetched, Err(PackageError::NotInstalled(_))) {
                print_progress(&format!("  skipping a source: {cause}"));
            }
            causes.push(cause);
        }
        Err(BinaryError::Missing {
            program: program.name(),
            wanted: program.wanted(self).to_string(),
            causes,
        })
    }

    /// Locates the programs, and prints their paths.
    #[expect(clippy::print_stdout, reason = "the command-line tools share this output")]
    pub fn print_paths(self, programs: &[Program]) -> Result<(), BinaryError> {
        for &program in programs {
            if let Some(warning) = self.skip_warning(program) {
                print_progress(&warning);
            }
            println!("{} {}", program.name(), self.locate(program)?.display());
        }
        Ok(())
    }

    /// Runs [`Versions::locate`] for several programs.
    pub fn locate_all<const N: usize>(self, programs: [Program; N]) -> Result<[PathBuf; N], BinaryError> {
        let mut paths = [const { PathBuf::new() }; N];
        for (path, program) in paths.iter_mut().zip(programs) {
            *path = self.locate(program)?;
        }
        Ok(paths)
    }
}
