//! Gives each pod of the Deployment an exporter, and shares the load among the running pods.

use std::sync::Arc;

use autoscaler_testkit::exporter::Exporter;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::feed::{Feed, Instance};

/// The inputs from which one pod computes its share of the load.
#[derive(Debug, Clone, Copy)]
pub(super) struct Share {
    /// The load of all pods together.
    pub(super) load: f64,
    /// The number of running pods.
    pub(super) pods: u32,
    /// The pod's position by age, 0 for the oldest.
    pub(super) rank: u32,
}

impl Share {
    /// Returns the load of one pod, if all carry the same.
    pub(super) fn even(self) -> f64 {
        self.load / f64::from(self.pods)
    }
}

/// A function that sets the series of one pod. It is called again whenever the pods or the load change.
pub(super) type Export = fn(&Exporter, Share);

#[derive(Clone)]
pub(super) struct MonitoredPod {
    pub(super) name: String,
    pub(super) instance: Instance,
    has_failed: bool,
}

pub(super) struct Pods {
    /// The monitored pods, oldest first.
    pub(super) all: Vec<MonitoredPod>,
    /// The feed that collects the pods' samples. It is set once their history is written.
    pub(super) feed: Option<Arc<Feed>>,
    pub(super) load: f64,
    pub(super) export: Export,
    /// The names of the labels for the namespace and the pod.
    pub(super) labels: [&'static str; 2],
}

impl Pods {
    /// Updates the scrape targets after a pod event, like service discovery: a failed pod stays a target until it is
    /// deleted.
    pub(super) fn observe(&mut self, pod: &Pod, exists: bool) {
        let (name, namespace) = (pod.name_any(), pod.namespace().unwrap());
        let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
        let known = self.all.iter().position(|known| known.name == name);
        match (known, exists, phase) {
            (None, true, Some("Running")) => {
                let instance = Instance::new("web", &[(self.labels[0], &namespace), (self.labels[1], &name)]);
                self.feed.iter().for_each(|feed| feed.add(&instance));
                let has_failed = false;
                self.all.push(MonitoredPod {
                    name,
                    instance,
                    has_failed,
                });
            }
            (Some(index), true, Some("Failed")) => {
                self.all[index].has_failed = true;
                self.all[index].instance.fail(true);
            }
            (Some(index), false, _) => {
                let gone = self.all.remove(index);
                self.feed.iter().for_each(|feed| feed.remove(&gone.instance));
            }
            _ => return,
        }
        self.share_load();
    }

    pub(super) fn share_load(&self) {
        let running = self.all.iter().filter(|pod| !pod.has_failed).collect::<Vec<_>>();
        let (load, pods) = (self.load, u32::try_from(running.len()).unwrap());
        for (rank, pod) in (0..).zip(running) {
            (self.export)(&pod.instance, Share { load, pods, rank });
        }
    }
}
