//! Limits the scale-up of a latency whose range still has the slow requests from before the last scale-up (R40).

use super::Pipeline;
use crate::decision::Proposal;
use crate::{Cause, MetricPolicy, Target};

impl Pipeline<'_> {
    /// Returns the proposal, lowered to that of the time since the last scale-up, but not below the current count.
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
        if proposal.replicas <= self.current {
            self.trail.findings.remove(index);
            return proposal;
        }
        let allowed = match recent {
            Some(recent) => self.propose(metric, target, recent).replicas,
            None if may_step => proposal.replicas,
            None => self.current,
        };
        Proposal {
            replicas: allowed.clamp(self.current, proposal.replicas),
            ..proposal
        }
    }
}
