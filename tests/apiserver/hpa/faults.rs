//! What is not measured is not idle, and each trouble has a text that says what to do.

use std::time::Duration;

use autoscaler_testkit::metrics_api::Answer;
use reqwest::StatusCode;
use rstest::rstest;
use serde_json::json;

use super::{cpu, using};
use crate::test_env::{TestEnv, assert_contains};

const BOTH: [&str; 2] = ["app", "proxy"];
const IDLE: [&str; 2] = ["10m", "1Mi"];

#[tokio::test]
async fn r26_pods_that_are_hidden_incomplete_or_measured_long_ago_are_not_idle() {
    let env = TestEnv::measured("hidden").await;
    env.requesting("web", 6, &BOTH).await;
    env.wait_replicas("StatefulSet", "web", 6).await;
    // The kubelet of the sixth was missed.
    let mut usage = using("web", 5, &BOTH, IDLE);
    usage[3].containers.pop();
    usage[4].age = Duration::from_mins(4);
    env.serve(move |_| Answer::Usage(usage.clone()));
    let operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "web", cpu())).await;
    let told = env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_contains(&told, "3 of 6 pods measured (3 without a sample)");

    let mut old = using("web", 6, &BOTH, IDLE);
    for pod in &mut old {
        pod.age = Duration::from_mins(4);
    }
    env.serve(move |_| Answer::Usage(old.clone()));
    let told = env.wait_condition("web", "Ready", "False", "MetricStale").await;
    assert_contains(&told, "more than the 180 s allowed");
    operator.wait_evaluations(2).await;
    assert_eq!(env.replicas("StatefulSet", "web").await, 6);

    env.serve(|_| Answer::Usage(using("web", 6, &BOTH, IDLE)));
    env.wait_wanted("StatefulSet", "web", 1).await;
}

#[tokio::test]
async fn r26_an_ended_job_that_the_selector_matches_stops_nothing() {
    let env = TestEnv::measured("job").await;
    env.requesting("web", 2, &BOTH).await;
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "migrate", "labels": {"app": "web"}},
        "spec": {"nodeName": "gone", "restartPolicy": "Never", "containers": [{"name": "main", "image": "none"}]},
    });
    env.wait_replicas("StatefulSet", "web", 2).await;
    env.typed("create -f -", &pod.to_string()).await.unwrap();
    let end = r#"patch pod migrate --subresource=status -p {"status":{"phase":"Succeeded"}}"#;
    env.typed(end, "").await.unwrap();
    env.serve(|_| Answer::Usage(using("web", 2, &BOTH, ["1", "1Mi"])));
    let _operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "web", cpu())).await;
    env.wait_wanted("StatefulSet", "web", 4).await;
}

#[tokio::test]
async fn r26_a_container_without_a_request_is_named() {
    let env = TestEnv::measured("request").await;
    env.workload("StatefulSet", "web", 1).await;
    let _operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "web", cpu())).await;
    let told = env.wait_condition("web", "Ready", "False", "QueryRefused").await;
    assert_contains(&told, "container main of pod web-0 requests no cpu");
}

#[rstest]
#[case::none_at_all(
    None,
    "SourceNotConfigured",
    "the cluster has no API external.metrics.k8s.io: install an adapter"
)]
#[case::away(
    Some(503),
    "SourceUnavailable",
    "is installed for external.metrics.k8s.io and does not answer: look at its pods"
)]
#[case::no_such_metric(Some(404), "QueryRefused", "has no metric queue: compare name and selector")]
#[case::no_right(Some(403), "SourceUnauthorized", "bind the ClusterRole metric-autoscaler-metrics")]
#[tokio::test]
async fn r26_each_trouble_with_an_adapter_says_what_to_do(
    #[case] code: Option<u16>,
    #[case] reason: &str,
    #[case] expected: &str,
) {
    let env = match code {
        Some(_) => TestEnv::measured("adapter").await,
        None => TestEnv::new("no-adapter").await,
    };
    env.serve(move |_| Answer::Failure(StatusCode::from_u16(code.unwrap()).unwrap()));
    env.workload("Deployment", "web", 3).await;
    let _operator = env.operator().await;
    let metric =
        json!({"external": {"metric": {"name": "queue"}, "target": {"averageValue": 1}}, "whenMissing": "Zero"});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    let told = env.wait_condition("web", "Ready", "False", reason).await;
    assert_contains(&told, expected);
    assert!(!told.contains("testkit"), "the adapter's own words are shown: {told}");
    assert_eq!(env.replicas("Deployment", "web").await, 3);
}
