//! Deletes the PersistentVolumeClaims of a member that has left, because no new member could join on them (M26).
//!
//! The proof says that the member's claims hold nothing of value. So the operation stores their UIDs when it lowers the
//! replicas, and drops them as soon as another pod may have used them.

use super::super::operation::{Claim, Reply};
use super::super::world::{Fact, Stop};
use super::super::{Effect, Step, Wait, act, has_passed, wait};
use super::Leaving;

impl Leaving<'_> {
    /// Returns the claims that this check's proof applies to, for the write that lowers the replicas.
    pub(super) fn proven_claims(self) -> Vec<Claim> {
        let (subject, target) = (&self.world.subject, &self.world.target);
        // Only a pod that mounts a claim keeps it from being replaced.
        if subject.uid != self.operation.member.uid {
            return Vec::new();
        }
        let claim = |uid: &String| Claim {
            uid: uid.clone(),
            generation: target.generation + 1,
        };
        subject.claims.iter().map(claim).collect()
    }

    /// Returns the stored claims that no pod can have used since the proof.
    ///
    /// Raising the replicas and lowering them again takes two generations, so it shows even if no operator was running.
    pub(super) fn unused_claims(self) -> Vec<Claim> {
        let (operation, target) = (self.operation, &self.world.target);
        let mut claims = operation.claims.clone();
        claims.retain(|claim| target.uid == operation.target && target.generation - 1 <= claim.generation);
        if !target.ordinals().contains(&operation.member.ordinal) {
            for claim in &mut claims {
                claim.generation = target.generation;
            }
        }
        claims
    }

    /// Returns the next step toward deleting the claims, or `None` if they are gone or must stay. The member's pod must
    /// be gone, and no member may list it.
    pub(super) fn delete_claims(self) -> Option<Step> {
        let Self {
            operation,
            world,
            profile,
            now,
            ..
        } = self;
        operation.claims_among(&world.subject.claims).next()?;
        // A cluster that drops every stopped member kept new data from this one only while these steps were in effect.
        let places = self.outliving.places(&operation.plan.steps);
        let was_excluded = Fact::all(places.map(|at| world.residue.get(at).copied().unwrap_or(Fact::Unknown)));
        let is_refused = operation
            .attempt
            .is_some_and(|attempt| attempt.reply == Some(Reply::Refused));
        let is_overdue =
            world.wish.stop == Some(Stop::Deleted) || has_passed(Some(operation.since), profile.times.stall, now);
        if was_excluded.is_no() || is_refused && is_overdue {
            return None;
        }
        Some(if !was_excluded.is_yes() || !world.is_in_order() {
            // An unhealthy cluster may lack something that is on these claims.
            wait(operation, Wait::Agreement)
        } else if is_refused && !operation.is_due(profile.times.retry, now) {
            wait(operation, Wait::ClaimsDeleted)
        } else {
            act(operation.with_attempt(now), Effect::DeleteClaims)
        })
    }
}
