//! A leave under the probes of VerneMQ's charts and of the example, on simulated brokers (M24).

use std::time::Instant;

use autoscaler_api::conditions::reason;
use autoscaler_testkit::wait::eventually_slowly;
use k8s_openapi::api::core::v1::Event;
use kube::api::{Api, ListParams};
use rstest::rstest;
use serde_json::{Value, json};

use super::crash_case::CrashCase;
use super::member_cluster::{MemberCluster, TIMEOUT};
use crate::test_env::{Operator, assert_mentions};

/// Returns the liveness probe of VerneMQ's charts up to 2.0.1.
pub(crate) fn old_charts() -> Value {
    json!({"livenessProbe": {
        "httpGet": {"path": "/health", "port": 8888},
        "initialDelaySeconds": 90, "periodSeconds": 10, "timeoutSeconds": 5, "failureThreshold": 3,
    }})
}

/// Returns the readiness probe of VerneMQ's chart, which passes during a leave.
pub(crate) fn chart_readiness() -> Value {
    json!({"readinessProbe": {"httpGet": {"path": "/health/ping", "port": 8888}, "initialDelaySeconds": 90}})
}

/// Returns the probes of the example.
pub(crate) fn example() -> Value {
    let workload = include_str!("../../../examples/vernemq-publish-rate/workload.yaml");
    let objects: Vec<Value> = serde_saphyr::from_multiple(workload).unwrap();
    let set = objects.iter().find(|it| it["kind"] == "StatefulSet").unwrap();
    let container = &set["spec"]["template"]["spec"]["containers"][0];
    json!({"readinessProbe": container["readinessProbe"], "livenessProbe": container["livenessProbe"]})
}

impl MemberCluster {
    /// Returns the reasons of the autoscaler's Warning events.
    pub(crate) async fn warnings(&self) -> Vec<String> {
        let events: Api<Event> = Api::namespaced(self.env.client.clone(), &self.env.namespace);
        let warnings = ListParams::default().fields("type=Warning,involvedObject.kind=MetricAutoscaler");
        let warnings = events.list(&warnings).await.unwrap().into_iter();
        warnings.filter_map(|event| event.reason).collect()
    }

    /// Returns whether the second broker is Ready, and how often it has restarted.
    pub(crate) async fn leaver(&self) -> (bool, i32) {
        let status = self.pods().get("broker-1").await.unwrap().status.unwrap();
        let container = &status.container_statuses.unwrap()[0];
        (container.ready, container.restart_count)
    }
}

/// Starts two brokers. The second has a client, so its step `move` takes four minutes.
async fn start(probes: Value) -> (CrashCase, Operator) {
    let case = CrashCase::with_options("probes", 2, 15, |options| options.probes = probes.clone()).await;
    let slow = json!({"moveClients": {"waitSeconds": 240}, "times": {"gossipSeconds": 30}});
    case.edit_profile(slow).await;
    case.broker(1).unwrap().connect("device").await.unwrap();
    let operator = case.operator("operator").await;
    case.autoscale().await;
    (case, operator)
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m25_liveness_probe_on_health_blocks_a_scale_down_until_its_gate_is_ignored() {
    let mut probes = old_charts();
    // This leaves a busy machine time for the other steps.
    probes["livenessProbe"]["failureThreshold"] = json!(20);
    let (case, _operator) = start(probes).await;
    let message = case.cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    assert_mentions(&message, &["/health/ping", "failureThreshold to 360"]);
    case.cluster.wait_describe(reason::UNSAFE_LIVENESS_PROBE).await;
    case.recommend(1).await;
    case.cluster.wait_held(2, "liveness-probe", "/health/ping").await;

    case.cluster.ignore_gates("liveness-probe").await;
    case.cluster.wait_left(2).await;
    case.assert_ends_intact(1).await;
    assert_eq!(case.cluster.calls("client-id="), 0);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m24_without_failing_probes_in_the_profile_the_broker_is_killed_and_the_abort_says_so() {
    let mut probes = old_charts();
    probes["livenessProbe"]["periodSeconds"] = json!(1);
    // The step must have begun by then.
    probes["livenessProbe"]["failureThreshold"] = json!(60);
    let (case, operator) = start(probes).await;
    case.edit_profile(json!({"moveClients": {"failingProbes": null}})).await;
    operator.wait_evaluations(3).await;
    case.recommend(1).await;
    let cluster = &case.cluster;
    eventually_slowly("the broker restarts", TIMEOUT, || async {
        cluster.leaver().await.1 > 0
    })
    .await;
    cluster.close_gate().await;
    cluster
        .wait_result("was aborted: the gate netsplit closed; the member restarted")
        .await;
}

#[rstest]
#[case::briefly(0)]
#[case::until_missing_replicas_would_be_reported(125)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m24_leaver_is_unready_until_an_abort(#[case] seconds: u64) {
    let (case, operator) = start(example()).await;
    let cluster = &case.cluster;
    cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    case.recommend(1).await;
    eventually_slowly("the broker is unready", TIMEOUT, || async { !cluster.leaver().await.0 }).await;
    let unready = Instant::now();
    while unready.elapsed().as_secs() <= seconds {
        operator.wait_evaluations(5).await;
    }
    let status = cluster.env.status("broker").await;
    assert_eq!(status.not_ready_since, None);
    assert_mentions(&status.summary.unwrap(), &["step move"]);
    assert_eq!(cluster.calls("client-id=device"), 1);

    case.recommend(2).await;
    cluster
        .wait_result("fully undone: the metrics no longer call for it")
        .await;
    cluster.wait_pods(2).await;
    operator.wait_evaluations(3).await;
    assert_eq!(cluster.leaver().await, (true, 0));
    let mut warnings = cluster.warnings().await;
    warnings.retain(|it| it != reason::OPERATION_ABORTING && it != reason::OPERATION_ABORTED);
    assert_eq!(warnings, [""; 0]);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m24_series_that_ends_with_the_unready_leaver_raises_no_warning() {
    let (case, operator) = start(example()).await;
    let (cluster, env) = (&case.cluster, &case.cluster.env);
    let sessions = format!("sum(sessions{{namespace='{}'}})", env.namespace);
    env.exporter.set("sessions", 1.0);
    env.prometheus.wait_for(&sessions, |seen| seen > 0.0).await;
    let metrics = [("load", env.load()), ("sessions", sessions)]
        .map(|(name, query)| json!({"name": name, "prometheus": {"query": query}, "target": {"averageValue": 100}}));
    env.edit("broker", json!({"spec": {"metrics": metrics}})).await;
    case.recommend(1).await;
    eventually_slowly("the broker is unready", TIMEOUT, || async { !cluster.leaver().await.0 }).await;
    operator.wait_evaluations(3).await;

    env.exporter.remove("sessions");
    env.wait_condition("broker", "ScalingLimited", "True", reason::AWAITING_SAMPLES)
        .await;
    operator.wait_evaluations(3).await;
    assert_mentions(&env.status("broker").await.summary.unwrap(), &["step move"]);
    assert_eq!(cluster.warnings().await, [""; 0]);

    // Returning load still aborts the leave.
    case.recommend(2).await;
    cluster.wait_result("fully undone").await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m24_pre_stop_hook_that_leaves_the_cluster_raises_a_warning_before_any_leave() {
    let hook = json!({"exec": {"command": ["/bin/bash", "-c", "vmq-admin cluster leave node=VerneMQ@$HOSTNAME -k"]}});
    let cluster = MemberCluster::new("hook", 2).await;
    // With OnDelete, no pod restarts, and the simulated kubelet runs no hook.
    let container = json!({"name": "vernemq", "lifecycle": {"preStop": hook}});
    let template = json!({"spec": {"containers": [container]}});
    let patch = json!({"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}, "template": template}});
    let command = "patch statefulset broker --patch-file=/dev/stdin";
    cluster.env.typed(command, &patch.to_string()).await.unwrap();
    let _operator = cluster.env.operator().await;
    cluster.autoscale(200.0).await;
    let message = cluster.wait_healthy("True", reason::MEMBERS_AGREE).await;
    assert_mentions(&message, &["preStop", "cluster leave", "remove"]);
    cluster.wait_describe(reason::UNSAFE_LIVENESS_PROBE).await;
}
