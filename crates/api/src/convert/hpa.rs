//! Converts the HPA's metric sources to the core's `Target` values, and interprets them as the HPA controller does.

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::policy::Source;
use autoscaler_core::{Seconds, Target, TargetKind};
use kube::core::Selector;

use super::target_from_quantity;
use crate::spec::PATH_MESSAGE;
use crate::{ContainerResourceMetric, HpaSource, HpaTarget, MetricIdentifier, ResourceMetric, TargetType};
use crate::{IntOrQuantity, SpecError};

/// The typical age of the data that a metrics API returns. A new replica affects the values only after this time.
pub(super) const LOOK_BACK: Seconds = Seconds::new(60);

/// The warm-up times for CPU metrics. CPU needs them because a starting process uses more CPU than usual. The values
/// are the defaults of `--horizontal-pod-autoscaler-cpu-initialization-period` and
/// `--horizontal-pod-autoscaler-initial-readiness-delay`.
const CPU: WarmUp = WarmUp::Cpu {
    initialization: Seconds::new(300),
    readiness_delay: Seconds::new(30),
};

pub(super) fn warm_up(source: HpaSource<'_>) -> WarmUp {
    if resource(source) == Some("cpu") {
        CPU
    } else {
        WarmUp::Sample
    }
}

fn resource(source: HpaSource<'_>) -> Option<&str> {
    match source {
        HpaSource::Resource(ResourceMetric { name, .. })
        | HpaSource::ContainerResource(ContainerResourceMetric { name, .. }) => Some(name),
        HpaSource::Pods(_) | HpaSource::Object(_) | HpaSource::External(_) => None,
    }
}

/// Validates an HPA metric source and returns its target value. `path` is the metric's field path, which errors name.
pub(super) fn target(path: &str, name: &str, source: HpaSource<'_>) -> Result<Target, SpecError> {
    use TargetKind::{AverageValue, Utilization, Value};
    let (field, metric, target, kinds): (_, _, _, &[TargetKind]) = match source {
        HpaSource::Resource(of) => ("resource", None, &of.target, &[Utilization, AverageValue]),
        HpaSource::ContainerResource(of) => ("containerResource", None, &of.target, &[Utilization, AverageValue]),
        HpaSource::Pods(of) => ("pods", Some(&of.metric), &of.target, &[AverageValue]),
        HpaSource::External(of) => ("external", Some(&of.metric), &of.target, &[Value, AverageValue]),
        HpaSource::Object(of) => {
            check_name(&format!("{path}.object.describedObject"), &of.described_object.name)?;
            // An exported HPA can have both `value: "0"` and `averageValue`. The `type` field then says which one
            // applies.
            let has_both = of.target.value.is_some() && of.target.average_value.is_some();
            let kinds: &[TargetKind] = match of.target.r#type {
                Some(TargetType::AverageValue) if has_both => &[AverageValue],
                Some(TargetType::Value) if has_both => &[Value],
                _ => &[Value, AverageValue],
            };
            ("object", Some(&of.metric), &of.target, kinds)
        }
    };
    if let Some(metric) = metric {
        check_metric(&format!("{path}.{field}.metric"), metric)?;
    }
    let source = match resource(source) {
        Some("memory") => Source::Memory,
        Some(_) => Source::Resource,
        None => Source::Adapter,
    };
    Ok(one_of(&format!("{path}.{field}.target"), name, target, kinds)?.with_source(source))
}

/// Returns the target value. Each of `kinds` has its own field in `target`, and exactly one of these fields must be
/// set.
fn one_of(path: &str, name: &str, target: &HpaTarget, kinds: &[TargetKind]) -> Result<Target, SpecError> {
    let percent = target
        .average_utilization
        .map(|percent| IntOrQuantity::Int(percent.into()));
    let known = kinds.iter().map(|kind| match kind {
        TargetKind::Utilization => ("averageUtilization", *kind, &percent),
        TargetKind::AverageValue => ("averageValue", *kind, &target.average_value),
        TargetKind::Value => ("value", *kind, &target.value),
    });
    let mut given = known.clone().filter(|(.., amount)| amount.is_some());
    if let (Some((field, kind, Some(amount))), None) = (given.next(), given.next()) {
        return target_from_quantity(&format!("{path}.{field}"), name, kind, amount);
    }
    let fields: Vec<&str> = known.map(|(field, ..)| field).collect();
    Err(SpecError::new(
        path,
        format!("must set exactly one of these fields: {}", fields.join(" or ")),
    ))
}

/// Validates a metric's name and selector. An invalid selector must be rejected here, because it would otherwise match
/// all series.
fn check_metric(path: &str, metric: &MetricIdentifier) -> Result<(), SpecError> {
    check_name(path, &metric.name)?;
    let selector = Selector::try_from(metric.selector.clone().unwrap_or_default());
    selector
        .map(drop)
        .map_err(|error| SpecError::new(format!("{path}.selector"), error.to_string()))
}

fn check_name(path: &str, name: &str) -> Result<(), SpecError> {
    if name.contains(['/', '%']) || ["", ".", ".."].contains(&name) {
        return Err(SpecError::new(format!("{path}.name"), PATH_MESSAGE));
    }
    Ok(())
}
