//! Computes the forecasts that the operator would have made at each past step (R33).

use std::collections::BTreeMap;

use autoscaler_api::convert::Calendar;
use autoscaler_core::forecast::{Forecast, Forecaster, Minutes, NoForecast};
use autoscaler_core::policy::Source;
use autoscaler_core::{Target, TargetKind};
use jiff::Timestamp;

use super::grid::Grid;
use super::need::load_per_replica;
use super::simulate::reading;
use super::timeline::{Load, Loads, Sample, Sharing, Timeline};
use crate::autoscaler::Autoscaler;
use crate::metric::Metric;

/// The forecasts of each metric that has any, by name, with one entry for each step.
pub(super) type Forecasts = BTreeMap<String, Vec<Option<Forecast>>>;

/// Returns the forecasts of an autoscaler's metrics. They do not depend on the replica counts, so one result serves all
/// replays that differ only in target values and limits.
pub(super) fn forecasts(autoscaler: &Autoscaler, loads: &Loads, timeline: &Timeline) -> Forecasts {
    let calendar = Calendar::new(&autoscaler.spec);
    let of = |metric: &Metric| {
        let (load, grid) = (loads.get(metric.name())?, timeline.grid);
        let horizon = calendar.horizon(load.spans).filter(|_| metric.supports_forecast)?;
        let samples = history_points(&load.totals, grid);
        let period = (horizon.history_period(grid.time(0)).0, grid.time(grid.steps));
        let history = Minutes::new(&metric.policy, period, load.earlier.iter().copied().chain(samples));
        let mut forecaster = Forecaster::learn(&horizon, &history, grid.time(0));
        let mut last = (None, Err(NoForecast::Expired));
        let every = grid.steps_in(autoscaler.policy.interval.duration());
        let at = |step: usize| {
            let (now, minute) = (grid.time(step), grid.second(step).div_euclid(60));
            // A forecast changes only at the first evaluation of a minute.
            if last.0 != Some(minute) && step.abs_diff(timeline.first).is_multiple_of(every) {
                let reading = reading(load.totals[step], false, || true);
                last = (Some(minute), forecaster.forecast(&metric.policy, &reading, now));
                if last.1 == Err(NoForecast::Expired) {
                    forecaster = Forecaster::learn(&horizon, &history, now);
                    last.1 = forecaster.forecast(&metric.policy, &reading, now);
                }
            }
            last.1.ok()
        };
        Some((metric.name().to_owned(), (0..grid.steps).map(at).collect()))
    };
    autoscaler.metrics.iter().filter_map(of).collect()
}

/// Returns the first step at which any metric has a forecast.
pub(super) fn first_step(forecasts: &Forecasts) -> Option<usize> {
    let firsts = forecasts
        .values()
        .filter_map(|steps| steps.iter().position(Option::is_some));
    firsts.min()
}

/// Returns whether a metric's load is a total that does not depend on the replicas, so that a query of it could have a
/// forecast.
pub(super) fn is_total_load(metric: &Metric) -> bool {
    let is_total = |target: Target| target.kind() != TargetKind::Value && target.source() != Source::Memory;
    metric.policy.target.is_some_and(is_total) && !metric.is_a_queue() && !metric.is_a_schedule()
}

/// Returns the autoscaler as if each metric that could have a forecast were a query of its total, such as the
/// workload's total cores. [`loads_as_totals`] returns the loads that go with it.
pub(super) fn with_queries_of_totals(mut autoscaler: Autoscaler) -> Autoscaler {
    for (metric, policy) in autoscaler.metrics.iter_mut().zip(&mut autoscaler.policy.metrics) {
        metric.supports_forecast = is_total_load(metric);
        let Some(old) = policy.target.filter(|_| metric.supports_forecast) else {
            continue;
        };
        let target = Target::new(&policy.name, TargetKind::AverageValue, load_per_replica(old)).unwrap_or(old);
        policy.target = Some(old.activation().map_or(target, |above| target.with_activation(above)));
    }
    autoscaler
}

pub(super) fn loads_as_totals(autoscaler: &Autoscaler, loads: &Loads) -> Loads {
    let mut loads = loads.clone();
    for metric in autoscaler.metrics.iter().filter(|metric| is_total_load(metric)) {
        if let Some(Load { sharing, .. }) = loads.get_mut(metric.name()) {
            *sharing = Sharing::Total;
        }
    }
    loads
}

/// Converts samples to the points of a forecast's history. An unreliable value becomes +Inf, which never counts as 0.
pub(super) fn history_points(samples: &[Sample], grid: Grid) -> impl Iterator<Item = (Timestamp, f64)> {
    samples.iter().enumerate().filter_map(move |(step, sample)| {
        let value = match sample {
            Sample::Number(number) => number.as_f64(),
            Sample::NotANumber => f64::NAN,
            Sample::Partial(_) | Sample::Infinite | Sample::Several | Sample::Unknown => f64::INFINITY,
            Sample::Missing => return None,
        };
        Some((grid.time(step), value))
    })
}
