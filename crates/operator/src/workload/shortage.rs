//! Answers: why are fewer replicas Ready than are wanted? Asked only once that lasts.

use std::time::Duration;

use autoscaler_api::conditions::clip;
use autoscaler_core::{Replicas, explain};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerStatus, Event, Pod};
use kube::Api;
use kube::api::ListParams;

use super::scale_target::{TargetView, Targets};
use crate::clock::BootTime;

/// So long a replica may take to become Ready before anything is said.
const LASTING: SignedDuration = SignedDuration::from_mins(2);

/// How often the pods are asked for.
const ASK_AGAIN: Duration = Duration::from_mins(1);

/// Of more pods the first are looked at.
const MANY: u32 = 500;

/// The longest reason that is told.
const MAX_REASON: usize = 512;

/// Fewer replicas are Ready than are wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Shortage {
    /// As many as were Ready lately; not known after a start.
    ready: Option<Replicas>,
    /// Since when there were no more.
    since: Timestamp,
    /// What is said of the pods, and when that was asked.
    pods: Option<(Option<String>, BootTime)>,
}

impl Shortage {
    /// What the status remembers of it.
    pub(crate) fn since(since: Timestamp) -> Self {
        Self {
            ready: None,
            since,
            pods: None,
        }
    }

    /// After another look, if there still is one: it begins anew whenever one more replica is Ready, for then they come.
    fn follow(before: Option<Self>, ready: Replicas, wanted: Replicas, now: Timestamp) -> Option<Self> {
        if ready >= wanted {
            return None;
        }
        let same = before.filter(|before| before.ready.is_none_or(|before| ready <= before));
        Some(Self {
            ready: Some(ready),
            ..same.unwrap_or_else(|| Self::since(now))
        })
    }

    /// Since when, if it lasts.
    pub(crate) fn lasting(&self, now: Timestamp) -> Option<Timestamp> {
        (now.duration_since(self.since) >= LASTING).then_some(self.since)
    }

    /// "only 6 of 10 replicas are Ready since 2026-11-22T14:02:00Z, until this is solved: …".
    pub(crate) async fn describe(
        &mut self,
        targets: &Targets,
        namespace: &str,
        name: &str,
        target: &TargetView,
    ) -> Option<String> {
        let boot = targets.clock.boot();
        let (of_pods, _) = match self.pods.take().filter(|(_, asked)| boot < asked.plus(ASK_AGAIN)) {
            Some(known) => self.pods.insert(known),
            None => self.pods.insert((ask(targets, namespace, name, target).await, boot)),
        };
        let why = [&target.failure, of_pods, &target.timed_out]
            .into_iter()
            .flatten()
            .next();
        let why = why.map(|why| clip(why.trim_end_matches('.').to_owned(), MAX_REASON));
        let why = why.map_or(String::new(), |why| format!(", until this is solved: {why}"));
        let (ready, wanted, since) = (target.ready?, target.replicas?, explain::time(self.since));
        Some(format!(
            "only {ready} of {wanted} replicas are Ready since {since}{why}"
        ))
    }
}

/// Follows it, and returns it if it lasts. While a rollout goes on it does not.
pub(crate) fn observe<'a>(
    shortage: &'a mut Option<Shortage>,
    target: &TargetView,
    rollout: Option<Timestamp>,
    now: Timestamp,
) -> Option<&'a mut Shortage> {
    let (ready, wanted) = target.ready.zip(target.replicas)?;
    *shortage = Shortage::follow(shortage.take(), ready, wanted, now);
    let short = shortage.as_mut()?;
    short.since = rollout.map_or(short.since, |went_on| went_on.max(short.since));
    short.lasting(now).and(Some(short))
}

/// What keeps the first pod that is not Ready, or what kept one from being made. Who may not ask, tells nothing.
async fn ask(targets: &Targets, namespace: &str, name: &str, target: &TargetView) -> Option<String> {
    let pods: Api<Pod> = Api::namespaced(targets.client.clone(), namespace);
    let selected = ListParams::default().labels(target.selector.as_ref()?).limit(MANY);
    let listed = targets
        .guard
        .read("read the pods of the target", pods.list(&selected))
        .await;
    let mut own = listed.ok()?.items;
    own.retain(|pod| is_own(pod, name, target));
    if let Some(why) = of_first(own) {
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

/// What keeps the first of these that is kept, in the order in which a `StatefulSet` makes them.
fn of_first(mut pods: Vec<Pod>) -> Option<String> {
    pods.sort_by_key(|pod| pod.metadata.name.as_ref().map(|name| (name.len(), name.clone())));
    pods.iter().filter(|pod| !is_over(pod)).find_map(of_pod)
}

/// Whether another one takes its place: an evicted pod may stay for days.
fn is_over(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    matches!(phase, Some("Failed" | "Succeeded")) || pod.metadata.deletion_timestamp.is_some()
}

/// Whether it is the target's, itself or through a `ReplicaSet`.
fn is_own(pod: &Pod, name: &str, target: &TargetView) -> bool {
    let mut owners = pod.metadata.owner_references.iter().flatten();
    let is_revision = |owner: &str| {
        let hash = owner.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        hash.is_some_and(|hash| !hash.contains('-'))
    };
    owners.any(|owner| owner.uid == target.uid || is_revision(&owner.name))
}

/// "pod web-3: `ImagePullBackOff`: …", if anything keeps it that does not end by itself, as a rule.
fn of_pod(pod: &Pod) -> Option<String> {
    let status = pod.status.as_ref()?;
    let mut statuses = status
        .init_container_statuses
        .iter()
        .chain(&status.container_statuses)
        .flatten();
    let condition = |of: &str| {
        let mut conditions = status.conditions.iter().flatten();
        let found = conditions.find(|condition| condition.type_ == of && condition.status == "False")?;
        Some((found.reason.clone(), found.message.clone()))
    };
    let (reason, message) = statuses
        .find_map(stopped)
        .or_else(|| condition("PodScheduled"))
        .or_else(|| condition("Ready"))?;
    let told: Vec<String> = [pod.metadata.name.clone(), reason, message]
        .into_iter()
        .flatten()
        .collect();
    Some(format!("pod {}", told.join(": ")))
}

/// Why a container does not run, if it is not about to.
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

    /// Since when it lasts after these looks, with so many of ten Ready.
    fn lasting(looks: &[(i64, u32)]) -> Option<Timestamp> {
        let (mut shortage, mut now) = (None, at(0));
        for (second, ready) in looks {
            now = at(*second);
            shortage = Shortage::follow(shortage, Replicas::new(*ready), Replicas::new(10), now);
        }
        shortage?.lasting(now)
    }

    #[test]
    fn a_shortage_lasts_from_when_no_more_replicas_became_ready() {
        assert_eq!(lasting(&[(0, 6), (119, 6)]), None);
        assert_eq!(lasting(&[(0, 6), (120, 6)]), Some(at(0)));
        assert_eq!(lasting(&[(0, 6), (60, 4), (120, 4)]), Some(at(0)));
        assert_eq!(lasting(&[(0, 6), (60, 7), (120, 7)]), None);
        assert_eq!(lasting(&[(0, 6), (60, 10), (120, 6)]), None);
    }

    #[test]
    fn r16_a_shortage_goes_on_after_a_restart() {
        let before = Some(Shortage::since(at(0)));
        let after = Shortage::follow(before, Replicas::new(6), Replicas::new(10), at(600));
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
    fn what_keeps_a_pod_is_told(#[case] status: Value, #[case] expected: Option<&str>) {
        let pod = serde_json::from_value(json!({"metadata": {"name": "web-0"}, "status": status})).unwrap();
        assert_eq!(of_pod(&pod).as_deref(), expected);
    }

    #[test]
    fn the_lowest_pod_is_told_that_is_not_ready_and_not_over() {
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
        assert_eq!(of_first(pods.into()).as_deref(), Some("pod web-2"));
    }
}
