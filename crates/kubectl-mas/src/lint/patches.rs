//! Tells kustomize's patches from complete objects. A patch lacks fields that its base has, so their absence is no
//! mistake.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use autoscaler_api::KIND;
use serde_json::Value;

use crate::convert::HPA;
use crate::manifest::{Identity, Manifest};

/// The complete objects among some manifests.
pub(super) struct Bases<'a> {
    objects: HashMap<Identity<'a>, &'a Value>,
    /// The kinds and names of these objects. A patch often names another namespace than its base.
    names: HashSet<[&'a str; 2]>,
    /// The kinds and names of the workloads whose requests or limits a patch may change.
    resized: HashSet<[&'a str; 2]>,
    /// The directories that have a kustomization.
    overlays: HashSet<&'a Path>,
}

impl<'a> Bases<'a> {
    pub(super) fn new(manifests: &'a [Manifest]) -> Self {
        let (complete, partial): (Vec<_>, Vec<_>) = manifests.iter().partition(|it| is_complete(it));
        let sets_resources = |patch: &&Manifest| patch.object["spec"]["template"].to_string().contains("\"resources\"");
        let kustomizations = manifests
            .iter()
            .filter(|it| ["Kustomization", "Component"].contains(&it.kind()));
        Self {
            objects: complete.iter().map(|it| (it.identity(), &it.object)).collect(),
            names: complete.into_iter().map(name).collect(),
            resized: partial.into_iter().filter(sets_resources).map(name).collect(),
            overlays: kustomizations.filter_map(Manifest::directory).collect(),
        }
    }

    /// Returns whether an autoscaler is a patch. A `MetricAutoscaler` without a target is more likely a mistake, unless
    /// its base or a kustomization is present.
    pub(super) fn is_patch(&self, autoscaler: &Manifest) -> bool {
        let is_in_overlay = || autoscaler.directory().is_some_and(|it| self.overlays.contains(it));
        !is_complete(autoscaler)
            && (autoscaler.kind() != KIND || self.names.contains(&name(autoscaler)) || is_in_overlay())
    }

    /// Returns an autoscaler's target, if it is among the manifests and its resources are known.
    pub(super) fn workload(&self, autoscaler: &Manifest) -> Option<&'a Value> {
        let [namespace, kind, name] = autoscaler.target();
        if self.resized.contains(&[kind, name]) {
            return None;
        }
        self.objects.get(&[namespace, kind, name]).copied()
    }
}

fn name(manifest: &Manifest) -> [&str; 2] {
    [manifest.kind(), manifest.name()]
}

/// Returns whether an autoscaler or a workload has the fields that only a patch may omit.
pub(super) fn is_complete(manifest: &Manifest) -> bool {
    let has = |pointer: &str| manifest.object.pointer(pointer).is_some();
    match manifest.kind() {
        HPA => has("/spec/scaleTargetRef") && (has("/spec/scaleTargetRef/kind") || has("/spec/maxReplicas")),
        _ if manifest.is_autoscaler() => has("/spec/scaleTargetRef"),
        _ => has("/spec/selector"),
    }
}
