//! Explains why a target has fewer Ready replicas than desired. Pods and events are listed only after the shortage has
//! lasted for two minutes.

use std::time::Duration;

use autoscaler_api::conditions::clip;
use autoscaler_core::{Replicas, explain};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerStatus, Event, Pod};
use kube::Api;
use kube::api::ListParams;

use super::scale_target::{TargetView, Targets};
use crate::clock::BootTime;

/// How long a target must have too few Ready replicas before that is reported, so that new pods have time to become
/// Ready.
const REPORT_AFTER: SignedDuration = SignedDuration::from_mins(2);

/// The interval at which the pods are listed again to find out why they are not Ready.
const RECHECK_INTERVAL: Duration = Duration::from_mins(1);

/// The maximum number of pods to list.
const MAX_PODS: u32 = 500;

/// The maximum length of the reported cause.
const MAX_REASON: usize = 512;

/// A period during which a target has fewer Ready replicas than desired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shortage {
    /// The latest number of Ready replicas. `None` if the shortage was restored from the status.
    ready: Option<Replicas>,
    /// The start of the shortage, or the last time that another replica became Ready if that is later.
    since: Timestamp,
    /// The cause found from pods and events, and the time of that lookup.
    pods: Option<(Option<String>, BootTime)>,
}

impl Shortage {
    /// Creates a shortage that started at `since`, for example from the stored status.
    pub(crate) fn since(since: Timestamp) -> Self {
        Self {
            ready: None,
            since,
            pods: None,
        }
    }

    /// Updates the shortage with a new observation, and returns `None` if it has ended. The timer restarts whenever
    /// another replica becomes Ready, because the target is then making progress.
    fn update(before: Option<Self>, ready: Replicas, desired: Replicas, now: Timestamp) -> Option<Self> {
        if ready >= desired {
            return None;
        }
        let same = before.filter(|before| before.ready.is_none_or(|before| ready <= before));
        Some(Self {
            ready: Some(ready),
            ..same.unwrap_or_else(|| Self::since(now))
        })
    }

    /// Returns the start of the shortage, if it has lasted long enough to be reported.
    pub(crate) fn lasting(&self, now: Timestamp) -> Option<Timestamp> {
        (now.duration_since(self.since) >= REPORT_AFTER).then_some(self.since)
    }

    /// Returns the status message, such as "only 6 of 10 replicas are Ready since 2026-11-22T14:02:00Z; cause: …".
    pub(crate) async fn describe(
        &mut self,
        targets: &Targets,
        namespace: &str,
        name: &str,
        target: &TargetView,
    ) -> Option<String> {
        let boot = targets.clock.boot();
        let (pod_cause, _) = match self
            .pods
            .take()
            .filter(|(_, checked_at)| boot < checked_at.plus(RECHECK_INTERVAL))
        {
            Some(known) => self.pods.insert(known),
            None => self
                .pods
                .insert((find_cause(targets, namespace, name, target).await, boot)),
        };
        let why = [&target.failure, pod_cause, &target.timed_out]
            .into_iter()
            .flatten()
            .next();
        let why = why.map(|why| clip(why.trim_end_matches('.').to_owned(), MAX_REASON));
        let why = why.map_or(String::new(), |why| format!("; cause: {why}"));
        let (ready, desired, since) = (target.ready?, target.replicas?, explain::time(self.since));
        Some(format!(
            "only {ready} of {desired} replicas are Ready since {since}{why}"
        ))
    }
}

/// Updates the shortage from the target, and returns it if it has lasted long enough to be reported. `rollout` is the
/// time of a rollout's last progress, which restarts the timer.
pub(crate) fn observe<'a>(
    shortage: &'a mut Option<Shortage>,
    target: &TargetView,
    rollout: Option<Timestamp>,
    now: Timestamp,
) -> Option<&'a mut Shortage> {
    let (ready, desired) = target.ready.zip(target.replicas)?;
    *shortage = Shortage::update(shortage.take(), ready, desired, now);
    let short = shortage.as_mut()?;
    short.since = rollout.map_or(short.since, |progressed_at| progressed_at.max(short.since));
    short.lasting(now).and(Some(short))
}

/// Returns why the first unready pod is not Ready, or else why a pod could not be created. Returns `None` if a request
/// fails, for example because RBAC denies it.
async fn find_cause(targets: &Targets, namespace: &str, name: &str, target: &TargetView) -> Option<String> {
    let pods: Api<Pod> = Api::namespaced(targets.client.clone(), namespace);
    let selected = ListParams::default().labels(target.selector.as_ref()?).limit(MAX_PODS);
    let listed = targets
        .guard
        .read("read the pods of the target", pods.list(&selected))
        .await;
    let mut own = listed.ok()?.items;
    own.retain(|pod| is_own(pod, name, target));
    if let Some(why) = first_pod_problem(own) {
        return Some(why);
    }
    let events: Api<Event> = Api::namespaced(targets.client.clone(), namespace);
    let failed = ListParams::default().fields(&format!("involvedObject.uid={},reason=FailedCreate", target.uid));
    let listed = targets
        .guard
        .read("read the events of the target", events.list(&failed))
        .await;
    let last = listed
        .ok()?
        .items
        .into_iter()
        .max_by_key(|event| event.last_timestamp.as_ref().map(|time| time.0))?;
    last.message
}

/// Returns the problem of the first pod that has one, in the order in which a `StatefulSet` creates pods.
fn first_pod_problem(mut pods: Vec<Pod>) -> Option<String> {
    pods.sort_by_key(|pod| pod.metadata.name.as_ref().map(|name| (name.len(), name.clone())));
    pods.iter().filter(|pod| !is_finished(pod)).find_map(pod_problem)
}

/// Returns whether the pod has terminated or is being deleted. Such a pod is replaced, so it does not explain missing
/// replicas. An evicted pod can remain in the API for days.
fn is_finished(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    matches!(phase, Some("Failed" | "Succeeded")) || pod.metadata.deletion_timestamp.is_some()
}

/// Returns whether the target owns the pod, directly or through a `ReplicaSet`.
fn is_own(pod: &Pod, name: &str, target: &TargetView) -> bool {
    let mut owners = pod.metadata.owner_references.iter().flatten();
    let is_revision = |owner: &str| {
        let hash = owner.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        hash.is_some_and(|hash| !hash.contains('-'))
    };
    owners.any(|owner| owner.uid == target.uid || is_revision(&owner.name))
}

/// Describes why a pod is not Ready, such as "pod web-3: `ImagePullBackOff`: …". Returns `None` if it has no problem.
fn pod_problem(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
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
    let parts: Vec<String> = [pod.metadata.name.clone(), reason, message]
        .into_iter()
        .flatten()
        .collect();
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

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(1_795_348_800 + second).unwrap()
    }

    /// Applies observations of the form `(second, Ready replicas out of 10)`. Returns the start of the shortage, if it
    /// has lasted long enough to be reported.
    fn lasting(observations: &[(i64, u32)]) -> Option<Timestamp> {
        let (mut shortage, mut now) = (None, at(0));
        for (second, ready) in observations {
            now = at(*second);
            shortage = Shortage::update(shortage, Replicas::new(*ready), Replicas::new(10), now);
        }
        shortage?.lasting(now)
    }

    #[test]
    fn too_few_ready_replicas_are_reported_after_two_minutes_without_progress() {
        assert_eq!(lasting(&[(0, 6), (119, 6)]), None);
        assert_eq!(lasting(&[(0, 6), (120, 6)]), Some(at(0)));
        assert_eq!(lasting(&[(0, 6), (60, 4), (120, 4)]), Some(at(0)));
        assert_eq!(lasting(&[(0, 6), (60, 7), (120, 7)]), None);
        assert_eq!(lasting(&[(0, 6), (60, 10), (120, 6)]), None);
    }

    #[test]
    fn r16_operator_restart_keeps_the_time_since_which_replicas_are_not_ready() {
        let before = Some(Shortage::since(at(0)));
        let after = Shortage::update(before, Replicas::new(6), Replicas::new(10), at(600));
        assert_eq!(after.unwrap().lasting(at(600)), Some(at(0)));
    }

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
    #[case::ready(json!({"conditions": [{"type": "Ready", "status": "True"}]}), None)]
    fn message_about_an_unready_pod_contains_its_name_and_the_cause(
        #[case] status: Value,
        #[case] expected: Option<&str>,
    ) {
        let pod = serde_json::from_value(json!({"metadata": {"name": "web-0"}, "status": status})).unwrap();
        assert_eq!(pod_problem(&pod).as_deref(), expected);
    }

    #[test]
    fn unready_pod_with_the_lowest_ordinal_is_reported_unless_it_has_terminated() {
        let pods = [
            ("web-10", "Running", "False"),
            ("web-2", "Running", "False"),
            ("web-1", "Failed", "False"),
            ("web-0", "Running", "True"),
        ];
        let pods = pods.map(|(name, phase, ready)| {
            let status = json!({"phase": phase, "conditions": [{"type": "Ready", "status": ready}]});
            serde_json::from_value(json!({"metadata": {"name": name}, "status": status})).unwrap()
        });
        assert_eq!(first_pod_problem(pods.into()).as_deref(), Some("pod web-2"));
    }
}
