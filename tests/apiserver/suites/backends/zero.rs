//! Scaling to zero: when the last replica is removed, when it is kept, and what scales the target up again (R4, R25).

use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use super::feed::Instance;
use super::store::{Backend, RECORDED};
use super::workload::{QUEUE, REQUEST_RATE, Setup, Workload, metric};
use crate::test_env::DEADLINE;

/// A Redis list, which has no series while it is empty.
const JOBS: &str = r#"redis_key_size{key="lists:jobs"}"#;
const JOB_COUNT: &str = r#"sum(redis_key_size{namespace="shop",key="lists:jobs"})"#;

fn zero_when_missing(query: &str) -> Value {
    let mut metric = metric(query);
    metric["whenMissing"] = json!("Zero");
    metric
}

/// Starts one replica that works on a list of five jobs, and returns it with the list's exporter.
async fn start_with_jobs(backend: Backend, metric: Value) -> (Workload, Instance) {
    let web = Workload::start(backend, Setup::workers(1)).await;
    let redis = web.exporter("redis-a", &[(JOBS, 5.0)]).await;
    web.autoscale(0, metric).await;
    web.wait_reading("Fresh").await;
    (web, redis)
}

async fn sleeps_and_wakes(web: &Workload, redis: &Instance) {
    web.scales_to(0).await;
    web.wait_reason("Asleep", "").await;
    redis.set(JOBS, 100.0);
    web.scales_to(2).await;
}

/// Asserts that the last replica is kept because no metric could wake the target, and that the message names the
/// override.
async fn keeps_the_last_replica(web: &Workload) {
    web.wait_reason("LastReplicaStays", "dataChecks").await;
    web.holds().await;
}

pub(crate) async fn exporter_of_an_empty_queue_is_replaced(backend: Backend) {
    let (web, old) = start_with_jobs(backend, zero_when_missing(JOB_COUNT)).await;
    old.remove(JOBS);
    let new = web.instance("exporter", "redis-b");
    web.feed.add(&new);
    web.feed.remove(&old);
    sleeps_and_wakes(&web, &new).await;
}

pub(crate) async fn or_vector_zero(backend: Backend) {
    let (web, redis) = start_with_jobs(backend, metric(&format!("{JOB_COUNT} or vector(0)"))).await;
    redis.remove(JOBS);
    sleeps_and_wakes(&web, &redis).await;
}

/// The lag per consumer is +Inf until the first pod joins the consumer group, which takes longer than the idle time.
pub(crate) async fn infinity_is_work(backend: Backend) {
    const MEMBERS: &str = "kafka_consumergroup_members";
    let partitions = (0..6)
        .map(|number| format!(r#"kafka_consumergroup_lag{{partition="{number}"}}"#))
        .collect::<Vec<_>>();
    let idle = partitions
        .iter()
        .map(|lag| (lag.as_str(), 0.0))
        .chain([(MEMBERS, 0.0)])
        .collect::<Vec<_>>();
    let web = Workload::start(backend, Setup::workers(1)).await;
    let kafka = web.exporter("kafka", &idle).await;
    let mut metric = zero_when_missing(
        r#"sum(kafka_consumergroup_lag{namespace="shop"}) / sum(kafka_consumergroup_members{namespace="shop"})"#,
    );
    metric["whenNaN"] = json!("Zero");
    metric["target"] = json!({"value": 100});
    web.autoscale(0, metric).await;
    web.scales_to(0).await;
    for lag in &partitions {
        kafka.set(lag, 50.0);
    }
    web.scales_to(1).await;
    web.holds().await;
    kafka.set(MEMBERS, 1.0);
    web.scales_to(3).await;
}

pub(super) async fn query_never_had_series(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(1)).await;
    let redis = web.exporter("redis-a", &[]).await;
    web.autoscale(0, zero_when_missing(JOB_COUNT)).await;
    sleeps_and_wakes(&web, &redis).await;
    let is_warned = || async { web.env.events("web", "MetricNeverSeen").await.len() == 1 };
    eventually("one warning", DEADLINE, is_warned).await;
}

/// `whenMissing: Zero` does not apply while the exporter is down, because the absence cannot be verified.
pub(super) async fn exporter_is_down(backend: Backend) {
    let (web, redis) = start_with_jobs(backend, zero_when_missing(JOB_COUNT)).await;
    redis.fail(true);
    web.wait_reading("Missing").await;
    // Wait for one lookback to verify the absence, and then for the idle time.
    web.holds().await;
    web.holds().await;
    redis.remove(JOBS);
    redis.fail(false);
    sleeps_and_wakes(&web, &redis).await;
}

/// The exporter is up, but cannot reach Redis. The list has no series then, just as when it is empty.
pub(super) async fn exporter_has_lost_its_backend(backend: Backend) {
    let (web, redis) = start_with_jobs(backend, zero_when_missing(JOB_COUNT)).await;
    redis.set("redis_up", 0.0);
    redis.remove(JOBS);
    web.wait_reason("MetricMissing", "redis_up").await;
    web.holds().await;
    redis.set("redis_up", 1.0);
    sleeps_and_wakes(&web, &redis).await;
}

/// The job that had the series has lost its only target.
pub(super) async fn job_has_no_target(backend: Backend) {
    let (web, redis) = start_with_jobs(backend, zero_when_missing(JOB_COUNT)).await;
    web.feed.remove(&redis);
    keeps_the_last_replica(&web).await;
    let new = web.instance("exporter", "redis-b");
    web.feed.add(&new);
    sleeps_and_wakes(&web, &new).await;
}

/// Without `up`, nothing proves that a missing series means no work.
pub(super) async fn store_has_no_up(backend: Backend) {
    let web = Workload::start(backend, Setup::workers(1)).await;
    let redis = web.exporter("redis-a", &[("redis_connected_clients", 1.0)]).await;
    web.autoscale(0, zero_when_missing(JOB_COUNT)).await;
    web.wait_reason("MetricMissing", "").await;
    web.holds().await;
    web.holds().await;
    redis.set(JOBS, 0.0);
    sleeps_and_wakes(&web, &redis).await;
}

pub(super) async fn only_own_pods_have_series(backend: Backend) {
    let web = Workload::start(
        backend,
        Setup {
            replicas: 1,
            ..Setup::serving(0.0)
        },
    )
    .await;
    sleeps_only_without_checks(&web, REQUEST_RATE).await;
}

pub(super) async fn only_a_recording_rule_has_series(backend: Backend) {
    let rule = Some("sum(queue_messages_ready)");
    let web = Workload::start(
        backend,
        Setup {
            rule,
            ..Setup::workers(1)
        },
    )
    .await;
    let queue = web.exporter("broker", &[(QUEUE, 0.0)]).await;
    sleeps_only_without_checks(&web, RECORDED).await;
    queue.set(QUEUE, 100.0);
    web.scales_to(2).await;
}

async fn sleeps_only_without_checks(web: &Workload, query: &str) {
    let mut metric = metric(query);
    web.autoscale(0, metric.clone()).await;
    keeps_the_last_replica(web).await;
    metric["dataChecks"] = json!("Disabled");
    web.set_metric(metric).await;
    web.scales_to(0).await;
}
