//! What a `PodDisruptionBudget` allows during a leave, as the real disruption controller and eviction API decide it.

use autoscaler_testkit::process::Signal;
use autoscaler_testkit::recorder::Side;
use autoscaler_testkit::wait::eventually;
use kube::api::{EvictParams, PostParams};

use super::member_cluster::{MemberCluster, PATIENCE};

const BUDGET: &str = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: broker, namespace: NAMESPACE}, \
    spec: {maxUnavailable: 1, selector: {matchLabels: {app: broker}}}}";

#[tokio::test]
async fn a_budget_allows_another_eviction_for_as_long_as_the_leaving_pod_is_ready() {
    let cluster = MemberCluster::new("budget", 3).await;
    cluster
        .env
        .create(&BUDGET.replace("NAMESPACE", &cluster.env.namespace))
        .await;
    let _operator = cluster.env.operator().await;
    let log = cluster.kubelet.log();
    let mut commit = log.hold(Side::Before, |call| call.path.contains("--kill_sessions"));
    cluster.autoscale(200.0).await;
    commit.reached(PATIENCE).await.unwrap();

    let dry_run = EvictParams {
        post_options: PostParams {
            dry_run: true,
            ..PostParams::default()
        },
        ..EvictParams::default()
    };
    let evict = async || cluster.pods().evict("broker-0", &dry_run).await;
    evict().await.unwrap();

    // Its readiness probe times out.
    let stopped = cluster.kubelet.signal(&cluster.env.namespace, "broker-2", Signal::STOP);
    stopped.unwrap();
    eventually("the eviction is refused", PATIENCE, || async {
        evict()
            .await
            .is_err_and(|error| error.to_string().contains("disruption budget"))
    })
    .await;
}
