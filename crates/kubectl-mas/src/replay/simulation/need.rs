//! Computes how many replicas the load required at each step. One replica can serve the current target value plus the
//! tolerance, or `--capacity`. Every replay is scored against these numbers.

use autoscaler_core::ratio::Ratio;
use autoscaler_core::{Policy, Quantity, Replicas, Target, TargetKind, WhenMissing};

use crate::replay::timeline::{Loads, Sample, Timeline, reading, with_totals};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Need {
    /// The load, divided by the load that one replica can handle.
    pub(crate) load: f64,
    /// The load, rounded up to whole replicas.
    pub(crate) replicas: u32,
}

impl Need {
    /// Returns the replicas at which the load would equal the target value.
    pub(crate) fn at_target(self, timeline: &Timeline) -> f64 {
        self.load * f64::from(timeline.capacity) / 100.0
    }
}

/// Returns the required replicas at each step. A step is `None` if a metric has no reliable value, unless `whenMissing:
/// Ignore` applies to it.
pub(crate) fn needs(policy: &Policy, loads: &Loads, timeline: &Timeline) -> Vec<Option<Need>> {
    if policy.metrics.is_empty() {
        // Only schedules set the replica count.
        return vec![Some(Need { load: 0.0, replicas: 0 }); timeline.grid.steps];
    }
    let at = |step: usize| {
        let (mut most, mut has_work) = (None::<Need>, policy.bounds.sleeps_after().is_none());
        for metric in &policy.metrics {
            let load = loads.get(&metric.name)?;
            // A rate shows the load of half its range ago. Scoring by the late value would reward settings that follow
            // every swing of the query.
            let step = (step + timeline.grid.whole_steps_in(load.spans / 2)).min(timeline.grid.steps - 1);
            let sample = load.totals[step];
            if sample == Sample::Missing && metric.when_missing == WhenMissing::Ignore {
                continue;
            }
            let is_absence_reliable = || !load.is_checked || timeline.is_absence_reliable(step, metric.look_back);
            let total = metric.load(&reading(sample, false, is_absence_reliable));
            let (total, target) = (total.filter(|_| !matches!(sample, Sample::Partial(_)))?, metric.target?);
            has_work |= target.activation().is_some_and(|above| total > above);
            let each = Quantity::from_nanos(load_per_replica(target).nanos() * i128::from(timeline.capacity) / 100);
            let ratio = Ratio::new(total, each);
            let need = Need {
                load: ratio.as_f64(),
                replicas: ratio.times_ceil(Replicas::new(1)).get(),
            };
            most = most.filter(|most| most.load > need.load).or(Some(need));
        }
        most.map(|need| if has_work { need } else { Need { replicas: 0, ..need } })
    };
    (0..timeline.grid.steps).map(at).collect()
}

/// Returns the needs by which the recorded replicas are scored. A request that was lowered later did not overload the
/// pods of that time.
pub(crate) fn recorded_needs(policy: &Policy, loads: &Loads, timeline: &Timeline) -> Vec<Option<Need>> {
    let mut all = needs(policy, loads, timeline);
    if !timeline.by_past_requests.is_empty() {
        let past = needs(policy, &with_totals(loads, &timeline.by_past_requests), timeline);
        for (need, past) in all.iter_mut().zip(past) {
            *need = std::cmp::min_by_key(*need, past, |it| it.map(|it| it.replicas));
        }
    }
    all
}

/// Returns the load that a target value allows for one replica. The load of a utilization is in units of one pod's
/// request.
pub(crate) fn load_per_replica(target: Target) -> Quantity {
    match target.kind() {
        TargetKind::Utilization => Quantity::from_nanos(target.amount().nanos() / 100),
        TargetKind::Value | TargetKind::AverageValue => target.amount(),
    }
}
