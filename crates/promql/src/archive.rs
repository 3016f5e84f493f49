//! What a source knows of a time that the caller names, for a person who asks with their own rights.
//!
//! Not for the operator: a [`Refusal`] has the words of the source, which may hold what a tenant must not see.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_core::{Cause, Failure, FailureClass};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use tokio::time::{Instant, timeout};

use crate::answer::{self, Labels, is_advice};
use crate::source::{Raw, Source, SourceConfig, SourceError, When};
use crate::{PlannedQuery, ProbeContext, Prometheus};

/// A client of one source. It shares no answers, and repeats no request.
#[derive(Debug)]
pub struct Archive {
    source: Source,
    probes: Arc<Prometheus>,
    deadline: Duration,
}

/// An answer of any shape, as series of points.
#[derive(Debug, Clone, PartialEq)]
pub struct Matrix {
    /// A scalar is one without labels.
    pub series: Vec<Points>,
    /// The first warning that is not mere advice: the answer may not be whole (R3).
    pub warning: Option<String>,
}

/// One series. Where it has no number, it has no point.
#[derive(Debug, Clone, PartialEq)]
pub struct Points {
    /// Its labels.
    pub labels: Labels,
    /// Its times and values, the oldest first.
    pub points: Vec<(Timestamp, f64)>,
}

/// Why there is no answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// As the operator would class it.
    pub failure: Failure,
    /// What the source said.
    pub words: Option<String>,
}

impl From<Failure> for Refusal {
    fn from(failure: Failure) -> Self {
        Self { failure, words: None }
    }
}

impl Archive {
    /// Nothing is sent yet.
    pub fn new(config: SourceConfig) -> Result<Self, SourceError> {
        let deadline = config.query_timeout + config.connect_timeout;
        Ok(Self {
            probes: Arc::new(Prometheus::new(config.clone())?),
            source: Source::new(config)?,
            deadline,
        })
    }

    /// Runs the operator's data checks that need no target, and returns what they find now.
    pub async fn inspect(&self, query: &PlannedQuery, context: &ProbeContext) -> Vec<Cause> {
        let probes = self.probes.for_namespace(&context.namespace);
        probes.inspect(query, context, Instant::now() + self.deadline).await
    }

    /// One request. `namespace` is for a source that keeps tenants apart.
    pub async fn ask(&self, text: &str, namespace: &str, when: When) -> Result<Matrix, Refusal> {
        let sent = timeout(self.deadline, self.source.send_about(text, namespace, when)).await;
        parse(&sent.unwrap_or(Err(Failure::of(FailureClass::Timeout)))?)
    }
}

fn parse(Raw { status, body, .. }: &Raw) -> Result<Matrix, Refusal> {
    let envelope: Envelope = serde_json::from_slice(body).unwrap_or_default();
    let Some(series) = envelope.data.filter(|_| *status == 200).and_then(Data::series) else {
        let failure = answer::parse(*status, body).err();
        return Err(Refusal {
            failure: failure.unwrap_or(Failure::of(FailureClass::WrongResultType)),
            words: envelope.error,
        });
    };
    let is_partial = envelope.is_partial == Some(true);
    let mut warnings = envelope.warnings.into_iter().flatten().filter(|text| !is_advice(text));
    let warning = warnings
        .next()
        .or(is_partial.then(|| "the answer is partial".to_owned()));
    Ok(Matrix { series, warning })
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Envelope {
    data: Option<Data>,
    warnings: Option<Vec<String>>,
    is_partial: Option<bool>,
    error: Option<String>,
}

#[derive(Deserialize)]
#[serde(tag = "resultType", content = "result", rename_all = "lowercase")]
enum Data {
    Scalar(Sample),
    Vector(Vec<RawSeries>),
    Matrix(Vec<RawSeries>),
}

#[derive(Deserialize)]
struct Sample(f64, String);

#[derive(Default, Deserialize)]
#[serde(default)]
struct RawSeries {
    metric: Labels,
    value: Option<Sample>,
    values: Vec<Sample>,
}

impl Data {
    /// Nothing for a series of native histograms.
    fn series(self) -> Option<Vec<Points>> {
        let series = match self {
            Self::Scalar(sample) => vec![RawSeries {
                value: Some(sample),
                ..RawSeries::default()
            }],
            Self::Vector(series) | Self::Matrix(series) => series,
        };
        let read = |RawSeries { metric, value, values }| {
            let points: Vec<_> = value.iter().chain(&values).map(Sample::point).collect::<Option<_>>()?;
            (!points.is_empty()).then_some(Points { labels: metric, points })
        };
        series.into_iter().map(read).collect()
    }
}

impl Sample {
    fn point(&self) -> Option<(Timestamp, f64)> {
        let time = Timestamp::from_duration(SignedDuration::try_from_secs_f64(self.0).ok()?).ok()?;
        Some((time, self.1.parse().ok()?))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn answered(status: u16, body: &Value) -> Result<Matrix, Refusal> {
        parse(&Raw {
            status,
            retry_after: None,
            body: body.to_string().into_bytes(),
        })
    }

    #[test]
    fn every_shape_of_numbers_is_series_of_points() {
        for (kind, result) in [
            ("scalar", json!([60, "2"])),
            ("vector", json!([{"metric": {}, "value": [60, "2"]}])),
            ("matrix", json!([{"metric": {}, "values": [[60, "2"]]}])),
        ] {
            let warnings = ["PromQL info: advice", "a store is away"];
            let body =
                json!({"status": "success", "data": {"resultType": kind, "result": result}, "warnings": warnings});
            let matrix = answered(200, &body).unwrap();
            assert_eq!(matrix.series[0].points, [(Timestamp::from_second(60).unwrap(), 2.0)]);
            assert_eq!(matrix.warning.as_deref(), Some("a store is away"));
        }
    }

    #[test]
    fn a_refusal_has_its_class_and_the_words_of_the_source() {
        let body = json!({"status": "error", "errorType": "execution", "error": "too many samples"});
        let Refusal { failure, words } = answered(422, &body).unwrap_err();
        assert_eq!(failure.class, FailureClass::Execution);
        assert_eq!(words.as_deref(), Some("too many samples"));
        let result = json!([{"metric": {}, "histograms": []}]);
        let body = json!({"status": "success", "data": {"resultType": "matrix", "result": result}});
        assert_eq!(
            answered(200, &body).unwrap_err().failure.class,
            FailureClass::WrongResultType
        );
    }
}
