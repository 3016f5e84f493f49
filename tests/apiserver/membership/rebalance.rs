//! `spec.rebalance` with a `MembershipProfile` object, on simulated brokers (M23).

use std::cell::Cell;

use autoscaler_testkit::wait::eventually;
use rstest::rstest;
use serde_json::json;

use super::crash_case::CrashCase;
use super::member_cluster::TIMEOUT;
use crate::test_env::{TestEnv, assert_contains};

#[rstest]
#[case::for_the_load(3, 1)]
#[case::for_a_schedule(1, 3)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m23_clients_move_to_the_new_brokers_after_the_last_join(#[case] recommended: u32, #[case] scheduled: u32) {
    let case = CrashCase::new("rebalance", 1, 15).await;
    let cluster = &case.cluster;
    let env = &cluster.env;
    let first = case.broker(0).unwrap();
    for number in 0..59 {
        first.connect(&format!("device-{number}")).await.unwrap();
    }
    first.connect("device-9|").await.unwrap();
    let _operator = env.operator().await;
    case.recommend(recommended).await;
    let metric = json!({"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    let spec = json!({
        "metrics": [metric], "membership": {"profileName": env.namespace}, "rebalance": {},
        "timeZone": "UTC", "schedules": [{"name": "day", "minReplicas": scheduled, "from": "00:00", "until": "24:00"}],
    });
    env.create(&env.beta("StatefulSet", "broker", spec)).await;

    // Each disconnected client reconnects to the next broker in turn.
    let turn = Cell::new(0);
    eventually("the clients are balanced", TIMEOUT, || async {
        for queue in first.inside().await.unwrap().queues {
            if !queue.is_online && queue.client.starts_with("device-") {
                turn.set((turn.get() + 1) % 3);
                case.broker(turn.get()).unwrap().connect(&queue.client).await.unwrap();
            }
        }
        assert_eq!(env.events("broker", "RebalanceStopped").await, []);
        !env.events("broker", "ClientsBalanced").await.is_empty()
    })
    .await;

    let message = cluster.wait("AbleToRebalance", "True", "ClientsBalanced").await;
    assert_contains(&message, "were 60, 0, 0");
    for ordinal in 0..3 {
        let queues = case.broker(ordinal).unwrap().inside().await.unwrap().queues;
        assert!(queues.iter().filter(|queue| queue.is_online).count() <= 24, "{message}");
    }
    let stored = env
        .plane
        .kubectl(&[
            "get",
            "mas",
            "broker",
            "-n",
            &env.namespace,
            "-o",
            "jsonpath={.status.rebalance}",
        ])
        .await;
    assert_contains(&stored.unwrap().stdout, "lastTime");
    assert_eq!(env.events("broker", "Rebalancing").await.len(), 1);
    assert_eq!(
        cluster.calls("client-id=device-9%7C") + cluster.calls("client-id=client-0"),
        0
    );
}

#[tokio::test]
async fn m23_api_server_rejects_a_rebalance_without_membership_or_at_too_high_a_rate() {
    let env = TestEnv::new("rebalance-field").await;
    let too_fast = json!({"membership": {"profileName": "vernemq"}, "rebalance": {"clientsPerSecond": 33}});
    for (spec, cause) in [
        (json!({"rebalance": {}}), "requires membership"),
        (too_fast, "clientsPerSecond"),
    ] {
        let applied = env.typed("apply -f -", &env.beta("StatefulSet", "broker", spec)).await;
        assert_contains(&applied.unwrap_err(), cause);
    }
}
