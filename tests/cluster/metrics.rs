//! Tests the HPA's metric types with metrics-server on real kubelets and a real adapter, and scale to zero.
//!
//! The examples are changed as in `example.rs`. They also have no stabilization windows, and a small CPU load.

use std::ops::RangeInclusive;
use std::path::Path;

use autoscaler_testkit::metrics_api::{RealMetrics, contract};
use autoscaler_testkit::node::Monitoring;
use autoscaler_testkit::wait::eventually_slowly;

use serde_json::Value;

use crate::example::{IMAGES, apply, read, wait_available};
use crate::installation::DEADLINE;
use crate::rbac::role;
use crate::test_namespace::{TestNamespace, with_namespace};

const SMALL_AND_SOON: &str = "patches:
- target: {kind: MetricAutoscaler}
  patch: |
    - {op: add, path: /spec/intervalSeconds, value: 5}
    - {op: add, path: /spec/behavior, value: {scaleDown: {stabilizationWindowSeconds: 0}}}
- target: {kind: MetricAutoscaler, name: worker}
  patch: |
    - {op: replace, path: /spec/cooldown/scaleToZeroSeconds, value: 10}
- target: {kind: Deployment, name: nginx}
  patch: |
    - {op: add, path: /spec/template/spec/containers/0/command, value: [httpd, -f]}
    - {op: replace, path: /spec/template/spec/containers/0/resources/requests/cpu, value: 5m}
- target: {kind: Job, name: request-load}
  patch: |
    - {op: replace, path: /spec/parallelism, value: 1}
    - {op: add, path: /spec/template/spec/terminationGracePeriodSeconds, value: 1}
    - {op: add, path: /spec/template/spec/containers/0/resources, value: {limits: {cpu: 200m}}}
";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn r26_deployments_scale_on_real_cpu_and_adapter_metrics() {
    with_namespace("metrics", async |ns| {
        let cluster = &ns.installation.cluster;
        let (real, monitoring) = tokio::join!(RealMetrics::start(cluster), Monitoring::start(cluster));
        let (real, monitoring) = (real.unwrap(), monitoring.unwrap());
        for example in ["cpu-and-memory", "queue"] {
            apply_files(ns, example, &["workload.yaml", "autoscaler.yaml"]).await;
        }
        // The `wget` of Debian's busybox crashes if it is given a timeout.
        let load = read(ns, "cpu-and-memory", "extras/load.yaml").replace(" -T 2", "");
        apply(ns, &[("extras/load.yaml", load)], &[IMAGES, SMALL_AND_SOON].concat()).await;
        tokio::join!(
            follows_its_cpu(ns, &monitoring),
            scales_to_zero_and_back(ns),
            adapter(ns, &real)
        );
        real.adapter.kill();
        ns.wait_status_contains("web", "does not respond").await;
        real.end(&cluster.plane).await.unwrap();
        ns.wait_status_contains("web", "no API custom.metrics.k8s.io").await;

        let requests = ns.requests();
        for right in role(ns, &["clusterrole", "metric-autoscaler-metrics"]).await {
            assert!(
                requests.iter().any(|request| right.allows(request)),
                "{right:?} is not used"
            );
        }
    })
    .await;
}

async fn apply_files(ns: &TestNamespace, example: &str, files: &[&str]) {
    let files: Vec<_> = files.iter().map(|file| (*file, read(ns, example, file))).collect();
    apply(ns, &files, &[IMAGES, SMALL_AND_SOON].concat()).await;
}

/// The replay samples cAdvisor at other times than metrics-server does, and the result depends on the machine. So the
/// load lasts until the replay has scaled up too, and the test accepts a range of replica counts.
async fn follows_its_cpu(ns: &TestNamespace, monitoring: &Monitoring) {
    let plugin = Path::new(env!("CARGO_TARGET_TMPDIR")).join("../debug/kubectl-mas");
    let (plugin, namespace, url) = (plugin.display(), &ns.namespace, monitoring.prometheus.url());
    let replay = format!("{plugin} replay nginx -n {namespace} --prometheus {url} --since 30m");
    wait_available(ns, "nginx", 5).await;
    wait_replay(ns, &replay, 5, 3..=5).await;
    ns.installation
        .kubectl(&["delete", "job/request-load", "--namespace", namespace])
        .await;
    wait_available(ns, "nginx", 2).await;
    show(ns, "nginx", "target 70").await;
    wait_replay(ns, &replay, 2, 2..=2).await;
    eprintln!("{}", ns.installation.reader.run(&replay).await);
}

/// Waits until the record and the replay end with these replica counts, using only cAdvisor and kube-state-metrics.
async fn wait_replay(ns: &TestNamespace, replay: &str, recorded: u64, replayed: RangeInclusive<u64>) {
    // The replay fails until Prometheus has samples of the load.
    let command = format!("{replay} -o json 2>replay.errors || cat replay.errors");
    let what = format!("the record ends with {recorded}, and the replay with {replayed:?}");
    eventually_slowly(&what, DEADLINE, || async {
        let printed = ns.installation.reader.run(&command).await;
        let outcome: Value = serde_json::from_str(&printed).unwrap_or_default();
        let last = |run: &str| outcome[run]["replicas"].as_array()?.last()?[1].as_u64();
        let fits = last("recorded") == Some(recorded) && last("present").is_some_and(|size| replayed.contains(&size));
        (fits && outcome["trust"]["source"] == "kube_deployment_spec_replicas")
            .then_some(())
            .ok_or(printed)
    })
    .await;
}

async fn scales_to_zero_and_back(ns: &TestNamespace) {
    ns.wait_status_contains("worker", "<Asleep>").await;
    show(ns, "worker", "asleepSince").await;
    apply_files(ns, "queue", &["extras/load.yaml"]).await;
    show(ns, "worker", "woken by queue").await;
    // The scale to zero shows that the workers have finished the jobs.
    eventually_slowly("the workers are gone again", 2 * DEADLINE, || async {
        let written = ns.written_replicas("worker");
        (written.len() > 2 && written.last() == Some(&0))
            .then_some(())
            .ok_or(format!("{written:?}"))
    })
    .await;
    let written = ns.written_replicas("worker");
    assert!(matches!(written.iter().max(), Some(3 | 4)), "{written:?}");
}

/// Waits until the status contains `words`, and prints it as users see it.
async fn show(ns: &TestNamespace, name: &str, words: &str) {
    ns.wait_status_contains(name, words).await;
    let describe = ["describe", "mas", name, "--namespace", &ns.namespace];
    let text = ns.installation.kubectl(&describe).await;
    eprintln!("{}", &text[text.find("\nStatus:").unwrap()..]);
}

/// Uses each type of adapter metric, and checks the replica count that each recommends.
async fn adapter(ns: &TestNamespace, real: &RealMetrics) {
    let namespace = &ns.namespace;
    ns.workload("Deployment", "web", 1).await;
    ns.wait_ready("Deployment", "web", 1).await;
    let pods = ns.installation.objects("Pod", namespace, "app=web").await;
    let pod = pods[0]["metadata"]["name"].as_str().unwrap();
    for (metric, value) in [
        (&*format!("pods/{pod}/hits?labels=verb=GET"), "1"),
        ("deployments.apps/web/hits", "30"),
        ("services/queue/hits", "40"),
    ] {
        real.set(&format!("namespaces/{namespace}/{metric}"), value)
            .await
            .unwrap();
    }
    // The adapter would not find a metric that is stored under `namespaces/`.
    real.set(&format!("namespace/{namespace}/hits"), "50").await.unwrap();
    let metrics = "mode: DryRun, metrics: [
  {pods: {metric: {name: hits, selector: {matchLabels: {verb: GET}}}, target: {averageValue: 0.5}}},
  {object: {describedObject: {apiVersion: apps/v1, kind: Deployment, name: web}, metric: {name: hits}, target: {value: 10}}},
  {object: {describedObject: {kind: Service, name: queue}, metric: {name: hits}, target: {averageValue: 10}}},
  {object: {describedObject: {kind: Namespace, name: somebody-elses}, metric: {name: hits}, target: {averageValue: 10}}},
  {external: {metric: {name: my-external-metric, selector: {matchExpressions: [{key: foo, operator: In, values: [bar]}]}}, target: {averageValue: 7}}},
  {external: {metric: {name: my-external-metric}, target: {averageValue: 13}}},
  {object: {describedObject: {kind: Service, name: queue}, metric: {name: unknown}, target: {value: 1}}}]";
    ns.beta("Deployment", "web", metrics).await;
    eventually_slowly("each metric has the expected proposal", DEADLINE, || async {
        let found = ns.get("metricautoscaler", "web").await["status"]["currentMetrics"].take();
        let asked = found
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|metric| metric["proposal"].as_u64());
        asked.eq(2..=7).then_some(()).ok_or(found.to_string())
    })
    .await;
    ns.wait_status_contains("web", "unknown of Service queue").await;
    eventually_slowly(
        "the real metrics APIs meet the simulator's contract",
        DEADLINE,
        || async {
            let broken = contract::broken(&ns.installation.cluster.plane, namespace).await;
            broken.is_empty().then_some(()).ok_or(broken.join("\n"))
        },
    )
    .await;
}
