//! The operator: it looks, stores, and sends acts, which are carried out and judged here.

use autoscaler_core::Replicas;
use autoscaler_core::membership::safety::{Removal, Wrong};
use autoscaler_core::membership::{
    AbortCause, Effect, Ended, Event, Fact, Operation, Outliving, Profile, Reply, Step, Stop, Then, Work, adopt, begin,
    step_with,
};
use jiff::Timestamp;

use crate::view::uid_text;
use crate::{Claim, Cluster, Flight, HARD, Leaving, Machine, ORDINALS, Pod, SOFT, System, bounded, name, now};

/// The machine, as the operator asks it.
pub fn step(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    step_with(operation, event, profile, &outliving(profile), now)
}

/// Here the others keep whatever does not end with a pod.
fn outliving(profile: &Profile) -> Outliving {
    let steps = profile.drain.iter();
    let steps = steps.filter(|step| step.undo.is_some_and(|undo| !undo.ends_with_pod));
    Outliving(steps.map(|step| step.name.clone()).collect())
}

impl Cluster {
    /// One look, and what follows from it. Returns the operation that has ended.
    pub fn look(&mut self, machine: Machine) -> Option<(Operation, Ended)> {
        let profile = self.profile();
        let world = self.world();
        let members = self.members;
        for (at, pod) in self.pods.iter_mut().enumerate() {
            if let Some(pod) = pod {
                pod.is_in_use |= pod.is_ready && members & (1 << at) != 0;
            }
        }
        self.waits = None;
        let Some(stored) = self.stored.clone() else {
            // While it is to stop, nothing begins, and nothing is taken up either.
            let adopted = self.adopted(&profile).filter(|_| self.stop.is_none()).map(bounded);
            let begun = adopted.map_or_else(|| begin(&world, &profile, name, &self.env.id(), now()), Ok);
            self.idle = begun.as_ref().err().cloned();
            self.stored = begun.ok().map(|begun| match self.system {
                System::Leaves | System::IsForgotten => begun,
                System::IsShutOut => {
                    let world = self.world_about(usize::try_from(begun.member.ordinal).unwrap_or_default());
                    outliving(&profile).begun(begun, &world)
                }
            });
            let is_at_rest = self.stored.is_none() && self.stop.is_none() && self.wiped.is_none();
            if self.system == System::IsShutOut && is_at_rest {
                let there = self.ordinals().take_while(|at| self.pods[*at].is_some()).count();
                let there = u8::try_from(there).unwrap_or(u8::MAX);
                self.settled = self.settled.min(self.replicas).max(there);
            }
            return None;
        };
        let step = machine(&stored, &Event::Looked(Box::new(world)), &profile, now());
        self.stored = Some(bounded(step.operation));
        match step.then {
            Then::Act(effect) => self.send(&stored, effect),
            Then::Look => {}
            Then::Wait(wait) => self.waits = Some(wait),
            Then::End(ended) => {
                self.judge_end(&stored, ended);
                self.stored = None;
                return Some((stored, ended));
            }
        }
        None
    }

    /// What is left of an operation of which no status tells, of the highest pod that has something of it.
    fn adopted(&self, profile: &Profile) -> Option<Operation> {
        let mut ordinals = (0..ORDINALS).rev();
        ordinals.find_map(|at| {
            let ordinal = u32::try_from(at).unwrap_or(u32::MAX);
            let mut world = self.world_about(at);
            if at < self.ordinals().start + usize::from(self.settled) {
                world.residue.fill(Fact::No);
            }
            adopt(&world, profile, ordinal, name, &self.env.id(), now())
        })
    }

    pub(crate) fn send(&mut self, operation: &Operation, effect: Effect) {
        let ordinal = u8::try_from(operation.member.ordinal).unwrap_or_default();
        let at = usize::from(ordinal);
        let pod = self.pods.get(at).copied().flatten();
        if effect == Effect::Forget && pod.is_some() {
            self.find(Wrong::ForgottenAlive);
        }
        self.flights.push(Flight {
            effect,
            ordinal,
            uid: pod.map(|pod| pod.uid),
            wrong: self.wrong_with(operation, effect, at),
            is_late: false,
            is_stale: false,
            age: 0,
        });
    }

    /// Only the first wrong counts: others follow from it.
    fn find(&mut self, wrong: Wrong) {
        self.wrong.get_or_insert(wrong);
    }

    /// What is wrong with a removal at the moment at which it is sent.
    fn wrong_with(&self, operation: &Operation, effect: Effect, at: usize) -> Option<Wrong> {
        let Effect::Lower { from, to } = effect else {
            return None;
        };
        let pod = self.pods.get(at).copied().flatten();
        let told = operation.member.uid.as_ref();
        let is_other = |pod: Pod| told.is_some_and(|uid| *uid != uid_text(at, pod.uid));
        let removal = Removal {
            from,
            to,
            is_that_pod: !pod.is_some_and(is_other),
            is_affirmed: self.is_drained(at),
            is_quiet: !pod.is_some_and(|pod| pod.is_ready),
        };
        removal.wrongs().first().copied()
    }

    pub(crate) fn deliver(&mut self, index: usize, machine: Machine) {
        let flight = self.flights.remove(index);
        let at = usize::from(flight.ordinal);
        let is_that_pod = self.pods[at].is_some_and(|pod| Some(pod.uid) == flight.uid && pod.is_up);
        match flight.effect {
            Effect::Drain(SOFT) if self.system == System::IsShutOut => self.shut_out(at, true),
            Effect::Undo(SOFT) if self.system == System::IsShutOut => self.shut_out(at, false),
            Effect::Drain(SOFT) if is_that_pod => self.with(at, |pod, _| {
                if pod.leaving == Leaving::No {
                    (pod.leaving, pod.is_ready) = (Leaving::Soft, false);
                }
            }),
            Effect::Drain(HARD) if is_that_pod && self.is_member(at) => self.hard(at),
            Effect::Undo(SOFT) if is_that_pod => self.with(at, |pod, _| {
                if pod.leaving == Leaving::Soft {
                    pod.leaving = Leaving::No;
                }
            }),
            Effect::Drain(_) | Effect::Undo(_) => {}
            Effect::Lower { from, to } => self.lowered(&flight, from, to),
            Effect::Raise { from, to } => {
                if to.get() != from.get() + 1 {
                    self.find(Wrong::SeveralAtOnce);
                }
                if u32::from(self.replicas) == from.get() && !flight.is_stale {
                    self.set_replicas(u8::try_from(to.get()).unwrap_or(u8::MAX));
                }
            }
            Effect::Forget => self.forgotten(at),
        }
        if !flight.is_late {
            // Whoever forgets a member is asked whether that is done; of every other act only looks tell.
            let reply = if flight.effect == Effect::Forget {
                Reply::Expected
            } else {
                Reply::Unclear
            };
            self.replied(reply, machine);
        }
    }

    /// The member understands what was sent last, and does not do it.
    pub(crate) fn refused(&mut self, machine: Machine) {
        self.flights.pop();
        self.replied(Reply::Refused, machine);
    }

    fn replied(&mut self, reply: Reply, machine: Machine) {
        if let Some(stored) = &self.stored {
            let step = machine(stored, &Event::Replied(reply), &self.profile(), now());
            self.stored = Some(bounded(step.operation));
        }
    }

    pub(crate) fn hard(&mut self, at: usize) {
        if (0..ORDINALS).any(|other| other != at && self.pods[other].is_some_and(|pod| pod.leaving == Leaving::Hard)) {
            self.find(Wrong::TwoLeave);
        }
        let may_be_told_again = self.system == System::IsForgotten;
        if self.pods[at].is_some_and(|pod| pod.leaving == Leaving::Hard) && !may_be_told_again {
            self.find(Wrong::ToldTwice);
        }
        if self.members & !(1 << at) == 0 {
            self.find(Wrong::LastMember);
        }
        self.with(at, |pod, _| (pod.leaving, pod.is_ready) = (Leaving::Hard, false));
    }

    pub(crate) fn lowered(&mut self, flight: &Flight, from: Replicas, to: Replicas) {
        if u32::from(self.replicas) != from.get() {
            return;
        }
        if let Some(wrong) = flight.wrong {
            self.find(wrong);
        }
        self.set_replicas(u8::try_from(to.get()).unwrap_or(u8::MAX));
    }

    pub(crate) fn forgotten(&mut self, at: usize) {
        // To forget a member that runs is to ask it to leave softly: its listeners are closed.
        if self.pods[at].is_some() {
            return;
        }
        let is_in_use = matches!(self.claims[at], Claim::Held { is_in_use: true, .. });
        if is_in_use && self.is_member(at) && self.allowed & (1 << at) == 0 {
            self.find(Wrong::ForgottenWithData);
        }
        self.members &= !(1 << at);
    }

    /// What an operation leaves behind when it says it is at its end.
    pub(crate) fn judge_end(&mut self, operation: &Operation, ended: Ended) {
        let at = usize::try_from(operation.member.ordinal).unwrap_or_default();
        let uid = operation.member.uid.clone();
        let pod = self.pods.get(at).copied().flatten();
        let is_that_pod = pod.is_some_and(|pod| Some(uid_text(at, pod.uid)) == uid);
        let is_leave = matches!(operation.work, Work::Leave(_));
        // Of one that sent nothing it is what an operation before it left, whose record was lost.
        let residue = operation.reached > 0 && pod.is_some_and(|pod| pod.leaving != Leaving::No && pod.is_up);
        match ended {
            // Whatever is left goes with it.
            Ended::Aborted(AbortCause::TargetGoing) => {}
            Ended::Aborted(_) if is_leave && is_that_pod && residue => {
                self.find(Wrong::Residue);
            }
            Ended::Aborted(_) if is_leave && is_that_pod && !self.is_member(at) && operation.reached > HARD => {
                self.find(Wrong::TakenBackTooLate);
            }
            Ended::Done if is_leave && self.is_member(at) && !self.ordinals().contains(&at) => {
                self.find(Wrong::StillListed);
            }
            Ended::Overtaken if is_leave && is_that_pod && residue && self.ordinals().contains(&at) => {
                self.find(Wrong::ShutOut);
            }
            // A person may give it up, and look after the rest.
            Ended::Overtaken if !self.is_member(at) && self.stop != Some(Stop::Deleted) => {
                self.find(Wrong::LeftAlone);
            }
            Ended::Done | Ended::Aborted(_) | Ended::Withdrawn | Ended::Overtaken => {}
        }
    }
}
