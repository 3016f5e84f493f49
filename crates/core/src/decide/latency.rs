//! Limits the scale-up of a latency whose range still has the slow requests from before the last scale-up (R40).
//!
//! A cooldown as long as the range would also prevent repeated scale-ups, but after too small a step it would leave the
//! pods overloaded for minutes.

use super::{Metric, Pipeline};
use crate::decision::{Basis, MetricStep, Proposal};
use crate::{Cause, Quantity, Replicas};

impl Pipeline<'_> {
    /// Limits the proposal of each latency whose range is outdated. Drops the finding if the proposal needs no limit.
    pub(super) fn limit_latencies(&self, steps: &mut [MetricStep]) {
        let has_tight_cap = self.has_tight_cap(steps);
        for (metric, step) in self.metrics().zip(steps) {
            step.findings.retain(|finding| {
                let (&Cause::OutdatedLatency { recent, may_step }, Some(proposal)) =
                    (&finding.cause, &mut step.proposal)
                else {
                    return true;
                };
                let limited = self.limit_latency(metric, *proposal, recent, may_step, has_tight_cap);
                *proposal = limited.unwrap_or(*proposal);
                limited.is_some()
            });
        }
    }

    /// Returns whether the cap is at most twice what the other metrics recommend, plus a tenth for their tolerance.
    fn has_tight_cap(&self, steps: &[MetricStep]) -> bool {
        let Some(cap) = self.observation.cap else { return false };
        let others = steps.iter().filter(|step| !step.is_outdated_latency());
        let most = others.filter_map(|step| Some(step.proposal?.replicas.get())).max();
        most.is_some_and(|most| cap.replicas.get() <= most.saturating_mul(22).div_ceil(10))
    }

    /// Returns the replicas that the evidence supports, plus replacements for failed pods, but at least the current count.
    /// While pods start, limits them to twice the Ready replicas plus those replacements.
    ///
    /// A tight cap already limits the overshoot, so a latency above twice its target value then waits neither for evidence
    /// nor for pods. A lower one does wait, or a small rise would end at the cap.
    ///
    /// Returns `None` if the proposal needs no limit.
    fn limit_latency(
        &self,
        metric: Metric<'_>,
        proposal: Proposal,
        recent: Option<Quantity>,
        may_step: bool,
        has_tight_cap: bool,
    ) -> Option<Proposal> {
        let wanted = if recent.is_some() {
            self.with_replacements(proposal)
        } else {
            proposal.replicas
        };
        let skips_wait = has_tight_cap && proposal.ratio.per(Replicas::new(2)).cmp_one().is_gt();
        if wanted <= self.current || skips_wait && recent.is_none() {
            return None;
        }
        let supported = match recent {
            Some(recent) => self
                .with_replacements(self.propose(metric, metric.policy.target?, recent))
                .min(wanted),
            None if may_step => wanted,
            None => self.current,
        };
        let allowed = if skips_wait {
            supported
        } else {
            self.limit_while_unready(supported)
        };
        let awaits_replicas = supported > self.current && allowed <= self.current;
        Some(Proposal {
            replicas: allowed.max(self.current),
            basis: if awaits_replicas {
                Basis::AwaitsReplicas
            } else {
                Basis::AboveTarget
            },
            ..proposal
        })
    }

    /// Returns the replicas of a proposal. Above the target value, they include one for each pod that has failed, which R8
    /// cannot tell from a starting pod after a scale-up.
    fn with_replacements(&self, proposal: Proposal) -> Replicas {
        let (Basis::AboveTarget | Basis::AwaitsReplicas, Some(ready)) = (proposal.basis, self.observation.ready) else {
            return proposal.replicas;
        };
        let needed = proposal.ratio.times_ceil(ready.min(self.current));
        Replicas::saturating(needed.as_i128() + self.history.readiness.failed().as_i128()).max(proposal.replicas)
    }

    /// Limits a scale-up to twice the Ready replicas plus the failed ones, because the starting pods may be enough. Without
    /// any Ready pod, only R8 applies.
    ///
    /// Waiting would show nothing, because newer samples describe the same pods until a new one is Ready. The step
    /// still needs a limit, because the latency of saturated pods does not show how many more are needed.
    fn limit_while_unready(&self, wanted: Replicas) -> Replicas {
        match self.observation.ready {
            Some(ready) if Replicas::ZERO < ready && ready < self.current => {
                let failed = self.history.readiness.failed();
                wanted.min(Replicas::saturating(2 * ready.as_i128() + failed.as_i128()))
            }
            Some(_) | None => wanted,
        }
    }
}
