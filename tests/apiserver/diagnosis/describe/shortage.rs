//! Tests that the status shows why pods are missing after a scale-up, and since when.

use std::time::Duration;

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use rstest::rstest;

use crate::test_env::TestEnv;

/// Both kinds are tested, because a Deployment reports why it cannot create pods in its status, and a `StatefulSet` in
/// an event.
#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn cause_of_missing_pods_is_reported_after_two_minutes(#[case] kind: &str) {
    let env = TestEnv::new("quota").await;
    env.set_load(500.0).await;
    let quota = format!(
        "apiVersion: v1\nkind: ResourceQuota\nmetadata: {{name: few, namespace: {}}}\nspec: {{hard: {{pods: 2}}}}\n",
        env.namespace
    );
    env.create(&quota).await;
    env.workload(kind, "web", 2).await;
    let operator = env.operator().await;
    env.autoscale("web", kind, "web", "").await;
    env.wait_wanted(kind, "web", 5).await;
    let since = Some(Time(Timestamp::now() - Duration::from_secs(90)));
    let _operator = env
        .restart_with_status(operator, "web", |status| status.not_ready_since = since)
        .await;
    let cause = "exceeded quota: few, requested: pods=1, used: pods=2, limited: pods=2";
    env.wait_summary_mentions("web", &["2 of 5 replicas", cause]).await;
    assert!(env.status("web").await.not_ready_since.is_some());
}
