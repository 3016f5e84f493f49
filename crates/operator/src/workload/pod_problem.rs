//! Describes why a pod is not Ready, from its status.

use k8s_openapi::api::core::v1::{ContainerStatus, PodStatus};

/// Describes why a pod is not Ready, such as "pod web-3: `ImagePullBackOff`: …". Returns `None` if it has no problem.
pub(super) fn pod_problem(name: &str, node: Option<&str>, status: &PodStatus) -> Option<String> {
    let mut statuses = status
        .init_container_statuses
        .iter()
        .chain(&status.container_statuses)
        .flatten();
    let condition = |condition_type: &str| {
        let mut conditions = status.conditions.iter().flatten();
        let found = conditions.find(|condition| condition.type_ == condition_type && condition.status == "False")?;
        Some((found.reason.clone(), found.message.clone()))
    };
    let (reason, message) = statuses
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
}
