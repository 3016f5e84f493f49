//! Handles an installed CRD that is older than the operator. The API server rejects a whole server-side apply if one
//! field is missing from the schema.
//!
//! State that cannot be stored would be lost at a restart (R16). So the autoscaler stops scaling, and reports that in a
//! status with only the previously accepted fields. The rejected status is retried with exponential backoff, at most
//! five minutes apart, until the CRD is updated.

use std::fmt;

use autoscaler_api::MetricAutoscalerStatus;

use crate::api_server::guard::CallError;

/// The suffix of the API server's error for each unknown field (`structured-merge-diff/typed/helpers.go`).
const UNDECLARED_SUFFIX: &str = ": field not declared in schema";

/// A status that the API server rejected, and the fields that the installed CRD lacks.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct OutdatedCrd {
    status: MetricAutoscalerStatus,
    fields: Vec<String>,
}

impl OutdatedCrd {
    /// Returns `Some` if the error reports fields that are missing from the CRD's schema.
    pub(crate) fn from_error(status: &MetricAutoscalerStatus, error: &CallError) -> Option<Self> {
        let CallError::Api { source, .. } = error else {
            return None;
        };
        let kube::Error::Api(response) = &**source else {
            return None;
        };
        let fields = undeclared(&response.message);
        (!fields.is_empty()).then(|| Self {
            status: status.clone(),
            fields,
        })
    }

    /// Returns the rejected status with the conditions of `next`, for a retry.
    pub(crate) fn again(&self, next: &MetricAutoscalerStatus) -> MetricAutoscalerStatus {
        MetricAutoscalerStatus {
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
        let one = "failed to create typed patch object (ns/web; metricautoscaler.dev/v1alpha1, Kind=MetricAutoscaler): \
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
