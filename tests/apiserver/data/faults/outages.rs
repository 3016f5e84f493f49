//! Outages of the metrics source. The replica count holds during an outage, and scaling resumes after it.

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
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
async fn r14_fallback_applies_during_an_outage() {
    let workload = SteadyWorkload::shared("fallback").await;
    let mut spec = workload.spec();
    spec["fallback"] = json!({"afterSeconds": 1, "minReplicas": 5});
    workload.begin(spec).await;
    workload.inject(Fault::status(503));
    workload.wait_replicas(5).await;
    let env = &workload.env;
    env.wait_condition(workload.name, "ScalingLimited", "True", "FallbackActive")
        .await;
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
