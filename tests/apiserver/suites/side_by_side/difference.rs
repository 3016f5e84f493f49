//! The intended differences from the HPA's decisions. A test checks that `docs/concepts.md` covers each.

use std::fmt;

/// One rule of the operator that replaces a rule of the HPA.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Difference {
    ExactNumbers,
    ReadyReplicas,
    SpecReplicas,
    NegativeIsNoLoad,
    DoubtfulReadings,
    GapsAreRemembered,
    OneSidedStart,
    Runs,
    OnePath,
    ChangesAreKept,
    ForeignChanges,
    CorrectedAndDecided,
    PodsShrinkFromSpec,
    PodsGrowFromSpec,
    ForeignSamples,
    YoungPods,
    SucceededPods,
    SamplesOfRemoved,
    SurgeIsNoCapacity,
    WindowOfMeasuredPods,
}

impl Difference {
    pub(crate) const ALL: [Self; 20] = [
        Self::ExactNumbers,
        Self::ReadyReplicas,
        Self::SpecReplicas,
        Self::NegativeIsNoLoad,
        Self::DoubtfulReadings,
        Self::GapsAreRemembered,
        Self::OneSidedStart,
        Self::Runs,
        Self::OnePath,
        Self::ChangesAreKept,
        Self::ForeignChanges,
        Self::CorrectedAndDecided,
        Self::PodsShrinkFromSpec,
        Self::PodsGrowFromSpec,
        Self::ForeignSamples,
        Self::YoungPods,
        Self::SucceededPods,
        Self::SamplesOfRemoved,
        Self::SurgeIsNoCapacity,
        Self::WindowOfMeasuredPods,
    ];

    /// Describes the inputs on which the decisions differ.
    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::ExactNumbers => "binary64 and exact numbers round differently (K5 to K9)",
            Self::ReadyReplicas => "value target, ready pods are not spec.replicas (R8, R9)",
            Self::SpecReplicas => "averageValue target, status.replicas is not spec.replicas (R7)",
            Self::NegativeIsNoLoad => "averageValue target, the load is negative (R6)",
            Self::DoubtfulReadings => "a reading is stale or partial (R1 to R3)",
            Self::GapsAreRemembered => "a reading failed within the window (R11, R14)",
            Self::OneSidedStart => "younger than the scaleUp window (K19)",
            Self::Runs => "a recommendation is a tenth of a window too old (R13)",
            Self::OnePath => "without behavior (K14, K17)",
            Self::ChangesAreKept => "a change is older than the longest period of its own direction, not of the other",
            Self::ForeignChanges => "another client changed the replica count (R14)",
            Self::CorrectedAndDecided => "the replica count was outside the bounds (R12)",
            Self::PodsShrinkFromSpec => "per pod, less load, more pods than spec.replicas (R9)",
            Self::PodsGrowFromSpec => "per pod, more load, the pods are fewer than spec.replicas (R9)",
            Self::ForeignSamples => "per pod, a sample of a pod that is not there (R10)",
            Self::YoungPods => "per pod, a pod is younger than its sample (R10)",
            Self::SucceededPods => "per pod, a pod has succeeded (R10)",
            Self::SamplesOfRemoved => "per pod, less load, a sample from before replicas were removed (R10)",
            Self::SurgeIsNoCapacity => "per pod, more load, the pods are more than spec.replicas (R18)",
            Self::WindowOfMeasuredPods => "per pod, a pod was young or had no sample within the window (R10)",
        }
    }

    const fn bit(self) -> u32 {
        1 << self as u32
    }
}

/// A set of differences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) struct Differences(u32);

impl Differences {
    /// No differences: the HPA's own behavior.
    pub(crate) const NONE: Self = Self(0);

    pub(crate) fn all() -> Self {
        Difference::ALL.into_iter().fold(Self::NONE, Self::and)
    }

    #[must_use]
    pub(crate) const fn and(self, difference: Difference) -> Self {
        Self(self.0 | difference.bit())
    }

    #[must_use]
    pub(crate) const fn without(self, difference: Difference) -> Self {
        Self(self.0 & !difference.bit())
    }

    pub(crate) const fn has(self, difference: Difference) -> bool {
        self.0 & difference.bit() != 0
    }

    pub(crate) const fn len(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns all sets of one, two and three differences, smallest first.
    pub(crate) fn small() -> Vec<Self> {
        let mut sets = vec![Self::NONE];
        let mut begin = 0;
        for _ in 0..3 {
            let smaller = sets[begin..].to_vec();
            begin = sets.len();
            for set in smaller {
                for difference in Difference::ALL {
                    // Adds members only in ascending order, so that each set is generated once.
                    if set.0 < difference.bit() {
                        sets.push(set.and(difference));
                    }
                }
            }
        }
        sets.split_off(1)
    }
}

impl fmt::Display for Differences {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts = Difference::ALL.into_iter().filter(|difference| self.has(*difference));
        let texts: Vec<&str> = texts.map(Difference::text).collect();
        formatter.write_str(&texts.join("; and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_page_lists_every_difference_from_the_hpa() {
        let page = include_str!("../../../../docs/concepts.md");
        let markers = page.lines().filter_map(|line| line.strip_prefix("<!-- differences: "));
        let marked: Vec<&str> = markers.flat_map(str::split_whitespace).collect();
        for difference in Difference::ALL {
            assert!(marked.contains(&format!("{difference:?}").as_str()), "{difference:?}");
        }
    }

    #[test]
    fn small_combinations_of_differences_are_unique_and_sorted_by_size() {
        let sets = Differences::small();
        assert_eq!(sets.len(), 20 + 190 + 1140);
        assert!(
            sets.windows(2)
                .all(|pair| pair[0].0.count_ones() <= pair[1].0.count_ones())
        );
        let mut distinct = sets.clone();
        distinct.sort();
        distinct.dedup();
        assert_eq!(distinct.len(), sets.len());
    }
}
