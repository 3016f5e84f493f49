//! Computes the forecasts that the operator would have made at each past step (R33).

use std::collections::BTreeMap;

use autoscaler_api::convert::Calendar;
use autoscaler_core::forecast::{Forecast, Forecaster, Minutes, NoForecast};
use jiff::Timestamp;

use crate::autoscaler::Autoscaler;
use crate::metric::Metric;
use crate::replay::grid::Grid;
use crate::replay::timeline::{Loads, Sample, Timeline, reading};

/// The forecasts of each metric that has any, by name, with one entry for each step.
pub(crate) type Forecasts = BTreeMap<String, Vec<Option<Forecast>>>;

/// Returns the forecasts of an autoscaler's metrics. They do not depend on the replica counts, so one result serves all
/// replays that differ only in target values and limits.
pub(crate) fn forecasts(autoscaler: &Autoscaler, loads: &Loads, timeline: &Timeline) -> Forecasts {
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
pub(crate) fn first_step(forecasts: &Forecasts) -> Option<usize> {
    let firsts = forecasts
        .values()
        .filter_map(|steps| steps.iter().position(Option::is_some));
    firsts.min()
}

/// Converts samples to the points of a forecast's history. An unreliable value becomes +Inf, which never counts as 0.
pub(crate) fn history_points(samples: &[Sample], grid: Grid) -> impl Iterator<Item = (Timestamp, f64)> {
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
