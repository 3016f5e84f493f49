//! Reports Ready pods that a metrics API has no sample of, if they block a scale-up. They count as idle (R10), which
//! lowers the average of the overloaded ones.

use super::Pipeline;
use crate::per_pod::{Pod, PodSamples};
use crate::policy::Source;
use crate::ratio::Ratio;
use crate::{Cause, FAULT_DELAY, Finding, Quantity, Replicas};

impl Pipeline<'_> {
    /// Adds a finding for each metric whose measured pods would cause a scale-up by themselves.
    pub(super) fn note_unsampled_pods(&mut self) {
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
        self.trail.findings.extend(findings);
    }

    /// Returns whether a pod has no sample, although it has been Ready for longer than its first one takes.
    fn lacks_sample(&self, pod: &Pod, samples: &PodSamples) -> bool {
        let is_settled = pod
            .ready
            .is_some_and(|ready| ready.status == Some(true) && self.now.duration_since(ready.since) >= FAULT_DELAY);
        is_settled && !pod.terminating && self.leaver != Some(&pod.name) && !samples.contains_key(&pod.name)
    }
}
