//! The metrics of an HPA from real parts: metrics-server on real kubelets, and a real adapter. Meanwhile workers sleep and wake.
//!
//! The examples are changed as in `example.rs`; nothing waits for windows of minutes, and the load on the CPU is small.

use autoscaler_testkit::metrics_api::{RealMetrics, contract};
use autoscaler_testkit::wait::patiently;

use crate::example::{IMAGES, apply, read, wait_available};
use crate::installation::DEADLINE;
use crate::rights::role;
use crate::scene::{Scene, scene};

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
async fn r26_one_deployment_follows_its_cpu_and_another_sleeps_and_wakes() {
    scene("metrics", async |scene| {
        let cluster = &scene.installation.cluster;
        let real = RealMetrics::start(cluster).await.unwrap();
        for example in ["cpu-and-memory", "queue"] {
            apply_files(scene, example, &["workload.yaml", "autoscaler.yaml"]).await;
        }
        // The `wget` of Debian's busybox crashes if it is given a timeout.
        let load = read(scene, "cpu-and-memory", "load.yaml").replace(" -T 2", "");
        apply(scene, &[("load.yaml", load)], &[IMAGES, SMALL_AND_SOON].concat()).await;
        tokio::join!(follows_its_cpu(scene), sleeps_and_wakes(scene), adapter(scene, &real));
        real.adapter.kill();
        scene
            .wait_told("web", "is installed for custom.metrics.k8s.io and does not answer")
            .await;
        real.end(&cluster.plane).await.unwrap();
        scene
            .wait_told("web", "the cluster has no API custom.metrics.k8s.io")
            .await;

        let requests = scene.requests();
        for right in role(scene, &["clusterrole", "metric-autoscaler-metrics"]).await {
            assert!(
                requests.iter().any(|request| right.allows(request)),
                "{right:?} is not used"
            );
        }
    })
    .await;
}

async fn apply_files(scene: &Scene, example: &str, files: &[&str]) {
    let files: Vec<_> = files.iter().map(|file| (*file, read(scene, example, file))).collect();
    apply(scene, &files, &[IMAGES, SMALL_AND_SOON].concat()).await;
}

async fn follows_its_cpu(scene: &Scene) {
    wait_available(scene, "nginx", 5).await;
    scene
        .installation
        .kubectl(&["delete", "job/request-load", "--namespace", &scene.namespace])
        .await;
    wait_available(scene, "nginx", 2).await;
    show(scene, "nginx", "% of what the pods request, target 70, asks for").await;
}

async fn sleeps_and_wakes(scene: &Scene) {
    scene.wait_told("worker", "<Asleep>").await;
    show(scene, "worker", "going to sleep, no work since").await;
    apply_files(scene, "queue", &["load.yaml"]).await;
    // The queue gets shorter: they work.
    scene.wait_told("worker", " 3 -> ").await;
    show(scene, "worker", "woken by metric jobs").await;
    assert_eq!(scene.sizes("worker")[..2], [0, 3]);
}

/// What people read.
async fn show(scene: &Scene, name: &str, words: &str) {
    scene.wait_told(name, words).await;
    let describe = ["describe", "mas", name, "--namespace", &scene.namespace];
    let text = scene.installation.kubectl(&describe).await;
    eprintln!("{}", &text[text.find("\nStatus:").unwrap()..]);
}

/// Each way to ask an adapter, with the count that its metric asks for.
async fn adapter(scene: &Scene, real: &RealMetrics) {
    let namespace = &scene.namespace;
    scene.workload("Deployment", "web", 1).await;
    scene.wait_ready("Deployment", "web", 1).await;
    let pods = scene.installation.objects("Pod", namespace, "app=web").await;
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
    // Under `namespaces/` the adapter would keep it where it never looks.
    real.set(&format!("namespace/{namespace}/hits"), "50").await.unwrap();
    let metrics = "mode: DryRun, metrics: [
  {pods: {metric: {name: hits, selector: {matchLabels: {verb: GET}}}, target: {averageValue: 0.5}}},
  {object: {describedObject: {apiVersion: apps/v1, kind: Deployment, name: web}, metric: {name: hits}, target: {value: 10}}},
  {object: {describedObject: {kind: Service, name: queue}, metric: {name: hits}, target: {averageValue: 10}}},
  {object: {describedObject: {kind: Namespace, name: somebody-elses}, metric: {name: hits}, target: {averageValue: 10}}},
  {external: {metric: {name: my-external-metric, selector: {matchExpressions: [{key: foo, operator: In, values: [bar]}]}}, target: {averageValue: 7}}},
  {external: {metric: {name: my-external-metric}, target: {averageValue: 13}}},
  {object: {describedObject: {kind: Service, name: queue}, metric: {name: unknown}, target: {value: 1}}}]";
    scene.beta("Deployment", "web", metrics).await;
    patiently("each metric asks for its count", DEADLINE, || async {
        let found = scene.get("metricautoscaler", "web").await["status"]["currentMetrics"].take();
        let asked = found
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|metric| metric["proposal"].as_u64());
        asked.eq(2..=7).then_some(()).ok_or(found.to_string())
    })
    .await;
    scene.wait_told("web", "has no metric unknown of Service queue").await;
    patiently("the contract of the double holds", DEADLINE, || async {
        let broken = contract::broken(&scene.installation.cluster.plane, namespace).await;
        broken.is_empty().then_some(()).ok_or(broken.join("\n"))
    })
    .await;
}
