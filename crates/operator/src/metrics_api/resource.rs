//! Sums a pod's resource usage and resource requests over its containers, as the HPA does (`replica_calculator.go`,
//! `metrics/client.go`).

use autoscaler_core::per_pod::Pod;
use autoscaler_core::{Failure, FailureClass, Quantity, TargetKind};
use autoscaler_evaluation::spec::Resource;

use super::metric_list::Item;
use crate::workload::pods::{Container, TargetPod};

/// Returns the pod's usage, summed over its containers. Returns `None` if a container has no sample, because the
/// sum would then be too low.
pub(super) fn usage(resource: &Resource, own: &TargetPod, item: &Item) -> Result<Option<Quantity>, Failure> {
    let used = containers(resource, own)?
        .iter()
        .map(|container| item.usage(&container.name, &resource.name));
    Ok(used.sum())
}

/// Returns the pods with their resource requests. Terminating pods are skipped, so their missing requests cause no
/// error.
pub(crate) fn requests(resource: &Resource, pods: &[TargetPod]) -> Result<Vec<Pod>, Failure> {
    let staying = pods.iter().filter(|own| !own.pod.terminating);
    staying
        .map(|own| {
            Ok(Pod {
                request: Some(request(resource, own)?),
                ..own.pod.clone()
            })
        })
        .collect()
}

/// Returns the highest CPU limit of the pods, in cores or in percent of the request. Returns `None` for another
/// resource, and if a container has no limit.
pub(crate) fn cpu_limit(resource: &Resource, unit: TargetKind, pods: &[TargetPod]) -> Option<f64> {
    if resource.name != "cpu" {
        return None;
    }
    let mut limits = Vec::new();
    for own in pods.iter().filter(|own| !own.pod.terminating) {
        let cores: Option<Quantity> = containers(resource, own).ok()?.iter().map(|it| it.cpu_limit).sum();
        let cores = cores?.as_f64();
        limits.push(match unit {
            TargetKind::Utilization => 100.0 * cores / request(resource, own).ok()?.as_f64(),
            TargetKind::AverageValue | TargetKind::Value => cores,
        });
    }
    limits.into_iter().reduce(f64::max)
}

fn request(resource: &Resource, own: &TargetPod) -> Result<Quantity, Failure> {
    let (pod, name) = (&own.pod.name, &resource.name);
    let missing_request = |subject: String| {
        bad_query(format!(
            "{subject} requests no {name}, and averageUtilization is a percentage of the request: set resources.requests.{name}, or use averageValue"
        ))
    };
    let container_request = |container: &Container| {
        let request = container.requests.get(name).copied();
        request.ok_or_else(|| missing_request(format!("container {} of pod {pod}", container.name)))
    };
    let request = match own.requests.get(name).filter(|_| resource.container.is_none()) {
        Some(whole) => *whole,
        None => containers(resource, own)?
            .iter()
            .map(container_request)
            .sum::<Result<_, _>>()?,
    };
    if request > Quantity::ZERO {
        Ok(request)
    } else {
        Err(missing_request(format!("pod {pod}")))
    }
}

fn containers<'a>(resource: &Resource, own: &'a TargetPod) -> Result<&'a [Container], Failure> {
    let Some(wanted) = &resource.container else {
        return Ok(&own.containers);
    };
    let found = own.containers.iter().find(|container| container.name == *wanted);
    found.map(std::slice::from_ref).ok_or_else(|| {
        let names: Vec<&str> = own.containers.iter().map(|container| container.name.as_str()).collect();
        bad_query(format!(
            "pod {} has no container {wanted}, only {}",
            own.pod.name,
            names.join(", ")
        ))
    })
}

fn bad_query(why: String) -> Failure {
    Failure::of(FailureClass::BadQuery).because(why)
}
