//! Adapters that work for an HPA work for the operator too: it sends the same requests, and waits for slow responses.

use std::time::Duration;

use autoscaler_testkit::metrics_api::{Answer, Measured, Subject};
use reqwest::StatusCode;
use rstest::rstest;
use serde_json::{Value, json};

use super::{cpu, pod_usage};
use crate::operator::SHORT_API_TIMEOUT;
use crate::test_env::TestEnv;

/// Starts an operator and an autoscaler for two pods, and waits until it scales them to four.
async fn scales_to_four(env: &TestEnv, flags: &[&str], mut fields: Value) {
    env.create_set_with_requests("web", 2, &["app"]).await;
    let _operator = env.operator_with("operator", flags).await;
    fields["maxReplicas"] = json!(4);
    env.create(&env.beta("StatefulSet", "web", fields)).await;
    env.wait_wanted("StatefulSet", "web", 4).await;
}

fn external(name: &str) -> Value {
    json!([{"external": {"metric": {"name": name}, "target": {"averageValue": 10}}}])
}

#[tokio::test]
async fn r26_a_pods_metric_is_requested_with_the_selector_of_the_target() {
    let env = TestEnv::with_metrics_apis("selector").await;
    let measured = |name: &str| Measured {
        name: name.to_owned(),
        quantity: "20".to_owned(),
    };
    env.serve(move |asked| match &asked.subject {
        Subject::Pods { selector } if selector == "app=web" => Answer::Values(["web-0", "web-1"].map(measured).into()),
        _ => Answer::Failure(StatusCode::INTERNAL_SERVER_ERROR),
    });
    let metric = json!({"name": "hits", "selector": {"matchLabels": {"verb": "GET"}}});
    scales_to_four(
        &env,
        &[],
        json!({"metrics": [{"pods": {"metric": metric, "target": {"averageValue": 10}}}]}),
    )
    .await;
}

#[rstest]
#[case::fails(Answer::Failure(StatusCode::INTERNAL_SERVER_ERROR))]
#[case::is_empty(Answer::Usage(Vec::new()))]
#[case::has_only_other_pods(Answer::Usage(pod_usage("other", 1, &["app"], ["1", "1Mi"])))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r26_cpu_is_requested_by_selector_if_the_shared_response_is_unusable(#[case] all: Answer) {
    let env = TestEnv::with_metrics_apis("large").await;
    env.serve(move |asked| match &asked.subject {
        Subject::Usage { selector } if selector == "app=web" => {
            Answer::Usage(pod_usage("web", 2, &["app"], ["1", "1Mi"]))
        }
        Subject::Usage { selector } if selector == "app=db" => {
            Answer::Usage(pod_usage("db", 1, &["app"], ["1", "1Mi"]))
        }
        Subject::Usage { selector } => {
            assert_eq!(selector, "app in (db,web)");
            all.clone()
        }
        _ => Answer::Failure(StatusCode::NOT_FOUND),
    });
    env.create_set_with_requests("db", 1, &["app"]).await;
    env.create(&env.beta("StatefulSet", "db", cpu())).await;
    scales_to_four(&env, &[], cpu()).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r26_api_timeout_does_not_apply_to_a_slow_metrics_adapter() {
    let env = TestEnv::with_metrics_apis("slow").await;
    env.serve(|_| Answer::Delayed(Duration::from_secs(6), Box::new(Answer::value("40"))));
    scales_to_four(
        &env,
        SHORT_API_TIMEOUT,
        json!({"intervalSeconds": 15, "metrics": external("queue")}),
    )
    .await;
}

#[rstest]
#[case::lower_case_like_the_hpa("queue_depth")]
#[case::as_written("Queue_Depth")]
#[tokio::test]
async fn r26_external_metric_is_found_under_its_exact_or_lowercase_name(#[case] served: &'static str) {
    let env = TestEnv::with_metrics_apis("case").await;
    env.serve(move |asked| {
        if asked.metric == served {
            Answer::value("40")
        } else {
            Answer::Failure(StatusCode::NOT_FOUND)
        }
    });
    scales_to_four(&env, &[], json!({"metrics": external("Queue_Depth")})).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r26_described_kind_may_be_in_lower_case() {
    let env = TestEnv::with_metrics_apis("described").await;
    env.serve(|asked| match &asked.subject {
        Subject::Object { resource, .. } if resource == "statefulsets.apps" => Answer::value("40"),
        _ => Answer::Failure(StatusCode::INTERNAL_SERVER_ERROR),
    });
    let described = json!({"apiVersion": "apps/v1", "kind": "statefulset", "name": "web"});
    let object = json!({"describedObject": described, "metric": {"name": "hits"}, "target": {"averageValue": 10}});
    scales_to_four(&env, &[], json!({"metrics": [{"object": object}]})).await;
}
