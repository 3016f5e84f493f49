//! Finds workloads whose replicas are set by more than one writer (R22).

use std::collections::BTreeMap;

use autoscaler_api::KIND;

use super::finding::{Finding, Mistake, Rule};
use super::patches::Bases;
use crate::manifest::{Manifest, ZERO_REPLICAS};

pub(super) const HAND_OVER: &str =
    "do not just remove the field, because the next apply would set 1 replica: follow docs/guide/gitops.md";

/// Returns each finding with the autoscaler that it concerns.
pub(super) fn findings<'a>(manifests: &'a [Manifest], bases: &Bases<'_>) -> Vec<(&'a Manifest, Finding)> {
    let is_writer = |it: &&Manifest| it.is_autoscaler() && it.acts() && !bases.is_patch(it);
    let mut writers: Vec<&Manifest> = manifests.iter().filter(is_writer).collect();
    // Sort as the operator does in a conflict: HPAs and `ScaledObject`s take precedence over a `MetricAutoscaler`, and
    // older objects over newer ones.
    writers.sort_by_key(|writer| {
        (
            writer.kind() == KIND,
            writer.object["metadata"]["creationTimestamp"].as_str(),
        )
    });
    let (mut first, mut findings) = (BTreeMap::new(), Vec::new());
    for writer in writers {
        let other: &Manifest = first.entry(writer.target()).or_insert(writer);
        if other.identity() != writer.identity() {
            let ([_, kind, name], [_, other_kind, other_name]) = (writer.target(), other.identity());
            let restores = |it: &Manifest| it.object["spec"]["advanced"]["restoreToOriginalReplicaCount"] == true;
            let first = if restores(writer) || restores(other) {
                "remove restoreToOriginalReplicaCount, and then "
            } else {
                ""
            };
            let message = format!("{other_kind} {other_name} scales {kind} {name} too: {first}delete one of the two");
            let better = (writer.kind() == KIND).then(|| "until then, mode: DryRun".to_owned());
            let mistake = Mistake::new(Rule::TwoWriters, "/spec/scaleTargetRef", message);
            // Directories often stand for different clusters or namespaces, as kustomize's overlays do.
            let mistake = if writer.directory() == other.directory() {
                mistake.better(better)
            } else {
                mistake
                    .better("keep only one of them".to_owned())
                    .only_if("both directories are applied to one namespace")
            };
            findings.push((writer, mistake.locate(writer)));
        }
    }
    // Skip workloads that have a UID. They come from a cluster, where `spec.replicas` is always set.
    let is_applied = |workload: &&Manifest| workload.object["metadata"]["uid"].is_null();
    for workload in manifests
        .iter()
        .filter(is_applied)
        .filter(|it| it.object["spec"]["replicas"].is_number() && it.object["spec"]["replicas"] != 0)
    {
        if let Some(writer) = first.get(&workload.identity()) {
            let message = format!(
                "applying this manifest resets the replica count that {} {} has set",
                writer.kind(),
                writer.name()
            );
            // The user may be content with how an HPA or KEDA corrects the reset.
            let mistake = Mistake::new(Rule::TwoWriters, "/spec/replicas", message).guessed(writer.kind() != KIND);
            findings.push((writer, mistake.better(HAND_OVER.to_owned()).locate(workload)));
        }
    }
    // A dry run counts too, because it is the first step from KEDA, which starts the pods again after such an apply.
    for autoscaler in manifests.iter().filter(|it| it.is_autoscaler() && !bases.is_patch(it)) {
        let is_first = first
            .get(&autoscaler.target())
            .is_none_or(|writer| std::ptr::eq(*writer, autoscaler));
        if is_first && let Some(workload) = autoscaler.target_with_zero_replicas(manifests) {
            let mistake = Mistake::new(Rule::TwoWriters, "/spec/replicas", ZERO_REPLICAS)
                .guessed(autoscaler.kind() != KIND || !autoscaler.acts());
            findings.push((autoscaler, mistake.better(HAND_OVER.to_owned()).locate(workload)));
        }
    }
    findings
}
