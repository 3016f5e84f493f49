//! A Prometheus pair behind Thanos, with the settings of the install guide (R3).

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::prometheus::{Prometheus, PrometheusOptions};
use autoscaler_testkit::thanos::Thanos;
use serde_json::json;

use crate::test_env::TestEnv;

#[tokio::test]
#[ignore = "needs Thanos: make test-backends"]
async fn r3_target_scales_up_but_not_down_while_one_server_of_a_pair_is_away() {
    let mut env = TestEnv::new("pair").await;
    let exporter = Exporter::start();
    exporter.set("load", 200.0);
    let server = async |replica| {
        let global = json!({"external_labels": {"prometheus": "main", "replica": replica}});
        let options = PrometheusOptions::default().with_section("global", global);
        let server = Prometheus::start(options).await.unwrap();
        server.add_target("exporter", exporter.address(), &[]).unwrap();
        server
    };
    let pair = [server("a").await, server("b").await];
    let thanos = Thanos::start(&pair.each_ref(), &env.directory).await.unwrap();
    env.source = Some(format!("http://{}", thanos.address));
    env.workload("Deployment", "web", 2).await;
    let operator = env.operator().await;
    let metric = json!({"prometheus": {"query": "sum(load)"}, "target": {"averageValue": 100}});
    env.create(&env.beta("Deployment", "web", json!({"metrics": [metric]})))
        .await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;

    let away = [&pair[0].server, &thanos.sidecars[0]];
    for process in away {
        process.stop().await;
    }
    exporter.set("load", 500.0);
    env.wait_wanted("Deployment", "web", 5).await;
    exporter.set("load", 100.0);
    env.wait_summary_mentions("web", &["holding at 5", "the source warns"])
        .await;
    operator.wait_evaluations(10).await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);

    for process in away {
        process.start().await.unwrap();
    }
    env.wait_wanted("Deployment", "web", 1).await;
}
