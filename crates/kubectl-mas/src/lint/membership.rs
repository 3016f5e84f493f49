//! Finds autoscalers that would remove the members of a cluster without a leave (M25).

use autoscaler_api::KIND;
use autoscaler_api::gates::BuiltInGate;

use super::finding::{Mistake, Rule};
use crate::manifest::Manifest;
use crate::workload::missing_membership;

pub(super) fn mistake(autoscaler: &Manifest, workload: &Manifest) -> Option<Mistake> {
    let profile = missing_membership(&autoscaler.object, &workload.object)?;
    let is_ours = autoscaler.kind() == KIND;
    let mut message = format!(
        "the StatefulSet runs {profile}, which loses data if a pod is removed before its member has left the cluster"
    );
    let better = if is_ours {
        message.push_str(", so the operator does not scale it down");
        BuiltInGate::Membership.with_opt_out(&format!("membership: {{profileName: {profile}}}"))
    } else {
        format!("a {KIND} with membership: {{profileName: {profile}}}")
    };
    let mistake = Mistake::new(Rule::NoMembership, "/spec/scaleTargetRef", message);
    // A hook in a script file may leave the cluster, and only a MetricAutoscaler can say so.
    Some(mistake.better(better).guessed(!is_ours))
}
