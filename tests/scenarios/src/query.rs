//! Evaluates the queries of a scenario as Prometheus would: a selector, its rate, or the sum of either, with an
//! optional `or vector(0)`.

pub(crate) mod parse;

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};
use autoscaler_promql::QueryResult;
use jiff::SignedDuration;

use crate::series::{Labels, NAME, Selector, Series};
use crate::spec::NAMESPACE;

/// The parsed query of a metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    /// The PromQL text.
    pub text: String,
    /// Whether the series are summed.
    pub sum: bool,
    /// Whether the query ends in `or vector(0)`.
    pub or_zero: bool,
    /// The selector of the series.
    pub selector: Selector,
    /// The range of `rate`, if the query uses it.
    pub range: Option<SignedDuration>,
}

impl Query {
    /// Returns whether age and coverage can be probed. A selector without a metric name could match anything, so it
    /// cannot.
    fn is_probeable(&self) -> bool {
        self.selector.matchers.contains_key(NAME)
    }

    /// Returns the reading before any probe (R4).
    pub fn read(&self, series: &[Series], at: SignedDuration) -> Reading {
        let values = self.values(series, at);
        let evidence = self.evidence();
        match values.as_slice() {
            [] => Reading::Missing { source_proven: false },
            [value] => Quantity::from_f64(*value).map_or(Reading::NotANumber { source_proven: false }, |value| {
                Reading::Fresh { value, evidence }
            }),
            several => Reading::TooMany {
                series: several.len(),
                pod: None,
            },
        }
    }

    /// Returns the reading of a `perPod` query (R10): the value of each of `pods`, and their sum.
    pub fn read_pods(&self, series: &[Series], at: SignedDuration, pods: &BTreeSet<String>) -> QueryResult {
        let results = self.series_values(series, at);
        let label = |labels: &'_ Labels, name: &str| labels.get(name).cloned();
        let named: Vec<_> = results
            .iter()
            .filter_map(|(labels, value)| Some((label(labels, "namespace")?, label(labels, "pod")?, *value)))
            .collect();
        if named.is_empty() && !results.is_empty() {
            return Reading::Failed(Failure::of(FailureClass::WrongResultType)).into();
        }
        let mut values: BTreeMap<String, Vec<f64>> = BTreeMap::new();
        for (namespace, pod, value) in named {
            if namespace == NAMESPACE && pods.contains(&pod) {
                values.entry(pod).or_default().push(value);
            }
        }
        if let Some((pod, several)) = values.iter().find(|(_, values)| values.len() > 1) {
            let (series, pod) = (several.len(), Some(pod.as_str().into()));
            return Reading::TooMany { series, pod }.into();
        }
        let any = !values.is_empty();
        let amounts: BTreeMap<String, Quantity> = values
            .into_iter()
            .filter_map(|(pod, values)| Some((pod, Quantity::from_f64(values[0])?)))
            .collect();
        let source_proven = false;
        let reading = match (amounts.is_empty(), any) {
            (true, true) => Reading::NotANumber { source_proven },
            (true, false) => Reading::Missing { source_proven },
            (false, _) => Reading::Fresh {
                value: Quantity::from_nanos(amounts.values().map(|amount| amount.nanos()).sum()),
                evidence: self.evidence(),
            },
        };
        QueryResult { reading, amounts }
    }

    /// Returns whether the query's result has any series.
    pub(crate) fn finds_any(&self, series: &[Series], at: SignedDuration) -> bool {
        !self.series_values(series, at).is_empty()
    }

    fn evidence(&self) -> Evidence {
        if self.is_probeable() {
            Evidence::Unprobed
        } else {
            Evidence::Unprobeable
        }
    }

    /// Returns the labels and value of each series in the result, before summing.
    fn series_values<'a>(&'a self, series: &'a [Series], at: SignedDuration) -> Vec<(&'a Labels, f64)> {
        match self.range {
            None => {
                let samples = self.selector.instant(series, at);
                samples.map(|sample| (sample.labels, sample.value)).collect()
            }
            Some(range) => {
                let series = self.selector.all(series);
                series
                    .filter_map(|series| Some((&series.labels, rate(series, at, range)?)))
                    .collect()
            }
        }
    }

    fn values(&self, series: &[Series], at: SignedDuration) -> Vec<f64> {
        let values: Vec<f64> = self
            .series_values(series, at)
            .into_iter()
            .map(|(_, value)| value)
            .collect();
        if self.sum && !values.is_empty() || self.or_zero && values.is_empty() {
            return vec![values.iter().sum()];
        }
        values
    }
}

/// Computes `rate()`: the increase per second, extrapolated to the ends of the range (`extrapolatedRate` in
/// `promql/functions.go`).
fn rate(series: &Series, at: SignedDuration, range: SignedDuration) -> Option<f64> {
    let points = series.range(at, range);
    let [(first, first_value), .., (last, _)] = points.as_slice() else {
        return None;
    };
    let increase = points.windows(2).fold(0.0, |sum, pair| {
        let (before, after) = (pair[0].1, pair[1].1);
        // A counter that decreases was reset to zero.
        sum + after - if after < before { 0.0 } else { before }
    });
    let sampled = (*last - *first).as_secs_f64();
    let average = sampled / f64::from(u32::try_from(points.len() - 1).unwrap_or(u32::MAX));
    // Extrapolate by half a step if the series begins or ends within the range, and otherwise to the range's end.
    let stretch = |gap: SignedDuration| {
        let gap = gap.as_secs_f64();
        if gap >= average * 1.1 { average / 2.0 } else { gap }
    };
    let to_zero = if increase > 0.0 && *first_value >= 0.0 {
        sampled * first_value / increase
    } else {
        f64::INFINITY
    };
    let to_start = stretch(*first - (at - range)).min(to_zero);
    let stretched = sampled + to_start + stretch(at - *last);
    Some(increase * stretched / sampled / range.as_secs_f64())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parser::parse;

    /// Returns the reading of a query over one series, both written in the scenario language.
    fn reading(query: &str, series: &str, at: i64) -> Reading {
        let text = format!(
            "scenario x\npolicy\n bounds 1 2\n metric m value 1 of {query}\nload 15s\n {series}\nevent 0s replicas 1\n\
             at 0s 1 because missing"
        );
        let scenarios = parse(&text).unwrap();
        let query = &scenarios[0].spec.metrics[0].query;
        query.read(&scenarios[0].series, SignedDuration::from_secs(at))
    }

    fn value(query: &str, series: &str, at: i64) -> String {
        match reading(query, series, at) {
            Reading::Fresh { value, .. } => value.to_string(),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn rate_is_extrapolated_to_the_ends_of_its_range() {
        // The samples are 15 seconds apart, rise by 100 per second, and cover the whole minute.
        assert_eq!(value("rate(m[1m])", "m 0+1500x20", 300), "100");
    }

    #[test]
    fn rate_is_too_low_for_a_series_younger_than_the_range() {
        assert_eq!(value("rate(m[5m])", "m 0+1500x20", 30), "10");
    }

    #[test]
    fn rate_treats_a_decrease_as_a_counter_reset() {
        // The increase is 4500 in the minute after the reset, plus half a step, divided by two minutes.
        assert_eq!(value("rate(m[2m])", "m 9000 0+1500x3", 60), "42.188");
    }

    #[test]
    fn rate_needs_more_than_one_sample() {
        let missing = Reading::Missing { source_proven: false };
        assert_eq!(reading("rate(m[15s])", "m 0+1500x20", 60), missing);
    }

    #[test]
    fn sum_of_no_series_is_missing_and_sum_of_nan_is_nan() {
        assert_eq!(reading("sum(n)", "m 1", 0), Reading::Missing { source_proven: false });
        assert_eq!(
            reading("sum(m)", "m NaN", 0),
            Reading::NotANumber { source_proven: false }
        );
    }
}
