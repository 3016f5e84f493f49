//! Finds workloads whose replicas are set by more than one writer (R22).

use std::collections::BTreeMap;

use autoscaler_api::KIND;

use super::finding::{Finding, Mistake, Rule};
use crate::manifest::Manifest;

pub(super) fn findings(manifests: &[Manifest]) -> Vec<Finding> {
    let mut writers: Vec<&Manifest> = manifests.iter().filter(|it| it.is_autoscaler() && it.acts()).collect();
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
            let message = format!("{other_kind} {other_name} scales {kind} {name} too: delete one of the two");
            let better = (writer.kind() == KIND).then(|| "until then, mode: DryRun".to_owned());
            findings.push(
                Mistake::new(Rule::TwoWriters, "/spec/scaleTargetRef", message)
                    .better(better)
                    .locate(writer),
            );
        }
    }
    // Skip workloads that have a UID. They come from a cluster, where `spec.replicas` is always set.
    let is_applied = |workload: &&Manifest| workload.object["metadata"]["uid"].is_null();
    for workload in manifests
        .iter()
        .filter(is_applied)
        .filter(|it| it.object["spec"]["replicas"].is_number())
    {
        if let Some(writer) = first.get(&workload.identity()) {
            let message = format!(
                "applying this manifest resets the replica count that {} {} has set",
                writer.kind(),
                writer.name()
            );
            let mistake = Mistake::new(Rule::TwoWriters, "/spec/replicas", message);
            findings.push(mistake.better("remove spec.replicas".to_owned()).locate(workload));
        }
    }
    findings
}
