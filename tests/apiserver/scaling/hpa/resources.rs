//! Utilization is relative to the requests that a pod really has (R26). The API server validates each resize. The nodes
//! have no kubelet, so the tests write the status that a kubelet would.

use autoscaler_testkit::metrics_api::{Answer, PodUsage};
use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::{Value, json};

use super::pod_usage;
use crate::scaling::per_pod::pods;
use crate::test_env::{DEADLINE, TestEnv};

fn requests(cpu: &str) -> Value {
    json!({"requests": {"cpu": cpu}})
}

/// Creates a Deployment `web` with this pod spec, whose containers `app` and `proxy` each use `cpu`. Returns its pods.
async fn deploy(env: &TestEnv, replicas: u32, spec: Value, cpu: &str) -> Vec<String> {
    let mut deployment: Value = serde_saphyr::from_str(&env.workload_manifest("Deployment", "web", replicas)).unwrap();
    deployment["spec"]["template"]["spec"] = spec;
    env.create(&deployment.to_string()).await;
    let pods = pods(env, "web", replicas as usize).await;
    let usage = |name: &String| PodUsage {
        name: name.clone(),
        ..pod_usage("", 1, &["app", "proxy"], [cpu, "1Mi"]).remove(0)
    };
    let usage: Vec<_> = pods.iter().map(usage).collect();
    env.serve(move |_| Answer::Usage(usage.clone()));
    pods
}

async fn wait_utilization(env: &TestEnv) -> String {
    env.wait_status("web", "the metric has a value", |status| {
        status.current_metrics.first()?.value.clone()
    })
    .await
}

/// Four pods are at their target value of 70% utilization. A resize that the kubelet has not applied must not change
/// the utilization (<https://github.com/kubernetes/kubernetes/issues/142155>).
#[rstest]
#[case::up_infeasible("app", "4", "Infeasible", None)]
#[case::up_deferred("app", "4", "Deferred", Some("app"))]
#[case::down_in_progress("app", "100m", "InProgress", None)]
#[case::a_sidecar("proxy", "4", "Deferred", None)]
#[case::only_a_sidecar("proxy", "100m", "InProgress", Some("proxy"))]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
#[case::the_whole_pod("pod", "4", "Infeasible", None)]
#[tokio::test]
async fn r26_pending_resize_does_not_change_the_utilization(
    #[case] resized: &str,
    #[case] desired: &str,
    #[case] state: &str,
    #[case] container: Option<&str>,
) {
    let env = TestEnv::with_metrics_apis("resize").await;
    let mut spec = json!({
        "containers": [{"name": "app", "image": "none", "resources": requests("500m")}],
        "initContainers": [{"name": "proxy", "image": "none", "resources": requests("500m"), "restartPolicy": "Always"}],
    });
    let resize = match resized {
        "app" => json!({"containers": [{"name": "app", "resources": requests(desired)}]}),
        "proxy" => json!({"initContainers": [{"name": "proxy", "resources": requests(desired)}]}),
        _ => {
            // The API server accepts this resize only on a node that declares the feature, as a kubelet does.
            let features = json!({"status": {"declaredFeatures": ["InPlacePodLevelResourcesVerticalScaling"]}});
            env.typed(&format!("patch node fake --subresource=status -p {features}"), "")
                .await
                .unwrap();
            spec["resources"] = requests("1");
            json!({"resources": requests(desired)})
        }
    };
    let condition = match state {
        "InProgress" => json!({"type": "PodResizeInProgress", "status": "True"}),
        reason => json!({"type": "PodResizePending", "status": "True", "reason": reason}),
    };
    let sidecar = json!({"name": "proxy", "ready": true, "state": {"running": {}}, "resources": requests("500m")});
    let status = json!([
        {"op": "add", "path": "/status/containerStatuses/0/resources", "value": requests("500m")},
        {"op": "add", "path": "/status/initContainerStatuses", "value": [sidecar]},
        {"op": "add", "path": "/status/resources", "value": requests("1")},
        {"op": "add", "path": "/status/conditions/-", "value": condition},
    ]);
    for pod in deploy(&env, 4, spec, "350m").await {
        let status = format!("patch pod {pod} --subresource=status --type=json -p {status}");
        let resize = format!("patch pod {pod} --subresource=resize -p {}", json!({"spec": resize}));
        env.typed(&status, "").await.unwrap();
        eventually("the resize is accepted", DEADLINE, || env.typed(&resize, "")).await;
    }
    let target = json!({"averageUtilization": 70});
    let metric = match container {
        Some(container) => json!({"containerResource": {"name": "cpu", "container": container, "target": target}}),
        None => json!({"resource": {"name": "cpu", "target": target}}),
    };
    let operator = env.operator().await;
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    assert_eq!(wait_utilization(&env).await, "70");
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 4);
}

/// Each of eight pods uses its whole limit, or a tenth of it. Either target value is above that limit.
#[rstest]
#[case::cores_for_millicores(json!({"averageValue": 400}), "500m", 8)]
#[case::utilization(json!({"averageUtilization": 400}), "500m", 8)]
#[case::idle(json!({"averageUtilization": 400}), "50m", 1)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r45_cpu_target_above_the_limit_removes_no_pods_that_the_usage_needs(
    #[case] target: Value,
    #[case] usage: &str,
    #[case] replicas: u32,
) {
    let env = TestEnv::with_metrics_apis("limit").await;
    let resources = json!({"requests": {"cpu": "250m"}, "limits": {"cpu": "500m"}});
    let spec = json!({"containers": [{"name": "app", "image": "none", "resources": resources}]});
    deploy(&env, 8, spec, usage).await;
    let operator = env.operator().await;
    let metric = json!({"resource": {"name": "cpu", "target": target}});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    if replicas == 8 {
        let message = env.wait_condition("web", "ScalingLimited", "True", "ScaleDownBlockedByMetric");
        assert!(message.await.contains("CPU limit"));
        operator.wait_evaluations(3).await;
    }
    env.wait_wanted("Deployment", "web", replicas).await;
}

/// The pod uses 300m of CPU. Its container `app` requests 50m, and `proxy` requests nothing. Before Kubernetes 1.38,
/// the HPA adds the pod's overhead to these requests, and so reads too low.
#[rstest]
#[case::pod_level_cpu(json!({"cpu": "500m"}), "0", (60, 60))]
#[case::only_pod_level_memory(json!({"memory": "1Gi"}), "0", (600, 600))]
#[case::overhead(json!({"cpu": "500m"}), "250m", (40, 60))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r26_utilization_from_pod_level_requests_is_the_hpas_without_the_overhead(
    #[case] pod_level: Value,
    #[case] overhead: &str,
    #[case] (of_hpa, of_operator): (u64, u64),
) {
    let env = TestEnv::with_metrics_apis("pod-level").await;
    let class = json!({
        "apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": env.cluster_name()},
        "handler": "sandbox", "overhead": {"podFixed": {"cpu": overhead}},
    });
    env.create(&class.to_string()).await;
    let spec = json!({
        "runtimeClassName": env.cluster_name(), "resources": {"requests": pod_level},
        "containers": [{"name": "app", "image": "none", "resources": requests("50m")}, {"name": "proxy", "image": "none"}],
    });
    deploy(&env, 1, spec, "150m").await;
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let hpa = json!({
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web", "namespace": env.namespace}, "spec": {"scaleTargetRef": target, "maxReplicas": 1},
    });
    env.create(&hpa.to_string()).await;
    let hpa_utilization = eventually("the HPA has a value", DEADLINE, || async {
        let hpa = env.api("HorizontalPodAutoscaler").get("web").await.unwrap().data;
        let value = hpa.pointer("/status/currentMetrics/0/resource/current/averageUtilization");
        value.and_then(Value::as_u64).ok_or_else(|| hpa.to_string())
    })
    .await;
    let _operator = env.operator().await;
    env.create(&env.beta("Deployment", "web", json!({"mode": "DryRun"})))
        .await;
    assert_eq!(
        (hpa_utilization, wait_utilization(&env).await),
        (of_hpa, of_operator.to_string())
    );
}

/// Each of four pods uses 72 % of its request, but the metrics API has a sample of only two.
#[tokio::test]
#[ignore = "waits two minutes for the Warning: make test-extended"]
async fn r10_ready_pods_without_a_sample_that_block_a_scale_up_raise_a_warning() {
    let env = TestEnv::with_metrics_apis("unsampled").await;
    let spec = json!({"containers": [{"name": "app", "image": "none", "resources": requests("1")}]});
    let pods = deploy(&env, 4, spec, "720m").await;
    let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"});
    for pod in &pods {
        let command = format!(
            "patch pod {pod} --subresource=status -p {}",
            json!({"status": {"conditions": [ready]}})
        );
        env.typed(&command, "").await.unwrap();
    }
    let serve = |pods: &[String]| {
        let usage = |name: &String| PodUsage {
            name: name.clone(),
            ..pod_usage("", 1, &["app"], ["720m", "1Mi"]).remove(0)
        };
        let usage: Vec<_> = pods.iter().map(usage).collect();
        env.serve(move |_| Answer::Usage(usage.clone()));
    };
    serve(&pods[..2]);
    let _operator = env.operator().await;
    let cpu = json!({"resource": {"name": "cpu", "target": {"averageUtilization": 50}}});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [cpu]})))
        .await;
    let summary = env
        .wait_summary("web", "ScalingLimited", "True", "AwaitingSamples")
        .await;
    assert!(
        summary.contains("no sample of 2 of the Ready pods") && !summary.contains("new or not Ready"),
        "{summary}"
    );
    eventually("the Warning", DEADLINE, || async {
        env.events("web", "ScaleDownLimitedByMetric").await.pop()
    })
    .await;

    serve(&pods);
    env.wait_wanted("Deployment", "web", 6).await;
}
