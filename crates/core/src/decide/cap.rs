//! Caps the recommendation of the metrics and the forecast at the result of `maxReplicasFrom` (R35).

use super::Pipeline;
use crate::Replicas;
use crate::cap::CapStep;

impl Pipeline<'_> {
    pub(super) fn cap(&mut self, wanted: Replicas) -> Replicas {
        let Some(cap) = self.observation.cap else {
            return wanted;
        };
        let (min, max) = self.observation.scheduled.effective_bounds(self.policy.bounds);
        let floor = if cap.is_fresh { min } else { min.max(self.current) };
        let allowed = cap.replicas.max(floor);
        if allowed >= wanted.min(max) {
            return wanted;
        }
        self.trail.cap = Some(CapStep { cap, wanted, allowed });
        allowed
    }
}
