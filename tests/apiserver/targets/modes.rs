//! What is done at all: bounds always, changes only in mode Active, and nothing that a person has switched off.

use std::time::{Duration, Instant};

use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::json;

use crate::test_env::{DEADLINE, LOAD, TestEnv, assert_contains};

#[rstest]
#[case::above_the_maximum(12, 10, "12 is above maxReplicas (10)")]
#[case::below_the_minimum(1, 3, "1 is below minReplicas (3)")]
#[tokio::test]
async fn a_count_outside_the_bounds_is_corrected_even_with_the_source_down(
    #[case] from: u32,
    #[case] to: u32,
    #[case] why: &str,
) {
    let env = TestEnv::new("bounds").await;
    env.workload("Deployment", "web", from).await;
    env.proxy.refuse();
    let _operator = env.operator().await;
    let spec = env.default_spec("").replace("minReplicas: 1", "minReplicas: 3");
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    env.wait_wanted("Deployment", "web", to).await;
    env.wait_condition("web", "ScalingActive", "False", "SourceUnreachable")
        .await;
    let status = env
        .wait_status("web", "the correction", |status| {
            (status.current_replicas == i32::try_from(to).ok()).then(|| status.clone())
        })
        .await;
    assert_contains(&status.decisions.join("\n"), &format!("{from} -> {to}: {why}"));
}

#[tokio::test]
async fn a_target_scaled_to_zero_is_left_alone_until_a_person_scales_it_up() {
    let env = TestEnv::new("zero").await;
    env.set_load(300.0).await;
    env.workload("Deployment", "web", 2).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 3).await;

    env.scale_by_hand("Deployment", "web", 0).await;
    let message = env.wait_condition("web", "Ready", "True", "ScalingDisabled").await;
    assert_contains(&message, "spec.replicas 0, which pauses autoscaling");
    env.wait_condition("web", "ScalingActive", "False", "ScalingDisabled")
        .await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 0);

    env.scale_by_hand("Deployment", "web", 1).await;
    env.wait_wanted("Deployment", "web", 3).await;
    env.wait_condition("web", "ScalingActive", "True", "ValidMetricFound")
        .await;
}

#[rstest]
#[case::of_the_autoscaler("  mode: DryRun\n", &[])]
#[case::of_the_installation("", &["--max-mode=dryrun"])]
#[tokio::test]
async fn a_dry_run_decides_and_reports_and_writes_nothing(#[case] mode: &str, #[case] flags: &[&str]) {
    let env = TestEnv::new("dry-run").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let mark = env.mark();
    let _operator = env.operator_with("operator", flags).await;
    env.autoscale("web", "Deployment", "web", mode).await;
    let message = env.wait_condition("web", "Ready", "True", "DryRun").await;
    assert_contains(&message, "dry run, nothing is written: scaling up from 2 to 5");
    env.wait_condition("web", "ScalingActive", "False", "DryRun").await;
    env.wait_evaluations(4).await;

    let status = env.status("web").await;
    assert_eq!((status.current_replicas, status.desired_replicas), (Some(2), Some(5)));
    assert_eq!(status.last_scale_time, None);
    // Once, however often it is decided.
    assert_eq!(status.decisions.len(), 1, "{:?}", status.decisions);
    assert_contains(
        &status.decisions[0],
        "2 -> 5 (dry run): metric load: 250 per replica, target 100",
    );
    assert_eq!(env.replicas("Deployment", "web").await, 2);
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[rstest]
#[case::of_the_autoscaler("  mode: Paused\n", &[], "mode is Paused")]
#[case::of_the_installation("", &["--max-mode=paused"], "--max-mode=paused")]
#[tokio::test]
async fn what_is_paused_asks_nobody_for_anything(#[case] mode: &str, #[case] flags: &[&str], #[case] why: &str) {
    let env = TestEnv::new("paused").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let mark = env.mark();
    let operator = env.operator_with("operator", flags).await;
    env.autoscale("web", "Deployment", "web", mode).await;
    let message = env.wait_condition("web", "Ready", "True", "Paused").await;
    assert_contains(&message, why);
    env.wait_condition("web", "ScalingActive", "False", "Paused").await;
    operator.wait_evaluations(4).await;
    assert_eq!(env.proxy.queries(), [""; 0]);
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[tokio::test]
async fn an_interval_below_the_minimum_of_the_operator_is_clamped_and_said_so() {
    let env = TestEnv::new("clamped").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    let _operator = env.operator_with("operator", &["--min-interval", "3"]).await;
    let began = Instant::now();
    env.autoscale("web", "Deployment", "web", "").await;
    let message = env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_contains(
        &message,
        "intervalSeconds is below the operator's minimum: evaluated every 3 s",
    );
    env.wait_evaluations(3).await;
    // The first is at once, the second on the beat that suits it, half an interval later at least.
    assert!(began.elapsed() > Duration::from_secs(7), "{:?}", began.elapsed());
}

#[tokio::test]
async fn an_edit_of_the_spec_is_evaluated_at_once() {
    let env = TestEnv::new("edited").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let _operator = env.operator().await;
    let hourly = env
        .default_spec("")
        .replace("intervalSeconds: 1\n", "intervalSeconds: 3600\n")
        .replace("maxReplicas: 10", "maxReplicas: 3");
    env.apply_autoscaler("web", "Deployment", "web", &hourly).await;
    // The first evaluation is at once as well.
    env.wait_wanted("Deployment", "web", 3).await;
    env.edit("web", json!({"spec": {"maxReplicas": 4}})).await;
    env.wait_wanted("Deployment", "web", 4).await;
    let asked = || {
        let queries = env.proxy.queries();
        queries.iter().filter(|query| query.contains(LOAD)).count()
    };
    let before = asked();
    env.edit("web", json!({"spec": {"maxReplicas": 6}})).await;
    env.wait_wanted("Deployment", "web", 5).await;
    eventually("it was asked for the metric again", DEADLINE, || async {
        asked() > before
    })
    .await;
    let generation = env.autoscalers().get("web").await.unwrap().metadata.generation;
    env.wait_status("web", "the edit is answered to", |status| {
        (status.observed_generation == generation).then_some(())
    })
    .await;
}
