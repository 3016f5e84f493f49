//! Why an API does not answer, and what to do about it. What an adapter says itself is never shown: it may quote its backend.

use autoscaler_core::{Failure, FailureClass};

use super::metric::{Api, ApiMetric};
use crate::api_server::guard::CallError;

/// What an error says of an API.
pub(super) fn of(api: Api, error: &CallError) -> Failure {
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
            let why = format!("no answer within {} s, the limit for a metrics API", limit.as_secs());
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
                "the operator may not read {api}: bind the ClusterRole metric-autoscaler-metrics (config/rbac/metrics_role.yaml) to it"
            ),
        ),
        429 | 502..=504 => (
            FailureClass::Unavailable,
            format!(
                "{server} is installed for {api} and does not answer: look at its pods, whose Service kubectl get apiservices shows"
            ),
        ),
        _ => (
            FailureClass::HttpStatus,
            format!("{server} answers with an error: see its log"),
        ),
    };
    Failure::of(class).because(why).with_status(code)
}

/// The API is there, and the metric is not.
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
        "the adapter for {} has no metric {what}: compare name and selector with the adapter's rules",
        metric.api()
    );
    Failure::of(FailureClass::BadQuery).because(why).with_status(404)
}

/// The object that a metric describes is of no kind.
pub(super) fn no_kind(kind: &str) -> Failure {
    let why =
        format!("the API server serves no kind {kind} in that group: correct apiVersion and kind of describedObject");
    Failure::of(FailureClass::BadQuery).because(why)
}
