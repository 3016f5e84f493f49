//! Runs the two examples of `spec.busyPods` (R34), and counts the jobs that a scale-down interrupts with and without it.

use acceptance::docs::marked;
use autoscaler_testkit::wait::eventually_slowly;

use crate::example::{IMAGES, apply, read, wait_available};
use crate::installation::{DEADLINE, repository};
use crate::test_namespace::{TestNamespace, with_namespace};

const SOON: &str = "patches:
- target: {kind: MetricAutoscaler}
  patch: |
    - {op: add, path: /spec/intervalSeconds, value: 5}
    - {op: replace, path: /spec/behavior/scaleDown/stabilizationWindowSeconds, value: 0}
- target: {kind: MetricAutoscaler, name: job-worker}
  patch: |
    - {op: replace, path: /spec/cooldown/scaleToZeroSeconds, value: 10}
# The query's own lookback would block a scale-down for the first six minutes of its series (R2).
- target: {kind: MetricAutoscaler, name: llm}
  patch: |
    - {op: add, path: /spec/metrics/0/prometheus/lookBackSeconds, value: 60}
";

const WITHOUT_BUSY_PODS: &str = "- target: {kind: MetricAutoscaler}
  patch: |
    - {op: remove, path: /spec/busyPods}
";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn r34_both_examples_scale_and_jobs_are_interrupted_only_without_busy_pods() {
    with_namespace("busy-pods", async |ns| {
        let installation = ns.installation;
        let guard = repository().join("config/guard/busy_pods.yaml").display().to_string();
        let commands = marked("busy-pods-permission")[0].replace("shop", &ns.namespace);
        installation
            .reader
            .run(&commands.replace("config/guard/busy_pods.yaml", &guard))
            .await;
        let control = ns.in_namespace(&installation.cluster.plane.namespace("control").await.unwrap());
        let (with, without) = tokio::join!(interrupted_jobs(ns, ""), interrupted_jobs(&control, WITHOUT_BUSY_PODS));
        let (sizes, other_sizes) = (
            ns.written_replicas("job-worker"),
            control.written_replicas("job-worker"),
        );
        eprintln!("jobs interrupted: {with} with busyPods ({sizes:?}), {without} without ({other_sizes:?})");
        assert_eq!(with, 0);
        assert!(without > 0);
        assert!(sizes.contains(&2));
        installation
            .kubectl(&["delete", "namespace", &control.namespace, "--wait=false"])
            .await;
        workers_sleep_and_wake(ns).await;
        llm_follows_its_requests(ns).await;
        installation.kubectl(&["delete", "--filename", &guard]).await;
    })
    .await;
}

/// Gives each of eight workers one job, lets the autoscaler follow the jobs until all have ended, and returns how many
/// were interrupted.
async fn interrupted_jobs(ns: &TestNamespace, patches: &str) -> usize {
    let (installation, namespace) = (ns.installation, &ns.namespace);
    let file = |name| (name, read(ns, "long-jobs", name));
    let total = |metric: &str| format!("sum({metric}{{namespace=\"{namespace}\"}})");
    apply(ns, &[file("workload.yaml")], IMAGES).await;
    installation
        .kubectl(&["scale", "deployment/job-worker", "--replicas=8", "-n", namespace])
        .await;
    wait_available(ns, "job-worker", 8).await;
    installation.wait_result(&total("up"), |targets| targets >= 9.0).await;
    let (name, load) = file("extras/load.yaml");
    let load = load.replace("600/60/240/120/600/180/90/300", "120/15/45/25/120/35/55/65");
    apply(ns, &[(name, load)], IMAGES).await;
    installation
        .wait_result(&total("queue_jobs_taken_total"), |jobs| jobs >= 8.0)
        .await;
    apply(ns, &[file("autoscaler.yaml")], &[SOON, patches].concat()).await;
    eventually_slowly("all jobs have ended", DEADLINE, || async {
        let log = installation
            .kubectl(&["logs", "deployment/job-queue", "-n", namespace])
            .await;
        let interrupted = log.matches("interrupted").count();
        (log.lines().count() == 8).then_some(interrupted).ok_or(log)
    })
    .await
}

async fn workers_sleep_and_wake(ns: &TestNamespace) {
    ns.wait_status_contains("job-worker", "<Asleep>").await;
    apply(
        ns,
        &[("extras/load.yaml", read(ns, "long-jobs", "extras/load.yaml"))],
        IMAGES,
    )
    .await;
    wait_available(ns, "job-worker", 8).await;
}

async fn llm_follows_its_requests(ns: &TestNamespace) {
    let files = ["workload.yaml", "autoscaler.yaml", "extras/load.yaml"];
    let files = files.map(|file| (file, read(ns, "llm-server", file).replace("sleep(60)", "sleep(15)")));
    apply(ns, &files, &[IMAGES, SOON].concat()).await;
    wait_available(ns, "llm", 3).await;
    ns.wait_condition("llm", "AbleToSelectPods", "True").await;
    ns.installation
        .kubectl(&["delete", "job/llm-load", "-n", &ns.namespace])
        .await;
    wait_available(ns, "llm", 1).await;
    assert_eq!(ns.written_replicas("llm").iter().max(), Some(&3));
}
