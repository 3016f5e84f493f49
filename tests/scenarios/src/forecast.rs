//! Builds the history that a metric's forecast learns from, as the operator's range query would return it.

use autoscaler_core::forecast::{Forecaster, Horizon, Minutes};
use autoscaler_core::{MetricPolicy, Quantity};
use jiff::SignedDuration;
use jiff::tz::TimeZone;

use crate::series::Series;
use crate::spec::Metric;
use crate::time;

/// The `forecast` setting of one metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Forecast {
    /// The name of the metric.
    pub metric: String,
    /// `readyAfterSeconds`.
    pub ready_after: SignedDuration,
    /// The load of every earlier day before its first step, and from noon on. The scenario begins at midnight.
    pub usual: Quantity,
    /// The steps of that load, each with its time of day.
    pub steps: Vec<(SignedDuration, Quantity)>,
}

impl Forecast {
    /// Learns from the earlier days, and from the uncorrected results of the metric's query until `now`.
    pub(crate) fn learn(
        &self,
        policy: &MetricPolicy,
        metric: &Metric,
        series: &[Series],
        now: SignedDuration,
    ) -> Forecaster {
        let horizon = Horizon::new(self.ready_after, metric.compiled.query.spans(), TimeZone::UTC);
        let period = horizon.history_period(time::timestamp(now));
        let minutes = time::since_zero(period.0).as_mins()..=now.as_mins();
        let samples = minutes.map(SignedDuration::from_mins).filter_map(|at| {
            let load = if at.is_negative() {
                self.earlier_load(at)
            } else {
                metric.query.read(series, at).value()?
            };
            Some((time::timestamp(at), load.as_f64()))
        });
        let history = Minutes::new(policy, period, samples);
        Forecaster::learn(&horizon, &history, time::timestamp(now))
    }

    fn earlier_load(&self, at: SignedDuration) -> Quantity {
        let time_of_day = SignedDuration::from_mins(at.as_mins().rem_euclid(24 * 60));
        let step = self.steps.iter().rfind(|(from, _)| *from <= time_of_day);
        match step {
            Some((_, load)) if time_of_day.as_hours() < 12 => *load,
            Some(_) | None => self.usual,
        }
    }
}
