//! Computes how many replicas the load required at each step. One replica can serve the current target value, times
//! `--capacity`. Every replay is scored against these numbers.

use autoscaler_core::ratio::Ratio;
use autoscaler_core::{MetricPolicy, Policy, Quantity, Replicas, TargetKind, WhenMissing, WhenNan};

use super::timeline::{Loads, Sample, Timeline};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Need {
    /// The load, divided by the load that one replica can handle.
    pub(super) load: f64,
    /// The load, rounded up to whole replicas.
    pub(super) replicas: u32,
}

/// Returns the required replicas at each step. A step is `None` if a metric has no reliable value, unless `whenMissing:
/// Ignore` applies to it.
pub(super) fn needs(policy: &Policy, loads: &Loads, timeline: &Timeline) -> Vec<Option<Need>> {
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
            let (total, target) = (
                total(sample, metric, || {
                    !load.is_checked || timeline.is_absence_reliable(step, metric.look_back)
                })?,
                metric.target?,
            );
            has_work |= target.activation().is_some_and(|above| total > above);
            let each = match target.kind() {
                TargetKind::Utilization => Quantity::from_nanos(target.amount().nanos() / 100),
                TargetKind::Value | TargetKind::AverageValue => target.amount(),
            };
            let each = Quantity::from_nanos(each.nanos() * i128::from(timeline.capacity) / 100);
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

fn total(sample: Sample, metric: &MetricPolicy, is_absence_reliable: impl Fn() -> bool) -> Option<Quantity> {
    let is_zero = match sample {
        Sample::Number(total) => return Some(total),
        Sample::Missing => metric.when_missing == WhenMissing::Zero,
        Sample::NotANumber => metric.when_nan == WhenNan::Zero,
        Sample::Partial(_) | Sample::Infinite | Sample::Several | Sample::Unknown => false,
    };
    (is_zero && is_absence_reliable()).then_some(Quantity::ZERO)
}
