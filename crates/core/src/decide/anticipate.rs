//! Raises a metric's recommendation to the replica count that its forecast needs (R33).

use super::Pipeline;
use crate::decision::MetricStep;
use crate::ratio::Ratio;
use crate::{Quantity, Replicas, TargetKind};

impl Pipeline<'_> {
    /// Returns a metric's recommendation: its proposal, or that of its forecast if that is larger. A metric without a
    /// proposal has none, because a forecast never counts as a readable metric.
    pub(super) fn with_forecast(&self, step: &mut MetricStep) -> Option<Replicas> {
        let reactive = step.proposal?.replicas;
        let target = step.target.filter(|target| target.kind() == TargetKind::AverageValue);
        let Some((target, forecast)) = target.zip(step.forecast) else {
            return Some(reactive);
        };
        let ratio = Ratio::new(forecast.total(), target.amount());
        let may_sleep = self.policy.bounds.sleeps_after().is_some();
        let replicas = if may_sleep && !forecast.is_work(target) {
            Replicas::ZERO
        } else if self.current > Replicas::ZERO
            && ratio
                .per(self.current)
                .is_within(self.policy.scale_down.tolerance, Quantity::ZERO)
        {
            // There is no tolerance upward, because the pods must be Ready when the load arrives.
            self.current
        } else {
            ratio.ceil()
        };
        step.forecast_replicas = Some(replicas);
        Some(reactive.max(replicas))
    }
}
