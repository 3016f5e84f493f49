//! Reads from a pod's status why it is not Ready, and from when it counts as failing.

use autoscaler_core::history::ReadyReplicas;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerStatus, PodStatus};

/// A pod that turned unready this long after its start has been Ready. It is the HPA's initial readiness delay.
const READINESS_DELAY: SignedDuration = SignedDuration::from_secs(30);

/// Returns the time from which an unready pod counts as failing (R2), or `None` if none of its containers has run.
pub(super) fn fails_from(status: &PodStatus) -> Option<Timestamp> {
    if containers(status).any(|it| it.restart_count > 0) {
        return Some(Timestamp::MIN);
    }
    let starts = containers(status).filter_map(|it| it.state.as_ref()?.running.as_ref()?.started_at.as_ref());
    let Some(started) = starts.map(|time| time.0).min() else {
        let is_pending = status.phase.as_ref().is_none_or(|phase| phase == "Pending");
        return (!is_pending).then_some(Timestamp::MIN);
    };
    let ready = status.conditions.iter().flatten().find(|it| it.type_ == "Ready");
    match ready.and_then(|it| it.last_transition_time.as_ref()) {
        Some(since) if since.0.duration_since(started) <= READINESS_DELAY => {
            started.checked_add(ReadyReplicas::LONGEST_START).ok()
        }
        Some(_) | None => Some(Timestamp::MIN),
    }
}

fn containers(status: &PodStatus) -> impl Iterator<Item = &ContainerStatus> {
    let lists = status.init_container_statuses.iter().chain(&status.container_statuses);
    lists.flatten()
}

/// Describes why a pod is not Ready, such as "pod web-3: `ImagePullBackOff`: …". Returns `None` if it has no problem.
pub(super) fn pod_problem(name: &str, node: Option<&str>, status: &PodStatus) -> Option<String> {
    let condition = |condition_type: &str| {
        let mut conditions = status.conditions.iter().flatten();
        let found = conditions.find(|condition| condition.type_ == condition_type && condition.status == "False")?;
        Some((found.reason.clone(), found.message.clone()))
    };
    let (reason, message) = containers(status)
        .find_map(stopped)
        .or_else(|| condition("PodScheduled"))
        .or_else(|| condition("Ready"))?;
    // The kubelet always gives a reason. The node controller gives none when it has lost contact with the kubelet.
    if let (None, None, Some(node)) = (&reason, &message, node) {
        return Some(format!("pod {name} is not Ready, and its node {node} may be down"));
    }
    let parts: Vec<String> = [Some(name.to_owned()), reason, message].into_iter().flatten().collect();
    Some(format!("pod {}", parts.join(": ")))
}

/// Returns the reason and message if a container has failed or is blocked. A normal start does not count.
fn stopped(container: &ContainerStatus) -> Option<(Option<String>, Option<String>)> {
    let state = container.state.as_ref()?;
    if let Some(ended) = state.terminated.as_ref().filter(|ended| ended.exit_code != 0) {
        return Some((ended.reason.clone(), Some(format!("exit code {}", ended.exit_code))));
    }
    let waiting = state.waiting.as_ref()?;
    let begins = ["ContainerCreating", "PodInitializing"].map(Some);
    (!begins.contains(&waiting.reason.as_deref())).then(|| (waiting.reason.clone(), waiting.message.clone()))
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    #[rstest]
    #[case::no_node(
        json!({"conditions": [
            {"type": "Ready", "status": "False"},
            {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes are available"},
        ]}),
        Some("pod web-0: Unschedulable: 0/3 nodes are available")
    )]
    #[case::no_image(
        json!({"containerStatuses": [
            {"name": "main", "image": "x", "imageID": "", "ready": false, "restartCount": 0,
             "state": {"waiting": {"reason": "ImagePullBackOff", "message": "not found"}}},
        ]}),
        Some("pod web-0: ImagePullBackOff: not found")
    )]
    #[case::has_failed(
        json!({"containerStatuses": [
            {"name": "main", "image": "x", "imageID": "", "ready": false, "restartCount": 3,
             "state": {"terminated": {"reason": "Error", "exitCode": 1}}},
        ]}),
        Some("pod web-0: Error: exit code 1")
    )]
    #[case::not_ready(
        json!({"conditions": [
            {"type": "Ready", "status": "False", "reason": "ContainersNotReady", "message": "containers with unready status: [main]"},
        ]}),
        Some("pod web-0: ContainersNotReady: containers with unready status: [main]")
    )]
    #[case::node_is_down(
        json!({"conditions": [{"type": "Ready", "status": "False"}]}),
        Some("pod web-0 is not Ready, and its node node-a may be down")
    )]
    #[case::ready(json!({"conditions": [{"type": "Ready", "status": "True"}]}), None)]
    fn message_about_an_unready_pod_contains_its_name_and_the_cause(
        #[case] status: Value,
        #[case] expected: Option<&str>,
    ) {
        let status = serde_json::from_value(status).unwrap();
        assert_eq!(pod_problem("web-0", Some("node-a"), &status).as_deref(), expected);
    }

    const STARTED: &str = "2026-11-22T12:00:00Z";

    fn container(state: &Value, restarts: u32) -> Value {
        json!([{"name": "main", "image": "x", "imageID": "", "ready": false, "restartCount": restarts, "state": state}])
    }

    fn running(unready_since: &str, restarts: u32) -> Value {
        json!({
            "phase": "Running", "containerStatuses": container(&json!({"running": {"startedAt": STARTED}}), restarts),
            "conditions": [{"type": "Ready", "status": "False", "lastTransitionTime": unready_since}],
        })
    }

    /// The expected values say whether the pod is failing one minute and five minutes after its start.
    #[rstest]
    #[case::just_created(json!({}), [false, false])]
    #[case::unscheduled(json!({"phase": "Pending"}), [false, false])]
    #[case::no_image(
        json!({"phase": "Pending", "containerStatuses": container(&json!({"waiting": {"reason": "ErrImagePull"}}), 0)}),
        [false, false]
    )]
    #[case::never_ready(running("2026-11-22T11:59:55Z", 0), [false, true])]
    #[case::was_ready(running("2026-11-22T12:00:50Z", 0), [true, true])]
    #[case::restarted(running("2026-11-22T11:59:55Z", 1), [true, true])]
    #[case::first_crash(
        json!({"phase": "Running", "containerStatuses": container(&json!({"terminated": {"exitCode": 1}}), 0)}),
        [true, true]
    )]
    #[case::init_container_crashes(
        json!({"phase": "Pending", "initContainerStatuses": container(&json!({"waiting": {}}), 2)}),
        [true, true]
    )]
    #[case::unknown(json!({"phase": "Unknown"}), [true, true])]
    fn r2_unready_pod_is_failing_only_if_it_has_run_and_is_not_starting(
        #[case] status: Value,
        #[case] expected: [bool; 2],
    ) {
        let from = fails_from(&serde_json::from_value(status).unwrap());
        let times = [1, 5].map(|minutes| STARTED.parse::<Timestamp>().unwrap() + SignedDuration::from_mins(minutes));
        assert_eq!(times.map(|now| from.is_some_and(|from| from <= now)), expected);
    }
}
