//! An in-memory model of a clustered StatefulSet, for testing the state machine of membership operations.
//!
//! The model has brokers that leave in two steps and restart under the same UID, slow gossip, late and lost requests,
//! manual changes by the user, and leader changes. It checks the operator's acts, and keeps the first safety violation
//! in `Cluster::wrong`.
//!
//! Numbers such as R2 and M1 refer to the rules in `docs/reference/rules.md`.

#![expect(missing_docs, reason = "self-explanatory fields and variants have no doc comment")]

mod actions;
mod ages;
mod environment;
pub mod faults;
mod liveness;
mod operator;
pub mod script;
mod view;

use std::ops::Range;

use autoscaler_core::membership::safety::Wrong;
use autoscaler_core::membership::{Effect, Event, Idle, Operation, Profile, Step, Stop, Wait};
use jiff::Timestamp;

use ages::{bounded, older};

pub use ages::now;
pub use environment::{Environment, Progress, profile};
pub use liveness::{Interleavings, ends_despite_flicker, reaches_steady_state, undisturbed_rounds};
pub use operator::step;

/// The number of ordinals in the model.
pub const ORDINALS: usize = 5;

/// The ticks until gossip has reached every member. It equals the profile's `gossip` time.
const GOSSIP: u8 = 2;

/// The ticks until a request has arrived or is lost. It equals the profile's `in_flight` time.
const IN_FLIGHT: u8 = 2;

/// The index of the drain step that closes the listeners.
pub const SOFT: usize = 0;
/// The index of the drain step that makes the member leave.
pub const HARD: usize = 1;

/// The step function of the state machine, or a faulty variant of it.
pub type Machine = fn(&Operation, &Event, &Profile, Timestamp) -> Step;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Cluster {
    /// `spec.replicas`.
    pub replicas: u8,
    /// `maxReplicas`.
    pub most: u8,
    pub pods: [Option<Pod>; ORDINALS],
    pub system: System,
    pub storage: Storage,
    pub claims: [Claim; ORDINALS],
    /// The UID of each ordinal's claim, as one bit that each deletion toggles.
    pub claim_uids: u8,
    /// The claims that were deleted under a pod and go with it, as one bit per ordinal.
    pub terminating_claims: u8,
    /// The target's generation. It counts from zero while no stored claim depends on it, which saves states.
    pub generation: u8,
    /// The cluster's members, as one bit per ordinal.
    pub members: u8,
    /// The members on the cluster's exclude list, which receive no data, as one bit per ordinal.
    pub shut_out: u8,
    /// The member count in the last steady state. The operator leaves exclusions of these members to the user. Only
    /// used with `System::IsShutOut`.
    pub settled: u8,
    /// Whether `podManagementPolicy` is `Parallel`.
    pub is_parallel: bool,
    /// The desired replicas.
    pub desired: u8,
    /// The clients that the step `move` still has to move.
    pub clients: u8,
    /// Whether those clients cannot be moved.
    pub is_move_stalled: bool,
    /// The members that the user has allowed the operator to forget, as one bit per ordinal.
    pub allowed: u8,
    /// The reason why uncommitted operations must abort and no new one may begin.
    pub stop: Option<Stop>,
    pub env: Environment,
    /// The edition of the profile, which an edit toggles between 0 and 1.
    pub profile: u8,
    /// The stored operation, with timestamps relative to [`now`].
    pub stored: Option<Operation>,
    /// The ticks since the status was lost, for as long as earlier requests may still arrive.
    pub wiped: Option<u8>,
    pub epoch: u64,
    pub flights: Vec<Flight>,
    /// The disturbances that may still occur.
    pub budget: Budget,
    /// The state machine's wait in the last membership check.
    pub waits: Option<Wait>,
    /// The reason why no operation began in the last membership check.
    pub idle: Option<Idle>,
    /// The first safety violation.
    pub wrong: Option<Wrong>,
    /// Whether a leave took its irreversible step although the latest decision needed the member (M5).
    pub has_overruled_load: bool,
}

/// The way in which a drained member leaves its cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum System {
    /// The member leaves by itself and its process exits, like a VerneMQ broker.
    Leaves,
    /// The member stays, empty, until the others forget it, like a RabbitMQ node.
    IsForgotten,
    /// The member is put on an exclude list and leaves when its pod is deleted, like an Elasticsearch node.
    IsShutOut,
}

/// The place where members keep their data.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Storage {
    /// In the pod, so a recreated pod starts empty.
    Pod,
    /// On claims that are deleted on scale-down (`whenScaled: Delete`).
    Deleted,
    /// On claims that are retained, unless the operator deletes them.
    Kept,
}

/// The claim of an ordinal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Claim {
    None,
    /// The claim of a pod that has not joined yet.
    New,
    /// The claim of a member, with its member list and whether it holds the only copy of some data.
    Held {
        view: u8,
        is_in_use: bool,
    },
    /// The claim of a departed member. The cluster rejects a pod that starts on it.
    Left,
}

#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Pod {
    /// A number that distinguishes this pod from earlier ones of the same ordinal that are still referenced.
    pub uid: u8,
    pub is_up: bool,
    pub is_ready: bool,
    pub is_terminating: bool,
    /// Whether the process has run for a tick, which it needs to become Ready.
    pub is_warm: bool,
    pub leaving: Leaving,
    /// Whether the pod's data belongs to a departed member, so that the cluster rejects it.
    pub has_left: bool,
    /// Whether a membership check has seen the pod serve as a member, so that it holds the only copy of some data.
    /// Serving between two checks does not count, because the operator cannot observe it.
    pub is_in_use: bool,
    /// The members that this pod lists, as one bit per ordinal.
    pub view: u8,
    /// The ticks for which `view` has been outdated. Always less than `GOSSIP`.
    pub lag: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Leaving {
    No,
    /// The member's listeners are closed.
    Soft,
    /// The member is handing over its data and is about to leave.
    Hard,
}

/// A request of the operator that is in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Flight {
    pub effect: Effect,
    pub ordinal: u8,
    /// The UID of the pod, or of the claim to delete.
    pub uid: Option<u8>,
    /// The safety violation of a removal at the time it was sent. Changes to the pod during the two seconds in which a
    /// proof is valid are not checked, because no API can make the patch conditional on them. The operator repairs
    /// their consequences.
    pub wrong: Option<Wrong>,
    /// Whether the sender has stopped waiting for the response.
    pub is_late: bool,
    /// Whether the target has changed since the sender read it.
    pub is_stale: bool,
    pub age: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Budget {
    pub late: u8,
    pub takeover: u8,
    pub crash: u8,
    pub evict: u8,
    pub human: u8,
    pub flip: u8,
    pub wipe: u8,
    pub edit: u8,
    pub pause: u8,
    pub rejoin: u8,
    /// Claim deletions by the user.
    pub delete: u8,
    /// `forget` annotations set by the user.
    pub allow: u8,
    /// Edits that narrow `minReplicas` or `maxReplicas`.
    pub bound: u8,
    /// Stalls of the step `move`.
    pub stall: u8,
}

impl Budget {
    pub const NONE: Self = Self::uniform(0);
    /// A budget that is unlimited in practice.
    pub const ANY: Self = Self::uniform(u8::MAX);

    const fn uniform(each: u8) -> Self {
        Self {
            late: each,
            takeover: each,
            crash: each,
            evict: each,
            human: each,
            flip: each,
            wipe: each,
            edit: each,
            pause: each,
            rejoin: each,
            delete: each,
            allow: each,
            bound: each,
            stall: each,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    Tick,
    Look,
    /// A request arrives, and the operator receives the response.
    Deliver(usize),
    /// A request is never sent, because the operator crashed first.
    Lose(usize),
    /// The operator times out or crashes, and the request may still arrive.
    Late(usize),
    Takeover,
    /// The StatefulSet controller creates or deletes one pod.
    Control,
    /// A terminating pod disappears.
    Vanish(usize),
    Gossip(usize),
    /// A client of the leaving member moves.
    Move,
    /// The remaining clients cannot be moved.
    Stall,
    /// A hard leave completes.
    Leave(usize),
    Start(usize),
    Join(usize),
    /// A departed member rejoins with its old data, which old broker versions allow.
    Rejoin(usize),
    Ready(usize),
    Crash(usize),
    Evict(usize),
    Human(u8),
    Flip(u8),
    Wipe,
    Edit,
    Pause,
    /// The user deletes the claim of a pod that is gone.
    Delete(usize),
    /// The user allows the operator to forget an undrained member.
    Allow(usize),
    /// The user raises `minReplicas`, and the desired replicas follow.
    AtLeast(u8),
    /// The user lowers `maxReplicas`, and the desired replicas follow.
    AtMost(u8),
}

impl Action {
    /// Returns whether the action is normal progress of the cluster, as opposed to a disturbance, a check or a tick.
    pub fn is_natural(self) -> bool {
        matches!(
            self,
            Self::Deliver(_)
                | Self::Control
                | Self::Vanish(_)
                | Self::Gossip(_)
                | Self::Move
                | Self::Leave(_)
                | Self::Start(_)
                | Self::Join(_)
                | Self::Ready(_)
        )
    }
}

pub fn name(ordinal: u32) -> String {
    format!("broker-{ordinal}")
}

impl Cluster {
    /// Returns a healthy cluster of `replicas` members that agree on the member list.
    pub fn new(replicas: u8, desired: u8, budget: Budget) -> Self {
        let members = (1 << replicas) - 1;
        let pod = |ordinal: usize| {
            (ordinal < usize::from(replicas)).then_some(Pod {
                uid: 0,
                is_up: true,
                is_ready: true,
                is_terminating: false,
                is_warm: true,
                leaving: Leaving::No,
                has_left: false,
                is_in_use: true,
                view: members,
                lag: 0,
            })
        };
        Self {
            replicas,
            most: replicas.max(desired).max(3),
            pods: std::array::from_fn(pod),
            system: System::Leaves,
            storage: Storage::Pod,
            claims: [Claim::None; ORDINALS],
            claim_uids: 0,
            terminating_claims: 0,
            generation: 0,
            members,
            shut_out: 0,
            settled: 0,
            is_parallel: false,
            desired,
            clients: 0,
            is_move_stalled: false,
            allowed: 0,
            stop: None,
            env: Environment::USUAL,
            profile: 0,
            stored: None,
            wiped: None,
            epoch: 1,
            flights: Vec::new(),
            budget,
            waits: None,
            idle: None,
            wrong: None,
            has_overruled_load: false,
        }
    }

    /// Returns the cluster with its data in this kind of storage.
    #[must_use]
    pub fn on(mut self, storage: Storage) -> Self {
        self.storage = storage;
        if storage != Storage::Pod {
            self.claims = self.pods.map(|pod| pod.map_or(Claim::None, |pod| pod.claim(true)));
        }
        self
    }

    /// Returns the cluster with the step `move` in its profile, and this many clients on each member.
    #[must_use]
    pub fn with_clients(mut self, clients: u8) -> Self {
        (self.env.clients, self.clients) = (clients, clients);
        self
    }

    /// Returns the cluster with its ordinals starting at `first`.
    #[must_use]
    pub fn from_ordinal(mut self, first: u8) -> Self {
        self.env.first = first;
        self.members <<= first;
        self.pods.rotate_right(usize::from(first));
        for pod in self.pods.iter_mut().flatten() {
            pod.view <<= first;
        }
        self
    }

    /// Returns the ordinals of the pods that the target should have.
    pub fn ordinals(&self) -> Range<usize> {
        let first = usize::from(self.env.first);
        first..first + usize::from(self.replicas)
    }

    /// Returns the current profile.
    fn profile(&self) -> Profile {
        self.env.profile(self.system, self.profile)
    }

    /// Adds a member to the exclude list, or removes it.
    pub(crate) fn shut_out(&mut self, at: usize, is_shut_out: bool) {
        let bit = 1 << at;
        self.shut_out = if is_shut_out {
            self.shut_out | bit
        } else {
            self.shut_out & !bit
        };
        self.with(at, |pod, _| match (is_shut_out, pod.leaving) {
            (true, Leaving::No) => (pod.leaving, pod.is_ready) = (Leaving::Hard, false),
            (true, Leaving::Soft | Leaving::Hard) => {}
            (false, _) => pod.leaving = Leaving::No,
        });
    }

    fn is_member(&self, ordinal: usize) -> bool {
        self.members & (1 << ordinal) != 0
    }

    fn claim_uid(&self, at: usize) -> u8 {
        self.claim_uids >> at & 1
    }

    fn is_claim_terminating(&self, at: usize) -> bool {
        self.terminating_claims & (1 << at) != 0
    }

    /// Deletes a claim. Kubernetes keeps it for as long as its pod exists.
    fn delete_claim(&mut self, at: usize) {
        if self.pods[at].is_some() {
            self.terminating_claims |= 1 << at;
        } else {
            self.claims[at] = Claim::None;
            self.claim_uids ^= 1 << at;
            self.terminating_claims &= !(1 << at);
        }
    }

    fn with(&mut self, at: usize, change: impl FnOnce(&mut Pod, u8)) {
        let members = self.members;
        if let Some(pod) = &mut self.pods[at] {
            change(pod, members);
        }
    }
}

impl Pod {
    /// Returns the state of this pod's claim.
    fn claim(self, is_member: bool) -> Claim {
        match self {
            Self { has_left: true, .. } => Claim::Left,
            Self { view, is_in_use, .. } if is_member => Claim::Held { view, is_in_use },
            _ => Claim::New,
        }
    }
}
