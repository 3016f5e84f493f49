//! Checks the built-in gates of a leave, which block a scale-down that would lose data (M25).

use autoscaler_api::conditions::{Verdict, reason};
use autoscaler_api::gates::BuiltInGate;
use autoscaler_core::membership::{Fact, Gate, GateTime, Leave, Operation, Work};

use super::member_check::{Hold, MemberCheck};
use super::probes;
use crate::api_server::snapshot::Requests;
use crate::membership::state::MembershipState;
use crate::membership::state::backlog::Trend;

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
    check.holds = closed.chain(watch_backlog(check, membership)).collect();
    check.holds.retain(|hold| !requests.ignores(hold.gate));
    check.world.gates.extend(check.holds.iter().map(|hold| Gate {
        name: hold.gate.to_string(),
        time: GateTime::Start,
        is_open: if hold.is_closed { Fact::No } else { Fact::Unknown },
    }));
}

/// Records the backlog of the next member to leave, and returns its gate unless that is open.
fn watch_backlog(check: &MemberCheck, membership: &mut MembershipState) -> Option<Hold> {
    let settings = check
        .profile
        .compiled
        .move_clients()
        .filter(|it| it.backlog.is_some())?;
    let world = &check.world;
    let may_commit = match membership.current.get() {
        Some(operation) => matches!(operation.work, Work::Leave(_)) && operation.can_abort(),
        None => world.wish.desired < world.target.replicas,
    };
    if !may_commit {
        membership.pods.backlog = None;
        return None;
    }
    let watch = membership.pods.backlog.get_or_insert_default();
    let leaver = world.target.ordinals().next_back()?;
    // The search for leftovers examines other pods.
    if check.about == leaver {
        let uid = world.subject.uid.as_deref().unwrap_or_default();
        watch.record(
            uid,
            check.backlog,
            world.subject.is_idle.is_yes(),
            settings.wait_seconds,
            check.at,
        );
    }
    let (gate, pod) = (BuiltInGate::Backlog, format!("{}-{leaver}", check.live.cluster.target));
    Some(match watch.trend {
        Trend::Steady => return None,
        Trend::Growing => {
            let why = format!(
                "the backlog of {pod} is growing, because messages arrive for offline clients, and a leave would lose some \
                 of them: wait until those clients connect, or their messages stop"
            );
            Hold::closed(gate, &why)
        }
        Trend::Unreadable => {
            let why = format!(
                "the backlog of {pod} cannot be read: check that it responds to the requests of the profile's \
                 moveClients.backlog"
            );
            Hold {
                // A member that does not respond at all is another problem.
                is_closed: world.is_in_order(),
                ..Hold::closed(gate, &why)
            }
        }
        Trend::Watching => Hold {
            gate,
            is_closed: false,
            message: format!("the operator watches whether the backlog of {pod} is growing"),
        },
    })
}

/// Returns the condition `MembershipStable` if a gate keeps this operation from beginning. Refusing here spares a
/// scale-up or a rebalance the wait for an abort.
pub(super) fn refusal(operation: &Operation, check: &MemberCheck, membership: &MembershipState) -> Option<Verdict> {
    if operation.work != Work::Leave(Leave::Gating) {
        return None;
    }
    let closed = check.holds.iter().filter(|hold| hold.is_closed);
    let messages: Vec<&str> = closed.map(|hold| hold.message.as_str()).collect();
    if !messages.is_empty() {
        let message = format!("no scale-down begins: {}", messages.join(". Also, "));
        return Some(Verdict::new(reason::SHRINK_HELD, message));
    }
    let watching = check.hold(BuiltInGate::Backlog)?;
    let message = format!("before a scale-down, {}", watching.message);
    (membership.pods.backlog.as_ref()?.trend == Trend::Watching).then(|| Verdict::new(reason::STABLE, message))
}
