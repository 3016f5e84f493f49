//! Adapts the schema to pasted and exported `HorizontalPodAutoscaler` manifests, where attributes cannot.

use serde_json::{Value, json};

use super::obsolete::ONLY_OF_AN_HPA;

/// Declares the status fields of a `HorizontalPodAutoscaler`, so that an exported HPA can be applied. The API server
/// ignores a submitted status, but still rejects the object if that status has unknown fields.
///
/// The fields are listed individually. If the status accepted any field, a newer operator could not detect an outdated
/// CRD.
pub(super) fn allow_export(status: &mut Value) {
    let ignored =
        json!({"description": format!("{ONLY_OF_AN_HPA} Ignored."), "x-kubernetes-preserve-unknown-fields": true});
    status["currentCPUUtilizationPercentage"] = ignored.clone();
    let metrics = &mut status["currentMetrics"];
    for field in ["type", "resource", "containerResource", "pods", "object", "external"] {
        metrics["items"]["properties"][field] = ignored.clone();
    }
}

/// Makes each target value of a metric need an amount.
pub(super) fn require_amounts(item: &mut Value) {
    // The quantity fields of a target value have no schema type, so CEL rules cannot read them. `oneOf` and `anyOf`
    // check instead that one is set.
    for (source, how_many, amounts) in [
        ("resource", "oneOf", ["averageUtilization", "averageValue"].as_slice()),
        ("containerResource", "oneOf", &["averageUtilization", "averageValue"]),
        ("pods", "oneOf", &["averageValue"]),
        ("external", "oneOf", &["averageValue", "value"]),
        // In `autoscaling/v2beta1`, `target` was the described object. The schema accepts `target.kind` only so that a
        // CEL rule can reject it with a helpful message.
        ("object", "anyOf", &["averageValue", "value", "kind"]),
    ] {
        let target = &mut item["properties"][source]["properties"]["target"];
        target[how_many] = amounts.iter().map(|amount| json!({"required": [amount]})).collect();
    }
    // Allow a `value` of 0, because an exported HPA can have `value: "0"` next to `averageValue`.
    let value = &mut item["properties"]["object"]["properties"]["target"]["properties"]["value"];
    value
        .as_object_mut()
        .expect("a schema is an object")
        .shift_remove("exclusiveMinimum");
    value["pattern"] = json!(format!("^0$|{}", value["pattern"].as_str().unwrap_or_default()));
}
