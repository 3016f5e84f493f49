//! Real brokers and real workers in a closed loop with the operator: `make test-queues`.
//!
//! The autoscalers are those of `examples/queue-systems.md`. Everything runs [`SPEED`] times as fast as it would in
//! production: the jobs, the scrapes, the evaluations, the windows and the grace period. The tests print figures in
//! unscaled time, and assert only what does not depend on the machine's speed.
//!
//! In a comparison, two pools get the same jobs. The operator scales one with `spec.queue`, and the other on the
//! length, with KEDA's default threshold. KEDA itself does not run. Pod-hours follow the replica count. The waits
//! depend on spare CPU, and are several times as long on saturated cores.

mod jobs;
mod pool;
mod system;

use autoscaler_testkit::wait::eventually_slowly;
use rstest::rstest;
use serde_json::json;
use tokio::join;

use self::jobs::{Figures, Job, poisson};
use self::pool::{Pool, TIMEOUT};
use self::system::System;
use crate::test_env::assert_mentions;

const SPEED: f64 = 5.0;

/// The minutes of each phase of the stream, and the slots that it keeps busy: a wake from zero, a constant load, a step
/// up, and a step down.
const PHASES: [(f64, f64); 4] = [(7.0, 3.5), (10.0, 3.5), (5.0, 7.0), (7.0, 3.5)];

#[rstest]
#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn r39_stream_of_short_jobs_is_served_from_zero_through_a_step_and_a_broker_outage(
    #[values(System::Celery, System::Kafka, System::Rq, System::Rabbitmq)] system: System,
) {
    let (ours, theirs) = join!(Pool::start(system, 0), Pool::start(system, 0));
    ours.autoscale(ours.guide_spec(false)).await;
    theirs.autoscale(system.converted_spec(json!({})).await).await;
    join!(ours.operator.wait_evaluations(2), theirs.operator.wait_evaluations(2));

    let stream = poisson(&PHASES, system.job_seconds());
    let (served, by_length) = join!(ours.serve(&stream), theirs.serve(&stream));
    ours.wait_finished(stream.len()).await;
    let summary = ours.env.status("worker").await.summary.unwrap();
    theirs.wait_settled(stream.len()).await;
    let figures = Figures::new(&ours.log(), &served, &PHASES);
    println!("| {system:?} | `spec.queue` | {figures}\n    {served}\n    {summary}");
    println!(
        "| {system:?} | length | {}\n    {by_length}",
        Figures::new(&theirs.log(), &by_length, &PHASES)
    );
    drop(theirs);
    assert_eq!(figures.interrupted, 0);
    assert!(served.highest() >= 7, "{served}");

    outage_holds_the_replicas(&ours).await;
    ours.wait_replicas(0).await;
    ours.serve(&[Job::new(0.0, system.job_seconds())]).await;
    ours.wait_finished(stream.len() + 1).await;
}

#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn r39_stream_is_served_by_pods_that_start_in_30_seconds() {
    let system = System::Rq;
    let stream = poisson(&PHASES, system.job_seconds());
    let run = async |name| {
        let pool = Pool::start(system, 0).await;
        pool.delay_start(30.0).await;
        let by_length = system.converted_spec(json!({})).await;
        pool.autoscale(if name == "length" {
            by_length
        } else {
            pool.guide_spec(false)
        })
        .await;
        let served = pool.serve(&stream).await;
        pool.wait_settled(stream.len()).await;
        let figures = Figures::new(&pool.log(), &served, &PHASES);
        println!("| {system:?}, slow start | {name} | {figures}\n    {served}");
        figures.finished
    };
    assert_eq!(join!(run("`spec.queue`"), run("length")).0, stream.len());
}

#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn r39_batch_keeps_its_workers_until_it_is_nearly_cleared() {
    let pool = Pool::start(System::Rabbitmq, 0).await;
    let mut spec = pool.guide_spec(false);
    // In real time, these are 2, 180 and 70 s. The minute of work that defines a batch does not scale.
    let (job, drain, window) = (10.0, 900, 350);
    let queue = json!({"jobSeconds": job, "drainSeconds": drain});
    let behavior = json!({"scaleDown": {"stabilizationWindowSeconds": window}});
    json_patch::merge(
        &mut spec,
        &json!({"maxReplicas": 10, "queue": queue, "behavior": behavior}),
    );
    pool.autoscale(spec).await;
    let served = pool.trace_during(async {
        pool.send(&vec![Job::new(0.0, job); 900]).await;
        pool.wait_finished(300).await;
        let replicas = pool.replicas().await;
        pool.wait_finished(580).await;
        assert!(pool.replicas().await >= replicas);
        pool.wait_finished(900).await;
    });
    let served = Box::pin(served).await;
    println!(
        "a batch of 1,800 s of work was cleared in {:.0} s, with drainSeconds: 180",
        served.end / SPEED
    );
}

#[rstest]
#[case(System::Rq, false)]
#[case(System::Rq, true)]
#[case(System::Celery, true)]
#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn r39_job_that_is_delayed_beyond_the_idle_time_runs(#[case] system: System, #[case] is_long: bool) {
    let pool = if is_long {
        Pool::for_long_jobs(system).await
    } else {
        Pool::start(system, 0).await
    };
    let mut spec = pool.guide_spec(is_long);
    spec["cooldown"]["scaleToZeroSeconds"] = json!(30);
    pool.autoscale(spec).await;
    pool.env.wait_summary_mentions("worker", &["asleep"]).await;
    pool.send_delayed(120.0).await;
    pool.wait_finished(1).await;
    pool.wait_replicas(0).await;
}

/// Stops the broker for longer than the scale-down window and the idle time, which are shortened for this.
async fn outage_holds_the_replicas(pool: &Pool) {
    pool.stop_broker().await;
    eventually_slowly("the status reports the lost backlog", TIMEOUT, || async {
        let status = pool.env.status("worker").await;
        let summary = status.summary.unwrap_or_default();
        summary.contains("queue.waiting").then_some(()).ok_or(summary)
    })
    .await;
    let before = pool.replicas().await;
    let short =
        json!({"cooldown": {"scaleToZeroSeconds": 9}, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 9}}});
    pool.env.edit("worker", json!({"spec": short})).await;
    pool.operator.wait_evaluations(12).await;
    let summary = pool.env.status("worker").await.summary.unwrap();
    assert!(
        before > 1 && pool.replicas().await >= before,
        "from {before}: {summary}"
    );
    pool.start_broker().await;
}

/// The scale-down window and the idle time are one minute, so that a scale-down meets running jobs.
#[rstest]
#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn r34_no_long_job_is_interrupted_or_stranded_on_the_way_to_zero(
    #[values(System::Celery, System::Rq)] system: System,
) {
    let (ours, theirs) = join!(Pool::for_long_jobs(system), Pool::for_long_jobs(system));
    let specs = [ours.guide_spec(true), system.converted_spec(json!({})).await];
    for (pool, mut spec) in [&ours, &theirs].into_iter().zip(specs) {
        spec["cooldown"]["scaleToZeroSeconds"] = json!(60);
        spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"] = json!(60);
        pool.autoscale(spec).await;
    }
    let jobs = [1.0, 7.0, 2.0, 6.0, 3.0, 5.0, 4.0, 4.0].map(|minutes| Job::new(0.0, 60.0 * minutes));
    let until_asleep = async |pool: &Pool| {
        let done = async {
            pool.send(&jobs).await;
            pool.wait_settled(jobs.len()).await;
            pool.wait_replicas(0).await;
        };
        pool.trace_during(done).await
    };
    let (served, by_length) = join!(until_asleep(&ours), until_asleep(&theirs));
    let figures = Figures::new(&ours.log(), &served, &[]);
    println!("| {system:?}, long jobs | `spec.queue` | {figures}\n    {served}");
    println!(
        "| {system:?}, long jobs | length | {}\n    {by_length}",
        Figures::new(&theirs.log(), &by_length, &[])
    );
    assert_eq!((figures.finished, figures.interrupted), (8, 0));
    assert_eq!(served.highest(), 8, "{served}");
}

#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn r39_short_jobs_that_never_wait_keep_the_last_replica() {
    let pool = Pool::start(System::Rq, 1).await;
    pool.serve(&[Job::new(0.0, 0.1)]).await;
    pool.wait_finished(1).await;
    let mut spec = pool.guide_spec(false);
    spec["cooldown"]["scaleToZeroSeconds"] = json!(60);
    let stream: Vec<_> = (0..50).map(|number| Job::new(f64::from(number) * 7.0, 0.1)).collect();
    let (served, ()) = join!(pool.serve(&stream), pool.autoscale(spec));
    assert_eq!(served.changes(), 0, "{served}");
    let waiting = r#"avg_over_time((sum(rq_jobs{status=~"(?i).*queued"}) > bool 0)[1m:3s])"#;
    let share = pool.env.prometheus.value(waiting).await.unwrap();
    println!("a job waited at {:.0} % of the scrapes; {served}", 100.0 * share);
    pool.wait_replicas(0).await;
}

#[tokio::test]
#[ignore = "needs real brokers: make test-queues"]
async fn converted_kafka_trigger_wakes_without_offsets_and_above_an_activation_threshold_beyond_its_cap() {
    let pool = Pool::start(System::Kafka, 0).await;
    let metadata = json!({"lagThreshold": "2", "activationLagThreshold": "50", "offsetResetPolicy": "earliest"});
    let mut spec = System::Kafka.converted_spec(metadata).await;
    spec["cooldown"]["scaleToZeroSeconds"] = json!(30);
    spec["behavior"]["scaleDown"]["stabilizationWindowSeconds"] = json!(30);
    pool.autoscale(spec).await;
    let jobs = |count| vec![Job::new(0.0, 1.0); count];
    // The exporter has no lag series for a group without offsets, whether they have expired or never existed.
    pool.send(&jobs(5)).await;
    pool.wait_finished(5).await;
    pool.wait_replicas(0).await;

    pool.send(&jobs(40)).await;
    pool.env
        .wait_summary_mentions("worker", &["asleep", "metric kafka", "50"])
        .await;
    pool.operator.wait_evaluations(4).await;
    assert_eq!(pool.replicas().await, 0);

    pool.send(&jobs(1000)).await;
    let limit = pool
        .env
        .wait_condition("worker", "ScalingLimited", "True", "CappedByQuery");
    assert_mentions(&limit.await, &["12"]);
    pool.wait_replicas(0).await;
    assert!(pool.log().finished() >= 1045 - 50);
}
