//! Applies one directory of `examples/` to the control plane, in a new namespace.

use std::fs;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use autoscaler_testkit::prometheus::Prometheus;
use autoscaler_testkit::wait::eventually;
use serde_json::Value;
use tokio::sync::OnceCell;

use crate::shared::{plane, repository};
use crate::test_env::{DEADLINE, TestEnv};

/// The files that the README applies.
const APPLIED: [&str; 4] = [
    "workload.yaml",
    "extras/scrape.yaml",
    "autoscaler.yaml",
    "extras/load.yaml",
];

/// The namespace that the queries are written for.
const WRITTEN_FOR: &str = r#"namespace="default""#;

/// An example that has been applied in its own test environment.
pub(super) struct Example {
    pub(super) env: TestEnv,
    name: &'static str,
}

/// The name and address of a pod.
#[derive(Debug)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) ip: String,
}

/// Returns the path of `examples/`.
pub(super) fn directory() -> PathBuf {
    repository().join("examples")
}

/// Parses the YAML documents in one file of an example.
pub(super) fn documents(case: &str, file: &str) -> Vec<Value> {
    serde_saphyr::from_multiple(&read(case, file)).unwrap()
}

impl Example {
    /// Applies the example's files unchanged, and then adapts its queries to the new namespace, as the README
    /// describes.
    pub(super) async fn apply(name: &'static str) -> Self {
        service_monitors_are_served().await;
        let example = Self {
            env: TestEnv::new(name).await,
            name,
        };
        for file in APPLIED {
            for document in example.documents(file) {
                assert_eq!(
                    document["metadata"].get("namespace"),
                    None,
                    "{name}/{file} is bound to a namespace"
                );
            }
            example.kubectl_apply(&read(name, file)).await;
        }
        let autoscalers = read(name, "autoscaler.yaml");
        example.kubectl_apply(&example.in_this_namespace(&autoscalers)).await;
        example
    }

    /// Scales a workload, and waits until its pods are ready.
    pub(super) async fn scale(&self, kind: &str, name: &str, replicas: u32) {
        self.env.scale_by_hand(kind, name, replicas).await;
        self.env.wait_replicas(kind, name, replicas).await;
    }

    /// Parses the YAML documents in one file of this example.
    pub(super) fn documents(&self, file: &str) -> Vec<Value> {
        documents(self.name, file)
    }

    /// Returns the query of a metric, adapted to this namespace.
    pub(super) fn query(&self, autoscaler: &str, metric: &str) -> String {
        let named = |list: &[Value], name: &str, field: &str| {
            let found = list
                .iter()
                .find(|item| item.pointer(field).is_some_and(|value| value == name));
            found.unwrap_or_else(|| panic!("no {name} in {list:?}")).clone()
        };
        let autoscaler = named(&self.documents("autoscaler.yaml"), autoscaler, "/metadata/name");
        if let Some(query) = autoscaler["spec"]["queue"][metric].as_str() {
            return self.in_this_namespace(query);
        }
        let metric = named(autoscaler["spec"]["metrics"].as_array().unwrap(), metric, "/name");
        self.in_this_namespace(metric["prometheus"]["query"].as_str().unwrap())
    }

    /// Starts an operator that queries `prometheus`, and waits until each workload's replica count is in its range.
    pub(super) async fn reaches(&mut self, prometheus: &Prometheus, replicas: &[(&str, &str, RangeInclusive<u32>)]) {
        if replicas.is_empty() {
            return;
        }
        self.env.source = Some(prometheus.url());
        let _operator = self.env.operator().await;
        for (kind, name, range) in replicas {
            let what = format!("{kind} {name} has {range:?} replicas");
            eventually(&what, DEADLINE, || async {
                let now = self.env.replicas(kind, name).await;
                if range.contains(&now) {
                    Ok(())
                } else {
                    Err(now.to_string())
                }
            })
            .await;
        }
    }

    /// Replaces the namespace `default` in queries, as `examples/README.md` describes.
    fn in_this_namespace(&self, text: &str) -> String {
        assert!(text.contains(WRITTEN_FOR), "a query without a namespace: {text}");
        text.replace(WRITTEN_FOR, &format!(r#"namespace="{}""#, self.env.namespace))
    }

    async fn kubectl_apply(&self, yaml: &str) {
        let arguments = ["apply", "--namespace", &self.env.namespace, "--filename", "-"];
        let output = self.env.plane.kubectl_with_input(&arguments, yaml).await.unwrap();
        assert!(output.success, "{}", output.stderr);
        assert_eq!(output.stderr, "", "kubectl printed a warning");
    }
}

/// Waits until `count` selected pods have an IP address, and returns them sorted by name.
pub(super) async fn pods(namespace: &str, selector: &str, count: usize) -> Vec<Pod> {
    let arguments = ["get", "pods", "--namespace", namespace, "--selector", selector];
    let output = "--output=jsonpath={range .items[?(@.status.podIP)]}{.metadata.name} {.status.podIP}{\"\\n\"}{end}";
    let arguments = [&arguments[..], &["--sort-by=.metadata.name", output]].concat();
    eventually(&format!("{count} pods {selector} in {namespace}"), DEADLINE, || async {
        let output = plane().await.kubectl(&arguments).await.unwrap();
        let lines = output.stdout.lines().filter_map(|line| line.split_once(' '));
        let pods: Vec<Pod> = lines
            .map(|(name, ip)| Pod {
                name: name.to_owned(),
                ip: ip.to_owned(),
            })
            .collect();
        if pods.len() == count {
            Ok(pods)
        } else {
            Err(format!("{output:?}"))
        }
    })
    .await
}

/// Applies a file of `tests/apiserver/install/examples/manifests`, which stands in for third-party software that an
/// example needs.
pub(super) async fn stand_in(manifest: &str) {
    let file = repository()
        .join("tests/apiserver/install/examples/manifests")
        .join(manifest);
    plane().await.apply_file(&file).await.unwrap();
}

/// Installs a minimal `ServiceMonitor` CRD once, and waits until it is served.
async fn service_monitors_are_served() {
    static SERVED: OnceCell<()> = OnceCell::const_new();
    SERVED
        .get_or_init(|| async {
            stand_in("service-monitor.yaml").await;
            eventually("ServiceMonitors are served", DEADLINE, || async {
                let output = plane().await.kubectl(&["get", "servicemonitors"]).await.unwrap();
                if output.success { Ok(()) } else { Err(output.stderr) }
            })
            .await;
        })
        .await;
}

fn read(case: &str, file: &str) -> String {
    let path = directory().join(case).join(file);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
