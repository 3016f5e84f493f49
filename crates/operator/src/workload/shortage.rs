//! Explains why a target has fewer Ready replicas than desired (R36). The target's conditions and the pod watch come
//! first. Only if they do not suffice, a background task lists pods and events. An evaluation never waits for it.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::MetricAutoscalerStatus;
use autoscaler_api::conditions::clip;
use autoscaler_core::{Replicas, explain};
use futures::FutureExt;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::Api;
use kube::api::ListParams;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::pod_problem::pod_problem;
use super::pods::TargetPod;
use super::scale_target::{Shape, TargetView, Targets};
use crate::api_server::queue::Priority;

/// How long a target must have too few Ready replicas before that is reported, so that new pods have time to become
/// Ready.
const REPORT_AFTER: SignedDuration = SignedDuration::from_mins(2);

/// The time after which the cause is looked up, so that the first report usually has it.
const LOOK_UP_AFTER: SignedDuration = SignedDuration::from_secs(90);

/// The minimum time between two lookups for one target.
const RECHECK_INTERVAL: Duration = Duration::from_mins(1);

/// The maximum number of pods to list.
const MAX_PODS: u32 = 500;

/// The text that precedes the cause in the summary.
const CAUSE: &str = "; cause: ";

/// The maximum length of the reported cause.
const MAX_REASON: usize = 512;

/// A period during which a target has fewer Ready replicas than desired.
#[derive(Debug)]
pub(crate) struct Shortage {
    /// The latest number of Ready replicas. `None` if the shortage was restored from the status.
    ready: Option<Replicas>,
    /// The start of the shortage, or the last time that another replica became Ready if that is later.
    since: Timestamp,
    /// The result of the last lookup.
    cause: Option<String>,
    /// The next lookup.
    lookup: Option<AbortOnDropHandle<Option<String>>>,
}

/// The target whose shortage is explained.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Subject<'a> {
    pub namespace: &'a str,
    pub name: &'a str,
    pub target: &'a TargetView,
    /// The target's pods, if the operator watches them anyway.
    pub pods: Option<&'a [TargetPod]>,
}

impl Shortage {
    /// Restores a shortage from the status. It keeps the cause in the summary until the next lookup, so that a new
    /// leader does not rewrite every status twice.
    pub(crate) fn from_status(status: &MetricAutoscalerStatus) -> Option<Self> {
        let parts = status.summary.as_deref().and_then(|summary| summary.split_once(CAUSE));
        Some(Self {
            cause: parts.map(|(_, cause)| cause.to_owned()),
            ..Self::since(status.not_ready_since.as_ref()?.0)
        })
    }

    fn since(since: Timestamp) -> Self {
        Self {
            ready: None,
            since,
            cause: None,
            lookup: None,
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

    /// Returns the status message, such as "only 6 of 10 replicas are Ready since 2026-11-22T14:02:00Z; cause: …", if
    /// the shortage has lasted long enough.
    pub(crate) fn describe(&mut self, targets: &Arc<Targets>, subject: Subject<'_>, now: Timestamp) -> Option<String> {
        let Subject { target, pods, .. } = subject;
        let problems = pods.into_iter().flatten();
        let watched = first(problems.filter_map(|own| Some((&*own.pod.name, own.problem.as_deref()?))));
        let known = target.failure.as_deref().or(watched);
        if known.is_some() || now.duration_since(self.since) < LOOK_UP_AFTER {
            (self.cause, self.lookup) = (None, None);
        } else {
            self.look_up(targets, subject);
        }
        self.lasting(now)?;
        let why = known.or(self.cause.as_deref()).or(target.timed_out.as_deref());
        let why = why.map(|why| clip(why.trim_end_matches('.').to_owned(), MAX_REASON));
        let why = why.map_or(String::new(), |why| format!("{CAUSE}{why}"));
        let (ready, desired, since) = (target.ready?, target.replicas?, explain::time(self.since));
        Some(format!(
            "only {ready} of {desired} replicas are Ready since {since}{why}"
        ))
    }

    /// Takes the result of a finished lookup, and starts the next one.
    fn look_up(&mut self, targets: &Arc<Targets>, subject: Subject<'_>) {
        let mut delay = Duration::ZERO;
        if let Some(finished) = self.lookup.take_if(|lookup| lookup.is_finished()) {
            let found = tokio::task::unconstrained(finished).now_or_never();
            self.cause = found.and_then(Result::ok).flatten();
            delay = RECHECK_INTERVAL;
        }
        self.lookup.get_or_insert_with(|| {
            let lookup = Lookup::new(targets, subject);
            AbortOnDropHandle::new(tokio::spawn(async move {
                sleep(delay).await;
                lookup.find_cause().await
            }))
        });
    }
}

/// Updates the shortage from the target, and returns it. `rollout` is the time of a rollout's last progress, which
/// restarts the timer.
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
    Some(short)
}

/// The requests that find the cause of one shortage.
struct Lookup {
    targets: Arc<Targets>,
    namespace: String,
    name: String,
    uid: String,
    /// The selector of the pods to list. `None` if they are watched, or if the target has no selector.
    selector: Option<String>,
    /// Whether to list events. Deployments and `ReplicaSet`s report a failed creation in a condition instead.
    has_events: bool,
}

impl Lookup {
    fn new(targets: &Arc<Targets>, subject: Subject<'_>) -> Self {
        Self {
            targets: targets.clone(),
            namespace: subject.namespace.to_owned(),
            name: subject.name.to_owned(),
            uid: subject.target.uid.clone(),
            selector: subject.target.selector.clone().filter(|_| subject.pods.is_none()),
            has_events: matches!(subject.target.shape, Shape::StatefulSet | Shape::Custom),
        }
    }

    /// Returns why the first unready pod is not Ready, or else why a pod could not be created. Returns `None` if a
    /// request fails, for example because RBAC denies it.
    async fn find_cause(&self) -> Option<String> {
        if let Some(selector) = &self.selector {
            let selected = || ListParams::default().labels(selector).limit(MAX_PODS);
            let mut pods: Vec<Pod> = self.list("read the pods of the target", selected).await?;
            pods.retain(|pod| is_own(pod, &self.name, &self.uid));
            if let Some(why) = first_pod_problem(&pods) {
                return Some(why);
            }
        }
        if !self.has_events {
            return None;
        }
        let failed = || ListParams::default().fields(&format!("involvedObject.uid={},reason=FailedCreate", self.uid));
        let events: Vec<Event> = self.list("read the events of the target", failed).await?;
        let time = |event: &Event| event.last_timestamp.as_ref().map(|time| time.0);
        events.into_iter().max_by_key(time)?.message
    }

    /// Lists objects within the budget, at the lowest priority. The request is built late and boxed, because thousands
    /// of lookups may be waiting.
    async fn list<K>(&self, what: &'static str, parameters: impl FnOnce() -> ListParams) -> Option<Vec<K>>
    where
        K: kube::Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
        K: Clone + DeserializeOwned + std::fmt::Debug,
    {
        self.targets.lookups.spend().await;
        let listed = Box::pin(async {
            let api = Api::<K>::namespaced(self.targets.client.clone(), &self.namespace);
            let guard = self.targets.guard.with_slot(Priority::Event, Instant::now()).await;
            guard.read(what, api.list(&parameters())).await
        });
        Some(listed.await.ok()?.items)
    }
}

fn first_pod_problem(pods: &[Pod]) -> Option<String> {
    first(pods.iter().filter(|pod| !is_finished(pod)).filter_map(|pod| {
        let name = pod.metadata.name.as_deref()?;
        Some((name, pod_problem(name, pod.status.as_ref()?)?))
    }))
}

/// Returns the problem of the first pod, in the order in which a `StatefulSet` creates pods.
fn first<'a, T>(problems: impl Iterator<Item = (&'a str, T)>) -> Option<T> {
    let first = problems.min_by_key(|(name, _)| (name.len(), *name));
    first.map(|(_, problem)| problem)
}

/// Returns whether the pod has terminated or is being deleted. Such a pod is replaced, so it does not explain missing
/// replicas. An evicted pod can remain in the API for days.
fn is_finished(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    matches!(phase, Some("Failed" | "Succeeded")) || pod.metadata.deletion_timestamp.is_some()
}

/// Returns whether the target owns the pod, directly or through a `ReplicaSet`.
fn is_own(pod: &Pod, name: &str, uid: &str) -> bool {
    let mut owners = pod.metadata.owner_references.iter().flatten();
    let is_revision = |owner: &str| {
        let hash = owner.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        hash.is_some_and(|hash| !hash.contains('-'))
    };
    owners.any(|owner| owner.uid == uid || is_revision(&owner.name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;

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
        let status = json!({"notReadySince": at(0), "summary": format!("holding{CAUSE}no node")});
        let before = Shortage::from_status(&serde_json::from_value(status).unwrap());
        let after = Shortage::update(before, Replicas::new(6), Replicas::new(10), at(600)).unwrap();
        assert_eq!(after.lasting(at(600)), Some(at(0)));
        assert_eq!(after.cause.as_deref(), Some("no node"));
    }

    const PODS: &str = "/api/v1/namespaces/default/pods";

    fn pending_pod() -> serde_json::Value {
        let conditions = json!([{"type": "PodScheduled", "status": "False", "reason": "Unschedulable"}]);
        let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-1", "uid": "r-1"});
        json!({
            "apiVersion": "v1", "kind": "Pod", "status": {"phase": "Pending", "conditions": conditions},
            "metadata": {"name": "web-1-a", "ownerReferences": [owner]},
        })
    }

    /// Evaluates `count` shortages of a Deployment every 15 seconds for a minute. Returns their last messages, and the
    /// number of pod lists.
    async fn explained(count: usize, status: serde_json::Value, pods: Option<&[TargetPod]>) -> (Vec<String>, usize) {
        let server = ScriptedServer::default();
        server.serve_list(PODS, &[pending_pod()]);
        let targets = server.context().targets;
        let deployment = json!({
            "metadata": {"name": "web", "uid": "u-1", "resourceVersion": "1"}, "status": status,
            "spec": {"replicas": 3, "selector": {"matchLabels": {"app": "web"}}},
        });
        let target = TargetView::from_object(&serde_json::from_value(deployment).unwrap(), Shape::Deployment).unwrap();
        let subject = Subject {
            namespace: "default",
            name: "web",
            target: &target,
            pods,
        };
        let mut shortages: Vec<_> = (0..count).map(|_| Shortage::since(at(0))).collect();
        let mut messages = Vec::new();
        for second in [120, 135, 150, 165] {
            let describe = |shortage: &mut Shortage| shortage.describe(&targets, subject, at(second)).unwrap();
            messages = shortages.iter_mut().map(describe).collect();
            sleep(Duration::from_secs(15)).await;
        }
        (messages, server.request_count(&format!("get {PODS}")))
    }

    #[tokio::test(start_paused = true)]
    async fn r36_lookups_of_all_targets_share_one_request_a_second() {
        let (messages, lists) = explained(1_000, json!({}), None).await;
        let explained = messages.iter().filter(|message| message.contains("Unschedulable"));
        assert!((45..=46).contains(&explained.count()));
        assert!((60..=61).contains(&lists), "{lists}");
    }

    #[tokio::test(start_paused = true)]
    async fn r36_cause_from_a_condition_or_a_watched_pod_needs_no_request() {
        let failure =
            json!({"conditions": [{"type": "ReplicaFailure", "status": "True", "message": "exceeded quota"}]});
        let watched = [TargetPod::from_json(pending_pod())];
        for (status, pods, cause) in [
            (failure, None, "quota"),
            (json!({}), Some(&watched[..]), "Unschedulable"),
        ] {
            let (messages, lists) = explained(1, status, pods).await;
            assert!(
                messages[0].contains(cause) && lists == 0,
                "{messages:?} after {lists} lists"
            );
        }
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
        assert_eq!(first_pod_problem(&pods).as_deref(), Some("pod web-2"));
    }
}
