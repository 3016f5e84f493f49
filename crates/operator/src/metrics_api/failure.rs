//! Converts errors of the metrics APIs into failures with advice for the user. An adapter's own error text is never
//! shown, because it might reveal responses from the adapter's backend.

use autoscaler_core::{Failure, FailureClass};
use autoscaler_evaluation::spec::ApiMetric;

use super::metric::Api;
use crate::api_server::guard::CallError;

/// Converts a failed call to `api` into a failure with advice.
pub(super) fn from_call_error(api: Api, error: &CallError) -> Failure {
    let (server, install) = match api {
        Api::Resources => ("metrics-server", "metrics-server"),
        Api::Custom | Api::External => (
            "the adapter",
            "an adapter that serves it, or write this metric as a prometheus query",
        ),
    };
    let code = match (error.code(), error) {
        (Some(code), _) => code,
        (None, CallError::Timeout { limit, .. }) => {
            let why = format!("no response within {} s, the limit for a metrics API", limit.as_secs());
            return Failure::of(FailureClass::Timeout).because(why);
        }
        (None, _) => return Failure::of(FailureClass::Unreachable).because(error.to_string()),
    };
    let (class, why) = match code {
        404 => (
            FailureClass::SourceNotConfigured,
            format!("the cluster has no API {api}: install {install}"),
        ),
        403 => (
            FailureClass::Unauthorized,
            format!(
                "the operator is not allowed to read {api}: bind the ClusterRole metric-autoscaler-metrics \
                 (config/rbac/metrics_role.yaml) to its service account"
            ),
        ),
        429 | 502..=504 => (
            FailureClass::Unavailable,
            format!(
                "{server} is installed for {api} but does not respond: check its pods; to find its Service, run \
                 kubectl get apiservices"
            ),
        ),
        _ => (
            FailureClass::HttpStatus,
            format!("{server} returned an error: see its log"),
        ),
    };
    Failure::of(class).because(why).with_status(code)
}

/// Returns the failure for a metric name that the metrics API does not know, although the API itself is available.
pub(super) fn no_such(metric: &ApiMetric) -> Failure {
    let what = match metric {
        ApiMetric::Resource(resource) => format!("{} of pods", resource.name),
        ApiMetric::Pods(metric) => format!("{} of pods", metric.name),
        ApiMetric::Object(object, metric) if super::is_namespace(object) => {
            format!("{} of this namespace", metric.name)
        }
        ApiMetric::Object(object, metric) => format!("{} of {} {}", metric.name, object.kind, object.name),
        ApiMetric::External(metric) => metric.name.clone(),
    };
    let why = format!(
        "the adapter for {} has no metric {what}: check that the metric's name and selector match the adapter's rules",
        Api::of(metric)
    );
    Failure::of(FailureClass::BadQuery).because(why).with_status(404)
}

/// Returns the failure for a `describedObject` whose kind the API server does not serve.
pub(super) fn no_kind(kind: &str) -> Failure {
    let why = format!(
        "the API server serves no kind {kind} in that group: correct describedObject.apiVersion or describedObject.kind"
    );
    Failure::of(FailureClass::BadQuery).because(why)
}
