//! A real broker leaves while Prometheus scrapes only the Ready pods (M5).

use serde_json::json;

use super::devices::Devices;
use super::{Brokers, PORT, Pods};
use crate::test_env::assert_contains;

/// Enough for the step `move` to last for many evaluations.
const CLIENTS: u32 = 1500;

/// One broker can take all clients. If the operator assumed the target value for the leaver, it would recommend two.
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m5_leaver_that_is_no_longer_scraped_does_not_abort_its_leave() {
    let brokers = Brokers::start_with(2, "noauth", Pods::WithExampleProbes).await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    let devices = Devices::new("device");
    devices.traffic().endpoints = vec![brokers.address(0)];
    let ids = (0..CLIENTS).map(|number| format!("device-{number}"));
    let _clients = devices.start(brokers.address(1), ids).await;
    brokers.wait_subscriptions(0, CLIENTS).await;

    let query = format!(
        r#"sum by (namespace, pod) (vernemq_total_active_connections{{namespace="{}"}})"#,
        env.namespace
    );
    let scraped = format!("count({query})");
    env.prometheus.wait_for(&scraped, |pods| pods >= 2.0).await;
    let source = json!({"query": query, "perPod": {}});
    let metric = json!({"name": "connections", "prometheus": source, "target": {"averageValue": 3 * CLIENTS}});
    let spec = json!({"metrics": [metric], "membership": {"profileName": "vernemq"}});
    let operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "broker", spec)).await;

    cluster.wait_unready(1).await;
    let leaver = (brokers.address(1), PORT).into();
    env.prometheus.remove_target("vernemq", leaver).unwrap();
    env.prometheus.wait_for(&scraped, |pods| pods < 2.0).await;
    operator.wait_evaluations(5).await;
    assert_contains(&env.status("broker").await.summary.unwrap(), "step move");

    cluster.wait_left(2).await;
    assert_eq!(cluster.warnings().await, [""; 0]);
    assert_eq!(devices.traffic().lost_sessions, 0);
}
