//! What a pod uses and requests of a resource, as the HPA adds it up (`replica_calculator.go`, `metrics/client.go`). Pure.

use autoscaler_core::per_pod::Pod;
use autoscaler_core::{Failure, FailureClass, Quantity};

use super::answer::Item;
use crate::workload::pods::{Container, OwnPod};

/// CPU or memory.
#[derive(Debug, Clone)]
pub(crate) struct Resource {
    pub(super) name: String,
    /// The one container that counts; none: all.
    pub(super) container: Option<String>,
}

impl Resource {
    /// What a pod uses; nothing if a container was not measured, for the sum would be too low.
    pub(super) fn usage(&self, own: &OwnPod, item: &Item) -> Result<Option<Quantity>, Failure> {
        let used = self
            .containers(own)?
            .iter()
            .map(|container| item.usage(&container.name, &self.name));
        Ok(used.sum())
    }

    /// The pods with what they request. What one lacks that is on its way out is nobody's trouble.
    pub(crate) fn requests(&self, pods: &[OwnPod]) -> Result<Vec<Pod>, Failure> {
        let staying = pods.iter().filter(|own| !own.pod.terminating);
        staying
            .map(|own| {
                Ok(Pod {
                    request: Some(self.request(own)?),
                    ..own.pod.clone()
                })
            })
            .collect()
    }

    fn request(&self, own: &OwnPod) -> Result<Quantity, Failure> {
        let (pod, name) = (&own.pod.name, &self.name);
        let lacks = |who: String| {
            wrong(format!(
                "{who} requests no {name}, and averageUtilization is a percentage of that: set resources.requests.{name}, or use averageValue"
            ))
        };
        let of_container = |container: &Container| {
            let request = container.requests.get(name).copied();
            request.ok_or_else(|| lacks(format!("container {} of pod {pod}", container.name)))
        };
        let request = match own.requests.get(name).filter(|_| self.container.is_none()) {
            Some(whole) => *whole,
            None => self.containers(own)?.iter().map(of_container).sum::<Result<_, _>>()?,
        };
        if request > Quantity::ZERO {
            Ok(request)
        } else {
            Err(lacks(format!("pod {pod}")))
        }
    }

    fn containers<'a>(&self, own: &'a OwnPod) -> Result<&'a [Container], Failure> {
        let Some(wanted) = &self.container else {
            return Ok(&own.containers);
        };
        let found = own.containers.iter().find(|container| container.name == *wanted);
        found.map(std::slice::from_ref).ok_or_else(|| {
            let names: Vec<&str> = own.containers.iter().map(|container| container.name.as_str()).collect();
            wrong(format!(
                "pod {} has no container {wanted}, only {}",
                own.pod.name,
                names.join(", ")
            ))
        })
    }
}

fn wrong(why: String) -> Failure {
    Failure::of(FailureClass::BadQuery).because(why)
}
