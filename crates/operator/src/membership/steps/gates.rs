//! Checks the built-in gates of a leave, which block a scale-down that would lose data (M25).

use autoscaler_api::conditions::{Verdict, reason};
use autoscaler_api::gates::BuiltInGate;
use autoscaler_core::membership::{Fact, Gate, GateTime, Leave, Operation, Work};

use super::member_check::{Hold, MemberCheck};
use super::{backlog, probes};
use crate::api_server::snapshot::Requests;
use crate::membership::state::MembershipState;
use crate::membership::state::backlog::Estimate;

/// Adds the built-in gates to a check.
pub(super) fn add_built_in_gates(check: &mut MemberCheck, membership: &mut MembershipState, requests: &Requests) {
    let profile = &check.profile.compiled;
    let liveness = check.unsafe_liveness_probe();
    let readiness = probes::passing_readiness(check.pod_specs(), profile);
    let claims = check.cannot_delete_claims.then(|| {
        format!(
            "the operator is not allowed to delete PersistentVolumeClaims, so a leave would keep the member's claim, which \
             blocks the next scale-up: bind this version's role metric-autoscaler-membership in namespace {}",
            check.live.cluster.namespace
        )
    });
    let settings = [
        (BuiltInGate::LivenessProbe, liveness),
        (BuiltInGate::ReadinessProbe, readiness),
        (BuiltInGate::VolumeClaims, claims),
    ];
    let closed = settings
        .into_iter()
        .filter_map(|(gate, why)| Some(Hold::closed(gate, &why?)));
    check.holds = closed.chain(backlog::gate(check, membership)).collect();
    check.holds.retain(|hold| !requests.ignores(hold.gate));
    check.world.gates.extend(check.holds.iter().map(|hold| Gate {
        name: hold.gate.to_string(),
        time: GateTime::Start,
        is_open: if hold.is_closed { Fact::No } else { Fact::Unknown },
    }));
}

/// Returns the condition `MembershipStable` if a gate keeps this operation from beginning. Refusing here spares a
/// scale-up or a rebalance the wait for an abort.
pub(super) fn refusal(operation: &Operation, check: &MemberCheck) -> Option<Verdict> {
    if operation.work != Work::Leave(Leave::Gating) {
        return None;
    }
    let closed = check.holds.iter().filter(|hold| hold.is_closed);
    let messages: Vec<&str> = closed.map(|hold| hold.message.as_str()).collect();
    if !messages.is_empty() {
        let message = format!("no scale-down begins: {}", messages.join(". Also, "));
        return Some(Verdict::new(reason::SHRINK_HELD, message));
    }
    let measuring = check.hold(BuiltInGate::Backlog)?;
    let message = format!("before a scale-down, {}", measuring.message);
    (check.estimate == Some(Estimate::Measuring)).then(|| Verdict::new(reason::STABLE, message))
}
