//! Several that set the replicas of one workload (R22). Pure.

use std::collections::BTreeMap;

use autoscaler_api::KIND;

use super::finding::{Finding, Mistake, Rule};
use crate::manifest::Manifest;

pub(super) fn findings(manifests: &[Manifest]) -> Vec<Finding> {
    let mut writers: Vec<&Manifest> = manifests.iter().filter(|it| it.is_autoscaler() && it.acts()).collect();
    // As for the operator, ours gives way to the others, and then the younger one does.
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
                    .of(writer),
            );
        }
    }
    // In a cluster every workload has replicas, and so has one that was exported from it.
    let is_applied = |workload: &&Manifest| workload.object["metadata"]["uid"].is_null();
    for workload in manifests
        .iter()
        .filter(is_applied)
        .filter(|it| it.object["spec"]["replicas"].is_number())
    {
        if let Some(writer) = first.get(&workload.identity()) {
            let message = format!(
                "each apply sets the replicas back, against {} {}",
                writer.kind(),
                writer.name()
            );
            let mistake = Mistake::new(Rule::TwoWriters, "/spec/replicas", message);
            findings.push(mistake.better("leave replicas out".to_owned()).of(workload));
        }
    }
    findings
}
