//! The rows of a probe: several results in one response, distinguished by a label.

use std::collections::BTreeMap;
use std::sync::Arc;

use autoscaler_core::{Failure, FailureClass};
use jiff::SignedDuration;

use crate::checks::facts::ScrapeTarget;
use crate::checks::supplier::SeriesLabels;
use crate::response::{Answer, Labels, Value};

/// The label that says which part of a probe a result belongs to.
pub(super) const ROW: &str = "probe";

/// The label in which `count_values` reports how many samples a series has.
pub(super) const SAMPLES: &str = "samples";

/// Returns PromQL that labels the series of `expression` as rows with this name.
pub(crate) fn row(name: &str, expression: &str) -> String {
    format!(r#"label_replace({expression}, "{ROW}", "{name}", "", "")"#)
}

pub(crate) struct Rows<'a>(Vec<Row<'a>>);

pub(crate) struct Row<'a> {
    name: &'a str,
    pub labels: &'a Labels,
    pub number: f64,
}

impl<'a> Rows<'a> {
    /// Returns the rows of several responses, in their order.
    pub(crate) fn of_all(responses: &'a [Arc<Answer>]) -> Result<Self, Failure> {
        let mut rows = Vec::new();
        for response in responses {
            rows.extend(Rows::new(response)?.0);
        }
        Ok(Self(rows))
    }

    pub(crate) fn new(response: &'a Answer) -> Result<Self, Failure> {
        let Value::Vector(series) = &response.value else {
            return Err(malformed());
        };
        let rows = series.iter().map(|series| {
            Some(Row {
                name: series.labels.get(ROW)?,
                labels: &series.labels,
                number: series.sample?,
            })
        });
        rows.collect::<Option<_>>().map(Self).ok_or_else(malformed)
    }

    pub(crate) fn named(&self, name: &str) -> impl Iterator<Item = &Row<'a>> {
        self.0.iter().filter(move |row| row.name == name)
    }

    pub(crate) fn age(&self, name: &str) -> Result<Option<SignedDuration>, Failure> {
        self.named(name).next().map(Row::age).transpose()
    }

    /// Returns the count in the named row, or 0 if the row is absent.
    pub(crate) fn count(&self, name: &str) -> Result<u64, Failure> {
        self.named(name).next().map_or(Ok(0), Row::count)
    }

    /// Returns the number of series for each number of samples.
    pub(super) fn by_samples(&self, name: &str) -> Result<BTreeMap<u64, u64>, Failure> {
        let entry = |row: &Row<'_>| Ok((row.label(SAMPLES).parse().map_err(|_| malformed())?, row.count()?));
        self.named(name).map(entry).collect()
    }
}

impl<'a> Row<'a> {
    /// Returns the value of a label, which is empty if the label is absent.
    pub(crate) fn label(&self, name: &str) -> &'a str {
        self.labels.get(name).unwrap_or_default()
    }

    /// Returns the labels of the series, without that of the row.
    pub(crate) fn series(&self) -> SeriesLabels<'a> {
        self.labels.pairs().filter(|(name, _)| *name != ROW).collect()
    }

    pub(crate) fn target(&self) -> ScrapeTarget {
        ScrapeTarget {
            job: self.label("job").to_owned(),
            instance: self.label("instance").to_owned(),
        }
    }

    pub(crate) fn age(&self) -> Result<SignedDuration, Failure> {
        // Prometheus stores milliseconds, so any finer part is a floating-point error.
        let age = SignedDuration::try_from_secs_f64(self.number).map_err(|_| malformed())?;
        age.round(jiff::Unit::Millisecond).map_err(|_| malformed())
    }

    pub(crate) fn count(&self) -> Result<u64, Failure> {
        format!("{:.0}", self.number).parse().map_err(|_| malformed())
    }
}

pub(super) fn malformed() -> Failure {
    Failure::of(FailureClass::MalformedAnswer)
}
