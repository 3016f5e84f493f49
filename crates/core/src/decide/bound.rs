//! Applies `minReplicas` and `maxReplicas`.
//!
//! The recommendation is bounded before other limits apply, so no limit is reported for an impossible count. A current
//! count outside the bounds is corrected at once. That does not depend on metrics, so no lock or outage stops it (R12).

use super::Pipeline;
use crate::decision::{LimitCause, Rescale};
use crate::{Limit, Replicas};

impl Pipeline<'_> {
    pub(super) fn bound(&mut self, wanted: Replicas) -> Replicas {
        if self.base != self.current && !self.history.sleep.is_asleep() {
            self.trail.corrected = Some(Rescale {
                from: self.current,
                to: self.base,
            });
        }
        let allowed = self.policy.bounds.clamp(wanted);
        if wanted == Replicas::ZERO && self.policy.bounds.sleeps_after().is_some() {
            // The scale-to-zero rule (R25) decides whether the last replica is removed, so the minimum of 1 is not
            // reported as a limit.
            return allowed;
        }
        let cause = if wanted > allowed {
            LimitCause::Max
        } else {
            LimitCause::Min
        };
        self.limited(Limit {
            wanted,
            allowed,
            cause,
            until: None,
        })
    }
}
