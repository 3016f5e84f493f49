//! Evictions under a `PodDisruptionBudget` during a leave, with the real disruption controller and eviction API.

use autoscaler_testkit::process::Signal;
use autoscaler_testkit::recorder::Side;
use autoscaler_testkit::wait::eventually;
use kube::api::{EvictParams, PostParams};
use serde_json::json;

use crate::membership::member_cluster::{MemberCluster, TIMEOUT};

const BUDGET: &str = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: broker, namespace: NAMESPACE}, \
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: broker}}}}";

#[tokio::test]
#[ignore = "slow: make test-membership"]
async fn disruption_budget_allows_an_eviction_while_the_leaving_pod_is_still_ready() {
    let ping = json!({"httpGet": {"path": "/health/ping", "port": 8888}, "periodSeconds": 1, "failureThreshold": 1});
    let cluster = MemberCluster::with_options("budget", 3, |it| it.probes = json!({"readinessProbe": ping})).await;
    cluster
        .env
        .create(&BUDGET.replace("NAMESPACE", &cluster.env.namespace))
        .await;
    let _operator = cluster.env.operator().await;
    let log = cluster.kubelet.log();
    let mut commit = log.hold(Side::Before, |call| call.path.contains("--kill_sessions"));
    cluster.autoscale(200.0).await;
    cluster.ignore_gates("readiness-probe").await;
    commit.reached(TIMEOUT).await.unwrap();

    let dry_run = EvictParams {
        post_options: PostParams {
            dry_run: true,
            ..PostParams::default()
        },
        ..EvictParams::default()
    };
    let evict = async || cluster.pods().evict("broker-0", &dry_run).await;
    evict().await.unwrap();

    // The readiness probe of the stopped broker times out.
    let stopped = cluster.kubelet.signal(&cluster.env.namespace, "broker-2", Signal::STOP);
    stopped.unwrap();
    eventually("the eviction is denied", TIMEOUT, || async {
        evict()
            .await
            .is_err_and(|error| error.to_string().contains("disruption budget"))
    })
    .await;
}
