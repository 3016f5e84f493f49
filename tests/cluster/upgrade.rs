//! `docs/guide/upgrade.md`, word for word: from the version before to the chart, between revisions of the chart, and back. No field
//! and no memory is lost.

use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::installation::DEADLINE;
use crate::page::section;
use crate::test_namespace::{TestNamespace, with_unchecked_namespace};
use crate::versions::{install_previous, led_by};

const PAGE: &str = "docs/guide/upgrade.md";

#[tokio::test]
async fn to_the_chart_and_back_no_field_and_no_memory_is_lost() {
    with_unchecked_namespace("upgrade", async |ns| {
        let reader = &ns.installation.reader;
        install_previous(ns, "default").await;
        let remembered = hold_by_a_window(ns).await;

        reader.follow(&section(PAGE, "From kubectl to Helm")).await;
        led_by(ns, false).await;
        assert_eq!(memory(ns).await, remembered, "taken over by the chart");
        let fields = "mode: Paused, metrics: [{prometheus: {query: up}, target: {value: 1}, dataChecks: Disabled}]";
        ns.beta("Deployment", "new", fields).await;
        let spec = ns.get("metricautoscaler", "new").await["spec"].take();
        assert_eq!(spec["metrics"][0]["dataChecks"], "Disabled");

        reader.follow(&section(PAGE, "Upgrade")).await;
        roll_back_under_newer_definitions(ns).await;
        assert_eq!(memory(ns).await, remembered, "rolled back");

        install_previous(ns, "manager").await;
        assert_eq!(memory(ns).await, remembered, "under the version before");
        reader.follow(&section(PAGE, "Go back")[1..]).await;
        assert_eq!(ns.get("metricautoscaler", "new").await["spec"], spec);
        assert_eq!(ns.sizes("web"), [3]);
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
async fn an_upgrade_of_the_previous_chart_and_its_rollback_keep_the_history() {
    with_unchecked_namespace("charts", async |ns| {
        let reader = &ns.installation.reader;
        ns.installation.uninstall().await;
        reader.run(PREVIOUS_CHART).await;
        led_by(ns, true).await;
        let remembered = hold_by_a_window(ns).await;

        reader.follow(&section(PAGE, "Upgrade")).await;
        led_by(ns, false).await;
        assert_eq!(memory(ns).await, remembered, "upgraded");

        reader.follow(&section(PAGE, "Go back")[..1]).await;
        led_by(ns, true).await;
        assert_eq!(memory(ns).await, remembered, "rolled back");
        assert_eq!(ns.sizes("web"), [3]);
        ns.installation.uninstall_chart().await;
        reader.run("kubectl delete -f dist/crds.yaml").await;
    })
    .await;
}

/// Only what is remembered keeps `web` at 3, for an hour. The interval is long, so that every handover is within one.
async fn hold_by_a_window(ns: &TestNamespace) -> Value {
    ns.followed(3).await;
    edit(
        ns,
        json!({"intervalSeconds": 300, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 3600}}}),
    )
    .await;
    ns.load(100.0).await;
    let remembered = memory(ns).await;
    assert!(remembered["history"].to_string().contains("c1>3@"), "{remembered}");
    remembered
}

/// The definitions have something that no revision of the chart has.
async fn roll_back_under_newer_definitions(ns: &TestNamespace) {
    let reader = &ns.installation.reader;
    let definition = "crd/metricautoscalers.metricautoscaler.dev";
    let newer = json!([{"op": "add", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/later", "value": {"type": "string"}}]);
    reader
        .run(&format!("kubectl patch {definition} --type=json -p '{newer}'"))
        .await;
    ns.installation.set_values(["env: {QUERY_TIMEOUT: 9}".to_owned()]).await;
    reader.follow(&section(PAGE, "Go back")[..1]).await;
    let found = reader
        .run(&format!(
            "kubectl -n metric-autoscaler get {definition} deployment/metric-autoscaler -o json"
        ))
        .await;
    assert!(found.contains(r#""later": {"#) && !found.contains("QUERY_TIMEOUT"));
}

/// What whoever leads now makes of the past. An edit has it evaluated.
async fn memory(ns: &TestNamespace) -> Value {
    let most = ns.get("metricautoscaler", "web").await["spec"]["maxReplicas"]
        .as_u64()
        .unwrap();
    let status = edit(ns, json!({"maxReplicas": most + 1})).await;
    let words = status["history"].as_str().unwrap().split(' ');
    let (window, history): (Vec<&str>, Vec<&str>) = words.partition(|word| word.starts_with('d'));
    // The window goes on with time, but since when 3 was recommended stays: `d1-3@since+length`.
    let since = window
        .iter()
        .find_map(|run| run.split_once("3@")?.1.split('+').next())
        .unwrap();
    json!({"history": history, "window": since, "decisions": status["decisions"], "desired": status["desiredReplicas"]})
}

/// The status after an edit.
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
