//! Another tool repeatedly reverts the replica count that the operator sets (R22).

use jiff::{SignedDuration, Timestamp};
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::plugin::as_admin;
use crate::process::history::restart::later;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions};

/// Waits until the operator has written `wanted`, and then resets the count as a tool does.
async fn revert(env: &TestEnv, wanted: u32, to: u32) {
    env.wait_wanted("Deployment", "web", wanted).await;
    let parameters = PatchParams {
        field_manager: Some("flux".to_owned()),
        ..PatchParams::default()
    };
    let back = Patch::Merge(json!({"spec": {"replicas": to}}));
    env.api("Deployment").patch("web", &parameters, &back).await.unwrap();
}

/// Restarts the operator with a history that is older by `seconds`.
async fn after(env: &TestEnv, operator: Operator, seconds: i64) -> Operator {
    env.restart_with_status(operator, "web", |status| {
        status.history = status
            .history
            .as_deref()
            .map(|history| later(history, -1_000 * seconds));
    })
    .await
}

#[tokio::test]
async fn r22_operator_only_scales_up_after_a_tool_reverts_two_changes() {
    let env = TestEnv::new("war").await;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    for _ in 0..2 {
        revert(&env, 5, 2).await;
    }
    let message = env.wait_condition("web", "Ready", "False", "Contended").await;
    assert_mentions(&message, &["flux", "spec.replicas", "2", "do not just remove"]);
    env.wait_wanted("Deployment", "web", 5).await;

    // The added replica stays for now, and its writer is not blamed.
    env.scale_by_hand("Deployment", "web", 6).await;
    let summary = env
        .wait_summary("web", "ScalingLimited", "True", "ScaleDownLimit")
        .await;
    assert_mentions(&summary, &["holding at 6", "flux"]);
    assert!(!summary.contains("kubectl"), "{summary}");

    let _operator = after(&env, operator, 65).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.wait_wanted("Deployment", "web", 5).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r22_writer_that_resets_the_count_every_minute_is_corrected_and_named_in_a_warning() {
    let env = TestEnv::new("slow-resets").await;
    env.set_load(800.0).await;
    env.workload("Deployment", "web", 4).await;
    let mut operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_wanted("Deployment", "web", 8).await;
    for warnings in [0, 1] {
        operator = after(&env, operator, 60).await;
        operator.wait_evaluations(2).await;
        env.scale_by_hand("Deployment", "web", 4).await;
        env.wait_wanted("Deployment", "web", 8).await;
        operator.wait_evaluations(3).await;
        assert_eq!(env.events("web", "ReplicasReset").await.len(), warnings);
    }
    let event = env.events("web", "ReplicasReset").await.remove(0);
    assert_eq!(event.type_.unwrap(), "Warning");
    assert_mentions(&event.message.unwrap(), &["kubectl", "8 to 4"]);
    env.wait_condition("web", "ReplicasKept", "False", "RepeatedResets")
        .await;
}

#[tokio::test]
async fn r22_tool_that_resets_the_count_every_hour_is_listed_as_a_problem_until_it_stops() {
    let env = TestEnv::new("hourly-resets").await;
    env.set_load(800.0).await;
    env.workload("Deployment", "web", 2).await;
    let mut operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    let problems = async || as_admin(&env, "list --problems").await.1;
    let set_reset = async |field: &str, minutes_ago| {
        let time = (Timestamp::now() - SignedDuration::from_mins(minutes_ago))
            .strftime("%FT%TZ")
            .to_string();
        let patch = Patch::Merge(json!({"status": {"replicasReset": {field: time}}}));
        let patched = env
            .autoscalers()
            .patch_status("web", &PatchParams::default(), &patch)
            .await;
        patched.unwrap();
    };
    for round in ["first", "second"] {
        env.wait_wanted("Deployment", "web", 8).await;
        operator = after(&env, operator, 3_600).await;
        operator.wait_evaluations(2).await;
        assert!(!problems().await.contains("web"), "before the {round} reset");
        let template = json!({"metadata": {"annotations": {"release": round}}});
        let patch = Patch::Merge(json!({"spec": {"replicas": 7, "template": template}}));
        let parameters = PatchParams {
            field_manager: Some("flux".to_owned()),
            ..PatchParams::default()
        };
        env.api("Deployment").patch("web", &parameters, &patch).await.unwrap();
        env.wait_wanted("Deployment", "web", 8).await;
        if round == "first" {
            operator.wait_evaluations(2).await;
            operator.process.terminate(DEADLINE).await.unwrap();
            set_reset("lastTime", 60).await;
            operator = env.operator().await;
            operator.wait_evaluations(2).await;
        }
    }
    env.wait_condition("web", "ReplicasKept", "False", "RepeatedResets")
        .await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_mentions(&problems().await, &["RepeatedResets", "flux", "8 to 7"]);

    // The next leader goes on reporting it.
    operator.wait_evaluations(2).await;
    operator = after(&env, operator, 3_600).await;
    operator.wait_evaluations(2).await;
    assert_mentions(&problems().await, &["RepeatedResets"]);

    operator.process.terminate(DEADLINE).await.unwrap();
    set_reset("repeatedUntil", 1).await;
    let _operator = env.operator().await;
    env.wait_status("web", "ReplicasKept is removed", |status| {
        status
            .conditions
            .iter()
            .all(|it| it.type_ != "ReplicasKept")
            .then_some(())
    })
    .await;
}
