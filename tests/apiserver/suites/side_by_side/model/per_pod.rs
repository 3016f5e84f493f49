//! The replica recommendation of a Pods metric: the HPA's `groupPods`, `calcPlainMetricReplicas` and
//! `GetMetricUsageRatio`.

use std::cmp::Ordering;

use super::Model;
use super::proposal::{Fraction, ONE};
use crate::suites::side_by_side::case::Case;
use crate::suites::side_by_side::difference::Difference;
use crate::suites::side_by_side::pods::{PodLoad, PodState, Pods};
use crate::suites::side_by_side::record::Evaluation;

/// The samples, grouped by the state of their pod.
#[derive(Default)]
struct Groups {
    measured: Vec<i64>,
    young: Vec<i64>,
    unready: usize,
    missing: usize,
    /// The number of samples that belong to listed pods. The HPA multiplies by this, but averages over all samples.
    pods: usize,
}

impl Model<'_> {
    /// Returns the recommended replicas, or `None` if no sample is usable.
    pub(super) fn by_pods(&self, evaluation: &Evaluation, pods: &Pods, spec: i64) -> Option<i64> {
        let groups = self.group(evaluation, pods);
        let (direction, mut loads) = self.direct(&groups)?;
        let before = loads.len();
        match direction {
            // The load is exactly at the target, or the samples of young pods contradict the others.
            Ordering::Equal => return Some(spec),
            Ordering::Less => {
                loads.extend(groups.young.iter().map(|load| *load.max(&ONE)));
                loads.extend(std::iter::repeat_n(ONE, groups.missing));
            }
            Ordering::Greater => loads.extend(std::iter::repeat_n(0, groups.missing + groups.unready)),
        }
        let is_filled = loads.len() > before;
        let ratio = self.average(&loads)?;
        if self.is_within(ratio) || ratio.cmp_one() != direction {
            return Some(spec);
        }
        let count = narrow(if is_filled { loads.len() } else { groups.pods });
        Some(self.multiply(ratio, count, spec, is_filled))
    }

    /// Returns the replicas that the Ready pods need at the measured average, if at least half, but not all, of the
    /// running pods are measured.
    pub(super) fn by_measured_pods(&self, evaluation: &Evaluation, pods: &Pods) -> Option<i64> {
        let groups = self.group(evaluation, pods);
        let assumed = groups.young.len() + groups.missing;
        if assumed == 0 || assumed > groups.measured.len() {
            return None;
        }
        let (_, loads) = self.direct(&groups)?;
        Some(self.times(self.average(&loads)?, i64::from(pods.ready)))
    }

    /// Returns whether a sample's range reaches back to before the last scale-down.
    pub(super) fn lags(&self, evaluation: &Evaluation) -> bool {
        let longest = evaluation.loads.iter().map(PodLoad::range).max().unwrap_or_default();
        let is_recent = |removed| evaluation.at.duration_since(removed) < longest;
        self.has(Difference::SamplesOfRemoved) && self.removed.is_some_and(is_recent)
    }

    fn multiply(&self, ratio: Fraction, count: i64, spec: i64, is_filled: bool) -> i64 {
        let grows = ratio.cmp_one() == Ordering::Greater;
        let wanted = if !grows && self.has(Difference::PodsShrinkFromSpec) {
            return self.times(ratio, count).min(spec);
        } else if grows && self.has(Difference::SurgeIsNoCapacity) {
            self.times(ratio, count.min(spec))
        } else {
            self.times(ratio, count)
        };
        let turns = if grows { wanted < spec } else { wanted > spec };
        if turns && (is_filled || (grows && self.has(Difference::PodsGrowFromSpec))) {
            spec
        } else {
            wanted
        }
    }

    /// Returns whether the load is above or below the target, and the samples that show it.
    fn direct(&self, groups: &Groups) -> Option<(Ordering, Vec<i64>)> {
        let all = [groups.measured.as_slice(), &groups.young].concat();
        let direction = self.average(&all)?.cmp_one();
        if direction == Ordering::Greater {
            return Some((direction, all));
        }
        let measured = groups.measured.clone();
        let direction = self.average(&measured).map_or(Ordering::Equal, Fraction::cmp_one);
        Some((direction.min(Ordering::Equal), measured))
    }

    fn group(&self, evaluation: &Evaluation, pods: &Pods) -> Groups {
        let mut groups = Groups::default();
        let mut samples = evaluation.loads.clone();
        for (number, state) in (0..).zip(&pods.states) {
            let sample = samples.iter().position(|sample| sample.pod == number);
            let ended = match state {
                PodState::Gone => continue,
                PodState::Failed | PodState::Terminating => true,
                PodState::Succeeded => self.has(Difference::SucceededPods),
                PodState::Pending | PodState::Running => false,
            };
            let sample = sample.map(|index| samples.swap_remove(index));
            match sample {
                _ if ended => {}
                _ if *state == PodState::Pending => groups.unready += 1,
                None => groups.missing += 1,
                Some(sample) => {
                    groups.pods += 1;
                    self.add(&mut groups, sample);
                }
            }
        }
        if !self.has(Difference::ForeignSamples) {
            for sample in samples {
                self.add(&mut groups, sample);
            }
        }
        groups
    }

    fn add(&self, groups: &mut Groups, sample: PodLoad) {
        let load = if self.has(Difference::NegativeIsNoLoad) {
            sample.load.max(0)
        } else {
            sample.load
        };
        if sample.young && self.has(Difference::YoungPods) {
            groups.young.push(load);
        } else {
            groups.measured.push(load);
        }
    }

    /// Returns the average load divided by the target. The HPA truncates the average to whole thousandths.
    fn average(&self, loads: &[i64]) -> Option<Fraction> {
        let (total, count) = (Case::quantity(loads.iter().sum()), narrow(loads.len()));
        let target = Case::quantity(ONE);
        (count > 0).then(|| {
            if self.has(Difference::ExactNumbers) {
                Fraction(total, target * count)
            } else {
                Fraction(total / count, target)
            }
        })
    }
}

fn narrow(count: usize) -> i64 {
    i64::try_from(count).expect("a few pods")
}
