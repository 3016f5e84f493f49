//! Writes the series of a scenario into a running Prometheus.

use autoscaler_testkit::remote_write::{self, STALE, TimeSeries};
use jiff::SignedDuration;
use scenario::series::{Point, Series};
use scenario::time;

/// Writes the series, shifted in time by `zero`.
pub(crate) async fn load(url: &str, series: &[Series], zero: SignedDuration) {
    let sample = |(at, point): &(SignedDuration, Point)| {
        let value = match point {
            Point::Value(value) => *value,
            Point::Stale => STALE,
        };
        (time::timestamp(zero + *at).as_millisecond().unsigned_abs(), value)
    };
    let series = series.iter().map(|series| TimeSeries {
        labels: series.labels.clone(),
        samples: series.points.iter().map(sample).collect(),
    });
    remote_write::write(url, &series.collect::<Vec<_>>()).await.unwrap();
}
