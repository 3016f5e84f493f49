//! The source is gone, and comes back: nothing moves meanwhile, and scaling goes on afterwards.

use std::time::Duration;

use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use k8s_openapi::jiff::Timestamp;
use serde_json::json;

use super::workload::{LITTLE, MUCH, REPLICAS, SteadyWorkload};
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_contains};

#[tokio::test]
async fn a_source_that_refuses_connections_holds_the_size_until_it_is_back() {
    let env = TestEnv::new("refused").await;
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "web");
    workload.begin(workload.spec()).await;
    workload.env.proxy.refuse();
    workload.set_load(LITTLE).await;
    workload
        .wait_unread(
            "SourceUnreachable",
            "Failed",
            "cannot be read: the source cannot be reached",
        )
        .await;
    workload.is_held_during(several_evaluations(&operator), REPLICAS).await;
    workload
        .wait_unread(
            "SourceUnreachable",
            "Failed",
            "cannot be read: the source cannot be reached",
        )
        .await;
    workload.env.proxy.clear();
    workload.wait_replicas(1).await;
    workload.is_well().await;
}

#[tokio::test]
async fn a_prometheus_that_is_killed_and_started_again_is_used_again() {
    let mut env = TestEnv::with_prometheus("killed", PrometheusOptions::default()).await;
    env.source = Some(env.prometheus.url());
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "web");
    workload.begin(workload.spec()).await;
    workload.env.prometheus.server.kill();
    workload
        .wait_unread(
            "SourceUnreachable",
            "Failed",
            "cannot be read: the source cannot be reached",
        )
        .await;
    workload.is_held_during(several_evaluations(&operator), REPLICAS).await;
    workload.env.prometheus.server.start().await.unwrap();
    workload.set_load(MUCH).await;
    workload.wait_replicas(5).await;
    workload.is_well().await;
    workload.set_load(LITTLE).await;
    workload.wait_replicas(1).await;
}

#[tokio::test]
async fn without_a_source_the_operator_runs_and_says_so() {
    let mut env = TestEnv::new("sourceless").await;
    env.source = None;
    let operator = env.operator().await;
    let workload = SteadyWorkload::in_env(env, "web");
    workload.create(workload.spec()).await;
    workload
        .wait_unread("SourceNotConfigured", "Failed", "no source is configured")
        .await;
    let summary = workload.status().await.summary.unwrap();
    assert!(
        summary.contains("set prometheus.url") && summary.ends_with(":8428 (VictoriaMetrics)"),
        "{summary}"
    );
    workload.is_held_during(several_evaluations(&operator), REPLICAS).await;
    workload
        .wait_unread("SourceNotConfigured", "Failed", "no source is configured")
        .await;
}

#[tokio::test]
async fn r14_a_fallback_is_a_floor_after_its_time_and_its_end_a_new_start() {
    const AFTER: Duration = Duration::from_secs(2);
    const COOLDOWN: Duration = Duration::from_secs(3);
    let workload = SteadyWorkload::shared("fallback").await;
    let mut spec = workload.spec();
    spec["fallback"] = json!({"afterSeconds": AFTER.as_secs(), "minReplicas": 5});
    spec["cooldown"] = json!({"scaleDownSeconds": COOLDOWN.as_secs()});
    workload.begin(spec).await;
    let trouble = workload.trouble(Fault::status(503));
    workload.set_load(LITTLE).await;
    workload.wait_replicas(5).await;
    let message = workload
        .env
        .wait_condition(workload.name, "ScalingLimited", "True", "FallbackActive")
        .await;
    assert_contains(&message, "fallback.minReplicas (5) is in force");
    workload
        .env
        .wait_condition(workload.name, "Ready", "False", "SourceUnavailable")
        .await;
    let status = workload.status().await;
    let (since, grown) = (
        status.current_metrics[0].since.clone().unwrap(),
        status.last_scale_time.unwrap(),
    );
    assert!(grown.0 >= since.0 + AFTER, "unread since {since:?}, grown at {grown:?}");
    workload.is_held(5).await;

    // The cooldown of the growth has passed: what holds the size now can only be the new start.
    eventually("the end of the cooldown", DEADLINE, async || {
        Timestamp::now() > grown.0 + 2 * COOLDOWN
    })
    .await;
    let over = Timestamp::now();
    trouble.lift();
    workload.wait_replicas(1).await;
    workload.is_well().await;
    let shrunk = workload.env.wait_status(workload.name, "a shrink", |status| {
        status.last_scale_time.clone().filter(|at| *at != grown)
    });
    // Status has whole seconds.
    let shrunk = shrunk.await.0 + Duration::from_secs(1);
    assert!(shrunk >= over + COOLDOWN, "over at {over}, shrunk before {shrunk}");
}

/// Evaluations counted where the proxy cannot see them: by the operator.
async fn several_evaluations(operator: &Operator) {
    let count = || operator.metric("metric_autoscaler_evaluations_total", "");
    let before = count().await;
    eventually("three further evaluations", DEADLINE, async || {
        count().await - before >= 3.0
    })
    .await;
}
