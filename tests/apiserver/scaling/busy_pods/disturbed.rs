//! A scale-down with `spec.busyPods` that a crash, a rollout, another writer or an edit disturbs (R34).

use autoscaler_testkit::rights::Right;
use kube::api::{DeleteParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::{Value, json};

use super::workers::{MARK, Workers};
use crate::test_env::{Operator, assert_mentions};

fn scaling() -> [Right; 1] {
    [Right::new("apps", "deployments/scale", "patch")]
}

/// Starts a scale-down to 2 that stops between marking and lowering, because the operator may not scale.
async fn stop_after_marking(workers: &Workers) -> Operator {
    workers.env.revoke_permissions(&scaling()).await;
    let operator = workers.env.operator().await;
    workers.autoscale(200.0, 3600).await;
    workers
        .env
        .wait_condition("web", "AbleToScale", "False", "Forbidden")
        .await;
    operator
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_new_leader_unmarks_a_pod_that_became_busy_after_a_crash() {
    let workers = Workers::deployment("busy-crash", &[0, 0, 1, 1]).await;
    let operator = stop_after_marking(&workers).await;
    workers.wait_costs(&[(0, MARK), (1, MARK)]).await;
    workers.env.crash(operator).await;
    workers.set_jobs(&[1, 0, 0, 1]).await;
    workers.env.restore_permissions(&scaling()).await;
    let _operator = workers.env.operator().await;
    workers.wait_left(&[0, 3]).await;
    workers.wait_costs(&[]).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_scale_down_waits_for_all_pods_while_two_replica_sets_have_pods() {
    let workers = Workers::deployment("busy-rollout", &[0, 1, 0, 0]).await;
    let env = &workers.env;
    let operator = stop_after_marking(&workers).await;
    // The new pods never count as available, so all old pods stay.
    let rollout = json!({"spec": {
        "minReadySeconds": 3000, "progressDeadlineSeconds": 3600,
        "strategy": {"rollingUpdate": {"maxSurge": "100%", "maxUnavailable": 0}},
        "template": {"metadata": {"labels": {"version": "2"}}},
    }});
    let (api, parameters) = (env.api("Deployment"), PatchParams::default());
    api.patch("web", &parameters, &Patch::Merge(rollout)).await.unwrap();
    env.wait_summary_mentions("web", &["old pods remain"]).await;
    // R18 does not block the scale-down of a paused rollout.
    let pause = Patch::Merge(json!({"spec": {"paused": true}}));
    api.patch("web", &parameters, &pause).await.unwrap();
    env.wait_summary_mentions("web", &["5 pods", "ReplicaSet"]).await;
    env.restore_permissions(&scaling()).await;
    workers.wait_costs(&[]).await;
    for pod in workers.costs().await.keys().filter(|pod| !workers.pods.contains(pod)) {
        env.exporter.set(&format!("worker_jobs_running{{pod=\"{pod}\"}}"), 0.0);
    }
    operator.wait_evaluations(5).await;
    assert_mentions(&workers.wait_held().await, &[&workers.pods[1]]);
    assert_eq!(env.replicas("Deployment", "web").await, 4);
    workers.set_jobs(&[0, 0]).await;
    env.wait_wanted("Deployment", "web", 2).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_other_writers_costs_are_respected_reported_and_restored() {
    let workers = Workers::deployment("busy-writer", &[1, 0, 1]).await;
    let env = &workers.env;
    workers.set_cost(0, "-2000000").await;
    workers.set_cost(1, "7").await;
    let operator = env.operator().await;
    workers.autoscale(200.0, 3600).await;
    workers.wait_costs(&[(0, "-2000000"), (1, MARK)]).await;
    operator.wait_evaluations(6).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);

    workers.set_cost(1, "9").await;
    let overwritten = env.wait_condition("web", "AbleToSelectPods", "False", "DeletionCostOverwritten");
    assert_mentions(&overwritten.await, &[&workers.pods[1]]);
    workers.wait_costs(&[(0, "-2000000"), (1, MARK)]).await;
    env.set_load(300.0).await;
    workers.wait_costs(&[(0, "-2000000"), (1, "9")]).await;

    // Ordinary costs of another tool do not prevent a scale-down.
    workers.set_cost(0, "-50").await;
    env.set_load(200.0).await;
    workers.wait_left(&[0, 2]).await;
    workers.wait_costs(&[(0, "-50")]).await;
}

#[rstest]
#[case::deletion(None)]
#[case::pause(Some(json!({"mode": "Paused"})))]
#[case::dry_run(Some(json!({"mode": "DryRun"})))]
#[case::field_removed(Some(json!({"busyPods": null, "minReplicas": 4})))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_marks_are_removed_when_the_autoscaler_stops(#[case] edit: Option<Value>) {
    let workers = Workers::deployment("busy-stop", &[0, 0, 1, 1]).await;
    let env = &workers.env;
    workers.set_cost(1, "7").await;
    let _operator = stop_after_marking(&workers).await;
    workers.wait_costs(&[(0, MARK), (1, MARK)]).await;
    match edit {
        Some(spec) => env.edit("web", json!({"spec": spec})).await,
        None => drop(env.autoscalers().delete("web", &DeleteParams::default()).await.unwrap()),
    }
    workers.wait_costs(&[(1, "7")]).await;
    env.restore_permissions(&scaling()).await;
    assert_eq!(workers.costs().await.len(), 4);
}
