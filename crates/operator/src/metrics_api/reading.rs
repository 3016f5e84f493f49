//! From an answer to the reading of one metric: a sample that is too old is none (R26). Pure.

use autoscaler_core::per_pod::{PodSample, PodSamples};
use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};
use jiff::{SignedDuration, Timestamp};

use super::answer::{Answer, Item};
use super::metric::ApiMetric;
use crate::workload::pods::OwnPod;

impl ApiMetric {
    /// What an answer says of it; and of each of these pods, if it is about them.
    pub(super) fn read(
        &self,
        answer: &Answer,
        pods: &[OwnPod],
        limit: SignedDuration,
        now: Timestamp,
    ) -> (Reading, Option<PodSamples>) {
        let read = match self {
            Self::Resource(_) | Self::Pods(_) => self
                .of_pods(answer, pods, limit, now)
                .map(|(reading, samples)| (reading, Some(samples))),
            Self::Object(..) if answer.items.len() > 1 => Ok((
                Reading::TooMany {
                    series: answer.items.len(),
                    pod: None,
                },
                None,
            )),
            Self::Object(..) | Self::External(_) => total(&answer.items, limit, now).map(|reading| (reading, None)),
        };
        read.unwrap_or_else(|failure| (Reading::Failed(failure), None))
    }

    /// Returns the age of each sample in `answer` that belongs to this metric.
    pub(super) fn ages(&self, answer: &Answer, pods: &[OwnPod], now: Timestamp) -> Vec<SignedDuration> {
        let age = |item: &Item| item.age(now);
        if self.is_of_pods() {
            pods.iter()
                .filter_map(|own| answer.of(&own.pod.name))
                .map(age)
                .collect()
        } else {
            answer.items.iter().map(age).collect()
        }
    }

    fn of_pods(
        &self,
        answer: &Answer,
        pods: &[OwnPod],
        limit: SignedDuration,
        now: Timestamp,
    ) -> Result<(Reading, PodSamples), Failure> {
        let staying = pods.iter().filter(|own| !own.pod.terminating);
        let answered = staying.filter_map(|own| Some((own, answer.of(&own.pod.name)?)));
        let mut samples = PodSamples::new();
        for (own, item) in answered.clone().filter(|(_, item)| item.age(now) <= limit) {
            let value = match self {
                Self::Resource(resource) => resource.usage(own, item)?,
                Self::Pods(_) | Self::Object(..) | Self::External(_) => item.value(),
            };
            let since = item.since(now);
            samples.extend(value.map(|value| (own.pod.name.clone(), PodSample { value, since })));
        }
        let reading = match answered.map(|(_, item)| item.age(now)).min() {
            Some(age) if age > limit => Reading::Stale { age, limit },
            // A pod that runs has a sample: that none has one proves no idleness.
            _ if samples.is_empty() => Reading::Missing { source_proven: false },
            _ => fresh(samples.values().map(|sample| sample.value)),
        };
        Ok((reading, samples))
    }
}

/// The sum, as the HPA takes it; it is as old as its oldest part.
fn total(items: &[Item], limit: SignedDuration, now: Timestamp) -> Result<Reading, Failure> {
    let values: Option<Vec<Quantity>> = items.iter().map(Item::value).collect();
    let values = values
        .ok_or_else(|| Failure::of(FailureClass::MalformedAnswer).because("the adapter's answer has no number"))?;
    Ok(match items.iter().map(|item| item.age(now)).max() {
        // The adapter has answered: it would know.
        None => Reading::Missing { source_proven: true },
        Some(age) if age > limit => Reading::Stale { age, limit },
        Some(_) if values.iter().any(|value| value.nanos() <= NOT_A_NUMBER) => {
            Reading::NotANumber { source_proven: true }
        }
        Some(_) => fresh(values),
    })
}

/// What Go makes of NaN in thousandths, as prometheus-adapter does with external metrics: the smallest number of 64 bits.
const NOT_A_NUMBER: i128 = -(1 << 63) * 1_000_000;

fn fresh(values: impl IntoIterator<Item = Quantity>) -> Reading {
    Reading::Fresh {
        value: values.into_iter().sum(),
        evidence: Evidence::Probed,
    }
}
