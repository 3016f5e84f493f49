//! The few facts that are kept of a pod. Pure. With six labels and a `ReplicaSet` they take about 1.4 kB.

use std::collections::BTreeMap;

use autoscaler_core::per_pod::{Pod, PodPhase, PodReady};
use jiff::Timestamp;
use kube::core::DynamicObject;
use serde_json::Value;

use super::owner::Owner;
use super::requests::{self, Container, Requests};

/// A pod, what finds it, and who controls it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Kept {
    /// For whoever asks about it.
    pub(super) own: OwnPod,
    /// For selectors.
    pub(super) labels: BTreeMap<String, String>,
    /// Its direct owner.
    pub(super) owner: Option<Owner>,
}

/// A pod whose metrics count for a target. The target may not own it (R10), so this type has neither the UID that a safe
/// patch needs nor an address to connect to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OwnPod {
    /// For the core.
    pub(crate) pod: Pod,
    /// Its IP address, only for matching the labels of series.
    ip: Option<String>,
    /// What runs in it for as long as it does: its containers and sidecars.
    pub(crate) containers: Vec<Container>,
    /// Its effective requests if it has a pod-level request; otherwise empty.
    pub(crate) requests: Requests,
}

impl OwnPod {
    /// By what a series may tell that it is of this pod.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = String> {
        self.ip.iter().chain([&self.pod.name]).cloned()
    }

    /// Creates a pod from its manifest.
    #[cfg(test)]
    pub(crate) fn from_json(pod: Value) -> Self {
        Kept::of(&serde_json::from_value(pod).unwrap()).unwrap().own
    }
}

impl Kept {
    /// The facts of an object.
    pub(super) fn of(object: &DynamicObject) -> Option<Self> {
        let text = |pointer: &str| object.data.pointer(pointer).and_then(Value::as_str);
        let phase = match text("/status/phase") {
            Some("Running") => PodPhase::Running,
            Some("Succeeded") => PodPhase::Succeeded,
            Some("Failed") => PodPhase::Failed,
            Some("Unknown") => PodPhase::Unknown,
            // A pod is created with this phase.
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
        Some(Self {
            own: OwnPod {
                pod,
                ip: text("/status/podIP").map(str::to_owned),
                containers: requests::containers(&object.data),
                requests: requests::pod_level(&object.data),
            },
            labels: object.metadata.labels.clone().unwrap_or_default(),
            owner: Owner::from_metadata(&object.metadata),
        })
    }

    /// Whose it is, in words.
    pub(super) fn whose(&self) -> String {
        let name = &self.own.pod.name;
        match &self.owner {
            Some(Owner { kind, name: above, .. }) => format!("{name} is owned by {kind} {above}"),
            None => format!("{name} has no owner"),
        }
    }
}

/// When all that runs in it ran: the node took it on at `startTime`, and images, init containers and crashes came after
/// that. Unknown while a container does not run.
fn started(data: &Value) -> Option<Timestamp> {
    let time = |value: &Value| value.as_str()?.parse::<Timestamp>().ok();
    let taken_on = data.pointer("/status/startTime").and_then(time)?;
    let containers = data.pointer("/status/containerStatuses").and_then(Value::as_array);
    let running = |container: &Value| container.pointer("/state/running/startedAt").and_then(time);
    containers
        .into_iter()
        .flatten()
        .try_fold(taken_on, |latest, container| Some(latest.max(running(container)?)))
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

    fn kept(object: Value) -> Kept {
        Kept::of(&serde_json::from_value(object).unwrap()).unwrap()
    }

    #[test]
    fn of_a_pod_its_phase_its_start_its_readiness_its_labels_and_its_controller_are_kept() {
        let found = kept(json!({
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
        assert_eq!(found.whose(), "web-7d9c-x is owned by ReplicaSet web-7d9c");
        let controller = found.owner.unwrap();
        assert_eq!((controller.uid.as_str(), controller.name.as_str()), ("r", "web-7d9c"));
        assert_eq!(controller.resource().unwrap().plural, "replicasets");
    }

    #[test]
    fn r10_a_pod_is_as_old_as_the_youngest_of_its_containers() {
        let started = |statuses: Value| {
            let status = json!({"startTime": "2026-11-22T12:00:00Z", "containerStatuses": statuses});
            kept(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "status": status}))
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
    fn of_a_pod_its_address_its_containers_and_sidecars_and_what_they_request_are_kept() {
        let container = |name: &str, cpu: &str| json!({"name": name, "resources": {"requests": {"cpu": cpu}}});
        let mut proxy = container("proxy", "50m");
        proxy["restartPolicy"] = json!("Always");
        let object = json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"},
            "spec": {"containers": [container("app", "1"), {"name": "log"}], "initContainers": [container("init", "2"), proxy]},
            "status": {"podIP": "10.0.0.7"},
        });
        let OwnPod { ip, containers, .. } = kept(object).own;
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
    fn a_pod_that_nobody_has_looked_at_yet_is_pending() {
        let found = kept(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}}));
        assert_eq!(
            (found.own.pod.phase, found.own.pod.started, found.owner),
            (PodPhase::Pending, None, None)
        );
    }
}
