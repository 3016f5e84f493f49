//! Records when each pod of a namespace is deleted, using a watch.

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{Api, ListParams, WatchParams};

use super::following::{self, Change, Following};
use crate::plane::ControlPlane;

/// The deletion of a pod object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodEnd {
    /// The pod's name.
    pub pod: String,
    /// The time when the watch delivered the deletion.
    pub at: Timestamp,
}

/// A recorder of all future pod deletions. Dropping it ends the watch.
#[derive(Debug)]
pub struct PodEnds(Following<PodEnd>);

impl PodEnds {
    /// Starts watching the pods of `namespace`.
    pub async fn watch(plane: &ControlPlane, namespace: &str) -> Result<Self, kube::Error> {
        let pods: Api<Pod> = Api::namespaced(following::client(plane), namespace);
        let listed = pods.list(&ListParams::default()).await?;
        let version = listed.metadata.resource_version.unwrap_or_default();
        let extract = |event: &Change<Pod>| match event {
            Change::Is(_) => None,
            Change::Ended(pod) => Some(PodEnd {
                pod: pod.name_any(),
                at: Timestamp::now(),
            }),
        };
        let (all, before) = (WatchParams::default(), Vec::new());
        Ok(Self(Following::start(pods, all, version, before, extract)))
    }

    /// Returns the deletions in order. Fails if the watch has ended, because some may then be missing.
    pub fn seen(&self) -> Result<Vec<PodEnd>, String> {
        self.0.seen()
    }
}
