//! Reports the state of `spec.maxReplicasFrom` in the status (R35).

use autoscaler_api::Status;
use autoscaler_api::conditions::{ConditionType, Verdict, reason};
use autoscaler_core::cap::Cap;
use autoscaler_core::{PartialCause, Reading, explain};
use jiff::Timestamp;

use super::time;
use crate::act::Acted;
use crate::autoscaler::Autoscaler;
use crate::evaluate::decided::Decided;

/// Sets the fields that the next leader needs, and the condition.
pub(super) fn update(status: &mut Status, autoscaler: &Autoscaler, acted: &Acted, now: Timestamp) {
    let cap = autoscaler.memory.evaluation.cap;
    status.replica_cap = cap.map(|cap| cap.replicas.as_i32());
    status.replica_cap_until = cap.and_then(|cap| cap.expires).map(time);
    if matches!(acted, Acted::Blocked(blocked) if blocked.is_transient()) {
        return;
    }
    let verdict = acted.decided().and_then(|decided| verdict(cap, decided));
    let generation = autoscaler.snapshot.generation;
    ConditionType::ReplicaCapAvailable.set(&mut status.conditions, verdict, generation, now);
}

fn verdict(cap: Option<Cap>, decided: &Decided) -> Option<Verdict> {
    let name = &decided.seen.spec.cap.as_ref()?.name;
    if let Some(finding) = decided.details.findings.iter().find(|finding| finding.is_about(name)) {
        let message = format!("{name} sets no cap, because {}", explain::cause(&finding.cause));
        return Some(Verdict::new(reason::CAP_QUERY_FAILED, message));
    }
    Some(cap_available(cap, decided.cap_reading.as_ref()?))
}

fn cap_available(cap: Option<Cap>, reading: &Reading) -> Verdict {
    let effect = match (reading, cap) {
        (Reading::Fresh { .. }, _) => return Verdict::new(reason::CAP_COMPUTED, "the query of maxReplicasFrom works"),
        (Reading::Missing { .. }, _) => return Verdict::new(reason::NO_CAP, "maxReplicasFrom sets no cap"),
        // This is usual during a scale-up, while a new pod awaits its first scrape.
        (
            Reading::Partial {
                cause: PartialCause::FewerPods { .. } | PartialCause::YoungSeries { .. },
                ..
            },
            _,
        ) => {
            let message =
                "the cap limits a scale-up, but causes no scale-down while the data of some pods is incomplete";
            return Verdict::new(reason::CAP_COMPUTED, message);
        }
        (_, Some(cap)) => match cap.expires {
            Some(until) => format!("the last cap of {} stays until {}", cap.replicas, explain::time(until)),
            None => format!("the cap of {} causes no scale-down", cap.replicas),
        },
        (_, None) => "no cap applies".to_owned(),
    };
    let message = format!(
        "{effect}, because the query of maxReplicasFrom is unusable: {}",
        explain::reading(reading)
    );
    Verdict::new(reason::CAP_QUERY_FAILED, message)
}
