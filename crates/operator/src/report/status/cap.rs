//! Reports the state of `spec.maxReplicasFrom` in the status (R35).

use autoscaler_api::Status;
use autoscaler_api::conditions::{ConditionType, Verdict, reason};
use autoscaler_core::cap::Cap;
use autoscaler_core::{Cause, Measured, Reading, explain};
use jiff::Timestamp;

use super::time;
use crate::act::Acted;
use crate::autoscaler::Autoscaler;

/// Sets the fields that the next leader needs, and the condition.
pub(super) fn update(status: &mut Status, autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) {
    let cap = autoscaler.memory.evaluation.cap;
    status.replica_cap = cap.map(|cap| cap.replicas.as_i32());
    status.replica_cap_until = cap.and_then(|cap| cap.expires).map(time);
    if matches!(acted, Acted::Blocked(blocked) if blocked.is_transient()) {
        return;
    }
    let verdict = acted
        .decided()
        .and_then(|decided| Some(verdict(cap, decided.cap.as_ref()?)));
    let generation = autoscaler.snapshot.generation;
    ConditionType::ReplicaCapAvailable.set(&mut status.conditions, verdict, generation, now);
}

fn verdict(cap: Option<Cap>, result: &Measured) -> Verdict {
    let why = || explain::why_unusable(result);
    let effect = match (&result.reading, cap) {
        (Reading::Fresh { .. }, _) => return Verdict::new(reason::CAP_COMPUTED, "the query of maxReplicasFrom works"),
        (Reading::Missing { .. }, _) if result.loss().is_some() => {
            let message = format!("maxReplicasFrom sets no cap, because {}", why());
            return Verdict::new(reason::CAP_QUERY_FAILED, message);
        }
        (Reading::Missing { .. }, _) => return Verdict::new(reason::NO_CAP, "maxReplicasFrom sets no cap"),
        (Reading::Partial { warning: None, .. }, _) if result.loss().is_some_and(Cause::is_usual_for_new_pods) => {
            let message = format!("the cap limits a scale-up, but causes no scale-down, because {}", why());
            return Verdict::new(reason::CAP_COMPUTED, message);
        }
        (_, Some(cap)) => match cap.expires {
            Some(until) => format!("the last cap of {} stays until {}", cap.replicas, explain::time(until)),
            None => format!("the cap of {} causes no scale-down", cap.replicas),
        },
        (_, None) => "no cap applies".to_owned(),
    };
    let message = format!("{effect}, because the query of maxReplicasFrom is unusable: {}", why());
    Verdict::new(reason::CAP_QUERY_FAILED, message)
}
