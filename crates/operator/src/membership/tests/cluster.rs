//! A test fixture with one autoscaler, a simulated API server, simulated members, a `StatefulSet` controller and a
//! replaceable leader.

pub(super) mod decisions;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_core::explain::membership as explain;
use autoscaler_core::membership::{Leave, Wait, Work};
use autoscaler_core::{Continuity, Seconds};
use jiff::Timestamp;
use kube::core::DynamicObject;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::brokers::Brokers;
use crate::act::Acted;
use crate::api_server::scripted::{Cut, ScriptedServer, pods, stateful_set};
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::context::Context;
use crate::evaluate::blocked::Blocked;
use crate::membership::profiles::Profiles;
use crate::membership::reconcile::{poll_members_while, run_membership_check};
use crate::membership::state::CurrentOperation;
use crate::reconcile::{Turn, take_turn};
use crate::report::report;
use crate::throttle::Permit;

/// The fixture for the tests of membership operations.
pub(super) struct TestCluster {
    pub(super) server: ScriptedServer,
    pub(super) autoscaler: Autoscaler,
    pub(super) brokers: Brokers,
    context: Context,
    newest: watch::Sender<Arc<Snapshot>>,
    epoch: u64,
    turns: u64,
    is_watch_silent: bool,
    /// The last revision of the autoscaler that the watch delivered.
    delivered: Value,
    /// `cooldown.scaleDownSeconds`.
    pub(super) cooldown: Seconds,
    /// Whether the decisions stand for a metric of CPU or memory.
    pub(super) uses_resources: bool,
    /// The node of every pod.
    pub(super) node: Option<&'static str>,
    /// The containers in the spec of every pod.
    pub(super) containers: Value,
    /// The pods that have been running and Ready since a known time.
    started: BTreeMap<u32, Timestamp>,
}

pub(super) const ACCESS_REVIEWS: &str = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

/// The phase just before the commit: the member's listeners are closed, and the next step cannot be undone.
pub(super) const WOULD_COMMIT: Work = Work::Leave(Leave::Draining {
    step: 1,
    committed: false,
});

/// The phase in which the member has left, and the replicas are lowered next.
pub(super) const HAS_LEFT: Work = Work::Leave(Leave::Drained { committed: true });

/// Returns a predicate for an operation in the phase `work`.
pub(super) fn in_phase(work: Work) -> impl Fn(&CurrentOperation) -> bool {
    move |current| matches!(current, CurrentOperation::Operation(operation) if operation.work == work)
}

/// Returns whether the operation has stored at least one member request or scale write as sent.
pub(super) fn is_sent(current: &CurrentOperation) -> bool {
    matches!(current, CurrentOperation::Operation(operation) if operation.sent.is_some())
}

/// Returns whether a line of the server's log is a request to a member or a scale write.
pub(super) fn is_act(line: &str) -> bool {
    line.starts_with("act ") || line.starts_with("scale ")
}

/// Returns the phase in a status line of the server's log, which is the second word of the operation's record.
pub(super) fn work_of(line: &str) -> String {
    line.split(' ').nth(2).unwrap_or_default().to_owned()
}

impl TestCluster {
    pub(super) fn new(replicas: u32) -> Self {
        Self::with_profile("vernemq", replicas)
    }

    /// Creates a cluster whose members use the named profile.
    pub(super) fn with_profile(profile: &str, replicas: u32) -> Self {
        let server = ScriptedServer::default();
        let brokers = Brokers::new(&server, replicas);
        let context = context(&server, &brokers, 1);
        server.put("web", "StatefulSet", &json!({"membership": {"profileName": profile}}));
        // Otherwise each leave would be measured before its commit. `backlog.rs` tests that.
        let ignored = json!({"metricautoscaler.dev/ignore-gates": "backlog"});
        server.edit("web", |object| object["metadata"]["annotations"] = ignored);
        server.serve(&stateful_set("web"), target(replicas));
        let none = json!({"metadata": {}, "items": []});
        server.serve("/apis/policy/v1/namespaces/default/poddisruptionbudgets", none);
        server.serve(ACCESS_REVIEWS, json!({"spec": {}, "status": {"allowed": true}}));
        let (autoscaler, newest) = server.resume("web", 1, &context.clock);
        let cluster = Self {
            server,
            autoscaler,
            brokers,
            context,
            newest,
            epoch: 1,
            turns: 0,
            is_watch_silent: false,
            delivered: Value::Null,
            cooldown: Seconds::ZERO,
            uses_resources: false,
            node: Some("node"),
            containers: json!([{"name": "vernemq", "readinessProbe": {"tcpSocket": {"port": 1883}}}]),
            started: BTreeMap::new(),
        };
        cluster.control();
        cluster
    }

    /// Simulates one second: runs the `StatefulSet` controller, the watch, and a membership check if one is due. On
    /// every third call, `desired` counts as a new decision.
    pub(super) async fn turn(&mut self, desired: u32) {
        self.control();
        self.deliver();
        let is_decision = self.turns.is_multiple_of(3);
        self.turns += 1;
        let intent = self.intent_at(self.replicas(), desired);
        let Autoscaler {
            membership, snapshot, ..
        } = &mut self.autoscaler;
        if is_decision {
            membership.record_evaluation(snapshot, intent, None);
        } else {
            membership.evaluation.set(snapshot, intent);
        }
        run_membership_check(&self.context, &mut self.autoscaler).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    /// Simulates one second like `turn`, but keeps the last evaluation's decision.
    pub(super) async fn run_membership_check(&mut self) {
        self.control();
        self.deliver();
        run_membership_check(&self.context, &mut self.autoscaler).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    /// Simulates one second, and runs a check only if the driver has scheduled one.
    pub(super) async fn live(&mut self) {
        let due = self.autoscaler.membership.checks.due;
        if due.is_some_and(|due| due <= self.context.clock.boot()) {
            return self.run_membership_check().await;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    /// Simulates an evaluation that waits for the result of a query, while checks continue.
    pub(super) async fn wait_for_query<T>(&mut self, query: impl Future<Output = T>) -> T {
        self.wait_for_query_until(&CancellationToken::new(), query)
            .await
            .unwrap()
    }

    /// Waits for a query like `wait_for_query`. Cancelling `stop` ends the leader's term.
    pub(super) async fn wait_for_query_until<T>(
        &mut self,
        stop: &CancellationToken,
        query: impl Future<Output = T>,
    ) -> Option<T> {
        let polled = poll_members_while(&self.context, &mut self.autoscaler, stop, Box::pin(query)).await;
        polled.map(|(result, _)| result)
    }

    /// Runs a full evaluation with the real spec, without an injected decision.
    pub(super) async fn evaluate(&mut self) {
        let (turn, stop) = (Turn::Evaluate(Permit::default()), CancellationToken::new());
        take_turn(&self.context, &mut self.autoscaler, turn, &stop).await;
    }

    /// Reports an evaluation that panicked before any membership check.
    pub(super) async fn report_early(&mut self) {
        let now = self.autoscaler.now(&self.context.clock);
        let blocked = Blocked::new(reason::INTERNAL_ERROR, "x".to_owned(), now);
        let acted = Acted::Blocked(blocked);
        report(&self.context, &mut self.autoscaler, acted).await;
    }

    /// Runs until the target has had `desired` replicas and no operation for a few seconds.
    pub(super) async fn until_steady(&mut self, desired: u32) {
        let mut quiet = 0;
        for _ in 0..3_000 {
            self.turn(desired).await;
            let is_steady = !self.autoscaler.membership.current.is_busy() && self.replicas() == desired;
            quiet = if is_steady { quiet + 1 } else { 0 };
            if quiet > 5 {
                return;
            }
        }
        panic!("no steady state: {}", self.describe());
    }

    /// Runs until the current operation satisfies `fits`.
    pub(super) async fn until(&mut self, desired: u32, fits: impl Fn(&CurrentOperation) -> bool) {
        for _ in 0..3_000 {
            if fits(&self.autoscaler.membership.current) {
                return;
            }
            self.turn(desired).await;
        }
        panic!("the condition was never met: {}", self.describe());
    }

    /// Describes the operation, the report and the last writes, for a failure message.
    fn describe(&self) -> String {
        let membership = &self.autoscaler.membership;
        let done = self.server.done();
        let last = &done[done.len().saturating_sub(20)..];
        format!(
            "{:?}\n{:?}\n{last:#?}",
            membership.current,
            membership.report.as_deref()
        )
    }

    /// Returns the message of `MembershipStable`.
    pub(super) fn stable(&self) -> &str {
        &self.autoscaler.membership.report.as_deref().unwrap().stable.message
    }

    /// Returns whether the last check scheduled the next one sooner than the normal interval of a second.
    pub(super) fn is_next_check_early(&self) -> bool {
        let due = self.autoscaler.membership.checks.due.unwrap();
        self.context.clock.boot().since(due) > Duration::from_millis(500)
    }

    /// Replaces the leader, without a gap in the history.
    pub(super) fn take_over(&mut self) {
        self.server.cut(None);
        self.epoch += 1;
        self.context = context(&self.server, &self.brokers, self.epoch);
        (self.autoscaler, self.newest) = self.server.resume("web", self.epoch, &self.context.clock);
    }

    /// Replaces the leader as after a crash, which leaves a gap in the history (R16).
    pub(super) fn kill(&mut self) {
        self.take_over();
        let clock = &self.context.clock;
        (self.autoscaler, self.newest) = self.server.resume_after(Continuity::Broken, "web", self.epoch, clock);
    }

    /// Replaces the leader after the Lease was recreated, so that terms count from one again.
    pub(super) fn take_over_with_a_new_lease(&mut self) {
        self.epoch = 0;
        self.take_over();
    }

    /// Runs until the simulated crash at `cut`, and then replaces the leader.
    pub(super) async fn until_taken_over(&mut self, desired: u32, cut: Cut) {
        self.server.cut(Some(cut));
        for _ in 0..200 {
            self.turn(desired).await;
            if self.server.is_cut() {
                return self.take_over();
            }
        }
        panic!("{cut:?} is never reached: {}", self.describe());
    }

    /// Restarts a pod's container, without clients. The pod is Ready from now on, even if it has not joined.
    pub(super) fn restart(&mut self, ordinal: u32) {
        self.started.insert(ordinal, self.context.clock.now());
        self.clients().evict(ordinal);
    }

    /// Simulates this many seconds.
    pub(super) async fn run_for(&mut self, desired: u32, seconds: u32) {
        for _ in 0..seconds {
            self.turn(desired).await;
        }
    }

    /// Restarts the exited process of a pod, as the kubelet does.
    pub(super) fn start_again(&self, ordinal: u32) {
        self.brokers.start_again(ordinal);
    }

    /// Delays each drain, undo or forget request by `time` before it is sent.
    pub(super) fn delay_acts(&self, time: Duration) {
        self.brokers.delay_acts(time);
    }

    /// Makes each check take `time`.
    pub(super) fn delay_checks(&self, time: Duration) {
        self.brokers.delay_checks(time);
    }

    /// Changes a pod right after the next check, before the operator acts on that check.
    pub(super) fn change_after_next_check(&self, ordinal: u32, change: impl FnOnce(&mut Value)) {
        let mut pod = self.pod(ordinal);
        change(&mut pod);
        self.brokers
            .change_after_next_check(format!("{}/web-{ordinal}", pods()), pod);
    }

    /// Makes the future pod with this ordinal fail to join the cluster.
    pub(super) fn prevent_join(&self, ordinal: u32) {
        self.brokers.prevent_join(ordinal);
    }

    /// Lets the pod join right after the next check, before the operator acts on that check.
    pub(super) fn join_after_next_check(&self, ordinal: u32) {
        self.brokers.join_after_next_check(ordinal);
    }

    /// Stops the watch from delivering updates.
    pub(super) fn pause_watch(&mut self) {
        self.is_watch_silent = true;
    }

    /// Lets the watch deliver updates again.
    pub(super) fn resume_watch(&mut self) {
        self.is_watch_silent = false;
    }

    /// Makes the operator lose its Lease.
    pub(super) fn depose(&mut self) {
        self.context = self.server.deposed(Arc::new(self.brokers.clone()));
    }

    /// Returns the ordinals on the exclusion list.
    pub(super) fn excluded(&self) -> Vec<u32> {
        self.brokers.excluded()
    }

    /// Adds a member to the exclusion list, as a user would.
    pub(super) fn exclude(&self, ordinal: u32) {
        self.brokers.exclude(ordinal);
    }

    pub(super) fn checks(&self) -> u32 {
        self.brokers.checks()
    }

    pub(super) fn members(&self) -> Vec<u32> {
        self.brokers.members()
    }

    pub(super) fn replicas(&self) -> u32 {
        let target = self.server.found(&stateful_set("web")).unwrap();
        u32::try_from(target["spec"]["replicas"].as_u64().unwrap()).unwrap()
    }

    pub(super) fn object(&self) -> Value {
        self.server.object("web")
    }

    /// Returns the reason and the message of a stored condition, which are empty if it is missing.
    pub(super) fn condition(&self, type_: &str) -> (String, String) {
        let object = self.object();
        let mut conditions = object["status"]["conditions"].as_array().unwrap().iter();
        let found = conditions.find(|it| it["type"] == type_).unwrap_or_default();
        ["reason", "message"]
            .map(|field| found[field].as_str().unwrap_or_default().to_owned())
            .into()
    }

    pub(super) fn edit_spec(&self, field: &str, value: Value) {
        self.server.edit("web", |object| {
            object["spec"][field] = value;
            object["metadata"]["generation"] = json!(object["metadata"]["generation"].as_i64().unwrap_or(1) + 1);
        });
    }

    pub(super) fn annotate(&self, name: &str, value: &str) {
        let name = format!("metricautoscaler.dev/{name}");
        self.server
            .edit("web", |object| object["metadata"]["annotations"][name] = json!(value));
    }

    /// Sets the target's replicas, as a user would.
    pub(super) fn scale_by_hand(&self, replicas: u32) {
        self.server.serve(&stateful_set("web"), target(replicas));
    }

    /// Deletes a member's pod if the status advises the user to. That happens if the replicas were raised after the
    /// member had left (M14).
    pub(super) fn delete_the_pod_that_stays(&self) {
        let membership = &self.autoscaler.membership;
        let (Some(operation), Some(report)) = (membership.current.get(), membership.report.as_deref()) else {
            return;
        };
        let (advice, ordinal) = (explain::wait(operation, &Wait::LeftAndStays), operation.member.ordinal);
        if report.stable.message.contains(&advice) && ordinal < self.replicas() {
            self.brokers.pod(ordinal, false);
            self.control();
        }
    }

    /// Simulates the `StatefulSet` controller: serves one pod per replica.
    fn control(&self) {
        let replicas = self.replicas();
        let items: Vec<Value> = (0..replicas).map(|ordinal| self.pod(ordinal)).collect();
        for ordinal in 0..10 {
            let path = format!("{}/web-{ordinal}", pods());
            let is_there = ordinal < replicas;
            self.brokers.pod(ordinal, is_there);
            if is_there {
                self.server.serve(&path, self.pod(ordinal));
            } else {
                self.server.unserve(&path);
            }
        }
        self.server.serve(&pods(), json!({"metadata": {}, "items": items}));
    }

    fn pod(&self, ordinal: u32) -> Value {
        let ready = if self.brokers.is_ready(ordinal) {
            "True"
        } else {
            "False"
        };
        let mut pod = json!({
            "metadata": {
                "name": format!("web-{ordinal}"), "namespace": "default", "uid": format!("uid-{ordinal}"),
                "labels": {"app": "web"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web", "uid": "t-1", "controller": true}],
            },
            "spec": {
                "containers": self.containers, "nodeName": self.node,
                "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": format!("data-web-{ordinal}")}}],
            },
            "status": {"podIP": format!("10.0.0.{ordinal}"), "conditions": [{"type": "Ready", "status": ready}]},
        });
        if let Some(at) = self.started.get(&ordinal) {
            pod["status"]["conditions"] = json!([{"type": "Ready", "status": "True", "lastTransitionTime": at}]);
            pod["status"]["containerStatuses"] = json!([{"name": "vernemq", "state": {"running": {"startedAt": at}}}]);
        }
        pod
    }

    /// Delivers the autoscaler's newest version, as the watch would.
    fn deliver(&mut self) {
        if self.is_watch_silent {
            return;
        }
        let object = self.object();
        if object != self.delivered {
            let snapshot = Snapshot::from_object(&DynamicObject::deserialize(&object).unwrap());
            self.newest.send_replace(Arc::new(snapshot.unwrap()));
            self.delivered = object;
        }
        self.autoscaler.catch_up();
    }
}

/// Returns a leader's context. It adds the profile `listing`, for a system whose members keep an exclusion list.
fn context(server: &ScriptedServer, brokers: &Brokers, epoch: u64) -> Context {
    let http = json!({"path": "/"});
    let ask = json!({"of": "EachSurvivor", "http": http, "expr": "json.listed"});
    let act = json!({"to": "AnySurvivor", "http": http});
    let undo = json!({"residue": ask, "act": act});
    let profile = json!({
        "member": {"name": "$(pod)", "port": 80},
        "membership": {"members": {"http": http, "expr": "json"}, "healthy": {"http": http, "expr": "json.well"}},
        "drain": [{"name": "list", "repeatable": true, "doneWhen": ask, "act": act, "undo": undo}],
        "drained": {"http": http, "expr": "json.empty"},
    });
    Context {
        profiles: Profiles::with("listing", &serde_json::from_value(profile).unwrap()),
        ..server.context_with(Arc::new(brokers.clone()), epoch)
    }
}

fn target(replicas: u32) -> Value {
    json!({
        "metadata": {"name": "web", "namespace": "default", "uid": "t-1", "resourceVersion": "1", "generation": 1},
        "spec": {
            "replicas": replicas, "serviceName": "web", "selector": {"matchLabels": {"app": "web"}},
            "template": {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": []}},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {}}],
        },
        "status": {"observedGeneration": 1, "currentRevision": "a", "updateRevision": "a", "replicas": replicas},
    })
}
