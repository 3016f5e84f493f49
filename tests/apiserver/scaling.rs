//! Each built-in kind of target scales up and down with its metric.

use rstest::rstest;

use crate::test_env::TestEnv;

#[rstest]
#[case("Deployment")]
#[case("StatefulSet")]
#[case("ReplicaSet")]
#[tokio::test]
async fn target_scales_up_and_down_with_its_metric(#[case] kind: &str) {
    let env = TestEnv::new("follow").await;
    env.set_load(200.0).await;
    env.workload(kind, "web", 2).await;
    let _operator = env.operator().await;
    env.autoscale("web", kind, "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.set_load(500.0).await;
    env.wait_replicas(kind, "web", 5).await;
    env.set_load(100.0).await;
    env.wait_replicas(kind, "web", 1).await;
}
