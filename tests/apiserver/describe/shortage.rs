//! Tests that the status shows why pods are missing after a scale-up, and since when.

use std::time::Duration;

use autoscaler_testkit::wait::eventually;
use rstest::rstest;

use crate::test_env::{TestEnv, assert_contains};

/// Both kinds are tested, because a Deployment reports why it cannot create pods in its status, and a `StatefulSet` in
/// an event.
#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[tokio::test]
async fn cause_of_missing_pods_is_reported_after_two_minutes(#[case] kind: &str) {
    let env = TestEnv::new("quota").await;
    env.set_load(500.0).await;
    let quota = format!(
        "apiVersion: v1\nkind: ResourceQuota\nmetadata: {{name: few, namespace: {}}}\nspec: {{hard: {{pods: 2}}}}\n",
        env.namespace
    );
    env.create(&quota).await;
    env.workload(kind, "web", 2).await;
    let _operator = env.operator().await;
    env.autoscale("web", kind, "web", "").await;
    env.wait_wanted(kind, "web", 5).await;
    let status = eventually("the shortage is reported", Duration::from_mins(5), || async {
        let status = env.status("web").await;
        let is_reported = status.not_ready_since.is_some();
        if is_reported {
            Ok(status)
        } else {
            Err(format!("{status:#?}"))
        }
    })
    .await;
    let summary = status.summary.unwrap();
    assert_contains(&summary, "2 of 5 replicas");
    assert_contains(
        &summary,
        "exceeded quota: few, requested: pods=1, used: pods=2, limited: pods=2",
    );
}
