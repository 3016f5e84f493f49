//! The lock for unready replicas (R2): if replicas turned unready within a query's lookback, the target scales down only
//! if the fewest that were Ready would be too many as well.
//!
//! Those pods had room, so they turned no request away, and the query shows the whole load.

use super::Pipeline;
use super::read::Merged;
use crate::decision::Rescale;
use crate::ratio::Ratio;
use crate::{Cause, Finding, Replicas};

impl Pipeline<'_> {
    /// Returns the fewest replicas that unready ones allow. Keeps only the findings about them that limit the count,
    /// and records whether they belong to an outage.
    pub(super) fn floor_for_unready_replicas(&mut self, merged: &Merged) -> Replicas {
        let proposal = merged.proposal.unwrap_or(self.current);
        let (min, _) = self.details.scheduled.effective_bounds(self.policy.bounds);
        let wanted = proposal.max(min);
        let mut highest = Replicas::ZERO;
        let mut is_outage = self.history.had_outage;
        for mut finding in std::mem::take(&mut self.trail.findings) {
            if let Some(unready) = finding.cause.unready_replicas() {
                let fewest_ready = Replicas::new(self.current.get().saturating_sub(unready.get()));
                let floor = if self.are_too_many(fewest_ready, &finding, proposal) {
                    self.with_kept_unready_replicas(proposal)
                } else {
                    self.current
                };
                if floor <= wanted {
                    continue;
                }
                highest = highest.max(floor);
                is_outage |= matches!(finding.cause, Cause::StuckReplicas { .. });
                finding.limit = Some(Rescale {
                    from: proposal,
                    to: floor,
                });
            }
            self.trail.findings.push(finding);
        }
        if merged.may_scale_down {
            self.history.had_outage = is_outage && highest == self.current;
        }
        highest
    }

    /// Adds the replicas that are unready now, if a scale-down may keep them and remove Ready ones instead.
    fn with_kept_unready_replicas(&self, needed: Replicas) -> Replicas {
        let Some(startup) = self.startup.filter(|it| !it.removes_unready_first) else {
            return needed;
        };
        let ready = self.observation.ready.unwrap_or_default();
        let unready = startup.started.get().saturating_sub(ready.get());
        Replicas::new(needed.get().max(1).saturating_add(unready)).min(self.current)
    }

    /// Returns whether a target with only `replicas` would scale down as well, on the metric of this finding or on the
    /// cap.
    fn are_too_many(&self, replicas: Replicas, finding: &Finding, wanted: Replicas) -> bool {
        if replicas == Replicas::ZERO {
            return false;
        }
        if self.trail.cap.is_some() && wanted < replicas {
            return true;
        }
        let step = self.trail.metrics.iter().find(|it| finding.is_about(&it.metric));
        let Some((step, target)) = step.and_then(|step| Some((step, step.target?))) else {
            return false;
        };
        // With `perPod`, the value is the sum of the pods.
        let load = step.reading.value().unwrap_or_default().or_zero_if_negative();
        let total = Ratio::new(load, target.amount());
        let (down, up) = (self.policy.scale_down.tolerance, self.policy.scale_up.tolerance);
        total.ceil() < replicas && !total.per(replicas).is_within(down, up)
    }
}
