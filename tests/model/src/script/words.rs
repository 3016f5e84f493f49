//! The vocabulary of an `at`: phases, waits, and the reasons why no operation begins.

use autoscaler_core::membership::{Ended, Idle, Stop, Wait};

/// A group of keywords and their explanation.
pub type Row = (&'static [&'static str], &'static str);

/// The phases of an operation, as the status shows them.
pub const PHASES: [Row; 9] = [
    (&["Gating"], "nothing has been done yet"),
    (
        &["Draining"],
        "a drain step: `soft` closes the member's listeners, `hard` makes the member leave",
    ),
    (
        &["Drained"],
        "every step is done, and the operator waits for the proof (M2)",
    ),
    (
        &["Patched"],
        "the replicas are being changed, and the pod is being created or deleted (M3)",
    ),
    (
        &["Gone"],
        "the pod is gone, and the others have to forget the member (M4)",
    ),
    (
        &["Verifying", "Settling"],
        "a member has left or joined, and all members must agree for a while",
    ),
    (&["Aborting"], "the leave is being undone; the next word is the cause"),
    (
        &["Withdrawing"],
        "a join is being undone, because the pod never joined (M8)",
    ),
    (
        &["Forgetting"],
        "a member that was not drained is being forgotten (M10)",
    ),
];

/// The conditions that an operation can wait for.
pub const WAITS: [Row; 26] = [
    (
        &["agreement"],
        "every pod Ready, and all members healthy and in agreement",
    ),
    (&["gate"], "the gate of the profile (M19)"),
    (&["rollout"], "the end of a rollout"),
    (&["quorum"], "enough members for a quorum without this one (M9)"),
    (
        &["stale-claim"],
        "a claim to be deleted that an earlier member left behind (M16)",
    ),
    (
        &["step", "stalled"],
        "the step to be done; `stalled`: for too long (M7)",
    ),
    (&["in-doubt"], "to know whether the leave has begun (M1)"),
    (&["proof"], "every survivor to confirm that the member has left (M2)"),
    (
        &["nobody-affirms"],
        "like `proof`, but every pod that could confirm it was recreated (M2)",
    ),
    (
        &["serves-alone"],
        "the stop of a member that has left but serves clients (M2)",
    ),
    (
        &["leaver-unknown"],
        "the member to report whether it serves clients (M2)",
    ),
    (&["patch"], "the API server to accept the new replica count"),
    (&["pod-gone"], "the pod to disappear (M4)"),
    (
        &["lingers"],
        "like `pod-gone`, but the controller waits for a lower pod (M18)",
    ),
    (
        &["deletion-stalled"],
        "like `pod-gone`, but the deletion takes too long: the node may be lost",
    ),
    (
        &["left-and-stays"],
        "a member that has left, but keeps its pod, to join again (M14)",
    ),
    (&["forgotten"], "every survivor to forget the member"),
    (&["node-lost"], "certainty that the node of the member is lost (M4)"),
    (
        &["joined", "join-stalled"],
        "the new pod to be Ready and listed by all; `join-stalled`: for too long (M8)",
    ),
    (&["settled"], "all members to agree for a while"),
    (&["under-way"], "the arrival of the last request"),
    (&["undone"], "the drain to be undone"),
    (
        &["target-replaced"],
        "the user: the target was recreated, or its `spec.ordinals.start` was changed (M14)",
    ),
    (&["stopped"], "all members to be back (M11)"),
    (&["deposed"], "nothing: another replica of the operator leads (M15)"),
    (&["soon"], "nothing: the next check follows at once"),
];

/// The reasons why no operation is in progress.
pub const IDLES: [Row; 12] = [
    (&["at-goal"], "the cluster has the desired replicas"),
    (
        &["between-sizes"],
        "the cluster is held between two allowed member counts (M20)",
    ),
    (&["stopped"], "spec.replicas is 0 (M11)"),
    (
        &["paused", "without-membership", "profile-changed"],
        "the user edited the spec or the profile (M9)",
    ),
    (&["contended"], "another writer sets the replicas (M12)"),
    (
        &["deleted", "target-going"],
        "the autoscaler or its target is being deleted (M13)",
    ),
    (
        &["no-allowed-size"],
        "no allowed member count lies within the bounds (M20)",
    ),
    (&["undrained"], "a member was removed without a drain (M10)"),
    (&["no-pod"], "the pod that would leave does not exist"),
    (
        &["record-lost"],
        "the status was lost, and earlier requests may still arrive (M13)",
    ),
    (
        &["highest-leaving"],
        "the highest member leaves, the status was lost, and the others are unhealthy (M13)",
    ),
    (
        &["backing-off"],
        "a leave was aborted, and the next one has to wait (M6)",
    ),
];

pub(super) const BACKING_OFF: &str = "backing-off";

pub(super) fn wait_keyword(wait: &Wait) -> &'static str {
    match wait {
        Wait::Agreement => "agreement",
        Wait::Gate(_) => "gate",
        Wait::Target => "rollout",
        Wait::Quorum => "quorum",
        Wait::StaleClaim => "stale-claim",
        Wait::UndrainedClaim => "undrained-claim",
        Wait::ClaimsDeleted => "claims-deleted",
        Wait::Step(_) => "step",
        Wait::Stalled(_) => "stalled",
        Wait::Move => "move",
        Wait::InDoubt => "in-doubt",
        Wait::Proof => "proof",
        Wait::NobodyAffirms => "nobody-affirms",
        Wait::LeaverServesAlone => "serves-alone",
        Wait::LeaverUnknown => "leaver-unknown",
        Wait::Patch => "patch",
        Wait::PodGone => "pod-gone",
        Wait::LeaverLingers => "lingers",
        Wait::DeletionStalled => "deletion-stalled",
        Wait::LeftAndStays => "left-and-stays",
        Wait::Forgotten => "forgotten",
        Wait::NodeLost => "node-lost",
        Wait::Joined => "joined",
        Wait::JoinStalled => "join-stalled",
        Wait::Settled => "settled",
        Wait::UnderWay => "under-way",
        Wait::Undone(_) => "undone",
        Wait::TargetReplaced => "target-replaced",
        Wait::Stopped => "stopped",
        Wait::Deposed => "deposed",
    }
}

pub(super) fn idle_keyword(idle: &Idle) -> &'static str {
    match idle {
        Idle::AtGoal => "at-goal",
        Idle::Held => "between-sizes",
        Idle::Stopped => "stopped",
        Idle::Stop(Stop::NotActive) => "paused",
        Idle::Stop(Stop::MembershipRemoved) => "without-membership",
        Idle::Stop(Stop::ProfileChanged) => "profile-changed",
        Idle::Stop(Stop::Contended) => "contended",
        Idle::Stop(Stop::Deleted) => "deleted",
        Idle::TargetGoing => "target-going",
        Idle::NoAllowedSize => "no-allowed-size",
        Idle::Undrained(_) => "undrained",
        Idle::NoPod => "no-pod",
        Idle::RecordLost => "record-lost",
        Idle::Leaving => "highest-leaving",
    }
}

pub(super) fn end_keyword(ended: Ended) -> String {
    match ended {
        Ended::Done => "done".to_owned(),
        Ended::Aborted(cause) => format!("aborted {}", cause.as_str()),
        Ended::Withdrawn => "withdrawn".to_owned(),
        Ended::Overtaken => "overtaken".to_owned(),
    }
}

/// Returns the word if the table contains it.
pub(super) fn known<'a>(table: &[Row], word: &'a str) -> Option<&'a str> {
    table.iter().any(|(known, _)| known.contains(&word)).then_some(word)
}
