//! Tests of converting the spec of a `HorizontalPodAutoscaler` to a policy. The admission tests check that the API
//! server accepts such a spec.

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::{Policy, Replicas, Seconds, TargetKind};
use kube::ResourceExt;
use kube::core::DynamicObject;
use rstest::rstest;
use serde_json::{Value, json};

use crate::{Spec, SpecError};

fn object(spec: &Value) -> DynamicObject {
    serde_json::from_value(json!({
        "apiVersion": "metricautoscaler.dev/v1beta1", "kind": "MetricAutoscaler", "metadata": {"name": "web"}, "spec": spec,
    }))
    .unwrap()
}

fn spec_with(mut fields: Value) -> Result<Spec, SpecError> {
    let mut spec = json!({
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 10,
    });
    spec.as_object_mut().unwrap().append(fields.as_object_mut().unwrap());
    Spec::parse(&object(&spec)).spec
}

fn policy_with(fields: Value) -> Result<Policy, SpecError> {
    spec_with(fields)?.policy(|_| Seconds::new(60))
}

#[test]
fn spec_without_metrics_defaults_to_80_percent_cpu_like_an_hpa() {
    let policy = policy_with(json!({})).unwrap();
    let [metric] = policy.metrics.as_slice() else {
        panic!("{:?}", policy.metrics)
    };
    let target = metric.target.unwrap();
    assert_eq!((metric.name.as_str(), target.kind()), ("cpu", TargetKind::Utilization));
    assert_eq!(target.amount(), autoscaler_core::Quantity::from_units(80));
    assert!(matches!(metric.warm_up, WarmUp::Cpu { .. }));
}

#[rstest]
#[case::with_its_type(json!({"type": "Resource", "resource": {"name": "memory", "target": {"type": "AverageValue", "averageValue": "10Mi"}}}), TargetKind::AverageValue, "10485760")]
#[case::field_wins_over_type(json!({"resource": {"name": "memory", "target": {"type": "Utilization", "averageValue": "10Mi"}}}), TargetKind::AverageValue, "10485760")]
#[case::a_fraction_without_quotes(json!({"pods": {"metric": {"name": "m"}, "target": {"averageValue": 0.5}}}), TargetKind::AverageValue, "500m")]
#[case::a_number(json!({"external": {"metric": {"name": "m"}, "target": {"value": 30}}}), TargetKind::Value, "30")]
#[case::a_suffix(json!({"object": {"describedObject": {"kind": "Service", "name": "s"}, "metric": {"name": "m"}, "target": {"value": "1k"}}}), TargetKind::Value, "1k")]
#[case::export_with_value_and_average_value(json!({"object": {"describedObject": {"kind": "Service", "name": "s"}, "metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "2", "value": "0"}}}), TargetKind::AverageValue, "2")]
fn target_value_is_parsed_the_same_way_as_in_an_hpa(
    #[case] metric: Value,
    #[case] kind: TargetKind,
    #[case] amount: &str,
) {
    let policy = policy_with(json!({"metrics": [metric]})).unwrap();
    let target = policy.metrics[0].target.unwrap();
    assert_eq!((target.kind(), target.amount()), (kind, amount.parse().unwrap()));
}

#[test]
fn invalid_hpa_metric_gives_an_error_with_the_field_path() {
    let cases = [
        (
            json!({"resource": {"name": "cpu", "target": {"averageValue": 1, "averageUtilization": 50}}}),
            "spec.metrics[0].resource.target",
        ),
        (
            json!({"pods": {"metric": {"name": "m"}, "target": {"value": 1}}}),
            "spec.metrics[0].pods.target",
        ),
        (
            json!({"resource": {"name": "cpu", "target": {"averageValue": {}}}}),
            "spec.metrics[0].resource.target.averageValue",
        ),
        (
            json!({"resource": {"name": "cpu", "target": {"averageValue": 1}}, "pods": {"metric": {"name": "m"}, "target": {"averageValue": 1}}}),
            "spec.metrics[0]",
        ),
        (
            json!({"external": {"metric": {"name": "../other/m"}, "target": {"value": 1}}}),
            "spec.metrics[0].external.metric.name",
        ),
    ];
    let messages = cases.map(|(metric, path)| {
        let error = policy_with(json!({"metrics": [metric]})).unwrap_err();
        assert_eq!(error.path, path);
        error.to_string()
    });
    insta::assert_snapshot!(messages.join("\n"));
}

#[test]
fn metric_of_unknown_kind_keeps_its_name_but_has_no_target_value() {
    let spec = spec_with(json!({"metrics": [{"name": "new", "laser": {"target": 5}}]})).unwrap();
    let policy = spec.policy(|_| Seconds::ZERO).unwrap();
    assert_eq!(
        (policy.metrics[0].name.as_str(), policy.metrics[0].target),
        ("new", None)
    );
}

#[test]
fn r25_policy_gets_scale_to_zero_settings_when_min_replicas_is_zero() {
    let queue = json!({"external": {"metric": {"name": "queue"}, "target": {"averageValue": 1}}, "activationValue": 5});
    let cpu = json!({"resource": {"name": "cpu", "target": {"averageUtilization": 50}}});
    let policy = policy_with(json!({"minReplicas": 0, "metrics": [queue, cpu]})).unwrap();
    let bounds = policy.bounds;
    assert_eq!(
        (bounds.min(), bounds.sleeps_after()),
        (Replicas::new(1), Some(Seconds::new(300)))
    );
    let wakes = policy.metrics.iter().map(|metric| metric.target.unwrap().activation());
    let wakes: Vec<_> = wakes
        .map(|activation| activation.map(|above| above.to_string()))
        .collect();
    assert_eq!(wakes, [Some("5".to_owned()), None]);

    let long_window = json!({"scaleDown": {"stabilizationWindowSeconds": 900}});
    let policy = policy_with(json!({"minReplicas": 0, "metrics": [queue], "behavior": long_window})).unwrap();
    assert_eq!(policy.bounds.sleeps_after(), Some(Seconds::new(900)));
}

#[test]
fn invalid_selector_is_rejected_instead_of_matching_all_series() {
    let metric = json!({"name": "m", "selector": {"matchExpressions": [{"key": "queue", "operator": "In"}]}});
    let error =
        policy_with(json!({"metrics": [{"external": {"metric": metric, "target": {"value": 1}}}]})).unwrap_err();
    assert!(
        error
            .to_string()
            .starts_with("spec.metrics[0].external.metric.selector: "),
        "{error}"
    );
}

#[test]
fn exported_v1_hpa_is_rejected_if_its_metrics_are_in_an_annotation() {
    let mut exported = object(&json!(spec_with(json!({})).unwrap()));
    exported
        .annotations_mut()
        .insert("autoscaling.alpha.kubernetes.io/metrics".to_owned(), "[]".to_owned());
    let error = Spec::parse(&exported).spec.unwrap_err().to_string();
    assert!(error.ends_with("kubectl get hpa.v2.autoscaling"), "{error}");
}

#[test]
fn r25_zero_from_an_adapter_is_distrusted_only_if_when_missing_is_set_to_hold() {
    let target = |when_missing: Value| {
        let external = json!({"metric": {"name": "queue"}, "target": {"averageValue": 5}});
        let metrics = json!([{"external": external, "whenMissing": when_missing}]);
        policy_with(json!({"minReplicas": 0, "metrics": metrics}))
            .unwrap()
            .metrics[0]
            .target
            .unwrap()
    };
    assert_eq!(target(json!("Zero")), target(Value::Null));
    assert_eq!(target(json!("Hold")), target(Value::Null).distrusting_zero());
    assert_ne!(target(json!("Hold")), target(Value::Null));
}
