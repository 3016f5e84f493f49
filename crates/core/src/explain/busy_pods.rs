//! Describes the effect of `spec.busyPods` on a scale-down (R34).

use super::time;
use crate::Decision;
use crate::removal::{Activity, Delay, Removal};

/// The maximum number of pods that a message names.
const MOST_NAMES: usize = 6;

/// Explains why the pods delay a scale-down, and until when. Returns `None` if they do not.
pub fn pod_delay(decision: &Decision) -> Option<String> {
    let removal = decision.trail.removal.as_ref()?;
    let busy = busy(&removal.busy.iter().collect::<Vec<_>>());
    let cause = match removal.delay? {
        Delay::Marking => return Some("the operator is marking the pods to remove".to_owned()),
        Delay::PreviousStep => return Some("the pods of the previous scale-down have not been removed yet".to_owned()),
        Delay::Busy => busy,
        Delay::MarkingFailed => format!("{busy}, and no deletion cost makes the idle pods go first"),
        Delay::UnknownOrder => format!(
            "{busy}, and any pod may be removed, because the pods do not belong to a single ReplicaSet or StatefulSet, \
             or a rollout is in progress"
        ),
        Delay::UnknownPods => "the target's pods are not known".to_owned(),
    };
    let until = removal
        .until
        .map(|until| format!(" until {} at the latest", time(until)));
    let (wanted, until) = (removal.wanted, until.unwrap_or_default());
    Some(format!("{cause}, so the scale-down to {wanted} waits{until}"))
}

/// Names the busy pods that a scale-down may remove, if there are any.
pub fn busy_pods_removed(removal: &Removal) -> Option<String> {
    let at_risk = removal.busy.iter().filter(|(name, _)| removal.may_go.contains(name));
    let at_risk: Vec<_> = at_risk.collect();
    (!at_risk.is_empty()).then(|| {
        let (wanted, busy) = (removal.wanted, busy(&at_risk));
        format!("the scale-down to {wanted} waits no longer (maxWaitSeconds); of the pods that it may remove, {busy}")
    })
}

/// Names the pods that a dry run would remove.
pub(super) fn predicted_removal(decision: &Decision) -> Option<String> {
    let removal = decision.trail.removal.as_ref()?;
    (removal.is_dry_run && !removal.may_go.is_empty())
        .then(|| format!("the pods to remove are {}", list(removal.may_go.clone())))
}

fn busy(pods: &[&(String, Activity)]) -> String {
    let label = |(name, activity): &&(String, Activity)| match activity {
        Activity::Unknown => format!("{name} without data"),
        Activity::Idle | Activity::Busy(_) => name.clone(),
    };
    let names = list(pods.iter().map(label).collect());
    match pods.len() {
        1 => format!("1 pod is busy ({names})"),
        count => format!("{count} pods are busy ({names})"),
    }
}

fn list(mut names: Vec<String>) -> String {
    names.sort_unstable();
    let more = names.split_off(names.len().min(MOST_NAMES)).len();
    names.extend((more > 0).then(|| format!("and {more} more")));
    names.join(", ")
}
