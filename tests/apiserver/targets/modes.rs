//! When the operator evaluates and acts: `--max-mode`, `--min-interval` and edits.

use std::time::{Duration, Instant};

use autoscaler_testkit::wait::eventually;
use serde_json::json;

use crate::test_env::{DEADLINE, LOAD, TestEnv, assert_mentions};

#[tokio::test]
async fn dry_run_reports_its_decision_but_does_not_scale() {
    let env = TestEnv::new("dry-run").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let mark = env.mark();
    let _operator = env.operator_with("operator", &["--max-mode=dryrun"]).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_summary("web", "Ready", "True", "DryRun").await;
    assert_mentions(&message, &["dry run", "2", "5"]);
    env.wait_condition("web", "ScalingActive", "False", "DryRun").await;
    env.wait_evaluations(4).await;

    let status = env.status("web").await;
    assert_eq!((status.current_replicas, status.desired_replicas), (Some(2), Some(5)));
    assert_eq!(status.last_scale_time, None);
    // The same decision is recorded only once.
    assert_eq!(status.decisions.len(), 1, "{:?}", status.decisions);
    assert_mentions(&status.decisions[0], &["2 -> 5", "dry run", "load", "250", "100"]);
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[tokio::test]
async fn paused_autoscaler_sends_no_queries_and_does_not_scale() {
    let env = TestEnv::new("paused").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let mark = env.mark();
    let operator = env.operator_with("operator", &["--max-mode=paused"]).await;
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_summary("web", "Ready", "True", "Paused").await;
    assert_mentions(&message, &["--max-mode=paused"]);
    env.wait_condition("web", "ScalingActive", "False", "Paused").await;
    operator.wait_evaluations(4).await;
    assert_eq!(env.proxy.queries(), [""; 0]);
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn interval_below_min_interval_is_raised_to_that_minimum() {
    let env = TestEnv::new("clamped").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    let _operator = env.operator_with("operator", &["--min-interval", "3"]).await;
    let began = Instant::now();
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_summary("web", "Ready", "True", "ValidMetricFound").await;
    assert_mentions(&message, &["intervalSeconds", "3"]);
    env.wait_evaluations(3).await;
    // The first evaluation is immediate. The second is on the next aligned tick, at least half an interval later.
    assert!(began.elapsed() > Duration::from_secs(7), "{:?}", began.elapsed());
}

#[tokio::test]
async fn spec_edit_is_evaluated_immediately() {
    let env = TestEnv::new("edited").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let _operator = env.operator().await;
    let hourly = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n")
        .replace("maxReplicas: 10", "maxReplicas: 3");
    env.apply_autoscaler("web", "Deployment", "web", &hourly).await;
    // The first evaluation is immediate too.
    env.wait_wanted("Deployment", "web", 3).await;
    env.edit("web", json!({"spec": {"maxReplicas": 4}})).await;
    env.wait_wanted("Deployment", "web", 4).await;
    let sent = || {
        let queries = env.proxy.queries();
        queries.iter().filter(|query| query.contains(LOAD)).count()
    };
    let before = sent();
    env.edit("web", json!({"spec": {"maxReplicas": 6}})).await;
    env.wait_wanted("Deployment", "web", 5).await;
    eventually("the metric is queried again", DEADLINE, || async { sent() > before }).await;
    let generation = env.autoscalers().get("web").await.unwrap().metadata.generation;
    env.wait_status("web", "the edit is observed", |status| {
        (status.observed_generation == generation).then_some(())
    })
    .await;
}
