//! Parses the spec and status of an untyped autoscaler object. The watch receives untyped objects and parses each
//! separately, so that one invalid object cannot stop the others (R23).
//!
//! - A metric of a kind that this version does not know is kept, with only its name.
//! - Any other invalid part of a spec gives an error that names the invalid field.
//! - The status is parsed field by field, even if the spec is invalid. An invalid field is dropped and reported. The
//!   other fields are kept. This matters most for a membership operation in progress (M9).

use kube::ResourceExt;
use kube::core::DynamicObject;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::spec::SOURCES;
use crate::{OperationStatus, ScaleTargetRef, Spec, SpecError, Status};

/// The annotation in which an HPA exported as `autoscaling/v1` keeps all metrics other than CPU.
const METRICS_OF_V1: &str = "autoscaling.alpha.kubernetes.io/metrics";

/// The parts of an autoscaler object that could be parsed.
#[derive(Debug, Clone, PartialEq)]
pub struct Parsed {
    /// The spec, or the error that names its invalid field.
    pub spec: Result<Spec, SpecError>,
    /// The `scaleTargetRef`, which is available even if the rest of the spec is invalid.
    pub reference: Option<ScaleTargetRef>,
    /// The status, without its invalid fields.
    pub status: Option<Status>,
    /// The error for the first invalid status field. That field's data is lost, so the operator cannot trust the stored
    /// history (R16).
    pub status_error: Option<SpecError>,
}

impl Spec {
    /// Parses the spec and the status of a `MetricAutoscaler`.
    pub fn parse(object: &DynamicObject) -> Parsed {
        let (status, status_error) = match &object.data["status"] {
            Value::Null => (None, None),
            status if *status == unseen_status() => (None, None),
            status => read_status(status),
        };
        Parsed {
            spec: read_spec(object),
            reference: serde_json::from_value(object.data["spec"]["scaleTargetRef"].clone()).ok(),
            status,
            status_error,
        }
    }
}

fn read_spec(object: &DynamicObject) -> Result<Spec, SpecError> {
    let written = object
        .data
        .get("spec")
        .ok_or_else(|| SpecError::new("spec", "is missing"))?;
    let spec: Spec = at("spec", reduce_unknown_metrics(written.clone()))?;
    // Reject an HPA that was exported as `autoscaling/v1` with its metrics in an annotation. Otherwise the default CPU
    // metric would silently replace them. The CRD cannot check this, because CEL rules cannot read annotations.
    if object.annotations().contains_key(METRICS_OF_V1) && spec.metrics.is_empty() && spec.queue.is_none() {
        let why = format!(
            "is empty, and the metrics in the annotation {METRICS_OF_V1} are not supported: export the HPA again with \
             kubectl get hpa.v2.autoscaling"
        );
        return Err(SpecError::new("spec.metrics", why));
    }
    Ok(spec)
}

/// Returns the CRD's default status, which no operator has written. Flux would call an object without a status healthy.
pub(crate) fn unseen_status() -> Value {
    json!({"observedGeneration": -1})
}

/// Returns the status without its invalid fields, and the error for the first of them.
fn read_status(status: &Value) -> (Option<Status>, Option<SpecError>) {
    let mut first_error = None;
    let mut readable = Map::new();
    for (field, value) in status.as_object().into_iter().flatten() {
        let alone = Value::Object(Map::from_iter([(field.clone(), value.clone())]));
        match at::<Status>("status", alone) {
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
fn reduce_unknown_metrics(mut spec: Value) -> Value {
    for metric in spec
        .get_mut("metrics")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        let mut found = SOURCES.iter().filter_map(|source| metric.get(source));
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
