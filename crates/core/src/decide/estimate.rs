//! Counts each pod whose load is missing from a total as one fully loaded replica, as the HPA does (R2).

use jiff::SignedDuration;

use super::Pipeline;
use crate::Replicas;
use crate::decision::{Part, Rescale};

/// How long pods must be missing before their estimate enters the stabilization window. A new pod's first scrape takes less.
const LASTING: SignedDuration = SignedDuration::from_mins(2);

/// The replica counts at which a scale-down stops. Neither is above the current count.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Estimate {
    /// For this evaluation.
    pub(super) now: Replicas,
    /// For the stabilization window.
    pub(super) lasting: Replicas,
}

impl Pipeline<'_> {
    /// Adds the missing pods to each metric's proposal, and records since when they have been missing.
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
            let floor = Replicas::saturating(proposal.replicas.as_i128() + missing.as_i128()).min(self.current);
            let since = known.get(&step.metric).map_or(self.now, |since| self.now.min(*since));
            self.history.estimated_since.insert(step.metric.clone(), since);
            finding.since = Some(since);
            finding.limit = (floor > merged).then_some(Rescale {
                from: merged,
                to: floor,
            });
            estimate.now = estimate.now.max(floor);
            if self.now.duration_since(since) >= LASTING {
                estimate.lasting = estimate.lasting.max(floor);
            }
        }
        estimate
    }
}
