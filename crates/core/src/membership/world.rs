//! The result of one membership check: the target, its pods, each member's view of the cluster, and the desired state.
//!
//! Any fact may be unknown. The state machine then assumes the less favorable answer.

use strum::IntoStaticStr;

use crate::Replicas;

/// A three-valued result of a check: true, false or unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fact {
    /// The condition is known to be false.
    No,
    /// There was no response, or the response could not be parsed.
    Unknown,
    /// The condition is known to be true.
    Yes,
}

impl Fact {
    /// Returns whether the condition is known to be true.
    pub fn is_yes(self) -> bool {
        self == Self::Yes
    }

    /// Returns whether the condition is known to be false.
    pub fn is_no(self) -> bool {
        self == Self::No
    }

    /// Returns the three-valued AND of the facts, which is `Yes` for an empty list.
    pub fn all(facts: impl IntoIterator<Item = Self>) -> Self {
        facts.into_iter().min().unwrap_or(Self::Yes)
    }
}

impl From<bool> for Fact {
    fn from(holds: bool) -> Self {
        if holds { Self::Yes } else { Self::No }
    }
}

/// The result of one membership check. With the operation and the profile, it is the state machine's only input.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct World {
    /// The leader term in which the check ran (M15).
    pub epoch: u64,
    /// The state of the StatefulSet.
    pub target: TargetState,
    /// The target's pods, read directly from the API server. Each ordinal occurs once.
    pub pods: Vec<PodState>,
    /// Each existing pod's view of the cluster. There is also a view for a member that is about to be restored after a
    /// removal without a drain. That view is derived from the member's stored data (M10).
    pub views: Vec<View>,
    /// The state of the pod that leaves or joins.
    pub subject: SubjectState,
    /// The profile's gates, in the profile's order, the gates for pod disruption budgets, and those of M25.
    pub gates: Vec<Gate>,
    /// For each drain step, whether the condition in its `doneWhen` field holds.
    pub done: Vec<Fact>,
    /// For each drain step, whether its effect is still in place and so needs an undo.
    pub residue: Vec<Fact>,
    /// Whether every remaining member confirms that the member is drained, as the profile defines it (M2).
    pub drained: Fact,
    /// The value of the profile's `progress` metric, or `None` if there is no such metric or no sample.
    pub progress: Option<i64>,
    /// The state of the step `move`, if the profile has that step.
    pub clients: Clients,
    /// Whether the status was lost so recently that an earlier request may still be in flight (M13).
    pub is_record_lost: bool,
    /// The desired state, from the metrics and the user.
    pub wish: Wish,
}

/// The state of a leaving member's clients (M24).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Clients {
    /// The step `move` has not begun, or still makes progress.
    Moving,
    /// The step makes no progress, and the next one would lose data.
    Stalled,
    /// The next step may be sent.
    Moved,
}

/// The state of the StatefulSet, read directly from the API server.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct TargetState {
    /// The StatefulSet's UID.
    pub uid: String,
    /// `metadata.generation`, which each change of the spec raises by one.
    pub generation: i64,
    /// `spec.replicas`.
    pub replicas: Replicas,
    /// `spec.ordinals.start`.
    pub first_ordinal: u32,
    /// Whether no rollout is in progress and the controller has observed the newest generation.
    pub is_settled: bool,
    /// Whether the StatefulSet or its namespace is being deleted.
    pub is_going: bool,
}

impl TargetState {
    /// Returns the ordinals of the pods that the StatefulSet should have.
    pub fn ordinals(&self) -> std::ops::Range<u32> {
        self.first_ordinal..self.first_ordinal.saturating_add(self.replicas.get())
    }
}

/// One pod of the target.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct PodState {
    /// The pod's ordinal in the StatefulSet.
    pub ordinal: u32,
    /// The pod's UID, which changes when the pod is recreated.
    pub uid: String,
    /// The pod's member name in the cluster.
    pub member: String,
    /// Whether the pod is Ready and not being deleted.
    pub is_ready: bool,
    /// Whether the pod is being deleted.
    pub is_terminating: bool,
}

/// One member's view of the cluster.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct View {
    /// The ordinal of the pod that was queried.
    pub ordinal: u32,
    /// The names in the member's list, or `None` if it did not respond.
    pub lists: Option<Vec<String>>,
    /// Whether the member reports the cluster as healthy.
    pub is_healthy: Fact,
}

/// The state of the pod that leaves or joins, as the pod itself and the API server report it.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct SubjectState {
    /// The UID of the current pod at this ordinal, or `None` if a direct GET found no pod.
    pub uid: Option<String>,
    /// Whether the pod is Ready and not being deleted.
    pub is_ready: bool,
    /// Whether the member's process has stopped.
    pub is_stopped: Fact,
    /// Whether the member reports that it is leaving.
    pub is_leaving: Fact,
    /// Whether the member has no connected clients.
    pub is_idle: Fact,
    /// Whether the pod's node is deleted or out of service, so the pod cannot still be running (M4).
    pub is_node_lost: bool,
    /// Whether a PVC of an earlier member with this ordinal exists (M16).
    pub has_stale_claim: Fact,
    /// During a leave, the UIDs of this ordinal's PVCs, unless Kubernetes deletes them or the user keeps them (M26).
    pub claims: Vec<String>,
    /// During a leave, whether a PVC of this ordinal is being deleted.
    pub is_claim_terminating: bool,
}

/// The point in a leave at which a gate is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum GateTime {
    /// Only before the first action.
    Start,
    /// Before every action up to the commit (M19).
    Always,
}

/// A gate, and whether it is open.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Gate {
    /// The gate's name in the profile.
    pub name: String,
    /// The point at which the gate is checked.
    pub time: GateTime,
    /// Whether the gate is open.
    pub is_open: Fact,
}

/// The desired state: the latest scaling decision, the bounds, and the user's annotations.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Wish {
    /// The desired replica count, after all limits.
    pub desired: Replicas,
    /// The desired replica count before the rate policies apply.
    pub at_any_rate: Replicas,
    /// The metrics' recommendation before any limit, or `None` if the metrics do not show it. During a leave, an
    /// incomplete result shows it if it already recommends more replicas than would remain.
    pub asked: Option<Replicas>,
    /// Whether the scaling decision is new since the last membership check. Checks run more often than decisions, and
    /// each decision must count only once.
    pub is_new: bool,
    /// `minReplicas`.
    pub floor: Replicas,
    /// `maxReplicas`.
    pub ceiling: Replicas,
    /// The reason to abort any operation that has not committed, if there is one (M9, M12, M13).
    pub stop: Option<Stop>,
    /// The ID of the operation that the user wants to abort (M14a).
    pub abort: Option<String>,
    /// Whether the `abort` annotation names the last finished operation. While it does, no operation to forget a member
    /// begins (M10).
    pub is_called_off: bool,
    /// The members that the user allows the cluster to forget without a drain (M10).
    pub forget: Vec<String>,
    /// The ordinals of members that were forgotten while other members were down. The remaining members might not have
    /// taken over their data (M10).
    pub unrepaired: Vec<u32>,
}

/// A reason why the autoscaler is not allowed to run operations. It aborts any operation that has not committed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Stop {
    /// `mode` is no longer Active.
    NotActive,
    /// `spec.membership` was removed.
    MembershipRemoved,
    /// The profile is not the one that the operation began with.
    ProfileChanged,
    /// Another writer sets the replicas (R22, M12).
    Contended,
    /// The autoscaler is being deleted (M13).
    Deleted,
}

impl World {
    /// Returns the pod at an ordinal.
    pub fn pod(&self, ordinal: u32) -> Option<&PodState> {
        self.pods.iter().find(|pod| pod.ordinal == ordinal)
    }

    /// Returns the view of the member at an ordinal, if it was queried.
    pub fn view(&self, ordinal: u32) -> Option<&View> {
        self.views.iter().find(|view| view.ordinal == ordinal)
    }

    /// Returns whether the target has exactly its expected pods, and all of them are Ready.
    pub fn is_whole(&self) -> bool {
        let ordinals = self.target.ordinals();
        self.pods.len() == ordinals.len() && ordinals.clone().all(|at| self.pod(at).is_some_and(|pod| pod.is_ready))
    }

    /// Returns the first applicable gate that is not open. A closed gate takes priority over an unknown one.
    pub fn shut_gate(&self, at_start: bool) -> Option<&Gate> {
        let applies = |gate: &&Gate| at_start || gate.time == GateTime::Always;
        let shut = self.gates.iter().filter(applies).filter(|gate| !gate.is_open.is_yes());
        shut.min_by_key(|gate| gate.is_open)
    }

    /// Returns whether a member that was removed without a drain may be forgotten. It may if the user named it, or if
    /// its PVC is gone (M10).
    pub(super) fn may_forget(&self, member: &str) -> bool {
        self.wish.forget.iter().any(|name| name == member) || self.subject.has_stale_claim.is_no()
    }

    /// Returns the views of all members except the one at the ordinal `leaver`.
    pub fn survivors(&self, leaver: u32) -> impl Iterator<Item = &View> {
        self.views.iter().filter(move |view| view.ordinal != leaver)
    }

    /// Returns the views of the remaining members that list at least one other remaining member.
    pub(super) fn survivors_with_peers(&self, leaver: u32) -> impl Iterator<Item = &View> {
        let lists_another = move |view: &&View| {
            let mut others = self
                .pods
                .iter()
                .filter(|pod| ![leaver, view.ordinal].contains(&pod.ordinal));
            others.any(|pod| view.lists(&pod.member).is_yes())
        };
        self.survivors(leaver).filter(lists_another)
    }

    /// Returns whether the member at this ordinal is in the middle of leaving.
    ///
    /// While any member is down, a profile may report every member as leaving, because VerneMQ delays a leave until all
    /// are up. So the report counts only if all members find the cluster healthy. That includes this member, which may
    /// be the last to learn of a recovery.
    ///
    /// All other members must also still list this member. So a cluster's only member never counts as leaving.
    pub(super) fn is_leaving(&self, ordinal: u32) -> bool {
        let are_healthy = Fact::all(self.views.iter().map(|view| view.is_healthy));
        let is_member = self
            .pod(ordinal)
            .is_some_and(|pod| self.listed_by_survivors(ordinal, &pod.member) == Listed::ByAll);
        self.subject.is_leaving.is_yes() && are_healthy.is_yes() && is_member
    }

    /// Returns whether all, some or none of the remaining members list `member`, or `Unknown` if one did not respond.
    pub fn listed_by_survivors(&self, leaver: u32, member: &str) -> Listed {
        let mut results = self.survivors(leaver).map(|view| view.lists(member)).peekable();
        if results.peek().is_none() {
            return Listed::Unknown;
        }
        let (mut yes, mut no) = (false, false);
        for result in results {
            match result {
                Fact::Yes => yes = true,
                Fact::No => no = true,
                Fact::Unknown => return Listed::Unknown,
            }
        }
        match (yes, no) {
            (true, false) => Listed::ByAll,
            (false, true) => Listed::ByNone,
            _ => Listed::BySome,
        }
    }

    /// Returns whether every pod is Ready and all members agree on the membership.
    ///
    /// Members that were removed without a drain are ignored. They stay listed until they are restored or forgotten
    /// (M10).
    pub fn is_in_order(&self) -> bool {
        let agreed = if self.lists_removed_members() {
            self.is_known_to_all()
        } else {
            self.is_agreed()
        };
        self.is_whole() && agreed.is_yes()
    }

    /// Returns the views of the members that have a pod.
    pub(super) fn views_with_pods(&self) -> impl Iterator<Item = &View> {
        self.views.iter().filter(|view| self.pod(view.ordinal).is_some())
    }

    /// Returns whether any member with a pod lists a member without one.
    pub(super) fn lists_removed_members(&self) -> bool {
        let listed = self.views_with_pods().filter_map(|view| view.lists.as_ref()).flatten();
        let mut others = listed.filter(|name| self.pods.iter().all(|pod| pod.member != **name));
        others.next().is_some()
    }

    /// Returns whether every member lists all pods, ignoring any additional names.
    fn is_known_to_all(&self) -> Fact {
        self.is_known_among(|| self.pods.iter())
    }

    /// Returns whether the given pods all list each other.
    pub fn is_known_among<'a, Pods: Iterator<Item = &'a PodState>>(&self, pods: impl Fn() -> Pods) -> Fact {
        let known = pods().flat_map(|pod| {
            let view = self.view(pod.ordinal);
            pods().map(move |other| view.map_or(Fact::Unknown, |view| view.lists(&other.member)))
        });
        Fact::all(known)
    }

    /// Returns whether every member lists exactly the existing pods and reports the cluster as healthy.
    pub fn is_agreed(&self) -> Fact {
        let expected = |lists: &[String]| {
            lists.len() == self.pods.len() && self.pods.iter().all(|pod| lists.contains(&pod.member))
        };
        let agreed = self.pods.iter().map(|pod| {
            let view = self.view(pod.ordinal);
            let Some((lists, view)) = view.and_then(|view| Some((view.lists.as_ref()?, view))) else {
                return Fact::Unknown;
            };
            Fact::all([expected(lists).into(), view.is_healthy])
        });
        Fact::all(agreed)
    }
}

impl SubjectState {
    /// Returns whether the member serves no clients: it has no pod, is stopped, or is both idle and not Ready (M2).
    pub fn is_quiet(&self) -> Fact {
        if self.uid.is_none() {
            return Fact::Yes;
        }
        self.is_stopped.max(Fact::all([self.is_idle, (!self.is_ready).into()]))
    }
}

impl View {
    /// Returns whether this view lists `member`.
    pub fn lists(&self, member: &str) -> Fact {
        self.lists
            .as_ref()
            .map_or(Fact::Unknown, |lists| lists.iter().any(|name| name == member).into())
    }
}

/// The agreement of the remaining members on whether one member is in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listed {
    /// Every remaining member responded and lists the member.
    ByAll,
    /// Some remaining members list the member, and others do not.
    BySome,
    /// Every remaining member responded, and none lists the member.
    ByNone,
    /// A remaining member did not respond, or there is none.
    Unknown,
}
