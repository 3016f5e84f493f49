//! Tests that parsing tolerates unknown fields and invalid status fields, and that an error names the invalid field.

use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::Spec;

fn object(spec: &Value, status: &Value) -> DynamicObject {
    serde_json::from_value(json!({
        "apiVersion": "metricautoscaler.dev/v1beta1",
        "kind": "MetricAutoscaler",
        "metadata": {"name": "web", "namespace": "shop", "uid": "u1", "generation": 4},
        "spec": spec,
        "status": status,
    }))
    .unwrap()
}

fn spec() -> Value {
    json!({
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
        "minReplicas": 2,
        "mode": "Active",
        "maxReplicas": 10,
        "metrics": [{"name": "rate", "prometheus": {"query": "q"}, "target": {"averageValue": "60m"}}],
    })
}

#[test]
fn valid_object_is_parsed_with_its_status() {
    let parsed = Spec::parse(&object(
        &spec(),
        &json!({"lastReplicas": 3, "targetUID": "u9", "lastScaleTime": "2026-11-22T10:00:00Z"}),
    ));
    let (spec, status) = (parsed.spec.unwrap(), parsed.status.unwrap());
    assert_eq!(spec.min_replicas, 2);
    assert_eq!(
        spec.metrics[0].target.clone().unwrap().average_value,
        Some("60m".into())
    );
    assert_eq!(parsed.reference.as_ref(), Some(&spec.scale_target_ref));
    assert_eq!(
        (status.last_replicas, status.target_uid.as_deref()),
        (Some(3), Some("u9"))
    );
    assert_eq!(parsed.status_error, None);
}

#[test]
fn metric_of_unknown_kind_keeps_only_its_name() {
    let mut spec = spec();
    let future = json!({
        "name": "cpu",
        "nodes": {"name": "cpu"},
        "target": {"averageUtilization": 80, "value": [1]},
        "whenMissing": "Guess",
    });
    spec["metrics"].as_array_mut().unwrap().push(future);
    let parsed = Spec::parse(&object(&spec, &Value::Null)).spec.unwrap();
    assert_eq!(parsed.metrics[1].name.as_deref(), Some("cpu"));
    assert_eq!(parsed.metrics[1].prometheus, None);
}

#[test]
fn parser_ignores_unknown_fields_from_a_newer_crd() {
    let mut spec = spec();
    spec["membership"] = json!({"profileName": "vernemq"});
    spec["metrics"][0]["prometheus"]["sourceName"] = json!("tenant-a");
    let parsed = Spec::parse(&object(&spec, &json!({"forecast": {"replicas": "many"}})));
    assert!(parsed.spec.is_ok());
    assert_eq!(parsed.status_error, None);
}

#[test]
fn invalid_status_field_is_dropped_and_reported_and_others_are_kept() {
    let parsed = Spec::parse(&object(&spec(), &json!({"lastReplicas": "three", "targetUID": "u9"})));
    let status = parsed.status.unwrap();
    assert_eq!((status.last_replicas, status.target_uid.as_deref()), (None, Some("u9")));
    let error = parsed.status_error.unwrap();
    assert_eq!(error.path, "status.lastReplicas");
    insta::assert_snapshot!(error);
}

#[test]
fn m9_operation_is_kept_despite_invalid_spec_and_status_fields() {
    let operation = json!({
        "id": "at-5", "kind": "Leave", "member": "m", "phase": "Drained", "record": "1 leave:drained:committed",
    });
    let mut spec = spec();
    spec["mode"] = json!("Cautious");
    let status = json!({"operation": operation, "membership": {"goal": "four"}, "conditions": "none"});
    let parsed = Spec::parse(&object(&spec, &status));
    assert!(parsed.spec.is_err() && parsed.status_error.is_some());
    assert_eq!(parsed.reference.unwrap().name, "web");
    assert_eq!(json!(parsed.status.unwrap().operation), operation);
}

#[rstest]
#[case(json!({"record": "1 leave", "since": 5}), "1 leave")]
#[case(json!({"record": {"version": 2}, "id": "at-5"}), "")]
#[case(json!("leaving"), "")]
fn m9_malformed_status_operation_is_reported_but_not_dropped(#[case] operation: Value, #[case] record: &str) {
    let parsed = Spec::parse(&object(&spec(), &json!({"operation": operation})));
    assert_eq!(parsed.status.unwrap().operation.unwrap().record, record);
    let error = parsed.status_error.unwrap().to_string();
    assert!(error.starts_with("status.operation"), "{error}");
}

#[test]
fn status_that_is_not_an_object_is_dropped_and_reported() {
    let parsed = Spec::parse(&object(&spec(), &json!([1])));
    assert_eq!(parsed.status, None);
    let error = parsed.status_error.unwrap();
    assert_eq!(error.path, "status");
    insta::assert_snapshot!(error);
}

#[test]
fn unparsable_spec_field_gives_an_error_with_its_path() {
    let cases = [
        ("/maxReplicas", json!("ten"), "spec.maxReplicas"),
        ("/mode", json!("Off"), "spec.mode"),
        ("/metrics/0/prometheus", json!({}), "spec.metrics[0].prometheus"),
        ("/metrics/0/prometheus", json!("q"), "spec.metrics[0].prometheus"),
        (
            "/metrics/0/target/averageValue",
            json!(0.5),
            "spec.metrics[0].target.averageValue",
        ),
    ];
    let messages = cases.map(|(field, value, path)| {
        let mut spec = spec();
        *spec.pointer_mut(field).unwrap() = value;
        let error = Spec::parse(&object(&spec, &Value::Null)).spec.unwrap_err();
        assert_eq!(error.path, path);
        error.to_string()
    });
    insta::assert_snapshot!(messages.join("\n"));
}

#[test]
fn an_object_without_a_spec_is_an_error() {
    let mut object = object(&spec(), &Value::Null);
    let messages = [json!({}), json!({"spec": null})].map(|data| {
        object.data = data;
        let error = Spec::parse(&object).spec.unwrap_err();
        assert_eq!(error.path, "spec");
        error.to_string()
    });
    insta::assert_snapshot!(messages.join("\n"));
}
