//! The safety invariants of membership operations, with one name for each violation.
//!
//! In debug builds, the state machine checks every removal against them. The model checker and the random scenarios
//! check their simulated cluster against them. The crash tests check every revision that a real API server stored.

use std::fmt;

use super::operation::{Leave, Member, Operation, Work};
use super::profile::Profile;
use super::{Clients, Effect, Event, Listed, Step, Then};
use crate::Replicas;

/// A violation of a safety invariant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Wrong {
    /// More than one member was added or removed by one write.
    SeveralAtOnce,
    /// The last member was removed.
    LastMember,
    /// A leave committed although it takes the cluster below `minReplicas`.
    BelowMinimum,
    /// A leave committed although it leaves too few members for a quorum.
    NoQuorum,
    /// A leave committed although the member's clients had not moved.
    ClientsRemain,
    /// The removed pod is not the one that was drained.
    OtherPod,
    /// Not every remaining member confirmed that the member has left.
    NotAffirmed,
    /// The removed member still serves clients.
    Serving,
    /// A leave began while another member was leaving.
    TwoLeave,
    /// An irreversible step was sent twice.
    ToldTwice,
    /// A member was forgotten although its pod exists.
    ForgottenAlive,
    /// A member was forgotten although it holds the only copy of some data.
    ForgottenWithData,
    /// A claim was deleted although its member has not left.
    ClaimDeleted,
    /// An aborted operation left an effect behind.
    Residue,
    /// An operation was aborted although the member had left.
    TakenBackTooLate,
    /// An operation ended while the removed member was still listed.
    StillListed,
    /// A member stays in the cluster but is blocked from serving clients.
    ShutOut,
    /// An operation ended although the member that left still has a pod and has not rejoined.
    LeftAlone,
}

impl fmt::Display for Wrong {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::SeveralAtOnce => "more than one member was added or removed at once",
            Self::LastMember => "the last member was removed",
            Self::BelowMinimum => "fewer members than minReplicas would remain",
            Self::NoQuorum => "too few members would remain for a quorum",
            Self::ClientsRemain => "a leave committed before the member's clients had moved",
            Self::OtherPod => "the removed pod is not the one that was drained",
            Self::NotAffirmed => "not every remaining member confirmed the leave",
            Self::Serving => "the removed member still served clients",
            Self::TwoLeave => "two members were leaving at once",
            Self::ToldTwice => "an irreversible step was sent twice",
            Self::ForgottenAlive => "a member was forgotten although its pod exists",
            Self::ForgottenWithData => "a member was forgotten although it holds the only copy of some data",
            Self::ClaimDeleted => "a claim was deleted although its member has not left",
            Self::Residue => "an aborted operation left an effect behind",
            Self::TakenBackTooLate => "an operation was aborted after its commit",
            Self::StillListed => "a member that is gone is still listed",
            Self::ShutOut => "a remaining member is blocked from serving clients",
            Self::LeftAlone => "the operation ended although the member that left has not rejoined",
        })
    }
}

/// The facts at the moment when the replicas are lowered for a member that has left (M2, M3).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Removal {
    /// The replica count before the write.
    pub from: Replicas,
    /// The replica count after the write.
    pub to: Replicas,
    /// Whether the pod to be removed is the one that was drained.
    pub is_that_pod: bool,
    /// Whether every remaining member confirms that the member has left.
    pub is_affirmed: bool,
    /// Whether the member serves no clients.
    pub is_quiet: bool,
}

impl Removal {
    /// Returns all violations, the most severe first. `SeveralAtOnce` is always returned alone.
    pub fn wrongs(self) -> Vec<Wrong> {
        if self.to.get().saturating_add(1) != self.from.get() {
            return vec![Wrong::SeveralAtOnce];
        }
        broken([
            (self.to > Replicas::ZERO, Wrong::LastMember),
            (self.is_that_pod, Wrong::OtherPod),
            (self.is_affirmed, Wrong::NotAffirmed),
            (self.is_quiet, Wrong::Serving),
        ])
    }
}

/// Returns the invariants that an irreversible action would violate, given the check that it is based on.
pub(super) fn violations_of(before: &Operation, step: &Step, event: &Event, profile: &Profile) -> Vec<Wrong> {
    let (Event::Looked(world), Work::Leave(work), Then::Act(effect)) = (event, step.operation.work, &step.then) else {
        return Vec::new();
    };
    match *effect {
        Effect::Lower { from, to } => {
            let removal = Removal {
                from,
                to,
                is_that_pod: world.subject.uid.is_none() || world.subject.uid == step.operation.member.uid,
                is_affirmed: world.drained.is_yes(),
                is_quiet: world.subject.is_quiet().is_yes(),
            };
            removal.wrongs()
        }
        Effect::Drain(_) if matches!(work, Leave::Draining { committed: true, .. }) && before.can_abort() => {
            let Operation { from, to, .. } = *before;
            let rules = [
                (to >= world.wish.floor, Wrong::BelowMinimum),
                (profile.quorum.allows_leaving(from), Wrong::NoQuorum),
                (
                    world.clients == Clients::Moved || !before.is_moving_clients(profile),
                    Wrong::ClientsRemain,
                ),
            ];
            broken(rules)
        }
        Effect::DeleteClaims => {
            let Member { ordinal, name, .. } = &before.member;
            let has_left = world.subject.uid.is_none()
                && !world.target.ordinals().contains(ordinal)
                && world.listed_by_survivors(*ordinal, name) == Listed::ByNone;
            broken([(has_left, Wrong::ClaimDeleted)])
        }
        Effect::Drain(_) | Effect::Undo(_) | Effect::Raise { .. } | Effect::Forget => Vec::new(),
    }
}

fn broken(rules: impl IntoIterator<Item = (bool, Wrong)>) -> Vec<Wrong> {
    let broken = rules.into_iter().filter(|(is_kept, _)| !is_kept);
    broken.map(|(_, wrong)| wrong).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAFE_REMOVAL: Removal = Removal {
        from: Replicas::new(3),
        to: Replicas::new(2),
        is_that_pod: true,
        is_affirmed: true,
        is_quiet: true,
    };

    #[test]
    fn m2_each_unsafe_removal_reports_its_own_violation() {
        let removal = SAFE_REMOVAL;
        assert_eq!(removal.wrongs(), []);
        let one = Replicas::new(1);
        let wrongs = [
            (Removal { to: one, ..removal }, Wrong::SeveralAtOnce),
            (
                Removal {
                    from: one,
                    to: Replicas::ZERO,
                    ..removal
                },
                Wrong::LastMember,
            ),
            (
                Removal {
                    is_that_pod: false,
                    ..removal
                },
                Wrong::OtherPod,
            ),
            (
                Removal {
                    is_affirmed: false,
                    ..removal
                },
                Wrong::NotAffirmed,
            ),
            (
                Removal {
                    is_quiet: false,
                    ..removal
                },
                Wrong::Serving,
            ),
        ];
        for (removal, wrong) in wrongs {
            assert_eq!(removal.wrongs(), [wrong]);
        }
    }

    #[test]
    fn violation_messages_match_the_snapshot() {
        let violations = [
            Wrong::SeveralAtOnce,
            Wrong::LastMember,
            Wrong::BelowMinimum,
            Wrong::NoQuorum,
            Wrong::ClientsRemain,
            Wrong::OtherPod,
            Wrong::NotAffirmed,
            Wrong::Serving,
            Wrong::TwoLeave,
            Wrong::ToldTwice,
            Wrong::ForgottenAlive,
            Wrong::ForgottenWithData,
            Wrong::ClaimDeleted,
            Wrong::Residue,
            Wrong::TakenBackTooLate,
            Wrong::StillListed,
            Wrong::ShutOut,
            Wrong::LeftAlone,
        ];
        let lines = violations.map(|violation| format!("{violation:?}: {violation}"));
        insta::assert_snapshot!(lines.join("\n"));
    }
}
