//! Removes the findings about corrections (R2, R2a) that leave a metric's proposal unchanged, so that no message has
//! them.

use super::Pipeline;
use crate::finding::Effect;
use crate::{Cause, Finding, MetricPolicy, Quantity, Replicas, Target};

impl Pipeline<'_> {
    /// Removes the metric's corrections that do not change its proposal. `load` is the value of its reading, and
    /// `proposed` its proposal with all corrections.
    pub(super) fn drop_ineffective_corrections(
        &mut self,
        metric: &MetricPolicy,
        target: Target,
        load: Quantity,
        proposed: Replicas,
    ) {
        let mut findings = std::mem::take(&mut self.trail.findings);
        let replicas = |load| self.propose(metric, target, load).replicas;
        let is_ineffective = |finding: &Finding| {
            let Effect::Corrects { before, after } = finding.cause.effect() else {
                // A double count only raises the result, so its failed check matters only for a scale-up.
                return matches!(finding.cause, Cause::CorrectionFailed(_)) && proposed <= self.current;
            };
            // The numbers in a queue's findings are those of one query, and not slots.
            if let Some(queue) = self.queue_of(metric) {
                return replicas(queue.uncorrected_slots) == proposed;
            }
            // Either the proposal does not use the corrected value, or only another correction has changed it.
            replicas(before) == proposed || replicas(before) == replicas(after.unwrap_or(load))
        };
        findings.retain(|finding| !(finding.is_about(&metric.name) && is_ineffective(finding)));
        self.trail.findings = findings;
    }
}
