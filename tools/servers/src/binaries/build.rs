//! Builds a program from pinned Go modules, once per machine.
//!
//! A file lock allows one build at a time per cache folder. A binary gets its final name only when it is complete.

use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use super::Program;
use crate::cache::{lock, print_progress};
use crate::packages::{PackageError, output, run};

/// The interval between progress messages during a build.
const PROGRESS: Duration = Duration::from_secs(15);

/// The number of output lines to report when the compiler fails.
const LAST_LINES: usize = 5;

/// A folder whose go.mod pins programs, with the settings that affect the built binaries.
struct Module {
    folder: &'static str,
    version: &'static str,
    go_mod: &'static str,
    go_sum: &'static str,
    tags: &'static str,
    ldflags: &'static str,
}

// Without the -X flags these servers report v0.0.0, and clients choose their behaviour by server version.
static KUBERNETES: Module = Module {
    folder: "kubernetes",
    version: "v1.36.3",
    go_mod: include_str!("../../go/kubernetes/go.mod"),
    go_sum: include_str!("../../go/kubernetes/go.sum"),
    tags: "",
    ldflags: "-s -w -X k8s.io/component-base/version.gitVersion=v1.36.3 -X k8s.io/component-base/version.gitMajor=1 \
              -X k8s.io/component-base/version.gitMinor=36",
};

// Prometheus tags release 3.xx as Go module v0.3xx. Omitting cloud service discovery halves the link time. Kubernetes
// service discovery stays, because Prometheus needs it in a pod.
static PROMETHEUS: Module = Module {
    folder: "prometheus",
    version: "v3.13.5",
    go_mod: include_str!("../../go/prometheus/go.mod"),
    go_sum: include_str!("../../go/prometheus/go.sum"),
    tags: "remove_all_sd,enable_kubernetes_sd",
    ldflags: "-s -w -X github.com/prometheus/common/version.Version=3.13.5 -X k8s.io/client-go/pkg/version.gitVersion=v0.9.0",
};

static PROM_LABEL_PROXY: Module = Module {
    folder: "prom-label-proxy",
    version: "v0.16.0",
    go_mod: include_str!("../../go/prom-label-proxy/go.mod"),
    go_sum: include_str!("../../go/prom-label-proxy/go.sum"),
    tags: "",
    ldflags: "-s -w -X github.com/prometheus/common/version.Version=0.16.0",
};

static COREDNS: Module = Module {
    folder: "coredns",
    version: "v1.15.0",
    go_mod: include_str!("../../go/coredns/go.mod"),
    go_sum: include_str!("../../go/coredns/go.sum"),
    tags: "",
    ldflags: "-s -w",
};

static REGISTRY: Module = Module {
    folder: "registry",
    version: "v0.22.1",
    go_mod: include_str!("../../go/registry/go.mod"),
    go_sum: include_str!("../../go/registry/go.sum"),
    tags: "",
    ldflags: "-s -w",
};

// The newest version that builds with the same Go release as the other programs (also true of KEDA below). It shares
// the Prometheus module, and so its libraries.
static KUBE_STATE_METRICS: Module = Module {
    version: "v2.20.0",
    ldflags: "-s -w -X github.com/prometheus/common/version.Version=2.20.0",
    ..PROMETHEUS
};

static KEDA: Module = Module {
    folder: "keda",
    version: KEDA_VERSION,
    go_mod: include_str!("../../go/keda/go.mod"),
    go_sum: include_str!("../../go/keda/go.sum"),
    tags: "",
    ldflags: "-s -w -X github.com/kedacore/keda/v2/version.Version=2.20.2",
};

static PROMETHEUS_ADAPTER: Module = Module {
    folder: "prometheus-adapter",
    version: "v0.12.0",
    go_mod: include_str!("../../go/prometheus-adapter/go.mod"),
    go_sum: include_str!("../../go/prometheus-adapter/go.sum"),
    tags: "",
    ldflags: "-s -w",
};

static THANOS: Module = Module {
    folder: "thanos",
    version: "v0.42.4",
    go_mod: include_str!("../../go/thanos/go.mod"),
    go_sum: include_str!("../../go/thanos/go.sum"),
    tags: "slicelabels",
    ldflags: "-s -w -X github.com/prometheus/common/version.Version=0.42.4",
};

// Later releases need Go 1.27.
static VICTORIA_METRICS: Module = Module {
    folder: "victoria-metrics",
    version: "v1.151.0",
    go_mod: include_str!("../../go/victoria-metrics/go.mod"),
    go_sum: include_str!("../../go/victoria-metrics/go.sum"),
    tags: "",
    ldflags: "-s -w -X github.com/VictoriaMetrics/VictoriaMetrics/lib/buildinfo.Version=1.151.0",
};

static FLAGGER: Module = Module {
    folder: "flagger",
    version: "v1.44.0",
    go_mod: include_str!("../../go/flagger/go.mod"),
    go_sum: include_str!("../../go/flagger/go.sum"),
    tags: "",
    ldflags: "-s -w -X github.com/fluxcd/flagger/pkg/version.VERSION=1.44.0",
};

static ARGO_ROLLOUTS: Module = Module {
    folder: "argo-rollouts",
    version: "v1.10.1",
    go_mod: include_str!("../../go/argo-rollouts/go.mod"),
    go_sum: include_str!("../../go/argo-rollouts/go.sum"),
    tags: "",
    ldflags: "-s -w -X github.com/argoproj/argo-rollouts/utils/version.version=1.10.1",
};

/// The pinned version of KEDA.
pub const KEDA_VERSION: &str = "v2.20.2";

/// The etcd version that the API server's client is tested with in the pinned Kubernetes release.
const ETCD: &str = "v3.6.8";
// The test adapter is pinned in the Kubernetes module, so that its libraries are compiled only once.
const TEST_ADAPTER: &str = "v1.36.0";
// metrics-server is pinned in the Prometheus module. In the Kubernetes module it would raise the API server's CEL
// version.
const METRICS_SERVER: &str = "v0.9.0";

/// The build recipe for one program.
pub(super) struct GoBuild {
    program: Program,
    module: &'static Module,
    package: &'static str,
    pub(super) version: &'static str,
    /// The build time on two cores with an empty Go cache, shown when the build starts.
    estimate: &'static str,
}

impl GoBuild {
    pub(super) fn new(program: Program) -> Self {
        let (module, package, estimate) = match program {
            Program::Etcd => (&KUBERNETES, "go.etcd.io/etcd/server/v3", "a minute"),
            Program::KubeApiserver => (&KUBERNETES, "k8s.io/kubernetes/cmd/kube-apiserver", "4 minutes"),
            Program::KubeControllerManager => {
                (&KUBERNETES, "k8s.io/kubernetes/cmd/kube-controller-manager", "a minute")
            }
            Program::KubeScheduler => (&KUBERNETES, "k8s.io/kubernetes/cmd/kube-scheduler", "half a minute"),
            Program::Kubectl => (&KUBERNETES, "k8s.io/kubernetes/cmd/kubectl", "half a minute"),
            Program::Prometheus => (
                &PROMETHEUS,
                "github.com/prometheus/prometheus/cmd/prometheus",
                "2 minutes",
            ),
            Program::Promtool => (
                &PROMETHEUS,
                "github.com/prometheus/prometheus/cmd/promtool",
                "half a minute",
            ),
            Program::PromLabelProxy => (
                &PROM_LABEL_PROXY,
                "github.com/prometheus-community/prom-label-proxy",
                "half a minute",
            ),
            Program::Kubelet => (&KUBERNETES, "k8s.io/kubernetes/cmd/kubelet", "a minute"),
            Program::KubeProxy => (&KUBERNETES, "k8s.io/kubernetes/cmd/kube-proxy", "half a minute"),
            Program::Coredns => (&COREDNS, "github.com/coredns/coredns", "a minute"),
            Program::MetricsServer => (&PROMETHEUS, "sigs.k8s.io/metrics-server/cmd/metrics-server", "a minute"),
            Program::TestAdapter => (
                &KUBERNETES,
                "sigs.k8s.io/custom-metrics-apiserver/test-adapter",
                "10 seconds",
            ),
            Program::KubeStateMetrics => (&KUBE_STATE_METRICS, "k8s.io/kube-state-metrics/v2", "a minute"),
            Program::KedaOperator => (&KEDA, "github.com/kedacore/keda/v2/cmd/operator", "7 minutes"),
            Program::KedaAdapter => (&KEDA, "github.com/kedacore/keda/v2/cmd/adapter", "a minute"),
            Program::PrometheusAdapter => (
                &PROMETHEUS_ADAPTER,
                "sigs.k8s.io/prometheus-adapter/cmd/adapter",
                "2 minutes",
            ),
            Program::Thanos => (&THANOS, "github.com/thanos-io/thanos/cmd/thanos", "3 minutes"),
            Program::VictoriaMetrics => (
                &VICTORIA_METRICS,
                "github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics",
                "2 minutes",
            ),
            Program::Flagger => (&FLAGGER, "github.com/fluxcd/flagger/cmd/flagger", "2 minutes"),
            Program::ArgoRollouts => (
                &ARGO_ROLLOUTS,
                "github.com/argoproj/argo-rollouts/cmd/rollouts-controller",
                "3 minutes",
            ),
            Program::Registry => (
                &REGISTRY,
                "github.com/google/go-containerregistry/cmd/registry",
                "10 seconds",
            ),
        };
        let version = match program {
            Program::Etcd => ETCD,
            Program::TestAdapter => TEST_ADAPTER,
            Program::MetricsServer => METRICS_SERVER,
            Program::KubeApiserver
            | Program::KubeControllerManager
            | Program::KubeScheduler
            | Program::Kubectl
            | Program::Prometheus
            | Program::Promtool
            | Program::PromLabelProxy
            | Program::Kubelet
            | Program::KubeProxy
            | Program::Coredns
            | Program::KubeStateMetrics
            | Program::KedaOperator
            | Program::KedaAdapter
            | Program::PrometheusAdapter
            | Program::Thanos
            | Program::VictoriaMetrics
            | Program::Flagger
            | Program::ArgoRollouts
            | Program::Registry => module.version,
        };
        Self {
            program,
            module,
            package,
            version,
            estimate,
        }
    }

    /// Returns the program's path in the cache. Changing a pin or a build flag changes the folder.
    pub(super) fn cached(&self, cache: &Path) -> PathBuf {
        let Module {
            folder,
            version: _,
            go_mod,
            go_sum,
            tags,
            ldflags,
        } = self.module;
        let key = fnv1a(&[go_mod, go_sum, tags, ldflags]);
        cache
            .join("tools")
            .join(format!("{folder}-{key:016x}"))
            .join(self.program.name())
    }

    pub(super) fn build(&self, cache: &Path) -> Result<(), PackageError> {
        let target = self.cached(cache);
        let folder = target.parent().expect("a cached program lies in a folder of the cache");
        let _lock = lock(folder)?;
        if target.is_file() {
            return Ok(()); // The previous lock holder has built it.
        }
        let name = self.program.name();
        let temporary = folder.join(format!(".{name}.{}", std::process::id()));
        if let Err(error) = self.compile(&temporary) {
            let _ = fs::remove_file(&temporary);
            return Err(error);
        }
        Ok(fs::rename(&temporary, &target)?)
    }

    fn compile(&self, output: &Path) -> Result<(), PackageError> {
        let (name, version) = (self.program.name(), self.version);
        let started = Instant::now();
        let mut go = self
            .command(output)
            .spawn()
            .map_err(|_| PackageError::NotInstalled("go"))?;
        print_progress(&format!(
            "building {name} {version} from Go modules (first time only, about {}) ...",
            self.estimate
        ));
        let messages = watch(name, go.stderr.take().expect("the compiler's standard error is piped"));
        if !go.wait()?.success() {
            let downloading = |line: &&str| line.starts_with("go: downloading");
            let messages: Vec<_> = messages.lines().filter(|line| !downloading(line)).collect();
            return Err(PackageError::Program {
                program: "go".to_owned(),
                stderr: messages[messages.len().saturating_sub(LAST_LINES)..].join("; "),
            });
        }
        print_progress(&format!("built {name} {version} in {} s", started.elapsed().as_secs()));
        Ok(())
    }

    fn command(&self, output: &Path) -> Command {
        let Module {
            folder, tags, ldflags, ..
        } = self.module;
        let mut go = go_in(folder);
        // Compiler processes are short-lived, and disabling garbage collection saves a third of their time.
        go.envs([("GOGC", "off"), ("GOMEMLIMIT", "2GiB")])
            .args(["build", "-trimpath", "-mod=readonly", "-buildvcs=false"])
            // Skip debug information, because the linker strips it anyway.
            .arg("-gcflags=all=-dwarf=false")
            .args(["-ldflags", ldflags, "-tags", tags, "-o"])
            .arg(output)
            .arg(self.package)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped());
        go
    }
}

fn go_in(folder: &str) -> Command {
    let mut go = Command::new("go");
    go.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("go").join(folder));
    go
}

/// Returns the directory with the source code of a Go module that `go/<folder>/go.mod` pins.
pub fn sources(folder: &str, module: &str) -> io::Result<PathBuf> {
    run(go_in(folder).args(["mod", "download", module])).map_err(io::Error::other)?;
    let directory = output(go_in(folder).args(["list", "-m", "-f", "{{.Dir}}", module])).map_err(io::Error::other)?;
    Ok(directory.trim_end().into())
}

/// Returns the compiler's standard error once it exits, and prints progress messages meanwhile.
fn watch(name: &str, mut stderr: impl Read + Send + 'static) -> String {
    let reader = thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = stderr.read_to_end(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    });
    let (started, mut next) = (Instant::now(), PROGRESS);
    while !reader.is_finished() {
        thread::sleep(Duration::from_millis(100));
        if started.elapsed() >= next {
            print_progress(&format!("  ... {name}: {} s", next.as_secs()));
            next += PROGRESS;
        }
    }
    reader.join().unwrap_or_default()
}

/// Computes a 64-bit FNV-1a hash. Unlike the standard library's hasher, it is stable across processes and releases.
fn fnv1a(parts: &[&str]) -> u64 {
    let separated = parts.iter().flat_map(|part| part.bytes().chain([0]));
    separated.fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_share_a_cache_folder_only_if_built_from_the_same_module() {
        let folder = |program| {
            GoBuild::new(program)
                .cached(Path::new("/cache"))
                .parent()
                .map(Path::to_owned)
        };
        assert_eq!(folder(Program::Etcd), folder(Program::KubeApiserver));
        assert_ne!(folder(Program::Etcd), folder(Program::Prometheus));
    }

    #[test]
    fn reported_versions_match_the_pins_in_go_mod() {
        let prometheus = PROMETHEUS.version.replacen("v3.", "v0.3", 1);
        for (module, pin) in [
            (&KUBERNETES, format!("k8s.io/kubernetes {}", KUBERNETES.version)),
            (&KUBERNETES, format!("go.etcd.io/etcd/server/v3 {ETCD}")),
            (
                &KUBERNETES,
                format!("sigs.k8s.io/custom-metrics-apiserver {TEST_ADAPTER}"),
            ),
            (&PROMETHEUS, format!("sigs.k8s.io/metrics-server {METRICS_SERVER}")),
            (&PROMETHEUS, format!("github.com/prometheus/prometheus {prometheus}")),
            (
                &PROM_LABEL_PROXY,
                format!(
                    "github.com/prometheus-community/prom-label-proxy {}",
                    PROM_LABEL_PROXY.version
                ),
            ),
            (
                &KUBE_STATE_METRICS,
                format!("k8s.io/kube-state-metrics/v2 {}", KUBE_STATE_METRICS.version),
            ),
            (&KEDA, format!("github.com/kedacore/keda/v2 {KEDA_VERSION}")),
            (
                &PROMETHEUS_ADAPTER,
                format!("sigs.k8s.io/prometheus-adapter {}", PROMETHEUS_ADAPTER.version),
            ),
            (&THANOS, format!("github.com/thanos-io/thanos {}", THANOS.version)),
            (&FLAGGER, format!("github.com/fluxcd/flagger {}", FLAGGER.version)),
            (
                &ARGO_ROLLOUTS,
                format!("github.com/argoproj/argo-rollouts {}", ARGO_ROLLOUTS.version),
            ),
            (&COREDNS, format!("github.com/coredns/coredns {}", COREDNS.version)),
            (
                &REGISTRY,
                format!("github.com/google/go-containerregistry {}", REGISTRY.version),
            ),
        ] {
            let pinned = |line: &str| line.trim_start_matches("require").trim().starts_with(&pin);
            assert!(module.go_mod.lines().any(pinned), "{pin} is not in go.mod");
            let number = module.version.trim_start_matches('v');
            let is_in_ldflags = module.ldflags.contains(number);
            // CoreDNS has its version in its sources, and the other two report none.
            let is_elsewhere = ["coredns", "registry", "prometheus-adapter"].contains(&module.folder);
            assert!(is_in_ldflags || is_elsewhere, "{number} is not in the ldflags");
        }
    }

    #[test]
    fn cache_key_differs_if_the_same_text_is_split_into_different_parts() {
        assert_eq!(fnv1a(&[]), 0xcbf2_9ce4_8422_2325);
        assert_ne!(fnv1a(&["ab", "c"]), fnv1a(&["a", "bc"]));
    }
}
