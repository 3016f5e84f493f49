//! The observed state of a target and its metrics at one instant.

use std::collections::BTreeMap;

use jiff::SignedDuration;

use crate::cap::Cap;
use crate::forecast::Forecast;
use crate::per_pod::{Pod, PodSamples};
use crate::removal::RemovalInput;
pub use crate::rollout::Rollout;
use crate::schedule::Scheduled;
pub use crate::standing::Standing;
use crate::{Finding, Reading, Replicas, Seconds};

/// The inputs of one decision, apart from the policy and the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Observation {
    /// The value of `spec.replicas` in the target's scale subresource. All ratios are based on it.
    pub replicas: Replicas,
    /// The number of Ready replicas, if the target's kind reports it.
    pub ready: Option<Replicas>,
    /// The target's pods, if any metric is evaluated per pod.
    pub pods: Option<Vec<Pod>>,
    /// The rollout in progress, if any. It blocks scaling down (R18).
    pub rollout: Option<Rollout>,
    /// One reading per metric of the policy, in its order.
    pub readings: Vec<MetricReading>,
    /// The difference between the operator's and the API server's clocks, if it exceeds the limit (R17).
    pub clock_skew: Option<SignedDuration>,
    /// Whether the decision will be applied or only reported.
    pub standing: Standing,
}

/// Additional inputs of a decision that only some policies need.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Details {
    /// The target's pods for each metric that needs other facts than [`Observation::pods`] has, by name. A target value
    /// of type `Utilization` needs their resource requests.
    pub pods: BTreeMap<String, Vec<Pod>>,
    /// Whether a query could detect work while the target has no pods (R25), or `None` before the probe.
    pub would_wake: Option<bool>,
    /// The metrics whose result is +Inf. That result counts as pending work, and never as 0 (R4, R25).
    pub infinite: Vec<String>,
    /// The metrics whose query can return a constant without any series, as `... or vector(0)` does (R4).
    pub with_constant: Vec<String>,
    /// The findings of the data checks.
    pub findings: Vec<Finding>,
    /// The state of the autoscaler's schedules (R32).
    pub scheduled: Scheduled,
    /// Whether it was a schedule that scaled the target to zero, if the target is asleep (R32).
    pub was_switched_off: bool,
    /// The forecast of each metric that has one, by name (R33).
    pub forecasts: BTreeMap<String, Forecast>,
    /// The cap that `maxReplicasFrom` sets, if any (R35).
    pub cap: Option<Cap>,
    /// The state of the pods, with `spec.busyPods`. Only a decision to scale down needs it (R34).
    pub busy_pods: Option<RemovalInput>,
}

/// The reading of one metric, by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricReading {
    /// Name of the metric in the policy.
    pub name: String,
    /// The reading. For a per-pod metric, its value is the sum over the pods, but the decision uses only its quality,
    /// such as Fresh.
    pub reading: Reading,
    /// The sample of each pod, for a per-pod metric (R10).
    pub pods: Option<PodSamples>,
}

impl MetricReading {
    /// Creates the reading of a metric with a single value.
    pub fn one(name: impl Into<String>, reading: Reading) -> Self {
        Self {
            name: name.into(),
            reading,
            pods: None,
        }
    }
}

/// Returns the allowed difference between the operator's and the API server's clocks (R17).
///
/// It is one interval, but at least five seconds, because the `Date` header has whole seconds and arrives with a delay.
pub fn allowed_skew(interval: Seconds) -> SignedDuration {
    interval.duration().max(SignedDuration::from_secs(5))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r17_allowed_clock_skew_is_one_interval_and_at_least_five_seconds() {
        assert_eq!(allowed_skew(Seconds::new(15)), SignedDuration::from_secs(15));
        assert_eq!(allowed_skew(Seconds::new(1)), SignedDuration::from_secs(5));
    }
}
