//! The lock for unready replicas (R2): if replicas turned unready within a query's lookback, the target scales down
//! only if the fewest that were Ready would be too many as well. Those pods had spare capacity, so they turned no
//! request away.
//!
//! After a deploy, the rates of the new pods also read a little low, which can keep one replica. Neither limit enters
//! the stabilization window, except in an outage.

use super::Pipeline;
use super::read::Merged;
use crate::decision::Rescale;
use crate::ratio::Ratio;
use crate::{Cause, Finding, Replicas};

impl Pipeline<'_> {
    /// Returns the fewest replicas that unready and new pods allow, and records whether there is an outage.
    pub(super) fn floor_for_unready_replicas(&mut self, merged: &Merged) -> Replicas {
        let proposal = merged.proposal.unwrap_or(self.current);
        let Some((floor, mut finding)) = self.take_strictest_finding(proposal) else {
            if merged.may_scale_down {
                self.history.had_outage = false;
            }
            return Replicas::ZERO;
        };
        // While a metric is unusable, it is unknown whether the lock would apply. Stuck pods may be the cause.
        if !merged.may_scale_down {
            if finding.cause.is_stuck() {
                self.trail.findings.push(finding);
            }
            return Replicas::ZERO;
        }
        let (min, _) = self.details.scheduled.effective_bounds(self.policy.bounds);
        if floor <= proposal.max(min) {
            self.history.had_outage = false;
            return Replicas::ZERO;
        }
        self.history.had_outage = floor == self.current && (self.history.had_outage || finding.cause.is_stuck());
        finding.limit = Some(Rescale {
            from: proposal,
            to: floor,
        });
        self.trail.findings.push(finding);
        floor
    }

    /// Removes the findings about unready and new pods from the trail, and returns the one with the highest floor.
    fn take_strictest_finding(&mut self, proposal: Replicas) -> Option<(Replicas, Finding)> {
        let findings = &mut self.trail.findings;
        let taken: Vec<_> = findings
            .extract_if(.., |it| it.cause.is_about_unready_or_new_pods())
            .collect();
        let floors = taken.into_iter().map(|it| (self.floor_of(&it, proposal), it));
        floors.max_by_key(|(floor, it)| (*floor, it.cause.is_stuck()))
    }

    fn floor_of(&self, finding: &Finding, proposal: Replicas) -> Replicas {
        let Some(load) = self.load_in_replicas(finding) else {
            return Replicas::ZERO;
        };
        let floor = match finding.cause {
            Cause::UnreadyReplicas { count } | Cause::StuckReplicas { count } => {
                let fewest_ready = self.current.saturating_sub(count);
                if !self.are_too_many(fewest_ready, load, proposal) {
                    return self.current;
                }
                proposal.get().max(1).saturating_add(self.kept_unready_replicas())
            }
            Cause::NewPods { percent } => {
                let hundredths = load.times_ceil(Replicas::new(percent.saturating_add(100)));
                hundredths.get().div_ceil(100).min(proposal.get().saturating_add(1))
            }
            _ => 0,
        };
        Replicas::new(floor).min(self.current)
    }

    /// Returns the load of the finding's metric, divided by its target value. With `perPod`, it is that of all pods.
    fn load_in_replicas(&self, finding: &Finding) -> Option<Ratio> {
        let step = self.trail.metrics.iter().find(|it| finding.is_about(&it.metric))?;
        let load = step.reading.value().unwrap_or_default().or_zero_if_negative();
        Some(Ratio::new(load, step.target?.amount()))
    }

    /// Returns whether a target with only `replicas` would scale down as well, for this load or for the cap.
    fn are_too_many(&self, replicas: Replicas, load: Ratio, proposal: Replicas) -> bool {
        if self.trail.cap.is_some() && proposal < replicas {
            return true;
        }
        let (down, up) = (self.policy.scale_down.tolerance, self.policy.scale_up.tolerance);
        load.ceil() < replicas && !load.per(replicas).is_within(down, up)
    }

    /// Returns the replicas that are unready now, if a scale-down may keep them and remove Ready ones instead.
    fn kept_unready_replicas(&self) -> u32 {
        match self.startup {
            Some(startup) if !startup.removes_unready_first => {
                let ready = self.observation.ready.unwrap_or_default();
                startup.started.saturating_sub(ready).get()
            }
            Some(_) | None => 0,
        }
    }
}
