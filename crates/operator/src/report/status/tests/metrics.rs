//! Tests the entries of `status.currentMetrics`.

use super::*;

/// Returns the status entry of an autoscaler's only metric, which has this query and reading.
fn metric_of(query: &str, reading: Reading) -> MetricStatus {
    let metric = json!({"name": "load", "prometheus": {"query": query}, "target": {"averageValue": 100}});
    let mut autoscaler = autoscaler(&json!({ "metrics": [metric] }));
    let acted = held(decided(&mut autoscaler, reading, at(1)));
    after(&autoscaler, &acted, at(1)).current_metrics.remove(0)
}

#[test]
fn r2_status_explains_why_a_query_cannot_be_probed_and_how_long_a_gap_blocks_scale_down() {
    let unprobed = |query: &str| {
        let reading = Reading::Fresh {
            value: Quantity::from_units(300),
            evidence: Evidence::Unprobeable,
        };
        metric_of(query, reading).reason
    };
    let missing = metric_of("sum({a=\"b\"})", Reading::Missing { source_proven: false });
    insta::assert_snapshot!([unprobed("vector(300)"), missing.reason].map(Option::unwrap).join("\n"));
    assert_eq!(metric_of("sum(load)", fresh("300")).reason, None);
}

/// The API server would reject the whole status if a metric's `reason` exceeded the limit.
#[test]
fn metric_reason_never_exceeds_the_schema_limit() {
    let query = format!("sum({{a=\"{}\"}})", "é".repeat(1900));
    let reading = Reading::Fresh {
        value: Quantity::from_units(300),
        evidence: Evidence::Unprobeable,
    };
    let reason = metric_of(&query, reading).reason.unwrap();
    assert!(reason.chars().count() <= MAX_METRIC_REASON, "{reason}");
    assert!(reason.contains(" 300 s"), "{reason}");
    let detail = "x".repeat(2 * MAX_METRIC_REASON);
    let failed = Reading::Failed(Failure::of(FailureClass::BadQuery).because(detail));
    let reason = metric_of("sum(load)", failed).reason.unwrap();
    assert_eq!(reason.chars().count(), MAX_METRIC_REASON);
}
