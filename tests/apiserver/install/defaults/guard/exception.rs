//! The annotation `allow-lowering-to` allows one scale-down by hand, and no later one.

use acceptance::docs::marked;
use autoscaler_api::annotations::ALLOW_LOWERING_TO;
use autoscaler_testkit::wait::eventually;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use rstest::rstest;
use serde_json::json;

use super::{POLICY, create_members, stateful_set};
use crate::install::defaults::{Installer, assert_refused};
use crate::install::manifests::guard::wait_lowerable;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

/// The name of the StatefulSet and the autoscaler in the guide.
const NAME: &str = "vernemq";

/// Creates three guarded members. Their pods stay Pending, so the operator scales nothing.
async fn guarded(name: &str, mode: &str) -> TestEnv {
    let env = Installer::Manifests.env(&format!("{name}-{mode}")).await;
    env.give_rights_to_members().await;
    create_members(&env, NAME, json!({"mode": mode})).await;
    wait_lowerable(&env, NAME, 2, false).await;
    env
}

/// Sets the exception as a GitOps tool does.
async fn apply_exception(env: &TestEnv) {
    let metadata = json!({"name": NAME, "annotations": {ALLOW_LOWERING_TO: "2"}});
    let object =
        json!({"apiVersion": "metricautoscaler.dev/v1beta1", "kind": "MetricAutoscaler", "metadata": metadata});
    let apply = "apply --server-side --field-manager=gitops -f -";
    env.typed(apply, &object.to_string()).await.unwrap();
}

/// Waits until the operator has recorded the exception as open or as expired, or has dropped it.
async fn wait_open(env: &TestEnv, wanted: Option<bool>) {
    env.wait_status(NAME, &format!("the exception is open: {wanted:?}"), |status| {
        let is_open = status.lowering_exception.as_ref().map(|it| !it.expired);
        (status.effective_mode.is_some() && is_open == wanted).then_some(())
    })
    .await;
}

/// Applies the manifest with two replicas, and returns the refusal.
async fn refused_apply(env: &TestEnv) -> String {
    let outcome = env.typed("apply -f -", &stateful_set(env, NAME, 2).to_string()).await;
    let outcome = outcome.map(drop);
    assert_refused(&outcome, POLICY, &json!("two replicas"));
    outcome.unwrap_err()
}

#[rstest]
#[tokio::test]
async fn m12_exception_that_stays_in_place_allows_no_second_scale_down(#[values("Active", "Paused")] mode: &str) {
    let env = guarded("left-behind", mode).await;
    let operator = env.operator().await;
    wait_open(&env, None).await;
    apply_exception(&env).await;
    wait_open(&env, Some(true)).await;
    wait_lowerable(&env, NAME, 2, true).await;
    let manifest = stateful_set(&env, NAME, 2).to_string();
    env.typed("apply -f -", &manifest).await.unwrap();
    env.scale_by_hand("StatefulSet", NAME, 3).await;
    // The object has a generation, so the policy need not wait for the operator.
    refused_apply(&env).await;

    wait_open(&env, Some(false)).await;
    apply_exception(&env).await;
    let operator = env.restart_with_status(operator, NAME, |_| ()).await;
    operator.wait_evaluations(2).await;
    wait_lowerable(&env, NAME, 2, false).await;
    let refusal = refused_apply(&env).await;
    assert_contains(&refusal, "allow-lowering-to=2 has expired");

    // The refusal's command works without the operator, too.
    operator.process.kill();
    env.shell(refusal.split_once("first run: ").unwrap().1.lines().next().unwrap())
        .await;
    wait_lowerable(&env, NAME, 2, true).await;
    wait_lowerable(&env, NAME, 1, false).await;
    env.typed("apply -f -", &manifest).await.unwrap();
    assert_eq!(env.replicas("StatefulSet", NAME).await, 2);
}

/// Version 0.10.0 records no exception, so this is also what it leaves behind.
#[tokio::test]
async fn m12_exception_that_the_operator_finds_at_its_start_has_expired() {
    let env = guarded("inherited", "Active").await;
    apply_exception(&env).await;
    wait_lowerable(&env, NAME, 2, true).await;
    let _operator = env.operator().await;
    wait_lowerable(&env, NAME, 2, false).await;
    refused_apply(&env).await;
}

#[tokio::test]
async fn m12_unused_exception_survives_a_restart_and_expires_at_its_time() {
    let env = guarded("unused", "Paused").await;
    let operator = env.operator().await;
    wait_open(&env, None).await;
    apply_exception(&env).await;
    wait_open(&env, Some(true)).await;
    let operator = env.restart_with_status(operator, NAME, |_| ()).await;
    operator.wait_evaluations(2).await;
    wait_open(&env, Some(true)).await;
    wait_lowerable(&env, NAME, 2, true).await;

    let _operator = env
        .restart_with_status(operator, NAME, |status| {
            status.lowering_exception.as_mut().unwrap().until = Some(Time(Timestamp::UNIX_EPOCH));
        })
        .await;
    wait_lowerable(&env, NAME, 2, false).await;
    refused_apply(&env).await;
}

#[rstest]
#[tokio::test]
async fn m12_guides_commands_for_a_scale_down_by_hand_work_again_and_again(#[values("Active", "Paused")] mode: &str) {
    let env = guarded("again", mode).await;
    let _operator = env.operator().await;
    let by_hand = marked("lower-by-hand").remove(0).replace(" -n messaging", "");
    let [annotate, scale, remove] = by_hand.lines().collect::<Vec<_>>()[..] else {
        panic!("the guide does not have three commands: {by_hand}");
    };
    // A slow user lets the operator see each step.
    for is_slow in [true, false, true] {
        wait_open(&env, None).await;
        wait_lowerable(&env, NAME, 2, false).await;
        env.shell(annotate).await;
        if is_slow {
            wait_open(&env, Some(true)).await;
        }
        // The API server learns of the annotation by a watch.
        let scale = scale.strip_prefix("kubectl ").unwrap();
        eventually("the scale-down is allowed", DEADLINE, || env.typed(scale, "")).await;
        if is_slow {
            wait_open(&env, Some(false)).await;
        }
        env.shell(remove).await;
        assert_eq!(env.replicas("StatefulSet", NAME).await, 2);
        env.scale_by_hand("StatefulSet", NAME, 3).await;
    }
}
