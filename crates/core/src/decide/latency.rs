//! Limits the scale-up of a latency whose range still has the slow requests from before the last scale-up (R40).

use super::Pipeline;
use crate::decision::{Basis, Proposal};
use crate::{Cause, MetricPolicy, Replicas, Target};

impl Pipeline<'_> {
    /// Returns the replicas that the evidence supports, plus replacements for failed pods, but at least the current count.
    /// While pods start, limits them to twice the Ready replicas plus those replacements.
    pub(super) fn limit_latency(&mut self, metric: &MetricPolicy, target: Target, proposal: Proposal) -> Proposal {
        let mut findings = self.trail.findings.iter().enumerate();
        let found = findings.find_map(|(index, finding)| match finding.cause {
            Cause::OutdatedLatency { recent, may_step } if finding.is_about(&metric.name) => {
                Some((index, recent, may_step))
            }
            _ => None,
        });
        let Some((index, recent, may_step)) = found else {
            return proposal;
        };
        let wanted = if recent.is_some() {
            self.with_replacements(proposal)
        } else {
            proposal.replicas
        };
        if wanted <= self.current {
            self.trail.findings.remove(index);
            return proposal;
        }
        let supported = match recent {
            Some(recent) => self.with_replacements(self.propose(metric, target, recent)).min(wanted),
            None if may_step => wanted,
            None => self.current,
        };
        let allowed = self.limit_while_unready(supported);
        let awaits_replicas = supported > self.current && allowed <= self.current;
        Proposal {
            replicas: allowed.max(self.current),
            basis: if awaits_replicas {
                Basis::AwaitsReplicas
            } else {
                Basis::AboveTarget
            },
            ..proposal
        }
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
