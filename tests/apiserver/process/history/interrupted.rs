//! The operator stops between writing the scale and writing the status, or never gets the response to a write.

use autoscaler_api::GROUP;
use autoscaler_core::ChangeCause;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::process::Signal;
use autoscaler_testkit::tcp_proxy::TcpProxy;
use autoscaler_testkit::wait::eventually;
use rstest::rstest;

use super::shut_down;
use crate::gated::GatedEnv;
use crate::operator::{Operator, SHORT_API_TIMEOUT};
use crate::test_env::{DEADLINE, TestEnv, assert_contains, assert_mentions};
use autoscaler_testkit::rights::Right;

/// Returns a spec that allows 3 more pods per half hour, so that a forgotten change shows up as a second scale-up.
fn three_at_most(env: &TestEnv) -> String {
    let free = "scaleUp: {policies: [{type: Pods, value: 100, periodSeconds: 1}]}";
    let spec = env.default_spec("");
    assert_contains(&spec, free);
    spec.replace(
        free,
        "scaleUp: {policies: [{type: Pods, value: 3, periodSeconds: 1800}]}",
    )
}

/// Creates a Deployment of two replicas, and starts an operator that reaches the API server through a proxy.
async fn through_a_proxy(env: &TestEnv, load: f64) -> (TcpProxy, Operator) {
    env.set_load(load).await;
    env.workload("Deployment", "web", 2).await;
    let network = TcpProxy::start(env.plane.api_server_address());
    let operator = env
        .start_operator_via(network.address(), "operator", SHORT_API_TIMEOUT)
        .await;
    operator.wait_ready().await;
    (network, operator)
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn change_that_a_crashed_leader_did_not_record_counts_against_the_scaling_policy() {
    let env = TestEnv::new("crash-point").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    let first = env.operator_with("first", &[]).await;
    let spec = three_at_most(&env);
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    // Block status writes, so that the operator scales but is killed before it can record the change.
    let status = [Right::new(GROUP, "metricautoscalers/status", "patch")];
    env.revoke_permissions(&status).await;
    env.set_load(900.0).await;
    env.wait_wanted("Deployment", "web", 5).await;
    env.crash(first).await;
    assert_eq!(env.status("web").await.last_replicas, Some(2));
    env.restore_permissions(&status).await;

    let mark = env.mark();
    let second = env.operator_with("second", &[]).await;
    let message = env
        .wait_condition("web", "ScalingLimited", "True", "ScaleUpLimit")
        .await;
    assert_mentions(&message, &["scaleUp", "5"]);
    assert!(env.status("web").await.next_change_time.is_some());
    second.wait_evaluations(3).await;
    let changes = env.history("web").await.changes;
    let found = changes.as_slice().last().copied().unwrap();
    assert_eq!(
        (found.from.get(), found.to.get(), found.cause),
        (2, 5, ChangeCause::Foreign)
    );
    assert_eq!(env.scale_writes_since(mark).await, []);
}

#[rstest]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn scale_write_with_a_lost_response_is_not_repeated(#[values(false, true)] is_applied: bool) {
    let gated = GatedEnv::closed("no-answer").await;
    let env = &gated.env;
    let (network, operator) = through_a_proxy(env, 900.0).await;
    if is_applied {
        // Only a changed value makes the tool the sole owner of the field.
        for replicas in [1, 2] {
            let manifest = format!(
                "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: web}}\nspec: {{replicas: {replicas}}}"
            );
            let command = "apply --server-side --force-conflicts --field-manager=argocd -f -";
            env.typed(command, &manifest).await.unwrap();
        }
    }
    let mark = env.mark();
    let spec = three_at_most(env);
    env.apply_autoscaler("web", "Deployment", "web", &spec).await;
    gated.wait_for_a_write().await;
    // The API server applies the write, but the response is lost.
    network.black_hole();
    gated.open();
    env.wait_wanted("Deployment", "web", 5).await;
    eventually("the write times out", DEADLINE, || async {
        operator.metric("metric_autoscaler_scale_writes_total", "failed").await > 0.0
    })
    .await;
    network.restore();

    let message = env
        .wait_condition("web", "ScalingLimited", "True", "ScaleUpLimit")
        .await;
    assert_mentions(&message, &["scaleUp", "5"]);
    operator.wait_evaluations(3).await;
    let writes = env.scale_writes_since(mark).await;
    assert_eq!(writes.len(), 1, "{writes:?}");
    assert_eq!(env.replicas("Deployment", "web").await, 5);
    // The operator recognizes the change as its own, and reports it as usual.
    let found = env.history("web").await.changes.as_slice().last().copied().unwrap();
    assert_eq!(
        (found.from.get(), found.to.get(), found.cause),
        (2, 5, ChangeCause::Ours)
    );
    let status = env.status("web").await;
    assert!(!status.decisions.is_empty());
    for decision in &status.decisions {
        // Only the operator's own changes name a metric.
        assert_mentions(decision, &["2 -> 5", "load"]);
    }
    assert!(status.last_scale_time.is_some());
    assert_eq!(env.events("web", "SuccessfulRescale").await.len(), 1);
    if is_applied {
        assert_eq!(env.events("web", "ReplicasTakenOver").await.len(), 1);
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn lost_response_to_a_status_write_does_not_make_the_history_uncertain() {
    let gated = GatedEnv::for_status_writes("no-answer-either").await;
    let env = &gated.env;
    let (network, operator) = through_a_proxy(env, 200.0).await;
    let windowed = env
        .default_spec("")
        .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 300");
    env.apply_autoscaler("web", "Deployment", "web", &windowed).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    gated.close();
    env.set_load(500.0).await;
    gated.wait_for_a_write().await;
    // The API server stores the status, but the response is lost.
    network.black_hole();
    gated.open();
    env.wait_status("web", "the scale-up is stored", |status| {
        (status.last_replicas == Some(5)).then_some(())
    })
    .await;
    eventually("the write times out", DEADLINE, || async {
        operator
            .metric("metric_autoscaler_status_writes_total", "timeout")
            .await
            > 0.0
    })
    .await;
    network.restore();

    env.set_load(800.0).await;
    env.wait_status("web", "the next scale-up is stored", |status| {
        (status.last_replicas == Some(8)).then_some(())
    })
    .await;
    assert_eq!(env.history("web").await.uncertain_since, None);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn outdated_status_is_corrected_even_if_the_response_to_its_write_was_lost() {
    let gated = GatedEnv::for_status_writes("passed").await;
    let env = &gated.env;
    let (network, operator) = through_a_proxy(env, 200.0).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    gated.close();
    env.proxy.inject(Fault::status(503));
    gated.wait_for_a_write().await;
    network.black_hole();
    gated.open();
    env.wait_condition("web", "ScalingActive", "False", "SourceUnavailable")
        .await;
    // The source recovers, so the true status again equals the last one that the operator knows to be stored.
    env.proxy.clear();
    eventually("the write times out", DEADLINE, || async {
        operator
            .metric("metric_autoscaler_status_writes_total", "timeout")
            .await
            > 0.0
    })
    .await;
    network.restore();
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    assert_eq!(env.history("web").await.unread_since, None);
    // No write is unconfirmed now, so the operator releases the Lease and its successor need not wait ten minutes.
    shut_down(operator).await;
    let successor = env.operator_with("successor", &[]).await;
    successor.wait_evaluations(1).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn operator_finishes_and_records_a_pending_scale_write_before_it_exits() {
    let gated = GatedEnv::closed("ending").await;
    let env = &gated.env;
    env.set_load(500.0).await;
    env.workload("Deployment", "web", 2).await;
    let operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    gated.wait_for_a_write().await;
    operator.process.signal(Signal::TERM).unwrap();
    eventually("the operator has logged the signal", DEADLINE, || async {
        operator.process.log_tail(1_000).contains("shutdown signal")
    })
    .await;
    gated.open();
    let ended = operator.process.wait_exit(DEADLINE).await;
    assert!(ended.is_some_and(|status| status.success()), "{ended:?}");

    assert_eq!(env.replicas("Deployment", "web").await, 5);
    assert_eq!(env.status("web").await.last_replicas, Some(5));
    let last = env.history("web").await.changes.as_slice().last().copied().unwrap();
    assert_eq!((last.from.get(), last.to.get(), last.cause), (2, 5, ChangeCause::Ours));
    // The Lease was released, so the successor need not wait ten minutes for it to expire.
    let successor = env.operator_with("successor", &[]).await;
    successor.wait_evaluations(2).await;
}
