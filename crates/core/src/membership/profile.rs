//! The parts of a membership profile that the state machine needs. How to send a request or read a fact is up to the
//! caller.

use crate::{Replicas, Seconds};

/// The description of one kind of clustered system.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Profile {
    /// The digest of the whole profile. An operation stores it to detect edits (M9).
    pub digest: String,
    /// The steps that make a member leave, in order.
    pub drain: Vec<DrainStep>,
    /// The name of the drain step before which the member's clients are moved, if they are (M24).
    pub move_before: Option<String>,
    /// Whether the profile has a request to forget a member that is gone but still listed.
    pub can_forget: bool,
    /// Whether the profile has a metric for the progress of a drain.
    pub has_progress: bool,
    /// The member counts that are allowed in steady state (M20).
    pub sizes: Sizes,
    /// The quorum that the cluster needs.
    pub quorum: Quorum,
    /// The timeouts and delays.
    pub times: Times,
}

/// One step of the drain.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct DrainStep {
    /// The step's name in the profile.
    pub name: String,
    /// Whether the step is irreversible. The operator assumes that such a step may have taken effect as soon as it has
    /// stored the intent to send it (M1).
    pub commits: bool,
    /// Whether the step may be sent again until it is known to be done.
    pub is_repeatable: bool,
    /// The undo of the step, if it has one.
    pub undo: Option<Undo>,
}

/// The properties of a drain step's undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Undo {
    /// Whether the step's effect is only in the pod's memory, so it needs no undo once the pod is gone (M7).
    pub ends_with_pod: bool,
}

/// The member counts that a cluster may have in steady state.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Sizes {
    /// Any member count.
    Any,
    /// Only odd counts, because an even count tolerates no more failures than the odd count below it.
    Odd,
    /// Only these counts, in ascending order.
    List(Vec<Replicas>),
}

/// The number of healthy members that a cluster needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Quorum {
    /// One member is enough.
    One,
    /// More than half of the members are needed.
    Majority {
        /// Whether the cluster may scale down from two members to one.
        down_to_one: bool,
    },
}

/// The timeouts and delays of a profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Times {
    /// The time that a membership change takes to reach every member.
    pub gossip: Seconds,
    /// The time without progress after which a step counts as stalled.
    pub stall: Seconds,
    /// The deadline for a whole operation. After it, an operation that has not committed is aborted.
    pub total: Seconds,
    /// The delay between two attempts at an action.
    pub retry: Seconds,
    /// The time for which every check must find the member drained. With zero, one check is enough.
    pub confirm: Seconds,
    /// The maximum time that a request may be in flight. Until it has passed, a request that shows no effect may still
    /// take effect.
    pub in_flight: Seconds,
    /// The time for which the cluster must be healthy and in agreement before an operation ends.
    pub settle: Seconds,
}

impl Sizes {
    /// Rounds a desired count up to the next allowed member count within the bounds. If there is none, rounds it down
    /// to the largest such count (M20).
    pub fn fit(&self, wish: Replicas, floor: Replicas, ceiling: Replicas) -> Option<Replicas> {
        let wish = wish.clamp(floor, ceiling.max(floor));
        let allowed = |size: &Replicas| self.allows(*size) && (floor..=ceiling).contains(size);
        match self {
            Self::Any => Some(wish),
            Self::Odd => {
                let near = [
                    wish,
                    Replicas::new(wish.get().saturating_add(1)),
                    Replicas::new(wish.get().saturating_sub(1)),
                ];
                near.into_iter().find(allowed)
            }
            Self::List(sizes) => {
                let mut fitting = sizes.iter().copied().filter(allowed);
                let up = fitting.clone().find(|size| *size >= wish);
                up.or_else(|| fitting.next_back())
            }
        }
    }

    /// Returns whether the cluster may have this member count in steady state.
    pub fn allows(&self, size: Replicas) -> bool {
        match self {
            Self::Any => true,
            Self::Odd => size.get() % 2 == 1,
            Self::List(sizes) => sizes.contains(&size),
        }
    }
}

impl Quorum {
    /// Returns whether `left` out of `members` members are too few for a quorum.
    pub fn is_lost(self, left: usize, members: usize) -> bool {
        matches!(self, Self::Majority { .. }) && left * 2 <= members
    }

    /// Returns whether one member may leave a healthy cluster of `from` members.
    pub fn allows_leaving(self, from: Replicas) -> bool {
        match self {
            Self::One => from.get() > 1,
            Self::Majority { down_to_one } => from.get() > 2 || (from.get() == 2 && down_to_one),
        }
    }
}
