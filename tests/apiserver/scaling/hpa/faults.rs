//! Faults of the metrics APIs. Unmeasured pods must not count as idle, and each message must say what to do.

use std::time::Duration;

use autoscaler_testkit::metrics_api::Answer;
use reqwest::StatusCode;
use rstest::rstest;
use serde_json::json;

use super::{cpu, pod_usage};
use crate::test_env::{TestEnv, assert_mentions};

const BOTH: [&str; 2] = ["app", "proxy"];
const IDLE: [&str; 2] = ["10m", "1Mi"];

#[tokio::test]
async fn r26_pods_without_a_usable_cpu_sample_do_not_count_as_idle() {
    let env = TestEnv::with_metrics_apis("hidden").await;
    env.create_set_with_requests("web", 6, &BOTH).await;
    env.wait_replicas("StatefulSet", "web", 6).await;
    // The sixth pod has no sample, the fourth lacks a container, and the sample of the fifth is stale.
    let mut usage = pod_usage("web", 5, &BOTH, IDLE);
    usage[3].containers.pop();
    usage[4].age = Duration::from_mins(4);
    env.serve(move |_| Answer::Usage(usage.clone()));
    let operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "web", cpu())).await;
    let summary = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
    assert_mentions(&summary, &["3 of 6", "3 without"]);

    let mut old = pod_usage("web", 6, &BOTH, IDLE);
    for pod in &mut old {
        pod.age = Duration::from_mins(4);
    }
    env.serve(move |_| Answer::Usage(old.clone()));
    let summary = env.wait_summary("web", "ScalingActive", "False", "MetricStale").await;
    assert_mentions(&summary, &["180"]);
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 6);

    env.serve(|_| Answer::Usage(pod_usage("web", 6, &BOTH, IDLE)));
    env.wait_wanted("StatefulSet", "web", 1).await;
}

#[tokio::test]
async fn r26_completed_pod_matching_the_selector_does_not_block_scaling() {
    let env = TestEnv::with_metrics_apis("job").await;
    env.create_set_with_requests("web", 2, &BOTH).await;
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "migrate", "labels": {"app": "web"}},
        "spec": {"nodeName": "gone", "restartPolicy": "Never", "containers": [{"name": "main", "image": "none"}]},
    });
    env.wait_replicas("StatefulSet", "web", 2).await;
    env.typed("create -f -", &pod.to_string()).await.unwrap();
    let end = r#"patch pod migrate --subresource=status -p {"status":{"phase":"Succeeded"}}"#;
    env.typed(end, "").await.unwrap();
    env.serve(|_| Answer::Usage(pod_usage("web", 2, &BOTH, ["1", "1Mi"])));
    let _operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "web", cpu())).await;
    env.wait_wanted("StatefulSet", "web", 4).await;
}

#[tokio::test]
async fn r26_container_without_a_cpu_request_is_reported() {
    let env = TestEnv::with_metrics_apis("request").await;
    env.workload("StatefulSet", "web", 1).await;
    let _operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "web", cpu())).await;
    let summary = env.wait_summary("web", "ScalingActive", "False", "QueryRefused").await;
    assert_mentions(&summary, &["main", "web-0", "cpu"]);
}

#[rstest]
#[case::not_installed(None, "SourceNotConfigured", &["external.metrics.k8s.io", "install"])]
#[case::unavailable(Some(503), "SourceUnavailable", &["external.metrics.k8s.io", "pods"])]
#[case::unknown_metric(Some(404), "QueryRefused", &["queue", "selector"])]
#[case::forbidden(Some(403), "SourceUnauthorized", &["ClusterRole", "metric-autoscaler-metrics"])]
#[tokio::test]
async fn r26_each_adapter_failure_has_its_own_reason_and_advice(
    #[case] code: Option<u16>,
    #[case] reason: &str,
    #[case] terms: &[&str],
) {
    let env = match code {
        Some(_) => TestEnv::with_metrics_apis("adapter").await,
        None => TestEnv::new("no-adapter").await,
    };
    env.serve(move |_| Answer::Failure(StatusCode::from_u16(code.unwrap()).unwrap()));
    env.workload("Deployment", "web", 3).await;
    let _operator = env.operator().await;
    let metric =
        json!({"external": {"metric": {"name": "queue"}, "target": {"averageValue": 1}}, "whenMissing": "Zero"});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    let summary = env.wait_summary("web", "ScalingActive", "False", reason).await;
    assert_mentions(&summary, terms);
    let status = serde_json::to_string(&env.status("web").await).unwrap();
    assert!(
        !status.contains("testkit"),
        "the status shows the adapter's response body: {status}"
    );
    assert_eq!(env.replicas("Deployment", "web").await, 3);
}
