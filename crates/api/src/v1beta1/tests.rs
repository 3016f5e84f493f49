//! What a pasted `HorizontalPodAutoscaler` comes down to. That the API server takes it is the admission suite's to show.

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::{Replicas, Seconds, TargetKind};
use rstest::rstest;
use serde_json::{Value, json};

use super::*;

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
    let parsed = Spec::parse(&object(&spec)).spec;
    let released = parse(&object(&spec)).spec;
    assert_eq!(released.map(Spec::from), parsed, "the type of release 0.1.0 differs");
    parsed
}

fn policy_with(fields: Value) -> Result<Policy, SpecError> {
    spec_with(fields)?.policy(|_| Seconds::new(60))
}

#[test]
fn without_metrics_the_cpu_is_kept_at_80_percent_as_with_an_hpa() {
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
#[case::the_amount_decides_and_not_the_type(json!({"resource": {"name": "memory", "target": {"type": "Utilization", "averageValue": "10Mi"}}}), TargetKind::AverageValue, "10485760")]
#[case::a_fraction_without_quotes(json!({"pods": {"metric": {"name": "m"}, "target": {"averageValue": 0.5}}}), TargetKind::AverageValue, "500m")]
#[case::a_number(json!({"external": {"metric": {"name": "m"}, "target": {"value": 30}}}), TargetKind::Value, "30")]
#[case::a_suffix(json!({"object": {"describedObject": {"kind": "Service", "name": "s"}, "metric": {"name": "m"}, "target": {"value": "1k"}}}), TargetKind::Value, "1k")]
#[case::an_export_with_two(json!({"object": {"describedObject": {"kind": "Service", "name": "s"}, "metric": {"name": "m"}, "target": {"type": "AverageValue", "averageValue": "2", "value": "0"}}}), TargetKind::AverageValue, "2")]
fn an_amount_is_read_as_the_hpa_reads_it(#[case] metric: Value, #[case] kind: TargetKind, #[case] amount: &str) {
    let policy = policy_with(json!({"metrics": [metric]})).unwrap();
    let target = policy.metrics[0].target.unwrap();
    assert_eq!((target.kind(), target.amount()), (kind, amount.parse().unwrap()));
}

#[rstest]
#[case::two_amounts(json!({"resource": {"name": "cpu", "target": {"averageValue": 1, "averageUtilization": 50}}}), "spec.metrics[0].resource.target: needs exactly one amount: averageUtilization or averageValue")]
#[case::an_amount_of_another_source(json!({"pods": {"metric": {"name": "m"}, "target": {"value": 1}}}), "spec.metrics[0].pods.target: needs exactly one amount: averageValue")]
#[case::an_object_for_an_amount(json!({"resource": {"name": "cpu", "target": {"averageValue": {}}}}), "spec.metrics[0].resource.target.averageValue: expected a quantity, such as 100, 0.5, 500m or 2Gi")]
#[case::two_sources(json!({"resource": {"name": "cpu", "target": {"averageValue": 1}}, "pods": {"metric": {"name": "m"}, "target": {"averageValue": 1}}}), "spec.metrics[0]: has more than one source")]
#[case::another_namespace(json!({"external": {"metric": {"name": "../other/m"}, "target": {"value": 1}}}), "spec.metrics[0].external.metric.name: name must not contain '/' or '%', and must not be '.' or '..'")]
fn what_the_definition_lets_pass_is_refused_by_its_field(#[case] metric: Value, #[case] expected: &str) {
    let error = policy_with(json!({"metrics": [metric]})).unwrap_err();
    assert_eq!(error.to_string(), expected);
}

#[test]
fn a_metric_of_a_later_version_is_known_by_its_name_alone() {
    let spec = spec_with(json!({"metrics": [{"name": "new", "laser": {"target": 5}}]})).unwrap();
    let policy = spec.policy(|_| Seconds::ZERO).unwrap();
    assert_eq!(
        (policy.metrics[0].name.as_str(), policy.metrics[0].target),
        ("new", None)
    );
}

#[test]
fn r25_a_minimum_of_zero_is_one_while_there_is_work_and_only_some_metrics_tell_of_it() {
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

    let patient = json!({"scaleDown": {"stabilizationWindowSeconds": 900}});
    let policy = policy_with(json!({"minReplicas": 0, "metrics": [queue], "behavior": patient})).unwrap();
    assert_eq!(policy.bounds.sleeps_after(), Some(Seconds::new(900)));
}

#[test]
fn a_selector_that_cannot_be_read_does_not_come_to_mean_all_series() {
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
fn metrics_in_the_annotation_of_an_old_export_are_not_replaced_by_the_default() {
    let mut exported = object(&json!(spec_with(json!({})).unwrap()));
    exported
        .annotations_mut()
        .insert(METRICS_OF_V1.to_owned(), "[]".to_owned());
    let error = parse(&exported).spec.unwrap_err().to_string();
    assert!(error.ends_with("kubectl get hpa.v2.autoscaling"), "{error}");
}

#[test]
fn r25_only_an_explicit_hold_distrusts_the_zero_of_an_adapter() {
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
