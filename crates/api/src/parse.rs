//! Parses the spec and status of an untyped autoscaler object. The watch receives untyped objects and parses each
//! separately, so that one invalid object cannot stop the others (R23).
//!
//! - A metric of a kind that this version does not know is kept, with only its name.
//! - Any other invalid part of a spec gives an error that names the invalid field.
//! - The status is parsed field by field, even if the spec is invalid. An invalid field is dropped and reported. The
//!   other fields are kept. This matters most for a membership operation in progress (M9).

use kube::core::DynamicObject;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::{MetricAutoscalerSpec, MetricAutoscalerStatus, OperationStatus, ScaleTargetRef, SpecError};

/// The parts of an autoscaler object that could be parsed.
#[derive(Debug, Clone, PartialEq)]
pub struct Parsed<Spec = MetricAutoscalerSpec> {
    /// The spec, or the error that names its invalid field.
    pub spec: Result<Spec, SpecError>,
    /// The `scaleTargetRef`, which is available even if the rest of the spec is invalid.
    pub reference: Option<ScaleTargetRef>,
    /// The status, without its invalid fields.
    pub status: Option<MetricAutoscalerStatus>,
    /// The error for the first invalid status field. That field's data is lost, so the operator cannot trust the stored
    /// history (R16).
    pub status_error: Option<SpecError>,
}

/// Parses an object of any version. `sources` lists the metric source fields that the version knows.
pub(crate) fn parse_as<Spec: DeserializeOwned>(object: &DynamicObject, sources: &[&str]) -> Parsed<Spec> {
    let spec = object.data.get("spec");
    let reference = spec.and_then(|spec| spec.get("scaleTargetRef"));
    let (status, status_error) = match object.data.get("status") {
        None | Some(Value::Null) => (None, None),
        Some(status) if *status == unseen_status() => (None, None),
        Some(status) => read_status(status),
    };
    Parsed {
        spec: match spec {
            Some(spec) => at("spec", reduce_unknown_metrics(spec.clone(), sources)),
            None => Err(SpecError::new("spec", "is missing")),
        },
        reference: reference.and_then(|reference| serde_json::from_value(reference.clone()).ok()),
        status,
        status_error,
    }
}

/// Returns the CRD's default status, which no operator has written. Flux would call an object without a status healthy.
pub(crate) fn unseen_status() -> Value {
    json!({"observedGeneration": -1})
}

/// Returns the status without its invalid fields, and the error for the first of them.
fn read_status(status: &Value) -> (Option<MetricAutoscalerStatus>, Option<SpecError>) {
    let mut first_error = None;
    let mut readable = Map::new();
    for (field, value) in status.as_object().into_iter().flatten() {
        let alone = Value::Object(Map::from_iter([(field.clone(), value.clone())]));
        match at::<MetricAutoscalerStatus>("status", alone) {
            Ok(_) => {
                readable.insert(field.clone(), value.clone());
            }
            Err(error) => {
                first_error.get_or_insert(error);
                if field == "operation" {
                    readable.insert(field.clone(), json!(readable_operation_fields(value)));
                }
            }
        }
    }
    match at("status", Value::Object(readable)) {
        Ok(read) if status.is_object() => (Some(read), first_error),
        Ok(_) => (None, Some(SpecError::new("status", "is not an object"))),
        Err(error) => (None, Some(error)),
    }
}

/// Returns the readable fields of an invalid `status.operation`, because the operator must still know that an operation
/// is in progress. If the `record` field is unreadable, the operator neither continues nor aborts the operation.
fn readable_operation_fields(operation: &Value) -> OperationStatus {
    let text = |field: &str| operation.get(field).and_then(Value::as_str).map(ToOwned::to_owned);
    let word = |field: &str| text(field).unwrap_or_default();
    OperationStatus {
        began: None,
        doing: text("doing"),
        id: word("id"),
        kind: word("kind"),
        member: word("member"),
        phase: word("phase"),
        profile: text("profile"),
        record: word("record"),
        since: None,
    }
}

/// Removes everything except the name from each metric of an unknown kind, because this version cannot validate the
/// other fields.
fn reduce_unknown_metrics(mut spec: Value, sources: &[&str]) -> Value {
    for metric in spec
        .get_mut("metrics")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let mut found = sources.iter().filter_map(|source| metric.get(source));
        let known = found.any(|source| !source.is_null());
        if let (false, Some(name)) = (known, metric.get("name")) {
            *metric = json!({ "name": name, "target": {} });
        }
    }
    spec
}

fn at<T: DeserializeOwned>(root: &str, value: Value) -> Result<T, SpecError> {
    serde_path_to_error::deserialize(value).map_err(|error| {
        let path = match error.path().to_string().as_str() {
            "." => root.to_owned(),
            path => format!("{root}.{path}"),
        };
        SpecError::new(path, with_api_type_names(&error.inner().to_string()))
    })
}

/// Replaces the Rust type names in a serde error with the API's type names.
fn with_api_type_names(message: &str) -> String {
    let message = message
        .replace("expected i32", "expected an integer")
        .replace("expected i64", "expected an integer");
    match message.split_once("expected struct ") {
        Some((before, _)) => format!("{before}expected an object"),
        None => message,
    }
}

#[cfg(test)]
mod tests;
