//! Runs the commands of `docs/guide/upgrade.md`: from the previous release to the chart, between chart revisions, and
//! back. No replica count may change, and no field and no history may be lost.

use acceptance::docs::marked;
use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::installation::DEADLINE;
use crate::test_namespace::{TestNamespace, with_unchecked_namespace};
use crate::versions::{install_previous, led_by};

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn upgrade_changes_no_replica_count_and_each_workload_then_follows_a_rise_and_a_fall() {
    with_unchecked_namespace("running", async |ns| {
        let installation = ns.installation;
        // The previous release must start without this version's admission policies.
        installation.uninstall().await;
        install_previous(ns, "default").await;
        let jobs = format!("jobs{{namespace=\"{}\"}}", ns.namespace);
        let load = ns.query();
        let workloads = [
            ("plain", format!("prometheus: {{query: '{load}'}}")),
            ("constant", format!("prometheus: {{query: '{load} or vector(0)'}}")),
            ("zero", format!("prometheus: {{query: '{load}'}}, whenMissing: Zero")),
            ("asleep", format!("prometheus: {{query: 'sum({jobs})'}}")),
        ];
        let wait_ready = async |awake: u32, asleep: u32| {
            for (name, _) in &workloads {
                let replicas = if *name == "asleep" { asleep } else { awake };
                ns.wait_ready("Deployment", name, replicas).await;
            }
        };
        installation.exporter.set(&jobs, 0.0);
        ns.load(200.0).await;
        for (name, metric) in &workloads {
            let sleep = if *name == "asleep" {
                "minReplicas: 0, cooldown: {scaleToZeroSeconds: 0},"
            } else {
                ""
            };
            let fields = format!(
                "{sleep} behavior: {{scaleDown: {{stabilizationWindowSeconds: 0}}}}, \
                 metrics: [{{{metric}, target: {{averageValue: 100}}}}]"
            );
            ns.workload("Deployment", name, 1).await;
            ns.wait_ready("Deployment", name, 1).await;
            ns.beta("Deployment", name, &fields).await;
        }
        wait_ready(2, 0).await;

        let upgraded = ns.since_now();
        installation.install().await;
        led_by(ns, false).await;
        installation.wait_evaluations(&installation.leader().await, 20).await;
        for (name, _) in &workloads {
            assert_eq!(upgraded.written_replicas(name), [0; 0], "{name}");
        }
        wait_ready(2, 0).await;

        installation.exporter.set(&jobs, 100.0);
        ns.load(300.0).await;
        wait_ready(3, 1).await;
        installation.exporter.set(&jobs, 0.0);
        ns.load(100.0).await;
        wait_ready(1, 0).await;
        for (name, _) in &workloads {
            let expected = if *name == "asleep" { [1, 0] } else { [3, 1] };
            assert_eq!(upgraded.written_replicas(name), expected, "{name}");
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn specs_and_history_survive_a_switch_to_helm_and_a_rollback() {
    with_unchecked_namespace("upgrade", async |ns| {
        let reader = &ns.installation.reader;
        install_previous(ns, "default").await;
        let remembered = hold_by_a_window(ns).await;

        reader.follow(&marked("kubectl-to-helm")).await;
        led_by(ns, false).await;
        assert_eq!(stored_history(ns).await, remembered, "taken over by the chart");
        let fields = "mode: Paused, metrics: [{prometheus: {query: up}, target: {value: 1}, dataChecks: Disabled}]";
        ns.beta("Deployment", "new", fields).await;
        let spec = ns.get("metricautoscaler", "new").await["spec"].take();
        assert_eq!(spec["metrics"][0]["dataChecks"], "Disabled");

        reader.follow(&marked("upgrade-helm")).await;
        roll_back_under_newer_crd(ns).await;
        assert_eq!(stored_history(ns).await, remembered, "rolled back");

        install_previous(ns, "manager").await;
        assert_eq!(stored_history(ns).await, remembered, "under the previous release");
        reader.follow(&marked("clear-managed-fields")).await;
        assert_eq!(ns.get("metricautoscaler", "new").await["spec"], spec);
        assert_eq!(ns.written_replicas("web"), [3]);
        ns.nothing_was_forbidden();
        ns.installation.uninstall_chart().await;
        reader.run("kubectl delete -f dist/crds.yaml").await;
    })
    .await;
}

/// Installs the chart of the previous release, whose default image tag is its `appVersion`.
const PREVIOUS_CHART: &str = r"
helm package dist/previous/source/config/chart --app-version previous --destination previous
helm install metric-autoscaler previous/*.tgz -n metric-autoscaler --create-namespace --wait \
    --set prometheus.url=http://prometheus-operated.monitoring:9090
";

#[tokio::test]
#[ignore = "needs root: make test-cluster"]
async fn chart_upgrade_and_rollback_keep_the_history() {
    with_unchecked_namespace("charts", async |ns| {
        let reader = &ns.installation.reader;
        ns.installation.uninstall().await;
        reader.run(PREVIOUS_CHART).await;
        led_by(ns, true).await;
        let remembered = hold_by_a_window(ns).await;

        reader.follow(&marked("upgrade-helm")).await;
        led_by(ns, false).await;
        assert_eq!(stored_history(ns).await, remembered, "upgraded");

        reader.follow(&marked("rollback-helm")).await;
        led_by(ns, true).await;
        assert_eq!(stored_history(ns).await, remembered, "rolled back");
        assert_eq!(ns.written_replicas("web"), [3]);
        ns.installation.uninstall_chart().await;
        reader.run("kubectl delete -f dist/crds.yaml").await;
    })
    .await;
}

/// Lowers the load so that only the stored history keeps `web` at 3, for an hour. The long interval makes every
/// handover clean (R16).
async fn hold_by_a_window(ns: &TestNamespace) -> Value {
    ns.start_autoscaled_web(3).await;
    edit(
        ns,
        json!({"intervalSeconds": 300, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 3600}}}),
    )
    .await;
    ns.load(100.0).await;
    let remembered = stored_history(ns).await;
    assert!(remembered["history"].to_string().contains("c1>3@"), "{remembered}");
    remembered
}

/// Checks that a Helm rollback keeps a CRD field that no chart revision has.
async fn roll_back_under_newer_crd(ns: &TestNamespace) {
    let reader = &ns.installation.reader;
    let definition = "crd/metricautoscalers.metricautoscaler.dev";
    let newer = json!([{"op": "add", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/later", "value": {"type": "string"}}]);
    reader
        .run(&format!("kubectl patch {definition} --type=json -p '{newer}'"))
        .await;
    ns.installation.set_values(["env: {QUERY_TIMEOUT: 9}".to_owned()]).await;
    reader.follow(&marked("rollback-helm")).await;
    let found = reader
        .run(&format!(
            "kubectl -n metric-autoscaler get {definition} deployment/metric-autoscaler -o json"
        ))
        .await;
    assert!(found.contains(r#""later": {"#) && !found.contains("QUERY_TIMEOUT"));
}

/// Returns the history as the current leader sees it. An edit triggers the evaluation.
async fn stored_history(ns: &TestNamespace) -> Value {
    let most = ns.get("metricautoscaler", "web").await["spec"]["maxReplicas"]
        .as_u64()
        .unwrap();
    let status = edit(ns, json!({"maxReplicas": most + 1})).await;
    let words = status["history"].as_str().unwrap().split(' ');
    let (window, history): (Vec<&str>, Vec<&str>) = words.partition(|word| word.starts_with('d'));
    // The run's length grows with time, but its start stays: `d1-3@since+length`.
    let since = window
        .iter()
        .find_map(|run| run.split_once("3@")?.1.split('+').next())
        .unwrap();
    json!({"history": history, "window": since, "decisions": status["decisions"], "desired": status["desiredReplicas"]})
}

/// Patches the spec, and returns the status once the edit is evaluated.
async fn edit(ns: &TestNamespace, spec: Value) -> Value {
    let patch = json!({"spec": spec}).to_string();
    ns.installation
        .kubectl(&["patch", "mas", "web", "--type=merge", "-n", &ns.namespace, "-p", &patch])
        .await;
    eventually("the edit is evaluated", DEADLINE, || async {
        let object = ns.get("metricautoscaler", "web").await;
        let status = &object["status"];
        let is_decided =
            status["observedGeneration"] == object["metadata"]["generation"] && status["desiredReplicas"].is_u64();
        is_decided.then(|| status.clone()).ok_or(status.to_string())
    })
    .await
}
