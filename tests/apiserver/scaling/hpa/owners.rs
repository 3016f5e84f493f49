//! Custom resources whose pods have an owner that the operator cannot read (R10). The CRDs borrow only their names from
//! Strimzi and `OpenShift`, and the tests create the objects that the real controllers would.

use autoscaler_testkit::metrics_api::{Answer, PodUsage};
use kube::api::{Patch, PatchParams, PostParams};
use rstest::rstest;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use super::pod_usage;
use crate::brokers;
use crate::scaling::per_pod::pods;
use crate::test_env::{TestEnv, api_version};

/// Creates a target `web` of a custom kind with two replicas. Returns an owner reference to it.
async fn target(env: &TestEnv, kind: &str) -> Value {
    static INSTALLED: OnceCell<()> = OnceCell::const_new();
    let install = async || {
        for kind in ["KafkaConnect", "StrimziPodSet", "DeploymentConfig"] {
            brokers::install_as(&env.plane, kind).await;
        }
    };
    INSTALLED.get_or_init(install).await;
    let (group, _) = api_version(kind).split_once('/').unwrap();
    let plural = format!("{}s", kind.to_lowercase());
    let read = format!("{{apiGroups: [{group}], resources: [{plural}], verbs: [get, list, watch]}}");
    let scale = format!("{{apiGroups: [{group}], resources: [{plural}/scale], verbs: [get, patch]}}");
    brokers::grant(env, &[&read, &scale]).await;
    let reference = create(env, kind, "web", None, json!({"members": 2})).await;
    let status = Patch::Merge(json!({"status": {"selector": "app=web"}}));
    env.api(kind)
        .patch_status("web", &PatchParams::default(), &status)
        .await
        .unwrap();
    reference
}

/// Creates an object with the label of the target. Returns an owner reference to it.
async fn create(env: &TestEnv, kind: &str, name: &str, owner: Option<&Value>, spec: Value) -> Value {
    let api_version = api_version(kind);
    let metadata = json!({"name": name, "labels": {"app": "web"}, "ownerReferences": owner.as_slice()});
    let object = json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec});
    let object = serde_json::from_value(object).unwrap();
    let uid = env
        .api(kind)
        .create(&PostParams::default(), &object)
        .await
        .unwrap()
        .metadata
        .uid;
    json!({"apiVersion": api_version, "kind": kind, "name": name, "uid": uid, "controller": true})
}

fn template(restart_policy: &str) -> Value {
    let container = json!({"name": "main", "image": "none", "resources": {"requests": {"cpu": 1}}});
    json!({"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container], "restartPolicy": restart_policy}})
}

/// Creates a `KafkaConnect`, which owns a `StrimziPodSet`, which owns the pods `web-0` and `web-1`.
async fn strimzi(env: &TestEnv) {
    let target = target(env, "KafkaConnect").await;
    let set = create(env, "StrimziPodSet", "web", Some(&target), json!({})).await;
    for pod in ["web-0", "web-1"] {
        create(env, "Pod", pod, Some(&set), template("Always")["spec"].take()).await;
    }
}

/// Reports 1.4 cores for each of the target's two pods and 0 for the `other-*` pods. Asserts that the target scales to
/// 2 * 140% / 70% = 4 replicas, and that the operator only lists and watches pods.
async fn scales_to_four(env: &TestEnv, kind: &str, selected: usize) {
    let usage = |name: String| {
        let cpu = if name.starts_with("other") { "0" } else { "1400m" };
        PodUsage {
            name,
            ..pod_usage("", 1, &["main"], [cpu, "1Mi"]).remove(0)
        }
    };
    let usage: Vec<_> = pods(env, "web", selected).await.into_iter().map(usage).collect();
    env.serve(move |_| Answer::Usage(usage.clone()));
    let (mark, operator) = (env.mark(), env.operator().await);
    let metric = json!({"resource": {"name": "cpu", "target": {"averageUtilization": 70}}});
    env.create(&env.beta(kind, "web", json!({"metrics": [metric]}))).await;
    env.wait_wanted(kind, "web", 4).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas(kind, "web").await, 4);
    let metric = env.wait_status("web", "the metric has a value", |status| {
        status.current_metrics.first()?.value.clone()
    });
    assert_eq!(metric.await, "140");
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    let mut requests = env.all_requests_since(mark).await;
    requests.retain(|request| request.resource == "pods");
    let is_read = |verb: &str| verb == "list" || verb == "watch";
    assert!(
        !requests.is_empty() && requests.iter().all(|request| is_read(&request.verb)),
        "{requests:#?}"
    );
}

/// <https://github.com/strimzi/strimzi-kafka-operator/pull/3165>
#[tokio::test]
async fn r10_target_scales_on_the_cpu_of_pods_that_a_strimzi_pod_set_owns() {
    let env = TestEnv::with_metrics_apis("strimzi").await;
    strimzi(&env).await;
    scales_to_four(&env, "KafkaConnect", 2).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r10_autoscaler_of_a_deployment_config_ignores_the_cpu_of_other_workloads() {
    let env = TestEnv::with_metrics_apis("openshift").await;
    let target = target(&env, "DeploymentConfig").await;
    let spec = json!({"replicas": 2, "template": template("Always")});
    create(&env, "ReplicationController", "web-1", Some(&target), spec).await;
    let spec = json!({"selector": {"matchLabels": {"app": "web"}}, "template": template("Always")});
    create(&env, "Deployment", "other-app", None, spec).await;
    create(&env, "Job", "other-job", None, json!({"template": template("Never")})).await;
    scales_to_four(&env, "DeploymentConfig", 4).await;
}

#[rstest]
#[case::a_queue("load", true)]
#[case::a_series_of_its_own_pod("busy", false)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r25_target_stays_awake_if_its_metric_comes_from_pods_that_match_its_selector(
    #[case] series: &str,
    #[case] sleeps: bool,
) {
    let mut env = TestEnv::with_metrics_apis("strimzi-zero").await;
    env.source = Some(env.proxy.url());
    strimzi(&env).await;
    env.exporter.set(r#"busy{pod="web-0"}"#, 0.0);
    env.set_load(0.0).await;
    let query = env.load().replace("load", series);
    let metric = json!({"name": "queue", "prometheus": {"query": query}, "target": {"averageValue": 100}});
    let fields = json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}, "metrics": [metric]});
    env.create(&env.beta("KafkaConnect", "web", fields)).await;
    let _operator = env.operator().await;
    if sleeps {
        env.wait_wanted("KafkaConnect", "web", 0).await;
    } else {
        env.wait_cannot_wake("web").await;
        env.wait_wanted("KafkaConnect", "web", 1).await;
    }
}
