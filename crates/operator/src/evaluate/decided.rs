//! A decision, with everything that the operator needs to carry it out and to report it.

use std::collections::HashMap;

use autoscaler_api::Mode;
use autoscaler_api::conditions::reason;
use autoscaler_core::{Decision, Details, Fight, Reading, explain};

use super::blocked::Blocked;
use super::observe::contended_with_members;
use super::seen::Seen;
use crate::autoscaler::memory::Memory;
use crate::forecasts::Unavailable;
use crate::workload::pods::OwnedPod;

/// A decision and its inputs.
#[derive(Debug)]
pub(crate) struct Decided {
    /// The decision.
    pub decision: Decision,
    /// The same decision without rate limits, cooldowns and tolerance. Set only while a cluster is moving to a member
    /// count that was decided earlier (M20).
    pub free: Option<Box<Decision>>,
    /// The fight with another writer that reverts the operator's changes, and its message (R22).
    pub fight: Option<(Fight, String)>,
    /// The schedules, forecasts, cap and pods that the decision has used.
    pub details: Details,
    /// The reading of the `maxReplicasFrom` query, if the spec has one.
    pub cap_reading: Option<Reading>,
    /// The metrics that add up queues of the target's pods, as of the last probes.
    pub own_queues: Vec<String>,
    /// The metrics that could have a forecast but have none, with the reason.
    pub missing_forecasts: Vec<(String, Unavailable)>,
    /// With `spec.busyPods`, the pods that the operator may mark.
    pub owned_pods: HashMap<String, OwnedPod>,
    /// The observation that preceded the queries.
    pub seen: Box<Seen>,
}

/// Returns the fight with another writer that reverts the operator's changes, and a message that names that writer. With
/// `spec.membership`, such a writer blocks the decision instead (R22).
pub(crate) fn check_fight(
    fight: Option<Fight>,
    seen: &Seen,
    has_members: bool,
    memory: &mut Memory,
) -> Result<Option<(Fight, String)>, Blocked> {
    if has_members
        && seen.mode == Mode::Active
        && let Some(message) = contended_with_members(memory, &seen.spec.policy, &seen.target, seen.now)
    {
        memory.history.acting = false;
        return Err(Blocked::new(reason::CONTENDED, message, seen.now).with_target(&seen.target));
    }
    // Keep the name between a tool's late resets.
    if fight.is_none() && memory.history.changes.contention(seen.now).is_none() {
        memory.reverter = None;
    }
    Ok(fight.map(|fight| (fight, explain::fight(fight, memory.note_reverter(&seen.target)))))
}
