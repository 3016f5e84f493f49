//! Parses the response of `/api/v1/query`: its result, warnings and errors.
//!
//! The response types of `prometheus-http-query` are not used, because they drop warnings (R3), fail on strings and
//! native histograms, and know only some error types. This module returns only numbers, labels and error classes,
//! because a source's error text may contain data that a tenant must not see.

use std::fmt;

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

mod per_pod;
mod pick;

pub use per_pod::{OwnSeries, PodLabels, QueryResult};
pub(crate) use pick::Indexed;
pub use pick::Pick;

/// A successful response to a query.
#[derive(Debug, Clone, PartialEq)]
pub struct Answer {
    /// The query's result.
    pub value: Value,
    /// Whether the source reported that the result is incomplete, with a warning or with `isPartial` (R3).
    pub warned: bool,
}

/// The result of a query.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// One number without labels (`scalar(…)`, `1 + 1`).
    Scalar(f64),
    /// Any number of series.
    Vector(Vec<Series>),
    /// A string or a range vector. It is a valid result, but cannot be used as a metric.
    Other,
}

/// One series of a vector.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// The labels of the series.
    pub labels: Labels,
    /// The sample's value, or `None` for a native histogram.
    pub sample: Option<f64>,
}

/// The labels of one series, packed into one string to save memory. A large response has 100,000 series, and a map for
/// each would need ten times the size of the response body.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Labels {
    /// The label names and values, alternating and without separators.
    text: Box<str>,
    /// The offsets in `text` at which each name and its value end.
    ends: Box<[[usize; 2]]>,
}

impl Labels {
    /// Returns the name and the value of each label.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.ends.iter().scan(0, |start, &[name, value]| {
            let start = std::mem::replace(start, value);
            Some((&self.text[start..name], &self.text[name..value]))
        })
    }

    /// Returns the value of a label, or `None` if the series does not have the label.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.pairs().find(|(label, _)| *label == name).map(|(_, value)| value)
    }
}

/// Parses a response with any HTTP status and any body.
pub fn parse(status: u16, body: &[u8]) -> Result<Answer, Failure> {
    let failure = |class| Failure::of(class).with_status(status);
    let Ok(envelope) = serde_json::from_slice::<Envelope>(body) else {
        return Err(unexplained(status));
    };
    let Envelope {
        status: api_status,
        data,
        warnings,
        is_partial,
        error_type,
    } = envelope;
    match api_status {
        Status::Error => Err(failure(class(status, error_type.as_deref().unwrap_or_default()))),
        Status::Success => {
            let value = data.filter(|_| is_success(status)).and_then(Data::value);
            let is_partial = is_partial.unwrap_or_default();
            let warned = is_partial || warnings.unwrap_or_default().iter().any(|text| !is_info(text));
            value
                .map(|value| Answer { value, warned })
                .ok_or_else(|| unexplained(status))
        }
    }
}

impl Answer {
    /// Estimates the memory of the series, in bytes.
    pub(crate) fn size(&self) -> usize {
        /// The allocator's overhead for the two allocations of [`Labels`].
        const OVERHEAD: usize = 48;
        let Value::Vector(series) = &self.value else { return 0 };
        let labels = |one: &Series| one.labels.text.len() + size_of_val(&*one.labels.ends) + OVERHEAD;
        series.capacity() * size_of::<Series>() + series.iter().map(labels).sum::<usize>()
    }

    /// Converts the result to a reading (R4). `evidence` says whether a numeric reading has been probed.
    ///
    /// A native histogram, a string or a range vector is a failure, which the user can fix only by changing the query.
    pub fn reading(&self, evidence: Evidence) -> Reading {
        let sample = match &self.value {
            Value::Scalar(value) => Some(*value),
            Value::Vector(series) => match series.as_slice() {
                [] => return Reading::Missing { source_proven: false },
                [one] => one.sample,
                several => {
                    return Reading::TooMany {
                        series: several.len(),
                        pod: None,
                    };
                }
            },
            Value::Other => None,
        };
        let Some(sample) = sample else {
            return Reading::Failed(Failure::of(FailureClass::WrongResultType));
        };
        match Quantity::from_f64(sample) {
            None => Reading::NotANumber { source_proven: false },
            Some(value) => self.number(value, evidence),
        }
    }

    fn number(&self, value: Quantity, evidence: Evidence) -> Reading {
        let fresh = Reading::Fresh { value, evidence };
        if self.warned { fresh.warned() } else { fresh }
    }
}

/// Returns whether a warning is only advice. Before Prometheus 2.54, `infos` were sent as warnings
/// (`util/annotations/annotations.go`).
pub(crate) fn is_info(warning: &str) -> bool {
    const ADVICE: [&str; 2] = ["PromQL info:", "PromQL warning: sort is ineffective"];
    let is_advice = |text: &str| ADVICE.iter().any(|start| text.starts_with(start));
    // Distributed Thanos joins the notes of a remote engine with commas, and the note about counters has one too.
    match warning
        .strip_prefix("remote query warning (")
        .and_then(|rest| rest.split_once("): "))
    {
        Some((_, notes)) => notes.replace("be a counter, ", "").split(", ").all(is_advice),
        None => is_advice(warning),
    }
}

/// The JSON envelope of a response. The `infos` field is only informational, so it is not parsed.
#[derive(Deserialize)]
struct Envelope {
    status: Status,
    data: Option<Data>,
    warnings: Option<Vec<String>>,
    /// The flag that VictoriaMetrics sets, instead of a warning, if some storage nodes did not respond.
    #[serde(rename = "isPartial")]
    is_partial: Option<bool>,
    #[serde(rename = "errorType")]
    error_type: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Status {
    Success,
    Error,
}

#[derive(Deserialize)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
enum Data {
    Scalar(Sample),
    Vector(Vec<RawSeries>),
    Matrix(IgnoredAny),
    String(IgnoredAny),
}

/// A `[time, value]` pair. The time is ignored, because it is the evaluation time and not the sample's time (R1).
#[derive(Deserialize)]
struct Sample(IgnoredAny, String);

#[derive(Deserialize)]
struct RawSeries {
    #[serde(default)]
    metric: Labels,
    value: Option<Sample>,
    histogram: Option<IgnoredAny>,
}

impl Data {
    /// Returns the result, or `None` if a sample is malformed.
    fn value(self) -> Option<Value> {
        match self {
            Self::Scalar(sample) => sample.number().map(Value::Scalar),
            Self::Vector(series) => {
                let mut series: Vec<_> = series.into_iter().map(RawSeries::series).collect::<Option<_>>()?;
                series.shrink_to_fit();
                Some(Value::Vector(series))
            }
            Self::Matrix(_) | Self::String(_) => Some(Value::Other),
        }
    }
}

impl<'de> Deserialize<'de> for Labels {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(LabelsVisitor)
    }
}

struct LabelsVisitor;

impl<'de> Visitor<'de> for LabelsVisitor {
    type Value = Labels;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("labels")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Labels, A::Error> {
        let (mut text, mut ends) = (String::new(), Vec::new());
        while let Some((name, value)) = map.next_entry::<String, String>()? {
            ends.push([name, value].map(|part| {
                text.push_str(&part);
                text.len()
            }));
        }
        Ok(Labels {
            text: text.as_str().into(),
            ends: ends.as_slice().into(),
        })
    }
}

impl RawSeries {
    fn series(self) -> Option<Series> {
        let Self {
            metric: labels,
            value,
            histogram,
        } = self;
        match (value, histogram) {
            (Some(sample), _) => Some(Series {
                labels,
                sample: Some(sample.number()?),
            }),
            (None, Some(_)) => Some(Series { labels, sample: None }),
            (None, None) => None,
        }
    }
}

impl Sample {
    fn number(&self) -> Option<f64> {
        self.1.parse().ok()
    }
}

/// Classifies an error response by its `errorType` (`web/api/v1/api.go`). An unknown type is classified by the HTTP
/// status, because some Prometheus-compatible servers put the status code into `errorType`.
fn class(status: u16, error_type: &str) -> FailureClass {
    match error_type {
        "bad_data" => FailureClass::BadQuery,
        "execution" => FailureClass::Execution,
        "timeout" => FailureClass::Timeout,
        "canceled" | "unavailable" | "too_many_requests" => FailureClass::Unavailable,
        _ => match status {
            400 => FailureClass::BadQuery,
            422 => FailureClass::Execution,
            _ if is_success(status) => FailureClass::HttpStatus,
            _ => class_of_status(status),
        },
    }
}

/// Returns the failure for a response that is not a Prometheus error. It adds a hint if the status suggests a wrong
/// URL.
fn unexplained(status: u16) -> Failure {
    let failure = Failure::of(class_of_status(status)).with_status(status);
    match status {
        300..400 => failure.because("the source responds with a redirect, so its URL is not that of the API itself"),
        400 | 404 => failure.because("this is not a Prometheus API, so the scheme, port or path of the URL is wrong"),
        _ => failure,
    }
}

/// Classifies a response that is not a Prometheus error by its HTTP status. Here, 400 and 422 do not mean a bad query,
/// because they come from another server, such as a proxy that expected TLS.
fn class_of_status(status: u16) -> FailureClass {
    match status {
        401 | 403 => FailureClass::Unauthorized,
        429 | 502 | 503 | 504 => FailureClass::Unavailable,
        _ if is_success(status) => FailureClass::MalformedAnswer,
        _ => FailureClass::HttpStatus,
    }
}

fn is_success(status: u16) -> bool {
    (200..300).contains(&status)
}

#[cfg(test)]
mod tests;
