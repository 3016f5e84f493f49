//! Collects the findings about the metrics, and computes how far they allow the target to scale down (R2).

use super::Pipeline;
use super::estimate::Estimate;
use super::read::Merged;
use super::unready::UnreadyLock;
use crate::per_pod::{Pod, PodSamples};
use crate::policy::Source;
use crate::ratio::Ratio;
use crate::{Cause, FAULT_DELAY, Finding, History, Quantity, Replicas};

/// The recommendation of the metrics, the findings about them, and the limits that follow from those.
pub(super) struct Checked {
    /// The caller's findings, followed by those that the readings show.
    pub(super) findings: Vec<Finding>,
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
        let mut findings = self.given_findings().to_vec();
        let infinite = self.policy.metrics.iter().filter(|metric| self.is_infinite(metric));
        findings.extend(infinite.map(|metric| Finding::new(&metric.name, Cause::Infinite)));
        findings.extend(self.unsampled_pods());
        let estimate = self.estimate(stored, &merged, &findings);
        self.record_outage(&merged, &findings);
        let lock = self.unready_lock(&merged, &estimate, &findings);
        Checked {
            findings,
            merged,
            estimate,
            lock,
        }
    }

    /// Returns the caller's findings, unless the metrics are ignored.
    pub(super) fn given_findings(&self) -> &[Finding] {
        if self.ignores_metrics {
            &[]
        } else {
            &self.details.findings
        }
    }

    /// Returns a finding for each metric of a metrics API whose measured pods would cause a scale-up by themselves.
    /// Ready pods without a sample count as idle (R10), which lowers the average of the overloaded ones.
    fn unsampled_pods(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        for step in &self.trail.metrics {
            let (Some(target), Some(proposal)) = (step.target, step.proposal) else {
                continue;
            };
            let measured = Ratio::new(proposal.compared, target.amount());
            let is_overloaded = proposal.compared > target.amount()
                && !measured.is_within(Quantity::ZERO, self.policy.scale_up.tolerance);
            // The pods of a query may be idle, and have no series for that reason.
            if !is_overloaded || proposal.replicas > self.current || target.source() == Source::Query {
                continue;
            }
            let read = self.observation.readings.iter().find(|it| it.name == step.metric);
            let Some(samples) = read.and_then(|it| it.pods.as_ref()) else {
                continue;
            };
            let pods = self.observation.pods.iter().flatten();
            let count = Replicas::saturating(pods.filter(|pod| self.lacks_sample(pod, samples)).count() as i128);
            if count > Replicas::ZERO {
                findings.push(Finding::new(&step.metric, Cause::UnsampledPods { count }));
            }
        }
        findings
    }

    /// Returns whether a pod has no sample, although it has been Ready for longer than its first one takes.
    fn lacks_sample(&self, pod: &Pod, samples: &PodSamples) -> bool {
        let is_settled = pod
            .ready
            .is_some_and(|ready| ready.status == Some(true) && self.now.duration_since(ready.since) >= FAULT_DELAY);
        is_settled && !pod.terminating && self.transitions.leaver != Some(&pod.name) && !samples.contains_key(&pod.name)
    }
}
