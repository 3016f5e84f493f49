//! Reads results that have one series for each pod (R10). Series are matched to pods by namespace and name, because the
//! pods of a StatefulSet have the same names in every namespace.

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};

use super::{Answer, Series, Value};
use crate::quoting::label;

/// The labels that identify the pod of a series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodLabels {
    /// The label with the name of the pod.
    pub pod: String,
    /// The label with the namespace of the pod.
    pub namespace: String,
}

impl Default for PodLabels {
    fn default() -> Self {
        Self {
            pod: "pod".to_owned(),
            namespace: "namespace".to_owned(),
        }
    }
}

/// The pods whose series are read from a result. The series of other pods are ignored without validation, because
/// another workload may export the same metric in a different form.
#[derive(Debug, Clone, Copy)]
pub struct OwnSeries<'a> {
    /// The labels that identify the pod of a series.
    pub labels: &'a PodLabels,
    /// The namespace of the pods.
    pub namespace: &'a str,
    /// The names of the pods.
    pub pods: &'a BTreeSet<&'a str>,
}

impl OwnSeries<'_> {
    /// Returns the name of the pod that a series belongs to, if it is one of the target's pods.
    fn pod_of<'s>(&self, series: &'s Series) -> Option<&'s str> {
        let is_in_namespace = series.labels.get(&self.labels.namespace) == Some(self.namespace);
        let pod = series.labels.get(&self.labels.pod)?;
        (is_in_namespace && self.pods.contains(pod)).then_some(pod)
    }
}

/// A query's reading, with the value of each of the target's pods.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryResult {
    /// The reading. Its value is the sum of the pods' values.
    pub reading: Reading,
    /// The values by pod name. A pod whose value is NaN is omitted, like a pod without a series.
    pub amounts: BTreeMap<String, Quantity>,
}

impl From<Reading> for QueryResult {
    fn from(reading: Reading) -> Self {
        Self {
            reading,
            amounts: BTreeMap::new(),
        }
    }
}

impl Answer {
    /// Returns the per-pod result if `own` is set, and otherwise the reading of the single value.
    pub(crate) fn result(&self, own: Option<OwnSeries<'_>>, evidence: Evidence) -> QueryResult {
        own.map_or_else(|| self.reading(evidence).into(), |own| self.of_pods(own, evidence))
    }

    /// Returns the reading and the value of each pod in `own`. `evidence` says whether a numeric reading has been
    /// probed.
    pub fn of_pods(&self, own: OwnSeries<'_>, evidence: Evidence) -> QueryResult {
        let labels = own.labels;
        let series = match &self.value {
            Value::Vector(series) if series.is_empty() => return Reading::Missing { source_proven: false }.into(),
            Value::Vector(series) => series,
            Value::Scalar(_) => return not_per_pod(labels, "the query returns one number").into(),
            Value::Other => return Reading::Failed(Failure::of(FailureClass::WrongResultType)).into(),
        };
        let is_labelled = |one: &Series| {
            one.labels
                .get(&labels.namespace)
                .and(one.labels.get(&labels.pod))
                .is_some()
        };
        if !series.iter().any(is_labelled) {
            let (namespace, pod) = (&labels.namespace, &labels.pod);
            return not_per_pod(labels, &format!("no series has the labels {namespace} and {pod}")).into();
        }
        match amounts(series.iter().filter_map(|one| Some((own.pod_of(one)?, one.sample)))) {
            Ok(amounts) => self.sum(amounts, evidence),
            Err(reading) => reading.into(),
        }
    }

    /// Returns whether the value of any pod in `own` is +Inf. Without `own`, checks the query's single value.
    pub(crate) fn is_infinite(&self, own: Option<OwnSeries<'_>>) -> bool {
        let is_infinite = |sample: f64| sample.is_infinite() && sample.is_sign_positive();
        let counts = |series: &&Series| own.is_none_or(|own| own.pod_of(series).is_some());
        match &self.value {
            Value::Scalar(sample) => is_infinite(*sample),
            Value::Vector(series) if own.is_some() || series.len() == 1 => series
                .iter()
                .filter(counts)
                .filter_map(|one| one.sample)
                .any(is_infinite),
            Value::Vector(_) | Value::Other => false,
        }
    }

    /// Returns the first pod that the result names, as `namespace/name`. Skips label values that are not such names,
    /// because a response must not put arbitrary text into the status.
    pub(crate) fn first_pod(&self, labels: &PodLabels) -> Option<String> {
        let Value::Vector(series) = &self.value else {
            return None;
        };
        let is_name = |text: &&str| {
            let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._@:".contains(&byte);
            text.len() <= 253 && text.bytes().all(is_allowed)
        };
        let pods = series.iter().filter_map(|one| {
            let namespace = one.labels.get(&labels.namespace).filter(is_name)?;
            Some((namespace, one.labels.get(&labels.pod).filter(is_name)?))
        });
        pods.min().map(|(namespace, pod)| format!("{namespace}/{pod}"))
    }

    fn sum(&self, amounts: BTreeMap<String, Quantity>, evidence: Evidence) -> QueryResult {
        let value = Quantity::from_nanos(amounts.values().map(|amount| amount.nanos()).sum());
        let reading = self.number(value, evidence);
        QueryResult { reading, amounts }
    }
}

/// Returns the value of each pod. If the samples are unusable, the error is the reading to report instead.
fn amounts<'a>(samples: impl Iterator<Item = (&'a str, Option<f64>)>) -> Result<BTreeMap<String, Quantity>, Reading> {
    let mut seen: BTreeMap<&str, (usize, Option<Quantity>)> = BTreeMap::new();
    for (pod, sample) in samples {
        let sample = sample.ok_or_else(|| Reading::Failed(Failure::of(FailureClass::WrongResultType)))?;
        let (series, amount) = seen.entry(pod).or_default();
        *series += 1;
        *amount = Quantity::from_f64(sample);
    }
    if let Some((pod, (series, _))) = seen.iter().find(|(_, (series, _))| *series > 1) {
        return Err(Reading::TooMany {
            series: *series,
            pod: Some((*pod).into()),
        });
    }
    let any = !seen.is_empty();
    let amounts: BTreeMap<String, Quantity> = seen
        .into_iter()
        .filter_map(|(pod, (_, amount))| Some((pod.to_owned(), amount?)))
        .collect();
    match (amounts.is_empty(), any) {
        (false, _) => Ok(amounts),
        (true, true) => Err(Reading::NotANumber { source_proven: false }),
        (true, false) => Err(Reading::Missing { source_proven: false }),
    }
}

fn not_per_pod(labels: &PodLabels, what: &str) -> Reading {
    let (pod, namespace) = (label(&labels.pod), label(&labels.namespace));
    let detail = format!(
        "{what}, but perPod needs one series for each pod: aggregate with sum by ({namespace}, {pod}), or not at all"
    );
    Reading::Failed(Failure::of(FailureClass::WrongResultType).because(detail))
}

#[cfg(test)]
mod tests {

    use super::super::parse;
    use super::*;

    fn labels() -> PodLabels {
        PodLabels {
            pod: "pod".to_owned(),
            namespace: "namespace".to_owned(),
        }
    }

    /// Reads a response with one series for each (namespace, pod, value).
    fn read_series(series: &[(&str, &str, &str)], warning: bool) -> QueryResult {
        let series: Vec<String> = series
            .iter()
            .map(|(namespace, pod, value)| {
                format!(r#"{{"metric":{{"namespace":"{namespace}","pod":"{pod}"}},"value":[1,"{value}"]}}"#)
            })
            .collect();
        let warnings = if warning { r#","warnings":["w"]"# } else { "" };
        read_body(&format!(
            r#"{{"status":"success","data":{{"resultType":"vector","result":[{}]}}{warnings}}}"#,
            series.join(",")
        ))
    }

    fn read_body(body: &str) -> QueryResult {
        let response = parse(200, body.as_bytes()).expect("the response is well-formed");
        let own = OwnSeries {
            labels: &labels(),
            namespace: "shop",
            pods: &BTreeSet::from(["web-0", "web-1"]),
        };
        response.of_pods(own, Evidence::Unprobed)
    }

    fn amounts(pairs: &[(&str, i64)]) -> BTreeMap<String, Quantity> {
        pairs
            .iter()
            .map(|(pod, value)| ((*pod).to_owned(), Quantity::from_units(*value)))
            .collect()
    }

    #[test]
    fn r10_series_are_matched_to_pods_by_namespace_and_name() {
        let found = read_series(
            &[("shop", "web-0", "3"), ("test", "web-0", "50"), ("shop", "web-1", "4")],
            false,
        );
        assert_eq!(found.amounts, amounts(&[("web-0", 3), ("web-1", 4)]));
        let value = Quantity::from_units(7);
        assert_eq!(
            found.reading,
            Reading::Fresh {
                value,
                evidence: Evidence::Unprobed
            }
        );
    }

    #[test]
    fn r10_two_series_for_one_pod_give_a_too_many_reading() {
        let found = read_series(
            &[("shop", "web-0", "3"), ("shop", "web-1", "4"), ("shop", "web-1", "5")],
            false,
        );
        let expected = Reading::TooMany {
            series: 2,
            pod: Some("web-1".into()),
        };
        assert_eq!(found, expected.into());
    }

    #[test]
    fn r10_duplicate_series_of_other_pods_are_ignored() {
        let found = read_series(
            &[("shop", "web-0", "3"), ("shop", "other", "1"), ("shop", "other", "2")],
            false,
        );
        assert_eq!(found.amounts, amounts(&[("web-0", 3)]));
    }

    #[test]
    fn r4_pod_with_nan_or_infinite_value_counts_as_having_no_series() {
        let found = read_series(&[("shop", "web-0", "NaN"), ("shop", "web-1", "4")], false);
        assert_eq!(found.amounts, amounts(&[("web-1", 4)]));
        let found = read_series(&[("shop", "web-0", "NaN"), ("shop", "web-1", "+Inf")], false);
        assert_eq!(found, Reading::NotANumber { source_proven: false }.into());
    }

    #[test]
    fn r4_reading_is_missing_if_the_target_namespace_has_no_series() {
        let missing = QueryResult::from(Reading::Missing { source_proven: false });
        assert_eq!(read_series(&[], false), missing);
        assert_eq!(read_series(&[("test", "web-0", "50")], false), missing);
    }

    #[test]
    fn r3_warning_makes_a_per_pod_reading_partial() {
        let found = read_series(&[("shop", "web-0", "3")], true);
        let value = Quantity::from_units(3);
        assert_eq!(
            found.reading,
            Reading::Partial {
                value,
                warning: Some(Evidence::Unprobed)
            }
        );
        assert_eq!(found.amounts, amounts(&[("web-0", 3)]));
    }

    #[test]
    fn string_or_range_result_fails_without_advice_to_aggregate_by_pod() {
        let wrong = QueryResult::from(Reading::Failed(Failure::of(FailureClass::WrongResultType)));
        let read_result = |kind: &str, result: &str| {
            read_body(&format!(
                r#"{{"status":"success","data":{{"resultType":"{kind}","result":{result}}}}}"#
            ))
        };
        assert_eq!(
            read_result("matrix", r#"[{"metric":{"pod":"a"},"values":[[1,"1"]]}]"#),
            wrong
        );
        assert_eq!(read_result("string", r#"[1,"3"]"#), wrong);
    }

    #[test]
    fn result_without_pod_labels_fails_with_an_aggregation_hint() {
        let detail = |found: QueryResult| match found.reading {
            Reading::Failed(Failure {
                class: FailureClass::WrongResultType,
                detail: Some(detail),
                ..
            }) => detail,
            other => panic!("{other:?}"),
        };
        let scalar = r#"{"status":"success","data":{"resultType":"scalar","result":[1,"3"]}}"#;
        let unlabelled =
            r#"{"status":"success","data":{"resultType":"vector","result":[{"metric":{"pod":"a"},"value":[1,"1"]}]}}"#;
        insta::assert_snapshot!([scalar, unlabelled].map(read_body).map(detail).join("\n"));
    }
}
