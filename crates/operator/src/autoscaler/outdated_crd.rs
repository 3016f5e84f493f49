//! Handles an installed CRD that is older than the operator. The API server rejects a whole server-side apply if one
//! field is missing from the schema.
//!
//! The operator then leaves that field out, and goes on scaling. If an [`ESSENTIAL`] field is missing, the autoscaler
//! stops, and reports that in a status with the previously accepted fields. The rejected status is retried with
//! exponential backoff, at most five minutes apart, until the CRD is updated.

use std::fmt;

use autoscaler_api::Status;
use serde_json::Value;

use crate::api_server::guard::CallError;

/// The suffix of the API server's error for each unknown field (`structured-merge-diff/typed/helpers.go`).
const UNDECLARED_SUFFIX: &str = ": field not declared in schema";

/// The fields without which a new leader could remove pods that are needed (R16, M15). Every released CRD has them.
const ESSENTIAL: [&str; 4] = [
    "status.history",
    "status.targetUID",
    "status.asleepSince",
    "status.operation",
];

/// Removes from `status` the fields that `error` rejects as unknown. Returns whether the rest is worth a retry.
pub(crate) fn remove_rejected(status: &mut Value, error: &CallError) -> bool {
    let mut is_smaller = false;
    for field in rejected_fields(error) {
        if ESSENTIAL.contains(&field.as_str()) {
            return false;
        }
        // A list's item has an index or a key, as in `currentMetrics[0].since`. The field goes from all items.
        let path: Vec<&str> = field
            .split('.')
            .skip(1)
            .filter_map(|step| step.split('[').next())
            .collect();
        is_smaller |= remove(status, &path);
    }
    is_smaller
}

fn remove(value: &mut Value, path: &[&str]) -> bool {
    match (value, path) {
        (Value::Array(items), _) => items.iter_mut().map(|item| remove(item, path)).max() == Some(true),
        (Value::Object(fields), [name]) => fields.shift_remove(*name).is_some(),
        (Value::Object(fields), [name, rest @ ..]) => fields.get_mut(*name).is_some_and(|field| remove(field, rest)),
        _ => false,
    }
}

fn rejected_fields(error: &CallError) -> Vec<String> {
    match error {
        CallError::Api { source, .. } if let kube::Error::Api(response) = &**source => undeclared(&response.message),
        _ => Vec::new(),
    }
}

/// A status that the API server rejected, and the fields that the installed CRD lacks.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct OutdatedCrd {
    status: Status,
    fields: Vec<String>,
}

impl OutdatedCrd {
    /// Returns `Some` if the error reports fields that are missing from the CRD's schema.
    pub(crate) fn from_error(status: &Status, error: &CallError) -> Option<Self> {
        let fields = rejected_fields(error);
        (!fields.is_empty()).then(|| Self {
            status: status.clone(),
            fields,
        })
    }

    /// Returns the rejected status with the conditions of `next`, for a retry.
    pub(crate) fn again(&self, next: &Status) -> Status {
        Status {
            conditions: next.conditions.clone(),
            ..self.status.clone()
        }
    }
}

/// Formats the condition's message.
impl fmt::Display for OutdatedCrd {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "the installed CustomResourceDefinition lacks {}, so the operator cannot store its state and does not \
             scale: apply the CRD of this operator version",
            self.fields.join(", ")
        )
    }
}

/// Extracts the field paths from an error such as `.status.targetUID: field not declared in schema`.
fn undeclared(message: &str) -> Vec<String> {
    let before = message.split(UNDECLARED_SUFFIX);
    let count = before.clone().count() - 1;
    let last_words = before
        .take(count)
        .filter_map(|text| text.split_whitespace().next_back());
    last_words
        .map(|field| field.trim_start_matches('.').to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_undeclared_fields_are_extracted_from_the_error() {
        let one = "failed to create typed patch object (ns/web; metricautoscaler.dev/v1beta1, Kind=MetricAutoscaler): \
                   .status.targetUID: field not declared in schema";
        assert_eq!(undeclared(one), ["status.targetUID"]);
        let two = "failed to create typed patch object (ns/web): errors:\n  .status.targetUID: field not declared in \
                   schema\n  .status.currentMetrics[name=\"load\"].since: field not declared in schema";
        assert_eq!(
            undeclared(two),
            ["status.targetUID", "status.currentMetrics[name=\"load\"].since"]
        );
        assert_eq!(undeclared("etcdserver: request timed out"), [""; 0]);
    }
}
