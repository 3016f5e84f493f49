//! Searches for leftovers: effects of an operation that the status does not record, for example after a lost status
//! (M13).
//!
//! Each pod is checked once, from the highest ordinal down, because the highest is the most likely to be leaving.
//!
//! Some effects outlive a pod, such as its name on an exclusion list. The user may have set such an effect
//! deliberately. So it counts as a leftover only if the pod did not exist in the last steady state (M21).

use std::ops::Range;

use autoscaler_core::Replicas;
use autoscaler_core::membership::{Fact, TargetState, World};

/// The progress of the search for leftovers: effects of drain steps that the status does not record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Leftovers {
    /// No pod has been checked.
    #[default]
    Unknown,
    /// The pod with this ordinal and all higher ones have no leftovers.
    NoneFrom(u32),
    /// No pod has leftovers.
    None,
}

impl Leftovers {
    /// Returns the ordinal to check next. Returns `None` if the target has no replicas.
    pub(crate) fn next(self, ordinals: &Range<u32>) -> Option<u32> {
        let highest = ordinals.clone().next_back()?;
        match self {
            Self::NoneFrom(checked) if checked > ordinals.start => Some(highest.min(checked - 1)),
            Self::Unknown | Self::NoneFrom(_) | Self::None => Some(highest),
        }
    }

    /// Returns the progress after a check of the pod `checked` found no leftovers. If several pods were added since the
    /// last steady state, the search continues with the lower ones.
    #[must_use]
    pub(crate) fn without(self, checked: u32, target: &TargetState, settled: Settled) -> Self {
        let ordinals = target.ordinals();
        let is_next_new = checked > ordinals.start && settled.is_new(checked - 1, target);
        match self {
            Self::None if is_next_new => Self::NoneFrom(checked),
            Self::None => Self::None,
            Self::Unknown | Self::NoneFrom(_) if checked <= ordinals.start => Self::None,
            Self::Unknown | Self::NoneFrom(_) => Self::NoneFrom(checked),
        }
    }
}

/// The member count in the last steady state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Settled(Replicas);

impl Settled {
    /// A count of zero, so that every pod is treated as new. It is used after the status was lost, because a lost
    /// operation may have put any name on an exclusion list.
    pub(crate) const NONE: Self = Self(Replicas::ZERO);

    /// Starts from `status.lastReplicas`. If it is unset, the operator has never acted on the target, and no pod is
    /// new.
    pub(crate) fn new(last_replicas: Option<Replicas>) -> Self {
        Self(last_replicas.unwrap_or(Replicas::new(u32::MAX)))
    }

    /// Returns whether the pod was added after the last steady state.
    pub(crate) fn is_new(self, ordinal: u32, target: &TargetState) -> bool {
        ordinal.saturating_sub(target.first_ordinal) >= self.0.get()
    }

    /// Returns the member count to remember after a check in steady state. Pods that do not exist yet are not counted,
    /// because they were not checked. The count does not change while a request from before a status loss may still
    /// arrive.
    #[must_use]
    pub(crate) fn after(self, world: &World) -> Self {
        if world.is_record_lost {
            return self;
        }
        let target = &world.target;
        let there = target.ordinals().take_while(|ordinal| world.pod(*ordinal).is_some());
        let there = there.zip(1..).last().map_or(0, |(_, count)| count);
        Self(self.0.min(target.replicas).max(Replicas::new(there)))
    }
}

/// Ignores the leftover effects of the drain steps in `outliving`, because the user may have set those effects
/// deliberately.
pub(crate) fn disregard(residue: &mut [Fact], outliving: impl Iterator<Item = usize>) {
    for index in outliving {
        if let Some(residue) = residue.get_mut(index) {
            *residue = Fact::No;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(ordinals: &Range<u32>) -> TargetState {
        TargetState {
            uid: String::new(),
            generation: 1,
            replicas: Replicas::new(ordinals.end - ordinals.start),
            first_ordinal: ordinals.start,
            is_settled: true,
            is_going: false,
        }
    }

    #[test]
    fn m13_leftover_search_checks_each_pod_once_starting_at_the_highest_ordinal() {
        let (mut leftovers, ordinals) = (Leftovers::default(), 10..13);
        let (target, settled) = (target(&ordinals), Settled(Replicas::new(3)));
        let mut checked = Vec::new();
        while leftovers != Leftovers::None {
            let next = leftovers.next(&ordinals).unwrap();
            checked.push(next);
            leftovers = leftovers.without(next, &target, settled);
        }
        assert_eq!(checked, [12, 11, 10]);
        // After the search, checks go to the pod that would leave next.
        assert_eq!(leftovers.next(&ordinals), Some(12));
        assert_eq!(leftovers.without(12, &target, settled), Leftovers::None);
    }

    #[test]
    fn m21_leftover_search_checks_each_pod_that_another_writer_added() {
        let (settled, target) = (Settled::new(Some(Replicas::new(2))), target(&(0..4)));
        let new: Vec<u32> = (0..4).filter(|ordinal| settled.is_new(*ordinal, &target)).collect();
        assert_eq!(new, [2, 3]);
        let checked = Leftovers::None.without(3, &target, settled);
        assert_eq!(checked.next(&(0..4)), Some(2));
        // If only one pod is new, it has the highest ordinal. That pod is always checked, so no search is needed.
        let of_three = Settled(Replicas::new(3));
        assert_eq!(Leftovers::None.without(3, &target, of_three), Leftovers::None);
    }

    #[test]
    fn m13_leftover_search_continues_after_the_replica_count_changes() {
        let checked = Leftovers::NoneFrom(4);
        assert_eq!(checked.next(&(0..9)), Some(3));
        assert_eq!(checked.next(&(0..2)), Some(1));
        assert_eq!(checked.next(&(0..0)), None);
        assert_eq!(checked.next(&(7..9)), Some(8));
    }
}
