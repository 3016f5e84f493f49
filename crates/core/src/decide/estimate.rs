//! Estimates the load of pods that are missing from a total. Each counts as one fully loaded replica, as in the HPA
//! (R2).

use super::Pipeline;
use super::remember::WINDOW_DELAY;
use crate::Replicas;
use crate::decision::{Part, Rescale};

/// The lowest replica counts that a scale-down may reach, given the estimated load of pods without data. Neither is
/// above the current count.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Estimate {
    /// The lower limit for this evaluation.
    pub(super) now: Replicas,
    /// The lower limit to record in the stabilization window.
    pub(super) lasting: Replicas,
}

impl Pipeline<'_> {
    /// Adds one replica to a metric's proposal for each pod without data, and records since when those pods have lacked
    /// data.
    pub(super) fn estimate(&mut self, merged: Option<Replicas>) -> Estimate {
        let known = std::mem::take(&mut self.history.estimated_since);
        let mut estimate = Estimate::default();
        for step in self.trail.metrics.iter().filter(|step| step.part == Part::Counts) {
            let mut findings = self.trail.findings.iter_mut();
            let found =
                findings.find(|finding| finding.is_about(&step.metric) && finding.cause.missing_pods().is_some());
            let (Some(finding), Some(proposal), Some(merged)) = (found, step.proposal, merged) else {
                continue;
            };
            let missing = finding.cause.missing_pods().unwrap_or_default();
            // A forecast rests on the same incomplete total.
            let forecast = self
                .trail
                .forecasts
                .iter()
                .find(|forecast| forecast.metric == step.metric);
            let measured = forecast.map_or(proposal.replicas, |forecast| forecast.replicas.max(proposal.replicas));
            let floor = Replicas::saturating(measured.as_i128() + missing.as_i128()).min(self.current);
            let since = known.get(&step.metric).map_or(self.now, |since| self.now.min(*since));
            self.history.estimated_since.insert(step.metric.clone(), since);
            finding.since = Some(since);
            finding.limit = (floor > merged).then_some(Rescale {
                from: merged,
                to: floor,
            });
            estimate.now = estimate.now.max(floor);
            if self.now.duration_since(since) >= WINDOW_DELAY {
                estimate.lasting = estimate.lasting.max(floor);
            }
        }
        // An estimate cannot affect a scale-up, during which new pods often wait for their first scrape.
        if merged > Some(self.current) {
            self.trail.findings.retain(|it| it.cause.missing_pods().is_none());
        }
        estimate
    }
}
