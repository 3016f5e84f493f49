//! `spec.queue` on real servers (R39). The test exports the queue's series. `tests/scenarios/pairs/queues.scale` has its
//! decisions, and `suites/queues.rs` has real brokers and workers.

use serde_json::{Value, json};

use crate::plugin::as_admin;
use crate::scaling::busy_pods::workers::{JOBS, Workers};
use crate::test_env::{Operator, TestEnv, assert_contains, assert_mentions};

/// Creates an autoscaler whose queue reads the gauges `waiting` and `running`. `more` is merged into its spec.
async fn autoscale(env: &TestEnv, more: Value) -> Operator {
    let sum = |name| format!(r#"sum({name}{{namespace="{}"}})"#, env.namespace);
    let policies = json!([{"type": "Pods", "value": 100, "periodSeconds": 1}]);
    let mut spec = json!({
        "queue": {"waiting": sum("waiting"), "running": sum("running"), "jobSeconds": 0.5},
        "behavior": {"scaleUp": {"policies": policies}, "scaleDown": {"stabilizationWindowSeconds": 0}},
    });
    json_patch::merge(&mut spec, &more);
    env.create(&env.beta("Deployment", "web", spec)).await;
    env.operator().await
}

async fn set(env: &TestEnv, name: &str, value: f64) {
    env.exporter.set(name, value);
    let query = format!(r#"{name}{{job="{0}",namespace="{0}"}} == {value}"#, env.namespace);
    env.prometheus.wait_for(&query, |_| true).await;
}

async fn started(name: &str, replicas: u32, waiting: f64, running: f64) -> TestEnv {
    let env = TestEnv::new(name).await;
    set(&env, "waiting", waiting).await;
    set(&env, "running", running).await;
    env.workload("Deployment", "web", replicas).await;
    env
}

#[tokio::test]
async fn r39_queue_is_explained_and_the_largest_proposal_wins() {
    let env = started("queue-metric", 1, 600.0, 12.0).await;
    env.set_load(100.0).await;
    let metric = json!({"name": "load", "prometheus": {"query": env.load()}, "target": {"averageValue": 100}});
    let queue = json!({"completed": "vector(30)", "jobsPerReplica": 4});
    let more = json!({"queue": queue, "metrics": [metric], "forecast": {"readyAfterSeconds": 60}});
    let _operator = autoscale(&env, more).await;
    env.wait_wanted("Deployment", "web", 4).await;
    env.wait_summary_mentions("web", &["12 jobs run", "600", "0.4 s", "16 slots"])
        .await;
    let status = env.status("web").await;
    assert_contains(&status.targets.unwrap(), "600 waiting/12 running");
    let forecast = status.conditions.iter().find(|it| it.type_ == "ForecastAvailable");
    assert_contains(&forecast.unwrap().message, "metric queue has no forecast");

    env.set_load(700.0).await;
    env.wait_wanted("Deployment", "web", 7).await;
    env.wait_summary_mentions("web", &["metric load"]).await;
    assert_mentions(&as_admin(&env, "why web").await.1, &["metric load", "16 slots"]);
}

#[tokio::test]
async fn r39_backlog_that_only_the_workers_export_keeps_the_last_replica() {
    let workers = Workers::deployment("queue-own", &[0]).await;
    let env = &workers.env;
    set(env, "running", 0.0).await;
    let queue = json!({"waiting": format!(r#"sum({JOBS}{{namespace="{}"}})"#, env.namespace)});
    let more = json!({"queue": queue, "minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}});
    let _operator = autoscale(env, more).await;
    env.wait_cannot_wake("web").await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_scale_down_of_a_queue_spares_its_busy_pods() {
    let workers = Workers::deployment("queue-busy", &[0, 1, 0, 1]).await;
    let env = &workers.env;
    set(env, "waiting", 0.0).await;
    let jobs = format!(r#"({JOBS}{{namespace="{}"}})"#, env.namespace);
    let busy = |query: String| json!({"query": query, "maxWaitSeconds": 3600});
    let central = format!(r#"label_replace(sum by (namespace) {jobs}, "pod", "exporter-0", "", "")"#);
    let _operator = autoscale(
        env,
        json!({"queue": {"running": format!("sum{jobs}")}, "busyPods": busy(central)}),
    )
    .await;
    let other = format!("{}/exporter-0", env.namespace);
    env.wait_status("web", "a condition names the exporter's pod", |status| {
        status
            .conditions
            .iter()
            .find(|it| it.message.contains(&other))
            .map(drop)
    })
    .await;
    assert_eq!(env.replicas("Deployment", "web").await, 4);

    let own = busy(format!("sum by (namespace, pod) {jobs}"));
    env.edit("web", json!({"spec": {"busyPods": own}})).await;
    workers.wait_left(&[1, 3]).await;
}
