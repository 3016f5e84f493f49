//! Validation of the fields other than `behavior` and quantities, with one case per rule.

use rstest::rstest;
use serde_json::{Value, json};

use super::{assert_one_error, autoscaler, autoscaler_with, metric, submit};
use crate::test_env::TestEnv;

/// Returns the errors for an autoscaler that has `value` at `path`. Panics if the autoscaler is accepted.
async fn rejected(path: &str, value: Value) -> Vec<String> {
    submit(&autoscaler_with(path, value)).await.unwrap_err()
}

#[rstest]
#[case::min_above_max("minReplicas", json!(11), "minReplicas 11 maxReplicas 10")]
#[case::fallback_above_max(
    "fallback",
    json!({"afterSeconds": 60, "minReplicas": 11}),
    "fallback.minReplicas 11 maxReplicas 10"
)]
#[tokio::test]
async fn error_for_a_minimum_above_the_maximum_shows_both_numbers(
    #[case] field: &str,
    #[case] value: Value,
    #[case] terms: &str,
) {
    let at = if field == "fallback" {
        "fallback.minReplicas"
    } else {
        field
    };
    assert_one_error(
        &rejected(field, value).await,
        &format!("spec.{at}: Invalid value: ... {terms}"),
    );
}

#[tokio::test]
async fn maximum_of_zero_is_rejected_with_the_way_to_stop_a_workload() {
    let errors = format!("{:?}", rejected("maxReplicas", json!(0)).await);
    assert!(errors.contains("kubectl scale --replicas=0"), "{errors}");
}

#[tokio::test]
async fn minimum_equal_to_maximum_is_accepted() {
    let stored = submit(&autoscaler_with("minReplicas", json!(10))).await.unwrap();
    assert_eq!(stored["spec"]["minReplicas"], 10);
}

#[rstest]
#[case("minReplicas", -1, "greater than or equal to 0")]
#[case("maxReplicas", 3_000_000_000, "less than or equal to 2147483647")]
#[case("intervalSeconds", 0, "greater than or equal to 1")]
#[case("intervalSeconds", -15, "greater than or equal to 1")]
#[case("intervalSeconds", 3601, "less than or equal to 3600")]
#[case("metrics.0.prometheus.maxSampleAgeSeconds", 0, "greater than or equal to 1")]
#[case("metrics.0.prometheus.maxSampleAgeSeconds", -5, "greater than or equal to 1")]
#[case("metrics.0.prometheus.maxSampleAgeSeconds", 86_401, "less than or equal to 86400")]
#[case("metrics.0.prometheus.lookBackSeconds", 0, "greater than or equal to 1")]
#[case("metrics.0.prometheus.lookBackSeconds", -1, "greater than or equal to 1")]
#[case("metrics.0.prometheus.lookBackSeconds", 86_401, "less than or equal to 86400")]
#[case("cooldown.scaleUpSeconds", -1, "greater than or equal to 0")]
#[case("cooldown.scaleUpSeconds", 86_401, "less than or equal to 86400")]
#[case("cooldown.scaleDownSeconds", -1, "greater than or equal to 0")]
#[case("cooldown.scaleDownSeconds", 86_401, "less than or equal to 86400")]
#[tokio::test]
async fn counts_and_durations_out_of_range_are_rejected(#[case] path: &str, #[case] value: i64, #[case] bound: &str) {
    let at = format!("spec.{}", path.replace(".0.", "[0]."));
    let expected = format!("{at}: Invalid value: {value}: {at} in body should be {bound}");
    assert_eq!(rejected(path, json!(value)).await, [expected]);
}

#[rstest]
#[case("afterSeconds", 0, "greater than or equal to 1")]
#[case("afterSeconds", -60, "greater than or equal to 1")]
#[case("afterSeconds", 86_401, "less than or equal to 86400")]
#[case("minReplicas", 0, "greater than or equal to 1")]
#[tokio::test]
async fn fallback_values_out_of_range_are_rejected(#[case] field: &str, #[case] value: i64, #[case] bound: &str) {
    let mut fallback = json!({"afterSeconds": 60, "minReplicas": 2});
    fallback[field] = json!(value);
    let at = format!("spec.fallback.{field}");
    assert_eq!(
        rejected("fallback", fallback).await,
        [format!("{at}: Invalid value: {value}: {at} in body should be {bound}")]
    );
}

#[tokio::test]
async fn fallback_equal_to_max_replicas_is_accepted() {
    let stored = submit(&autoscaler_with(
        "fallback",
        json!({"afterSeconds": 86_400, "minReplicas": 10}),
    ))
    .await
    .unwrap();
    assert_eq!(stored["spec"]["fallback"]["minReplicas"], 10);
}

#[rstest]
#[case::target("scaleTargetRef")]
#[case::maximum("maxReplicas")]
#[case::query("metrics.0.prometheus.query")]
#[tokio::test]
async fn missing_required_field_is_rejected(#[case] path: &str) {
    let expected = format!("spec.{}: Required value", path.replace(".0.", "[0]."));
    assert_eq!(rejected(path, Value::Null).await, [expected]);
}

#[rstest]
#[tokio::test]
async fn misspelled_field_is_rejected_in_each_version(#[values("v1alpha1", "v1beta1")] version: &str) {
    let env = crate::test_env::TestEnv::new(&format!("misspelled-{version}")).await;
    let queue = json!({"queue": {"waiting": "a", "running": "b", "drainSecond": 5}});
    let manifest = env.beta("Deployment", "web", queue).replace("v1beta1", version);
    let error = env.typed("apply -f -", &manifest).await.unwrap_err();
    crate::test_env::assert_mentions(&error, &["unknown field", "spec.queue.drainSecond"]);
    assert_eq!(error.contains("deprecated"), version == "v1alpha1", "{error}");
}

#[tokio::test]
async fn fallback_without_min_replicas_is_rejected() {
    assert_eq!(
        rejected("fallback", json!({"afterSeconds": 60})).await,
        ["spec.fallback.minReplicas: Required value"]
    );
}

#[rstest]
#[case::mode("mode", "Off", r#""Active", "DryRun", "Paused""#)]
#[case::case_matters("mode", "active", r#""Active", "DryRun", "Paused""#)]
#[case::when_missing("metrics.0.whenMissing", "Guess", r#""Hold", "Zero", "Ignore""#)]
#[case::when_nan("metrics.0.whenNaN", "Ignore", r#""Hold", "Zero""#)]
#[tokio::test]
async fn error_for_an_unknown_enum_value_lists_the_supported_values(
    #[case] path: &str,
    #[case] value: &str,
    #[case] choice: &str,
) {
    let at = format!("spec.{}", path.replace(".0.", "[0]."));
    let expected = format!("{at}: Unsupported value: \"{value}\": supported values: {choice}");
    assert_eq!(rejected(path, json!(value)).await, [expected]);
}

#[tokio::test]
async fn j29_j31_minimum_of_zero_is_rejected_with_only_a_pod_metric() {
    let env = TestEnv::new("minimum-of-zero").await;
    let cpu = json!({"resource": {"name": "cpu", "target": {"averageUtilization": 70}}});
    let with_minimum = |minimum: u32| env.beta("Deployment", "web", json!({"minReplicas": minimum, "metrics": [cpu]}));
    let created = env.typed("apply -f -", &with_minimum(0)).await;
    env.typed("apply -f -", &with_minimum(1)).await.unwrap();
    let updated = env.typed("apply -f -", &with_minimum(0)).await;
    for result in [created, updated] {
        assert!(result.unwrap_err().contains("spec.minReplicas"));
    }
}

#[tokio::test]
async fn eight_metrics_are_accepted_and_nine_are_not() {
    let metrics = |count: usize| {
        (0..count)
            .map(|number| metric(&format!("m{number}")))
            .collect::<Vec<Value>>()
    };
    assert!(submit(&autoscaler_with("metrics", json!(metrics(8)))).await.is_ok());
    assert_eq!(
        rejected("metrics", json!(metrics(9))).await,
        ["spec.metrics: Too many: 9: must have at most 8 items"]
    );
}

#[tokio::test]
async fn duplicate_metric_names_are_rejected() {
    let twice = json!([metric("rate"), metric("rate")]);
    // Older API servers quote the field's type before the message.
    let expected = "spec.metrics: Invalid value: ... each name must be unique";
    assert_one_error(&rejected("metrics", twice).await, expected);
}

#[tokio::test]
async fn metric_without_a_source_is_rejected() {
    let expected = "spec.metrics[0]: Invalid value: ... exactly one of prometheus";
    assert_one_error(&rejected("metrics.0", json!({"name": "rate"})).await, expected);
}

#[rstest]
#[case::upper_case("Rate")]
#[case::underscore("publish_rate")]
#[case::dash_first("-rate")]
#[case::dot("a.b")]
#[case::empty("")]
#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn metric_name_must_be_a_dns_label(#[case] name: &str) {
    let expected = format!("spec.metrics[0].name: Invalid value: \"{name}\": ... DNS");
    assert_one_error(&rejected("metrics.0.name", json!(name)).await, &expected);
}

#[rstest]
#[case("metrics.0.name", 63)]
#[case("metrics.0.prometheus.query", 4096)]
#[case("scaleTargetRef.kind", 63)]
#[case("scaleTargetRef.name", 253)]
#[tokio::test]
async fn strings_are_accepted_only_up_to_their_maximum_length(#[case] path: &str, #[case] longest: usize) {
    assert!(submit(&autoscaler_with(path, json!("a".repeat(longest)))).await.is_ok());
    let at = format!("spec.{}", path.replace(".0.", "[0]."));
    let too_long = json!("a".repeat(longest + 1));
    assert_eq!(
        rejected(path, too_long).await,
        [format!("{at}: Too long: may not be more than {longest} bytes")]
    );
}

#[tokio::test]
async fn api_version_is_accepted_only_up_to_317_bytes() {
    let longest = format!("{}/{}", "g".repeat(253), "v".repeat(63));
    assert!(
        submit(&autoscaler_with("scaleTargetRef.apiVersion", json!(longest)))
            .await
            .is_ok()
    );
    assert_eq!(
        rejected("scaleTargetRef.apiVersion", json!(longest + "v")).await,
        ["spec.scaleTargetRef.apiVersion: Too long: may not be more than 317 bytes"]
    );
}

#[tokio::test]
async fn empty_query_is_rejected() {
    let at = "spec.metrics[0].prometheus.query";
    assert_eq!(
        rejected("metrics.0.prometheus.query", json!("")).await,
        [format!(
            "{at}: Invalid value: \"\": {at} in body should be at least 1 chars long"
        )]
    );
}

// For each field of `scaleTargetRef`, a term that its validation message must mention.
const API_VERSION: &str = "apps/v1";
const KIND: &str = "Deployment";
const NAME: &str = "name";

#[rstest]
#[case::j16_two_slashes("apiVersion", "apps/v1/v3", API_VERSION)]
#[case::upper_case("apiVersion", "Apps/v1", API_VERSION)]
#[case::no_version("apiVersion", "apps/", API_VERSION)]
#[case::j14_no_kind("kind", "", KIND)]
#[case::j14_dots("kind", "..", KIND)]
#[case::plural_path("kind", "apps/Deployment", KIND)]
#[case::j14_no_name("name", "", NAME)]
#[case::j14_no_path_segment("name", "..", NAME)]
#[case::slash("name", "a/b", NAME)]
#[case::upper_case_name("name", "Web", NAME)]
#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn malformed_scale_target_ref_is_rejected(#[case] field: &str, #[case] value: &str, #[case] term: &str) {
    let expected = format!("spec.scaleTargetRef.{field}: Invalid value: \"{value}\": ... {term}");
    assert_one_error(
        &rejected(&format!("scaleTargetRef.{field}"), json!(value)).await,
        &expected,
    );
}

#[tokio::test]
async fn j15_api_version_needs_a_group_except_for_replication_controllers() {
    let expected = "spec.scaleTargetRef.apiVersion: Invalid value: ... group apps/v1";
    assert_one_error(&rejected("scaleTargetRef.apiVersion", json!("v1")).await, expected);
    let controller = json!({"apiVersion": "v1", "kind": "ReplicationController", "name": "web"});
    assert!(submit(&autoscaler_with("scaleTargetRef", controller)).await.is_ok());
}

#[tokio::test]
async fn an_autoscaler_cannot_scale_an_autoscaler() {
    let itself = json!({"apiVersion": "metricautoscaler.dev/v1beta1", "kind": "MetricAutoscaler", "name": "web"});
    let expected = "spec.scaleTargetRef.apiVersion: Invalid value: ... metricautoscaler.dev";
    assert_one_error(&rejected("scaleTargetRef", itself).await, expected);
}

#[tokio::test]
async fn only_top_level_spec_fields_are_defaulted() {
    let stored = submit(&autoscaler()).await.unwrap();
    let mut expected = autoscaler()["spec"].clone();
    expected["minReplicas"] = json!(1);
    expected["intervalSeconds"] = json!(15);
    expected["mode"] = json!("Active");
    assert_eq!(stored["spec"], expected);
}

#[rstest]
#[case("minReplicas")]
#[case("intervalSeconds")]
#[case("mode")]
#[case("metrics.0.whenMissing")]
#[case("metrics.0.whenNaN")]
#[case("metrics.0.prometheus.maxSampleAgeSeconds")]
#[tokio::test]
async fn explicit_null_is_treated_as_an_omitted_field(#[case] path: &str) {
    let stored = submit(&autoscaler_with(path, Value::Null)).await.unwrap();
    assert_eq!(stored["spec"], submit(&autoscaler()).await.unwrap()["spec"]);
}

#[tokio::test]
async fn unknown_fields_are_pruned() {
    let stored = submit(&autoscaler_with("schedule", json!({"timeZone": "UTC"})))
        .await
        .unwrap();
    assert_eq!(stored["spec"], submit(&autoscaler()).await.unwrap()["spec"]);
}

#[tokio::test]
async fn j24_per_pod_metric_requires_an_average_value_target() {
    let per_pod = |target: Value| {
        json!({
            "name": "rate",
            "prometheus": {"query": "rate(m[1m])", "perPod": {"podLabel": "k8s.pod.name"}},
            "target": target,
        })
    };
    let errors = rejected("metrics.0", per_pod(json!({"value": 5}))).await;
    assert_one_error(
        &errors,
        "spec.metrics[0]: Invalid value: ... perPod target.averageValue",
    );
    let stored = submit(&autoscaler_with("metrics.0", per_pod(json!({"averageValue": 5}))))
        .await
        .unwrap();
    // List items get no defaults, because GitOps tools would report them as drift forever.
    assert_eq!(
        stored["spec"]["metrics"][0]["prometheus"]["perPod"],
        json!({"podLabel": "k8s.pod.name"})
    );
}

#[rstest]
#[case("podLabel", "pod name")]
#[case("podLabel", "")]
#[case("namespaceLabel", "name\nspace")]
#[case("namespaceLabel", "namespace ")]
#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn invalid_prometheus_label_name_is_rejected(#[case] field: &str, #[case] name: &str) {
    let at = format!("metrics.0.prometheus.perPod.{field}");
    let expected = format!(
        "spec.{}: Invalid value: {name:?}: ... label k8s.pod.name",
        at.replace(".0.", "[0].")
    );
    assert_one_error(
        &rejected("metrics.0.prometheus.perPod", json!({field: name})).await,
        &expected,
    );
}
