//! `spec.busyPods` (R34) with the real operator and the real workload controllers. `crates/core` tests the choice of pods.

mod disturbed;
pub(crate) mod workers;

use autoscaler_testkit::fault_proxy::Fault;
use rstest::rstest;
use serde_json::json;

use self::workers::{JOBS, Workers};
use crate::test_env::{TestEnv, assert_mentions};

#[tokio::test]
async fn r34_deployment_loses_only_idle_pods_and_they_are_marked_first() {
    let workers = Workers::deployment("busy", &[1, 0, 1, 1, 0, 2, 0, 1]).await;
    let env = &workers.env;
    let (mark, operator) = (env.mark(), env.operator().await);
    workers.autoscale(200.0, 3600).await;
    workers.wait_left(&[0, 2, 3, 5, 7]).await;
    let message = workers.wait_held().await;
    assert_mentions(&message, &["5 pods", &workers.pods[0], &workers.pods[7], "2"]);
    let status = env.status("web").await;
    let wait = status
        .next_change_time
        .unwrap()
        .0
        .duration_since(status.scale_down_waiting_since.unwrap().0);
    assert_eq!(wait.as_secs(), 3600);

    // The controller rarely exposes a wrong order, so check the requests themselves.
    let mut writes = env.all_requests_since(mark).await;
    writes.retain(|it| it.verb == "patch" && it.subresource != "status" && !it.uri.contains("dryRun"));
    let written: Vec<_> = writes.iter().map(|request| request.resource.as_str()).collect();
    assert_eq!(written, ["pods", "pods", "pods", "deployments"]);

    workers.set_jobs(&[0, 0, 1, 0, 0, 0, 0, 0]).await;
    env.wait_replicas("Deployment", "web", 2).await;
    assert!(workers.costs().await.contains_key(&workers.pods[2]));
    env.wait_status("web", "the wait has ended", |it| {
        it.scale_down_waiting_since.is_none().then_some(())
    })
    .await;
    operator.wait_evaluations(3).await;
    workers.wait_costs(&[]).await;
    let at_rest = env.mark();
    operator.wait_evaluations(4).await;
    assert!(
        env.all_requests_since(at_rest)
            .await
            .iter()
            .all(|it| it.resource == "leases" || it.verb == "watch")
    );
    assert!(
        operator
            .metric("metric_autoscaler_unexpected_pod_removals_total", "")
            .await
            < 1.0
    );
    assert!(env.events("web", "BusyPodsRemoved").await.is_empty());
}

#[tokio::test]
async fn r34_stateful_set_stops_at_its_highest_busy_ordinal_without_a_permission_on_pods() {
    let env = TestEnv::new("busy-ordinals").await;
    let manifest = env.workload_manifest("StatefulSet", "web", 5);
    env.create(&manifest.replace("  serviceName", "  ordinals: {start: 3}\n  serviceName"))
        .await;
    let workers = Workers::from_workload(env, "StatefulSet", &[0, 1, 1, 0, 0]).await;
    let _operator = workers.env.operator().await;
    workers.autoscale(100.0, 3600).await;
    workers.wait_left(&[0, 1, 2]).await;
    assert_mentions(&workers.wait_held().await, &["web-4", "web-5"]);
    workers.set_jobs(&[0, 0, 0]).await;
    workers.wait_left(&[0]).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_least_busy_pods_go_when_the_wait_ends() {
    let workers = Workers::deployment("busy-overdue", &[5, 1, 9, 2]).await;
    let env = &workers.env;
    let _operator = env.operator().await;
    workers.autoscale(200.0, 1).await;
    workers.wait_left(&[0, 2]).await;
    let event = workers.wait_event("BusyPodsRemoved").await;
    assert_eq!(event.type_.as_deref(), Some("Warning"));
    assert_mentions(&event.message.unwrap(), &["2 pods", &workers.pods[1], &workers.pods[3]]);
}

#[rstest]
#[case::failed_probe(format!("timestamp({JOBS}"), Fault::status(422), &["a probe", "422"])]
#[case::hanging_query(JOBS.to_owned(), Fault::Hang, &["no response within"])]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_unusable_query_is_explained_and_blocks_no_scale_up(
    #[case] query: String,
    #[case] fault: Fault,
    #[case] terms: &[&str],
) {
    let workers = Workers::deployment("busy-cause", &[1, 0, 0]).await;
    let env = &workers.env;
    env.proxy.inject_for(&query, fault);
    let _operator = env.operator().await;
    workers.autoscale(100.0, 3600).await;
    let message = env.wait_condition("web", "AbleToSelectPods", "False", "BusyPodsUnknown");
    assert_mentions(&message.await, terms);
    env.set_load(500.0).await;
    env.wait_wanted("Deployment", "web", 5).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r34_status_says_what_to_grant_before_a_scale_down_needs_it() {
    let env = TestEnv::new("busy-forbidden").await;
    env.rights_are_missing();
    env.create_workload("Deployment", "web", 3).await;
    let workers = Workers::from_workload(env, "Deployment", &[1, 0, 0]).await;
    let env = &workers.env;
    let _operator = env.operator().await;
    workers.autoscale(300.0, 3600).await;
    let message = env
        .wait_condition("web", "AbleToSelectPods", "False", "CannotMarkPods")
        .await;
    env.set_load(100.0).await;
    workers.wait_held().await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);

    env.install_pod_guard().await;
    let (_, command) = message.split_once("run kubectl ").unwrap();
    env.typed(command, "").await.unwrap();
    workers.wait_left(&[0]).await;
    env.wait_condition("web", "AbleToSelectPods", "True", "IdlePodsFirst")
        .await;
}

#[tokio::test]
async fn r34_dry_run_names_the_pods_and_patches_none() {
    let workers = Workers::deployment("busy-dry", &[1, 0, 1]).await;
    let env = &workers.env;
    workers.autoscale(200.0, 3600).await;
    env.edit("web", json!({"spec": {"mode": "DryRun"}})).await;
    let (mark, operator) = (env.mark(), env.operator().await);
    env.wait_summary_mentions("web", &["3 to 2", &workers.pods[1]]).await;
    operator.wait_evaluations(3).await;
    let requests = env.all_requests_since(mark).await;
    assert!(
        requests
            .iter()
            .all(|it| it.verb != "patch" || it.subresource == "status")
    );
}

#[tokio::test]
async fn r34_autoscaler_without_the_new_fields_sends_no_request_about_pods() {
    let env = TestEnv::new("busy-unused").await;
    env.workload("Deployment", "web", 3).await;
    env.set_load(100.0).await;
    let (mark, _operator) = (env.mark(), env.operator().await);
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_replicas("Deployment", "web", 1).await;
    env.wait_condition("web", "ScalingLimited", "False", "DesiredWithinRange")
        .await;
    let requests = env.all_requests_since(mark).await;
    assert!(requests.iter().all(|request| request.resource != "pods"));
    assert_eq!(env.status("web").await.conditions.len(), 4);
}

#[tokio::test]
async fn r34_api_server_rejects_a_missing_or_excessive_wait_and_membership() {
    let env = TestEnv::new("busy-admission").await;
    let members = json!({"profileName": "vernemq"});
    for (fields, expected) in [
        (json!({"busyPods": {"query": "a"}}), "maxWaitSeconds"),
        (json!({"busyPods": {"query": "a", "maxWaitSeconds": 86_401}}), "86400"),
        (
            json!({"busyPods": {"query": "a", "maxWaitSeconds": 0}, "membership": members}),
            "drains",
        ),
        (json!({"maxReplicasFrom": {"query": ""}}), "maxReplicasFrom.query"),
    ] {
        let manifest = env.beta("StatefulSet", "web", fields);
        let error = env.typed("create --dry-run=server -f -", &manifest).await.unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}
