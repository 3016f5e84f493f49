//! Whom to ask whether anything is left of an operation of which no status tells (M13): every pod once, the highest first, for it is the
//! one that may be in the middle of leaving. Pure.
//!
//! What outlives a pod, such as its name on a list, may stand there because a person wants it so. It counts as left over only of a pod that
//! was not there when the cluster was at rest the last time (M21).

use std::ops::Range;

use autoscaler_core::Replicas;
use autoscaler_core::membership::{Fact, TargetState, World};

/// Who was asked already.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Leftovers {
    /// Nobody.
    #[default]
    Unknown,
    /// The pod at this ordinal, and all above it.
    NoneFrom(u32),
    /// Everybody.
    None,
}

impl Leftovers {
    /// The ordinal that the next look is about, of these; none of none.
    pub(crate) fn next(self, ordinals: &Range<u32>) -> Option<u32> {
        let highest = ordinals.clone().next_back()?;
        match self {
            Self::NoneFrom(asked) if asked > ordinals.start => Some(highest.min(asked - 1)),
            Self::Unknown | Self::NoneFrom(_) | Self::None => Some(highest),
        }
    }

    /// After a look about this one that found nothing. Where several have come since the cluster was at rest, the others are asked too.
    #[must_use]
    pub(crate) fn without(self, asked: u32, target: &TargetState, settled: Settled) -> Self {
        let ordinals = target.ordinals();
        let is_next_new = asked > ordinals.start && settled.is_new(asked - 1, target);
        match self {
            Self::None if is_next_new => Self::NoneFrom(asked),
            Self::None => Self::None,
            Self::Unknown | Self::NoneFrom(_) if asked <= ordinals.start => Self::None,
            Self::Unknown | Self::NoneFrom(_) => Self::NoneFrom(asked),
        }
    }
}

/// So many members were there at rest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Settled(Replicas);

impl Settled {
    /// Everybody may have been shut out by an operation of which no status tells.
    pub(crate) const NOBODY: Self = Self(Replicas::ZERO);

    /// As the status has it. Without one nothing was ever done here.
    pub(crate) fn of(last_replicas: Option<Replicas>) -> Self {
        Self(last_replicas.unwrap_or(Replicas::new(u32::MAX)))
    }

    /// Whether a pod has come since.
    pub(crate) fn is_new(self, ordinal: u32, target: &TargetState) -> bool {
        ordinal.saturating_sub(target.first_ordinal) >= self.0.get()
    }

    /// After a look at rest. Those that are still to come have not been asked, and what was sent before the status was lost may still put
    /// a name there.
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

/// Of what is left of steps, leaves out what a person may want there.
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
            replicas: Replicas::new(ordinals.end - ordinals.start),
            first_ordinal: ordinals.start,
            is_settled: true,
            is_going: false,
        }
    }

    #[test]
    fn m13_every_pod_is_asked_once_from_the_highest_down() {
        let (mut leftovers, ordinals) = (Leftovers::default(), 10..13);
        let (target, settled) = (target(&ordinals), Settled(Replicas::new(3)));
        let mut asked = Vec::new();
        while leftovers != Leftovers::None {
            let next = leftovers.next(&ordinals).unwrap();
            asked.push(next);
            leftovers = leftovers.without(next, &target, settled);
        }
        assert_eq!(asked, [12, 11, 10]);
        // And then the one that would leave next.
        assert_eq!(leftovers.next(&ordinals), Some(12));
        assert_eq!(leftovers.without(12, &target, settled), Leftovers::None);
    }

    #[test]
    fn m21_of_several_pods_that_somebody_else_made_each_is_asked() {
        let (settled, target) = (Settled::of(Some(Replicas::new(2))), target(&(0..4)));
        let new: Vec<u32> = (0..4).filter(|ordinal| settled.is_new(*ordinal, &target)).collect();
        assert_eq!(new, [2, 3]);
        let asked = Leftovers::None.without(3, &target, settled);
        assert_eq!(asked.next(&(0..4)), Some(2));
        // One that the operator has added is asked like the highest at any time.
        let of_three = Settled(Replicas::new(3));
        assert_eq!(Leftovers::None.without(3, &target, of_three), Leftovers::None);
    }

    #[test]
    fn m13_pods_may_come_and_go_meanwhile() {
        let asked = Leftovers::NoneFrom(4);
        assert_eq!(asked.next(&(0..9)), Some(3));
        assert_eq!(asked.next(&(0..2)), Some(1));
        assert_eq!(asked.next(&(0..0)), None);
        assert_eq!(asked.next(&(7..9)), Some(8));
    }
}
