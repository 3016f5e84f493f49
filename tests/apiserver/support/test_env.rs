//! The environment of one test: its own namespace, an exporter, a Prometheus behind a fault proxy, and operators whose
//! service account has exactly the rules of `config/rbac`.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use autoscaler_api::{Autoscaler, GROUP, KIND, Status};
use autoscaler_testkit::audit::{AuditLog, Mark};
use autoscaler_testkit::binaries::{Program, Versions};
use autoscaler_testkit::environment::{helm, path_with, tool_command};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::FaultProxy;
use autoscaler_testkit::plane::ControlPlane;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
pub(crate) use autoscaler_testkit::wait::DEADLINE;
use autoscaler_testkit::wait::{eventually, within};
use jiff::Timestamp;
use k8s_openapi::api::autoscaling::v1::Scale;
use k8s_openapi::api::core::v1::Event;
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use kube::core::{ApiResource, DynamicObject, GroupVersionKind};
use serde_json::{Value, json};
use tokio::sync::{OnceCell, RwLockReadGuard};

pub(crate) use crate::operator::Operator;
use crate::shared::{operator_binary, plane, rbac_file};

/// The name of the one metric that most tests use.
pub(crate) const LOAD: &str = "load";

/// One test's namespace and servers, with helpers to create objects and wait for their state.
pub(crate) struct TestEnv {
    pub(crate) plane: Arc<ControlPlane>,
    pub(crate) namespace: String,
    pub(crate) client: kube::Client,
    pub(crate) exporter: Arc<Exporter>,
    pub(crate) prometheus: Arc<Prometheus>,
    pub(crate) proxy: Arc<FaultProxy>,
    /// The operators' `--prometheus-url`. The default is the fault proxy.
    pub(crate) source: Option<String>,
    /// The operator binary to run.
    pub(crate) program: PathBuf,
    /// Whether the operators watch all namespaces. This needs a control plane that no other test uses.
    pub(crate) has_the_cluster: bool,
    /// Whether the operators watch `MembershipProfile` objects. These are cluster-scoped, so such an operator also
    /// writes the status of other tests' profiles.
    pub(crate) watches_profiles: bool,
    pub(crate) directory: PathBuf,
    /// The position in the audit log at which this environment was created.
    pub(crate) began: Mark,
    /// Whether the test expects denied requests. [`TestEnv::rights_are_missing`] sets it.
    pub(crate) lacks_rights: Arc<AtomicBool>,
    /// Whether the test expects the API server to reject a status as invalid.
    pub(crate) expects_invalid_status: bool,
    /// Keeps other tests from replacing the CRD of the second control plane.
    pub(crate) crd_lock: Option<RwLockReadGuard<'static, ()>>,
}

/// Returns the Prometheus that all tests share. The `namespace` label separates their series.
async fn prometheus() -> Arc<Prometheus> {
    static PROMETHEUS: OnceCell<Arc<Prometheus>> = OnceCell::const_new();
    let start = || async { Arc::new(Prometheus::start(PrometheusOptions::default()).await.unwrap()) };
    PROMETHEUS.get_or_init(start).await.clone()
}

impl TestEnv {
    /// Creates a namespace with the operator's service account and RBAC bindings, and an exporter that Prometheus
    /// scrapes.
    pub(crate) async fn new(name: &str) -> Self {
        Self::over(plane().await, name, prometheus().await).await
    }

    /// Creates an environment whose operators watch `MembershipProfile` objects. Name each profile after the namespace.
    pub(crate) async fn with_profiles(name: &str) -> Self {
        let mut env = Self::new(name).await;
        env.watches_profiles = true;
        env
    }

    /// Creates an environment on the given control plane instead of the shared one.
    pub(crate) async fn on(plane: &Arc<ControlPlane>, name: &str) -> Self {
        Self::over(plane, name, prometheus().await).await
    }

    /// Creates an environment with its own Prometheus, which the test can kill or backfill.
    pub(crate) async fn with_prometheus(name: &str, options: PrometheusOptions) -> Self {
        // The backfilled samples would age while the control plane starts.
        let plane = plane().await;
        let own = Arc::new(Prometheus::start(options).await.unwrap());
        Self::over(plane, name, own).await
    }

    async fn over(plane: &Arc<ControlPlane>, name: &str, prometheus: Arc<Prometheus>) -> Self {
        let namespace = plane.namespace(name).await.unwrap();
        let exporter = Arc::new(Exporter::start());
        prometheus
            .add_target(&namespace, exporter.address(), &[("namespace", &namespace)])
            .unwrap();
        let directory = plane.directory().join(&namespace);
        std::fs::create_dir_all(&directory).unwrap();
        let proxy = Arc::new(FaultProxy::start(prometheus.address()));
        let env = Self {
            client: plane.client_as_admin(),
            source: Some(proxy.url()),
            program: operator_binary(),
            has_the_cluster: false,
            watches_profiles: false,
            proxy,
            plane: plane.clone(),
            namespace,
            exporter,
            prometheus,
            directory,
            began: AuditLog::new(plane.audit_log_path()).mark().unwrap(),
            lacks_rights: Arc::default(),
            expects_invalid_status: false,
            crd_lock: None,
        };
        env.grant_rights().await;
        env
    }

    /// Returns a copy with a new client for use in another test, because connections close with the runtime that opened
    /// them.
    pub(crate) fn for_another_test(&self) -> Self {
        Self {
            plane: self.plane.clone(),
            namespace: self.namespace.clone(),
            client: self.plane.client_as_admin(),
            exporter: self.exporter.clone(),
            prometheus: self.prometheus.clone(),
            proxy: self.proxy.clone(),
            source: self.source.clone(),
            program: self.program.clone(),
            has_the_cluster: self.has_the_cluster,
            watches_profiles: self.watches_profiles,
            directory: self.directory.clone(),
            began: self.audit_log().mark().unwrap(),
            lacks_rights: self.lacks_rights.clone(),
            expects_invalid_status: self.expects_invalid_status,
            crd_lock: None,
        }
    }

    /// Creates the service account, the Lease and the bindings of `config/rbac` for this namespace. The cluster roles
    /// are already installed.
    async fn grant_rights(&self) {
        let files = [
            "operator_role_binding.yaml",
            "service_account.yaml",
            "lease.yaml",
            "leader_role.yaml",
            "leader_role_binding.yaml",
        ];
        let own_namespace = format!("namespace: {}", self.namespace);
        let own_binding = format!("kind: ClusterRoleBinding\nmetadata:\n  name: {}\n", self.cluster_name());
        let own = |file| {
            rbac_file(file)
                .replace("namespace: metric-autoscaler", &own_namespace)
                .replace(
                    "kind: ClusterRoleBinding\nmetadata:\n  name: metric-autoscaler\n",
                    &own_binding,
                )
        };
        for manifest in files.map(own) {
            self.create(&manifest).await;
        }
        self.wait_for_own_rights().await;
    }

    /// Creates an object from YAML or JSON. This is much faster than `kubectl apply`.
    pub(crate) async fn create(&self, manifest: &str) {
        let object: DynamicObject = serde_saphyr::from_str(manifest).unwrap();
        let kind = GroupVersionKind::try_from(object.types.clone().unwrap()).unwrap();
        let resource = ApiResource::from_gvk(&kind);
        let api: Api<DynamicObject> = match &object.metadata.namespace {
            Some(namespace) => Api::namespaced_with(self.client.clone(), namespace, &resource),
            None => Api::all_with(self.client.clone(), &resource),
        };
        api.create(&PostParams::default(), &object).await.unwrap();
    }

    /// Returns the name for this environment's cluster-scoped objects.
    pub(crate) fn cluster_name(&self) -> String {
        format!("metric-autoscaler-{}", self.namespace)
    }

    /// Returns the query for this namespace's [`LOAD`] gauge.
    pub(crate) fn load(&self) -> String {
        format!("sum({LOAD}{{namespace=\"{}\"}})", self.namespace)
    }

    /// Sets the [`LOAD`] gauge, and waits until Prometheus returns the value.
    pub(crate) async fn set_load(&self, value: f64) {
        self.exporter.set(LOAD, value);
        self.prometheus
            .wait_for(&self.load(), |seen| (seen - value).abs() < 1e-9)
            .await;
    }

    /// Creates a Deployment, `StatefulSet` or `ReplicaSet`, and waits until its pods are Ready.
    pub(crate) async fn workload(&self, kind: &str, name: &str, replicas: u32) {
        self.create_workload(kind, name, replicas).await;
        self.wait_replicas(kind, name, replicas).await;
    }

    /// Creates a Deployment, `StatefulSet` or `ReplicaSet` without waiting for its pods.
    pub(crate) async fn create_workload(&self, kind: &str, name: &str, replicas: u32) {
        self.create(&self.workload_manifest(kind, name, replicas)).await;
    }

    /// Returns the YAML of a workload whose pods have the label `app: <name>`.
    pub(crate) fn workload_manifest(&self, kind: &str, name: &str, replicas: u32) -> String {
        let service = if kind == "StatefulSet" {
            format!("\n  serviceName: {name}")
        } else {
            String::new()
        };
        format!(
            "apiVersion: apps/v1\nkind: {kind}\nmetadata: {{name: {name}, namespace: {}}}\nspec:\n  replicas: \
             {replicas}{service}\n  selector: {{matchLabels: {{app: {name}}}}}\n  template:\n    metadata: {{labels: \
             {{app: {name}}}}}\n    spec: {{containers: [{{name: main, image: none}}]}}\n",
            self.namespace
        )
    }

    /// Creates an autoscaler with the [default spec](Self::default_spec).
    pub(crate) async fn autoscale(&self, name: &str, kind: &str, target: &str, more: &str) {
        self.apply_autoscaler(name, kind, target, &self.default_spec(more))
            .await;
    }

    /// Returns the spec YAML that follows `scaleTargetRef`: 1 to 10 replicas, a target of 100 per replica on [`LOAD`],
    /// a one-second interval and no stabilization windows. `more` is appended.
    pub(crate) fn default_spec(&self, more: &str) -> String {
        Self::spec_of(LOAD, &format!("query: '{}'", self.load())) + more
    }

    /// Returns the default spec for another metric. `prometheus` holds the fields under that key.
    pub(crate) fn spec_of(metric: &str, prometheus: &str) -> String {
        format!(
            "  minReplicas: 1\n  maxReplicas: 10\n  intervalSeconds: 1\n  behavior: {{scaleDown: \
             {{stabilizationWindowSeconds: 0, policies: [{{type: Pods, value: 100, periodSeconds: 1}}]}}, scaleUp: \
             {{policies: [{{type: Pods, value: 100, periodSeconds: 1}}]}}}}\n  metrics:\n  - name: {metric}\n    \
             prometheus: {{{prometheus}}}\n    target: {{averageValue: 100}}\n"
        )
    }

    /// Creates an autoscaler. `spec` is the YAML that follows `scaleTargetRef`.
    pub(crate) async fn apply_autoscaler(&self, name: &str, kind: &str, target: &str, spec: &str) {
        self.create(&self.autoscaler_manifest(name, kind, target, spec)).await;
    }

    /// Returns the YAML of an autoscaler. `spec` is the YAML that follows `scaleTargetRef`.
    pub(crate) fn autoscaler_manifest(&self, name: &str, kind: &str, target: &str, spec: &str) -> String {
        let api_version = api_version(kind);
        format!(
            "apiVersion: metricautoscaler.dev/v1beta1\nkind: MetricAutoscaler\nmetadata: {{name: {name}, namespace: \
             {}}}\nspec:\n  scaleTargetRef: {{apiVersion: {api_version}, kind: {kind}, name: {target}}}\n{spec}",
            self.namespace
        )
    }

    /// Returns the JSON of an autoscaler that is named after its target, with a one-second interval and no
    /// stabilization window. `fields` are added to the spec, and override these defaults.
    pub(crate) fn beta(&self, kind: &str, name: &str, mut fields: Value) -> String {
        let mut spec = json!({
            "scaleTargetRef": {"apiVersion": api_version(kind), "kind": kind, "name": name},
            "maxReplicas": 10, "intervalSeconds": 1, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 0}},
        });
        spec.as_object_mut().unwrap().append(fields.as_object_mut().unwrap());
        let metadata = json!({"name": name, "namespace": self.namespace});
        json!({"apiVersion": "metricautoscaler.dev/v1beta1", "kind": KIND, "metadata": metadata, "spec": spec})
            .to_string()
    }

    /// Runs a `kubectl` command in this namespace with `input` on stdin. Returns stdout, or stderr if the command
    /// fails.
    pub(crate) async fn typed(&self, command: &str, input: &str) -> Result<String, String> {
        let arguments: Vec<&str> = command.split(' ').chain(["--namespace", &self.namespace]).collect();
        let output = self.plane.kubectl_with_input(&arguments, input).await.unwrap();
        if output.success {
            Ok(output.stdout)
        } else {
            Err(output.stderr)
        }
    }

    /// Runs a guide's commands with bash, in this environment's directory and namespace. Returns their output.
    pub(crate) async fn shell(&self, script: &str) -> String {
        let kubectl = Versions::default().locate(Program::Kubectl).unwrap();
        let mut programs = vec![kubectl, operator_binary()];
        if script.contains("helm ") {
            programs.push(helm());
        }
        let kubeconfig = self.directory.join("admin.kubeconfig");
        std::fs::copy(self.plane.kubeconfig_path(), &kubeconfig).unwrap();
        let prelude = "kubectl config set-context --current --namespace $NS >/dev/null";
        let mut bash = tool_command("bash", self.plane.directory());
        bash.current_dir(&self.directory)
            .env("PATH", path_with(&programs))
            .env("KUBECONFIG", kubeconfig)
            .env("NS", &self.namespace)
            .args(["-ec", &format!("{prelude}\n{script}")]);
        let output = bash.output().await.unwrap();
        assert!(
            output.status.success(),
            "{script}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).unwrap()
    }

    /// Returns the API of a kind in this namespace.
    pub(crate) fn api(&self, kind: &str) -> Api<DynamicObject> {
        let (group, version) = api_version(kind).split_once('/').unwrap_or(("", "v1"));
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
        Api::namespaced_with(self.client.clone(), &self.namespace, &resource)
    }

    /// Returns the typed `MetricAutoscaler` API in this namespace.
    pub(crate) fn autoscalers(&self) -> Api<Autoscaler> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Returns `spec.replicas` of the scale subresource, which omits the field when it is 0.
    pub(crate) async fn replicas(&self, kind: &str, name: &str) -> u32 {
        let scale: Scale = self.api(kind).get_scale(name).await.unwrap();
        u32::try_from(scale.spec.unwrap_or_default().replicas.unwrap_or(0)).unwrap()
    }

    /// Stops the operator, edits the stored status, and starts another operator. A test that moves a stored time into
    /// the past need not wait out one of the product's fixed delays.
    pub(crate) async fn restart_with_status(
        &self,
        operator: Operator,
        name: &str,
        edit: impl FnOnce(&mut Status),
    ) -> Operator {
        operator.process.terminate(DEADLINE).await.unwrap();
        let mut status = self.status(name).await;
        edit(&mut status);
        let patch = Patch::Merge(json!({"status": status}));
        self.autoscalers()
            .patch_status(name, &PatchParams::default(), &patch)
            .await
            .unwrap();
        self.operator().await
    }

    /// Waits until a workload's `spec.replicas` equals `replicas` and, for built-in kinds, all of its pods are Ready.
    pub(crate) async fn wait_replicas(&self, kind: &str, name: &str, replicas: u32) {
        let reached = within(DEADLINE, || async {
            let object = self.api(kind).get(name).await.map_err(|error| error.to_string())?;
            let desired = object
                .data
                .pointer("/spec/replicas")
                .and_then(Value::as_u64)
                .unwrap_or(0);
            let ready = object
                .data
                .pointer("/status/readyReplicas")
                .and_then(Value::as_u64)
                .unwrap_or(0);
            if desired == u64::from(replicas) && (kind == "Broker" || ready == desired) {
                return Ok(());
            }
            Err(format!("{desired} desired, {ready} ready"))
        });
        if let Err(last) = reached.await {
            let autoscalers = self.autoscalers().list(&ListParams::default()).await;
            let summaries: Vec<_> = autoscalers
                .into_iter()
                .flatten()
                .filter_map(|item| item.status?.summary)
                .collect();
            panic!("{kind} {name} did not get {replicas} ready replicas: {last}; summaries: {summaries:?}");
        }
    }

    /// Waits until a workload's `spec.replicas` equals `replicas`, whether or not its pods are Ready.
    pub(crate) async fn wait_wanted(&self, kind: &str, name: &str, replicas: u32) {
        eventually(
            &format!("{kind} {name} has spec.replicas {replicas}"),
            DEADLINE,
            || async {
                let desired = self.replicas(kind, name).await;
                (desired == replicas).then_some(()).ok_or(format!("{desired}"))
            },
        )
        .await;
    }

    /// Scales a workload as a user would with `kubectl scale`.
    pub(crate) async fn scale_by_hand(&self, kind: &str, name: &str, replicas: u32) {
        let parameters = PatchParams {
            field_manager: Some("kubectl".to_owned()),
            ..PatchParams::default()
        };
        let patch = Patch::Merge(json!({"spec": {"replicas": replicas}}));
        self.api(kind).patch_scale(name, &parameters, &patch).await.unwrap();
    }

    /// Returns the current status of an autoscaler, even if its spec cannot be parsed.
    pub(crate) async fn status(&self, name: &str) -> Status {
        let resource = ApiResource::erase::<Autoscaler>(&());
        let api: Api<DynamicObject> = Api::namespaced_with(self.client.clone(), &self.namespace, &resource);
        // The API server may close an idle connection just as a long test reuses it.
        let status = eventually(name, DEADLINE, || api.get(name)).await.data["status"].take();
        serde_json::from_value::<Option<_>>(status).unwrap().unwrap_or_default()
    }

    /// Returns the API server's message for each status of this test's operators that it has rejected as invalid.
    pub(crate) fn invalid_statuses(&self) -> Vec<String> {
        let mut rejected = self.audit_log().containing_since(self.began, r#""code":422"#).unwrap();
        rejected.retain(|request| {
            // An operator that a test installs from the manifests has another service account.
            let is_own = request.user == self.user()
                || request.namespace == self.namespace && request.user.starts_with("system:serviceaccount:");
            is_own && request.group == GROUP && request.subresource == "status"
        });
        rejected.into_iter().map(|request| request.message).collect()
    }

    /// Waits until `fits` returns a value for the autoscaler's status, and returns that value.
    pub(crate) async fn wait_status<T>(&self, name: &str, what: &str, fits: impl Fn(&Status) -> Option<T>) -> T {
        eventually(&format!("{name}: {what}"), DEADLINE, || async {
            let status = self.status(name).await;
            fits(&status).ok_or_else(|| format!("{status:#?}"))
        })
        .await
    }

    /// Waits until a condition has this status and reason, and returns its message.
    pub(crate) async fn wait_condition(&self, name: &str, condition: &str, status: &str, reason: &str) -> String {
        self.wait_status(name, &format!("{condition}={status}/{reason}"), |found| {
            let found = found.conditions.iter().find(|found| found.type_ == condition)?;
            (found.status == status && found.reason == reason).then(|| found.message.clone())
        })
        .await
    }

    /// Waits until a condition has this status and reason, and returns `status.summary` from that same moment.
    pub(crate) async fn wait_summary(&self, name: &str, condition: &str, status: &str, reason: &str) -> String {
        self.wait_status(name, &format!("{condition}={status}/{reason}"), |current| {
            let found = current.conditions.iter().find(|found| found.type_ == condition)?;
            current
                .summary
                .clone()
                .filter(|_| found.status == status && found.reason == reason)
        })
        .await
    }

    /// Waits until `status.summary` [`mentions`] all `terms`.
    pub(crate) async fn wait_summary_mentions(&self, name: &str, terms: &[&str]) {
        self.wait_status(name, &format!("the summary mentions {terms:?}"), |status| {
            mentions(status.summary.as_deref()?, terms).then_some(())
        })
        .await;
    }

    /// Waits until the status reports that the last replica stays because the query could not wake the target. The
    /// reason `LastReplicaStays` is not enough, because it also appears while the idle timer runs.
    pub(crate) async fn wait_cannot_wake(&self, name: &str) {
        self.wait_summary_mentions(name, &["wake", "dataChecks"]).await;
    }

    /// Returns the autoscaler's events that have this reason. The operator sends them after the status, so the
    /// caller must first wait for the evaluation to end.
    pub(crate) async fn events(&self, name: &str, reason: &str) -> Vec<Event> {
        let api: Api<Event> = Api::namespaced(self.client.clone(), &self.namespace);
        let selected = ListParams::default().fields(&format!("involvedObject.name={name},reason={reason}"));
        api.list(&selected).await.unwrap().items
    }

    /// Applies a merge patch to an autoscaler.
    pub(crate) async fn edit(&self, name: &str, patch: Value) {
        self.api(KIND)
            .patch(name, &PatchParams::default(), &Patch::Merge(patch))
            .await
            .unwrap();
    }

    /// Waits until the operator has sent `count` more queries for [`LOAD`]. Unlike a sleep, this guarantees progress on
    /// a slow machine.
    pub(crate) async fn wait_evaluations(&self, count: usize) {
        let sent = || self.proxy.queries().iter().filter(|query| query.contains(LOAD)).count();
        let before = sent();
        eventually(&format!("{count} further evaluations"), DEADLINE, || async {
            let since = sent() - before;
            if since >= count {
                Ok(())
            } else {
                Err(format!("{since} so far"))
            }
        })
        .await;
    }
}

impl Drop for TestEnv {
    fn drop(&mut self) {
        // The shared Prometheus would otherwise scrape the exporters of all finished tests every second.
        if Arc::strong_count(&self.exporter) == 1 {
            let _ = self.prometheus.remove_target(&self.namespace, self.exporter.address());
        }
        if !std::thread::panicking() {
            self.assert_nothing_was_denied();
            if !self.expects_invalid_status {
                assert_eq!(self.invalid_statuses(), [""; 0], "the operator wrote an invalid status");
            }
        }
    }
}

/// Returns the API version of each kind that the tests use.
pub(crate) fn api_version(kind: &str) -> &'static str {
    match kind {
        "Broker" | "Engine" => "example.com/v1",
        "Canary" => "flagger.app/v1beta1",
        "Rollout" => "argoproj.io/v1alpha1",
        KIND => "metricautoscaler.dev/v1beta1",
        "HorizontalPodAutoscaler" => "autoscaling/v2",
        "Job" => "batch/v1",
        "Pod" | "ReplicationController" => "v1",
        "DeploymentConfig" => "apps.openshift.io/v1",
        "KafkaConnect" => "kafka.strimzi.io/v1beta2",
        "KafkaNodePool" => "kafka.strimzi.io/v1",
        "StrimziPodSet" => "core.strimzi.io/v1beta2",
        "Dragon" => "unknown.example.net/v1",
        "Agent" | "Pool" | "Asteroid" | "Planet" | "Moon" | "Comet" | "Nebula" | "Star" | "Quasar" | "Collector"
        | "Forwarder" | "Group" => "example.net/v1",
        "DaemonSet" | "Deployment" | "Gizmo" | "ReplicaSet" | "StatefulSet" => "apps/v1",
        other => panic!("the API version of {other} is unknown"),
    }
}

/// Asserts that `text` contains `part`, and shows both on failure.
#[track_caller]
pub(crate) fn assert_contains(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in {text:?}");
}

/// Asserts that a message [`mentions`] all `terms`.
///
/// Pass names, field paths and numbers rather than phrases, so that the message can be reworded. The crate that
/// produces a message pins its wording in a snapshot.
#[track_caller]
pub(crate) fn assert_mentions(message: &str, terms: &[&str]) {
    assert!(mentions(message, terms), "not all of {terms:?} are in {message:?}");
}

/// Returns whether each term occurs in `message` as whole words. The term `5` matches neither `15` nor a timestamp.
pub(crate) fn mentions(message: &str, terms: &[&str]) -> bool {
    let is_timestamp = |word: &&str| {
        word.trim_end_matches(|c: char| !c.is_alphanumeric())
            .parse::<Timestamp>()
            .is_ok()
    };
    let words: Vec<&str> = message.split(' ').filter(|word| !is_timestamp(word)).collect();
    let text = words.join(" ");
    let splits_a_word =
        |at: usize| text[..at].ends_with(char::is_alphanumeric) && text[at..].starts_with(char::is_alphanumeric);
    terms.iter().all(|term| {
        text.match_indices(term)
            .any(|(at, _)| !splits_a_word(at) && !splits_a_word(at + term.len()))
    })
}

#[test]
fn mentions_helper_matches_only_whole_words_and_ignores_timestamps() {
    let message = "metric load: 150 (HTTP 503) since 2026-11-22T10:15:00Z, pod web-0";
    assert!(mentions(message, &["load", "150", "503", "pod web-0"]));
    for absent in ["15", "50", "10", "loa", "web-1"] {
        assert!(!mentions(message, &["load", absent]), "{absent}");
    }
}
