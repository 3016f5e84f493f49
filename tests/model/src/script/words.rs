//! The words of an `at` for what is waited for, and for why nothing begins.

use autoscaler_core::membership::{Ended, Idle, Stop, Wait};

/// Words of one meaning, and that meaning.
pub type Row = (&'static [&'static str], &'static str);

/// What an operation is doing: the phases of the status.
pub const PHASES: [Row; 9] = [
    (&["Gating"], "nothing has been done yet"),
    (
        &["Draining"],
        "a step of the drain: `soft` closes the door of the member, `hard` makes it leave",
    ),
    (&["Drained"], "every step is done, and the proof is looked for (M2)"),
    (
        &["Patched"],
        "the replicas are being changed, and the pod comes or goes (M3)",
    ),
    (
        &["Gone"],
        "the pod is gone, and the others have to forget the member (M4)",
    ),
    (
        &["Verifying", "Settling"],
        "a member has left or has come: all must agree for a while",
    ),
    (&["Aborting"], "it is taken back, for the cause that follows"),
    (
        &["Withdrawing"],
        "a join is taken back: the pod never came into the cluster (M8)",
    ),
    (
        &["Forgetting"],
        "a member that was not drained is being forgotten (M10)",
    ),
];

/// What is waited for.
pub const WAITS: [Row; 26] = [
    (&["agreement"], "every pod Ready, and all members well and agreed"),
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
    (&["proof"], "every survivor to affirm that the member has left (M2)"),
    (
        &["nobody-affirms"],
        "the same, but every pod that could affirm it was made anew (M2)",
    ),
    (
        &["serves-alone"],
        "the stop of a member that has left but serves clients (M2)",
    ),
    (&["leaver-unknown"], "the member to tell whether it serves clients (M2)"),
    (&["patch"], "the API server to take the new count"),
    (&["pod-gone"], "the pod to go (M4)"),
    (&["lingers"], "the same, but the controller waits for a lower pod (M18)"),
    (
        &["deletion-stalled"],
        "the same, but it takes too long: its node may be lost",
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
    (&["under-way"], "the arrival of what was sent last"),
    (&["undone"], "the drain to be undone"),
    (
        &["target-replaced"],
        "a person: the target is another one, or its `spec.ordinals.start` was changed (M14)",
    ),
    (&["stopped"], "all members to be back (M11)"),
    (&["deposed"], "nothing: another replica of the operator leads (M15)"),
    (&["soon"], "nothing: it looks again at once"),
];

/// Why no operation is under way.
pub const IDLES: [Row; 13] = [
    (&["at-goal"], "the cluster has the size wished for"),
    (
        &["between-sizes"],
        "it is held between two sizes that it may rest at (M20)",
    ),
    (&["stopped"], "spec.replicas is 0 (M11)"),
    (
        &["paused", "without-membership", "profile-changed"],
        "this was edited (M9)",
    ),
    (&["contended"], "another writer sets the replicas (M12)"),
    (
        &["deleted", "target-going"],
        "the autoscaler or its target is being deleted (M13)",
    ),
    (&["no-allowed-size"], "no allowed size lies within the bounds (M20)"),
    (&["undrained"], "a member was removed without a drain (M10)"),
    (&["no-pod"], "the pod that would leave is not there"),
    (
        &["record-lost"],
        "the status was lost, and what was sent before may still arrive (M13)",
    ),
    (
        &["highest-leaving"],
        "the highest member leaves, the status was lost, and the others are not well (M13)",
    ),
    (
        &["backing-off"],
        "a leave was taken back, and the next one has to wait (M6)",
    ),
    (&["held"], "three leaves were taken back: a person has to look (M6)"),
];

pub(super) const BACKING_OFF: &str = "backing-off";
pub(super) const HELD: &str = "held";

pub(super) fn of_wait(wait: &Wait) -> &'static str {
    match wait {
        Wait::Agreement => "agreement",
        Wait::Gate(_) => "gate",
        Wait::Target => "rollout",
        Wait::Quorum => "quorum",
        Wait::StaleClaim => "stale-claim",
        Wait::Step(_) => "step",
        Wait::Stalled(_) => "stalled",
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

pub(super) fn of_idle(idle: &Idle) -> &'static str {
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

pub(super) fn of_end(ended: Ended) -> String {
    match ended {
        Ended::Done => "done".to_owned(),
        Ended::Aborted(cause) => format!("aborted {}", cause.as_str()),
        Ended::Withdrawn => "withdrawn".to_owned(),
        Ended::Overtaken => "overtaken".to_owned(),
    }
}

/// The word, if the table has it.
pub(super) fn known<'a>(table: &[Row], word: &'a str) -> Option<&'a str> {
    table.iter().any(|(known, _)| known.contains(&word)).then_some(word)
}
