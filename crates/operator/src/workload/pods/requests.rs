//! Computes a pod's actual resource requests. During an in-place resize, the spec has the desired requests and the
//! status has the actual ones. They can differ permanently if the node has no room.

use std::collections::BTreeMap;

use autoscaler_core::Quantity;
use serde_json::Value;

/// Quantities by resource name.
pub(super) type Requests = BTreeMap<String, Quantity>;

/// A container or a sidecar.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Container {
    pub(crate) name: String,
    /// The container's actual requests, which may differ from its spec during a resize.
    pub(crate) requests: Requests,
    pub(crate) cpu_limit: Option<Quantity>,
}

/// Returns a pod's containers and sidecars. Sidecars are init containers that keep running.
pub(super) fn containers(pod: &Value) -> Vec<Container> {
    let sidecars = list(&pod["spec"]["initContainers"]).filter(|container| is_sidecar(container));
    let all = list(&pod["spec"]["containers"]).chain(sidecars);
    all.filter_map(|container| {
        Some(Container {
            name: container["name"].as_str()?.to_owned(),
            requests: container_requests(pod, container),
            cpu_limit: quantities(&container["resources"]["limits"]).remove("cpu"),
        })
    })
    .collect()
}

/// Returns the effective requests of a pod that has pod-level requests, and an empty map for any other pod. As in the
/// HPA of Kubernetes 1.38, the overhead is left out, and a container without a request counts as 0.
pub(super) fn pod_level(pod: &Value) -> Requests {
    let desired = requests(&pod["spec"]);
    if desired.is_empty() {
        return desired;
    }
    // Use the pod-level requests from the status only during a resize. The kubelet derives the CPU value from the pod's
    // cgroup, so it is rounded. It also includes the pod overhead.
    let mut actual = requests(&pod["status"]);
    actual.retain(|name, _| is_resizing(pod) && desired.contains_key(name));
    if let (Some(cpu), Some(overhead)) = (actual.get_mut("cpu"), quantities(&pod["spec"]["overhead"]).get("cpu")) {
        *cpu = Quantity::from_nanos(cpu.nanos() - overhead.nanos()).or_zero_if_negative();
    }
    let mut effective = aggregate(pod);
    effective.extend(desired);
    effective.extend(actual);
    effective
}

/// Returns the summed resource requests of the containers and sidecars. If the pod needs more while its init containers
/// run, returns that higher amount.
fn aggregate(pod: &Value) -> Requests {
    let (mut running, mut peaks) = (Requests::new(), Vec::new());
    for container in list(&pod["spec"]["initContainers"]) {
        let mut requests = container_requests(pod, container);
        add(&mut requests, &running);
        if is_sidecar(container) {
            running = requests;
        } else {
            peaks.extend(requests);
        }
    }
    for container in list(&pod["spec"]["containers"]) {
        add(&mut running, &container_requests(pod, container));
    }
    for (name, peak) in peaks {
        let total = running.entry(name).or_insert(peak);
        *total = peak.max(*total);
    }
    running
}

/// Returns the requests of a container's spec, each replaced by the value in its status if the kubelet reports one.
fn container_requests(pod: &Value, container: &Value) -> Requests {
    let status = &pod["status"];
    let mut statuses = list(&status["containerStatuses"]).chain(list(&status["initContainerStatuses"]));
    let status = statuses.find(|status| status["name"] == container["name"]);
    let actual = status.map_or_default(requests);
    let mut requests = requests(container);
    for (name, amount) in &mut requests {
        *amount = *actual.get(name).unwrap_or(amount);
    }
    requests
}

fn is_resizing(pod: &Value) -> bool {
    list(&pod["status"]["conditions"]).any(|condition| {
        let is_resize = condition["type"] == "PodResizePending" || condition["type"] == "PodResizeInProgress";
        is_resize && condition["status"] == "True"
    })
}

fn is_sidecar(init_container: &Value) -> bool {
    init_container["restartPolicy"] == "Always"
}

fn add(total: &mut Requests, more: &Requests) {
    for (name, amount) in more {
        let sum = total.get(name).into_iter().chain([amount]).copied().sum();
        total.insert(name.clone(), sum);
    }
}

fn requests(parent: &Value) -> Requests {
    quantities(&parent["resources"]["requests"])
}

fn quantities(map: &Value) -> Requests {
    let entries = map.as_object().into_iter().flatten();
    entries
        .filter_map(|(name, amount)| Some((name.clone(), amount.as_str()?.parse().ok()?)))
        .collect()
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn cpu(name: &str, amount: &str) -> Value {
        json!({"name": name, "resources": {"requests": {"cpu": amount}}})
    }

    fn sidecar(name: &str, amount: &str) -> Value {
        let mut container = cpu(name, amount);
        container["restartPolicy"] = json!("Always");
        container
    }

    fn cpu_text(requests: &Requests) -> String {
        requests.get("cpu").map_or("none".to_owned(), ToString::to_string)
    }

    #[rstest]
    #[case::not_started(json!({}), ["4", "200m"])]
    #[case::an_older_kubelet(json!({"containerStatuses": [{"name": "app"}]}), ["4", "200m"])]
    #[case::empty_resources(json!({"containerStatuses": [{"name": "app", "resources": {}}]}), ["4", "200m"])]
    #[case::resize_up(json!({"containerStatuses": [cpu("injected", "9"), cpu("app", "1")]}), ["1", "200m"])]
    #[case::resize_down(json!({"containerStatuses": [cpu("app", "8")]}), ["8", "200m"])]
    #[case::resize_of_a_sidecar(json!({"initContainerStatuses": [cpu("proxy", "50m")]}), ["4", "50m"])]
    #[case::allocated_but_not_applied(
        json!({"containerStatuses": [{"name": "app", "allocatedResources": {"cpu": "4"}, "resources": {"requests": {"cpu": "1"}}}]}),
        ["1", "200m"]
    )]
    fn r26_container_requests_in_the_pod_status_override_those_in_the_spec(
        #[case] status: Value,
        #[case] expected: [&str; 2],
    ) {
        let spec =
            json!({"containers": [cpu("app", "4")], "initContainers": [cpu("init", "2"), sidecar("proxy", "200m")]});
        let found = containers(&json!({"spec": spec, "status": status}));
        let found: Vec<_> = found.iter().map(|container| cpu_text(&container.requests)).collect();
        assert_eq!(found, expected);
    }

    #[rstest]
    #[case::no_pod_level_request(json!({}), json!([]), "none")]
    #[case::pod_level_cpu(json!({"cpu": "500m"}), json!([]), "500m")]
    #[case::only_pod_level_memory(json!({"memory": "1Gi"}), json!([sidecar("proxy", "50m")]), "150m")]
    #[case::a_larger_init_container(json!({"memory": "1Gi"}), json!([sidecar("a", "50m"), cpu("init", "600m"), sidecar("b", "50m")]), "650m")]
    fn r26_pod_level_requests_are_computed_like_the_hpa_does(
        #[case] requests: Value,
        #[case] init: Value,
        #[case] expected: &str,
    ) {
        let spec = json!({
            "resources": {"requests": requests}, "overhead": {"cpu": "250m"},
            "containers": [cpu("app", "100m"), {"name": "log"}], "initContainers": init,
        });
        assert_eq!(cpu_text(&pod_level(&json!({"spec": spec}))), expected);
    }

    #[rstest]
    #[case::pending("PodResizePending", "True", "500m")]
    #[case::in_progress("PodResizeInProgress", "True", "500m")]
    #[case::finished("PodResizeInProgress", "False", "2")]
    #[case::no_resize("Ready", "True", "2")]
    fn r26_pod_level_requests_in_the_status_are_used_only_during_a_resize(
        #[case] condition: &str,
        #[case] is: &str,
        #[case] expected: &str,
    ) {
        let pod = json!({
            "spec": {"resources": {"requests": {"cpu": "2"}}, "overhead": {"cpu": "250m"}},
            "status": {"resources": {"requests": {"cpu": "750m"}}, "conditions": [{"type": condition, "status": is}]},
        });
        assert_eq!(cpu_text(&pod_level(&pod)), expected);
    }
}
