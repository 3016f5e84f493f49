//! Tells kustomize's patches from complete objects. A patch lacks fields that its base has, so their absence is no
//! mistake.

use std::collections::{HashMap, HashSet};
use std::path::{Component, Path, PathBuf};

use autoscaler_api::KIND;
use serde_json::Value;

use crate::manifest::{HPA, Identity, Manifest};

/// The complete objects among some manifests.
#[derive(Default)]
pub(super) struct Bases<'a> {
    /// Several directories can have an object of one name, as `prod/` and `staging/` do.
    objects: HashMap<Identity<'a>, Vec<&'a Manifest>>,
    may_have_patches: bool,
    /// The files that a kustomization lists as patches.
    patch_files: HashSet<PathBuf>,
    /// The directories that have a kustomization.
    overlays: HashSet<&'a Path>,
    /// The names of the MetricAutoscalers that have a target.
    names: HashSet<&'a str>,
    /// The kinds and names of the workloads whose requests or limits a patch may change. A patch often names another
    /// namespace than its base.
    resized: HashSet<[&'a str; 2]>,
}

impl<'a> Bases<'a> {
    pub(super) fn new(manifests: &'a [Manifest]) -> Self {
        let ours = manifests
            .iter()
            .filter(|it| it.kind() == KIND && has(it, "/spec/scaleTargetRef"));
        let kustomizations = manifests.iter().filter(|it| it.kind() == "Kustomization");
        let mut bases = Self {
            overlays: kustomizations.filter_map(Manifest::directory).collect(),
            may_have_patches: true,
            patch_files: manifests.iter().flat_map(listed_patches).collect(),
            names: ours.map(Manifest::name).collect(),
            ..Self::default()
        };
        for manifest in manifests {
            if !bases.is_patch(manifest) {
                bases.objects.entry(manifest.identity()).or_default().push(manifest);
            } else if manifest.object["spec"]["template"]
                .to_string()
                .contains("\"resources\"")
            {
                bases.resized.insert([manifest.kind(), manifest.name()]);
            }
        }
        bases
    }

    /// Takes every object as complete, as those of a cluster or of a rendered kustomization must be.
    pub(super) fn without_patches(manifests: &'a [Manifest]) -> Self {
        Self {
            objects: manifests.iter().map(|it| (it.identity(), vec![it])).collect(),
            ..Self::default()
        }
    }

    /// Returns whether a kustomization lists an object as a patch, or it lacks a field that only a patch may omit.
    pub(super) fn is_patch(&self, manifest: &Manifest) -> bool {
        if !self.may_have_patches {
            return false;
        }
        let has_target = has(manifest, "/spec/scaleTargetRef");
        let is_partial = match manifest.kind() {
            // Without its base, that is more likely a mistake.
            KIND => !has_target && self.names.contains(manifest.name()),
            HPA => !has_target || !has(manifest, "/spec/scaleTargetRef/kind") && !has(manifest, "/spec/maxReplicas"),
            _ if manifest.is_autoscaler() => !has_target,
            _ => !has(manifest, "/spec/selector"),
        };
        let file = || manifest.file()?.canonicalize().ok();
        is_partial || file().is_some_and(|file| self.patch_files.contains(&file))
    }

    /// Returns an autoscaler's target, if it is among the manifests and its resources are known.
    pub(super) fn workload(&self, autoscaler: &Manifest) -> Option<&'a Value> {
        let [_, kind, name] = autoscaler.target();
        if self.resized.contains(&[kind, name]) {
            return None;
        }
        Some(&self.target(autoscaler)?.object)
    }

    /// Returns the manifest of an autoscaler's target. Among several, that is the nearest, unless that is ambiguous.
    pub(super) fn target(&self, autoscaler: &Manifest) -> Option<&'a Manifest> {
        let own = path(autoscaler);
        let mut candidates = Vec::new();
        for workload in self.objects.get(&autoscaler.target())? {
            let other = path(workload);
            let common = own.iter().zip(&other).take_while(|(one, other)| one == other).count();
            candidates.push(((own.len() - common, other.len() - common), *workload));
        }
        candidates.sort_by_key(|(distance, _)| *distance);
        // The base of an overlay can be further away than another overlay.
        let is_overlay = autoscaler.directory().is_some_and(|it| self.overlays.contains(it));
        match candidates[..] {
            [(first, _), (second, _), ..] if first == second => None,
            [((steps_up, _), _), _, ..] if is_overlay && steps_up > 1 => None,
            _ => Some(candidates.first()?.1),
        }
    }
}

/// Returns the components of the path of an object's file.
fn path(manifest: &Manifest) -> Vec<Component<'_>> {
    let components = manifest.file().into_iter().flat_map(Path::components);
    components.filter(|it| *it != Component::CurDir).collect()
}

fn has(manifest: &Manifest, pointer: &str) -> bool {
    manifest.object.pointer(pointer).is_some()
}

/// Returns the files of a kustomization's patches.
fn listed_patches(manifest: &Manifest) -> Vec<PathBuf> {
    let Some(directory) = manifest.directory() else {
        return Vec::new();
    };
    let lists = ["patches", "patchesStrategicMerge"].map(|field| manifest.object[field].as_array());
    let entries = lists.into_iter().flatten().flatten();
    let paths = entries.filter_map(|entry| entry.as_str().or(entry["path"].as_str()));
    paths
        .filter_map(|path| directory.join(path).canonicalize().ok())
        .collect()
}
