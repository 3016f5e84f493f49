//! A test environment with a StatefulSet of cluster members on its own simulated node.

use std::path::Path;
use std::sync::LazyLock;
use std::thread::available_parallelism;
use std::time::Duration;

use autoscaler_api::MembershipProfile;
use autoscaler_core::membership::{Leave, Operation, Work};
use autoscaler_testkit::kubelet::Kubelet;
use autoscaler_testkit::kubelet::sets::{SetOptions, vernemq};
use autoscaler_testkit::recorder::Call;
use autoscaler_testkit::vernemq::{Broker, TEST};
use autoscaler_testkit::wait::eventually_slowly;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Event, PersistentVolumeClaim, Pod};
use kube::api::{Api, ListParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::shared::operator_binary;
use crate::test_env::{TestEnv, assert_mentions};

/// The timeout of every wait. It is long because operations follow the profile's times and the machine may be busy.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(15);

/// Limits the number of concurrent clusters. They mostly wait, but more than three saturate a slow core, and the
/// operator's requests to members then time out.
static SLOTS: LazyLock<Semaphore> =
    LazyLock::new(|| Semaphore::new(3 * available_parallelism().map_or(1, usize::from)));

/// The StatefulSet `broker`, its namespace, and the kubelet that runs its pods.
pub(crate) struct MemberCluster {
    pub(crate) env: TestEnv,
    pub(crate) kubelet: Kubelet,
    /// The first ordinal, from `spec.ordinals.start`.
    pub(crate) first: u32,
    _slot: SemaphorePermit<'static>,
}

impl MemberCluster {
    pub(crate) async fn new(name: &str, members: u32) -> Self {
        Self::with_options(name, members, |_| ()).await
    }

    /// Starts a cluster without binding the role that membership operations need.
    pub(crate) async fn without_permissions(name: &str, members: u32) -> Self {
        let cluster = Self::brokers(TestEnv::with_profiles(name), members, |_| ()).await;
        cluster.env.rights_are_missing();
        cluster
    }

    /// Starts a cluster whose StatefulSet options are changed by `customize`.
    pub(crate) async fn with_options(name: &str, members: u32, customize: impl Fn(&mut SetOptions<'_>)) -> Self {
        let cluster = Self::brokers(TestEnv::with_profiles(name), members, customize).await;
        cluster.grant_permissions().await;
        cluster
    }

    /// Starts simulated brokers in this environment, without binding a role.
    pub(crate) async fn brokers(
        env: impl Future<Output = TestEnv>,
        members: u32,
        customize: impl Fn(&mut SetOptions<'_>),
    ) -> Self {
        let program = operator_binary().with_file_name("vernemq-double");
        let set = |options: &SetOptions<'_>, _: &Path| {
            let mut options = options.clone();
            // After this delay, a broker that has left and was restarted serves clients alone (M2). The Helm chart's 90
            // seconds normally suffice for the proof, but not on a machine that runs many clusters at once.
            options.ready_after = 300;
            customize(&mut options);
            vernemq(&options, &program)
        };
        let cluster = Box::pin(Self::start_in(env, members, "Retain", set)).await;
        cluster.set_netsplits(0.0).await;
        cluster.wait_members(members).await;
        cluster
    }

    /// Creates the StatefulSet that `set` returns, and waits until its pods are Ready. `set` receives the directory for
    /// the files that the pods would mount.
    pub(crate) async fn start_with_set(
        name: &str,
        members: u32,
        when_scaled: &str,
        set: impl Fn(&SetOptions<'_>, &Path) -> Value,
    ) -> Self {
        Box::pin(Self::start_in(TestEnv::with_profiles(name), members, when_scaled, set)).await
    }

    /// Creates the environment only once the cluster has a slot, because Prometheus scrapes every environment.
    pub(crate) async fn start_in(
        env: impl Future<Output = TestEnv>,
        members: u32,
        when_scaled: &str,
        set: impl Fn(&SetOptions<'_>, &Path) -> Value,
    ) -> Self {
        let slot = SLOTS.acquire().await.unwrap();
        let env = Box::pin(env).await;
        let kubelet = Kubelet::start(&env.plane, &env.namespace).await.unwrap();
        let mut options = SetOptions::new("broker", &env.namespace, kubelet.node(), members);
        options.when_scaled = when_scaled;
        let set = set(&options, &kubelet.directory().join("files"));
        let set: StatefulSet = serde_json::from_value(set).unwrap();
        let ordinals = set.spec.as_ref().and_then(|spec| spec.ordinals.as_ref());
        let first = ordinals.and_then(|ordinals| ordinals.start).unwrap_or_default();
        let sets: Api<StatefulSet> = Api::namespaced(env.client.clone(), &env.namespace);
        sets.create(&PostParams::default(), &set).await.unwrap();
        let first = u32::try_from(first).unwrap();
        let cluster = Self {
            env,
            kubelet,
            first,
            _slot: slot,
        };
        cluster.wait_pods(members).await;
        cluster
    }

    /// Binds the namespaced membership role, as `docs/guide/stateful.md` describes.
    pub(crate) async fn grant_permissions(&self) {
        self.env.give_rights_to_members().await;
    }

    /// Binds the membership role for cluster-scoped resources.
    pub(crate) async fn grant_cluster_permissions(&self) {
        let binding = json!({
            "apiVersion": "rbac.authorization.k8s.io/v1",
            "kind": "ClusterRoleBinding",
            "metadata": {"name": format!("{}-membership", self.env.cluster_name())},
            "roleRef": {
                "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "metric-autoscaler-membership-cluster",
            },
            "subjects": [{"kind": "ServiceAccount", "name": "metric-autoscaler", "namespace": self.env.namespace}],
        });
        self.env.plane.apply(&binding.to_string()).await.unwrap();
    }

    /// Sets the load, and creates an autoscaler with the VerneMQ profile and a target of 100 per member.
    pub(crate) async fn autoscale(&self, load: f64) {
        self.autoscale_by("vernemq", load).await;
    }

    /// Sets the load, and creates an autoscaler with this profile and a target of 100 per member.
    pub(crate) async fn autoscale_by(&self, profile: &str, load: f64) {
        self.env.set_load(load).await;
        let more = format!("  membership: {{profileName: {profile}}}\n");
        self.env.autoscale("broker", "StatefulSet", "broker", &more).await;
    }

    /// Applies a merge patch to the spec of the profile that is named after the namespace.
    pub(crate) async fn edit_profile(&self, spec: Value) {
        let profiles: Api<MembershipProfile> = Api::all(self.env.client.clone());
        let patch = Patch::Merge(json!({"spec": spec}));
        profiles
            .patch(&self.env.namespace, &PatchParams::default(), &patch)
            .await
            .unwrap();
    }

    /// Sets how long the step `move` of that profile waits after the last client has moved.
    pub(crate) async fn set_move_wait(&self, seconds: u32) {
        self.edit_profile(json!({"moveClients": {"waitSeconds": seconds}}))
            .await;
    }

    /// Waits until the pod with this ordinal is not Ready.
    pub(crate) async fn wait_unready(&self, ordinal: u32) {
        let name = format!("broker-{ordinal}");
        eventually_slowly(&format!("{name} is unready"), TIMEOUT, || async {
            let status = self.pods().get(&name).await.unwrap().status.unwrap();
            !status.container_statuses.unwrap()[0].ready
        })
        .await;
    }

    /// Closes the `netsplit` gate by reporting a netsplit to Prometheus.
    pub(crate) async fn close_gate(&self) {
        self.set_netsplits(1.0).await;
        let query = format!(
            "sum(increase(vernemq_netsplit_detected{{namespace=\"{}\",pod=~\"broker-[0-9]+\"}}[5m]))",
            self.env.namespace
        );
        self.env.prometheus.wait_for(&query, |seen| seen > 0.0).await;
    }

    pub(crate) async fn set_netsplits(&self, count: f64) {
        let series = "vernemq_netsplit_detected{pod=\"broker-0\"}";
        self.env.exporter.set(series, count);
        let query = format!("vernemq_netsplit_detected{{namespace=\"{}\"}}", self.env.namespace);
        self.env
            .prometheus
            .wait_for(&query, |seen| (seen - count).abs() < 1e-9)
            .await;
    }

    /// Returns the ordinals of the first `count` pods.
    pub(crate) fn ordinals(&self, count: u32) -> std::ops::Range<u32> {
        self.first..self.first + count
    }

    pub(crate) async fn wait_pods(&self, count: u32) {
        let sets: Api<StatefulSet> = Api::namespaced(self.env.client.clone(), &self.env.namespace);
        eventually_slowly(&format!("{count} ready pods"), TIMEOUT, || async {
            let status = sets.get("broker").await.unwrap().status.unwrap_or_default();
            let seen = (status.replicas, status.ready_replicas.unwrap_or_default());
            let wanted = i32::try_from(count).unwrap();
            if seen == (wanted, wanted) {
                return Ok(());
            }
            let autoscaler = self.env.autoscalers().get_opt("broker").await.ok().flatten();
            let reported = autoscaler.and_then(|autoscaler| autoscaler.status).unwrap_or_default();
            Err(format!("{seen:?}, {:?} {:?}", reported.conditions, reported.membership))
        })
        .await;
    }

    /// Waits until the container of a pod has restarted and is Ready.
    pub(crate) async fn wait_restarted(&self, ordinal: u32) {
        let pods: Api<Pod> = Api::namespaced(self.env.client.clone(), &self.env.namespace);
        let name = format!("broker-{ordinal}");
        eventually_slowly(&format!("{name} has restarted"), TIMEOUT, || async {
            let status = pods.get(&name).await.unwrap().status.unwrap_or_default();
            let containers = status.container_statuses.unwrap_or_default();
            let has_restarted = containers
                .iter()
                .any(|container| container.restart_count > 0 && container.ready);
            has_restarted.then_some(()).ok_or(format!("{containers:?}"))
        })
        .await;
    }

    /// Waits until every pod lists exactly `count` members, all of them running.
    pub(crate) async fn wait_members(&self, count: u32) {
        self.wait_pods(count).await;
        for ordinal in self.ordinals(count) {
            let name = format!("broker-{ordinal}");
            eventually_slowly(&format!("{name} lists {count} members"), TIMEOUT, || async {
                let address = self.kubelet.address(&self.env.namespace, &name);
                let address = address.ok_or_else(|| "the pod is not running".to_owned())?;
                // Read the simulator's internal state, because its API may require a key.
                let members = Broker::at(address.into()).inside().await?.members;
                let is_whole = members.len() == usize::try_from(count).unwrap() && members.values().all(|runs| *runs);
                is_whole.then_some(()).ok_or(format!("{members:?}"))
            })
            .await;
        }
    }

    /// Waits until no operation is in progress.
    pub(crate) async fn wait_steady(&self) {
        eventually_slowly("no operation is in progress", TIMEOUT, || async {
            let status = self.env.status("broker").await;
            let stable = status.conditions.iter().find(|found| found.type_ == "MembershipStable");
            let is_steady = status.operation.is_none() && stable.is_some_and(|stable| stable.status == "True");
            is_steady
                .then_some(())
                .ok_or(format!("{:?} {stable:?}", status.operation))
        })
        .await;
    }

    pub(crate) async fn wait_stable(&self, status: &str, reason: &str) -> String {
        self.wait("MembershipStable", status, reason).await
    }

    pub(crate) async fn wait_healthy(&self, status: &str, reason: &str) -> String {
        self.wait("MembershipHealthy", status, reason).await
    }

    pub(crate) async fn wait(&self, condition: &str, status: &str, reason: &str) -> String {
        eventually_slowly(&format!("{condition}={status}/{reason}"), TIMEOUT, || async {
            let found = self.env.status("broker").await.conditions;
            let current = found.iter().find(|found| found.type_ == condition);
            let fits = current.filter(|found| found.status == status && found.reason == reason);
            fits.map(|found| found.message.clone()).ok_or(format!("{current:?}"))
        })
        .await
    }

    /// Waits until the output of `kubectl describe` contains `part`.
    pub(crate) async fn wait_describe(&self, part: &str) {
        eventually_slowly(&format!("kubectl describe shows: {part}"), TIMEOUT, || async {
            // kubectl is too expensive for polling, so it runs only once an object has the text.
            let events: Api<Event> = Api::namespaced(self.env.client.clone(), &self.env.namespace);
            let own = ListParams::default().fields("involvedObject.kind=MetricAutoscaler");
            let events = events.list(&own).await.unwrap().items;
            let stored = json!([self.env.status("broker").await, events]).to_string();
            if !stored.contains(&part.replace('"', "\\\"")) {
                return Err(stored);
            }
            let text = self.describe().await;
            text.contains(part).then_some(()).ok_or(text)
        })
        .await;
    }

    pub(crate) async fn describe(&self) -> String {
        let namespace = &self.env.namespace;
        let described = self
            .env
            .plane
            .kubectl(&["describe", "mas", "broker", "-n", namespace])
            .await;
        described.unwrap().stdout
    }

    /// Annotates the autoscaler with `kubectl annotate`.
    pub(crate) async fn annotate(&self, annotation: &str) {
        let arguments = [
            "annotate",
            "mas",
            "broker",
            "-n",
            &self.env.namespace,
            "--overwrite",
            annotation,
        ];
        let annotated = self.env.plane.kubectl(&arguments).await.unwrap();
        assert!(annotated.success, "{}", annotated.stderr);
    }

    /// Sets the gates that the autoscaler ignores.
    pub(crate) async fn ignore_gates(&self, gates: &str) {
        self.annotate(&format!("metricautoscaler.dev/ignore-gates={gates}"))
            .await;
    }

    /// Waits until a gate holds a scale-down, and asserts that the status and a Warning give its remedy and its opt-out.
    /// Panics as soon as a leave begins, or the replica count is not `replicas`.
    pub(crate) async fn wait_held(&self, replicas: u32, gate: &str, remedy: &str) {
        let opt_out = format!("add {gate} to the annotation metricautoscaler.dev/ignore-gates");
        eventually_slowly(&format!("the gate {gate} holds a scale-down"), TIMEOUT, || async {
            assert_eq!(self.calls("/cluster/leave"), 0, "a leave has begun");
            assert_eq!(self.env.replicas("StatefulSet", "broker").await, replicas);
            let Some(warning) = self.env.events("broker", "ShrinkHeld").await.pop() else {
                return Err(self.env.status("broker").await.summary.unwrap_or_default());
            };
            assert_eq!(warning.type_.as_deref(), Some("Warning"));
            assert_mentions(&warning.message.unwrap(), &[remedy, &opt_out]);
            Ok(())
        })
        .await;
        self.wait_summary(&[remedy, &opt_out]).await;
    }

    /// Waits until `status.summary` contains all of `parts`.
    pub(crate) async fn wait_summary(&self, parts: &[&str]) {
        eventually_slowly(&format!("the summary contains {parts:?}"), TIMEOUT, || async {
            let summary = self.env.status("broker").await.summary.unwrap_or_default();
            parts
                .iter()
                .all(|part| summary.contains(part))
                .then_some(())
                .ok_or(summary)
        })
        .await;
    }

    /// Asserts that the current operation is a committed leave at the VerneMQ profile's second step, `hard`.
    pub(crate) async fn assert_committed(&self) {
        let record = self.env.status("broker").await.operation.unwrap().record;
        let committed = Leave::Draining {
            step: 1,
            committed: true,
        };
        assert_eq!(Operation::decode(&record).unwrap().work, Work::Leave(committed));
    }

    /// Waits until the last operation is a successful leave of the highest of `from` members.
    pub(crate) async fn wait_left(&self, from: u32) {
        self.wait_result(&self.left_text(from)).await;
    }

    /// Waits until `status.membership.lastResult` contains `part`.
    pub(crate) async fn wait_result(&self, part: &str) {
        eventually_slowly(&format!("an operation ends: {part}"), TIMEOUT, || async {
            let status = self.env.status("broker").await;
            let last = status
                .membership
                .and_then(|membership| membership.last_result)
                .unwrap_or_default();
            let why = format!("{last:?}, {:?}", status.conditions);
            last.contains(part).then_some(()).ok_or(why)
        })
        .await;
    }

    pub(crate) async fn finalizers(&self) -> Vec<String> {
        let autoscaler = self.env.autoscalers().get("broker").await.unwrap();
        autoscaler.metadata.finalizers.unwrap_or_default()
    }

    /// Counts the requests to members whose path contains `part`.
    pub(crate) fn calls(&self, part: &str) -> usize {
        self.kubelet
            .log()
            .calls()
            .iter()
            .filter(|call| call.path.contains(part))
            .count()
    }

    /// Returns the recorded calls of operators to members and to the API server, without the test's own calls.
    pub(crate) fn operators_calls(&self) -> Vec<Call> {
        let mut calls = self.kubelet.log().calls();
        calls.retain(|call| call.caller != TEST);
        calls
    }

    pub(crate) fn pods(&self) -> Api<Pod> {
        Api::namespaced(self.env.client.clone(), &self.env.namespace)
    }

    pub(crate) fn claims(&self) -> Api<PersistentVolumeClaim> {
        Api::namespaced(self.env.client.clone(), &self.env.namespace)
    }
}
