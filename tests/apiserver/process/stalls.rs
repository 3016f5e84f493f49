//! Connections to the API server stay open but pass no data, while new connections work (R43).

use std::time::Duration;

use autoscaler_testkit::audit::Mark;
use autoscaler_testkit::tcp_proxy::TcpProxy;
use autoscaler_testkit::wait::{eventually, eventually_slowly};
use serde_json::json;

use crate::operator::SHORT_API_TIMEOUT;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// Twice the minute within which R43 promises a recovery.
const RECOVERY: Duration = Duration::from_mins(2);

async fn count(env: &TestEnv, mark: Mark, verb: &str, resource: &str) -> usize {
    let requests = env.all_requests_since(mark).await;
    requests
        .iter()
        .filter(|it| it.verb == verb && it.resource == resource)
        .count()
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r43_stalled_watches_resume_without_a_list() {
    let env = TestEnv::new("hung-watch").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let network = TcpProxy::start(env.plane.api_server_address());
    let operator = env
        .start_operator_via(network.address(), "operator", SHORT_API_TIMEOUT)
        .await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    operator.wait_evaluations(2).await;

    let mark = env.mark();
    network.stall();
    env.edit("web", json!({"spec": {"mode": "Paused"}})).await;
    eventually_slowly("the pause is seen", RECOVERY, || async {
        env.status("web").await.observed_generation == Some(2)
    })
    .await;
    env.wait_condition("web", "Ready", "True", "Paused").await;
    assert_eq!(count(&env, mark, "list", "metricautoscalers").await, 0);
    assert_contains(&operator.process.log_tail(1_000), "stalled");
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r43_new_leader_lists_again_if_its_first_list_stalls() {
    let env = TestEnv::new("hung-list").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    // Only the list of autoscalers is this large, so it stalls after its headers.
    let padding = json!({"metadata": {"annotations": {"padding": "x".repeat(250_000)}}});
    env.edit("web", padding).await;
    let network = TcpProxy::start(env.plane.api_server_address());
    network.stall_one_after(200_000);

    let operator = env
        .start_operator_via(network.address(), "operator", SHORT_API_TIMEOUT)
        .await;
    eventually_slowly("the target is scaled", RECOVERY, || async {
        env.replicas("Deployment", "web").await == 3
    })
    .await;
    assert!(count(&env, env.began, "list", "metricautoscalers").await >= 2);
    assert_contains(&operator.process.log_tail(1_000), "stalled");
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r43_standby_with_a_stalled_watch_acquires_a_released_lease() {
    let env = TestEnv::new("hung-lease").await;
    let leader = env.operator_with("leader", &[]).await;
    leader.wait_leads(true).await;
    let network = TcpProxy::start(env.plane.api_server_address());
    let standby = env
        .start_operator_via(network.address(), "standby", SHORT_API_TIMEOUT)
        .await;
    eventually("the standby watches the Lease", DEADLINE, || async {
        standby
            .metric("metric_autoscaler_api_requests_total", r#"verb="watch""#)
            .await
            > 0.0
    })
    .await;

    network.stall();
    leader.process.terminate(DEADLINE).await.unwrap();
    eventually_slowly("the standby leads", RECOVERY, || standby.leads()).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r43_quiet_watches_resume_without_a_list_or_a_warning() {
    let env = TestEnv::new("quiet").await;
    env.set_load(100.0).await;
    env.workload("Deployment", "web", 1).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let operator = env.operator().await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    operator.wait_evaluations(2).await;

    let mark = env.mark();
    let warnings = || operator.process.log_tail(1_000).matches("watch").count();
    let before = warnings();
    for resource in ["deployments", "metricautoscalers", "horizontalpodautoscalers", "leases"] {
        let labels = format!(r#"verb="watch",resource="{resource}",code="200""#);
        eventually_slowly(&format!("the watch of {resource} resumes"), RECOVERY, || async {
            operator.metric("metric_autoscaler_api_requests_total", &labels).await > 1.0
        })
        .await;
        assert_eq!(count(&env, mark, "list", resource).await, 0, "{resource}");
    }
    assert_eq!(warnings(), before, "{}", operator.process.log_tail(20));
}
