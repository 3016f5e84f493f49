//! Generates the CRDs as they are installed: the output of kube's derive macro, with these changes.
//!
//! - Optional scalars are not `nullable`, and enums do not contain `null`. The API server then prunes an explicit null
//!   and applies the default, as it does for built-in kinds.
//! - The optional objects and lists of a spec are `nullable`. Server-side apply does not prune a null, and turns an
//!   object into null when it removes its last field.
//! - Integer bounds have no decimal point, and a bounded integer has no `format`. Otherwise the API server reports
//!   "Checked value must be of type integer with format int32" instead of the bound.
//! - List items have no description, because `kubectl explain` would append it to the list's description.
//! - Line breaks within a description's paragraphs are removed.
//! - Annotations keep Flux and Argo CD from pruning a CRD, which would delete all of its objects.

mod hpa;
mod obsolete;

use kube::CustomResourceExt;
use serde_json::{Value, json};

pub use self::obsolete::ONLY_OF_AN_HPA;
use crate::parse::unseen_status;
use crate::{Autoscaler, MembershipProfile};

/// Returns the `MetricAutoscaler` CRD exactly as it is in `crds/`.
pub fn custom_resource_definition() -> Value {
    let mut definition = definition::<Autoscaler>();
    let schema = &mut definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
    schema["title"] = json!("MetricAutoscaler");
    let fields = &mut schema["properties"];
    fields["status"]["default"] = unseen_status();
    hpa::allow_export(&mut fields["status"]["properties"]);
    hpa::require_amounts(&mut fields["spec"]["properties"]["metrics"]["items"]);
    obsolete::reject(&mut fields["spec"]);
    let mut definition = finish(definition);

    // The older name must stay served, because stored objects, `managedFields` and Helm releases have it.
    let current = definition["spec"]["versions"][0].take();
    let mut older = current.clone();
    older["name"] = json!("v1alpha1");
    older["storage"] = json!(false);
    older["deprecated"] = json!(true);
    definition["spec"]["versions"] = json!([older, current]);
    definition
}

/// Returns the [`MembershipProfile`] CRD exactly as it is in `crds/`.
pub fn profile_definition() -> Value {
    finish(definition::<MembershipProfile>())
}

fn finish(mut definition: Value) -> Value {
    definition["metadata"]["annotations"] = json!({
        "kustomize.toolkit.fluxcd.io/prune": "disabled",
        "argocd.argoproj.io/sync-options": "Delete=false,Prune=false",
    });
    normalize(&mut definition);
    allow_null(&mut definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]);
    definition
}

/// Makes each optional object and list below `schema` nullable.
fn allow_null(schema: &mut Value) {
    if let Some(items) = schema.get_mut("items") {
        allow_null(items);
    }
    let required = schema["required"].as_array().cloned().unwrap_or_default();
    let Some(Value::Object(fields)) = schema.get_mut("properties") else {
        return;
    };
    for (name, field) in fields {
        let is_optional = !required.iter().any(|it| it == name);
        if is_optional && (field["type"] == "object" || field["type"] == "array") && !is_switch(name, field) {
            field["nullable"] = Value::Bool(true);
        }
        allow_null(field);
    }
}

/// Returns whether `{}` turns a feature on. If such a field were nullable, a change to `{}` would silently turn it off.
fn is_switch(name: &str, field: &Value) -> bool {
    ["perPod", "rebalance"].contains(&name) && field["required"].is_null()
}

fn definition<Kind: CustomResourceExt>() -> Value {
    let mut definition = serde_json::to_value(Kind::crd()).expect("a CRD has only string keys");
    normalize(&mut definition);
    definition
}

fn normalize(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            if fields.get("nullable") == Some(&Value::Bool(true)) {
                fields.shift_remove("nullable");
            }
            if fields.contains_key("maximum") {
                fields.shift_remove("format");
            }
            if let Some(Value::Object(items)) = fields.get_mut("items") {
                items.shift_remove("description");
            }
            for (key, field) in fields.iter_mut() {
                match (key.as_str(), &mut *field) {
                    ("enum", Value::Array(values)) => values.retain(|value| !value.is_null()),
                    ("minimum" | "maximum", bound) => *bound = whole(bound),
                    ("description", Value::String(text)) => *text = paragraphs(text),
                    (_, field) => normalize(field),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(normalize),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Converts a bound such as `3600.0` to the integer `3600`.
fn whole(bound: &Value) -> Value {
    // All bounds in the CRDs are integers far below 2^53, so the digits before the decimal point are exact.
    let text = bound.to_string();
    match text.strip_suffix(".0").map(str::parse::<i64>) {
        Some(Ok(whole)) => Value::from(whole),
        Some(Err(_)) | None => bound.clone(),
    }
}

/// Joins the lines of each paragraph, and keeps the blank lines between paragraphs.
fn paragraphs(text: &str) -> String {
    text.split("\n\n")
        .map(|paragraph| paragraph.replace('\n', " "))
        .collect::<Vec<_>>()
        .join("\n\n")
}

#[cfg(test)]
mod tests;
