//! The cached subset of a pod's fields. A pod with six labels and a `ReplicaSet` as its owner takes about 1.5 kB.

use std::collections::BTreeMap;

use autoscaler_core::per_pod::{Pod, PodPhase, PodReady};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::PodStatus;
use kube::ResourceExt;
use kube::core::DynamicObject;
use serde::Deserialize;
use serde_json::Value;

use super::owner::Owner;
use super::requests::{self, Container, Requests};
use crate::workload::pod_problem::{fails_from, pod_problem};

/// The annotation by which a `ReplicaSet` ranks its pods for removal.
pub(crate) const DELETION_COST: &str = "controller.kubernetes.io/pod-deletion-cost";

/// A pod in the cache, with its labels and its direct owner.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CachedPod {
    /// The fields that are returned to callers.
    pub(super) own: TargetPod,
    /// The labels, for matching selectors.
    pub(super) labels: BTreeMap<String, String>,
    pub(super) owner: Option<Owner>,
    pub(super) uid: String,
    pub(super) node: Option<String>,
    /// The value of the deletion cost annotation.
    pub(super) cost: Option<String>,
}

/// A pod whose metrics are used for a target. The pod might belong to another workload (R10). So this type deliberately
/// has no UID for patching the pod, and no address for connecting to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TargetPod {
    /// The pod's state, as `autoscaler-core` needs it.
    pub(crate) pod: Pod,
    /// The pod's IP address, used only to match the labels of series.
    ip: Option<String>,
    /// The pod's containers and sidecars. Other init containers are omitted.
    pub(crate) containers: Vec<Container>,
    /// The effective resource requests of the whole pod, if it has pod-level requests. Empty otherwise.
    pub(crate) requests: Requests,
    /// The reason why the pod is not Ready, unless it is Ready or terminating.
    pub(crate) problem: Option<Box<str>>,
    /// The time from which the pod counts as failing, unless it is Ready, terminating, or has not run.
    pub(crate) fails_from: Option<Timestamp>,
}

impl TargetPod {
    /// Returns the label values that can identify this pod in a series: its IP address and its name.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = String> {
        self.ip.iter().chain([&self.pod.name]).cloned()
    }

    /// Creates a pod from its manifest.
    #[cfg(test)]
    pub(crate) fn from_json(pod: Value) -> Self {
        CachedPod::from_object(&serde_json::from_value(pod).unwrap())
            .unwrap()
            .own
    }
}

impl CachedPod {
    /// Extracts the cached fields from a pod object.
    pub(super) fn from_object(object: &DynamicObject) -> Option<Self> {
        let text = |pointer: &str| object.data.pointer(pointer).and_then(Value::as_str);
        let phase = match text("/status/phase") {
            Some("Running") => PodPhase::Running,
            Some("Succeeded") => PodPhase::Succeeded,
            Some("Failed") => PodPhase::Failed,
            Some("Unknown") => PodPhase::Unknown,
            // A pod without a phase has just been created, so it is pending.
            _ => PodPhase::Pending,
        };
        let pod = Pod {
            name: object.metadata.name.clone()?,
            phase,
            terminating: object.metadata.deletion_timestamp.is_some(),
            started: started(&object.data),
            ready: ready(&object.data),
            request: None,
        };
        let unready = unready_status(&pod, &object.data);
        let problem = |status| pod_problem(&pod.name, text("/spec/nodeName"), status);
        Some(Self {
            own: TargetPod {
                problem: unready.as_ref().and_then(problem).map(Into::into),
                fails_from: unready.as_ref().and_then(fails_from),
                pod,
                ip: text("/status/podIP").map(str::to_owned),
                containers: requests::containers(&object.data),
                requests: requests::pod_level(&object.data),
            },
            labels: object.metadata.labels.clone().unwrap_or_default(),
            owner: Owner::from_metadata(&object.metadata),
            uid: object.uid().unwrap_or_default(),
            node: text("/spec/nodeName").map(str::to_owned),
            cost: object.annotations().get(DELETION_COST).cloned(),
        })
    }

    /// Describes the pod's owner, for use in a message.
    pub(super) fn describe_owner(&self) -> String {
        let name = &self.own.pod.name;
        match &self.owner {
            Some(Owner { kind, name: above, .. }) => format!("{name} is owned by {kind} {above}"),
            None => format!("{name} has no owner"),
        }
    }
}

/// Returns the time since which all of the pod's containers have been running, or `None` if one is not running. The
/// pod's `startTime` would be too early, because image pulls, init containers and restarts come after it.
fn started(data: &Value) -> Option<Timestamp> {
    let time = |value: &Value| value.as_str()?.parse::<Timestamp>().ok();
    let start_time = data.pointer("/status/startTime").and_then(time)?;
    let containers = data.pointer("/status/containerStatuses").and_then(Value::as_array);
    let running = |container: &Value| container.pointer("/state/running/startedAt").and_then(time);
    containers
        .into_iter()
        .flatten()
        .try_fold(start_time, |latest, container| Some(latest.max(running(container)?)))
}

/// Returns the status of a pod that is neither Ready nor terminating.
fn unready_status(pod: &Pod, data: &Value) -> Option<PodStatus> {
    if pod.terminating || pod.is_ready() {
        return None;
    }
    PodStatus::deserialize(&data["status"]).ok()
}

fn ready(data: &Value) -> Option<PodReady> {
    let conditions = data.pointer("/status/conditions")?.as_array()?;
    let ready = conditions.iter().find(|condition| condition["type"] == "Ready")?;
    let since: Timestamp = ready["lastTransitionTime"].as_str()?.parse().ok()?;
    Some(PodReady {
        status: match ready["status"].as_str()? {
            "True" => Some(true),
            "False" => Some(false),
            _ => None,
        },
        since,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cached(object: Value) -> CachedPod {
        CachedPod::from_object(&serde_json::from_value(object).unwrap()).unwrap()
    }

    #[test]
    fn cached_pod_has_phase_start_time_readiness_labels_and_controller() {
        let found = cached(json!({
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {
                "name": "web-7d9c-x",
                "labels": {"app": "web"},
                "deletionTimestamp": "2026-11-22T12:05:00Z",
                "ownerReferences": [
                    {"apiVersion": "v1", "kind": "Node", "name": "a", "uid": "n"},
                    {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-7d9c", "uid": "r", "controller": true},
                ],
            },
            "status": {
                "phase": "Running",
                "startTime": "2026-11-22T12:00:00Z",
                "conditions": [
                    {"type": "Initialized", "status": "True", "lastTransitionTime": "2026-11-22T12:00:01Z"},
                    {"type": "Ready", "status": "False", "lastTransitionTime": "2026-11-22T12:00:03Z"},
                ],
            },
        }));
        let time = |text: &str| text.parse::<Timestamp>().unwrap();
        assert_eq!(
            found.own.pod,
            Pod {
                name: "web-7d9c-x".to_owned(),
                phase: PodPhase::Running,
                terminating: true,
                started: Some(time("2026-11-22T12:00:00Z")),
                ready: Some(PodReady {
                    status: Some(false),
                    since: time("2026-11-22T12:00:03Z"),
                }),
                request: None,
            }
        );
        assert_eq!(found.labels, BTreeMap::from([("app".to_owned(), "web".to_owned())]));
        insta::assert_snapshot!(found.describe_owner());
        let controller = found.owner.unwrap();
        assert_eq!((controller.uid.as_str(), controller.name.as_str()), ("r", "web-7d9c"));
        assert_eq!(controller.resource().unwrap().plural, "replicasets");
    }

    #[test]
    fn r10_pod_start_time_is_that_of_its_youngest_container() {
        let started = |statuses: Value| {
            let status = json!({"startTime": "2026-11-22T12:00:00Z", "containerStatuses": statuses});
            cached(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "status": status}))
                .own
                .pod
                .started
        };
        let running = |at: &str| json!({"state": {"running": {"startedAt": at}}});
        let time = |text: &str| text.parse::<Timestamp>().ok();
        let two = json!([running("2026-11-22T12:01:00Z"), running("2026-11-22T12:09:00Z")]);
        assert_eq!(started(two), time("2026-11-22T12:09:00Z"));
        assert_eq!(started(json!([])), time("2026-11-22T12:00:00Z"));
        let crashing = json!([running("2026-11-22T12:01:00Z"), {"state": {"waiting": {"reason": "CrashLoopBackOff"}}}]);
        assert_eq!(started(crashing), None);
    }

    #[test]
    fn cached_pod_has_its_ip_and_the_requests_of_containers_and_sidecars() {
        let container = |name: &str, cpu: &str| json!({"name": name, "resources": {"requests": {"cpu": cpu}}});
        let mut proxy = container("proxy", "50m");
        proxy["restartPolicy"] = json!("Always");
        let object = json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"},
            "spec": {"containers": [container("app", "1"), {"name": "log"}], "initContainers": [container("init", "2"), proxy]},
            "status": {"podIP": "10.0.0.7"},
        });
        let TargetPod { ip, containers, .. } = cached(object).own;
        let cpu = |container: &Container| container.requests.get("cpu").map(ToString::to_string);
        let found: Vec<_> = containers
            .iter()
            .map(|container| (container.name.as_str(), cpu(container)))
            .collect();
        assert_eq!(
            found,
            [
                ("app", Some("1".to_owned())),
                ("log", None),
                ("proxy", Some("50m".to_owned()))
            ]
        );
        assert_eq!(ip.as_deref(), Some("10.0.0.7"));
    }

    #[test]
    fn pod_without_a_status_is_pending() {
        let found = cached(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}}));
        assert_eq!(
            (found.own.pod.phase, found.own.pod.started, found.owner),
            (PodPhase::Pending, None, None)
        );
    }
}
