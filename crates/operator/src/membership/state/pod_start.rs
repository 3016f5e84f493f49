//! Finds the time from which a new pod has `stallSeconds` to join its cluster (M8).

use jiff::Timestamp;
use k8s_openapi::api::core::v1::{ContainerState, Pod};

/// The start time of a scheduled pod. `Started` must be the first variant, because [`FirstStart`] keeps the minimum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PodStart {
    /// A container, which may be an init container, started at this time.
    Started(Timestamp),
    /// The pod got its node at this time, and no container has started.
    Scheduled(Timestamp),
}

impl PodStart {
    /// A pod whose times are not known. [`FirstStart`] counts from the check that finds it.
    pub(crate) const UNKNOWN: Self = Self::Scheduled(Timestamp::MAX);

    /// Returns `None` if the pod has no node.
    pub(crate) fn from_pod(pod: &Pod) -> Option<Self> {
        pod.spec.as_ref()?.node_name.as_ref()?;
        let Some(status) = &pod.status else {
            return Some(Self::UNKNOWN);
        };
        let containers = [&status.init_container_statuses, &status.container_statuses];
        let containers = containers.into_iter().flatten().flatten();
        let runs = containers.flat_map(|container| [&container.state, &container.last_state]);
        if let Some(at) = runs.flatten().filter_map(started_at).min() {
            return Some(Self::Started(at));
        }
        let mut conditions = status.conditions.iter().flatten();
        let scheduled = conditions.find(|it| it.type_ == "PodScheduled" && it.status == "True");
        let at = scheduled.and_then(|scheduled| scheduled.last_transition_time.as_ref());
        Some(at.map_or(Self::UNKNOWN, |at| Self::Scheduled(at.0)))
    }
}

fn started_at(state: &ContainerState) -> Option<Timestamp> {
    let at = match &state.running {
        Some(running) => running.started_at.as_ref()?,
        None => state.terminated.as_ref()?.started_at.as_ref()?,
    };
    // The kubelet reports 1970 for a container that failed to start.
    (at.0 > Timestamp::UNIX_EPOCH).then_some(at.0)
}

/// The earliest start that checks have seen for one pod, with its UID. A pod's status has only the last two starts of
/// each container, so a pod in a crash loop would otherwise always look new.
#[derive(Debug, Default)]
pub(crate) struct FirstStart(Option<Box<(String, PodStart)>>);

impl FirstStart {
    /// Records what a check has found, and returns the time from which `stallSeconds` count.
    pub(crate) fn record(&mut self, uid: &str, found: PodStart, now: Timestamp) -> Timestamp {
        let mut first = match found {
            PodStart::Started(at) => PodStart::Started(at.min(now)),
            PodStart::Scheduled(at) => PodStart::Scheduled(at.min(now)),
        };
        if let Some((known_uid, known)) = self.0.as_deref()
            && known_uid == uid
        {
            first = first.min(*known);
        }
        self.0 = Some(Box::new((uid.to_owned(), first)));
        let (PodStart::Started(at) | PodStart::Scheduled(at)) = first;
        at
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::PodStart::{Scheduled, Started};
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).unwrap()
    }

    fn state(kind: &str, second: i64) -> Value {
        json!({kind: {"startedAt": at(second).to_string()}})
    }

    #[rstest]
    #[case::pulls_its_image(json!({}), json!({"state": {"waiting": {}}}), Scheduled(at(10)))]
    #[case::runs_an_init_container(json!({"state": state("running", 20)}), json!({}), Started(at(20)))]
    #[case::runs(json!({"state": state("terminated", 20)}), json!({"state": state("running", 30)}), Started(at(20)))]
    #[case::has_crashed(json!({}), json!({"lastState": state("terminated", 30)}), Started(at(30)))]
    #[case::failed_to_start(json!({}), json!({"state": state("terminated", 0)}), Scheduled(at(10)))]
    fn m8_start_is_that_of_the_first_container(#[case] init: Value, #[case] main: Value, #[case] expected: PodStart) {
        let scheduled = json!({"type": "PodScheduled", "status": "True", "lastTransitionTime": at(10).to_string()});
        let status = json!({"conditions": [scheduled], "initContainerStatuses": [init], "containerStatuses": [main]});
        let pod = json!({"spec": {"nodeName": "node"}, "status": status});
        assert_eq!(
            PodStart::from_pod(&serde_json::from_value(pod).unwrap()),
            Some(expected)
        );
    }

    #[test]
    fn m8_time_begins_again_at_the_first_container_and_for_another_pod_but_not_at_a_restart() {
        let mut first = FirstStart::default();
        assert_eq!(first.record("a", PodStart::UNKNOWN, at(10)), at(10));
        assert_eq!(first.record("a", Started(at(50)), at(60)), at(50));
        assert_eq!(first.record("a", Started(at(90)), at(100)), at(50));
        assert_eq!(first.record("b", Scheduled(at(110)), at(120)), at(110));
    }
}
