//! Validates the metrics of a spec, and converts each to a `MetricPolicy`.

use std::collections::BTreeSet;

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::policy::GROWTH_SETTLE;
use autoscaler_core::{MetricPolicy, Quantity, Seconds, Target, TargetKind};

use super::{check_count, hpa, not_negative, queue, seconds, target_from_quantity};
use crate::limits::{MAX_DAY_SECONDS, MAX_LABEL_NAME, MAX_METRIC_NAME, MAX_METRICS, MAX_QUERY, MAX_SELECTOR_ENTRIES};
use crate::spec::{Metric, SERIES_OR_PER_POD, Spec};
use crate::{IntOrQuantity, MetricTarget, PerPod, PrometheusQuery, SpecError, WhenMissing, WhenNan};

/// Returns the policy of each metric. `look_back` returns the lookback of the named metric's query.
pub(super) fn policies(spec: &Spec, look_back: impl Fn(&str) -> Seconds) -> Result<Vec<MetricPolicy>, SpecError> {
    let metrics = spec.named_metrics();
    let count = metrics.len() + usize::from(spec.queue.is_some());
    // An autoscaler that only its schedules wake needs no metric.
    check_count("spec.metrics", count.max(1), MAX_METRICS, "metrics")?;
    let mut names = BTreeSet::new();
    if spec.queue.is_some() {
        names.insert(autoscaler_core::queue::NAME);
    }
    let mut policies = Vec::with_capacity(count);
    for (index, (name, metric)) in metrics.iter().enumerate() {
        let path = format!("spec.metrics[{index}]");
        if !names.insert(name) {
            let message = format!("{name:?} is the name of another metric");
            return Err(SpecError::new(format!("{path}.name"), message));
        }
        let mut policy = metric_policy(&path, name, metric, &look_back)?;
        if spec.min_replicas == 0
            && let Some(above) = activation(&path, metric)?
        {
            policy.target = policy.target.map(|target| target.with_activation(above));
            // Some adapters return 0 when they have no data. With an explicit `whenMissing: Hold`, a 0 therefore keeps
            // the last replica.
            if metric.prometheus.is_none() && metric.when_missing == Some(WhenMissing::Hold) {
                policy.target = policy.target.map(Target::distrusting_zero);
            }
        }
        policies.push(policy);
    }
    if let Some(given) = &spec.queue {
        policies.push(queue::metric(given, spec.min_replicas == 0, look_back)?);
    }
    Ok(policies)
}

fn metric_policy(
    path: &str,
    name: &str,
    metric: &Metric,
    look_back: impl Fn(&str) -> Seconds,
) -> Result<MetricPolicy, SpecError> {
    check_count(
        &format!("{path}.name"),
        name.chars().count(),
        MAX_METRIC_NAME,
        "characters",
    )?;
    if let Some(given) = metric.max_sample_age_seconds {
        seconds(&format!("{path}.maxSampleAgeSeconds"), given, 1, MAX_DAY_SECONDS)?;
    }
    let source = metric.hpa_sources().next();
    Ok(MetricPolicy {
        name: name.to_owned(),
        target: target(path, name, metric)?,
        when_missing: metric.when_missing.unwrap_or_default().into(),
        when_nan: metric.when_nan.unwrap_or_default().into(),
        look_back: source.map_or_else(|| look_back(name), |_| hpa::LOOK_BACK),
        warm_up: source.map_or(WarmUp::Ready { lasting: GROWTH_SETTLE }, hpa::warm_up),
    })
}

impl From<WhenMissing> for autoscaler_core::WhenMissing {
    fn from(when_missing: WhenMissing) -> Self {
        match when_missing {
            WhenMissing::Hold => Self::Hold,
            WhenMissing::Zero => Self::Zero,
            WhenMissing::Ignore => Self::Ignore,
        }
    }
}

impl From<WhenNan> for autoscaler_core::WhenNan {
    fn from(when_nan: WhenNan) -> Self {
        match when_nan {
            WhenNan::Hold => Self::Hold,
            WhenNan::Zero => Self::Zero,
        }
    }
}

/// Returns the value above which the metric scales the target up from zero. Returns `None` if the metric has no value
/// while the target has no pods.
fn activation(path: &str, metric: &Metric) -> Result<Option<Quantity>, SpecError> {
    if !metric.has_value_without_pods() {
        return Ok(None);
    }
    let given = metric.activation_value.as_ref().unwrap_or(&IntOrQuantity::Int(0));
    not_negative(&format!("{path}.activationValue"), given).map(Some)
}

/// Validates a metric's source and returns its target value, or `None` if this version does not know the metric's kind.
fn target(path: &str, name: &str, metric: &Metric) -> Result<Option<Target>, SpecError> {
    let mut sources = metric.hpa_sources();
    match (&metric.prometheus, sources.next(), sources.next()) {
        (None, None, _) => Ok(None),
        (Some(prometheus), None, _) => {
            check_query(&format!("{path}.prometheus"), prometheus)?;
            query_target(&format!("{path}.target"), name, metric, prometheus).map(Some)
        }
        (None, Some(source), None) => hpa::target(path, name, source).map(Some),
        (Some(_), Some(_), _) | (None, Some(_), Some(_)) => Err(SpecError::new(path, "has more than one source")),
    }
}

fn query_target(path: &str, name: &str, metric: &Metric, prometheus: &PrometheusQuery) -> Result<Target, SpecError> {
    let MetricTarget { value, average_value } = metric.target.clone().unwrap_or_default();
    let (field, kind, amount) = match (value, average_value) {
        (Some(value), None) => ("value", TargetKind::Value, value),
        (None, Some(average)) => ("averageValue", TargetKind::AverageValue, average),
        (Some(_), Some(_)) | (None, None) => {
            return Err(SpecError::new(path, "set exactly one of value and averageValue"));
        }
    };
    if prometheus.per_pod.is_some() && kind == TargetKind::Value {
        return Err(SpecError::new(
            path,
            "with perPod, set averageValue: the target value for each pod",
        ));
    }
    target_from_quantity(&format!("{path}.{field}"), name, kind, &amount)
}

fn check_query(path: &str, prometheus: &PrometheusQuery) -> Result<(), SpecError> {
    let PrometheusQuery {
        query,
        max_sample_age_seconds,
        look_back_seconds,
        per_pod,
        source: _,
        series,
    } = prometheus;
    check_count(&format!("{path}.query"), query.chars().count(), MAX_QUERY, "characters")?;
    for (field, given) in [
        ("maxSampleAgeSeconds", max_sample_age_seconds),
        ("lookBackSeconds", look_back_seconds),
    ] {
        if let Some(given) = given {
            seconds(&format!("{path}.{field}"), *given, 1, MAX_DAY_SECONDS)?;
        }
    }
    if let Some(labels) = per_pod {
        check_labels(&format!("{path}.perPod"), labels)?;
    }
    let Some(series) = series else { return Ok(()) };
    let path = format!("{path}.series");
    if per_pod.is_some() {
        return Err(SpecError::new(path, SERIES_OR_PER_POD));
    }
    check_count(&path, series.len(), MAX_SELECTOR_ENTRIES, "labels")?;
    series.keys().try_for_each(|name| check_label(&path, name))
}

fn check_labels(path: &str, labels: &PerPod) -> Result<(), SpecError> {
    check_label(&format!("{path}.podLabel"), labels.pod_label())?;
    check_label(&format!("{path}.namespaceLabel"), labels.namespace_label())
}

/// Validates a label name. Prometheus 3 accepts any name, and the probes can quote any name. A space is still rejected,
/// because it is probably a typo.
fn check_label(path: &str, name: &str) -> Result<(), SpecError> {
    if !(1..=MAX_LABEL_NAME).contains(&name.chars().count())
        || name.contains(|c: char| c == ' ' || c.is_ascii_control())
    {
        return Err(SpecError::new(
            path,
            format!("{name:?} is not the name of a Prometheus label"),
        ));
    }
    Ok(())
}
