//! The modeled operator. It runs membership checks, stores the operation and sends requests. This module also executes
//! those requests and checks their safety.

use autoscaler_core::Replicas;
use autoscaler_core::membership::safety::{Removal, Wrong};
use autoscaler_core::membership::{
    AbortCause, Effect, Ended, Event, Fact, Operation, Outliving, Profile, Reply, Step, Stop, Then, Work, adopt, begin,
};
use jiff::Timestamp;

use crate::view::uid_text;
use crate::{Claim, Cluster, Flight, HARD, Leaving, Machine, ORDINALS, Pod, SOFT, System, bounded, name, now};

/// Runs one step of the real state machine, as the operator calls it.
pub fn step(operation: &Operation, event: &Event, profile: &Profile, now: Timestamp) -> Step {
    autoscaler_core::membership::step(operation, event, profile, &outliving(profile), None, now)
}

/// Returns the steps whose effect outlives the pod. In this model, the other members store every such effect.
fn outliving(profile: &Profile) -> Outliving {
    let steps = profile.drain.iter();
    let steps = steps.filter(|step| step.undo.is_some_and(|undo| !undo.ends_with_pod));
    Outliving(steps.map(|step| step.name.clone()).collect())
}

impl Cluster {
    /// Runs one membership check and acts on it. Returns the operation and its outcome if it has ended.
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
            // While `stop` is set, the operator neither begins nor adopts an operation.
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
            let is_steady = self.stored.is_none() && self.stop.is_none() && self.wiped.is_none();
            if self.system == System::IsShutOut && is_steady {
                let there = self.ordinals().take_while(|at| self.pods[*at].is_some()).count();
                let there = u8::try_from(there).unwrap_or(u8::MAX);
                self.settled = self.settled.min(self.replicas).max(there);
            }
            return None;
        };
        let is_needed = world.wish.asked > Some(stored.to) && matches!(stored.work, Work::Leave(_));
        let step = machine(&stored, &Event::Looked(Box::new(world)), &profile, now());
        let commits = stored.can_abort() && !step.operation.can_abort() && matches!(step.then, Then::Act(_));
        self.has_overruled_load |= is_needed && commits && !matches!(step.then, Then::Act(Effect::Undo(_)));
        if step.operation.claims.is_empty() {
            self.generation = 0;
        }
        self.stored = Some(bounded(step.operation));
        match step.then {
            Then::Act(effect) => self.send(&stored, effect),
            Then::Look => {}
            Then::Wait(wait) => self.waits = Some(wait),
            Then::End(ended) => {
                self.check_end(&stored, ended);
                self.stored = None;
                (self.clients, self.is_move_stalled) = (self.env.clients, false);
                return Some((stored, ended));
            }
        }
        None
    }

    /// Returns an operation that adopts the leftovers of one whose status was lost, on the highest pod that has any.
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
            self.record_violation(Wrong::ForgottenAlive);
        }
        if effect == Effect::Drain(HARD) && self.clients > 0 {
            self.record_violation(Wrong::ClientsRemain);
        }
        let uid = if effect == Effect::DeleteClaims {
            Some(self.claim_uid(at))
        } else {
            pod.map(|pod| pod.uid)
        };
        self.flights.push(Flight {
            effect,
            ordinal,
            uid,
            wrong: self.removal_violation(operation, effect, at),
            is_late: false,
            is_stale: false,
            age: 0,
        });
    }

    /// Records a safety violation. Only the first counts, because later ones follow from it.
    fn record_violation(&mut self, wrong: Wrong) {
        self.wrong.get_or_insert(wrong);
    }

    /// Returns the safety violation of a removal that is sent now, if it has one.
    fn removal_violation(&self, operation: &Operation, effect: Effect, at: usize) -> Option<Wrong> {
        let Effect::Lower { from, to } = effect else {
            return None;
        };
        let pod = self.pods.get(at).copied().flatten();
        let drained_uid = operation.member.uid.as_ref();
        let is_other = |pod: Pod| drained_uid.is_some_and(|uid| *uid != uid_text(at, pod.uid));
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
            Effect::DeleteClaims if flight.uid == Some(self.claim_uid(at)) => self.claim_deleted(at),
            Effect::Drain(_) | Effect::Undo(_) | Effect::DeleteClaims => {}
            Effect::Lower { from, to } => self.lowered(&flight, from, to),
            Effect::Raise { from, to } => {
                if to.get() != from.get() + 1 {
                    self.record_violation(Wrong::SeveralAtOnce);
                }
                if u32::from(self.replicas) == from.get() && !flight.is_stale {
                    self.set_replicas(u8::try_from(to.get()).unwrap_or(u8::MAX));
                }
            }
            Effect::Forget => self.forgotten(at),
        }
        if !flight.is_late {
            // Only a forget request is confirmed by its response. The result of other acts shows in later checks.
            let reply = if flight.effect == Effect::Forget {
                Reply::Expected
            } else {
                Reply::Unclear
            };
            self.replied(reply, machine);
        }
    }

    /// Makes the member reject the last request.
    pub(crate) fn reject_last_request(&mut self, machine: Machine) {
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
            self.record_violation(Wrong::TwoLeave);
        }
        let is_repeatable = self.system == System::IsForgotten;
        if self.pods[at].is_some_and(|pod| pod.leaving == Leaving::Hard) && !is_repeatable {
            self.record_violation(Wrong::ToldTwice);
        }
        if self.members & !(1 << at) == 0 {
            self.record_violation(Wrong::LastMember);
        }
        self.with(at, |pod, _| (pod.leaving, pod.is_ready) = (Leaving::Hard, false));
    }

    pub(crate) fn lowered(&mut self, flight: &Flight, from: Replicas, to: Replicas) {
        if u32::from(self.replicas) != from.get() {
            return;
        }
        if let Some(wrong) = flight.wrong {
            self.record_violation(wrong);
        }
        self.set_replicas(u8::try_from(to.get()).unwrap_or(u8::MAX));
    }

    pub(crate) fn forgotten(&mut self, at: usize) {
        // For a running member, a forget request is only a soft leave, so the member is not removed.
        if self.pods[at].is_some() {
            return;
        }
        let is_in_use = matches!(self.claims[at], Claim::Held { is_in_use: true, .. });
        if is_in_use && self.is_member(at) && self.allowed & (1 << at) == 0 {
            self.record_violation(Wrong::ForgottenWithData);
        }
        self.members &= !(1 << at);
    }

    fn claim_deleted(&mut self, at: usize) {
        let is_in_use = match self.pods[at] {
            Some(pod) => pod.is_in_use,
            None => self.is_member(at) || matches!(self.claims[at], Claim::Held { is_in_use: true, .. }),
        };
        if is_in_use {
            self.record_violation(Wrong::ClaimDeleted);
        }
        self.delete_claim(at);
    }

    /// Checks the state that an operation leaves behind when it ends.
    pub(crate) fn check_end(&mut self, operation: &Operation, ended: Ended) {
        let at = usize::try_from(operation.member.ordinal).unwrap_or_default();
        let uid = operation.member.uid.clone();
        let pod = self.pods.get(at).copied().flatten();
        let is_that_pod = pod.is_some_and(|pod| Some(uid_text(at, pod.uid)) == uid);
        let is_leave = matches!(operation.work, Work::Leave(_));
        // If the operation sent nothing, any residue comes from an earlier operation whose record was lost.
        let residue = operation.reached > 0 && pod.is_some_and(|pod| pod.leaving != Leaving::No && pod.is_up);
        match ended {
            // Any residue is deleted with the target.
            Ended::Aborted(AbortCause::TargetGoing) => {}
            Ended::Aborted(_) if is_leave && is_that_pod && residue => {
                self.record_violation(Wrong::Residue);
            }
            Ended::Aborted(_) if is_leave && is_that_pod && !self.is_member(at) && operation.reached > HARD => {
                self.record_violation(Wrong::TakenBackTooLate);
            }
            Ended::Done if is_leave && self.is_member(at) && !self.ordinals().contains(&at) => {
                self.record_violation(Wrong::StillListed);
            }
            Ended::Overtaken if is_leave && is_that_pod && residue && self.ordinals().contains(&at) => {
                self.record_violation(Wrong::ShutOut);
            }
            // The user has added a pod and is removing it again. Stale lists can show it as a member, so the operator must
            // assume that it holds data.
            Ended::Overtaken if pod.is_some() && !is_that_pod && !self.ordinals().contains(&at) => {}
            // The user may abandon the operation by deleting the autoscaler, and then handles the rest.
            Ended::Overtaken if !self.is_member(at) && self.stop != Some(Stop::Deleted) => {
                self.record_violation(Wrong::LeftAlone);
            }
            Ended::Done | Ended::Aborted(_) | Ended::Withdrawn | Ended::Overtaken => {}
        }
    }
}
