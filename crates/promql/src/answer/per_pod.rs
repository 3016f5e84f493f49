//! Answers with one series for each pod (R10): joined on namespace and name, never on the name alone, for the pods of a
//! StatefulSet have the same names in every namespace.

use std::collections::{BTreeMap, BTreeSet};

use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};

use super::{Answer, Series, Value};
use crate::probe::label;

/// Which labels tell whose series it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodLabels {
    /// The label with the name of the pod.
    pub pod: String,
    /// The label with its namespace.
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

/// Whose series are looked for. What an answer tells of other pods is not even judged: it may be of another workload that
/// exports the same metric otherwise.
#[derive(Debug, Clone, Copy)]
pub struct OwnSeries<'a> {
    /// Which labels tell.
    pub labels: &'a PodLabels,
    /// The namespace of the pods.
    pub namespace: &'a str,
    /// Their names.
    pub pods: &'a BTreeSet<&'a str>,
}

impl OwnSeries<'_> {
    /// Returns the name of the pod that a series belongs to, if it is one of these.
    fn pod_of<'s>(&self, series: &'s Series) -> Option<&'s str> {
        let is_in_namespace = series.labels.get(&self.labels.namespace) == Some(self.namespace);
        let pod = series.labels.get(&self.labels.pod)?;
        (is_in_namespace && self.pods.contains(pod)).then_some(pod)
    }
}

/// What an answer tells of the pods looked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OfPods {
    /// The sum, and whether it can be believed.
    pub reading: Reading,
    /// The amounts by the names of the pods. A pod whose number is NaN is left out, like one without a series.
    pub amounts: BTreeMap<String, Quantity>,
}

impl From<Reading> for OfPods {
    fn from(reading: Reading) -> Self {
        Self {
            reading,
            amounts: BTreeMap::new(),
        }
    }
}

impl Answer {
    /// Returns the reading of these pods, or else of the one number.
    pub(crate) fn result(&self, own: Option<OwnSeries<'_>>, evidence: Evidence) -> OfPods {
        own.map_or_else(|| self.reading(evidence).into(), |own| self.of_pods(own, evidence))
    }

    /// The reading of these pods. `evidence` is what numbers are given along.
    pub fn of_pods(&self, own: OwnSeries<'_>, evidence: Evidence) -> OfPods {
        let labels = own.labels;
        let series = match &self.value {
            Value::Vector(series) if series.is_empty() => return Reading::Missing { source_proven: false }.into(),
            Value::Vector(series) => series,
            Value::Scalar(_) => return not_per_pod(labels, "the query answers with one number").into(),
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

    /// Returns whether the result of one of these pods, or else the only result, is +Inf.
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

    fn sum(&self, amounts: BTreeMap<String, Quantity>, evidence: Evidence) -> OfPods {
        let value = Quantity::from_nanos(amounts.values().map(|amount| amount.nanos()).sum());
        let reading = self.number(value, evidence);
        OfPods { reading, amounts }
    }
}

/// The amount of each pod, or the reading that takes the place of all of them.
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
        "{what}, and perPod needs one series for each pod: aggregate with sum by ({namespace}, {pod}), or with nothing"
    );
    Reading::Failed(Failure::of(FailureClass::WrongResultType).because(detail))
}

#[cfg(test)]
mod tests {
    use autoscaler_core::PartialCause;

    use super::super::parse;
    use super::*;

    fn labels() -> PodLabels {
        PodLabels {
            pod: "pod".to_owned(),
            namespace: "namespace".to_owned(),
        }
    }

    /// An answer with series of (namespace, pod, value).
    fn told(series: &[(&str, &str, &str)], warning: bool) -> OfPods {
        let series: Vec<String> = series
            .iter()
            .map(|(namespace, pod, value)| {
                format!(r#"{{"metric":{{"namespace":"{namespace}","pod":"{pod}"}},"value":[1,"{value}"]}}"#)
            })
            .collect();
        let warnings = if warning { r#","warnings":["w"]"# } else { "" };
        of(&format!(
            r#"{{"status":"success","data":{{"resultType":"vector","result":[{}]}}{warnings}}}"#,
            series.join(",")
        ))
    }

    fn of(body: &str) -> OfPods {
        let answer = parse(200, body.as_bytes()).expect("the answer is well-formed");
        let own = OwnSeries {
            labels: &labels(),
            namespace: "shop",
            pods: &BTreeSet::from(["web-0", "web-1"]),
        };
        answer.of_pods(own, Evidence::Unprobed)
    }

    fn amounts(pairs: &[(&str, i64)]) -> BTreeMap<String, Quantity> {
        pairs
            .iter()
            .map(|(pod, value)| ((*pod).to_owned(), Quantity::from_units(*value)))
            .collect()
    }

    #[test]
    fn r10_pods_are_joined_on_namespace_and_name() {
        let found = told(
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
    fn r10_two_series_for_one_pod_are_too_many() {
        let found = told(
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
    fn r10_what_other_pods_of_the_namespace_tell_is_not_judged() {
        let found = told(
            &[("shop", "web-0", "3"), ("shop", "other", "1"), ("shop", "other", "2")],
            false,
        );
        assert_eq!(found.amounts, amounts(&[("web-0", 3)]));
    }

    #[test]
    fn r4_a_pod_whose_number_is_none_counts_as_without_a_series() {
        let found = told(&[("shop", "web-0", "NaN"), ("shop", "web-1", "4")], false);
        assert_eq!(found.amounts, amounts(&[("web-1", 4)]));
        let found = told(&[("shop", "web-0", "NaN"), ("shop", "web-1", "+Inf")], false);
        assert_eq!(found, Reading::NotANumber { source_proven: false }.into());
    }

    #[test]
    fn r4_without_any_series_of_the_namespace_the_metric_is_missing() {
        let missing = OfPods::from(Reading::Missing { source_proven: false });
        assert_eq!(told(&[], false), missing);
        assert_eq!(told(&[("test", "web-0", "50")], false), missing);
    }

    #[test]
    fn r3_a_warning_makes_it_a_part() {
        let found = told(&[("shop", "web-0", "3")], true);
        let value = Quantity::from_units(3);
        assert_eq!(
            found.reading,
            Reading::Partial {
                value,
                cause: PartialCause::Warning {
                    evidence: Evidence::Unprobed
                }
            }
        );
        assert_eq!(found.amounts, amounts(&[("web-0", 3)]));
    }

    #[test]
    fn a_string_or_a_range_is_not_told_to_be_a_number() {
        let wrong = OfPods::from(Reading::Failed(Failure::of(FailureClass::WrongResultType)));
        let answered = |kind: &str, result: &str| {
            of(&format!(
                r#"{{"status":"success","data":{{"resultType":"{kind}","result":{result}}}}}"#
            ))
        };
        assert_eq!(
            answered("matrix", r#"[{"metric":{"pod":"a"},"values":[[1,"1"]]}]"#),
            wrong
        );
        assert_eq!(answered("string", r#"[1,"3"]"#), wrong);
    }

    #[test]
    fn an_answer_that_is_not_about_pods_says_what_to_write() {
        let detail = |found: OfPods| match found.reading {
            Reading::Failed(Failure {
                class: FailureClass::WrongResultType,
                detail: Some(detail),
                ..
            }) => detail,
            other => panic!("{other:?}"),
        };
        assert_eq!(
            &*detail(of(
                r#"{"status":"success","data":{"resultType":"scalar","result":[1,"3"]}}"#
            )),
            "the query answers with one number, and perPod needs one series for each pod: aggregate with sum by \
             (namespace, pod), or with nothing"
        );
        let unlabelled =
            r#"{"status":"success","data":{"resultType":"vector","result":[{"metric":{"pod":"a"},"value":[1,"1"]}]}}"#;
        assert_eq!(
            &*detail(of(unlabelled)),
            "no series has the labels namespace and pod, and perPod needs one series for each pod: aggregate with sum by \
             (namespace, pod), or with nothing"
        );
    }
}
