//! Estimates the load of pods that lack data. Each counts as one fully loaded replica (R2).

use std::cmp::Reverse;

use jiff::{SignedDuration, Timestamp};

use super::Pipeline;
use super::read::Merged;
use crate::decision::{Part, Rescale};
use crate::{Cause, Finding, History, Replicas};

/// The time for which data must be lost before a hold or an estimate enters the stabilization window. It is longer than
/// a new pod's wait for its first scrape, and than the replacement of a scrape target.
pub(super) const WINDOW_DELAY: SignedDuration = SignedDuration::from_mins(2);

/// The lowest replica counts that a scale-down may reach, given the estimated load. Neither is above the current count.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Estimate {
    /// The lower limit for this evaluation.
    pub(super) floor: Replicas,
    /// The lower limit to record in the stabilization window.
    pub(super) window_floor: Replicas,
    /// Whether pods lack data that was complete a short time ago.
    pub(super) is_brief: bool,
}

/// The replica count that a metric needs if its pods without data are fully loaded.
#[derive(Clone, Copy)]
struct Floor {
    /// The index of the finding about those pods, in the decision's trail.
    finding: usize,
    replicas: Replicas,
}

impl Pipeline<'_> {
    /// Returns how far the target may scale down while pods lack data.
    pub(super) fn estimate(&mut self, stored: &History, merged: &Merged) -> Estimate {
        let floors = self.floors();
        self.update_metric_timers(stored, &floors);
        let incomplete_since = self.update_shared_timer(stored, merged);
        let highest = floors.into_iter().min_by_key(|floor| Reverse(floor.replicas));
        let mut estimate = Estimate::default();
        if let Some(highest) = highest {
            self.note_limit(highest, merged);
            estimate = self.estimate_from(highest.replicas, incomplete_since, stored);
        }
        self.drop_findings_during_scale_up(merged);
        estimate
    }

    /// Returns the estimate for a floor. It enters the stabilization window only after [`WINDOW_DELAY`].
    fn estimate_from(&self, floor: Replicas, incomplete_since: Timestamp, stored: &History) -> Estimate {
        let is_brief = self.now.duration_since(incomplete_since) < WINDOW_DELAY;
        let window_floor = if is_brief {
            Replicas::ZERO
        } else {
            // After a scale-down, the removed pods also lack data. They must not raise the recommendation.
            floor.min(self.limit_after_removal(stored))
        };
        Estimate {
            floor,
            window_floor,
            is_brief,
        }
    }

    /// Returns a floor for each finding about pods without data.
    fn floors(&self) -> Vec<Floor> {
        let mut floors = Vec::new();
        for (index, finding) in self.trail.findings.iter().enumerate() {
            if let Some(missing) = finding.cause.missing_pods()
                && let Some(measured) = self.measured_replicas(finding)
            {
                floors.push(Floor {
                    finding: index,
                    replicas: Replicas::saturating(measured.as_i128() + missing.as_i128()).min(self.current),
                });
            }
        }
        floors
    }

    /// Returns what the metric of a finding recommends, unless it blocks scaling down anyway.
    fn measured_replicas(&self, finding: &Finding) -> Option<Replicas> {
        let step = self.trail.metrics.iter().find(|it| finding.is_about(&it.metric))?;
        if !matches!(step.part, Part::Counts | Part::AssumedZero) {
            return None;
        }
        // A forecast rests on the same incomplete total.
        let forecast = self.trail.forecasts.iter().find(|it| it.metric == step.metric);
        let expected = forecast.map_or(Replicas::ZERO, |it| it.replicas);
        Some(step.proposal?.replicas.max(expected))
    }

    /// Records since when each metric has lacked the data of some pods.
    fn update_metric_timers(&mut self, stored: &History, floors: &[Floor]) {
        self.history.estimated_since.clear();
        for floor in floors {
            let finding = &mut self.trail.findings[floor.finding];
            let Some(metric) = &finding.metric else { continue };
            // While pods come and go, no single one is known to have lacked data until now.
            if !matches!(finding.cause, Cause::ChangingPods { .. }) {
                let known = stored.estimated_since.get(metric).copied();
                finding.since = Some(known.unwrap_or(self.now).min(self.now));
            }
            let since = finding.since.unwrap_or(self.now);
            self.history.estimated_since.insert(metric.clone(), since);
        }
    }

    /// Records and returns the time since which no evaluation has had complete data. This one timer spans the holds and
    /// estimates of all metrics, so that they cannot restart it in turn.
    fn update_shared_timer(&mut self, stored: &History, merged: &Merged) -> Timestamp {
        let starts = stored.estimated_since.values().chain(stored.not_fresh_since.values());
        let since = starts.chain(&stored.incomplete_since).copied().fold(self.now, Ord::min);
        if !self.history.estimated_since.is_empty() {
            self.history.incomplete_since = Some(since);
        } else if merged.may_scale_down {
            self.history.incomplete_since = None;
        }
        since
    }

    /// Notes in the finding of a floor that it raises the recommendation, if it does.
    fn note_limit(&mut self, floor: Floor, merged: &Merged) {
        if let Some(from) = merged.proposal
            && from < floor.replicas
        {
            let to = floor.replicas;
            self.trail.findings[floor.finding].limit = Some(Rescale { from, to });
        }
    }

    /// Keeps missing data out of the explanation of a scale-up, because it cannot affect one.
    fn drop_findings_during_scale_up(&mut self, merged: &Merged) {
        if merged.proposal > Some(self.current) {
            let findings = &mut self.trail.findings;
            findings.retain(|it| it.cause.missing_pods().is_none() && !matches!(it.cause, Cause::FadingRates { .. }));
        }
    }
}
