use rstest::rstest;
use serde_json::{Value, json};

use super::file;

fn hpa(spec: &str) -> String {
    let target = "{apiVersion: extensions/v1beta1, kind: Deployment, name: web}";
    format!(
        "kind: HorizontalPodAutoscaler\nmetadata: {{name: web}}\nspec: {{scaleTargetRef: {target}, maxReplicas: 9, {spec}}}\n"
    )
}

fn scaled_object(spec: &str, triggers: &[&str]) -> String {
    let triggers = triggers.join(", ");
    format!(
        "kind: ScaledObject\nmetadata: {{name: web}}\nspec: {{scaleTargetRef: {{name: web}}, triggers: [{triggers}], {spec}}}\n"
    )
}

const QUEUE: &str = "{type: prometheus, metadata: {query: sum(queue), threshold: '2.5', activationThreshold: '3'}}";
const REDIS: &str = "{type: redis, metadata: {password: secret}}";

fn spec_of(text: &str) -> Value {
    let said = file(text);
    assert_eq!(said.errors, [""; 0]);
    serde_saphyr::from_str::<Value>(&said.output).unwrap()["spec"].take()
}

#[rstest]
#[case::v1(
    "targetCPUUtilizationPercentage: 50",
    "{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}"
)]
#[case::resource(
    "metrics: [{resource: {name: cpu, targetAverageValue: 0.5}}]",
    "{resource: {name: cpu, target: {averageValue: '0.5'}}}"
)]
#[case::external(
    "minReplicas: 0, metrics: [{external: {metricName: q, metricSelector: {matchLabels: {a: b}}, targetValue: 3}}]",
    "{external: {metric: {name: q, selector: {matchLabels: {a: b}}}, target: {value: 3}}}"
)]
#[case::object(
    "metrics: [{object: {target: {kind: Service, name: web}, metricName: hits, targetValue: '0', averageValue: 1k}}]",
    "{object: {describedObject: {kind: Service, name: web}, metric: {name: hits}, target: {averageValue: 1k}}}"
)]
fn old_names_are_translated(#[case] old: &str, #[case] metric: &str) {
    let spec = spec_of(&hpa(old));
    assert_eq!(
        spec["metrics"],
        json!([serde_saphyr::from_str::<Value>(metric).unwrap()])
    );
    assert_eq!(
        [&spec["mode"], &spec["scaleTargetRef"]["apiVersion"]],
        ["DryRun", "apps/v1"]
    );
}

#[test]
fn an_export_of_v1_has_metrics_and_behavior_in_annotations() {
    let annotations = json!({
        "autoscaling.alpha.kubernetes.io/metrics": r#"[{"type":"Pods","pods":{"metricName":"hits","targetAverageValue":"5"}}]"#,
        "autoscaling.alpha.kubernetes.io/behavior": r#"{"ScaleUp":null,"ScaleDown":{"StabilizationWindowSeconds":60,"Policies":[]}}"#,
    });
    let metadata = format!("{{name: web, uid: x, annotations: {annotations}}}");
    let text = hpa("targetCPUUtilizationPercentage: 50").replacen("{name: web}", &metadata, 1);
    let spec = spec_of(&text);
    assert_eq!(spec["metrics"][0]["pods"]["metric"]["name"], "hits");
    assert_eq!(spec["metrics"][1]["resource"]["name"], "cpu");
    assert_eq!(
        spec["behavior"],
        json!({"scaleDown": {"stabilizationWindowSeconds": 60}})
    );
    assert!(file(&text).output.contains("metadata:\n  name: web\nspec:"));
}

#[test]
fn a_datadog_metric_gets_a_comment_and_a_warning_that_name_its_annotation() {
    let metric = |name| format!("{{external: {{metric: {{name: '{name}'}}, target: {{value: 1}}}}}}");
    let said = file(&hpa(&format!(
        "metrics: [{}, {}]",
        metric("queue"),
        metric("datadogmetric@shop:queue")
    )));
    let advice =
        r#"DatadogMetric shop/queue needs the annotation external-metrics.datadoghq.com/always-active: "true""#;
    assert_eq!(
        said.warnings.iter().filter(|warning| warning.contains(advice)).count(),
        1
    );
    assert!(said.output.contains(&format!("  # {advice}")), "{}", said.output);
}

#[test]
fn the_defaults_of_keda_are_written_out() {
    let spec = spec_of(&scaled_object(
        "cooldownPeriod: 30, pollingInterval: 10, fallback: {failureThreshold: 3, replicas: 4}",
        &[QUEUE],
    ));
    let expected = json!({
        "mode": "DryRun", "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
        "minReplicas": 0, "maxReplicas": 100, "intervalSeconds": 10,
        "metrics": [{
            "prometheus": {"query": "sum(queue)"}, "target": {"averageValue": "2.5"},
            "activationValue": "3", "whenMissing": "Zero", "whenNaN": "Zero",
        }],
        "cooldown": {"scaleToZeroSeconds": 30}, "fallback": {"minReplicas": 4, "afterSeconds": 30},
    });
    assert_eq!(spec, expected);
}

#[test]
fn a_minimum_under_load_becomes_a_metric() {
    let spec = spec_of(&scaled_object("idleReplicaCount: 0, minReplicaCount: 4", &[QUEUE]));
    assert_eq!(spec["minReplicas"], 0);
    assert_eq!(spec["metrics"][1]["prometheus"]["query"], "4 * ((sum(queue)) > bool 3)");
}

#[test]
fn what_does_not_translate_is_a_comment_at_its_place_and_keeps_the_target_awake() {
    let cpu = r#"{type: cpu, metricType: Utilization, metadata: {value: '60', "x\ny: 1": secret}}"#;
    let said = file(&scaled_object("", &[QUEUE, REDIS, cpu]));
    for part in [
        "could not wake the target\n  minReplicas: 1\n",
        "  # the trigger redis does not translate: write a query of that system's Prometheus exporter\n  metrics:\n",
        "  # x y: 1 has no counterpart, and is left out\n  - resource:\n",
    ] {
        assert!(said.output.contains(part), "{}", said.output);
    }
    assert!(!said.output.contains("secret") && said.errors.is_empty());
    assert_eq!(said.warnings.len(), said.output.matches("# ").count());
}

#[test]
fn a_field_that_the_operator_would_not_read_is_not_dropped_in_silence() {
    let said = file(&hpa("behavior: {scaleDown: {window: 5}}"));
    assert!(
        said.output
            .contains("    # there is no field window here, so 5 is left out\n    scaleDown:"),
        "{}",
        said.output
    );
}

#[test]
fn a_query_stays_as_it_is_written() {
    for query in [
        "sum(\n  a{b=\"c: d\"} # why\n\n)",
        "a{b='#'} + ".repeat(30).trim(),
        "no",
    ] {
        let trigger = json!({"type": "prometheus", "metadata": {"query": query, "threshold": "1"}}).to_string();
        assert_eq!(
            spec_of(&scaled_object("", &[&trigger]))["metrics"][0]["prometheus"]["query"],
            query
        );
    }
}

#[test]
fn other_documents_and_the_comments_before_each_stay() {
    let (before, after) = (
        "kind:   Service # HorizontalPodAutoscaler\n---\n# licence\n",
        "---\n{{ broken\n",
    );
    let said = file(&format!("{before}{}{after}", hpa("")));
    let converted = said
        .output
        .strip_prefix(before)
        .and_then(|rest| rest.strip_suffix(after));
    assert_eq!(converted, Some(&*file(&hpa("")).output));
    assert_eq!(said.errors, [""; 0]);
}

#[rstest]
#[case::nothing("kind: Service\n".to_owned(), "has no HorizontalPodAutoscaler")]
#[case::a_template("kind: HorizontalPodAutoscaler\n{{- if .Values.x }}\n".to_owned(), "it is not YAML")]
#[case::no_spec("kind: ScaledObject\nmetadata: {name: web}\n".to_owned(), "it has no spec")]
#[case::bounds(hpa("minReplicas: 10"), "minReplicas")]
#[case::metrics(hpa("metrics: [cpu]"), "spec.metrics is not a list of metrics")]
#[case::no_source(hpa("metrics: [{resouce: {name: cpu}}]"), "spec.metrics")]
#[case::nothing_wakes(hpa("minReplicas: 0"), "minReplicas")]
#[case::seventy_of_what(scaled_object("", &["{type: cpu, metadata: {value: '70'}}"]), "metricType must be")]
#[case::a_name(hpa("").replacen("web", "APP", 1), "metadata.name is \"APP\"")]
#[case::of_keda(hpa("").replacen("web", "web, ownerReferences: [{kind: ScaledObject, name: own}]", 1), "convert the ScaledObject own")]
#[case::no_trigger(scaled_object("", &[REDIS]), "the trigger redis does not translate")]
#[case::a_placeholder(scaled_object("", &[&QUEUE.replace("2.5", "$X")]), "threshold is \"$X\"")]
#[case::a_formula(scaled_object("advanced: {scalingModifiers: {formula: a + b}}", &[QUEUE]), "write that as one query")]
fn what_cannot_be_converted_stays_and_is_told_why(#[case] text: String, #[case] why: &str) {
    let said = file(&text);
    assert_eq!(said.output, text);
    assert!(
        said.errors.len() == 1 && said.errors[0].contains(why),
        "{:?}",
        said.errors
    );
}
