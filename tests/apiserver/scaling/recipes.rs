//! Runs each recipe of `docs/guide/autoscaler.md`, and with them `spec.maxReplicasFrom` (R35). The tests export the series
//! of kube-state-metrics and Kafka themselves. `tests/cluster/recipes.rs` covers the real kube-state-metrics.

use std::time::Duration;

use acceptance::docs::{marked, spec_of};
use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::fault_proxy::Fault;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::wait::eventually;
use serde_json::json;

use crate::brokers;
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_mentions};

const WEB_REPLICAS: &str = r#"kube_deployment_spec_replicas{deployment="web"}"#;
const PARTITIONS: &str = r#"kafka_topic_partitions{topic="orders"}"#;

/// Starts the Deployment `web`, and an autoscaler with the recipe and the load as its first metric.
async fn start(env: &TestEnv, recipe: &[String], replicas: u32) -> Operator {
    env.workload("Deployment", "web", replicas).await;
    env.set_load(100.0 * f64::from(replicas)).await;
    let mut spec = spec_of(recipe, &env.namespace);
    let load = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    let others = spec["metrics"].as_array().cloned().unwrap_or_default();
    spec["metrics"] = [load].into_iter().chain(others).collect();
    env.create(&env.beta("Deployment", "web", spec)).await;
    env.operator().await
}

/// Waits until the cap limits the recommendation `wanted` to `cap`, and the Deployment has that many replicas.
async fn wait_capped(env: &TestEnv, wanted: u32, cap: u32) {
    env.wait_summary_mentions("web", &[&format!("{wanted} at {cap}")]).await;
    env.wait_wanted("Deployment", "web", cap).await;
    let message = env
        .wait_condition("web", "ScalingLimited", "True", "CappedByQuery")
        .await;
    assert_mentions(&message, &[&wanted.to_string(), &cap.to_string()]);
}

/// Creates an environment whose Prometheus fires `alert` while the gauge `trouble` is 1.
async fn with_alert(name: &str, alert: &str) -> TestEnv {
    let file = crate::shared::plane().await.directory().join(format!("{name}.rules"));
    let group = json!({"name": "test", "interval": "1s", "rules": [{"alert": alert, "expr": "trouble == 1"}]});
    std::fs::write(&file, json!({"groups": [group]}).to_string()).unwrap();
    let options = PrometheusOptions::default().with_section("rule_files", json!([file]));
    let env = TestEnv::with_prometheus(name, options).await;
    env.exporter.set("trouble", 1.0);
    env.prometheus.wait_for("count(ALERTS)", |_| true).await;
    env
}

#[tokio::test]
async fn r35_partitions_cap_the_replicas_in_both_directions() {
    let env = TestEnv::new("recipe-partitions").await;
    env.exporter.set(PARTITIONS, 6.0);
    let _operator = start(&env, &marked("recipe-partitions"), 2).await;
    env.set_load(900.0).await;
    wait_capped(&env, 9, 6).await;
    env.exporter.set(PARTITIONS, 3.0);
    wait_capped(&env, 9, 3).await;
    env.exporter.remove(PARTITIONS);
    env.wait_condition("web", "ReplicaCapAvailable", "True", "NoCap").await;
    env.wait_wanted("Deployment", "web", 9).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r35_last_cap_stays_while_its_query_fails() {
    let env = TestEnv::new("cap-failing").await;
    env.exporter.set("quota", 4.0);
    let recipe = [r#"spec: {maxReplicasFrom: {query: 'max(quota{namespace="shop"})'}}"#.to_owned()];
    let _operator = start(&env, &recipe, 2).await;
    env.set_load(900.0).await;
    wait_capped(&env, 9, 4).await;
    env.proxy.inject_for("quota", Fault::HangUp);
    let message = env.wait_condition("web", "ReplicaCapAvailable", "False", "CapQueryFailed");
    assert_mentions(&message.await, &["cap of 4"]);
    assert!(env.status("web").await.replica_cap_until.is_some());
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r35_pod_that_awaits_its_first_scrape_raises_no_warning_about_the_cap() {
    let env = TestEnv::new("cap-new-pod").await;
    let recipe = [r#"spec: {maxReplicasFrom: {query: 'sum(quota{namespace="shop"})'}}"#.to_owned()];
    let operator = start(&env, &recipe, 4).await;
    // Prometheus has discovered only one of the four Ready pods.
    let pods = crate::scaling::per_pod::pods(&env, "web", 4).await;
    env.wait_replicas("Deployment", "web", 4).await;
    let exporter = Exporter::start();
    exporter.set("quota", 2.0);
    let labels = [("namespace", env.namespace.as_str()), ("pod", &pods[0])];
    env.prometheus
        .add_target("cap-new-pod", exporter.address(), &labels)
        .unwrap();
    let message = env.wait_condition("web", "ReplicaCapAvailable", "True", "CapComputed");
    assert_mentions(&message.await, &["no scale-down", "3 of the target's pods", "quota"]);
    env.set_load(900.0).await;
    wait_capped(&env, 9, 4).await;
    operator.wait_evaluations(3).await;
    assert_eq!(env.events("web", "CapQueryFailed").await, []);
}

#[tokio::test]
async fn r35_pending_pods_stop_a_scale_up() {
    const PENDING: &str = r#"kube_pod_status_phase{pod="web-5f6d8-abcde",phase="Pending"}"#;
    let env = TestEnv::new("recipe-pending").await;
    env.exporter.set(WEB_REPLICAS, 3.0);
    env.exporter.set(PENDING, 1.0);
    let _operator = start(&env, &marked("recipe-pending"), 3).await;
    env.set_load(600.0).await;
    wait_capped(&env, 6, 3).await;
    env.exporter.set(PENDING, 0.0);
    env.wait_wanted("Deployment", "web", 6).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r35_alert_about_the_database_stops_a_scale_up() {
    let env = with_alert("recipe-overload", "DatabaseOverloaded").await;
    env.exporter.set(WEB_REPLICAS, 3.0);
    let _operator = start(&env, &marked("recipe-overload"), 3).await;
    env.set_load(600.0).await;
    wait_capped(&env, 6, 3).await;
    env.exporter.set("trouble", 0.0);
    env.wait_wanted("Deployment", "web", 6).await;
}

/// The reason is the one on which `MetricAutoscalerScaleDownBlocked` fires.
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn alert_about_an_outage_blocks_only_scaling_down() {
    let env = with_alert("recipe-hold", "Outage").await;
    let operator = start(&env, &marked("recipe-hold"), 4).await;
    env.set_load(500.0).await;
    env.wait_wanted("Deployment", "web", 5).await;
    env.set_load(100.0).await;
    operator.wait_evaluations(3).await;
    env.wait_condition("web", "ScalingLimited", "True", "ScaleDownBlockedByMetric")
        .await;
    assert_eq!(env.replicas("Deployment", "web").await, 5);
    env.exporter.set("trouble", 0.0);
    env.wait_wanted("Deployment", "web", 1).await;
}

#[tokio::test]
async fn workload_follows_the_replicas_of_another() {
    let env = TestEnv::new("recipe-follow").await;
    let _operator = start(&env, &marked("recipe-follow"), 1).await;
    for (api, web) in [(12.0, 4), (4.0, 2)] {
        env.exporter
            .set(r#"kube_deployment_spec_replicas{deployment="api"}"#, api);
        env.wait_wanted("Deployment", "web", web).await;
    }
}

#[tokio::test]
async fn workload_has_one_more_replica_while_its_node_is_cordoned() {
    let env = TestEnv::new("recipe-drain").await;
    let pod =
        |node: &str| format!(r#"kube_pod_info{{pod="web-5f6d8-on{node}",created_by_name="web-5f6d8",node="{node}"}}"#);
    let cordoned = |node: &str| format!(r#"kube_node_spec_unschedulable{{node="{node}"}}"#);
    for (series, value) in [(pod("old"), 1.0), (cordoned("old"), 0.0), (cordoned("new"), 0.0)] {
        env.exporter.set(&series, value);
    }
    let _operator = start(&env, &marked("recipe-drain"), 1).await;
    env.wait_condition("web", "ScalingLimited", "False", "DesiredWithinRange")
        .await;
    env.exporter.set(&cordoned("old"), 1.0);
    env.wait_wanted("Deployment", "web", 2).await;
    env.exporter.set(&pod("new"), 1.0);
    env.exporter.remove(&pod("old"));
    env.wait_wanted("Deployment", "web", 1).await;
}

#[tokio::test]
async fn kafka_node_pool_changes_by_one_broker_and_then_waits() {
    const BYTES: &str = "kafka_server_brokertopicmetrics_bytesin_total";
    let rate = |age: Duration| 120e6 * age.as_secs_f64();
    let (past, step) = (Duration::from_mins(15), Duration::from_secs(5));
    let options = PrometheusOptions::default().with_history(format!("{BYTES}{{namespace=\"shop\"}}"), past, step, rate);
    let env = TestEnv::with_prometheus("recipe-strimzi", options).await;
    brokers::install_as(&env.plane, "KafkaNodePool").await;
    let rule = "{apiGroups: [kafka.strimzi.io], resources: [kafkanodepools, kafkanodepools/scale], verbs: [get, list, watch, patch]}";
    brokers::grant(&env, &[rule]).await;
    let metadata = json!({"name": "brokers", "namespace": env.namespace});
    let pool = json!({"apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaNodePool", "metadata": metadata, "spec": {"members": 3}});
    env.create(&pool.to_string()).await;
    let spec = spec_of(&marked("recipe-strimzi"), "shop");
    env.create(&env.beta("KafkaNodePool", "brokers", spec)).await;
    let _operator = env.operator().await;
    env.wait_wanted("KafkaNodePool", "brokers", 4).await;
    let wait = env.wait_status("brokers", "the next change has a time", |status| {
        Some(
            status
                .next_change_time
                .as_ref()?
                .0
                .duration_since(status.last_scale_time.as_ref()?.0),
        )
    });
    assert_eq!(wait.await.as_mins(), 60);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn last_weeks_load_keeps_seven_of_ten_replicas_in_an_outage_and_is_ignored_without_history() {
    let (week, hour) = (Duration::from_hours(7 * 24), Duration::from_hours(1));
    let last_week = (week + hour, week.saturating_sub(hour));
    let options = PrometheusOptions::default().with_history_until(
        r#"load{namespace="shop"}"#,
        last_week,
        Duration::from_secs(15),
        |_| 1_000.0,
    );
    let env = TestEnv::with_prometheus("recipe-last-week", options).await;
    env.set_load(1_000.0).await;
    let operator = env.operator().await;
    for (name, namespace) in [("web", "shop"), ("new", env.namespace.as_str())] {
        env.workload("Deployment", name, 10).await;
        let mut spec = spec_of(&marked("recipe-last-week"), namespace);
        let load = json!({"prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
        spec["metrics"] = json!([load, spec["metrics"][0]]);
        env.create(&env.beta("Deployment", name, spec)).await;
    }
    env.set_load(50.0).await;
    env.wait_wanted("Deployment", "new", 1).await;
    env.wait_wanted("Deployment", "web", 7).await;
    operator.wait_evaluations(6).await;
    assert_eq!(env.replicas("Deployment", "web").await, 7);
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn custom_resource_scales_once_its_crd_is_patched() {
    let env = TestEnv::new("recipe-subresource").await;
    let size = json!({"type": "object", "properties": {"size": {"type": "integer"}}});
    let schema = json!({"openAPIV3Schema": {"type": "object", "properties": {"spec": size, "status": size}}});
    let version =
        json!({"name": "v1", "served": true, "storage": true, "schema": schema, "subresources": {"status": {}}});
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "engines.example.com"},
        "spec": {"group": "example.com", "names": {"kind": "Engine", "plural": "engines"}, "scope": "Namespaced", "versions": [version]},
    });
    env.create(&definition.to_string()).await;
    let engine = "{apiVersion: example.com/v1, kind: Engine, metadata: {name: web}, spec: {size: 1}}";
    let manifest = format!("---\n{engine}");
    eventually("engines are served", DEADLINE, || env.typed("create -f -", &manifest)).await;
    let rule = "{apiGroups: [example.com], resources: [engines, engines/scale], verbs: [get, list, watch, patch]}";
    brokers::grant(&env, &[rule]).await;
    env.set_load(400.0).await;
    let _operator = env.operator().await;
    env.autoscale("web", "Engine", "web", "").await;
    env.wait_condition("web", "Ready", "False", "TargetHasNoScale").await;
    env.shell(&marked("recipe-scale-subresource")[0]).await;
    env.wait_status("web", "the engine is scaled", |status| {
        (status.current_replicas == Some(4)).then_some(())
    })
    .await;
    assert_eq!(env.api("Engine").get("web").await.unwrap().data["spec"]["size"], 4);
}
