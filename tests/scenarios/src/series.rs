//! The series of a scenario, and Prometheus's rules for selecting their samples.
//!
//! An instant selector takes the newest sample within the lookback delta, unless that is a staleness marker. Intervals
//! exclude their start (`promql/engine.go` since version 3).

use std::collections::BTreeMap;

use jiff::SignedDuration;

/// The lookback of an instant selector: the default of Prometheus's `--query.lookback-delta`.
pub const LOOKBACK_DELTA: SignedDuration = SignedDuration::from_mins(5);

/// The label that holds the name of a metric.
pub const NAME: &str = "__name__";

/// The labels of a series, including its name.
pub type Labels = BTreeMap<String, String>;

/// One point of a series.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Point {
    /// A number, NaN and the infinities included.
    Value(f64),
    /// A staleness marker, which ends the series.
    Stale,
}

/// One series.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// The labels, including the name.
    pub labels: Labels,
    /// The points with their time since zero, oldest first.
    pub points: Vec<(SignedDuration, Point)>,
}

/// A selector of series by label equality.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Selector {
    /// The labels that a series must have. Without [`NAME`], the selector can match several metrics.
    pub matchers: Labels,
}

/// A sample of a series at the time of a query.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sample<'a> {
    /// The labels of the sample's series.
    pub(crate) labels: &'a Labels,
    /// The sample's timestamp.
    pub(crate) at: SignedDuration,
    pub(crate) value: f64,
}

impl Series {
    /// Returns the samples in `(at - range, at]`.
    pub(crate) fn range(&self, at: SignedDuration, range: SignedDuration) -> Vec<(SignedDuration, f64)> {
        self.samples(at, range).collect()
    }

    /// Returns whether there is a sample in `(at - range, at]`.
    pub(crate) fn has_sample(&self, at: SignedDuration, range: SignedDuration) -> bool {
        self.samples(at, range).next().is_some()
    }

    fn samples(&self, at: SignedDuration, range: SignedDuration) -> impl Iterator<Item = (SignedDuration, f64)> {
        let up_to = |time: SignedDuration| self.points.partition_point(|(taken, _)| *taken <= time);
        let within = &self.points[up_to(at - range)..up_to(at)];
        within.iter().filter_map(|(time, point)| match point {
            Point::Value(value) => Some((*time, *value)),
            Point::Stale => None,
        })
    }

    /// Returns the newest sample at a time, unless the series has ended.
    pub(crate) fn instant(&self, at: SignedDuration) -> Option<Sample<'_>> {
        let newer = self.points.partition_point(|(time, _)| *time <= at);
        let (time, point) = self.points[..newer].last()?;
        match point {
            Point::Value(value) if *time > at - LOOKBACK_DELTA => Some(Sample {
                labels: &self.labels,
                at: *time,
                value: *value,
            }),
            Point::Value(_) | Point::Stale => None,
        }
    }
}

impl Selector {
    /// Returns a selector for all series of a metric.
    pub(crate) fn for_metric(name: &str) -> Self {
        Self {
            matchers: Labels::from([(NAME.to_owned(), name.to_owned())]),
        }
    }

    /// Returns the matching series, regardless of time.
    pub(crate) fn all<'a>(&'a self, series: &'a [Series]) -> impl Iterator<Item = &'a Series> {
        series.iter().filter(|series| {
            let has = |(label, value): (&String, &String)| series.labels.get(label) == Some(value);
            self.matchers.iter().all(has)
        })
    }

    /// Returns the samples that an instant selector gives at a time.
    pub(crate) fn instant<'a>(&'a self, series: &'a [Series], at: SignedDuration) -> impl Iterator<Item = Sample<'a>> {
        self.all(series).filter_map(move |series| series.instant(at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(seconds: i64) -> SignedDuration {
        SignedDuration::from_secs(seconds)
    }

    fn series(points: &[(i64, Point)]) -> Series {
        Series {
            labels: Labels::from([(NAME.to_owned(), "load".to_owned())]),
            points: points.iter().map(|(at, point)| (seconds(*at), *point)).collect(),
        }
    }

    #[test]
    fn instant_selector_looks_back_less_than_five_minutes() {
        let series = series(&[(0, Point::Value(7.0))]);
        let value = |at| series.instant(seconds(at)).map(|sample| sample.value);
        assert_eq!(
            (value(-1), value(0), value(299), value(300)),
            (None, Some(7.0), Some(7.0), None)
        );
    }

    #[test]
    fn staleness_marker_ends_a_series_until_its_next_sample() {
        let series = series(&[(0, Point::Value(7.0)), (15, Point::Stale), (60, Point::Value(8.0))]);
        let value = |at| series.instant(seconds(at)).map(|sample| sample.value);
        assert_eq!(
            (value(14), value(15), value(59), value(60)),
            (Some(7.0), None, None, Some(8.0))
        );
    }

    #[test]
    fn range_excludes_its_start_and_skips_staleness_markers() {
        let series = series(&[(0, Point::Value(1.0)), (30, Point::Stale), (60, Point::Value(2.0))]);
        assert_eq!(series.range(seconds(60), seconds(60)), [(seconds(60), 2.0)]);
        assert_eq!(series.range(seconds(60), seconds(61)).len(), 2);
    }
}
