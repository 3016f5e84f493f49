//! The transitions of the model: the actions that are possible in a state, and their effects.

use autoscaler_core::membership::{Effect, Operation, Stop, Wait};

use crate::view::uid_text;
use crate::{Action, Claim, Cluster, GOSSIP, IN_FLIGHT, Leaving, Machine, ORDINALS, Pod, Storage, System, older};

impl Cluster {
    /// Returns all actions that are possible in this state.
    pub fn actions(&self) -> Vec<Action> {
        if self.wrong.is_some() {
            return Vec::new();
        }
        let mut actions = Vec::new();
        if self.pods.iter().flatten().all(|pod| pod.lag + 1 < GOSSIP) {
            actions.push(Action::Tick);
        }
        if self.flights.iter().all(|flight| flight.is_late) {
            actions.push(Action::Look);
        }
        for (index, flight) in self.flights.iter().enumerate() {
            actions.push(Action::Deliver(index));
            if !flight.is_late {
                actions.push(Action::Lose(index));
                if self.budget.late > 0 {
                    actions.push(Action::Late(index));
                }
            }
        }
        if self.control().is_some() {
            actions.push(Action::Control);
        }
        if self.waits == Some(Wait::Move) {
            actions.push(Action::Move);
            if self.budget.stall > 0 {
                actions.push(Action::Stall);
            }
        }
        for ordinal in 0..ORDINALS {
            self.actions_of_pod(ordinal, &mut actions);
        }
        self.actions_of_people(&mut actions);
        actions
    }

    pub fn actions_of_pod(&self, at: usize, actions: &mut Vec<Action>) {
        let Some(pod) = self.pods[at] else { return };
        if pod.is_terminating {
            actions.push(Action::Vanish(at));
        }
        if !pod.is_up {
            if !pod.is_terminating {
                actions.push(Action::Start(at));
            }
            return;
        }
        if pod.view != self.members && self.is_member(at) {
            actions.push(Action::Gossip(at));
        }
        if pod.leaving == Leaving::Hard {
            actions.push(Action::Leave(at));
        }
        if !self.is_member(at) && !pod.is_terminating {
            if !pod.has_left {
                if self.members == 0 || self.member_that_is_up().is_some() {
                    actions.push(Action::Join(at));
                }
            } else if self.budget.rejoin > 0 {
                actions.push(Action::Rejoin(at));
            }
        }
        if !pod.is_ready && pod.is_warm && !pod.is_terminating && pod.leaving == Leaving::No {
            actions.push(Action::Ready(at));
        }
        if self.budget.crash > 0 {
            actions.push(Action::Crash(at));
        }
        if self.budget.evict > 0 && !pod.is_terminating {
            actions.push(Action::Evict(at));
        }
    }

    pub fn actions_of_people(&self, actions: &mut Vec<Action>) {
        let sizes = self.env.floor..=self.most;
        let budget = self.budget;
        if budget.takeover > 0 {
            actions.push(Action::Takeover);
        }
        if budget.human > 0 {
            let all = (0..=self.most).filter(|size| *size != self.replicas);
            actions.extend(all.map(Action::Human));
        }
        if budget.flip > 0 {
            actions.extend(sizes.clone().filter(|size| *size != self.desired).map(Action::Flip));
        }
        if budget.bound > 0 {
            actions.extend(sizes.clone().skip(1).map(Action::AtLeast));
            actions.extend(sizes.rev().skip(1).map(Action::AtMost));
        }
        if budget.wipe > 0 && self.stored.is_some() {
            actions.push(Action::Wipe);
        }
        if budget.edit > 0 {
            actions.push(Action::Edit);
        }
        if budget.pause > 0 {
            actions.push(Action::Pause);
        }
        if budget.delete > 0 {
            let free = |at: &usize| self.pods[*at].is_none() && self.claims[*at] != Claim::None;
            actions.extend((0..ORDINALS).filter(free).map(Action::Delete));
        }
        if budget.allow > 0 {
            let undrained = |at: &usize| self.is_member(*at) && self.pods[*at].is_none();
            actions.extend(self.too_many().filter(undrained).map(Action::Allow));
        }
    }

    /// Returns the state after `action`.
    #[must_use]
    pub fn after(&self, action: Action, machine: Machine) -> Self {
        let mut next = self.clone();
        next.act(action, machine);
        next
    }

    pub(crate) fn act(&mut self, action: Action, machine: Machine) {
        self.spend(action);
        match action {
            Action::Tick => self.tick(),
            Action::Look => drop(self.look(machine)),
            Action::Deliver(index) => self.deliver(index, machine),
            Action::Lose(index) => drop(self.flights.remove(index)),
            Action::Late(index) => self.flights[index].is_late = true,
            Action::Takeover => {
                self.epoch += 1;
                for flight in &mut self.flights {
                    flight.is_late = true;
                }
            }
            Action::Control => self.controlled(),
            Action::Vanish(at) => self.vanished(at),
            Action::Gossip(at) => self.with(at, |pod, members| (pod.view, pod.lag) = (members, 0)),
            Action::Move => (self.clients, self.waits) = (self.clients - 1, None),
            Action::Stall => (self.is_move_stalled, self.waits) = (true, None),
            Action::Leave(at) => self.left(at),
            Action::Start(at) => {
                let leaving = self.leaving_at_start(at);
                self.with(at, |pod, _| {
                    (pod.is_up, pod.is_warm, pod.leaving) = (true, false, leaving);
                });
            }
            Action::Join(at) | Action::Rejoin(at) => self.joined(at),
            Action::Ready(at) => self.with(at, |pod, _| pod.is_ready = true),
            Action::Crash(at) => self.with(at, |pod, _| {
                (pod.is_up, pod.is_ready, pod.leaving) = (false, false, Leaving::No);
            }),
            Action::Evict(at) => self.with(at, |pod, _| (pod.is_terminating, pod.is_ready) = (true, false)),
            Action::Human(replicas) => self.set_replicas(replicas),
            Action::Flip(desired) => self.desired = desired,
            Action::Wipe => (self.stored, self.wiped, self.settled) = (None, Some(0), 0),
            Action::Edit => self.profile = 1 - self.profile,
            Action::Pause => self.stop = self.stop.xor(Some(Stop::NotActive)),
            Action::Delete(at) => self.delete_claim(at),
            Action::Allow(at) => self.allowed |= 1 << at,
            Action::AtLeast(size) => (self.env.floor, self.desired) = (size, self.desired.max(size)),
            Action::AtMost(size) => (self.most, self.desired) = (size, self.desired.min(size)),
        }
    }

    /// Deducts a disturbance from the budget.
    fn spend(&mut self, action: Action) {
        let budget = &mut self.budget;
        let left = match action {
            Action::Late(_) => &mut budget.late,
            Action::Takeover => &mut budget.takeover,
            Action::Rejoin(_) => &mut budget.rejoin,
            Action::Crash(_) => &mut budget.crash,
            Action::Evict(_) => &mut budget.evict,
            Action::Human(_) => &mut budget.human,
            Action::Flip(_) => &mut budget.flip,
            Action::Stall => &mut budget.stall,
            Action::Wipe => &mut budget.wipe,
            Action::Edit => &mut budget.edit,
            Action::Pause => &mut budget.pause,
            Action::Delete(_) => &mut budget.delete,
            Action::Allow(_) => &mut budget.allow,
            Action::AtLeast(_) | Action::AtMost(_) => &mut budget.bound,
            Action::Tick
            | Action::Look
            | Action::Deliver(_)
            | Action::Lose(_)
            | Action::Control
            | Action::Vanish(_)
            | Action::Gossip(_)
            | Action::Move
            | Action::Leave(_)
            | Action::Start(_)
            | Action::Join(_)
            | Action::Ready(_) => return,
        };
        *left -= 1;
    }

    pub(crate) fn set_replicas(&mut self, replicas: u8) {
        self.replicas = replicas;
        self.generation += u8::from(self.stored.as_ref().is_some_and(|stored| !stored.claims.is_empty()));
        for flight in &mut self.flights {
            flight.is_stale = true;
        }
    }

    /// Advances time by one tick. Stored timestamps age, and requests that have been in flight too long are dropped.
    pub(crate) fn tick(&mut self) {
        if let Some(operation) = &mut self.stored {
            *operation = older(operation);
        }
        let members = self.members;
        for (at, pod) in self.pods.iter_mut().enumerate() {
            let Some(pod) = pod else { continue };
            pod.is_warm |= pod.is_up;
            let hears = pod.is_up && members & (1 << at) != 0 && pod.view != members;
            pod.lag = if hears { pod.lag + 1 } else { 0 };
        }
        for flight in &mut self.flights {
            flight.age += 1;
        }
        self.wiped = self.wiped.map(|ago| ago + 1).filter(|ago| *ago < IN_FLIGHT);
        // These expire at once, because their proof may be at most two seconds old. Other acts last for `IN_FLIGHT`.
        self.flights.retain(|flight| match flight.effect {
            Effect::Lower { .. } | Effect::DeleteClaims => false,
            _ => flight.age < IN_FLIGHT,
        });
    }

    /// Joins a pod through a running member. The other members learn of it later by gossip.
    pub(crate) fn joined(&mut self, at: usize) {
        let Some(through) = self.member_that_is_up() else {
            if self.members == 0 {
                self.founded(at);
            }
            return;
        };
        self.members |= 1 << at;
        self.with(through, |pod, members| (pod.view, pod.lag) = (members, 0));
        self.with(at, |pod, members| {
            pod.view = members;
            pod.has_left = false;
        });
    }

    fn member_that_is_up(&self) -> Option<usize> {
        let is_up = |at: &usize| self.is_member(*at) && self.pods[*at].is_some_and(|pod| pod.is_up);
        (0..ORDINALS).find(is_up)
    }

    /// Makes this pod the first member of a new cluster, when no member is left.
    fn founded(&mut self, at: usize) {
        self.members = 1 << at;
        self.with(at, |pod, members| pod.view = members);
    }

    /// Returns the leave state of a starting process. It survives a restart only on the cluster's exclude list.
    fn leaving_at_start(&self, at: usize) -> Leaving {
        if self.shut_out & (1 << at) == 0 {
            Leaving::No
        } else {
            Leaving::Hard
        }
    }

    /// Removes a pod. Its data stays on its claim, if it has one.
    fn vanished(&mut self, at: usize) {
        let Some(pod) = self.pods[at].take() else { return };
        let is_too_many = !self.ordinals().contains(&at);
        self.claims[at] = match self.storage {
            Storage::Pod => Claim::None,
            Storage::Deleted if is_too_many => Claim::None,
            Storage::Deleted | Storage::Kept => pod.claim(self.is_member(at)),
        };
        if self.is_claim_terminating(at) {
            self.delete_claim(at);
        }
        if self.system == System::IsShutOut {
            self.members &= !(1 << at);
        }
        let of_pods = self.pods.iter().flatten().map(|pod| pod.view);
        let of_claims = self.claims.iter().filter_map(|claim| match claim {
            Claim::Held { view, .. } => Some(*view),
            Claim::None | Claim::New | Claim::Left => None,
        });
        // A member that no pod or claim remembers ceases to exist.
        self.members &= of_pods.chain(of_claims).fold(0, |known, view| known | view);
    }

    /// Completes a hard leave. With `System::Leaves`, the member leaves the cluster, exits and marks its data as
    /// departed. In the other systems it stays, empty and with closed listeners.
    pub(crate) fn left(&mut self, at: usize) {
        if self.system != System::Leaves {
            self.with(at, |pod, _| (pod.leaving, pod.is_in_use) = (Leaving::Soft, false));
            return;
        }
        self.members &= !(1 << at);
        self.with(at, |pod, _| {
            pod.leaving = Leaving::No;
            (pod.is_up, pod.is_ready, pod.has_left, pod.is_in_use) = (false, false, true, false);
            pod.view = 1 << at;
        });
    }

    /// Returns the next step of the StatefulSet controller as an ordinal and whether to create that pod. The controller
    /// creates the lowest missing pod, or else deletes the highest surplus pod. With `OrderedReady` it first waits
    /// until the lower pods are Ready.
    pub fn control(&self) -> Option<(usize, bool)> {
        let is_ready = |at: usize| self.pods[at].is_some_and(|pod| pod.is_ready);
        let are_ready = |below: usize| self.is_parallel || (self.ordinals().start..below).all(is_ready);
        let missing = self.ordinals().find(|at| self.pods[*at].is_none());
        if let Some(at) = missing {
            return are_ready(at).then_some((at, true));
        }
        let too_many = |at: &usize| self.pods[*at].is_some_and(|pod| !pod.is_terminating);
        let at = self.too_many().rfind(too_many)?;
        are_ready(self.ordinals().end).then_some((at, false))
    }

    pub(crate) fn controlled(&mut self) {
        match self.control() {
            Some((at, true)) => {
                let is_referenced = |uid: u8| {
                    let text = uid_text(at, uid);
                    let is_stored = |operation: &Operation| {
                        operation.member.uid.as_ref() == Some(&text) || operation.survivors.contains(&text)
                    };
                    self.stored.as_ref().is_some_and(is_stored)
                        || self
                            .flights
                            .iter()
                            .any(|flight| usize::from(flight.ordinal) == at && flight.uid == Some(uid))
                };
                let uid = (0..=u8::MAX).find(|uid| !is_referenced(*uid)).unwrap_or_default();
                // The cluster rejects a pod that starts on the data of a forgotten member, as it does for a departed
                // one.
                let (view, has_left, is_in_use) = match self.claims[at] {
                    Claim::None | Claim::New => (1 << at, false, false),
                    Claim::Held { view, is_in_use } => {
                        let is_rejected = self.system != System::IsShutOut && !self.is_member(at);
                        (view, is_rejected, is_in_use)
                    }
                    Claim::Left => (1 << at, true, false),
                };
                self.pods[at] = Some(Pod {
                    uid,
                    is_up: true,
                    is_ready: false,
                    is_terminating: false,
                    is_warm: false,
                    leaving: self.leaving_at_start(at),
                    has_left,
                    is_in_use,
                    view,
                    lag: 0,
                });
            }
            Some((at, false)) => self.with(at, |pod, _| (pod.is_terminating, pod.is_ready) = (true, false)),
            None => {}
        }
    }
}
