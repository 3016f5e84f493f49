//! One autoscaler with members on the simulated server, a controller that makes and removes pods, and a leader that can be
//! replaced.

pub(super) mod decisions;

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_core::membership::{Leave, Work};
use autoscaler_core::{Continuity, Seconds};
use kube::core::DynamicObject;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::brokers::Brokers;
use crate::act::Acted;
use crate::api_server::scripted::{Cut, ScriptedServer, pods, stateful_set};
use crate::api_server::snapshot::Snapshot;
use crate::autoscaler::Autoscaler;
use crate::autoscaler::membership::CurrentOperation;
use crate::context::Context;
use crate::evaluate::observe::Blocked;
use crate::profiles::Profiles;
use crate::reconcile::{Turn, look_between, poll_members_while, take_turn};
use crate::report::report;

/// See the module.
pub(super) struct TestCluster {
    pub(super) server: ScriptedServer,
    pub(super) autoscaler: Autoscaler,
    brokers: Brokers,
    context: Context,
    newest: watch::Sender<Arc<Snapshot>>,
    epoch: u64,
    turns: u64,
    is_watch_silent: bool,
    /// `cooldown.scaleDownSeconds`.
    pub(super) cooldown: Seconds,
}

/// The door of the member is shut, and next it would be made to leave for good.
pub(super) const WOULD_COMMIT: Work = Work::Leave(Leave::Draining {
    step: 1,
    committed: false,
});

/// The member has left, and its pod is to go next.
pub(super) const HAS_LEFT: Work = Work::Leave(Leave::Drained { committed: true });

/// Whether what is held is there.
pub(super) fn works_at(work: Work) -> impl Fn(&CurrentOperation) -> bool {
    move |current| matches!(current, CurrentOperation::Operation(operation) if operation.work == work)
}

/// Whether anything of it was intended.
pub(super) fn is_sent(current: &CurrentOperation) -> bool {
    matches!(current, CurrentOperation::Operation(operation) if operation.sent.is_some())
}

/// Whether a line of what was done is about a member or a size.
pub(super) fn is_act(line: &str) -> bool {
    line.starts_with("act ") || line.starts_with("scale ")
}

/// What a stored operation does: the second word of its record.
pub(super) fn work_of(line: &str) -> String {
    line.split(' ').nth(2).unwrap_or_default().to_owned()
}

impl TestCluster {
    pub(super) fn new(replicas: u32) -> Self {
        Self::of("vernemq", replicas)
    }

    /// One with members as in this profile.
    pub(super) fn of(profile: &str, replicas: u32) -> Self {
        let server = ScriptedServer::default();
        let brokers = Brokers::new(&server, replicas);
        let context = context(&server, &brokers, 1);
        server.put("web", "StatefulSet", &json!({"membership": {"profileName": profile}}));
        server.serve(&stateful_set("web"), target(replicas));
        let none = json!({"metadata": {}, "items": []});
        server.serve("/apis/policy/v1/namespaces/default/poddisruptionbudgets", none);
        let (autoscaler, newest) = server.take_up("web", 1, &context.clock);
        let cluster = Self {
            server,
            autoscaler,
            brokers,
            context,
            newest,
            epoch: 1,
            turns: 0,
            is_watch_silent: false,
            cooldown: Seconds::ZERO,
        };
        cluster.control();
        cluster
    }

    /// One look, a decision every third time, and whatever the controller and the watch do meanwhile.
    pub(super) async fn turn(&mut self, desired: u32) {
        self.control();
        self.deliver();
        let is_decision = self.turns.is_multiple_of(3);
        self.turns += 1;
        self.decide_at(self.replicas(), desired);
        let membership = &mut self.autoscaler.membership;
        membership.is_new |= is_decision;
        membership.reference.clone_from(&self.autoscaler.snapshot.reference);
        let retry = self.autoscaler.snapshot.requests.retry.clone();
        let generation = self.autoscaler.snapshot.generation;
        membership.past.let_retry(generation, retry.as_deref());
        look_between(&self.context, &mut self.autoscaler).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    /// One look with the wish of the last evaluation.
    pub(super) async fn look_between(&mut self) {
        self.control();
        self.deliver();
        look_between(&self.context, &mut self.autoscaler).await;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    /// A second, with a look if one is due.
    pub(super) async fn live(&mut self) {
        let due = self.autoscaler.membership.due();
        if due.is_some_and(|due| due <= self.context.clock.boot()) {
            return self.look_between().await;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }

    /// An evaluation that waits for this answer.
    pub(super) async fn ask<T>(&mut self, answer: impl Future<Output = T>) -> T {
        self.ask_until(&CancellationToken::new(), answer).await.unwrap()
    }

    /// The same in a term that may end.
    pub(super) async fn ask_until<T>(
        &mut self,
        stop: &CancellationToken,
        answer: impl Future<Output = T>,
    ) -> Option<T> {
        let answered = poll_members_while(&self.context, &mut self.autoscaler, stop, answer).await;
        answered.map(|(answer, _)| answer)
    }

    /// A whole evaluation, of what the spec itself asks for.
    pub(super) async fn evaluate(&mut self) {
        let (turn, stop) = (Turn::Evaluate, CancellationToken::new());
        take_turn(&self.context, &mut self.autoscaler, turn, &stop).await;
    }

    /// Reports an evaluation that panicked before anybody was looked at.
    pub(super) async fn report_early(&mut self) {
        let now = self.autoscaler.now(&self.context.clock);
        let blocked = Blocked::new(reason::INTERNAL_ERROR, "x".to_owned(), now);
        let acted = Acted::blocked(blocked);
        report(&self.context, &mut self.autoscaler, acted).await;
    }

    /// Until nothing is left to do for a while.
    pub(super) async fn until_rest(&mut self, desired: u32) {
        let mut quiet = 0;
        for _ in 0..3_000 {
            self.turn(desired).await;
            let rests = !self.autoscaler.membership.is_busy() && self.replicas() == desired;
            quiet = if rests { quiet + 1 } else { 0 };
            if quiet > 5 {
                return;
            }
        }
        panic!("no rest: {}", self.tells());
    }

    /// Until what is held fits.
    pub(super) async fn until(&mut self, desired: u32, fits: impl Fn(&CurrentOperation) -> bool) {
        for _ in 0..3_000 {
            if fits(&self.autoscaler.membership.current) {
                return;
            }
            self.turn(desired).await;
        }
        panic!("never: {}", self.tells());
    }

    /// What is held, what was told, and what was done last.
    fn tells(&self) -> String {
        let membership = &self.autoscaler.membership;
        let done = self.server.done();
        let last = &done[done.len().saturating_sub(20)..];
        format!("{:?}\n{:?}\n{last:#?}", membership.current, membership.report())
    }

    /// What `MembershipStable` says.
    pub(super) fn stable(&self) -> &str {
        &self.autoscaler.membership.report().unwrap().stable.2
    }

    /// Whether the next look is to come sooner than about a second after the last one.
    pub(super) fn is_in_a_hurry(&self) -> bool {
        let due = self.autoscaler.membership.due.unwrap();
        self.context.clock.boot().since(due) > Duration::from_millis(500)
    }

    /// The operator is gone, and another one leads.
    pub(super) fn take_over(&mut self) {
        self.server.cut(None);
        self.epoch += 1;
        self.context = context(&self.server, &self.brokers, self.epoch);
        (self.autoscaler, self.newest) = self.server.take_up("web", self.epoch, &self.context.clock);
    }

    /// The leader is killed: what it would have seen until another one leads nobody knows (R16).
    pub(super) fn kill(&mut self) {
        self.take_over();
        let clock = &self.context.clock;
        (self.autoscaler, self.newest) = self.server.take_up_after(Continuity::Broken, "web", self.epoch, clock);
    }

    /// The lease was made anew meanwhile, and its terms count from one again.
    pub(super) fn take_over_with_a_new_lease(&mut self) {
        self.epoch = 0;
        self.take_over();
    }

    /// Until the operator is cut off there, and another one leads.
    pub(super) async fn until_taken_over(&mut self, desired: u32, cut: Cut) {
        self.server.cut(Some(cut));
        for _ in 0..200 {
            self.turn(desired).await;
            if self.server.is_cut() {
                return self.take_over();
            }
        }
        panic!("{cut:?} is never reached: {}", self.tells());
    }

    /// The kubelet starts the process of a pod again that has ended, if the pod is there.
    pub(super) fn start_again(&self, ordinal: u32) {
        self.brokers.start_again(ordinal);
    }

    /// How long it takes until an act can be sent to a member.
    pub(super) fn hesitate(&self, time: Duration) {
        self.brokers.hesitate(time);
    }

    /// How long it takes until all members have answered.
    pub(super) fn answer_after(&self, time: Duration) {
        self.brokers.answer_after(time);
    }

    /// The API server says something else of a pod right after the next look, before anything follows from that.
    pub(super) fn change_after_the_next_look(&self, ordinal: u32, change: impl FnOnce(&mut Value)) {
        let mut pod = self.pod(ordinal);
        change(&mut pod);
        self.brokers
            .change_after_the_next_look(format!("{}/web-{ordinal}", pods()), pod);
    }

    /// A pod that is still to come does not find the cluster.
    pub(super) fn lose(&self, ordinal: u32) {
        self.brokers.lose(ordinal);
    }

    /// It finds it right after the next look, before anything follows from that.
    pub(super) fn find_after_the_next_look(&self, ordinal: u32) {
        self.brokers.find_after_the_next_look(ordinal);
    }

    /// The watch says nothing for a while.
    pub(super) fn silence_the_watch(&mut self) {
        self.is_watch_silent = true;
    }

    /// And is heard again.
    pub(super) fn hear_the_watch(&mut self) {
        self.is_watch_silent = false;
    }

    /// The lease is lost.
    pub(super) fn depose(&mut self) {
        self.context = self.server.deposed(Arc::new(self.brokers.clone()));
    }

    /// Names on the list of those that get no data.
    pub(super) fn shut_out(&self) -> Vec<u32> {
        self.brokers.shut_out()
    }

    /// A person puts a name there.
    pub(super) fn shut(&self, ordinal: u32) {
        self.brokers.shut(ordinal);
    }

    pub(super) fn looks(&self) -> u32 {
        self.brokers.looks()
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

    pub(super) fn annotate(&self, name: &str, value: &str) {
        let name = format!("metricautoscaler.dev/{name}");
        self.server
            .edit("web", |object| object["metadata"]["annotations"] = json!({name: value}));
    }

    /// Somebody else sets the size.
    pub(super) fn scale_by_hand(&self, replicas: u32) {
        self.server.serve(&stateful_set("web"), target(replicas));
    }

    /// What the status asks of a person, if a member has left and the replicas were raised before its pod went (M14).
    pub(super) fn delete_the_pod_that_stays(&self) {
        let doing = self.object()["status"]["operation"]["doing"].to_string();
        let stays = |ordinal: &u32| doing.contains("its pod stays") && doing.contains(&format!("web-{ordinal}"));
        if let Some(ordinal) = (0..self.replicas()).find(stays) {
            self.brokers.pod(ordinal, false);
            self.control();
        }
    }

    /// The controller of the target: as many pods as there are to be.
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
        json!({
            "metadata": {
                "name": format!("web-{ordinal}"), "namespace": "default", "uid": format!("uid-{ordinal}"),
                "labels": {"app": "web"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web", "uid": "t-1", "controller": true}],
            },
            "spec": {"containers": []},
            "status": {"podIP": format!("10.0.0.{ordinal}"), "conditions": [{"type": "Ready", "status": ready}]},
        })
    }

    /// The watch delivers the newest version.
    fn deliver(&mut self) {
        if self.is_watch_silent {
            return;
        }
        let object: DynamicObject = serde_json::from_value(self.object()).unwrap();
        self.newest.send_replace(Arc::new(Snapshot::of(&object).unwrap()));
        self.autoscaler.catch_up();
    }
}

/// Of a replica that leads, with the profile `listing` of a system whose members keep a list of those that get no data.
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
