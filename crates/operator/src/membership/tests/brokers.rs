//! Simulated members that leave in two steps, like VerneMQ. The first step closes the listeners, and the second makes
//! the member leave and exit.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use autoscaler_core::membership::{Effect, Fact, Operation, Reply, View};
use autoscaler_member_client::{
    ActRequest, Acted, BacklogReading, CheckRequest, ClientId, Cluster, Compiled, Found, MemberFacts, Members,
    PromQlSource, RebalanceMember,
};
use futures::FutureExt;
use futures::future::{BoxFuture, ready};
use serde_json::Value;

use super::clients::Clients;
use crate::api_server::scripted::{ScriptedServer, stateful_set};
use crate::membership::member_client::{MaySend, MemberClient};

/// A simulated cluster. Clones share its state.
#[derive(Debug, Clone)]
pub(super) struct Brokers {
    server: ScriptedServer,
    state: Arc<Mutex<State>>,
    pub(super) clients: Arc<Mutex<Clients>>,
}

#[derive(Debug, Default)]
struct State {
    members: BTreeSet<u32>,
    /// The members that have done the first drain step. Their listeners are closed or, if `keeps_names` is set, their
    /// names are on the exclusion list.
    soft: BTreeSet<u32>,
    keeps_names: bool,
    /// Whether pods stay Ready after the first step.
    stays_ready: bool,
    stopped: BTreeSet<u32>,
    /// If set, a member never finishes the second step, and reports this progress.
    #[expect(clippy::option_option, reason = "the progress can be unknown")]
    stuck_at: Option<Option<i64>>,
    checks: u32,
    /// The messages that wait on the examined member.
    backlog: i64,
    offline_sessions: u32,
    hides_backlog: bool,
    act_delay: Duration,
    /// The pods that fail to join the cluster.
    lost: BTreeSet<u32>,
    /// A pod that joins right after the next check.
    joins_next: Option<u32>,
    /// The time that a check takes.
    check_delay: Duration,
    /// The API path and new content of a pod that changes right after the next check.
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
            clients: Arc::default(),
        }
    }

    pub(super) fn members(&self) -> Vec<u32> {
        self.state.lock().unwrap().members.iter().copied().collect()
    }

    pub(super) fn hide_backlog(&self, is_hidden: bool) {
        self.state.lock().unwrap().hides_backlog = is_hidden;
    }

    pub(super) fn set_offline_sessions(&self, count: u32) {
        self.state.lock().unwrap().offline_sessions = count;
    }

    /// Queues messages for offline sessions.
    pub(super) fn queue_messages(&self, count: u32) {
        self.state.lock().unwrap().backlog += i64::from(count);
    }

    /// Keeps the second step from finishing. A `progress` of `None` stands for a late response.
    pub(super) fn stick_at(&self, progress: Option<i64>) {
        self.state.lock().unwrap().stuck_at = Some(progress);
    }

    /// Returns the number of checks so far.
    pub(super) fn checks(&self) -> u32 {
        self.state.lock().unwrap().checks
    }

    /// Delays each drain, undo or forget request by `time` before it is sent.
    pub(super) fn delay_acts(&self, time: Duration) {
        self.state.lock().unwrap().act_delay = time;
    }

    /// Makes each check take `time`.
    pub(super) fn delay_checks(&self, time: Duration) {
        self.state.lock().unwrap().check_delay = time;
    }

    /// Replaces a pod right after the next check, before the operator acts on that check.
    pub(super) fn change_after_next_check(&self, path: String, pod: Value) {
        self.state.lock().unwrap().changes = Some((path, pod));
    }

    /// Makes the future pod with this ordinal fail to join the cluster.
    pub(super) fn prevent_join(&self, ordinal: u32) {
        self.state.lock().unwrap().lost.insert(ordinal);
    }

    /// Lets the pod join right after the next check, before the operator acts on that check.
    pub(super) fn join_after_next_check(&self, ordinal: u32) {
        self.state.lock().unwrap().joins_next = Some(ordinal);
    }

    /// Tells a member whether its pod exists. A new pod joins the cluster, and a deleted pod loses its state.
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

    /// Returns the ordinals on the exclusion list.
    pub(super) fn excluded(&self) -> Vec<u32> {
        self.state.lock().unwrap().soft.iter().copied().collect()
    }

    /// Adds a member to the exclusion list, as a user would.
    pub(super) fn exclude(&self, ordinal: u32) {
        self.state.lock().unwrap().soft.insert(ordinal);
    }

    /// Restarts a member's process in the same pod. If the member has left, it then serves clients outside the cluster.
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
        state.checks += 1;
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
        let queries = profile.move_clients().and_then(|step| step.backlog.as_ref());
        let found = Found {
            views: cluster.pods.iter().map(|pod| view(pod.ordinal)).collect(),
            subject: MemberFacts {
                is_stopped: is_stopped.into(),
                is_leaving: if is_stopped || state.stuck_at.is_some() {
                    Fact::Unknown
                } else {
                    Fact::No
                },
                is_idle: if is_stopped {
                    Fact::Unknown
                } else {
                    (sessions == 0).into()
                },
            },
            gates: Vec::new(),
            gate_values: std::collections::BTreeMap::new(),
            done,
            residue,
            drained,
            // Each session has one message.
            progress: state.stuck_at.unwrap_or((!is_stopped).then_some(sessions)),
            backlog: (!is_stopped && !state.hides_backlog).then_some(BacklogReading {
                added: state.backlog,
                waiting: state.backlog,
                sessions: queries
                    .and_then(|it| it.sessions.as_ref())
                    .map(|_| state.offline_sessions),
            }),
            trouble: Vec::new(),
            rejection: None,
        };
        if let Some((path, pod)) = state.changes.take() {
            self.server.serve(&path, pod);
        }
        if let Some(ordinal) = state.joins_next.take() {
            state.lost.remove(&ordinal);
            state.members.insert(ordinal);
            // A pod that becomes Ready changes the target's resourceVersion.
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
                Effect::Drain(_) if state.stuck_at.is_some() => {}
                Effect::Drain(_) => {
                    state.members.remove(&ordinal);
                    state.stopped.insert(ordinal);
                }
                Effect::Undo(_) => drop(state.soft.remove(&ordinal)),
                Effect::Forget => drop(state.members.remove(&ordinal)),
                Effect::Lower { .. } | Effect::Raise { .. } | Effect::DeleteClaims => {
                    unreachable!("this goes to the API server")
                }
            }
        }
        if answered { Reply::Expected } else { Reply::Unclear }
    }
}

impl MemberClient for Brokers {
    fn connections<'a>(&'a self, member: RebalanceMember<'a>) -> BoxFuture<'a, Result<u32, String>> {
        ready(Ok(self.clients.lock().unwrap().count(member.pod.ordinal))).boxed()
    }

    fn clients<'a>(&'a self, member: RebalanceMember<'a>) -> BoxFuture<'a, Result<Vec<ClientId>, String>> {
        ready(self.clients.lock().unwrap().list(member.pod.ordinal)).boxed()
    }

    fn disconnect<'a>(&'a self, _: RebalanceMember<'a>, id: &'a ClientId) -> BoxFuture<'a, Result<(), String>> {
        let mut open = self.members();
        open.retain(|member| !self.excluded().contains(member));
        self.clients.lock().unwrap().disconnect(id, &open);
        ready(Ok(())).boxed()
    }

    fn look<'a>(&'a self, request: CheckRequest<'a>, _: &'a dyn PromQlSource) -> BoxFuture<'a, Found> {
        let (profile, cluster, about) = (request.profile, request.cluster, request.about);
        let steps = profile.machine().drain.len();
        let found = self.found(profile, cluster, about.unwrap_or_default(), steps);
        let check_delay = self.state.lock().unwrap().check_delay;
        async move {
            tokio::time::sleep(check_delay).await;
            found
        }
        .boxed()
    }

    fn act<'a>(&'a self, request: ActRequest<'a>, may_send: MaySend) -> BoxFuture<'a, Acted> {
        async move {
            let act_delay = self.state.lock().unwrap().act_delay;
            tokio::time::sleep(act_delay).await;
            if may_send(Duration::from_secs(10)) {
                self.carry_out(request.operation, request.effect).into()
            } else {
                Reply::Unclear.into()
            }
        }
        .boxed()
    }
}
