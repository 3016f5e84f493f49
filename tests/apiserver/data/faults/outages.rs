//! Outages of the metrics source. The replica count holds during an outage, and scaling resumes after it.

use std::time::Duration;

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use k8s_openapi::jiff::Timestamp;
use serde_json::json;

use super::workload::{HIGH_LOAD, LOW_LOAD, REPLICAS, SteadyWorkload};
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions};

#[tokio::test]
async fn replica_count_is_kept_while_the_source_refuses_connections() {
    let env = TestEnv::new("refused").await;
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "web");
    workload.begin(workload.spec()).await;
    workload.env.proxy.refuse();
    workload.set_load(LOW_LOAD).await;
    workload.wait_unusable("SourceUnreachable", "Failed", &[]).await;
    workload
        .assert_held_during(several_evaluations(&operator), REPLICAS)
        .await;
    workload.wait_unusable("SourceUnreachable", "Failed", &[]).await;
    workload.env.proxy.clear();
    workload.wait_replicas(1).await;
    workload.wait_ready().await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn scaling_resumes_after_prometheus_is_killed_and_restarted() {
    let mut env = TestEnv::with_prometheus("killed", PrometheusOptions::default()).await;
    env.source = Some(env.prometheus.url());
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "web");
    workload.begin(workload.spec()).await;
    workload.env.prometheus.server.kill();
    workload.wait_unusable("SourceUnreachable", "Failed", &[]).await;
    workload
        .assert_held_during(several_evaluations(&operator), REPLICAS)
        .await;
    workload.env.prometheus.server.start().await.unwrap();
    workload.set_load(HIGH_LOAD).await;
    workload.wait_replicas(5).await;
    workload.wait_ready().await;
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn operator_without_a_source_reports_how_to_configure_one() {
    let mut env = TestEnv::new("sourceless").await;
    env.source = None;
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "web");
    workload.create(workload.spec()).await;
    workload.wait_unusable("SourceNotConfigured", "Failed", &[]).await;
    let summary = workload.status().await.summary.unwrap();
    assert_mentions(&summary, &["prometheus.url", ":8428", "VictoriaMetrics"]);
    workload
        .assert_held_during(several_evaluations(&operator), REPLICAS)
        .await;
    workload.wait_unusable("SourceNotConfigured", "Failed", &[]).await;
}

#[tokio::test]
async fn r14_fallback_starts_after_its_delay_and_ends_with_a_cooldown() {
    const AFTER: Duration = Duration::from_secs(2);
    const COOLDOWN: Duration = Duration::from_secs(3);
    let workload = SteadyWorkload::shared("fallback").await;
    let mut spec = workload.spec();
    spec["fallback"] = json!({"afterSeconds": AFTER.as_secs(), "minReplicas": 5});
    spec["cooldown"] = json!({"scaleDownSeconds": COOLDOWN.as_secs()});
    workload.begin(spec).await;
    let injected = workload.inject(Fault::status(503));
    workload.set_load(LOW_LOAD).await;
    workload.wait_replicas(5).await;
    let message = workload
        .env
        .wait_condition(workload.name, "ScalingLimited", "True", "FallbackActive")
        .await;
    assert_mentions(&message, &["fallback.minReplicas", "5"]);
    workload
        .env
        .wait_condition(workload.name, "ScalingActive", "False", "SourceUnavailable")
        .await;
    let status = workload.status().await;
    let (since, scaled_up) = (
        status.current_metrics[0].since.clone().unwrap(),
        status.last_scale_time.unwrap(),
    );
    assert!(
        scaled_up.0 >= since.0 + AFTER,
        "failing since {since:?}, scaled up at {scaled_up:?}"
    );
    workload.assert_held(5).await;

    // Let the cooldown from the scale-up pass, so that only the end of the fallback can start the next cooldown.
    eventually("the end of the cooldown", DEADLINE, async || {
        Timestamp::now() > scaled_up.0 + 2 * COOLDOWN
    })
    .await;
    let over = Timestamp::now();
    injected.lift();
    workload.wait_replicas(1).await;
    workload.wait_ready().await;
    let scaled_down = workload.env.wait_status(workload.name, "a scale-down", |status| {
        status.last_scale_time.clone().filter(|at| *at != scaled_up)
    });
    // Times in the status are truncated to whole seconds.
    let scaled_down = scaled_down.await.0 + Duration::from_secs(1);
    assert!(
        scaled_down >= over + COOLDOWN,
        "the outage ended at {over}, scaled down before {scaled_down}"
    );
}

/// Waits for three evaluations by the operator's own counter, for tests in which no query reaches the proxy.
async fn several_evaluations(operator: &Operator) {
    let count = || operator.metric("metric_autoscaler_evaluations_total", "");
    let before = count().await;
    eventually("three further evaluations", DEADLINE, async || {
        count().await - before >= 3.0
    })
    .await;
}
