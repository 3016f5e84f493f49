//! Validation of metric targets, which must be positive Kubernetes quantities.

use autoscaler_api::IntOrQuantity;
use autoscaler_core::Quantity;
use rstest::rstest;
use serde_json::{Value, json};

use super::{assert_one_error, autoscaler_with, submit};

/// The operator must parse every quantity that the API server accepts, and get the same value.
#[rstest]
#[case::integer(json!(100), Quantity::from_units(100))]
#[case::quoted_integer(json!("100"), Quantity::from_units(100))]
#[case::milli(json!("60m"), Quantity::from_millis(60))]
#[case::exponent(json!("1e3"), Quantity::from_units(1_000))]
#[case::capital_exponent(json!("1E3"), Quantity::from_units(1_000))]
#[case::negative_exponent(json!("1e-3"), Quantity::from_millis(1))]
#[case::leading_point(json!(".5"), Quantity::from_millis(500))]
#[case::quoted_fraction(json!("0.5"), Quantity::from_millis(500))]
#[case::trailing_point(json!("5."), Quantity::from_units(5))]
#[case::sign(json!("+5"), Quantity::from_units(5))]
#[case::binary(json!("2Gi"), Quantity::from_units(2 << 30))]
#[case::smallest(json!("1n"), Quantity::from_nanos(1))]
#[case::rounded_up(json!("0.0000000001"), Quantity::from_nanos(1))]
#[case::largest(json!("1E"), Quantity::from_units(1_000_000_000_000_000_000))]
#[tokio::test]
async fn positive_quantity_is_accepted_as_a_target_value(#[case] written: Value, #[case] meant: Quantity) {
    for field in ["value", "averageValue"] {
        let stored = submit(&autoscaler_with("metrics.0.target", json!({field: written})))
            .await
            .unwrap();
        let stored = &stored["spec"]["metrics"][0]["target"][field];
        assert_eq!(*stored, written, "kept as it was written");
        let read: IntOrQuantity = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(read.parse().unwrap(), meant);
    }
}

/// Terms of the message for an invalid target: the upper bound, and the advice to quote fractions.
const NOT_POSITIVE: &str = r#"quantity 1E "0.5""#;

#[rstest]
#[case::zero(json!(0))]
#[case::quoted_zero(json!("0"))]
#[case::zero_milli(json!("0m"))]
#[case::negative(json!(-1))]
#[case::quoted_negative(json!("-1"))]
#[case::negative_milli(json!("-60m"))]
#[case::word(json!("many"))]
#[case::empty(json!(""))]
#[case::blank_before(json!(" 1"))]
#[case::no_exponent(json!("1e"))]
#[case::point(json!("."))]
#[case::underscore(json!("1_000"))]
#[case::unknown_suffix(json!("1K"))]
#[case::hexadecimal(json!("0x10"))]
#[case::not_a_number(json!("NaN"))]
#[case::just_too_large(json!("1001P"))]
#[case::largest_integer(json!(i64::MAX))]
#[tokio::test]
#[ignore = "needs Kubernetes 1.36: make test-extended"]
async fn malformed_or_out_of_range_target_value_is_rejected(#[case] written: Value) {
    for field in ["value", "averageValue"] {
        let rejected = submit(&autoscaler_with("metrics.0.target", json!({field: written})))
            .await
            .unwrap_err();
        let expected = format!("spec.metrics[0].target.{field}: Invalid value: {written}: ... {NOT_POSITIVE}");
        assert_one_error(&rejected, &expected);
    }
}

/// An int-or-string field cannot hold an unquoted fraction, and the CRD cannot change the API server's error for it. So
/// the field's description and its CEL message tell users to quote fractions.
#[rstest]
#[case::fraction(json!(0.5), "number")]
#[case::boolean(json!(true), "boolean")]
#[case::list(json!(["1"]), "array")]
#[tokio::test]
async fn target_value_that_is_neither_integer_nor_string_is_rejected(#[case] written: Value, #[case] kind: &str) {
    let path = "spec.metrics[0].target.averageValue";
    let rejected = submit(&autoscaler_with("metrics.0.target", json!({"averageValue": written})))
        .await
        .unwrap_err();
    let expected =
        format!("{path}: Invalid value: \"{kind}\": {path} in body must be of type integer,string: \"{kind}\"");
    assert_eq!(rejected, [expected]);
}

#[tokio::test]
async fn quantity_longer_than_32_characters_is_rejected() {
    let rejected = submit(&autoscaler_with("metrics.0.target", json!({"value": "1".repeat(33)})))
        .await
        .unwrap_err();
    assert_eq!(
        rejected,
        ["spec.metrics[0].target.value: Too long: may not be more than 32 bytes"]
    );
}

#[rstest]
#[case::none(json!({}))]
#[case::both(json!({"value": 1, "averageValue": 1}))]
#[case::none_but_a_null(json!({"value": null}))]
#[tokio::test]
async fn j25_j26_metric_must_set_either_value_or_average_value(#[case] target: Value) {
    let rejected = submit(&autoscaler_with("metrics.0.target", target)).await.unwrap_err();
    assert_one_error(
        &rejected,
        "spec.metrics[0].target: Invalid value: ... value averageValue",
    );
}

#[tokio::test]
async fn value_set_to_null_is_accepted_together_with_average_value() {
    let target = json!({"value": null, "averageValue": "60m"});
    let stored = submit(&autoscaler_with("metrics.0.target", target)).await.unwrap();
    assert_eq!(stored["spec"]["metrics"][0]["target"], json!({"averageValue": "60m"}));
}
