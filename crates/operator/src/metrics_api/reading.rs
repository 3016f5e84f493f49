//! Converts a metrics API response into the reading of one metric. Stale samples are not used (R26).

use autoscaler_core::per_pod::{PodSample, PodSamples};
use autoscaler_core::{Evidence, Failure, FailureClass, Quantity, Reading};
use autoscaler_evaluation::spec::ApiMetric;
use jiff::{SignedDuration, Timestamp};

use super::metric_list::{Item, MetricList};
use super::resource::usage;
use crate::workload::pods::TargetPod;

/// Returns the metric's reading from a response. For a per-pod metric, also returns the sample of each of `pods`.
pub(super) fn read(
    metric: &ApiMetric,
    list: &MetricList,
    pods: &[TargetPod],
    limit: SignedDuration,
    now: Timestamp,
) -> (Reading, Option<PodSamples>) {
    let read = match metric {
        ApiMetric::Resource(_) | ApiMetric::Pods(_) => {
            read_per_pod(metric, list, pods, limit, now).map(|(reading, samples)| (reading, Some(samples)))
        }
        ApiMetric::Object(..) if list.items.len() > 1 => Ok((
            Reading::TooMany {
                series: list.items.len(),
                pod: None,
            },
            None,
        )),
        ApiMetric::Object(..) | ApiMetric::External(_) => total(&list.items, limit, now).map(|reading| (reading, None)),
    };
    read.unwrap_or_else(|failure| (Reading::Failed(failure), None))
}

/// Returns the age of each sample in `list` that belongs to this metric.
pub(super) fn ages(metric: &ApiMetric, list: &MetricList, pods: &[TargetPod], now: Timestamp) -> Vec<SignedDuration> {
    let age = |item: &Item| item.age(now);
    if metric.is_per_pod() {
        pods.iter()
            .filter_map(|own| list.item(&own.pod.name))
            .map(age)
            .collect()
    } else {
        list.items.iter().map(age).collect()
    }
}

fn read_per_pod(
    metric: &ApiMetric,
    list: &MetricList,
    pods: &[TargetPod],
    limit: SignedDuration,
    now: Timestamp,
) -> Result<(Reading, PodSamples), Failure> {
    let staying = pods.iter().filter(|own| !own.pod.terminating);
    let measured = staying.filter_map(|own| Some((own, list.item(&own.pod.name)?)));
    let mut samples = PodSamples::new();
    for (own, item) in measured.clone().filter(|(_, item)| item.age(now) <= limit) {
        let value = match metric {
            ApiMetric::Resource(resource) => usage(resource, own, item)?,
            ApiMetric::Pods(_) | ApiMetric::Object(..) | ApiMetric::External(_) => item.value(),
        };
        let since = item.since(now);
        samples.extend(value.map(|value| (own.pod.name.clone(), PodSample { value, since })));
    }
    let reading = match measured.map(|(_, item)| item.age(now)).min() {
        Some(age) if age > limit => Reading::Stale { age, limit },
        // Every running pod should have a sample. If no pod has one, data is missing, and the workload must not be
        // treated as idle.
        _ if samples.is_empty() => Reading::Missing { source_proven: false },
        _ => fresh(samples.values().map(|sample| sample.value)),
    };
    Ok((reading, samples))
}

/// Sums the values, as the HPA does. The sum is stale if any of its samples is stale.
fn total(items: &[Item], limit: SignedDuration, now: Timestamp) -> Result<Reading, Failure> {
    let values: Option<Vec<Quantity>> = items.iter().map(Item::value).collect();
    let values = values.ok_or_else(|| {
        Failure::of(FailureClass::MalformedAnswer).because("the adapter's response has no numeric value")
    })?;
    Ok(match items.iter().map(|item| item.age(now)).max() {
        // The adapter responded successfully, so an empty list means that the metric has no series, and not that data
        // was lost.
        None => Reading::Missing { source_proven: true },
        Some(age) if age > limit => Reading::Stale { age, limit },
        Some(_) if values.iter().any(|value| value.nanos() <= NOT_A_NUMBER) => {
            Reading::NotANumber { source_proven: true }
        }
        Some(_) => fresh(values),
    })
}

/// The value that prometheus-adapter reports for an external metric that is NaN, in billionths. Go converts NaN to
/// `i64::MIN`, which the adapter sends as thousandths.
const NOT_A_NUMBER: i128 = -(1 << 63) * 1_000_000;

fn fresh(values: impl IntoIterator<Item = Quantity>) -> Reading {
    Reading::Fresh {
        value: values.into_iter().sum(),
        evidence: Evidence::Probed,
    }
}
