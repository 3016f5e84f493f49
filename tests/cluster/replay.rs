//! Runs the README's `kubectl mas replay -A` on real HPAs, kube-state-metrics and cAdvisor, through the service proxy.

use std::path::Path;

use acceptance::docs::marked;
use autoscaler_testkit::metrics_api::RealMetrics;
use autoscaler_testkit::node::Monitoring;
use autoscaler_testkit::wait::eventually_slowly;
use serde_json::Value;

use crate::example::wait_available;
use crate::installation::DEADLINE;
use crate::test_namespace::{TestNamespace, with_namespace};

/// A Deployment whose pods run a command on at most 5 % of a core, which is also their request.
const DEPLOYMENT: &str = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: NAME, namespace: NAMESPACE}, spec: {
  selector: {matchLabels: {app: NAME}}, template: {metadata: {labels: {app: NAME}}, spec: {terminationGracePeriodSeconds: 1,
  containers: [{name: app, image: 'localhost/busybox:1', command: [sh, -c, 'COMMAND'], resources: {limits: {cpu: 50m}}}]}}}}";

/// A second Prometheus, and a Service that only looks like one.
const OTHER_SERVERS: &str = "{apiVersion: v1, kind: Pod, metadata: {name: other, namespace: NAMESPACE, labels: {app: other}}, spec: {
  terminationGracePeriodSeconds: 1, containers: [{name: prometheus, image: 'localhost/prometheus:1',
  args: [--config.file=/dev/null, --storage.tsdb.path=/dev/shm], readinessProbe: {httpGet: {path: /-/ready, port: 9090}, periodSeconds: 1}}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: prometheus, namespace: NAMESPACE}, spec: {selector: {app: other}, ports: [{port: 9090}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: old-prometheus, namespace: NAMESPACE}, spec: {selector: {app: idle}, ports: [{port: 9090}]}}";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn replay_finds_prometheus_and_reports_every_hpa_without_a_port_forward() {
    with_namespace("replay", async |ns| {
        let (installation, namespace) = (ns.installation, &ns.namespace);
        let cluster = &installation.cluster;
        let (real, monitoring) = tokio::join!(RealMetrics::start(cluster), Monitoring::start(cluster));
        let (real, monitoring) = (real.unwrap(), monitoring.unwrap());
        installation.restart_prometheus(&monitoring.jobs).await;
        for (name, command) in [
            ("busy", "while :; do :; done"),
            ("idle", "sleep 1d"),
            ("quiet", "sleep 1d"),
        ] {
            let manifest = DEPLOYMENT.replace("NAMESPACE", namespace).replace("NAME", name);
            installation
                .apply(&format!("---\n{}", manifest.replace("COMMAND", command)))
                .await;
            installation
                .kubectl(&["autoscale", "deployment", name, "--max=3", "-n", namespace])
                .await;
        }
        wait_available(ns, "busy", 3).await;
        eventually_slowly("the replay has the busy workload at its maximum", DEADLINE, || async {
            let printed = run(
                ns,
                &format!("kubectl mas replay -n {namespace} --since 30m -o json 2>errors || cat errors"),
            )
            .await;
            let fleet: Value = serde_json::from_str(&printed).unwrap_or_default();
            let first = &fleet["autoscalers"][0];
            let fits = first["name"] == "busy" && first["minutesAtMaximum"].as_f64() > Some(0.0);
            (fits && fleet["totals"]["replayed"] == 3).then_some(()).ok_or(printed)
        })
        .await;
        let printed = run(ns, &marked("readme-replay")[0]).await;
        eprintln!("{printed}");
        assert!(
            printed.contains("monitoring/prometheus:9090") && printed.contains("hpa/quiet"),
            "{printed}"
        );
        assert!(
            run(ns, "grep -c '<figure>' report.html")
                .await
                .trim()
                .parse::<u32>()
                .unwrap()
                >= 3
        );
        permission_that_the_error_names_is_enough(ns).await;
        several_servers_are_listed(ns).await;
        real.end(&cluster.plane).await.unwrap();
        installation.restart_prometheus("").await;
    })
    .await;
}

/// Runs commands with the plugin on the PATH, and returns their output and their errors.
pub(crate) async fn run(ns: &TestNamespace, commands: &str) -> String {
    let built = Path::new(env!("CARGO_TARGET_TMPDIR")).join("../debug");
    ns.installation
        .reader
        .run(&format!("exec 2>&1; PATH=$PATH:{}\n{commands}", built.display()))
        .await
}

async fn permission_that_the_error_names_is_enough(ns: &TestNamespace) {
    let replay = format!(
        "kubectl mas replay hpa/busy -n {} --since 30m --as viewer || true",
        ns.namespace
    );
    run(
        ns,
        "kubectl create clusterrolebinding viewer --clusterrole=view --user=viewer",
    )
    .await;
    let advice = run(ns, &replay).await;
    let create_role = advice
        .split('"')
        .find(|part| part.starts_with("kubectl create role"))
        .expect(&advice);
    run(
        ns,
        &format!(
            "{create_role}; kubectl create rolebinding viewer -n monitoring --role=prometheus-proxy --user=viewer"
        ),
    )
    .await;
    eventually_slowly("the viewer may replay", DEADLINE, || async {
        let printed = run(ns, &replay).await;
        printed.contains("pod-hours").then_some(()).ok_or(printed)
    })
    .await;
}

async fn several_servers_are_listed(ns: &TestNamespace) {
    let namespace = &ns.namespace;
    ns.installation
        .apply(&format!("---\n{}", OTHER_SERVERS.replace("NAMESPACE", namespace)))
        .await;
    let expected =
        format!("one of: --prometheus monitoring/prometheus:9090, --prometheus {namespace}/prometheus:9090\n");
    eventually_slowly("both servers are listed", DEADLINE, || async {
        let printed = run(ns, "kubectl mas replay -A --since 30m || true").await;
        printed.ends_with(&expected).then_some(()).ok_or(printed)
    })
    .await;
    let named =
        format!("kubectl mas replay -n {namespace} --since 30m --prometheus monitoring/prometheus-operated:9090");
    assert!(run(ns, &named).await.contains("Replayed 3 of 3"));
}
