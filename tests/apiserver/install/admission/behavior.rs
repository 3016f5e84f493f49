//! `spec.behavior` is validated as in an HPA. Both kinds go to the same API server (HPA test cases J1 to J31).

use rstest::rstest;
use serde_json::{Value, json};

use super::{assert_one_error, autoscaler_with, submit};

/// Returns an HPA with this behavior, and the same target and maximum as the test autoscaler.
fn hpa_with(behavior: &Value) -> Value {
    json!({
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web", "namespace": "default"},
        "spec": {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
            "maxReplicas": 10,
            "behavior": behavior,
        },
    })
}

fn policy(kind: &str, value: i64, period: i64) -> Value {
    json!({"type": kind, "value": value, "periodSeconds": period})
}

/// Returns two behaviors: one with `rules` as `scaleUp`, and one with `rules` as `scaleDown`.
fn either(rules: &Value) -> [Value; 2] {
    [json!({"scaleUp": rules}), json!({"scaleDown": rules})]
}

#[rstest]
#[case::empty(json!({}))]
#[case::j2_both_directions_null(json!({"scaleUp": null, "scaleDown": null}))]
#[case::empty_rules(json!({"scaleUp": {}, "scaleDown": {}}))]
#[tokio::test]
async fn behavior_without_rules_is_accepted_like_in_an_hpa(#[case] behavior: Value) {
    submit(&hpa_with(&behavior)).await.unwrap();
    submit(&autoscaler_with("behavior", behavior)).await.unwrap();
}

#[rstest]
#[case::j3_longest_window(json!({"stabilizationWindowSeconds": 3600, "policies": [policy("Pods", 1, 60)]}))]
#[case::j3_no_window(json!({"stabilizationWindowSeconds": 0, "policies": [policy("Pods", 1, 60)]}))]
#[case::window_alone(json!({"stabilizationWindowSeconds": 60}))]
#[case::j3_min(json!({"selectPolicy": "Min", "policies": [policy("Pods", 1, 60)]}))]
#[case::j3_disabled(json!({"selectPolicy": "Disabled", "policies": [policy("Pods", 1, 60)]}))]
#[case::disabled_alone(json!({"selectPolicy": "Disabled"}))]
#[case::j4_several(json!({"policies": [policy("Pods", 1, 2), policy("Percent", 3, 4), policy("Pods", 5, 1800)]}))]
#[case::percent_above_100(json!({"policies": [policy("Percent", 1000, 15)]}))]
#[case::j11_fraction(json!({"tolerance": "0.1"}))]
#[case::j11_integer(json!({"tolerance": 10}))]
#[case::j11_zero(json!({"tolerance": 0}))]
#[case::j11_milli(json!({"tolerance": "100m"}))]
#[case::j11_one_milli(json!({"tolerance": "1m"}))]
#[tokio::test]
async fn scaling_rules_valid_in_an_hpa_are_accepted(#[case] rules: Value) {
    for behavior in either(&rules) {
        submit(&hpa_with(&behavior)).await.unwrap();
        let stored = submit(&autoscaler_with("behavior", behavior.clone())).await.unwrap();
        assert_eq!(
            stored["spec"]["behavior"], behavior,
            "stored as it was written, without defaults"
        );
    }
}

#[rstest]
#[case::j5_no_policies(
    json!({"policies": []}),
"policies: Invalid value: ... selectPolicy Disabled"
)]
#[case::j6_window_too_long(
    json!({"stabilizationWindowSeconds": 3601}),
    "stabilizationWindowSeconds: Invalid value: 3601: PATH in body should be less than or equal to 3600"
)]
#[case::negative_window(
    json!({"stabilizationWindowSeconds": -1}),
    "stabilizationWindowSeconds: Invalid value: -1: PATH in body should be greater than or equal to 0"
)]
#[case::j7_period_too_long(
    json!({"policies": [policy("Pods", 1, 1801)]}),
    "policies[0].periodSeconds: Invalid value: 1801: PATH in body should be less than or equal to 1800"
)]
#[case::j7_no_period(
    json!({"policies": [policy("Pods", 1, 0)]}),
    "policies[0].periodSeconds: Invalid value: 0: PATH in body should be greater than or equal to 1"
)]
#[case::j7_negative_period(
    json!({"policies": [policy("Pods", 1, -1)]}),
    "policies[0].periodSeconds: Invalid value: -1: PATH in body should be greater than or equal to 1"
)]
#[case::j8_no_value(
    json!({"policies": [policy("Pods", 0, 60)]}),
    "policies[0].value: Invalid value: 0: PATH in body should be greater than or equal to 1"
)]
#[case::j8_negative_value(
    json!({"policies": [policy("Percent", -1, 60)]}),
    "policies[0].value: Invalid value: -1: PATH in body should be greater than or equal to 1"
)]
#[case::j9_unknown_selection(
    json!({"selectPolicy": "incorrect"}),
    r#"selectPolicy: Unsupported value: "incorrect": supported values: "Max", "Min", "Disabled""#
)]
#[case::j10_unknown_type(
    json!({"policies": [policy("hm", 1, 60)]}),
    r#"policies[0].type: Unsupported value: "hm": supported values: "Pods", "Percent""#
)]
#[case::j13_tolerance_without_policies(
    json!({"policies": [], "tolerance": "0.1"}),
"policies: Invalid value: ... selectPolicy Disabled"
)]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
#[case::negative_tolerance(
    json!({"tolerance": "-0.1"}),
r#"tolerance: Invalid value: "-0.1": ... quantity 1E "0.05""#
)]
#[tokio::test]
async fn scaling_rules_invalid_in_an_hpa_are_rejected(#[case] rules: Value, #[case] reason: &str) {
    for behavior in either(&rules) {
        submit(&hpa_with(&behavior)).await.unwrap_err();
        let direction = if behavior.get("scaleUp").is_some() {
            "scaleUp"
        } else {
            "scaleDown"
        };
        let field = reason.split(": ").next().unwrap();
        let path = format!("spec.behavior.{direction}.{field}");
        let expected = format!("spec.behavior.{direction}.{reason}").replace("PATH", &path);
        let errors = submit(&autoscaler_with("behavior", behavior)).await.unwrap_err();
        assert_one_error(&errors, &expected);
    }
}

/// An HPA accepts an unquoted fraction, but this CRD's int-or-string field cannot hold one. So the guide tells users to
/// quote fractions.
#[tokio::test]
async fn unquoted_fractional_tolerance_is_rejected_unlike_in_an_hpa() {
    for behavior in either(&json!({"tolerance": 0.05})) {
        submit(&hpa_with(&behavior)).await.unwrap();
        let rejected = submit(&autoscaler_with("behavior", behavior)).await.unwrap_err();
        assert_eq!(rejected.len(), 1);
        assert!(
            rejected[0].ends_with("tolerance in body must be of type integer,string: \"number\""),
            "{rejected:?}"
        );
    }
}

/// An HPA does not limit the number of policies, but the CRD must set a maximum length for each of its lists.
#[tokio::test]
async fn sixteen_policies_are_accepted_and_seventeen_are_not() {
    let policies = |count: i64| {
        (1..=count)
            .map(|value| policy("Pods", value, 60))
            .collect::<Vec<Value>>()
    };
    for behavior in either(&json!({"policies": policies(16)})) {
        submit(&autoscaler_with("behavior", behavior)).await.unwrap();
    }
    let rejected = submit(&autoscaler_with(
        "behavior",
        json!({"scaleUp": {"policies": policies(17)}}),
    ))
    .await;
    assert_eq!(
        rejected.unwrap_err(),
        ["spec.behavior.scaleUp.policies: Too many: 17: must have at most 16 items"]
    );
}

/// Users paste the output of `kubectl get hpa`, which includes all of the HPA's defaults.
#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn pasting_the_defaults_of_an_hpa_does_not_change_the_behavior() {
    let given = json!({"scaleUp": {"stabilizationWindowSeconds": 30, "tolerance": "0.05"}, "scaleDown": {}});
    let printed = submit(&hpa_with(&given)).await.unwrap()["spec"]["behavior"].clone();
    assert_eq!(printed["scaleUp"]["tolerance"], "50m", "{printed}");

    let policy_of = |stored: Value| {
        let spec: autoscaler_api::Spec = serde_json::from_value(stored["spec"].clone()).unwrap();
        spec.policy(|_| autoscaler_core::Seconds::new(60)).unwrap()
    };
    let pasted = policy_of(submit(&autoscaler_with("behavior", printed)).await.unwrap());
    let ours = policy_of(submit(&autoscaler_with("behavior", given)).await.unwrap());
    assert_eq!(pasted, ours, "the defaults of an HPA and of an autoscaler differ");
}
