//! Members that leave in two steps, as VerneMQ's do: the first closes the door, the second makes the member leave and stop.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use autoscaler_core::membership::{Effect, Fact, Operation, Reply, View};
use autoscaler_member_client::{
    ActRequest, Acted, Cluster, Compiled, Found, LookRequest, MemberFacts, Members, Questions,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::Value;

use crate::api_server::scripted::{ScriptedServer, stateful_set};
use crate::member_client::{MaySend, MemberClient};

/// See the module. Clones are the same members.
#[derive(Debug, Clone)]
pub(super) struct Brokers {
    server: ScriptedServer,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    members: BTreeSet<u32>,
    /// Whose door is closed; or, where the others keep that by name, who is on their list.
    soft: BTreeSet<u32>,
    keeps_names: bool,
    /// Pods are Ready although their door is closed.
    stays_ready: bool,
    stopped: BTreeSet<u32>,
    looks: u32,
    hesitates: Duration,
    /// Pods that do not find the cluster.
    lost: BTreeSet<u32>,
    /// One of them finds it right after the next look.
    finds_it: Option<u32>,
    /// How long it takes until everybody has answered.
    answers_after: Duration,
    /// What the API server answers of a pod right after the next look.
    changes: Option<(String, Value)>,
}

impl Brokers {
    pub(super) fn new(server: &ScriptedServer, count: u32) -> Self {
        let state = State {
            members: (0..count).collect(),
            ..State::default()
        };
        Self {
            server: server.clone(),
            state: Arc::new(Mutex::new(state)),
        }
    }

    pub(super) fn members(&self) -> Vec<u32> {
        self.state.lock().unwrap().members.iter().copied().collect()
    }

    /// How often they were asked.
    pub(super) fn looks(&self) -> u32 {
        self.state.lock().unwrap().looks
    }

    /// How long it takes until a request can be sent.
    pub(super) fn hesitate(&self, time: Duration) {
        self.state.lock().unwrap().hesitates = time;
    }

    /// How long it takes until everybody has answered.
    pub(super) fn answer_after(&self, time: Duration) {
        self.state.lock().unwrap().answers_after = time;
    }

    /// The pod becomes this one right after the next look, before anything follows from that.
    pub(super) fn change_after_the_next_look(&self, path: String, pod: Value) {
        self.state.lock().unwrap().changes = Some((path, pod));
    }

    /// A pod that is still to come does not find the cluster.
    pub(super) fn lose(&self, ordinal: u32) {
        self.state.lock().unwrap().lost.insert(ordinal);
    }

    /// It finds it right after the next look, before anything follows from that.
    pub(super) fn find_after_the_next_look(&self, ordinal: u32) {
        self.state.lock().unwrap().finds_it = Some(ordinal);
    }

    /// A new pod joins; one whose pod is gone is stopped no more.
    pub(super) fn pod(&self, ordinal: u32, is_there: bool) {
        let mut state = self.state.lock().unwrap();
        let is_well = !state.stopped.contains(&ordinal) && !state.soft.contains(&ordinal);
        if is_there && is_well && !state.lost.contains(&ordinal) {
            state.members.insert(ordinal);
        }
        if !is_there {
            state.stopped.remove(&ordinal);
        }
        if !is_there && state.keeps_names {
            state.members.remove(&ordinal);
        } else if !is_there {
            state.soft.remove(&ordinal);
        }
    }

    /// Names on the list of those that get no data.
    pub(super) fn shut_out(&self) -> Vec<u32> {
        self.state.lock().unwrap().soft.iter().copied().collect()
    }

    /// A person puts a name there.
    pub(super) fn shut(&self, ordinal: u32) {
        self.state.lock().unwrap().soft.insert(ordinal);
    }

    /// The kubelet starts the process of a pod again; whoever has left finds nobody, and serves clients alone.
    pub(super) fn start_again(&self, ordinal: u32) {
        let mut state = self.state.lock().unwrap();
        state.stopped.remove(&ordinal);
        state.soft.remove(&ordinal);
    }

    pub(super) fn is_ready(&self, ordinal: u32) -> bool {
        let state = self.state.lock().unwrap();
        let is_open = state.stays_ready || !state.soft.contains(&ordinal);
        is_open && !state.stopped.contains(&ordinal) && !state.lost.contains(&ordinal)
    }

    fn found(&self, profile: &Compiled, cluster: &Cluster, about: u32, steps: usize) -> Found {
        let mut state = self.state.lock().unwrap();
        state.looks += 1;
        state.stays_ready = profile.may_stay_ready();
        state.keeps_names = !profile.outliving().0.is_empty();
        let name = |ordinal: u32| Members::name(profile, cluster, ordinal);
        let lists: Vec<String> = state.members.iter().map(|member| name(*member)).collect();
        let view = |ordinal: u32| View {
            ordinal,
            lists: (!state.stopped.contains(&ordinal)).then(|| {
                if state.members.contains(&ordinal) {
                    lists.clone()
                } else {
                    vec![name(ordinal)]
                }
            }),
            is_healthy: if state.stopped.contains(&ordinal) {
                Fact::Unknown
            } else {
                Fact::Yes
            },
        };
        let (is_stopped, is_soft) = (state.stopped.contains(&about), state.soft.contains(&about));
        let is_drained = !state.members.contains(&about) || state.keeps_names && is_soft;
        let drained = Fact::from(is_drained);
        let is_empty = is_soft || state.lost.contains(&about);
        let sessions: i64 = if is_empty { 0 } else { 7 };
        let mut done = vec![drained; steps];
        let mut residue = vec![Fact::No; steps];
        if let (Some(done), Some(residue)) = (done.first_mut(), residue.first_mut()) {
            *done = drained.max(is_soft.into());
            *residue = is_soft.into();
        }
        let found = Found {
            views: cluster.pods.iter().map(|pod| view(pod.ordinal)).collect(),
            subject: MemberFacts {
                is_stopped: is_stopped.into(),
                is_leaving: if is_stopped { Fact::Unknown } else { Fact::No },
                is_idle: if is_stopped {
                    Fact::Unknown
                } else {
                    (sessions == 0).into()
                },
            },
            gates: Vec::new(),
            done,
            residue,
            drained,
            // Each session has one message.
            progress: (!is_stopped).then_some(sessions),
            trouble: Vec::new(),
            rejection: None,
        };
        if let Some((path, pod)) = state.changes.take() {
            self.server.serve(&path, pod);
        }
        if let Some(ordinal) = state.finds_it.take() {
            state.lost.remove(&ordinal);
            state.members.insert(ordinal);
            // That its pod is Ready is a new version of the target.
            self.server.touch(&stateful_set("web"));
        }
        found
    }

    fn carry_out(&self, operation: &Operation, effect: Effect) -> Reply {
        let ordinal = operation.member.ordinal;
        let (arrives, answered) = self.server.arrives(&format!("act {effect:?}"));
        if arrives {
            let mut state = self.state.lock().unwrap();
            match effect {
                Effect::Drain(step) if !operation.plan.steps[step].commits => drop(state.soft.insert(ordinal)),
                Effect::Drain(_) => {
                    state.members.remove(&ordinal);
                    state.stopped.insert(ordinal);
                }
                Effect::Undo(_) => drop(state.soft.remove(&ordinal)),
                Effect::Forget => drop(state.members.remove(&ordinal)),
                Effect::Lower { .. } | Effect::Raise { .. } => unreachable!("that is no act on a member"),
            }
        }
        if answered { Reply::Expected } else { Reply::Unclear }
    }
}

impl MemberClient for Brokers {
    fn look<'a>(&'a self, request: LookRequest<'a>, _: &'a dyn Questions) -> BoxFuture<'a, Found> {
        let (profile, cluster, about) = (request.profile, request.cluster, request.about);
        let steps = profile.machine().drain.len();
        let found = self.found(profile, cluster, about.unwrap_or_default(), steps);
        let answers_after = self.state.lock().unwrap().answers_after;
        async move {
            tokio::time::sleep(answers_after).await;
            found
        }
        .boxed()
    }

    fn act<'a>(&'a self, request: ActRequest<'a>, may_send: MaySend) -> BoxFuture<'a, Acted> {
        async move {
            let hesitates = self.state.lock().unwrap().hesitates;
            tokio::time::sleep(hesitates).await;
            if may_send(Duration::from_secs(10)) {
                self.carry_out(request.operation, request.effect).into()
            } else {
                Reply::Unclear.into()
            }
        }
        .boxed()
    }
}
