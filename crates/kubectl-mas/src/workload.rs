//! Reads a workload's pod template: its resource requests and limits, and the application that it runs.

use autoscaler_api::annotations::IGNORE_GATES;
use autoscaler_api::gates::BuiltInGate;
use autoscaler_api::profile::Workload;
use autoscaler_core::Quantity;
use autoscaler_member_client::built_in_for;
use serde_json::Value;

/// Returns the built-in profile that an autoscaler lacks, if a scale-down of its workload would lose data (M25).
pub(crate) fn missing_membership(autoscaler: &Value, workload: &Value) -> Option<&'static str> {
    let ignored = autoscaler["metadata"]["annotations"][IGNORE_GATES].as_str();
    let is_handled =
        autoscaler["spec"]["membership"].is_object() || BuiltInGate::Membership.is_ignored(ignored.unwrap_or_default());
    if is_handled || workload["kind"] != "StatefulSet" {
        return None;
    }
    built_in_for(&Workload::from_spec(&workload["spec"]))
}

/// Returns whether the workload's pods request a resource for the whole pod, in place of their containers.
pub(crate) fn has_pod_level_request(workload: &Value, resource: &str) -> bool {
    !workload["spec"]["template"]["spec"]["resources"]["requests"][resource].is_null()
}

/// Returns the containers and sidecars whose resources count, or the pod itself if it has a pod-level request.
pub(crate) fn measured<'a>(workload: &'a Value, resource: &str, only: Option<&str>) -> Vec<&'a Value> {
    let pod = &workload["spec"]["template"]["spec"];
    if only.is_none() && has_pod_level_request(workload, resource) {
        return vec![pod];
    }
    let list = |field: &str| pod[field].as_array().into_iter().flatten();
    let all = list("containers").chain(list("initContainers").filter(|it| it["restartPolicy"] == "Always"));
    all.filter(|it| only.is_none_or(|name| it["name"] == name)).collect()
}

/// Returns the request of a container or a pod. It defaults to the limit.
pub(crate) fn request(of: &Value, resource: &str) -> Option<f64> {
    amount(&of["resources"]["requests"][resource]).or_else(|| limit(of, resource))
}

pub(crate) fn limit(of: &Value, resource: &str) -> Option<f64> {
    amount(&of["resources"]["limits"][resource])
}

/// Returns the request that a utilization refers to, or `None` if a container has no request.
pub(crate) fn total_request(workload: &Value, resource: &str, only: Option<&str>) -> Option<f64> {
    let requests = measured(workload, resource, only)
        .into_iter()
        .map(|it| request(it, resource));
    requests.sum::<Option<f64>>().filter(|sum| *sum > 0.0)
}

/// Parses a Kubernetes quantity.
pub(crate) fn amount(written: &Value) -> Option<f64> {
    let text = written.as_str().map_or_else(|| written.to_string(), str::to_owned);
    text.parse().ok().map(Quantity::as_f64)
}
