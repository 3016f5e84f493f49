//! `docs/guide/upgrade.md`, word for word: from the version before to the chart, between revisions of the chart, and back. No field
//! and no memory is lost.

use autoscaler_testkit::wait::eventually;
use serde_json::{Value, json};

use crate::installation::DEADLINE;
use crate::page::section;
use crate::scene::{Scene, unchecked_scene};
use crate::versions::{install_previous, led_by};

const PAGE: &str = "docs/guide/upgrade.md";

#[tokio::test]
async fn to_the_chart_and_back_no_field_and_no_memory_is_lost() {
    unchecked_scene("upgrade", async |scene| {
        let reader = &scene.installation.reader;
        install_previous(scene, "default").await;
        let remembered = hold_by_a_window(scene).await;

        reader.follow(&section(PAGE, "From kubectl to Helm")).await;
        led_by(scene, false).await;
        assert_eq!(memory(scene).await, remembered, "taken over by the chart");
        let fields = "mode: Paused, minReplicas: 0, metrics: [{name: cpu, resource: {name: cpu, target: {averageValue: 1}}}, \
                      {name: load, prometheus: {source: team-a, query: up}, target: {value: 1}, activationValue: 2}]";
        scene.beta("Deployment", "new", fields).await;
        let spec = scene.get("metricautoscaler", "new").await["spec"].take();
        assert_eq!(spec["metrics"][1]["prometheus"]["source"], "team-a");

        reader.follow(&section(PAGE, "Upgrade")).await;
        roll_back_under_newer_definitions(scene).await;
        assert_eq!(memory(scene).await, remembered, "rolled back");

        install_previous(scene, "manager").await;
        assert_eq!(memory(scene).await, remembered, "under the version before");
        reader.follow(&section(PAGE, "Go back")[1..]).await;
        assert_eq!(scene.get("metricautoscaler", "new").await["spec"], spec);
        assert_eq!(scene.sizes("web"), [3]);
        scene.nothing_was_forbidden();
        reader.run("helm uninstall metric-autoscaler -n metric-autoscaler --wait --cascade foreground\nkubectl delete -f dist/crds.yaml").await;
    })
    .await;
}

/// Only what is remembered keeps `web` at 3, for an hour. The interval is long, so that every handover is within one.
async fn hold_by_a_window(scene: &Scene) -> Value {
    scene.followed(3).await;
    edit(
        scene,
        json!({"intervalSeconds": 300, "behavior": {"scaleDown": {"stabilizationWindowSeconds": 3600}}}),
    )
    .await;
    scene.load(100.0).await;
    let remembered = memory(scene).await;
    assert!(remembered["history"].to_string().contains("c1>3@"), "{remembered}");
    remembered
}

/// The definitions have something that no revision of the chart has.
async fn roll_back_under_newer_definitions(scene: &Scene) {
    let reader = &scene.installation.reader;
    let definition = "crd/metricautoscalers.metricautoscaler.dev";
    let newer = json!([{"op": "add", "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/later", "value": {"type": "string"}}]);
    reader
        .run(&format!("kubectl patch {definition} --type=json -p '{newer}'"))
        .await;
    scene
        .installation
        .set_values(["env: {QUERY_TIMEOUT: 9}".to_owned()])
        .await;
    reader.follow(&section(PAGE, "Go back")[..1]).await;
    let found = reader
        .run(&format!(
            "kubectl -n metric-autoscaler get {definition} deployment/metric-autoscaler -o json"
        ))
        .await;
    assert!(found.contains(r#""later": {"#) && !found.contains("QUERY_TIMEOUT"));
}

/// What whoever leads now makes of the past. An edit has it evaluated.
async fn memory(scene: &Scene) -> Value {
    let most = scene.get("metricautoscaler", "web").await["spec"]["maxReplicas"]
        .as_u64()
        .unwrap();
    let status = edit(scene, json!({"maxReplicas": most + 1})).await;
    // The window (`d…`) goes on with time. Lost, it would hold nothing; begun anew, it would leave a word of its own.
    let words = status["history"].as_str().unwrap().split(' ');
    let history: Vec<&str> = words.filter(|word| !word.starts_with('d')).collect();
    json!({"history": history, "decisions": status["decisions"], "desired": status["desiredReplicas"]})
}

/// The status after an edit.
async fn edit(scene: &Scene, spec: Value) -> Value {
    // kubectl may remember a version that the older definitions do not have.
    let kind = "metricautoscalers.v1alpha1.metricautoscaler.dev";
    let patch = json!({"spec": spec}).to_string();
    scene
        .installation
        .kubectl(&[
            "patch",
            kind,
            "web",
            "--type=merge",
            "-n",
            &scene.namespace,
            "-p",
            &patch,
        ])
        .await;
    eventually("the edit is evaluated", DEADLINE, || async {
        let object = scene.get("metricautoscaler", "web").await;
        let status = &object["status"];
        let is_decided =
            status["observedGeneration"] == object["metadata"]["generation"] && status["desiredReplicas"].is_u64();
        is_decided.then(|| status.clone()).ok_or(status.to_string())
    })
    .await
}
