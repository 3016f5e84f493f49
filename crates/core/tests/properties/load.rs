//! Sets loads in thousandths of a policy's target values, so that they lie near the decision thresholds.

use autoscaler_core::{Policy, Quantity, Reading, Replicas, Target, TargetKind};
use proptest::prelude::*;

use super::generators::{Inputs, METRICS};

impl Inputs {
    /// Sets each metric, and each pod that has a sample, to the given thousandths of its target value.
    pub(super) fn at_targets(mut self, policy: &Policy, replicas: Replicas, thousandths: [i64; METRICS]) -> Self {
        self.change(policy, replicas, thousandths, None, |_, load| load);
        self
    }

    /// Adds the given thousandths of its target value to each metric. For a per-pod metric, only some pods get more
    /// load.
    pub(super) fn with_more(
        mut self,
        policy: &Policy,
        replicas: Replicas,
        thousandths: [i64; METRICS],
        on: prop::sample::Index,
    ) -> Self {
        let more = |load: Quantity, more: Quantity| Quantity::from_nanos(load.nanos() + more.nanos());
        self.change(policy, replicas, thousandths, Some(on), more);
        self
    }

    fn change(
        &mut self,
        policy: &Policy,
        replicas: Replicas,
        thousandths: [i64; METRICS],
        on: Option<prop::sample::Index>,
        to: impl Fn(Quantity, Quantity) -> Quantity,
    ) {
        for (index, (metric, thousandths)) in policy.metrics.iter().zip(thousandths).enumerate() {
            let target = metric.target.expect("a known kind");
            if let Reading::Fresh { value, .. } = &mut self.readings[index] {
                *value = to(*value, part(whole(target, replicas), thousandths));
            }
            if let Some(pods) = &mut self.pods {
                pods.change(index, on, |request, sample| {
                    to(sample, part(load_per_pod(target, request), thousandths))
                });
            }
        }
    }
}

/// Returns the total load at which the metric exactly meets its target value.
fn whole(target: Target, replicas: Replicas) -> Quantity {
    match target.kind() {
        TargetKind::Value => target.amount(),
        TargetKind::AverageValue | TargetKind::Utilization => {
            Quantity::from_nanos(target.amount().nanos() * replicas.as_i128())
        }
    }
}

/// Returns the load at which one pod exactly meets the target value.
fn load_per_pod(target: Target, request: Quantity) -> Quantity {
    match target.kind() {
        TargetKind::Value | TargetKind::AverageValue => target.amount(),
        TargetKind::Utilization => {
            let percent = target.amount().nanos() / Quantity::from_units(1).nanos();
            Quantity::from_nanos(request.nanos() * percent / 100)
        }
    }
}

fn part(load: Quantity, thousandths: i64) -> Quantity {
    Quantity::from_nanos(load.nanos() * i128::from(thousandths) / 1_000)
}
