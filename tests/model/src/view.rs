//! Views of the cluster: the operator's observation, the model check's predicates, and the debug output.

use autoscaler_core::Replicas;
use autoscaler_core::membership::{
    Clients, Fact, PodState, SubjectState, TargetState, View, Wait, Wish, Work, World, undrained,
};
use jiff::Timestamp;

use crate::{Claim, Cluster, Leaving, ORDINALS, Pod, Progress, Storage, System, name, now};

impl Cluster {
    /// Returns the observation of one membership check. Its subject is the operation's member. Without an operation, it
    /// is the next free ordinal, with the claim of an undrained member if there is one.
    pub fn world(&self) -> World {
        let world = self.world_about(self.subject());
        match undrained(&world, name) {
            Some((ordinal, _)) if self.stored.is_none() => {
                let has_stale_claim = self.has_claim(usize::try_from(ordinal).unwrap_or_default());
                let subject = SubjectState {
                    has_stale_claim,
                    ..world.subject
                };
                World { subject, ..world }
            }
            _ => world,
        }
    }

    /// Returns whether a member holds no data that the others lack.
    pub(crate) fn is_drained(&self, at: usize) -> bool {
        match self.system {
            System::Leaves => !self.is_member(at),
            System::IsShutOut => !self.pods.get(at).copied().flatten().is_some_and(|pod| pod.is_in_use),
            // The other members know what a member holds even if its pod is gone.
            System::IsForgotten => !match self.pods.get(at).copied().flatten() {
                Some(pod) => pod.is_in_use,
                None => matches!(self.claims.get(at), Some(Claim::Held { is_in_use: true, .. })),
            },
        }
    }

    /// Returns the ordinals at which the target should have no pod.
    pub(crate) fn too_many(&self) -> impl DoubleEndedIterator<Item = usize> {
        let ordinals = self.ordinals();
        (0..ORDINALS).filter(move |at| !ordinals.contains(at))
    }

    /// Returns, during a join, the member lists stored on the claims of members whose pods are missing.
    fn missing(&self, first: usize) -> impl Iterator<Item = View> {
        let is_joining = self
            .stored
            .as_ref()
            .is_some_and(|stored| matches!(stored.work, Work::Join(_)));
        let away = (first..ORDINALS).filter(move |at| is_joining && self.pods[*at].is_none() && self.is_member(*at));
        away.filter_map(|at| match self.claims.get(at)? {
            Claim::Held { view, is_in_use: true } => Some(View {
                ordinal: u32_of(at),
                lists: Some(names(*view)),
                is_healthy: Fact::Unknown,
            }),
            _ => None,
        })
    }

    fn has_claim(&self, at: usize) -> Fact {
        Fact::from(self.claims.get(at).is_some_and(|claim| *claim != Claim::None))
    }

    /// Returns the observation of one membership check whose subject is the pod at `ordinal`.
    pub(crate) fn world_about(&self, ordinal: usize) -> World {
        let pods = (0..ORDINALS).filter_map(|at| Some((at, self.pods[at]?)));
        let pods: Vec<(usize, Pod)> = pods.collect();
        // Search nodes answer from their elected master, so none has a list until a cluster has formed again.
        let has_lists = self.system != System::IsShutOut || self.members != 0;
        let view = |&(at, pod): &(usize, Pod)| View {
            ordinal: u32_of(at),
            lists: (pod.is_up && has_lists).then(|| names(pod.view)),
            is_healthy: if pod.is_up { Fact::Yes } else { Fact::Unknown },
        };
        let mut views: Vec<View> = pods.iter().map(view).collect();
        views.extend(self.missing(ordinal));
        let subject = self.pods.get(ordinal).copied().flatten();
        let survivors = views.iter().filter(|view| view.ordinal != u32_of(ordinal));
        let gone = survivors.map(|view| match view.lists(&name(u32_of(ordinal))) {
            Fact::Yes => Fact::No,
            Fact::No => Fact::Yes,
            Fact::Unknown => Fact::Unknown,
        });
        let drained = match self.system {
            System::Leaves => Fact::all(gone),
            // The profile asks for the node's shards, so a node that is not listed does not count as empty.
            System::IsShutOut if !self.is_drained(ordinal) => Fact::No,
            System::IsForgotten | System::IsShutOut => {
                Fact::all(gone.map(|gone| gone.max(self.is_drained(ordinal).into())))
            }
        };
        let soft = match subject {
            _ if self.system == System::IsShutOut => Fact::from(self.shut_out & (1 << ordinal) != 0),
            Some(pod) if pod.is_up => Fact::from(pod.leaving != Leaving::No),
            _ => Fact::Unknown,
        };
        let is_shut_out = self.system == System::IsShutOut;
        World {
            epoch: self.epoch,
            target: TargetState {
                uid: format!("target-{}", self.env.target),
                generation: self.generation.into(),
                replicas: Replicas::new(u32::from(self.replicas)),
                first_ordinal: u32::from(self.env.first),
                is_settled: self.env.is_settled,
                is_going: self.env.is_going,
            },
            pods: pods.iter().map(|(at, pod)| pod_state(*at, *pod)).collect(),
            views,
            subject: self.subject_state(ordinal, subject),
            gates: self.env.gates(),
            done: vec![if is_shut_out { soft } else { soft.max(drained) }, drained],
            residue: vec![soft, Fact::No],
            drained,
            progress: match self.env.progress {
                Some(Progress::Known(number)) => Some(i64::from(number)),
                Some(Progress::Unknown) | None => None,
            },
            clients: match self.clients {
                0 => Clients::Moved,
                _ if self.is_move_stalled => Clients::Stalled,
                _ => Clients::Moving,
            },
            is_record_lost: self.wiped.is_some(),
            wish: self.wish(),
        }
    }

    fn subject_state(&self, ordinal: usize, subject: Option<Pod>) -> SubjectState {
        let is_up = subject.is_some_and(|pod| pod.is_up);
        let is_shut = self.system == System::IsForgotten;
        let is_leaving = |pod: Pod| pod.leaving == Leaving::Hard || pod.leaving == Leaving::Soft && is_shut;
        let has_claim = subject.is_some() || self.has_claim(ordinal).is_yes();
        let is_retained = self.storage == Storage::Kept && has_claim && !self.is_claim_terminating(ordinal);
        SubjectState {
            uid: subject.map(|pod| uid_text(ordinal, pod.uid)),
            is_ready: subject.is_some_and(|pod| pod.is_ready),
            is_stopped: Fact::from(subject.is_some() && !is_up),
            is_leaving: match subject {
                _ if self.system == System::IsShutOut => Fact::Unknown,
                Some(pod) if pod.is_up => Fact::from(is_leaving(pod)),
                _ => Fact::Unknown,
            },
            is_idle: if is_up {
                (!subject.is_some_and(|pod| pod.is_ready)).into()
            } else {
                Fact::Unknown
            },
            is_node_lost: subject.is_none() && !self.env.is_node_cut_off,
            has_stale_claim: self.has_claim(ordinal),
            claims: Vec::from_iter(is_retained.then(|| uid_text(ordinal, self.claim_uid(ordinal)))),
            is_claim_terminating: self.is_claim_terminating(ordinal),
        }
    }

    fn wish(&self) -> Wish {
        Wish {
            desired: Replicas::new(u32::from(self.desired)),
            at_any_rate: Replicas::new(u32::from(self.desired)),
            asked: self.env.is_fresh.then_some(Replicas::new(u32::from(self.desired))),
            is_new: self.env.is_new,
            floor: self.env.floor(),
            ceiling: Replicas::new(u32::from(self.most)),
            stop: self.stop,
            abort: self.env.abort.clone(),
            is_called_off: self.env.is_called_off,
            forget: names(self.allowed),
            unrepaired: Vec::new(),
        }
    }

    /// Returns the ordinal of the next check's subject.
    pub(crate) fn subject(&self) -> usize {
        let stored = self.stored.as_ref().map(|operation| operation.member.ordinal);
        stored.map_or(self.ordinals().end, |ordinal| {
            usize::try_from(ordinal).unwrap_or_default()
        })
    }

    /// Returns whether the cluster is steady: it has the desired replicas, all members agree, and no operation is
    /// stored.
    pub fn is_steady(&self) -> bool {
        let is_whole =
            (0..ORDINALS).all(|at| self.pods[at].is_some_and(|pod| pod.is_ready) == self.ordinals().contains(&at));
        if self.replicas == 0 {
            return is_whole && (self.stored.is_none() || self.waits == Some(Wait::Stopped));
        }
        self.stored.is_none() && is_whole && self.replicas == self.desired && self.all_agree()
    }

    pub(crate) fn all_agree(&self) -> bool {
        self.members == ((1 << self.replicas) - 1) << self.env.first
            && self.pods.iter().flatten().all(|pod| pod.view == self.members)
    }

    /// Returns whether a leftover needs the user: an undrained member, or a stale claim at the next ordinal.
    pub fn has_leftover(&self) -> bool {
        let is_undrained = |at: &usize| self.is_member(*at) && matches!(self.claims[*at], Claim::Held { .. });
        let is_in_the_way = self
            .claims
            .get(self.ordinals().end)
            .is_some_and(|claim| *claim != Claim::None);
        self.too_many().any(|at| is_undrained(&at)) || is_in_the_way
    }

    /// Returns whether a pod runs outside the cluster after leaving it, which only the user can fix.
    pub fn has_isolated_pod(&self) -> bool {
        (0..ORDINALS).any(|at| self.pods[at].is_some_and(|pod| pod.has_left && pod.is_up) && !self.is_member(at))
    }
}

fn pod_state(at: usize, pod: Pod) -> PodState {
    PodState {
        ordinal: u32_of(at),
        uid: uid_text(at, pod.uid),
        member: name(u32_of(at)),
        is_ready: pod.is_ready,
        is_terminating: pod.is_terminating,
    }
}

pub(crate) fn uid_text(at: usize, uid: u8) -> String {
    format!("{at}/{uid}")
}

fn u32_of(at: usize) -> u32 {
    u32::try_from(at).unwrap_or(u32::MAX)
}

fn names(view: u8) -> Vec<String> {
    let listed = (0..ORDINALS).filter(|at| view & (1 << at) != 0);
    listed.map(|at| name(u32_of(at))).collect()
}

/// Formats the state on one line, with a section for each pod, each request in flight, and the operation.
impl std::fmt::Display for Cluster {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let stored = self.stored.as_ref();
        let age = |at: Timestamp| (now() - at).get_seconds();
        write!(
            formatter,
            "replicas {} desired {} members {:b}",
            self.replicas, self.desired, self.members
        )?;
        for (at, pod) in self.pods.iter().enumerate().filter_map(|(at, pod)| Some((at, (*pod)?))) {
            write!(
                formatter,
                " | {at}/{} {}{}{}{:?}{} sees {:b}",
                pod.uid,
                if pod.is_up { "up " } else { "down " },
                if pod.is_ready { "ready " } else { "" },
                if pod.is_terminating { "terminating " } else { "" },
                pod.leaving,
                if pod.has_left { " left" } else { "" },
                pod.view
            )?;
        }
        if self.storage == Storage::Kept {
            write!(
                formatter,
                " | {:?} terminating {:b}",
                self.claims, self.terminating_claims
            )?;
        }
        for flight in &self.flights {
            write!(
                formatter,
                " | {:?} late {} age {}",
                flight.effect, flight.is_late, flight.age
            )?;
        }
        if let Some(operation) = stored {
            write!(
                formatter,
                " | {:?} started {} since {} sent {:?} turned {} undone {:?}",
                operation.work,
                age(operation.started),
                age(operation.since),
                operation.sent.map(age),
                operation.looks.turned,
                operation.looks.undone.map(age)
            )?;
        }
        write!(formatter, " | waits {:?} wrong {:?}", self.waits, self.wrong)
    }
}
