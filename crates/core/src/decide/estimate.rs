//! Estimates the load of pods that lack data or turned unready. Each counts as one fully loaded replica (R2).

use jiff::SignedDuration;

use super::Pipeline;
use super::read::Merged;
use crate::decision::{MetricStep, Part, Rescale};
use crate::{Cause, History, Replicas};

/// The time for which data must be lost before a hold or an estimate enters the stabilization window. It is longer than
/// a new pod's wait for its first scrape, and than the replacement of a scrape target.
pub(super) const WINDOW_DELAY: SignedDuration = SignedDuration::from_mins(2);

/// The lowest replica counts that a scale-down may reach, given the estimated load. Neither is above the current count.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Estimate {
    /// The lower limit for this evaluation.
    pub(super) now: Replicas,
    /// The lower limit to record in the stabilization window.
    pub(super) lasting: Replicas,
    /// Whether pods lack data that was complete a short time ago.
    pub(super) is_brief: bool,
}

impl Pipeline<'_> {
    /// Adds one replica to a metric's proposal for each pod that lacks data or turned unready, and records since when
    /// pods have lacked data. A crashed pod is in both groups, so the larger of the two counts applies.
    pub(super) fn estimate(&mut self, stored: &History, merged: &Merged) -> Estimate {
        let known = std::mem::take(&mut self.history.estimated_since);
        // One timer spans the holds and estimates of all metrics, so that they cannot restart it in turn.
        let starts = known.values().chain(stored.not_fresh_since.values());
        let incomplete_since = starts.chain(&stored.incomplete_since).copied().fold(self.now, Ord::min);
        let is_brief = self.now.duration_since(incomplete_since) < WINDOW_DELAY;
        // After a scale-down, the removed pods also count as pods without data. They must not raise the recommendation.
        let most_to_record = self.limit_after_removal(stored);

        let mut estimate = Estimate::default();
        let counts = |step: &&MetricStep| matches!(step.part, Part::Counts | Part::AssumedZero);
        for step in self.trail.metrics.iter().filter(counts) {
            let (Some(proposal), Some(merged_count)) = (step.proposal, merged.proposal) else {
                continue;
            };
            // A forecast rests on the same incomplete total.
            let forecast = self.trail.forecasts.iter().find(|it| it.metric == step.metric);
            let measured = forecast.map_or(proposal.replicas, |forecast| forecast.replicas.max(proposal.replicas));
            let add = |count: Replicas, pods: Replicas| {
                Replicas::saturating(count.as_i128() + pods.as_i128()).min(self.current)
            };
            let mut highest_floor = merged_count;
            let mut limiting = None;
            for finding in self.trail.findings.iter_mut().filter(|it| it.is_about(&step.metric)) {
                let floor = if let Some(missing) = finding.cause.missing_pods() {
                    let since = known.get(&step.metric).map_or(self.now, |since| self.now.min(*since));
                    self.history.estimated_since.insert(step.metric.clone(), since);
                    finding.since = Some(since);
                    estimate.is_brief = is_brief;
                    add(measured, missing)
                } else if let Cause::UnreadyReplicas { count } = finding.cause {
                    // A cap can make the largest proposal smaller than the metric's own.
                    add(measured.min(merged_count), not_yet_assumed(count, step))
                } else {
                    continue;
                };
                estimate.now = estimate.now.max(floor);
                if finding.cause.is_unready_replicas() {
                    estimate.lasting = estimate.lasting.max(floor);
                } else if !is_brief {
                    estimate.lasting = estimate.lasting.max(floor.min(most_to_record));
                }
                if floor > highest_floor {
                    highest_floor = floor;
                    limiting = Some(finding);
                }
            }
            if let Some(finding) = limiting {
                finding.limit = Some(Rescale {
                    from: merged_count,
                    to: highest_floor,
                });
            }
        }
        if !self.history.estimated_since.is_empty() {
            self.history.incomplete_since = Some(incomplete_since);
        } else if merged.may_scale_down {
            self.history.incomplete_since = None;
        }

        let findings = &mut self.trail.findings;
        findings.retain(|it| it.limit.is_some() || !it.cause.is_unready_replicas());
        // An estimate cannot affect a scale-up, during which new pods often wait for their first scrape.
        if merged.proposal > Some(self.current) {
            findings.retain(|it| it.cause.missing_pods().is_none() && !matches!(it.cause, Cause::FadingRates { .. }));
        }
        estimate
    }
}

/// Subtracts the pods whose load the proposal of a per-pod metric already assumes (R10).
fn not_yet_assumed(unready: Replicas, step: &MetricStep) -> Replicas {
    let assumed = step.pods.map_or(0, |pods| pods.young + pods.missing + pods.unready);
    Replicas::new(unready.get().saturating_sub(u32::try_from(assumed).unwrap_or(u32::MAX)))
}
