//! How many replicas the load took at each step, if one carries what today's target says. Every replay is judged by that. Pure.

use autoscaler_core::ratio::Ratio;
use autoscaler_core::{MetricPolicy, Policy, Quantity, Replicas, TargetKind, WhenMissing, WhenNan};

use super::past::{Loads, Past, Sample};

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Need {
    /// In replicas.
    pub(super) load: f64,
    /// Rounded up.
    pub(super) replicas: u32,
}

/// None where a metric that counts has no number that can be believed.
pub(super) fn needs(policy: &Policy, loads: &Loads, past: &Past) -> Vec<Option<Need>> {
    let at = |step: usize| {
        let (mut most, mut has_work) = (None::<Need>, policy.bounds.sleeps_after().is_none());
        for metric in &policy.metrics {
            let load = loads.get(&metric.name)?;
            let sample = load.totals[step];
            if sample == Sample::Missing && metric.when_missing == WhenMissing::Ignore {
                continue;
            }
            let (total, target) = (
                total(sample, metric, || {
                    !load.is_checked || past.would_know(step, metric.look_back)
                })?,
                metric.target?,
            );
            has_work |= target.activation().is_some_and(|above| total > above);
            let each = match target.kind() {
                TargetKind::Utilization => Quantity::from_nanos(target.amount().nanos() / 100),
                TargetKind::Value | TargetKind::AverageValue => target.amount(),
            };
            let ratio = Ratio::new(total, each);
            let need = Need {
                load: ratio.as_f64(),
                replicas: ratio.times_ceil(Replicas::new(1)).get(),
            };
            most = most.filter(|most| most.load > need.load).or(Some(need));
        }
        most.map(|need| if has_work { need } else { Need { replicas: 0, ..need } })
    };
    (0..past.grid.steps).map(at).collect()
}

fn total(sample: Sample, metric: &MetricPolicy, would_know: impl Fn() -> bool) -> Option<Quantity> {
    let is_zero = match sample {
        Sample::Number(total) => return Some(total),
        Sample::Missing => metric.when_missing == WhenMissing::Zero,
        Sample::NotANumber => metric.when_nan == WhenNan::Zero,
        Sample::Partial(_) | Sample::Infinite | Sample::Several | Sample::Unknown => false,
    };
    (is_zero && would_know()).then_some(Quantity::ZERO)
}
