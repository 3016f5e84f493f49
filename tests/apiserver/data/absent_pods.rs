//! Pods that cannot be scheduled are no outage, but pods that run and fail are one (R2).

use rstest::rstest;
use serde_json::json;

use super::suppliers::turn_unready;
use crate::targets::rollout::set_node_selector;
use crate::test_env::TestEnv;

/// Seven of ten pods are away, and each of the others can serve a load of 100.
#[rstest]
#[case::pending_beside_spare_capacity(true, 150.0, None)]
#[case::pending_beside_busy_pods(true, 300.0, Some("up to 7 of the target's pods were not Ready"))]
#[case::failing_beside_slow_pods(false, 150.0, Some("fewer than half"))]
#[tokio::test]
async fn r2_most_pods_being_away_blocks_a_scale_down_only_if_they_fail_or_the_others_are_busy(
    #[case] are_pending: bool,
    #[case] load: f64,
    #[case] cause: Option<&str>,
) {
    let env = TestEnv::new("absent").await;
    // A new template starts no rollout in a ReplicaSet.
    env.workload("ReplicaSet", "web", 10).await;
    env.set_load(1000.0).await;
    let operator = env.operator().await;
    // The operator cannot tell who supplies this query's series.
    let query = format!(r#"sum({{__name__=~"load|none",namespace="{}"}})"#, env.namespace);
    let metric = json!({"prometheus": {"query": query, "lookBackSeconds": 1}, "target": {"averageValue": 100}});
    env.create(&env.beta("ReplicaSet", "web", json!({"metrics": [metric]})))
        .await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    if are_pending {
        set_node_selector(&env, "ReplicaSet", json!({"nowhere": "to-be-found"})).await;
        let pods = env.typed("get pods -o name", "").await.unwrap();
        let evicted: Vec<&str> = pods.lines().take(7).collect();
        env.typed(&format!("delete {}", evicted.join(" ")), "").await.unwrap();
    } else {
        turn_unready(&env, 7).await;
    }
    env.wait_summary_mentions("web", &["3 of 10"]).await;
    env.set_load(load).await;
    match cause {
        None => env.wait_wanted("ReplicaSet", "web", 2).await,
        Some(cause) => {
            env.wait_summary_mentions("web", &["10 replicas stay", cause]).await;
            operator.wait_evaluations(3).await;
            assert_eq!(env.replicas("ReplicaSet", "web").await, 10);
        }
    }
}
