//! `spec.queue` together with each other feature, and with lost, late and doubled data (R39). The test exports the
//! queue's series. `real/queues.rs` has real brokers and workers.

use std::time::Duration;

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::prometheus::PrometheusOptions;
use jiff::{Timestamp, ToSpan};
use serde_json::{Value, json};

use crate::plugin::as_admin;
use crate::scaling::busy_pods::workers::{JOBS, Workers};
use crate::targets::rollout::set_node_selector;
use crate::test_env::{Operator, TestEnv, assert_contains, assert_mentions};

const SCRAPE: Duration = Duration::from_secs(15);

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

async fn assert_stays(env: &TestEnv, operator: &Operator, replicas: u32) {
    operator.wait_evaluations(5).await;
    let summary = env.status("web").await.summary;
    assert_eq!(env.replicas("Deployment", "web").await, replicas, "{summary:?}");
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
async fn r39_queue_scales_to_zero_and_wakes_without_the_series_of_its_workers() {
    let env = started("queue-zero", 2, 0.0, 1.0).await;
    let operator = autoscale(&env, json!({"minReplicas": 0, "cooldown": {"scaleToZeroSeconds": 1}})).await;
    env.wait_wanted("Deployment", "web", 1).await;
    assert_stays(&env, &operator, 1).await;
    assert_eq!(
        env.status("web").await.current_metrics.len(),
        1,
        "there is no CPU metric"
    );

    set(&env, "running", 0.0).await;
    env.wait_wanted("Deployment", "web", 0).await;
    env.exporter.remove("running");
    env.wait_summary_mentions("web", &["asleep", "next job"]).await;
    operator.wait_evaluations(4).await;
    env.wait_condition("web", "Ready", "True", "Asleep").await;
    set(&env, "waiting", 1.0).await;
    env.wait_wanted("Deployment", "web", 1).await;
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

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_queue_is_limited_by_a_cap_and_by_schedules() {
    let env = started("queue-limits", 1, 840.0, 1.0).await;
    let _operator = autoscale(&env, json!({"maxReplicasFrom": {"query": "vector(5)"}})).await;
    let limit = env
        .wait_condition("web", "ScalingLimited", "True", "CappedByQuery")
        .await;
    assert_mentions(&limit, &["8", "5"]);
    env.wait_wanted("Deployment", "web", 5).await;

    let [from, until] = [-1, 1].map(|hours| (Timestamp::now() + hours.hours()).strftime("%H:%M").to_string());
    for (bound, replicas) in [("minReplicas", 7), ("maxReplicas", 2), ("maxReplicas", 0)] {
        let schedule = json!({"name": "now", bound: replicas, "from": from, "until": until});
        env.edit("web", json!({"spec": {"timeZone": "UTC", "schedules": [schedule]}}))
            .await;
        env.wait_wanted("Deployment", "web", replicas).await;
    }
    env.edit("web", json!({"spec": {"schedules": null}})).await;
    env.wait_wanted("Deployment", "web", 5).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_rollout_blocks_only_the_scale_down_of_a_queue() {
    let env = started("queue-rollout", 4, 0.0, 4.0).await;
    let _operator = autoscale(&env, json!({})).await;
    // No node has that label, so the rollout hangs.
    set_node_selector(&env, "Deployment", json!({"nowhere": "to-be-found"})).await;
    set(&env, "running", 1.0).await;
    env.wait_condition("web", "ScalingLimited", "True", "RolloutInProgress")
        .await;
    set(&env, "waiting", 600.0).await;
    env.wait_wanted("Deployment", "web", 6).await;
    set(&env, "waiting", 0.0).await;
    set_node_selector(&env, "Deployment", Value::Null).await;
    env.wait_wanted("Deployment", "web", 1).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_lost_part_blocks_only_a_scale_down_and_a_lost_backlog_starts_the_fallback() {
    let env = started("queue-lost", 4, 0.0, 4.0).await;
    let operator = autoscale(&env, json!({"fallback": {"minReplicas": 8, "afterSeconds": 2}})).await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    env.exporter.remove("running");
    env.wait_summary_mentions("web", &["queue.running", "no series"]).await;
    assert_stays(&env, &operator, 4).await;
    set(&env, "waiting", 720.0).await;
    env.wait_wanted("Deployment", "web", 6).await;

    env.exporter.remove("waiting");
    env.wait_wanted("Deployment", "web", 8).await;
    env.wait_summary_mentions("web", &["queue.waiting", "had series earlier"])
        .await;
    set(&env, "running", 2.0).await;
    set(&env, "waiting", 0.0).await;
    env.wait_wanted("Deployment", "web", 2).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_worker_that_is_not_scraped_counts_as_fully_loaded() {
    let workers = Workers::deployment("queue-unscraped", &[0; 4]).await;
    let env = &workers.env;
    set(env, "waiting", 0.0).await;
    let exporters = workers.pods.iter().map(|pod| {
        let exporter = Exporter::start();
        exporter.set("running", 1.0);
        let labels = [("namespace", env.namespace.as_str()), ("pod", pod)];
        env.prometheus
            .add_target("workers", exporter.address(), &labels)
            .unwrap();
        exporter
    });
    let exporters: Vec<_> = exporters.collect();
    let running = format!(r#"sum(running{{namespace="{}"}})"#, env.namespace);
    env.prometheus.wait_for(&running, |jobs| jobs > 3.5).await;
    exporters[0].fail(true);
    exporters[1].fail(true);
    env.prometheus.wait_for(&running, |jobs| jobs < 2.5).await;
    let operator = autoscale(env, json!({})).await;
    assert_stays(env, &operator, 4).await;
    exporters[2].set("running", 0.0);
    env.wait_wanted("Deployment", "web", 3).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_late_arrivals_count_in_full() {
    let late = (Duration::from_mins(30), Duration::from_mins(2));
    let options =
        PrometheusOptions::default().with_history_until("jobs_total", late, SCRAPE, |age| 8.0 * age.as_secs_f64());
    let env = TestEnv::with_prometheus("queue-late", options).await;
    set(&env, "waiting", 0.0).await;
    env.workload("Deployment", "web", 8).await;
    let queue = json!({"running": null, "arrivals": "sum(rate(jobs_total[5m]))"});
    let operator = autoscale(&env, json!({"queue": queue})).await;
    env.wait_wanted("Deployment", "web", 4).await;
    assert_stays(&env, &operator, 4).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_backlog_that_a_replaced_exporter_doubles_causes_no_scale_up() {
    let old = r#"waiting{job="exporter",instance="old:80",pod="exporter-old"}"#;
    let options = PrometheusOptions::default().with_history(old, Duration::from_hours(1), SCRAPE, |_| 360.0);
    let env = TestEnv::with_prometheus("queue-doubled", options.with_scrapes_after_history()).await;
    set(&env, "running", 1.0).await;
    env.workload("Deployment", "web", 1).await;
    let more = json!({"queue": {"waiting": "sum(waiting)"}});
    let operator = autoscale(&env, more).await;
    env.wait_wanted("Deployment", "web", 4).await;
    set(&env, "waiting", 360.0).await;
    assert_stays(&env, &operator, 4).await;
    set(&env, "waiting", 600.0).await;
    env.wait_wanted("Deployment", "web", 6).await;
}

#[tokio::test]
async fn empty_result_while_no_pod_is_ready_is_not_blamed_on_the_query() {
    let env = TestEnv::new("no-ready-pod").await;
    let manifest = env.workload_manifest("Deployment", "web", 1);
    env.create(&manifest.replace("spec: {containers", "spec: {nodeSelector: {nowhere: node}, containers"))
        .await;
    let _operator = env.operator().await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_summary_mentions("web", &["no series", "no Ready pod"]).await;
    assert!(!env.status("web").await.summary.unwrap().contains("labels"));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_tolerance_that_the_user_has_set_applies_while_every_slot_is_blocked() {
    let env = started("queue-tolerance", 4, 2.0, 4.0).await;
    let more = json!({"queue": {"completed": "vector(0)"}, "behavior": {"scaleUp": {"tolerance": "0.1"}}});
    assert_stays(&env, &autoscale(&env, more).await, 4).await;
}

#[rstest::rstest]
#[case::running_jobs_count_once(json!({"running": null, "arrivals": "vector(0.1)", "jobSeconds": 60}), (6.0, 0.0), 6, "6 in all")]
#[case::batch(json!({"running": null, "arrivals": "vector(0)", "drainSeconds": 3600}), (7200.0, 0.0), 4, "workers stay")]
#[case::every_slot_is_blocked(json!({"completed": "vector(0)"}), (2.0, 4.0), 5, "assumed")]
#[case::paused(json!({"completed": "vector(0)"}), (720.0, 0.0), 6, "no job has ended")]
#[case::too_many_run(json!({}), (0.0, 139.0), 10, "jobsPerReplica")]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn r39_unusual_queue_gets_its_replica_count_and_an_explanation(
    #[case] queue: Value,
    #[case] jobs: (f64, f64),
    #[case] replicas: u32,
    #[case] term: &str,
) {
    let env = started("queue-unusual", 4, jobs.0, jobs.1).await;
    let operator = autoscale(&env, json!({"queue": queue})).await;
    env.wait_wanted("Deployment", "web", replicas).await;
    assert_stays(&env, &operator, replicas).await;
    assert_mentions(&env.status("web").await.summary.unwrap(), &[term]);
}
