//! Generates the `v1beta1` version of the CRD from [`Spec`] and [`Status`]. The fields that both versions share keep the
//! schema of `v1alpha1`, whose released types declare it.
//!
//! It also adds the `v1beta1` fields to the `v1alpha1` schema. All objects are stored as `v1alpha1`, and the API server
//! prunes any field that the storage version does not declare.

use kube::core::schema::{OptionalEnum, OptionalIntOrString, StructuralSchemaRewriter};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use schemars::transform::AddNullable;
use serde_json::{Value, json};

use super::obsolete::{self, ONLY_OF_AN_HPA};
use super::{Spec, Status, VERSION};
use crate::parse::unseen_status;

/// The fields of `v1alpha1` whose schema differs in `v1beta1`.
const CHANGED: [&str; 2] = ["minReplicas", "metrics"];

/// The validation rules that only `v1beta1` has, as (rule, message, field path).
const RULES: [(&str, &str, &str); 10] = [
    (
        "!has(self.membership) || self.minReplicas > 0",
        "with membership the last member cannot leave: minReplicas must be at least 1",
        ".minReplicas",
    ),
    (
        "self.minReplicas > 0 || has(self.queue) || (has(self.metrics) && self.metrics.exists(m, has(m.external) || has(m.object) || (has(m.prometheus) && !has(m.prometheus.perPod)))) || (has(self.schedules) && self.schedules.exists(s, has(s.minReplicas)))",
        "with minReplicas 0 a metric must be able to wake the target, or a schedule must have a minReplicas. Such a metric is a queue, external, object, or prometheus without perPod; the other types have no value without pods",
        ".minReplicas",
    ),
    (
        "self.minReplicas > 0 || !has(self.behavior) || !has(self.behavior.scaleUp) || !has(self.behavior.scaleUp.selectPolicy) || self.behavior.scaleUp.selectPolicy != 'Disabled'",
        "with minReplicas 0 the target could never wake: behavior.scaleUp.selectPolicy must not be Disabled",
        ".behavior.scaleUp.selectPolicy",
    ),
    (
        "!has(self.schedules) || size(self.schedules) == 0 || has(self.timeZone)",
        "schedules need a timeZone, such as Europe/Berlin or UTC",
        ".timeZone",
    ),
    (
        "!has(self.schedules) || self.schedules.all(s, !has(s.minReplicas) || s.minReplicas <= self.maxReplicas)",
        "the minReplicas of a schedule must not be larger than spec.maxReplicas",
        ".schedules",
    ),
    (
        "!has(self.schedules) || !has(self.membership) || self.schedules.all(s, !has(s.maxReplicas) || s.maxReplicas > 0)",
        "with membership the last member cannot leave: the maxReplicas of a schedule must be at least 1",
        ".schedules",
    ),
    (
        "!has(self.busyPods) || !has(self.membership)",
        "busyPods cannot be combined with membership, which drains each member before its pod is removed",
        ".busyPods",
    ),
    (
        "!has(self.ownerCheck) || self.ownerCheck != 'Disabled' || !has(self.membership)",
        "ownerCheck cannot be Disabled with membership, because an owner that lowers the replicas removes members without a drain",
        ".ownerCheck",
    ),
    (
        "!has(self.rebalance) || has(self.membership)",
        "rebalance requires membership, because the profile has the requests that move clients",
        ".rebalance",
    ),
    (
        "!has(self.queue) || !has(self.metrics) || (size(self.metrics) < 8 && self.metrics.all(m, !has(m.name) || m.name != 'queue'))",
        "spec.queue is a metric named queue: list at most 7 other metrics, and give none of them that name",
        ".metrics",
    ),
];

/// Returns the `v1beta1` entry of the CRD, and adds its new fields to the storage version `stored`.
pub(crate) fn v1beta1_version(stored: &mut Value) -> Value {
    extend_status(stored);
    let mut newer = version(stored);
    let [stored, spec] =
        [stored, &mut newer].map(|version| &mut version["schema"]["openAPIV3Schema"]["properties"]["spec"]);
    add_missing_fields(stored, spec);
    obsolete::reject(spec);
    // `required` accepts a null, which the storage version allows for `v1beta1`.
    let has_metrics = json!({"rule": "has(self.metrics)", "message": "v1alpha1 needs a metric", "fieldPath": ".metrics", "reason": "FieldValueRequired"});
    let rules = stored["x-kubernetes-validations"].as_array_mut();
    rules.expect("a spec has rules").push(has_metrics);
    newer
}

/// Adds the fields of [`Status`] that `MetricAutoscalerStatus` lacks, and the default status.
fn extend_status(version: &mut Value) {
    let status = &mut version["schema"]["openAPIV3Schema"]["properties"]["status"];
    status["default"] = unseen_status();
    set_fields::<Status>(status);
    let description = status["properties"]["effectiveMode"]["description"].clone();
    for column in version["additionalPrinterColumns"].as_array_mut().into_iter().flatten() {
        if column["name"] == "Mode" {
            column["jsonPath"] = json!(".status.effectiveMode");
            column["description"] = description.clone();
        }
    }
}

fn version(older: &Value) -> Value {
    let mut version = older.clone();
    version["name"] = json!(VERSION);
    version["storage"] = json!(false);
    let schema = &mut version["schema"]["openAPIV3Schema"];
    schema["description"] = json!(DESCRIPTION);
    allow_export(&mut schema["properties"]["status"]["properties"]);
    let spec = &mut schema["properties"]["spec"];
    set_fields::<Spec>(spec);
    require_amounts(&mut spec["properties"]["metrics"]["items"]);
    let required = spec["required"].as_array_mut().expect("a spec has required fields");
    required.retain(|field| field != "metrics");
    let rules = RULES.map(|(rule, message, field)| json!({"rule": rule, "message": message, "fieldPath": field}));
    let validations = spec["x-kubernetes-validations"]
        .as_array_mut()
        .expect("a spec has rules");
    validations.extend(rules);
    version
}

/// Declares the status fields of a `HorizontalPodAutoscaler`, so that an exported HPA can be applied. The API server
/// ignores a submitted status, but still rejects the object if that status has unknown fields.
///
/// The fields are listed individually. If the status accepted any field, a newer operator could not detect an outdated
/// CRD.
fn allow_export(status: &mut Value) {
    let ignored =
        json!({"description": format!("{ONLY_OF_AN_HPA} Ignored."), "x-kubernetes-preserve-unknown-fields": true});
    status["currentCPUUtilizationPercentage"] = ignored.clone();
    let metrics = &mut status["currentMetrics"];
    for field in ["type", "resource", "containerResource", "pods", "object", "external"] {
        metrics["items"]["properties"][field] = ignored.clone();
    }
    // The entries of an HPA's `currentMetrics` have no `name`, so the list cannot be a map.
    metrics["x-kubernetes-list-type"] = json!("atomic");
    metrics
        .as_object_mut()
        .expect("a schema has fields")
        .shift_remove("x-kubernetes-list-map-keys");
}

const DESCRIPTION: &str = "Scales one workload based on PromQL queries, or on the metrics of a \
    HorizontalPodAutoscaler.";

/// Makes each target value of a metric need an amount.
fn require_amounts(item: &mut Value) {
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

/// Sets a type's new and changed fields in the schema of an object. Uses the settings that kube uses for a resource.
pub(crate) fn set_fields<Part: JsonSchema>(object: &mut Value) {
    let settings = SchemaSettings::openapi3().with(|settings| {
        settings.inline_subschemas = true;
        settings.meta_schema = None;
    });
    let declared = settings
        .clone()
        .into_generator()
        .into_root_schema_for::<Part>()
        .to_value();
    let settings = settings
        .with_transform(AddNullable::default())
        .with_transform(StructuralSchemaRewriter)
        .with_transform(OptionalEnum)
        .with_transform(OptionalIntOrString);
    let structural = settings.into_generator().into_root_schema_for::<Part>().to_value();
    // kube sorts the fields, and gives an optional enum the description of its type.
    for (name, field) in declared["properties"].as_object().into_iter().flatten() {
        if object["properties"].get(name).is_some() && !CHANGED.contains(&name.as_str()) {
            continue;
        }
        object["properties"][name] = structural["properties"][name].clone();
        object["properties"][name]["description"] = field["description"].clone();
    }
}

/// Adds every field that only `newer` has to `stored`, so that the API server does not prune it.
fn add_missing_fields(stored: &mut Value, newer: &Value) {
    if newer["items"].is_object() && stored["items"].is_object() {
        add_missing_fields(&mut stored["items"], &newer["items"]);
    }
    let Some(fields) = newer["properties"].as_object() else {
        return;
    };
    for (name, field) in fields {
        match stored["properties"].get_mut(name) {
            Some(stored) => add_missing_fields(stored, field),
            None => stored["properties"][name] = stored_field(field),
        }
    }
}

fn stored_field(field: &Value) -> Value {
    let mut stored_field = field.clone();
    if field["type"] == "object" {
        stored_field = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    }
    stored_field["description"] = json!("Only in v1beta1.");
    stored_field
}
