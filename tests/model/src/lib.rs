//! A cluster in memory and all that happens to it: brokers that leave in two phases and are restarted under the same UID,
//! news that is slow to come round, acts that arrive late or never, people, and leaders that are deposed.
//!
//! It judges what is done to it: the first wrong is kept in `wrong`.

#![expect(
    missing_docs,
    reason = "a field or a happening whose name says it all has no sentence besides"
)]

mod ages;
mod environment;
pub mod faults;
mod happenings;
mod operator;
mod rest;
pub mod script;
mod view;

use std::ops::Range;

use autoscaler_core::membership::safety::Wrong;
use autoscaler_core::membership::{Effect, Event, Idle, Operation, Profile, Step, Stop, Wait};
use jiff::Timestamp;

use ages::{bounded, older};

pub use ages::now;
pub use environment::{Environment, Progress, profile};
pub use operator::step;
pub use rest::{Interleavings, comes_to_rest, left_alone};

/// Ordinals there may be.
pub const ORDINALS: usize = 5;

/// Ticks after which news have reached everybody: a time of the profile.
const GOSSIP: u8 = 2;

/// Ticks after which what was sent has arrived, or never does: likewise.
const IN_FLIGHT: u8 = 2;

/// The step that closes the listeners, and the one that makes the member leave.
pub const SOFT: usize = 0;
pub const HARD: usize = 1;

/// The machine, or one with a fault in it.
pub type Machine = fn(&Operation, &Event, &Profile, Timestamp) -> Step;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Cluster {
    /// `spec.replicas`.
    pub replicas: u8,
    /// The largest size that anybody wishes for.
    pub most: u8,
    pub pods: [Option<Pod>; ORDINALS],
    pub system: System,
    pub storage: Storage,
    pub claims: [Claim; ORDINALS],
    /// Who belongs to the cluster, as a bit for each ordinal.
    pub members: u8,
    /// Whose names are on the list of those that get no data, likewise.
    pub shut_out: u8,
    /// So many members were there at rest: what they are shut out by is the business of people. Only where somebody is.
    pub settled: u8,
    /// What the controller does with all of its pods: one after the other, or all at once.
    pub is_parallel: bool,
    /// What is wished for.
    pub desired: u8,
    /// Members that a person allowed to be forgotten, as a bit for each ordinal.
    pub allowed: u8,
    /// Why nothing may go on that can still be taken back.
    pub stop: Option<Stop>,
    pub env: Environment,
    /// 0 or 1: edited or not.
    pub profile: u8,
    /// The stored operation, with times as ages.
    pub stored: Option<Operation>,
    /// So many ticks ago the status was lost, while what was sent before may still arrive.
    pub wiped: Option<u8>,
    pub epoch: u64,
    pub flights: Vec<Flight>,
    /// What may still go wrong.
    pub budget: Budget,
    /// What the machine waits for, as of the last look.
    pub waits: Option<Wait>,
    /// Why no operation has begun, as of the last look.
    pub idle: Option<Idle>,
    /// The first wrong.
    pub wrong: Option<Wrong>,
}

/// How a member that has been drained leaves the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum System {
    /// By itself, and its process ends, as a broker of VerneMQ does.
    Leaves,
    /// It stays, empty, until the others are told to forget it, as a node of RabbitMQ does.
    IsForgotten,
    /// The others list its name as that of one that gets no data, and it leaves with its pod, as a node of Elasticsearch does.
    IsShutOut,
}

/// Where the members keep what they hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Storage {
    /// In the pod: one that is made anew comes back empty.
    Pod,
    /// On claims that are deleted with a pod that is too many (`whenScaled: Delete`).
    Deleted,
    /// On claims that are kept.
    Kept,
}

/// The claim of an ordinal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Claim {
    None,
    /// Of a pod that has not joined yet.
    New,
    /// Of a member: whom it lists, and whether it holds what nobody else has.
    Held {
        view: u8,
        is_in_use: bool,
    },
    /// Of a member that has left: whoever starts on it is refused.
    Left,
}

#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own")]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Pod {
    /// Told apart from pods of the same ordinal that are still spoken of.
    pub uid: u8,
    pub is_up: bool,
    pub is_ready: bool,
    pub is_terminating: bool,
    /// The process has lived for a tick: before that it is not Ready.
    pub is_warm: bool,
    pub leaving: Leaving,
    /// It has left with the data it has: whoever starts on it is refused.
    pub has_left: bool,
    /// A look has found it serving as a member: it holds what nobody else has. What befalls between two looks nobody can know.
    pub is_in_use: bool,
    /// Whom it lists.
    pub view: u8,
    /// So many ticks it has not heard the news: always less than `GOSSIP`.
    pub lag: u8,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Leaving {
    No,
    /// Its listeners are closed.
    Soft,
    /// It hands over what it has, and will be no member soon.
    Hard,
}

/// An act on its way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Flight {
    pub effect: Effect,
    pub ordinal: u8,
    pub uid: Option<u8>,
    /// What was wrong with a removal when it was sent. What becomes of the pod within the two seconds that a proof may be acted on is not
    /// judged: no API can tie a patch to it, and what it leaves behind is repaired.
    pub wrong: Option<Wrong>,
    /// Whoever sent it waits for it no more.
    pub is_late: bool,
    /// The target has changed since it was read.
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
    /// Claims that a person deletes.
    pub delete: u8,
    /// Members that a person allows to be forgotten.
    pub allow: u8,
    /// Edits of `minReplicas` or `maxReplicas` that leave less room.
    pub bound: u8,
}

impl Budget {
    pub const NONE: Self = Self::of(0);
    /// As much as anybody tells.
    pub const ANY: Self = Self::of(u8::MAX);

    const fn of(each: u8) -> Self {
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
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Action {
    Tick,
    Look,
    /// An act arrives, and its reply with it.
    Deliver(usize),
    /// It was never sent: the operator crashed before.
    Lose(usize),
    /// The operator gives up waiting, or crashed: the act may arrive yet.
    Late(usize),
    Takeover,
    /// The controller of the target makes or deletes one pod.
    Control,
    /// The process of a pod that is being deleted ends, and the pod with it.
    Vanish(usize),
    Gossip(usize),
    /// A hard leave comes to its end.
    Leave(usize),
    Start(usize),
    Join(usize),
    /// An old version takes a member back that has left with the same data.
    Rejoin(usize),
    Ready(usize),
    Crash(usize),
    Evict(usize),
    Human(u8),
    Flip(u8),
    Wipe,
    Edit,
    Pause,
    /// A person deletes the claim of a pod that is gone.
    Delete(usize),
    /// A person allows a member to be forgotten that nobody drained.
    Allow(usize),
    /// A person edits `minReplicas`, and what is wished for follows.
    AtLeast(u8),
    /// The same with `maxReplicas`.
    AtMost(u8),
}

impl Action {
    /// Whether it comes by itself, and is no mishap.
    pub fn is_natural(self) -> bool {
        matches!(
            self,
            Self::Deliver(_)
                | Self::Control
                | Self::Vanish(_)
                | Self::Gossip(_)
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
    /// A cluster of so many members, well and agreed.
    pub fn of(replicas: u8, desired: u8, budget: Budget) -> Self {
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
            members,
            shut_out: 0,
            settled: 0,
            is_parallel: false,
            desired,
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
        }
    }

    /// The same with what its members hold on claims.
    #[must_use]
    pub fn on(mut self, storage: Storage) -> Self {
        self.storage = storage;
        if storage != Storage::Pod {
            self.claims = self.pods.map(|pod| pod.map_or(Claim::None, |pod| pod.claim(true)));
        }
        self
    }

    /// The same with ordinals that begin elsewhere.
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

    /// The ordinals of the pods that the target should have.
    pub fn ordinals(&self) -> Range<usize> {
        let first = usize::from(self.env.first);
        first..first + usize::from(self.replicas)
    }

    /// The profile as it is now.
    fn profile(&self) -> Profile {
        self.env.profile(self.system, self.profile)
    }

    /// Its name comes on the list of those that get no data, or is taken off it.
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

    fn with(&mut self, at: usize, change: impl FnOnce(&mut Pod, u8)) {
        let members = self.members;
        if let Some(pod) = &mut self.pods[at] {
            change(pod, members);
        }
    }
}

impl Pod {
    /// What is on its claim.
    fn claim(self, is_member: bool) -> Claim {
        match self {
            Self { has_left: true, .. } => Claim::Left,
            Self { view, is_in_use, .. } if is_member => Claim::Held { view, is_in_use },
            _ => Claim::New,
        }
    }
}
