//! Explains why a target has fewer Ready replicas than desired (R36). The target's conditions and the pod watch come
//! first. Only if they do not suffice, a background task lists pods and events. An evaluation never waits for it.

mod lookup;

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::Status;
use autoscaler_api::conditions::clip;
use autoscaler_api::status::{CAUSE_SEPARATOR, Summary};
use autoscaler_core::{Replicas, explain};
use futures::FutureExt;
use jiff::{SignedDuration, Timestamp};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument;

use self::lookup::Lookup;
use super::pods::TargetPod;
use super::scale_target::{TargetView, Targets};

/// How long a target must have too few Ready replicas before that is reported, so that new pods have time to become
/// Ready.
pub(crate) const REPORT_AFTER: SignedDuration = SignedDuration::from_mins(2);

/// The time after which the cause is looked up, so that the first report usually has it.
const LOOK_UP_AFTER: SignedDuration = SignedDuration::from_secs(90);

/// The minimum time between two lookups for one target.
const RECHECK_INTERVAL: Duration = Duration::from_mins(1);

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
    pub(crate) fn from_status(status: &Status) -> Option<Self> {
        let since = status.not_ready_since.as_ref()?.0;
        let summary = Summary::parse(status.summary.as_deref().unwrap_or_default());
        Some(Self {
            cause: summary.cause_of_shortage().map(str::to_owned),
            ..Self::since(since)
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
        let why = why.map_or(String::new(), |why| format!("{CAUSE_SEPARATOR}{why}"));
        Some(format!(
            "{} since {}{why}",
            ready_count(target)?,
            explain::time(self.since)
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
            let find = async move {
                sleep(delay).await;
                lookup.find_cause().await
            };
            AbortOnDropHandle::new(tokio::spawn(find.in_current_span()))
        });
    }
}

/// Returns a message such as "only 6 of 10 replicas are Ready".
pub(crate) fn ready_count(target: &TargetView) -> Option<String> {
    Some(format!(
        "only {} of {} replicas are Ready",
        target.ready?, target.replicas?
    ))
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

/// Returns the problem of the first pod, in the order in which a `StatefulSet` creates pods.
fn first<'a, T>(problems: impl Iterator<Item = (&'a str, T)>) -> Option<T> {
    let first = problems.min_by_key(|(name, _)| (name.len(), *name));
    first.map(|(_, problem)| problem)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::api_server::scripted::ScriptedServer;
    use crate::workload::scale_target::Shape;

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
        let status = json!({"notReadySince": at(0), "summary": format!("holding{CAUSE_SEPARATOR}no node")});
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
    async fn r36_lookups_of_all_targets_share_one_request_every_two_seconds() {
        let (messages, lists) = explained(1_000, json!({}), None).await;
        let explained = messages.iter().filter(|message| message.contains("Unschedulable"));
        assert!((23..=24).contains(&explained.count()));
        assert!((30..=31).contains(&lists), "{lists}");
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
}
