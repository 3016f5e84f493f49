//! Rejects the fields of older `HorizontalPodAutoscaler` versions (`autoscaling/v1` and `v2beta1`), with a message that
//! shows what to write instead. If the CRD did not declare them, the API server could silently prune them, and the
//! metric would be lost. `v2beta2` has the same field names as `v2`.
//!
//! The API server skips CEL rules if a required field is missing or a field has the wrong type. An old manifest must
//! reach the rules to get the helpful message. So the schema does not require fields that older versions lack: the
//! rules do. And the obsolete fields have types that fit every older version.

use serde_json::{Value, json};

/// The text that begins the description of an HPA-only field. The CRD declares such a field only to reject or ignore
/// it.
pub const ONLY_OF_AN_HPA: &str = "Only in a HorizontalPodAutoscaler.";

/// The obsolete fields of one object, and the rule that rejects them.
struct ObsoleteFields {
    /// The metric source that has the fields, or `None` for the spec itself.
    source: Option<&'static str>,
    /// The obsolete fields that the rule reads, and their types.
    read: &'static [(&'static str, &'static str)],
    /// The obsolete fields that may hold fractions. They have no schema type, so CEL rules cannot read them.
    untyped: &'static [&'static str],
    /// The CEL rule that fails if an obsolete field is set or a current one is missing.
    rule: &'static str,
    /// The CEL message expression that shows what to write instead.
    instead: &'static str,
}

/// The type marker for an int-or-string field. A CPU or memory quantity is always an integer or a string, so its field
/// can have this type, and CEL rules can read it.
const QUANTITY: &str = "";

const RESOURCE: ObsoleteFields = ObsoleteFields {
    source: Some("resource"),
    read: &[
        ("targetAverageUtilization", "integer"),
        ("targetAverageValue", QUANTITY),
    ],
    untyped: &[],
    rule: "has(self.target) && !has(self.targetAverageUtilization) && !has(self.targetAverageValue)",
    instead: "has(self.targetAverageUtilization) ? 'write target: {averageUtilization: %d} instead of targetAverageUtilization'.format([self.targetAverageUtilization]) : \
              has(self.targetAverageValue) ? 'write target: {averageValue: %s} instead of targetAverageValue'.format([self.targetAverageValue]) : \
              'needs a target, such as target: {averageUtilization: 60}'",
};

const ALL: [ObsoleteFields; 6] = [
    ObsoleteFields {
        source: None,
        read: &[("targetCPUUtilizationPercentage", "integer")],
        untyped: &[],
        rule: "!has(self.targetCPUUtilizationPercentage)",
        instead: "'write metrics: [{resource: {name: cpu, target: {averageUtilization: %d}}}] instead of targetCPUUtilizationPercentage'.format([self.targetCPUUtilizationPercentage])",
    },
    RESOURCE,
    ObsoleteFields {
        source: Some("containerResource"),
        ..RESOURCE
    },
    ObsoleteFields {
        source: Some("pods"),
        read: &[("metricName", "string"), ("selector", "object")],
        untyped: &["targetAverageValue"],
        rule: "has(self.metric) && has(self.target) && !has(self.metricName) && !has(self.selector)",
        instead: "'write metric: {name: %s%s} and target: {averageValue: ...}; metricName, selector and targetAverageValue are older names'\
                  .format([has(self.metricName) ? self.metricName : '...', has(self.selector) ? ', selector: ...' : ''])",
    },
    ObsoleteFields {
        source: Some("object"),
        read: &[("metricName", "string"), ("selector", "object")],
        untyped: &["averageValue", "targetValue"],
        rule: "has(self.describedObject) && has(self.metric) && has(self.target) && !has(self.target.kind) && !has(self.metricName) && !has(self.selector)",
        instead: "'write describedObject: {apiVersion: ..., kind: ..., name: ...}, metric: {name: %s%s} and target: {value: ...}; \
                  target for the object, metricName, selector and targetValue are older names'\
                  .format([has(self.metricName) ? self.metricName : '...', has(self.selector) ? ', selector: ...' : ''])",
    },
    ObsoleteFields {
        source: Some("external"),
        read: &[("metricName", "string"), ("metricSelector", "object")],
        untyped: &["targetAverageValue", "targetValue"],
        rule: "has(self.metric) && has(self.target) && !has(self.metricName) && !has(self.metricSelector)",
        instead: "'write metric: {name: %s%s} and target: {averageValue: ...} or target: {value: ...}; \
                  metricName, metricSelector, targetAverageValue and targetValue are older names'\
                  .format([has(self.metricName) ? self.metricName : '...', has(self.metricSelector) ? ', selector: ...' : ''])",
    },
];

/// Adds the obsolete fields, and the rules that reject them, to the schema of a spec.
pub(super) fn reject(spec: &mut Value) {
    for ObsoleteFields {
        source,
        read,
        untyped,
        rule,
        instead,
    } in &ALL
    {
        let object = match source {
            None => &mut *spec,
            Some(source) => &mut spec["properties"]["metrics"]["items"]["properties"][*source],
        };
        if source.is_some() {
            // Do not require these fields in the schema. The CEL rule reports a missing field instead, with a more
            // helpful message.
            let required = object["required"].as_array_mut().expect("a source has required fields");
            required.retain(|field| ["name", "container"].iter().any(|kept| field == kept));
            // The API server drops an empty list, so a second server-side apply of the same CRD would conflict.
            if required.is_empty() {
                object
                    .as_object_mut()
                    .expect("a schema is an object")
                    .shift_remove("required");
            }
        }
        let fields = read.iter().copied().chain(untyped.iter().map(|name| (*name, "any")));
        for (name, kind) in fields {
            object["properties"][name] = older(kind);
        }
        if !untyped.is_empty() {
            let any: Vec<Value> = untyped.iter().map(|name| json!({"required": [name]})).collect();
            // CEL rules cannot read untyped fields, so the schema must reject them. Otherwise they would be silently
            // ignored. If `metricName` is set, leave the object to the CEL rule, which rejects it anyway.
            object["not"] = json!({"anyOf": any, "not": {"required": ["metricName"]}});
        }
        let rules = object["x-kubernetes-validations"].take();
        let rules = rules.as_array().cloned().unwrap_or_default();
        let rejection = json!({"rule": rule, "messageExpression": instead, "message": "a field is missing, or has its old name from autoscaling/v1 or v2beta1"});
        object["x-kubernetes-validations"] = [rejection].into_iter().chain(rules).collect();
    }
    // In `autoscaling/v2beta1`, `target` held the reference to the described object.
    let target = &mut spec["properties"]["metrics"]["items"]["properties"]["object"]["properties"]["target"];
    for name in ["apiVersion", "kind", "name"] {
        target["properties"][name] = older("string");
    }
}

fn older(kind: &str) -> Value {
    let description =
        format!("{ONLY_OF_AN_HPA} An obsolete field. It is rejected with a message that shows what to write instead.");
    match kind {
        "string" => json!({"description": description, "type": kind, "maxLength": crate::limits::MAX_OBJECT_NAME}),
        "object" => json!({"description": description, "type": kind, "x-kubernetes-preserve-unknown-fields": true}),
        "integer" => json!({"description": description, "type": kind, "minimum": i32::MIN, "maximum": i32::MAX}),
        QUANTITY => json!({
            "description": description, "x-kubernetes-int-or-string": true, "maxLength": crate::limits::MAX_QUANTITY,
        }),
        _ => json!({"description": description, "x-kubernetes-preserve-unknown-fields": true}),
    }
}
