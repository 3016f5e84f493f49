//! Computes how far the findings about the metrics allow the target to scale down (R2).

use super::estimate::Estimate;
use super::read::Merged;
use super::unready::UnreadyLock;
use super::{Metric, Pipeline};
use crate::decision::MetricStep;
use crate::per_pod::{Pod, PodSamples};
use crate::policy::Source;
use crate::ratio::Ratio;
use crate::{Cause, FAULT_DELAY, Finding, History, Quantity, Replicas};

/// The recommendation of the metrics, and the limits that follow from their findings.
pub(super) struct Checked {
    pub(super) merged: Merged,
    pub(super) estimate: Estimate,
    pub(super) lock: Option<UnreadyLock>,
}

impl Checked {
    /// Returns the fewest replicas that the findings allow.
    pub(super) fn floor(&self) -> Replicas {
        let locked = self.lock.as_ref().map_or(Replicas::ZERO, |lock| lock.floor);
        locked.max(self.estimate.floor)
    }
}

impl Pipeline<'_> {
    pub(super) fn check(&mut self, stored: &History, merged: Merged) -> Checked {
        let mut steps = std::mem::take(&mut self.trail.metrics);
        for (metric, step) in self.metrics().zip(&mut steps) {
            let infinite = metric.measured.is_infinite.then_some(Cause::Infinite);
            let causes = infinite.into_iter().chain(self.unsampled_pods(metric, step));
            step.findings.extend(causes.map(Finding::new));
        }
        self.trail.metrics = steps;
        let estimate = self.estimate(stored, &merged);
        self.record_outage(&merged);
        let lock = self.unready_lock(&merged, &estimate);
        Checked { merged, estimate, lock }
    }

    /// Reports the Ready pods that a metrics API has no sample of, if the measured pods would cause a scale-up by
    /// themselves. The former count as idle (R10), which lowers the average of the overloaded ones.
    fn unsampled_pods(&self, metric: Metric<'_>, step: &MetricStep) -> Option<Cause> {
        let (target, proposal, samples) = (step.target?, step.proposal?, metric.measured.samples.as_ref()?);
        let measured = Ratio::new(proposal.compared, target.amount());
        let is_overloaded =
            proposal.compared > target.amount() && !measured.is_within(Quantity::ZERO, self.policy.scale_up.tolerance);
        // The pods of a query may be idle, and have no series for that reason.
        if !is_overloaded || proposal.replicas > self.current || target.source() == Source::Query {
            return None;
        }
        let pods = self.observation.pods.iter().flatten();
        let count = Replicas::saturating(pods.filter(|pod| self.lacks_sample(pod, samples)).count() as i128);
        (count > Replicas::ZERO).then_some(Cause::UnsampledPods { count })
    }

    /// Returns whether a pod has no sample, although it has been Ready for longer than its first one takes.
    fn lacks_sample(&self, pod: &Pod, samples: &PodSamples) -> bool {
        let is_settled = pod
            .ready
            .is_some_and(|ready| ready.status == Some(true) && self.now.duration_since(ready.since) >= FAULT_DELAY);
        is_settled
            && !pod.terminating
            && self.observation.leaver.as_ref().is_none_or(|it| it.pod != pod.name)
            && !samples.contains_key(&pod.name)
    }
}
