//! The namespace of one test, with workloads of real pods and a load. After a failure, the cluster's state is saved to
//! files.

use std::fs;
use std::io;
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::path::Path;

use autoscaler_testkit::audit::{Mark, Request};
use autoscaler_testkit::metrics_api::RealMetrics;
use autoscaler_testkit::node::keep_logs;
use autoscaler_testkit::wait::{eventually, eventually_slowly};
use futures::FutureExt;
use serde_json::Value;

use crate::installation::{DEADLINE, Installation, installation, installed};

/// The operator's user name at the API server.
pub(crate) const OPERATOR: &str = "system:serviceaccount:metric-autoscaler:metric-autoscaler";

/// A test's namespace, and the start of its part of the audit log.
pub(crate) struct TestNamespace {
    pub(crate) installation: &'static Installation,
    pub(crate) namespace: String,
    /// The operator's user name: [`OPERATOR`], unless the namespace has its own operator.
    operator: String,
    began: Mark,
}

/// Runs a test in its own namespace, with this version of the operator installed. Fails if RBAC denies any request of
/// the operator.
pub(crate) async fn with_namespace(name: &'static str, test: impl AsyncFnOnce(&TestNamespace)) {
    let checked = async |ns: &TestNamespace| {
        test(ns).await;
        ns.nothing_was_forbidden();
    };
    with_unchecked_namespace(name, checked).await;
}

/// Like [`with_namespace`], for a test that checks denied requests itself.
pub(crate) async fn with_unchecked_namespace(name: &'static str, test: impl AsyncFnOnce(&TestNamespace)) {
    let acts = async {
        let installation = installation().await;
        installation.install().await;
        let ns = TestNamespace {
            namespace: installation.cluster.plane.namespace(name).await.unwrap(),
            operator: OPERATOR.to_owned(),
            began: installation.audit.mark().unwrap(),
            installation,
        };
        test(&ns).await;
        ns.end().await;
    };
    if let Err(failure) = AssertUnwindSafe(Box::pin(acts)).catch_unwind().await {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("cluster").join(name);
        match keep(&directory).await {
            Ok(()) => eprintln!("the cluster's state is saved in {}", directory.display()),
            // Only printed, so that the original failure is reported.
            Err(error) => eprintln!("the cluster's state could not be saved: {error}"),
        }
        // An unavailable APIService would block the deletion of namespaces in later tests.
        if let Some(installation) = installed()
            && let Err(error) = RealMetrics::unregister(&installation.cluster.plane).await
        {
            eprintln!("the metrics APIs could not be unregistered: {error}");
        }
        resume_unwind(failure);
    }
}

async fn keep(directory: &Path) -> io::Result<()> {
    let _ = fs::remove_dir_all(directory);
    match installed() {
        Some(installation) => installation.cluster.keep_state(directory).await,
        None => keep_logs(directory),
    }
}

impl TestNamespace {
    /// Returns a copy for another namespace.
    pub(crate) fn in_namespace(&self, namespace: &str) -> Self {
        Self {
            namespace: namespace.to_owned(),
            operator: self.operator.clone(),
            ..*self
        }
    }

    /// Returns a copy that sees only the requests from now on.
    pub(crate) fn since_now(&self) -> Self {
        Self {
            began: self.installation.audit.mark().unwrap(),
            ..self.in_namespace(&self.namespace)
        }
    }

    /// Returns a copy for a namespace that has its own operator.
    pub(crate) fn with_own_operator(&self, namespace: &str) -> Self {
        Self {
            operator: format!("system:serviceaccount:{namespace}:metric-autoscaler"),
            ..self.in_namespace(namespace)
        }
    }

    /// The requests of the operator since the test began.
    pub(crate) fn requests(&self) -> Vec<Request> {
        let all = self.installation.audit.since(self.began).unwrap();
        all.into_iter()
            .filter(|request| request.user == self.operator)
            .collect()
    }

    /// Asserts that RBAC has denied no request since the test began.
    pub(crate) fn nothing_was_forbidden(&self) {
        let mut forbidden = self.requests();
        forbidden.retain(|request| request.is_forbidden);
        assert!(forbidden.is_empty(), "{forbidden:#?}");
    }

    /// Returns the replica counts that the operator has written to a workload since the test began, in order.
    pub(crate) fn written_replicas(&self, workload: &str) -> Vec<u32> {
        let own = |request: &Request| {
            (request.namespace == self.namespace && request.name == workload).then_some(request.replicas)
        };
        let written = self
            .requests()
            .into_iter()
            .filter(|request| request.subresource == "scale" && request.code == 200);
        written.filter_map(|request| own(&request)?).collect()
    }

    /// Sets this namespace's load, and waits until Prometheus has scraped it.
    pub(crate) async fn load(&self, value: f64) {
        self.set_load_without_waiting(value);
        let fits = |seen: f64| (seen - value).abs() < 1e-9;
        self.installation.wait_result(&self.query(), fits).await;
    }

    /// Sets the load without waiting for a scrape.
    pub(crate) fn set_load_without_waiting(&self, value: f64) {
        self.installation
            .exporter
            .set(&format!("load{{namespace=\"{}\"}}", self.namespace), value);
    }

    pub(crate) fn query(&self) -> String {
        format!("sum(load{{namespace=\"{}\"}})", self.namespace)
    }

    /// Creates a workload whose pods each export their own load.
    pub(crate) async fn workload(&self, kind: &str, name: &str, replicas: u32) {
        let manifest = include_str!("manifests/workload.yaml")
            .replace("KIND", kind)
            .replace("NAMESPACE", &self.namespace)
            .replace("NAME", name)
            .replace("REPLICAS", &replicas.to_string());
        let service = if kind == "StatefulSet" {
            &format!("serviceName: {name}")
        } else {
            ""
        };
        self.installation.apply(&manifest.replace("# SERVICE", service)).await;
    }

    /// Creates an autoscaler on the load: 100 per replica, 1 to 8 replicas, no stabilization windows.
    pub(crate) async fn autoscale(&self, kind: &str, name: &str) {
        self.autoscale_by(kind, name, &format!("query: '{}'", self.query()))
            .await;
    }

    /// Like [`Self::autoscale`], with another `prometheus` block.
    pub(crate) async fn autoscale_by(&self, kind: &str, name: &str, prometheus: &str) {
        let manifest = include_str!("manifests/autoscaler.yaml")
            .replace("KIND", kind)
            .replace("NAMESPACE", &self.namespace)
            .replace("NAME", name)
            .replace("PROMETHEUS", prometheus);
        self.installation.apply(&manifest).await;
    }

    /// Creates an autoscaled StatefulSet `web` with a load for `hundreds` replicas, and waits until they are Ready.
    pub(crate) async fn start_autoscaled_web(&self, hundreds: u32) {
        self.load(100.0 * f64::from(hundreds)).await;
        self.workload("StatefulSet", "web", 1).await;
        self.autoscale("StatefulSet", "web").await;
        self.wait_ready("StatefulSet", "web", hundreds).await;
        self.wait_condition("web", "ScalingActive", "True").await;
        self.wait_condition("web", "Ready", "True").await;
    }

    /// Raises the load of the StatefulSet from [`TestNamespace::start_autoscaled_web`], and waits for its pods.
    pub(crate) async fn scale_up_to(&self, hundreds: u32) {
        self.load(100.0 * f64::from(hundreds)).await;
        self.wait_ready("StatefulSet", "web", hundreds).await;
    }

    /// An object of this namespace.
    pub(crate) async fn get(&self, kind: &str, name: &str) -> Value {
        self.installation.object(kind, &self.namespace, name).await.unwrap()
    }

    /// Waits until a workload has exactly `replicas` pods, and all are Ready.
    pub(crate) async fn wait_ready(&self, kind: &str, name: &str, replicas: u32) {
        eventually(&format!("{kind} {name} has {replicas} pods"), DEADLINE, || async {
            let object = self.get(kind, name).await;
            let counts = ["/spec/replicas", "/status/replicas", "/status/readyReplicas"];
            let counts = counts.map(|path| object.pointer(path).and_then(Value::as_u64).unwrap_or(0));
            let (running, all) = self.pods(name).await;
            let fits = counts == [u64::from(replicas); 3] && (running, all) == (replicas, replicas);
            fits.then_some(())
                .ok_or_else(|| format!("{counts:?}, {running} of {all} pods run"))
        })
        .await;
    }

    /// Returns the number of running pods and of all pods of a workload.
    async fn pods(&self, name: &str) -> (u32, u32) {
        let pods = self
            .installation
            .objects("Pod", &self.namespace, &format!("app={name}"))
            .await;
        let runs = |pod: &&Value| pod.pointer("/status/containerStatuses/0/state/running").is_some();
        let count = |number: usize| u32::try_from(number).unwrap();
        (count(pods.iter().filter(runs).count()), count(pods.len()))
    }

    /// Waits until a condition of an autoscaler has a status, and returns its reason.
    pub(crate) async fn wait_condition(&self, name: &str, condition: &str, status: &str) -> String {
        eventually(&format!("{condition} of {name} is {status}"), DEADLINE, || async {
            let object = self.get("metricautoscaler", name).await;
            let found = object["status"]["conditions"].as_array().into_iter().flatten();
            let mut found = found.filter(|found| found["type"] == condition && found["status"] == status);
            let reason = found.next().map(|found| found["reason"].as_str().unwrap().to_owned());
            reason.ok_or_else(|| object["status"].to_string())
        })
        .await
    }

    /// Creates a `v1beta1` autoscaler named after its target. `fields` are entries of a YAML flow mapping.
    pub(crate) async fn beta(&self, kind: &str, name: &str, fields: &str) {
        let manifest = format!(
            "apiVersion: metricautoscaler.dev/v1beta1\nkind: MetricAutoscaler\nmetadata: {{name: {name}, namespace: {}}}\n\
             spec: {{scaleTargetRef: {{apiVersion: apps/v1, kind: {kind}, name: {name}}}, maxReplicas: 8, intervalSeconds: 5, {fields}}}",
            self.namespace
        );
        self.installation.apply(&manifest).await;
    }

    /// Waits until the status of an autoscaler contains `words`.
    pub(crate) async fn wait_status_contains(&self, name: &str, words: &str) {
        eventually_slowly(&format!("{name} says {words:?}"), DEADLINE, || async {
            let status = self.get("metricautoscaler", name).await["status"].to_string();
            status.contains(words).then_some(()).ok_or(status)
        })
        .await;
    }

    /// Deletes the namespace, to free the nodes for the next test.
    async fn end(&self) {
        let delete = ["delete", "namespace", &self.namespace, "--wait=false"];
        self.installation.kubectl(&delete).await;
    }
}
